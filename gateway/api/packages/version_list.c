/*
 * GET …/versions: the versions of a package, sorted, and filtered by what they are, or the
 * one that a tag or a digest names.
 */
#include <stdlib.h>
#include <string.h>

#include "gateway/api/packages/package.h"
#include "gateway/api/packages/search_text.h"
#include "gateway/api/packages/tag_list.h"
#include "gateway/api/packages/version.h"
#include "gateway/api/packages/viewer.h"
#include "gateway/api/page.h"
#include "gateway/api/query.h"
#include "gateway/api/slots.h"
#include "gateway/auth/auth.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/params.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "metadb/packages/version_sort.h"
#include "metadb/registry/referrers.h"
#include "metadb/retention/deleted_images.h"
#include "metadb/trust/signers.h"
#include "proto/compute/compute.h"
#include "proto/model/access.h"
#include "proto/model/name.h"

/* A page of what is about a version ends where the manifests reach this size together: their
 * annotations are read as well. */
constexpr size_t ABOUT_BYTES = 2 * 1024 * 1024;

constexpr int SMALL_PACKAGE = 500; /* versions */

/* Each page of a sorted list reads all versions, so large packages wait for a slot. */
static struct api_slots sorted_lists = {
	.what = "sorted version lists", .total = 4, .per_caller = 2, .wait_ms = 10000};

static int invalid(struct request *rq, const char *field)
{
	return api_json_invalid(rq, "PackageVersion", field, "invalid");
}

/* state=active, the default, or deleted. */
static int read_state(struct request *rq, bool *deleted)
{
	const char *state = request_query(rq, "state");

	*deleted = state != NULL && strcmp(state, "deleted") == 0;
	if (state != NULL && !*deleted && strcmp(state, "active") != 0)
		return invalid(rq, "state");
	if (*deleted && rq->permissions.role != ROLE_ADMIN)
		return reply_api_error(rq, 403,
				       "[package_admin_required] You must be an admin of the "
				       "package %s to see its deleted versions",
				       rq->repo.full);
	return 0;
}

/* A comma-separated list of words; with a minus before each: all kinds but these. */
static int read_kinds(struct request *rq, unsigned *out)
{
	const char *text = api_params_list(rq, "kind");
	bool hiding = text != NULL && *text == '-';
	unsigned bits = 0;

	*out = 0;
	while (text != NULL && *text != '\0') {
		size_t len;
		int kind = VERSION_SIGNATURE;

		if ((*text == '-') != hiding)
			return invalid(rq, "kind");
		text += hiding;
		len = strcspn(text, ",");
		while (kind > 0 && (strlen(version_kinds[kind]) != len ||
				    memcmp(version_kinds[kind], text, len) != 0))
			kind--;
		if (kind == 0)
			return invalid(rq, "kind");
		bits |= 1u << kind;
		text += len + (text[len] == ',');
	}
	*out = hiding ? ~bits & ((2u << VERSION_SIGNATURE) - 2) : bits;
	return hiding && *out == 0 ? invalid(rq, "kind") : 0;
}

/* Deleted versions have no tags, so the parameter is refused for them. */
static int read_tagged(struct request *rq, bool deleted, enum version_tagged *out)
{
	const char *text = request_query(rq, "tagged");

	*out = TAGGED_ANY;
	if (text == NULL)
		return 0;
	if (deleted || (strcmp(text, "true") != 0 && strcmp(text, "false") != 0))
		return invalid(rq, "tagged");
	*out = *text == 't' ? TAGGED_YES : TAGGED_NO;
	return 0;
}

static json_t *list_json(struct request *rq, const json_t *found, const json_t *package)
{
	json_t *list = json_array();

	for (size_t i = 0; i < json_array_size(found); i++)
		json_array_append_new(list,
				      api_version_json(rq, json_array_get(found, i), package));
	return list;
}

/* A page to be converted to JSON. With 1,000 tags and parents per version, it has 20 MB. */
struct page_job {
	struct request *rq;
	json_t *found;
	const json_t *package;
	json_t *converted;	       /* the JSON, if it exists already */
	json_t **list;		       /* receives the JSON; NULL: it is the response */
	const struct api_page *number; /* of a numbered page; NULL: the page has a cursor */
	int64_t total;
	struct cursor next;
	int status;
};

static void run_page_job(void *arg)
{
	struct page_job *job = arg;
	json_t *list = job->converted != NULL ? job->converted
					      : list_json(job->rq, job->found, job->package);
	bool more = job->next.id != 0 || (job->next.word != NULL && *job->next.word != '\0');

	if (job->list != NULL)
		*job->list = list;
	else if (job->number != NULL)
		job->status = api_page_reply(job->rq, job->number, list, job->total);
	else
		job->status = api_after_reply(job->rq, list, more ? &job->next : NULL);
}

static void convert_page(void *arg)
{
	struct page_job *job = arg;

	job->converted = list_json(job->rq, job->found, job->package);
}

/* Returns the status of the response, or 0 if the JSON is in *job.list. */
static int await_page_job(struct page_job job)
{
	size_t bytes = 0;
	int rc = 0;

	for (size_t i = 0; i < json_array_size(job.found); i++) {
		const json_t *v = json_array_get(job.found, i);

		bytes += strlen(row_text(v, "metadata.container.tags:json_text")) +
			 strlen(row_text(v, "parents:json_text")) +
			 strlen(row_text(v, "description")) +
			 strlen(row_text(v, "platforms:platforms"));
	}
	if (job.list == NULL && api_list_includes_trust(job.rq)) {
		rc = await_compute(bytes, convert_page, &job);
		if (rc == 0)
			job.status = await_api_list_trust(job.rq, job.converted, "id");
		if (job.status != 0)
			return job.status;
	}
	if (rc == 0)
		rc = await_compute(bytes, run_page_job, &job);
	if (rc < 0)
		json_decref(job.converted);
	return rc < 0 ? reply_failure(job.rq, rc, "listing versions") : job.status;
}

/* tag= or digest=: one version, or none, also if no tag or digest can look like this. */
static int await_named(struct request *rq, const json_t *package)
{
	const char *tag = request_query(rq, "tag"), *text = request_query(rq, "digest");
	json_t *found;
	struct digest digest = {};
	int rc = 0;

	if (tag != NULL && text != NULL)
		return api_json_wrong(rq, "PackageVersion", "digest",
				      "cannot be combined with tag");
	if (tag != NULL && !tag_valid(tag, strlen(tag)))
		return invalid(rq, "tag");
	if (text != NULL && digest_parse(text, strlen(text), &digest) < 0)
		return invalid(rq, "digest");
	rc = await_version_resolve(rq->worker->metadb, rq->arena, rq->package_id, tag,
				   tag == NULL ? &digest : NULL, &found);
	if (rc < 0)
		return reply_failure(rq, rc, "looking up a version");
	return await_page_job((struct page_job){.rq = rq, .found = found, .package = package});
}

static int await_numbered(struct request *rq, const struct version_filter *f,
			  const json_t *package)
{
	struct db_page found;
	struct api_page page;
	int rc, status = api_page_read(rq, &page);

	if (status != 0)
		return status;
	rc = await_version_list(rq->worker->metadb, rq->arena, f,
				&(struct list_part){page.offset, page.size}, &found);
	if (rc < 0)
		return reply_failure(rq, rc, "listing versions");
	return await_page_job((struct page_job){.rq = rq,
						.found = found.rows,
						.package = package,
						.number = &page,
						.total = found.total});
}

/*
 * Leaves out versions that are deleted and stay as long as an index needs them: only admins see
 * who deleted them, and what tags they had.
 */
static void leave_out_deleted(json_t *rows)
{
	for (size_t i = json_array_size(rows); i > 0; i--)
		if (!json_is_null(json_object_get(json_array_get(rows, i - 1), ":deletion")))
			json_array_remove(rows, i - 1);
}

static int read_sort(struct request *rq, struct version_sort *out)
{
	static const char *const sorts[] = {"created", "downloads", "last_downloaded",
					    "version", "size",	    "severity"};
	const char *sort = request_query(rq, "sort");
	const char *direction = request_query(rq, "direction");

	out->by = sort != NULL ? sort : sorts[0];
	out->ascending = direction != NULL && strcmp(direction, "asc") == 0;
	if (direction != NULL && !out->ascending && strcmp(direction, "desc") != 0)
		return invalid(rq, "direction");
	for (size_t i = 0; i < countof(sorts); i++)
		if (strcmp(out->by, sorts[i]) == 0)
			return 0;
	return invalid(rq, "sort");
}

/* The cursor's word is FIGURE:TAG, so it stays valid when its version is deleted. */
static int read_sort_cursor(struct request *rq, struct api_page *page, struct version_key *out)
{
	struct api_after after;
	char *end;
	int status = api_after_read(rq, &after);

	if (status != 0)
		return status;
	*page = (struct api_page){.size = after.size};
	out->id = after.cursor.id;
	out->figure = strtoll(after.cursor.word, &end, 10);
	out->tag = end + (*end == ':');
	return out->id == 0 || *end == ':' ? 0 : invalid(rq, "after");
}

static int await_sorted(struct request *rq, const struct version_filter *f,
			struct version_sort *sort, const json_t *package)
{
	struct page_job job = {.rq = rq, .package = package};
	struct version_key *keys;
	struct api_page page;
	int64_t ids[API_PAGE_MAX], count = 0;
	int rc, status = api_after_wanted(rq) ? read_sort_cursor(rq, &page, &sort->after)
					      : api_page_read(rq, &page);

	if (status == 0 && strcmp(sort->by, "severity") == 0)
		status = await_api_reports_require(rq);
	if (status == 0 && (f->deleted || row_int(package, "version_count") > SMALL_PACKAGE))
		status = await_api_slot(rq, &sorted_lists);
	if (status != 0)
		return status;
	job.total = rc = await_versions_sort(rq->worker->metadb, rq->arena, f, sort, &keys);
	if (rc == ERR_LIMIT)
		return api_json_wrong(rq, "PackageVersion", "sort",
				      "[too_many_to_sort limit] must be \"created\" for a "
				      "list of more than %d versions, and direction must be "
				      "\"desc\"",
				      VERSION_SORT_MAX);
	for (; count < page.size && page.offset + count < job.total; count++)
		ids[count] = keys[page.offset + count].id;
	if (rc >= 0)
		rc = await_versions_with_ids(rq->worker->metadb, rq->arena, ids, (size_t)count,
					     &job.found);
	if (rc < 0)
		return reply_failure(rq, rc, "sorting versions");
	if (!f->deleted)
		leave_out_deleted(job.found);
	if (!api_after_wanted(rq)) {
		job.number = &page;
	} else if (count < job.total) {
		const struct version_key *last = &keys[count - 1];

		job.next.id = last->id;
		job.next.word =
			arena_printf(rq->arena, "%lld:%s", (long long)last->figure, last->tag);
	}
	return await_page_job(job);
}

static int await_after(struct request *rq, const struct version_filter *f,
		       const json_t *package)
{
	struct cursor next = {0, ""};
	json_t *found;
	struct api_after after;
	int rc, status = api_after_read(rq, &after);

	if (status != 0)
		return status;
	rc = await_version_page(rq->worker->metadb, rq->arena, f, after.cursor.id, after.size,
				&found, &next.id);
	if (rc < 0)
		return reply_failure(rq, rc, "listing versions");
	return await_page_job(
		(struct page_job){.rq = rq, .found = found, .package = package, .next = next});
}

/* state=deleted&parts=false */
static int await_deleted_without_parts(struct request *rq, const json_t *package)
{
	struct page_job job = {.rq = rq, .package = package, .next = {0, ""}};
	struct deleted_selection all = {.package_id = rq->package_id};
	struct api_after after;
	struct int64_list ids;
	int rc, status = api_after_read(rq, &after);

	if (status != 0)
		return status;
	job.next.id = after.cursor.id != 0 ? after.cursor.id : INT64_MAX;
	rc = await_deleted_images(rq->worker->metadb, rq->arena, &all, &job.next.id, &ids);
	if (ids.count > (size_t)after.size) {
		ids.count = (size_t)after.size;
		job.next.id = ids.id[ids.count - 1];
	}
	if (rc == 0)
		rc = await_versions_with_ids(rq->worker->metadb, rq->arena, ids.id, ids.count,
					     &job.found);
	return rc < 0 ? reply_failure(rq, rc, "listing versions") : await_page_job(job);
}

/*
 * q=: the versions of one page of matching tags, in the order of the tags' names. If no tag
 * matches, those with that commit or digest. Labels are content, which auditors cannot read.
 */
static int await_search(struct request *rq, const char *part, const json_t *package)
{
	struct tag_query q = {
		.package_id = rq->package_id, .order = TAGS_BY_NAME, .part = part};
	json_t *found;
	struct tag_position at;
	struct api_after after;
	int64_t ids[API_PAGE_MAX];
	json_t *tags;
	int rc, status = api_after_read(rq, &after);

	if (status != 0)
		return status;
	at = (struct tag_position){after.cursor.word, after.cursor.id};
	rc = await_tag_query(rq->worker->metadb, rq->arena, &q, after.size, &tags, &at);
	if (rc == 0 && json_array_size(tags) == 0 && *after.cursor.word == '\0' &&
	    (search_text_is_commit(part) || strchr(part, ':') != NULL))
		rc = await_versions_matching(
			rq->worker->metadb, rq->arena, rq->package_id, part,
			auth_may(rq, ACTION_PULL) || !auth_audits(rq), after.size, &found);
	else if (rc == 0)
		rc = await_versions_with_ids(rq->worker->metadb, rq->arena, ids,
					     api_tag_version_ids(tags, ids), &found);
	if (rc < 0)
		return reply_failure(rq, rc, "searching versions");
	return await_page_job((struct page_job){
		.rq = rq, .found = found, .package = package, .next = {0, at.name}});
}

/* The ids of a page of what is about `d`, in the order of the pushes; next.id 0: the last. */
static int await_about(struct request *rq, const struct digest *d,
		       const struct api_after *after, int64_t *ids, size_t *count,
		       struct cursor *next)
{
	struct referrer_query q = {.package_id = rq->package_id,
				   .subject = *d,
				   .after = after->cursor.id,
				   .count = (size_t)after->size,
				   .bytes = ABOUT_BYTES};
	struct referrer_list referrers;
	int rc = await_referrers_list(rq->worker->metadb, rq->arena, &q, &referrers);

	if (rc < 0)
		return rc;
	/* Large referrers shorten the page, which also has the versions that tags attach. */
	rc = await_versions_attached_to(
		rq->worker->metadb, rq->arena, rq->package_id, d, q.after,
		(int)(referrers.more ? referrers.count : q.count), ids, &next->id);
	*count = rc < 0 ? 0 : (size_t)rc;
	return rc < 0 ? rc : 0;
}

/* Likewise of what the index `d` lists, the newest first. */
static int await_below(struct request *rq, const struct digest *d,
		       const struct api_after *after, int64_t *ids, size_t *count,
		       struct cursor *next)
{
	struct version_child *child;
	size_t all, i = 0;
	int rc = await_version_children(rq->worker->metadb, rq->arena, rq->package_id, d,
					&child, &all);

	if (rc < 0)
		return rc;
	while (i < all && after->cursor.id != 0 && child[i].id >= after->cursor.id)
		i++;
	for (*count = 0; i < all && *count < (size_t)after->size; i++)
		ids[(*count)++] = child[i].id;
	next->id = i < all ? ids[*count - 1] : 0;
	return 0;
}

int await_api_attached(struct request *rq, const struct version *v, const json_t *package,
		       json_t **out)
{
	json_t *found;
	int rc = await_version_attachments(rq->worker->metadb, rq->arena, v->id, API_PAGE_SIZE,
					   &found);

	if (rc < 0)
		return reply_failure(rq, rc, "listing the referrers of a version");
	leave_out_deleted(found);
	return await_page_job(
		(struct page_job){.rq = rq, .found = found, .package = package, .list = out});
}

/* subject= or parent=: versions by what they have to do with another one. */
static int await_related(struct request *rq, const json_t *package)
{
	const char *subject = request_query(rq, "subject"),
		   *parent = request_query(rq, "parent");
	const char *text = subject != NULL ? subject : parent;
	int64_t ids[API_PAGE_MAX];
	struct cursor next = {0, ""};
	json_t *found;
	struct api_after after;
	struct digest d;
	size_t count = 0;
	int rc, status = api_after_read(rq, &after);

	if (status == 0 && subject != NULL && parent != NULL)
		status = invalid(rq, "parent");
	if (status == 0 && digest_parse(text, strlen(text), &d) < 0)
		status = invalid(rq, subject != NULL ? "subject" : "parent");
	if (status != 0)
		return status;
	rc = subject != NULL ? await_about(rq, &d, &after, ids, &count, &next)
			     : await_below(rq, &d, &after, ids, &count, &next);
	if (rc == 0)
		rc = await_versions_with_ids(rq->worker->metadb, rq->arena, ids, count, &found);
	if (rc < 0)
		return reply_failure(rq, rc, "listing versions");
	leave_out_deleted(found);
	return await_page_job(
		(struct page_job){.rq = rq, .found = found, .package = package, .next = next});
}

int api_version_list(struct request *rq)
{
	struct version_filter f = {.package_id = rq->package_id};
	json_t *package;
	struct version_sort sort = {};
	const char *part = NULL;
	int status = read_state(rq, &f.deleted);

	part = api_query_part(rq);
	if (status == 0)
		status = read_kinds(rq, &f.kinds);
	if (status == 0)
		status = read_tagged(rq, f.deleted, &f.tagged);
	if (status == 0)
		status = read_sort(rq, &sort);
	if (status == 0)
		status = await_api_package(rq, &package);
	if (status == 0)
		status = await_api_package_counts(rq, package);
	if (status != 0)
		return status;
	api_viewer_role_header(rq);
	if (request_query(rq, "tag") != NULL || request_query(rq, "digest") != NULL)
		return await_named(rq, package);
	if (request_query(rq, "subject") != NULL || request_query(rq, "parent") != NULL)
		return await_related(rq, package);
	if (part != NULL)
		return await_search(rq, part, package);
	if (f.deleted && strcmp(request_query(rq, "parts") ?: "", "false") == 0)
		return await_deleted_without_parts(rq, package);
	if (sort.ascending || strcmp(sort.by, "created") != 0)
		return await_sorted(rq, &f, &sort, package);
	return api_after_wanted(rq) ? await_after(rq, &f, package)
				    : await_numbered(rq, &f, package);
}
