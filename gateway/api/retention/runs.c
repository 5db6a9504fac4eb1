/*
 * Handlers of …/retention/runs, which list, request and undo an owner's runs of the retention
 * rules. The keeper executes a run. An undo restores one page of images per request, each in
 * its own transaction; its cursor has the form PACKAGE.IMAGE.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "gateway/api/object.h"
#include "gateway/api/owner.h"
#include "gateway/auth/auth.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "metadb/retention/owner_runs.h"
#include "proto/async/task.h"
#include "proto/json/json_arena.h"
#include "proto/json/strict_json.h"
#include "proto/model/name.h"

constexpr int32_t PAGE_IMAGES = 500;
constexpr int PAGE_MS = 5000; /* a page ends early after this time */

int api_retention_run_list(struct request *rq)
{
	struct retention_owner of;
	struct api_page page;
	struct db_page found;
	json_t *json;
	int rc, status = await_api_owner(rq, &of);

	if (status == 0)
		status = api_page_read(rq, &page);
	if (status != 0)
		return status;
	rc = await_owner_runs(rq->worker->metadb, rq->arena, of.account_id, NULL, page.size,
			      page.offset, &found);
	if (rc >= 0)
		rc = await_owner_next_run(rq->worker->metadb, rq->arena, of.account_id, &json);
	if (rc < 0)
		return reply_failure(rq, rc, "listing retention runs");
	json_object_set_new(json, "runs", api_objects(rq, found.rows));
	api_page_link(rq, &page, found.total);
	return api_json_reply(rq, 200, json_incref(json));
}

/* Returns 0, or the status of an error response. */
static int await_find_run(struct request *rq, int64_t account_id, const char *id, json_t **row)
{
	struct db_page found = {};
	int rc = tag_valid(id, strlen(id)) ? await_owner_runs(rq->worker->metadb, rq->arena,
							      account_id, id, 1, 0, &found)
					   : 0;

	*row = json_array_get(found.rows, 0);
	if (rc < 0)
		return reply_failure(rq, rc, "looking up a retention run");
	if (*row == NULL)
		return reply_api_error(
			rq, 404,
			"[retention_run_unknown] The owner has no such run, or its "
			"restore window has ended. List the runs to find its ID.");
	return 0;
}

int api_retention_run_request(struct request *rq)
{
	struct actor who = auth_actor(rq);
	struct retention_owner of;
	json_t *row;
	int rc, status = await_api_owner(rq, &of);

	if (status != 0)
		return status;
	rc = await_owner_run_request(rq->worker->metadb, rq->arena, &who, of.account_id, &row);
	if (rc < 0)
		return reply_failure(rq, rc, "requesting a retention run");
	if (strcmp(row_text(row, "refusal"), "no_rules") == 0)
		return reply_api_error(
			rq, 409,
			"[retention_no_rules] Neither the owner nor its packages "
			"have retention rules. Save a rule first.");
	if (strcmp(row_text(row, "refusal"), "paused") == 0)
		return reply_api_error(
			rq, 409,
			"[retention_paused] Cleanup is paused after a downtime or a "
			"step of the clock. A site administrator can see the cause "
			"and the remedy with `packhouse status`.");
	status = await_find_run(rq, of.account_id, row_text(row, "run"), &row);
	return status != 0 ? status : api_json_reply(rq, 202, api_object(rq, row));
}

static int read_undo(struct request *rq, const json_t *body, struct run_undo *undo)
{
	const char *cursor = strict_json_text(body, "cursor");
	int end = 0;

	undo->dry_run = json_is_true(json_object_get(body, "dry_run"));
	if (cursor != NULL && (sscanf(cursor, "%18" SCNd64 ".%18" SCNd64 "%n",
				      &undo->package_id, &undo->image_id, &end) != 2 ||
			       cursor[end] != '\0'))
		return api_json_invalid(rq, "Retention", "cursor", "invalid");
	return 0;
}

/* Adds the images after the cursor to the response. Returns 1 if more may follow. */
static int await_undo_page(struct request *rq, struct run_undo *undo, json_t *json)
{
	int64_t deadline = clock_now_ms() + PAGE_MS;
	json_t *rows, *row, *result;
	size_t i;
	int rc =
		await_owner_run_images(rq->worker->metadb, rq->arena, undo, PAGE_IMAGES, &rows);

	if (rc < 0)
		return rc;
	json_array_foreach(rows, i, row) {
		if (i > 0 && clock_now_ms() > deadline)
			return 1;
		undo->package_id = row_int(row, "package_id");
		undo->image_id = row_int(row, "id");
		rc = await_owner_run_restore(rq->worker->metadb, rq->arena, undo, &result);
		if (rc < 0)
			return rc;

		json_t *image = json_object_get(result, "image");
		json_t *until = json_object_get(result, "exempt_until");

		if (json_object_get(image, "reason") != NULL) {
			json_array_append(json_object_get(json, "refused"), image);
		} else if (!json_is_null(image)) {
			json_array_append(json_object_get(json, "images"), image);
			if (!json_is_null(until))
				json_object_set(json, "exempt_until", until);
		}
	}
	return json_array_size(rows) == PAGE_IMAGES;
}

int api_retention_run_undo(struct request *rq)
{
	struct actor who = auth_actor(rq);
	struct run_undo undo = {.who = &who, .run = request_param(rq, "run")};
	struct retention_owner of;
	json_t *body, *json;
	int rc, status = await_api_owner(rq, &of);

	if (status == 0)
		status = await_api_json(rq, &body);
	if (status == 0)
		status = read_undo(rq, body, &undo);
	if (status == 0)
		status = await_find_run(rq, of.account_id, undo.run, &json);
	if (status != 0)
		return status;
	undo.account_id = of.account_id;
	json = arena_own_json(rq->arena,
			      json_pack("{s:[], s:[], s:n, s:b, s:n}", "images", "refused",
					"exempt_until", "dry_run", undo.dry_run, "cursor"));
	rc = await_undo_page(rq, &undo, json);
	if (rc < 0)
		return reply_failure(rq, rc, "undoing a retention run");
	if (rc == 1)
		json_object_set_new(
			json, "cursor",
			json_sprintf("%" PRId64 ".%" PRId64, undo.package_id, undo.image_id));
	return await_api_json_reply(rq, 200, json_incref(json));
}
