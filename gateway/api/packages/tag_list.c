/*
 * Handler of GET …/tags. It has three modes: numbered pages sorted by name or age; cursor
 * pages, for lists of any length and for substring search; and in-memory sorting by version
 * number or downloads, which reads all tag names.
 */
#include "gateway/api/packages/tag_list.h"

#include <stdlib.h>
#include <string.h>

#include "gateway/api/packages/package.h"
#include "gateway/api/packages/version.h"
#include "gateway/api/packages/viewer.h"
#include "gateway/api/page.h"
#include "gateway/api/query.h"
#include "gateway/auth/auth.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "proto/compute/compute.h"
#include "proto/model/name.h"
#include "proto/model/version_order.h"

/* The account that set the tag: only users with a role on the package see it. */
static json_t *setter_json(struct request *rq, const struct tag *t)
{
	if (t->setter == 0 || !auth_has_package_role(rq))
		return json_null();
	return api_package_person(&(struct person_brief){t->setter, t->setter_login});
}

static json_t *tag_json(struct request *rq, const struct tag *t,
			const struct package_detail *package)
{
	const char *base = api_package_url(rq, package);

	return json_pack(
		"{s:s, s:s, s:I, s:o, s:s, s:o, s:s, s:s, s:s?}", "name", t->name, "digest",
		digest_str(rq->arena, &t->digest), "version_id", (json_int_t)t->version,
		"created_at",
		t->created_at == 0 ? json_null()
				   : json_string(api_json_time(rq->arena, t->created_at)),
		"updated_at", api_json_time(rq->arena, t->updated_at), "updated_by",
		setter_json(rq, t), "url", arena_printf(rq->arena, "%s/tags/%s", base, t->name),
		"version_url",
		arena_printf(rq->arena, "%s/versions/%lld", base, (long long)t->version),
		"fixed_by", t->fixed_by);
}

int await_api_tag_versions(struct request *rq, const struct tag_list *found, int texts,
			   struct version_list *out)
{
	int64_t *ids = arena_alloc(rq->arena, (found->count + 1) * sizeof(*ids));
	size_t count = 0;

	for (size_t i = 0; i < found->count; i++) {
		size_t k = 0;

		while (k < count && ids[k] != found->tag[i].version)
			k++;
		ids[k] = found->tag[i].version;
		count += k == count;
	}
	return await_versions_with_ids(rq->worker->metadb, rq->arena, ids, count, texts, out);
}

int await_api_tags_json(struct request *rq, const struct tag_list *found,
			const struct package_detail *package, json_t **out)
{
	struct version_list versions;
	int rc = await_api_tag_versions(rq, found, 0, &versions);

	if (rc < 0)
		return reply_failure(rq, rc, "looking up the versions of tags");
	*out = json_array();
	for (size_t i = 0; i < found->count; i++) {
		json_t *json = tag_json(rq, &found->tag[i], package);
		size_t k = 0;

		while (k < versions.count && versions.version[k].id != found->tag[i].version)
			k++;
		if (k == versions.count) { /* deleted since the tags were read */
			json_decref(json);
			continue;
		}
		api_version_facts_add(rq, json, &versions.version[k]);
		json_array_append_new(*out, json);
	}
	return 0;
}

int await_api_newest_tags(struct request *rq, const struct package_detail *package,
			  json_t **out)
{
	struct tag_list found;
	int rc = await_tag_list(rq->worker->metadb, rq->arena, rq->package_id, TAGS_BY_AGE,
				false, &(struct list_part){0, API_PAGE_SIZE}, &found);

	return rc < 0 ? reply_failure(rq, rc, "listing tags")
		      : await_api_tags_json(rq, &found, package, out);
}

enum tag_sort { BY_NAME, BY_AGE, BY_VERSION, BY_DOWNLOADS, BY_LAST_DOWNLOAD, SORTS };

struct tag_sort_request {
	enum tag_sort sort;
	bool descending;
	const char *part; /* substring of the name, or NULL */
};

/* The default direction is ascending by name, and descending for all other orders. */
static int read_order(struct request *rq, struct tag_sort_request *out)
{
	static const char *const sorts[] = {"name", "updated", "version", "downloads",
					    "last_downloaded"};
	const char *sort = request_query(rq, "sort");
	const char *direction = request_query(rq, "direction");
	int i = 0;

	while (sort != NULL && i < SORTS && strcmp(sort, sorts[i]) != 0)
		i++;
	if (i == SORTS)
		return api_json_invalid(rq, "Tag", "sort", "invalid");
	out->sort = (enum tag_sort)i;
	out->descending =
		direction == NULL ? out->sort != BY_NAME : strcmp(direction, "desc") == 0;
	if (direction != NULL && !out->descending && strcmp(direction, "asc") != 0)
		return api_json_invalid(rq, "Tag", "direction", "invalid");
	out->part = api_query_part(rq);
	return 0;
}

static int await_reply_numbered(struct request *rq, const struct api_page *page,
				const struct tag_list *found,
				const struct package_detail *package)
{
	json_t *list;
	int status = await_api_tags_json(rq, found, package, &list);

	if (status == 0)
		status = await_api_list_trust(rq, list, "version_id");
	return status != 0 ? status : api_page_reply(rq, page, list, found->total);
}

static int await_list_by_page(struct request *rq, const struct tag_sort_request *w,
			      const struct package_detail *package)
{
	bool by_age = w->sort == BY_AGE;
	struct tag_list found;
	struct api_page page;
	int rc, status = api_page_read(rq, &page);

	if (status != 0)
		return status;
	rc = await_tag_list(rq->worker->metadb, rq->arena, rq->package_id,
			    by_age ? TAGS_BY_AGE : TAGS_BY_NAME, w->descending != by_age,
			    &(struct list_part){page.offset, page.size}, &found);
	return rc < 0 ? reply_failure(rq, rc, "listing tags")
		      : await_reply_numbered(rq, &page, &found, package);
}

static int await_list_by_cursor(struct request *rq, const struct tag_sort_request *w,
				const struct package_detail *package)
{
	struct tag_query q = {.package_id = rq->package_id,
			      .order = w->sort == BY_AGE ? TAGS_BY_AGE : TAGS_BY_NAME,
			      .reversed = w->descending != (w->sort == BY_AGE),
			      .part = w->part};
	struct tag_position at;
	struct tag_list found;
	struct api_after after;
	json_t *list;
	int rc, status = api_after_read(rq, &after);

	if (status != 0)
		return status;
	at = (struct tag_position){after.cursor.word, after.cursor.id};
	rc = await_tag_query(rq->worker->metadb, rq->arena, &q, after.size, &found, &at);
	if (rc < 0)
		return reply_failure(rq, rc, "listing tags");
	status = await_api_tags_json(rq, &found, package, &list);
	if (status == 0)
		status = await_api_list_trust(rq, list, "version_id");
	if (status != 0)
		return status;
	return api_after_reply(rq, list,
			       *at.name != '\0' ? &(struct cursor){at.moment, at.name} : NULL);
}

static int compare_numbers(int64_t a, int64_t b)
{
	return (a > b) - (a < b);
}

static int compare_keys(const void *one, const void *other, void *arg)
{
	const struct tag_sort_request *w = arg;
	const struct tag_key *a = one, *b = other;
	int order = 0;

	if (w->sort == BY_DOWNLOADS)
		order = compare_numbers(a->downloads.total, b->downloads.total);
	else if (w->sort == BY_LAST_DOWNLOAD)
		order = compare_numbers(a->downloads.last_at, b->downloads.last_at);
	if (order == 0 && a->semver)
		order = semver_order(a->name, b->name);
	if (order == 0)
		order = version_order(a->name, b->name);
	return w->descending ? -order : order;
}

struct sort_job {
	struct tag_sort_request *wanted;
	struct tag_key *key;
	size_t count;
};

/* Filters the tags by substring and sorts them. */
static void sort_keys(void *arg)
{
	struct sort_job *job = arg;
	const char *part = job->wanted->part;
	size_t kept = 0;

	for (size_t i = 0; i < job->count; i++)
		if (part == NULL || strcasestr(job->key[i].name, part) != NULL)
			job->key[kept++] = job->key[i];
	qsort_r(job->key, kept, sizeof(*job->key), compare_keys, job->wanted);
	job->count = kept;
}

/* For orders without a database index: reads all keys and sorts them in memory. */
static int await_list_sorted_in_memory(struct request *rq, struct tag_sort_request *w,
				       const struct package_detail *package)
{
	struct metadb *db = rq->worker->metadb;
	const char *name[API_PAGE_MAX];
	struct tag_list found;
	struct api_page page;
	struct sort_job job = {.wanted = w};
	size_t count = 0;
	int rc, status = api_page_read(rq, &page);

	if (status != 0)
		return status;
	rc = await_tag_keys(db, rq->arena, rq->package_id, TAG_COUNT_EXACT + 1,
			    w->sort != BY_VERSION, &job.key, &job.count);
	if (rc == 0 && job.count > TAG_COUNT_EXACT)
		return api_json_wrong(rq, "Tag", "sort",
				      "[too_many_to_sort limit] must be \"name\" or "
				      "\"updated\", because the package has more than %d tags",
				      TAG_COUNT_EXACT);
	if (rc == 0)
		rc = await_compute(job.count * TAG_MAX, sort_keys, &job);
	if (rc == 0) {
		for (int64_t i = page.offset;
		     i < (int64_t)job.count && count < (size_t)page.size; i++)
			name[count++] = job.key[i].name;
		rc = await_tags_named(db, rq->arena, rq->package_id, name, count, &found);
		found.total = (int64_t)job.count;
	}
	return rc < 0 ? reply_failure(rq, rc, "listing tags")
		      : await_reply_numbered(rq, &page, &found, package);
}

int api_tag_list(struct request *rq)
{
	struct package_detail package;
	struct tag_sort_request wanted = {0};
	int status = read_order(rq, &wanted);

	if (status == 0 && wanted.sort >= BY_VERSION && api_after_wanted(rq))
		status =
			api_json_wrong(rq, "Tag", "after",
				       "cannot be used with this sort order; use page instead");
	if (status == 0)
		status = await_api_package(rq, &package);
	if (status == 0)
		status = await_api_package_counts(rq, &package);
	if (status != 0)
		return status;
	api_viewer_role_header(rq);
	if (wanted.sort >= BY_VERSION)
		return await_list_sorted_in_memory(rq, &wanted, &package);
	return wanted.part != NULL || api_after_wanted(rq)
		       ? await_list_by_cursor(rq, &wanted, &package)
		       : await_list_by_page(rq, &wanted, &package);
}
