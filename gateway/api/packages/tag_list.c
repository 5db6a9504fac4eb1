/*
 * Handler of GET …/tags. It has three modes: numbered pages sorted by name or age; cursor
 * pages, for lists of any length and for substring search; and in-memory sorting by version
 * number or downloads, which reads all tag names.
 */
#include "gateway/api/packages/tag_list.h"

#include <stdlib.h>
#include <string.h>

#include "gateway/api/object.h"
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

static json_t *tag_json(struct request *rq, const json_t *row, json_t *facts, const char *base)
{
	long long version = row_int(row, "version_id");
	json_t *json = api_object(rq, row);

	json_object_set_new(json, "url",
			    json_sprintf("%s/tags/%s", base, row_text(row, "name")));
	json_object_set_new(json, "version_url",
			    json_sprintf("%s/versions/%lld", base, version));
	if (!auth_has_package_role(rq))
		json_object_set_new(json, "updated_by", json_null());
	json_object_update(json, facts);
	return json;
}

size_t api_tag_version_ids(const json_t *tags, int64_t ids[API_PAGE_MAX])
{
	size_t count = 0;

	assert(json_array_size(tags) <= API_PAGE_MAX);
	for (size_t i = 0; i < json_array_size(tags); i++) {
		int64_t id = row_int(json_array_get(tags, i), "version_id");
		size_t k = 0;

		while (k < count && ids[k] != id)
			k++;
		ids[k] = id;
		count += k == count;
	}
	return count;
}

int await_api_tags_json(struct request *rq, const json_t *tags, const json_t *package,
			json_t **out)
{
	int64_t ids[API_PAGE_MAX];
	json_t *versions, *facts, *row;
	size_t i, count = api_tag_version_ids(tags, ids);
	int rc = await_version_facts(rq->worker->metadb, rq->arena, ids, count, &versions);

	if (rc < 0)
		return reply_failure(rq, rc, "looking up the versions of tags");
	/* A version may be gone since the tags were read. Its tags are then omitted. */
	json_array_foreach(versions, count, row)
		ids[count] = row_int(row, "_id");
	facts = api_objects(rq, versions);
	*out = json_array();
	json_array_foreach(tags, i, row) {
		int64_t id = row_int(row, "version_id");

		for (size_t k = 0; k < count; k++)
			if (ids[k] == id)
				json_array_append_new(*out, tag_json(rq, row,
								     json_array_get(facts, k),
								     row_text(package, "url")));
	}
	json_decref(facts);
	return 0;
}

int await_api_newest_tags(struct request *rq, const json_t *package, json_t **out)
{
	struct db_page found;
	int rc = await_tag_list(rq->worker->metadb, rq->arena, rq->package_id, TAGS_BY_AGE,
				false, &(struct list_part){0, API_PAGE_SIZE}, &found);

	return rc < 0 ? reply_failure(rq, rc, "listing tags")
		      : await_api_tags_json(rq, found.rows, package, out);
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
				const struct db_page *found, const json_t *package)
{
	json_t *list;
	int status = await_api_tags_json(rq, found->rows, package, &list);

	if (status == 0)
		status = await_api_list_trust(rq, list, "version_id");
	return status != 0 ? status : api_page_reply(rq, page, list, found->total);
}

static int await_list_by_page(struct request *rq, const struct tag_sort_request *w,
			      const json_t *package)
{
	bool by_age = w->sort == BY_AGE;
	struct db_page found;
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
				const json_t *package)
{
	struct tag_query q = {.package_id = rq->package_id,
			      .order = w->sort == BY_AGE ? TAGS_BY_AGE : TAGS_BY_NAME,
			      .reversed = w->descending != (w->sort == BY_AGE),
			      .part = w->part};
	struct tag_position at;
	struct api_after after;
	json_t *found, *list;
	int rc, status = api_after_read(rq, &after);

	if (status != 0)
		return status;
	at = (struct tag_position){after.cursor.word, after.cursor.id};
	rc = await_tag_query(rq->worker->metadb, rq->arena, &q, after.size, &found, &at);
	if (rc < 0)
		return reply_failure(rq, rc, "listing tags");
	status = await_api_tags_json(rq, found, package, &list);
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
		order = compare_numbers(a->downloads, b->downloads);
	else if (w->sort == BY_LAST_DOWNLOAD)
		order = compare_numbers(a->downloaded_at, b->downloaded_at);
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
				       const json_t *package)
{
	struct metadb *db = rq->worker->metadb;
	const char *name[API_PAGE_MAX];
	struct db_page found;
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
		rc = await_tags_named(db, rq->arena, rq->package_id, name, count, &found.rows);
		found.total = (int64_t)job.count;
	}
	return rc < 0 ? reply_failure(rq, rc, "listing tags")
		      : await_reply_numbered(rq, &page, &found, package);
}

int api_tag_list(struct request *rq)
{
	json_t *package;
	struct tag_sort_request wanted = {};
	int status = read_order(rq, &wanted);

	if (status == 0 && wanted.sort >= BY_VERSION && api_after_wanted(rq))
		status =
			api_json_wrong(rq, "Tag", "after",
				       "cannot be used with this sort order; use page instead");
	if (status == 0)
		status = await_api_package(rq, &package);
	if (status == 0)
		status = await_api_package_counts(rq, package);
	if (status != 0)
		return status;
	api_viewer_role_header(rq);
	if (wanted.sort >= BY_VERSION)
		return await_list_sorted_in_memory(rq, &wanted, package);
	return wanted.part != NULL || api_after_wanted(rq)
		       ? await_list_by_cursor(rq, &wanted, package)
		       : await_list_by_page(rq, &wanted, package);
}
