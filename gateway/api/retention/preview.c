/*
 * Handler of POST …/retention/preview, a dry run that reports which images the rules would
 * delete, now or at a future time, and why the others are kept.
 *
 * Pages are ordered by package name. The cursor has the form IMAGE.PACKAGE: the next page
 * starts with that package's images of lower ID or, if IMAGE is 0, with the next package. Each
 * page evaluates its packages again.
 */
#include <stdio.h>
#include <string.h>

#include "gateway/api/owner.h"
#include "gateway/api/packages/version.h"
#include "gateway/api/retention/document.h"
#include "gateway/api/slots.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "metadb/retention/evaluate.h"
#include "metadb/retention/sites.h"
#include "metadb/retention/stored.h"
#include "proto/json/strict_json.h"

/* Every page evaluates all images of a package, so pages are large to keep their number low. */
constexpr int PAGE_IMAGES = 10000;    /* listed per response */
constexpr int PAGE_EVALUATED = 10000; /* approximate number evaluated per response */
constexpr int TURN_IMAGES = 500;      /* formatted before yielding to the event loop */
constexpr int PAGE_PACKAGES = 300;

/* Concurrent previews per process. Each can use 30 MB and significant PostgreSQL time. */
static struct api_slots previews = {
	.what = "retention previews", .total = 4, .per_caller = 2, .wait_ms = 30000};

struct preview {
	struct retention_owner of;
	struct retention_rules rules;
	struct retention_draft draft;
	int64_t at;
	int64_t minimum_age; /* the longest that applies on this page, in seconds; -1: none */
	bool kept;	     /* also list the images that are kept */
	/* The start of this page; updated to the start of the next one. */
	int64_t below;
	const char *name;
	size_t listed, evaluated, packages;
	json_t *images, *found, *patterns;
};

/* If the body has no rule fields, the stored rules are previewed. */
static int await_read_draft(struct request *rq, json_t *body, struct preview *p)
{
	static const char *const members[] = {"fixed_tags", "protect", "minimum_age", "rules"};
	struct pattern_setting setting = {.of = p->of, .kind = "retention"};
	bool any = false;
	int rc = 0, status;

	for (int i = 0; i < 4; i++)
		any = any || json_object_get(body, members[i]) != NULL;
	if (!any)
		return 0;
	status = await_api_retention_fill_omitted(rq, &p->of, body);
	if (status == 0)
		status = await_api_retention_read(rq, &setting, body, &p->rules);
	if (status != 0)
		return status;
	p->draft = (struct retention_draft){.rules = &p->rules,
					    .of_package = p->of.package_id != 0};
	if (strict_json_text(body, "cursor") == NULL)
		rc = await_pattern_list(rq->worker->metadb, rq->arena, &setting, &p->patterns);
	return rc < 0 ? reply_failure(rq, rc, "listing patterns") : 0;
}

static int read_cursor(struct request *rq, const json_t *body, struct preview *p)
{
	int status = 0, end = 0;
	const char *text = api_json_short_text(rq, body, "Retention", "cursor", 300, &status);
	long long id;

	p->name = "";
	if (status != 0 || text == NULL)
		return status;
	if (sscanf(text, "%18lld.%n", &id, &end) != 1 || end == 0 || id < 0)
		return api_json_invalid(rq, "Retention", "cursor", "invalid");
	p->below = id;
	p->name = text + end;
	return 0;
}

static int await_read_request(struct request *rq, json_t *body, struct preview *p)
{
	int status = await_read_draft(rq, body, p);
	const char *at = strict_json_text(body, "at");

	if (status == 0)
		status = read_cursor(rq, body, p);
	p->draft.ignore_pause = at != NULL;
	p->kept = json_is_true(json_object_get(body, "kept"));
	if (status == 0 && at != NULL && rfc3339_parse(at, &p->at) < 0)
		status = api_json_invalid(rq, "Retention", "at", "invalid");
	return status;
}

static json_t *time_json(struct request *rq, int64_t at)
{
	return at == 0 ? json_null() : json_string(api_json_time(rq->arena, at));
}

/* "a b" → ["a", "b"] */
static json_t *tags_json(const char *tags)
{
	json_t *list = json_array();

	while (*tags != '\0') {
		size_t len = strcspn(tags, " ");

		json_array_append_new(list, json_stringn(tags, len));
		tags += len + (tags[len] == ' ');
	}
	return list;
}

static json_t *image_json(struct request *rq, const char *package,
			  const struct retention_image *i)
{
	return json_pack("{s:s, s:I, s:s, s:o, s:o, s:o, s:b, s:s, s:s?, s:s?}", "package",
			 package, "id", (json_int_t)i->id, "name",
			 digest_str(rq->arena, &i->digest), "tags", tags_json(i->tags),
			 "pushed_at", time_json(rq, i->pushed_at), "pulled_at",
			 time_json(rq, i->pulled_at), "deleted", i->why == RETENTION_DELETE,
			 "reason", retention_reason_names[i->why], "rule",
			 i->rule != NULL ? i->rule->name : NULL, "tag", i->tag);
}

/* The images that a rule matches but that are kept. */
struct kept_matches {
	int64_t count[RETENTION_REASONS];
	int64_t partial;
	const char *other_tag;
};

/* A tag without a rule takes precedence, because most other reasons end by themselves. */
static void count_kept_match(struct kept_matches *kept, const struct retention_image *image)
{
	if (image->other_tag != NULL && kept->partial++ == 0)
		kept->other_tag = image->other_tag;
	if (image->other_tag == NULL && image->matched && image->why != RETENTION_DELETE)
		kept->count[image->why]++;
}

static json_t *with_kept_matches(json_t *package, const struct kept_matches *kept)
{
	json_t *reasons = json_object();

	for (int why = 0; why < RETENTION_REASONS; why++)
		if (kept->count[why] > 0)
			json_object_set_new(reasons, retention_reason_names[why],
					    json_integer(kept->count[why]));
	json_object_set_new(package, "kept_matches", reasons);
	if (kept->partial > 0)
		json_object_set_new(package, "partial_matches",
				    json_pack("{s:I, s:s}", "images", (json_int_t)kept->partial,
					      "other_tag", kept->other_tag));
	return package;
}

/* Evaluates one package and lists its images, starting at the cursor. Returns 0 or an error. */
static int await_preview_package(struct request *rq, struct preview *p, int64_t package_id,
				 const char *name)
{
	struct arena *a = arena_new();
	const struct retention_image **to_delete;
	struct retention_evaluation course;
	struct retention_freed freed;
	struct kept_matches kept = {};
	size_t n = 0, i;
	int64_t last = 0;
	int rc = await_retention_evaluate(rq->worker->metadb, a, package_id, &p->draft, p->at,
					  &course);
	const struct retention_case *c = &course.verdict;

	p->at = c->at;
	for (i = 0; i < c->rules_count && (c->count > 0 || p->of.package_id != 0); i++)
		if (c->rules[i].minimum_age > p->minimum_age)
			p->minimum_age = c->rules[i].minimum_age;
	to_delete = arena_alloc(a, (c->count + 1) * sizeof(*to_delete));
	for (i = 0; rc == 0 && i < c->count && p->listed < PAGE_IMAGES; i++) {
		const struct retention_image *image = &c->image[i];

		if (p->below != 0 && image->id >= p->below)
			continue;
		last = image->id;
		count_kept_match(&kept, image);
		if (image->why == RETENTION_DELETE)
			to_delete[n++] = image;
		if (image->why != RETENTION_DELETE && !p->kept)
			continue;
		json_array_append_new(p->images, image_json(rq, name, image));
		if (++p->listed % TURN_IMAGES == 0)
			rc = await_sleep(0);
	}
	p->below = i < c->count ? last : 0;
	p->evaluated += c->count;
	if (rc == 0)
		rc = await_retention_freed(rq->worker->metadb, package_id, to_delete, n,
					   &freed);
	if (rc == 0 && c->count > 0) {
		json_t *package = json_pack("{s:s, s:I, s:I, s:I, s:I}", "name", name, "images",
					    (json_int_t)c->count, "deleted", (json_int_t)n,
					    "deleted_versions", (json_int_t)freed.versions,
					    "freed_size", (json_int_t)freed.bytes);

		json_array_append_new(p->found, with_kept_matches(package, &kept));
	}
	arena_free(a);
	return rc == ERR_NOT_FOUND ? 0 : rc;
}

static bool page_is_full(const struct preview *p)
{
	return p->listed >= PAGE_IMAGES || p->evaluated >= PAGE_EVALUATED ||
	       p->packages >= PAGE_PACKAGES;
}

/* Evaluates the owner's packages in name order. *more is set if another page follows. */
static int await_preview_packages(struct request *rq, struct preview *p, bool *more)
{
	const char *name;
	int64_t id;
	int rc = 0;

	for (*more = true; rc == 0 && *more && !page_is_full(p); p->packages++) {
		rc = await_retention_package(rq->worker->metadb, rq->arena, p->of.account_id,
					     p->name, p->below != 0, &id, &name);
		*more = rc == 0 && id != 0;
		if (!*more)
			break;
		if (strcmp(name, p->name) != 0)
			p->below = 0; /* the cursor's package was deleted */
		p->name = name;
		rc = await_preview_package(rq, p, id, name);
	}
	return rc;
}

static int await_reply_preview(struct request *rq, struct preview *p)
{
	json_t *cursor = json_null(), *json;
	bool more = false;
	int rc;

	p->images = json_array();
	p->found = json_array();
	if (p->of.package_id != 0) {
		rc = await_preview_package(rq, p, p->of.package_id, rq->repo.name);
		more = p->below != 0;
	} else {
		rc = await_preview_packages(rq, p, &more);
	}
	if (rc == 0 && more)
		cursor = json_sprintf("%lld.%s", (long long)p->below, p->name);
	json = json_pack("{s:o, s:o, s:o, s:o, s:o, s:O*}", "at", time_json(rq, p->at),
			 "minimum_age_seconds",
			 p->minimum_age < 0 ? json_null() : json_integer(p->minimum_age),
			 "packages", p->found, "images", p->images, "cursor", cursor,
			 "patterns", p->patterns);
	if (rc == 0)
		rc = await_cleanup_pause_into(rq->worker->metadb, json);
	if (rc == 0)
		return await_api_json_reply(rq, 200, json);
	json_decref(json);
	return reply_failure(rq, rc, "previewing retention rules");
}

int api_retention_preview(struct request *rq)
{
	struct preview p = {.minimum_age = -1};
	json_t *body;
	int status = await_api_owner(rq, &p.of);

	if (status == 0)
		status = await_api_json(rq, &body);
	if (status == 0)
		status = await_read_request(rq, body, &p);
	if (status == 0)
		status = await_api_slot(rq, &previews);
	return status != 0 ? status : await_reply_preview(rq, &p);
}
