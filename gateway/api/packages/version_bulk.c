/*
 * POST …/versions/delete: parses the conditions and the cursor, and formats the response.
 * metadb/retention/bulk.h selects and deletes the images of one page.
 */
#include <stdio.h>
#include <string.h>

#include "gateway/api/packages/deleted_images.h"
#include "gateway/api/packages/download.h"
#include "gateway/api/packages/version.h"
#include "gateway/auth/auth.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "metadb/retention/bulk.h"
#include "metadb/retention/sites.h"
#include "proto/async/task.h"
#include "proto/json/strict_json.h"

#define CURSOR_PARTS (4 + 2 * RETENTION_GROUPS)
constexpr int TURN_EFFECTS = 500; /* formatted before other tasks run */

static int invalid(struct request *rq, const char *field)
{
	return api_json_invalid(rq, "PackageVersion", field, "invalid");
}

static int read_patterns(struct request *rq, const json_t *body, struct bulk_request *q)
{
	const char *error = retention_tags_read(rq->arena, body, &q->tags);

	if (q->untagged && q->tags.count > 0)
		return api_json_wrong(rq, "PackageVersion", "tags",
				      "[tags_and_untagged] cannot be combined with untagged");
	if (error != NULL && strstr(error, "[tag_pattern_invalid]") == error)
		return invalid(rq, "tags"); /* keeps the released message */
	return error != NULL ? api_json_wrong(rq, "PackageVersion", "tags", "%s",
					      reply_constant(rq, error))
			     : 0;
}

static void read_ids_and_kinds(struct request *rq, const json_t *body, struct bulk_request *q)
{
	static const char *const words[] = {"image",	 "index",    "child", "attestation",
					    "signature", "artifact", "cache"};
	const json_t *one;
	size_t i;

	json_array_foreach(json_object_get(body, "ids"), i, one)
		int64_list_add(rq->arena, &q->ids, &(int64_t){json_integer_value(one)}, 1);
	json_array_foreach(json_object_get(body, "kinds"), i, one)
		for (size_t k = 0; k < countof(words); k++)
			if (strcmp(json_string_value(one), words[k]) == 0)
				q->kinds |= 1u << k;
}

/* A checksum of what the ranks in a cursor depend on; 0 without `keep`. It omits the times,
 * because scripts compute them again for each page. */
static long long ranking_checksum(const struct bulk_request *q)
{
	uint32_t sum = (uint32_t)q->keep * 256 + q->kinds * 2 + q->untagged;

	for (size_t i = 0; i < q->tags.count; i++)
		for (const char *c = q->tags.glob[i]; *c != '\0'; c++)
			sum = sum * 131 + (unsigned char)*c;
	return q->keep > 0 ? sum + 1LL : 0;
}

/* BEFORE.CHECKSUM.STARTED.LAST, followed by one rank per group if the request has `keep`. */
static int read_cursor(struct request *rq, const json_t *body, const struct bulk_request *q,
		       struct bulk_cursor *out)
{
	const char *text = strict_json_text(body, "cursor");
	int count = 0, end;
	long long n[CURSOR_PARTS] = {};

	*out = (struct bulk_cursor){.before = INT64_MAX};
	if (text == NULL)
		return 0;
	do {
		if (count == CURSOR_PARTS || sscanf(text, "%18lld%n", &n[count], &end) != 1 ||
		    n[count++] < 0)
			return invalid(rq, "cursor");
		text += end;
	} while (*text++ == '.');
	if (text[-1] != '\0' || (count != 4 && count != CURSOR_PARTS))
		return invalid(rq, "cursor");
	if (n[1] != ranking_checksum(q) || (q->keep > 0 && count != CURSOR_PARTS))
		return api_json_wrong(
			rq, "PackageVersion", "cursor",
			"belongs to a request with different conditions; repeat those "
			"conditions, or start again without a cursor");
	*out = (struct bulk_cursor){.before = n[0], .started = n[2], .last = n[3]};
	for (int i = 0; i < RETENTION_GROUPS; i++)
		out->oldest_kept[i] = (struct bulk_rank){n[4 + 2 * i], n[5 + 2 * i]};
	return 0;
}

static json_t *cursor_json(struct request *rq, const struct bulk_request *q,
			   const struct bulk_cursor *c)
{
	const char *text =
		arena_printf(rq->arena, "%lld.%lld.%lld.%lld", (long long)c->before,
			     ranking_checksum(q), (long long)c->started, (long long)c->last);

	for (int i = 0; q->keep > 0 && i < RETENTION_GROUPS; i++)
		text = arena_printf(rq->arena, "%s.%lld.%lld", text,
				    (long long)c->oldest_kept[i].sequence,
				    (long long)c->oldest_kept[i].id);
	return c->before == 0 ? json_null() : json_string(text);
}

/* At least one condition is required, so that a forgotten one does not delete everything. */
static int check_conditions(struct request *rq, const struct bulk_request *q)
{
	if (q->older != 0 || q->unpulled != 0 || q->untagged || q->tags.count > 0 ||
	    q->kinds != 0 || q->keep > 0 || q->ids.count > 0)
		return 0;
	return api_json_refuse(rq, "PackageVersion", "older_than", "missing_field",
			       "[selection_required] select the versions to delete with at "
			       "least one of older_than, last_pulled_before, tags, untagged, "
			       "kinds, keep and ids");
}

/* 0 if the field is absent; a time up to 1970 reads as 1, which no version precedes either. */
static int64_t read_time(struct request *rq, const json_t *body, const char *field, int *status)
{
	const char *text = strict_json_text(body, field);
	int64_t at = 0;

	if (*status != 0 || text == NULL)
		return 0;
	if (rfc3339_parse(text, &at) < 0)
		*status = invalid(rq, field);
	return at > 0 ? at : 1;
}

static int read_request(struct request *rq, const json_t *body, struct bulk_request *q)
{
	const json_t *limit = json_object_get(body, "limit");
	int status = 0;

	q->older = read_time(rq, body, "older_than", &status);
	q->unpulled = read_time(rq, body, "last_pulled_before", &status);
	q->untagged = json_is_true(json_object_get(body, "untagged"));
	q->force = json_is_true(json_object_get(body, "force"));
	q->dry_run = json_is_true(json_object_get(body, "dry_run"));
	q->popular = json_is_true(json_object_get(body, "popular"));
	q->ignore_pulls = json_is_true(json_object_get(body, "ignore_pulls"));
	q->keep = json_integer_value(json_object_get(body, "keep"));
	q->limit = limit != NULL ? (int32_t)json_integer_value(limit) : BULK_PAGE_MAX;
	read_ids_and_kinds(rq, body, q);
	if (status == 0)
		status = api_version_mode(rq, strict_json_text(body, "dependents"), &q->mode);
	return status != 0 ? status : read_patterns(rq, body, q);
}

static int await_reply(struct request *rq, const struct bulk_request *q,
		       const struct bulk_cursor *cursor, const struct bulk_page *page)
{
	json_t *list[] = {[BULK_DELETED] = json_array(),
			  [BULK_DEFERRED] = json_array(),
			  [BULK_REFUSED] = json_array(),
			  [BULK_PART] = NULL};
	json_t *json = json_pack(
		"{s:o, s:o, s:o, s:b, s:I, s:o}", "deleted", list[BULK_DELETED], "deferred",
		list[BULK_DEFERRED], "refused", list[BULK_REFUSED], "dry_run", q->dry_run,
		"looked_at", (json_int_t)page->looked_at, "cursor", cursor_json(rq, q, cursor));
	struct int64_list deleted = {}, changed = {};
	size_t work = 0;
	int rc = page->needs_pulls ? await_cleanup_pause_into(rq->worker->metadb, json) : 0;

	if (page->partial_matches > 0)
		json_object_set_new(json, "partial_matches",
				    json_pack("{s:I, s:s}", "images",
					      (json_int_t)page->partial_matches, "other_tag",
					      page->other_tag));
	for (size_t i = 0; rc == 0 && i < page->count; i++) {
		const struct bulk_effect *e = &page->effect[i];
		json_t *tags = api_version_words(e->tags), *to = list[e->outcome];

		if (e->outcome != BULK_REFUSED)
			int64_list_add(rq->arena, &changed, &e->id, 1);
		if (e->outcome == BULK_DELETED || e->outcome == BULK_PART)
			int64_list_add(rq->arena, &deleted, &e->id, 1);
		work += 1 + json_array_size(tags);
		json_array_append_new(to, json_pack("{s:I, s:s, s:o, s:s*}", "id",
						    (json_int_t)e->id, "name",
						    digest_str(rq->arena, &e->digest), "tags",
						    tags, "reason", e->reason));
		if (e->outcome != BULK_PART && i + 1 < page->count &&
		    e[1].outcome == BULK_PART) {
			list[BULK_PART] = json_array();
			json_object_set_new(json_array_get(to, json_array_size(to) - 1),
					    "parts", list[BULK_PART]);
		}
		if (work >= TURN_EFFECTS) {
			work = 0;
			rc = await_sleep(0);
		}
	}
	if (rc == 0 && q->dry_run)
		rc = await_api_freed_into(rq, &deleted, false, json);
	else if (rc == 0)
		await_api_deletion_run(rq, &changed);
	if (rc == 0)
		return await_api_json_reply(rq, 200, json);
	json_decref(json);
	return reply_failure(rq, rc, "deleting versions");
}

int api_version_delete_many(struct request *rq)
{
	struct actor who = auth_actor(rq);
	struct bulk_request q = {.package_id = rq->package_id, .who = &who};
	struct bulk_cursor cursor;
	struct bulk_page page;
	json_t *body;
	int rc, status = await_api_json(rq, &body);

	if (status == 0)
		status = read_request(rq, body, &q);
	if (status == 0)
		status = read_cursor(rq, body, &q, &cursor);
	if (status == 0)
		status = check_conditions(rq, &q);
	if (status == 0)
		status = api_deletion_run_check(rq);
	if (status != 0)
		return status;
	/* Only an owner of the namespace can override the protection of popular versions. */
	rc = q.popular ? await_api_popular_stays(rq, NULL, 0, true) : 1;
	q.popular = rc == 0;
	if (rc >= 0)
		rc = await_bulk_delete(rq->worker->metadb, rq->arena, &q, &cursor, &page);
	if (rc == ERR_NOT_FOUND)
		return reply_package_not_found(rq);
	return rc < 0 ? reply_failure(rq, rc, "deleting versions")
		      : await_reply(rq, &q, &cursor, &page);
}
