/*
 * POST …/versions/restore and …/versions/purge, which act on a selection of deleted images, the
 * list of the runs that deleted them, and the explanation of a missing tag or digest.
 */
#include "gateway/api/packages/deleted_images.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "gateway/api/object.h"
#include "gateway/api/packages/package.h"
#include "gateway/api/packages/settings.h"
#include "gateway/api/query.h"
#include "gateway/auth/auth.h"
#include "gateway/auth/missing_manifest.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/time.h"
#include "gateway/request/worker.h"
#include "metadb/cluster/collect.h"
#include "metadb/retention/owner_runs.h"
#include "proto/async/task.h"
#include "proto/json/json_arena.h"
#include "proto/json/strict_json.h"
#include "proto/model/name.h"
#include "proto/settings/settings.h"

#define RUN_HEADER "X-Packhouse-Run"
/* A page ends early after this time, or this many versions and tags. */
constexpr int PAGE_MS = 10000;
constexpr int PAGE_EFFECTS = 10000;

int api_deletion_run_check(struct request *rq)
{
	const char *run = request_header(rq, RUN_HEADER);

	if (run == NULL || tag_valid(run, strlen(run)))
		return 0;
	return reply_api_error(rq, 400,
			       "The header " RUN_HEADER
			       " must be 1 to %d letters, digits, '_', "
			       "'.' or '-', and must not begin with '.' or '-'",
			       TAG_MAX);
}

/* The deletion has succeeded. After a failure here, the request is a run of its own. */
void await_api_deletion_run(struct request *rq, const struct int64_list *ids)
{
	const char *run = request_header(rq, RUN_HEADER);

	if (run != NULL && ids->count > 0 &&
	    await_deletion_run_join(rq->worker->metadb, ids, rq->id, run) < 0)
		reply_warning(rq, "the deleted versions were not added to the run %s", run);
}

int await_api_freed_into(struct request *rq, const struct int64_list *ids, bool purge,
			 json_t *json)
{
	const struct settings *set = rq->worker->set;
	struct actor who = auth_actor(rq);
	int64_t bytes, ms;
	int rc = await_versions_freed(rq->worker->metadb, &who, rq->package_id, ids, purge,
				      &bytes);

	if (rc == 0)
		rc = await_deletion_delay(rq->worker->metadb, set->keeper_trash_window, &ms);
	if (rc < 0)
		return rc;
	ms += purge ? 0 : set->keeper_restore_window;
	json_object_set_new(json, "freed_size", json_integer(bytes));
	json_object_set_new(json, "freed_at",
			    json_string(api_json_time(rq->arena, time(NULL) + ms / 1000)));
	return 0;
}

static int read_selection(struct request *rq, const json_t *body, struct deleted_selection *s,
			  int64_t *before)
{
	const char *since = strict_json_text(body, "deleted_since"),
		   *cursor = strict_json_text(body, "cursor"),
		   *error = retention_tags_read(rq->arena, body, &s->tags);
	const json_t *id;
	char *end;
	size_t i;

	s->run = strict_json_text(body, "run");
	json_array_foreach(json_object_get(body, "ids"), i, id)
		int64_list_add(rq->arena, &s->ids, &(int64_t){json_integer_value(id)}, 1);
	if (error != NULL)
		return api_json_wrong(rq, "PackageVersion", "tags", "%s",
				      reply_constant(rq, error));
	if (since != NULL && rfc3339_parse(since, &s->since) < 0)
		return api_json_invalid(rq, "PackageVersion", "deleted_since", "invalid");
	if (cursor != NULL && ((*before = strtoll(cursor, &end, 10)) <= 0 || *end != '\0'))
		return api_json_invalid(rq, "PackageVersion", "cursor", "invalid");
	if (json_is_true(json_object_get(body, "all")) ==
	    (s->ids.count > 0 || s->tags.count > 0 || s->run != NULL || since != NULL))
		return api_json_wrong(
			rq, "PackageVersion", "all",
			"must be true if, and only if, the request has none of ids, "
			"tags, run and deleted_since");
	return 0;
}

/* Adds the page at *before to the response's lists, and advances the cursor. */
static int await_apply_page(struct request *rq, const struct deleted_selection *s,
			    struct deleted_action *action, int64_t *before, json_t *json)
{
	int64_t deadline = clock_now_ms() + PAGE_MS;
	struct int64_list ids;
	size_t tags = 0;
	int rc = await_deleted_images(rq->worker->metadb, rq->arena, s, before, &ids);

	for (size_t i = 0; rc == 0 && i < ids.count; i++) {
		json_t *image;

		if (i > 0 &&
		    (clock_now_ms() > deadline || action->done.count + tags > PAGE_EFFECTS)) {
			*before = ids.id[i - 1];
			break;
		}
		rc = await_deleted_image_apply(rq->worker->metadb, rq->arena, s, action,
					       ids.id[i], &image);
		if (rc == 0) {
			bool refused = json_object_get(image, "reason") != NULL;

			json_array_append(json_object_get(json, refused ? "refused" : "images"),
					  image);
			tags += json_array_size(json_object_get(image, "tags"));
		} else if (rc == ERR_NOT_FOUND) { /* it was a part of an earlier image */
			rc = 0;
		}
	}
	return rc;
}

static int await_apply(struct request *rq, bool purge)
{
	struct actor who = auth_actor(rq);
	struct deleted_selection s = {.package_id = rq->package_id};
	struct deleted_action action = {.who = &who, .purge = purge};
	int64_t before = INT64_MAX;
	json_t *body, *json, *exemption = NULL;
	int rc, status = await_api_json(rq, &body);

	if (status == 0)
		status = read_selection(rq, body, &s, &before);
	if (status != 0)
		return status;
	action.dry_run = json_is_true(json_object_get(body, "dry_run"));
	action.force = json_is_true(json_object_get(body, "force"));
	rc = purge ? await_may_purge(rq->worker->metadb, &who, rq->namespace_id) : 0;
	if (rc == ERR_DENIED)
		return api_refuse_purge(rq, rq->repo.namespace);
	json = arena_own_json(rq->arena, json_pack("{s:[], s:[], s:b}", "images", "refused",
						   "dry_run", action.dry_run));
	if (rc == 0)
		rc = await_apply_page(rq, &s, &action, &before, json);
	if (rc == 0 && purge && action.dry_run)
		rc = await_api_freed_into(rq, &action.done, true, json);
	if (rc == 0 && !purge)
		rc = await_restore_exemption(rq->worker->metadb, rq->arena, rq->package_id,
					     &exemption);
	if (rc == ERR_DENIED && !purge)
		return settings_refuse_quota(rq, "next version", rq->repo.namespace);
	if (rc < 0)
		return reply_failure(rq, rc, purge ? "purging versions" : "restoring versions");
	json_object_update(json, exemption);
	json_object_set_new(json, "cursor",
			    before == 0 ? json_null()
					: json_sprintf("%lld", (long long)before));
	return await_api_json_reply(rq, 200, json_incref(json));
}

int api_version_restore_many(struct request *rq)
{
	return await_apply(rq, false);
}

int api_version_purge_many(struct request *rq)
{
	return await_apply(rq, true);
}

int api_deletion_runs(struct request *rq)
{
	json_t *rows;
	int rc = await_deletion_runs(rq->worker->metadb, rq->arena, rq->package_id, &rows);

	return rc < 0 ? reply_failure(rq, rc, "listing deletions")
		      : api_json_reply(rq, 200, api_objects(rq, rows));
}

int api_reference_deletion(struct request *rq)
{
	const char *text = request_query(rq, "reference");
	struct reference ref;
	json_t *row = NULL;
	int64_t id = 0;
	int rc = 0,
	    status = api_query_number(rq, "PackageVersion", "version_id", INT64_MAX, &id);

	if (status != 0)
		return status;
	if (id != 0 && text == NULL) {
		rc = await_version_digest(rq->worker->metadb, rq->arena, rq->package_id, id,
					  &row);
		text = rc == 0 ? row_text(row, "digest") : NULL;
	} else if (id != 0 || text == NULL ||
		   reference_parse(rq->arena, text, strlen(text), &ref) < 0) {
		return api_json_invalid(rq, "PackageVersion", "reference", "invalid");
	}
	if (rc == 0)
		rc = await_visible_deletion(rq, text, &row);
	if (rc < 0 && rc != ERR_NOT_FOUND)
		return reply_failure(rq, rc, "looking up a deletion");
	return api_json_reply(rq, 200, json_pack("{s:O?}", "deletion", rc == 0 ? row : NULL));
}
