/* The routes of `packhouse import`: the steps of its pull rule, its state, and its users. */
#include <string.h>

#include "gateway/api/object.h"
#include "gateway/auth/auth.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "gateway/transfer/adopt.h"
#include "metadb/credentials/identities.h"
#include "metadb/remotes/jobs.h"
#include "proto/async/task.h"
#include "proto/json/strict_json.h"
#include "proto/model/name.h"

#define RESOURCE "Import"
constexpr int IMAGES_MAX = 100;
#define LISTING_JOB "packhouse-import" /* a job needs the name of a package */
constexpr int WAIT_MS = 2000;
constexpr int RECORD_KEY_MAX = 2500; /* an entry of a B-tree holds about 2,700 bytes */

/* In a comparison, a tag needs no digest. */
static bool image_valid(const json_t *image, bool batch)
{
	const char *digest = strict_json_text(image, "digest"),
		   *tag = strict_json_text(image, "tag");
	struct digest d;

	return (digest != NULL ? digest_parse(digest, strlen(digest), &d) == 0
			       : !batch && tag != NULL) &&
	       (tag == NULL || tag_valid(tag, strlen(tag)));
}

/* Returns 0, or the status of an error response. */
static int check_images(struct request *rq, const json_t *body, bool batch)
{
	const char *source = strict_json_text(body, "source"),
		   *package = strict_json_text(body, "package");
	const json_t *images = json_object_get(body, "images");
	const char *root = strict_json_text(body, "in_place");
	const char *requirement = root == NULL ? NULL : adopt_check_root(root);

	if (source == NULL || !repository_valid(source, strlen(source)))
		return api_json_wrong(rq, RESOURCE, "source",
				      "must be a repository name such as acme/app");
	if (package == NULL ? batch && !json_is_true(json_object_get(body, "dry_run"))
			    : !repository_valid(package, strlen(package)))
		return api_json_wrong(
			rq, RESOURCE, "package",
			"must be a package name such as app; only a dry run can omit it");
	if (requirement != NULL)
		return api_json_wrong(rq, RESOURCE, "in_place", "%s", requirement);
	if (images == NULL && !batch)
		return 0;
	if (json_array_size(images) == 0 || json_array_size(images) > IMAGES_MAX)
		return api_json_wrong(rq, RESOURCE, "images", "must have 1 to %d entries",
				      IMAGES_MAX);
	for (size_t i = 0; i < json_array_size(images); i++)
		if (!image_valid(json_array_get(images, i), batch))
			return api_json_wrong(
				rq, RESOURCE, "images",
				"images[%zu] must have a valid digest, and a valid tag or none",
				i);
	return 0;
}

/* Returns 0, or the status of an error response. */
static int await_check_in_place(struct request *rq, const json_t *body)
{
	const char *root = strict_json_text(body, "in_place"), *reason;
	int rc = root == NULL ? 0 : await_adopt_find_root(rq->worker, rq->arena, root, &reason);

	if (rc == ERR_UNAVAILABLE || rc == -ECANCELED)
		return reply_api_error(rq, 503, "The source's directory %s", reason);
	return rc < 0 ? api_json_wrong(rq, RESOURCE, "in_place", "%s", reason) : 0;
}

/* Queues a step, which is a batch if `step` is NULL. Returns 0, or the status of an error
 * response. */
static int await_queue(struct request *rq, const char *step)
{
	bool listing = step != NULL && strcmp(step, "listing") == 0;
	const char *name;
	int64_t id;
	json_t *body;
	int rc;

	if (!request_param_number(rq, "remote_id", &id))
		return reply_api_error(rq, 404, "Not Found");
	rc = await_api_json(rq, &body);
	if (rc == 0 && !listing)
		rc = check_images(rq, body, step == NULL);
	if (rc == 0 && !listing)
		rc = await_check_in_place(rq, body);
	if (rc != 0)
		return rc;
	json_object_set_new(body, "admin_id", json_integer(auth_actor(rq).account_id));
	json_object_set_new(body, "step", step != NULL ? json_string(step) : json_null());
	name = listing ? LISTING_JOB : strict_json_text(body, "package");
	rc = await_rule_import(rq->worker->metadb, id,
			       name != NULL ? name : strict_json_text(body, "source"), body);
	if (rc == ERR_DENIED)
		return api_json_wrong(rq, RESOURCE, "publisher_id",
				      "must be the user ID of an owner of the rule's account");
	return rc < 0 ? api_failure(rq, rc, "queuing an import") : 0;
}

int api_import_put(struct request *rq)
{
	int status = await_queue(rq, NULL);

	return status != 0 ? status : reply(rq, 204);
}

int api_import_list(struct request *rq)
{
	int status = await_queue(rq, "listing");

	return status != 0 ? status : api_import_get(rq);
}

int api_import_compare(struct request *rq)
{
	int status = await_queue(rq, "comparison");

	return status != 0 ? status : api_import_get(rq);
}

/* Waits briefly for the result, so that the command can poll without pauses. */
int api_import_get(struct request *rq)
{
	int64_t id, end_ms = clock_now_ms() + WAIT_MS;
	json_t *status = NULL;
	const char *report;
	int rc = request_param_number(rq, "remote_id", &id) ? 0 : ERR_NOT_FOUND;

	for (int64_t pause_ms = 20; rc == 0; pause_ms += 20) {
		rc = await_rule_import_status(rq->worker->metadb, rq->arena, id, &status);
		if (rc < 0 || row_bool(status, "done") || clock_now_ms() >= end_ms)
			break;
		rc = await_sleep(pause_ms);
	}
	if (rc < 0)
		return api_failure(rq, rc, "looking up an import");
	report = row_text(status, "report");
	return api_json_reply_text(rq, 200, report, strlen(report));
}

static bool record_valid(const json_t *record)
{
	const char *scope = strict_json_text(record, "scope"),
		   *key = strict_json_text(record, "key");

	return scope != NULL && key != NULL && strict_json_text(record, "value") != NULL &&
	       strlen(scope) + strlen(key) <= RECORD_KEY_MAX;
}

static int check_holder(struct request *rq, const json_t *body, const char *field)
{
	if (json_unpack_ex(json_object_get(body, field), NULL, JSON_VALIDATE_ONLY, "{ss sI ss}",
			   "host", "pid", "started_at") == 0)
		return 0;
	return api_json_refuse(rq, RESOURCE, field, "missing_field",
			       "must have host, pid and started_at");
}

int api_import_state(struct request *rq)
{
	json_t *body, *record;
	const char *result;
	size_t i;
	int rc = await_api_json(rq, &body);

	if (rc == 0)
		rc = check_holder(rq, body, "holder");
	if (rc == 0 && json_is_object(json_object_get(body, "replaces")))
		rc = check_holder(rq, body, "replaces");
	if (rc != 0)
		return rc;
	json_array_foreach(json_object_get(body, "records"), i, record)
		if (!record_valid(record))
			return api_json_wrong(
				rq, RESOURCE, "records",
				"records[%zu] must have a value, and a scope and a "
				"key of at most %d bytes together",
				i, RECORD_KEY_MAX);
	rc = await_import_state_update(rq->worker->metadb, rq->arena, body, &result);
	return rc < 0 ? reply_failure(rq, rc, "updating the state of an import")
		      : api_json_reply_text(rq, 200, result, strlen(result));
}

static int reply_user(struct request *rq, const char *state, const char *login)
{
	return api_json_reply(rq, 200, json_pack("{s:s, s:s}", "state", state, "login", login));
}

/* Matches a user of another system by the rules of `packhouse sync`. */
int api_import_user(struct request *rq)
{
	struct actor who = auth_actor(rq);
	const char *name, *login, *found;
	json_t *body;
	int64_t id;
	int rc = await_api_json(rq, &body);

	if (rc != 0)
		return rc;
	name = api_json_text(rq, body, RESOURCE, "name", true, &rc);
	if (rc != 0)
		return rc;
	name = login_fold(rq->arena, name, strlen(name));
	login = login_from_outside(rq->arena, name, strlen(name));
	rc = await_external_user_find(rq->worker->metadb, rq->arena, name, login, &id, &found);
	if (rc == 0)
		return reply_user(rq, "found", found);
	if (rc == ERR_NOT_FOUND) {
		if (!login_valid(login, strlen(login)) || login_reserved(login))
			return reply_user(rq, "invalid", login);
		if (!json_is_true(json_object_get(body, "create")))
			return reply_user(rq, "missing", login);
		rc = await_external_user_create(rq->worker->metadb, &who, login, name, NULL,
						&id);
	}
	if (rc < 0 && rc != ERR_CONFLICT)
		return reply_failure(rq, rc, "matching an imported user");
	return reply_user(rq, rc == 0 ? "created" : "conflict", login);
}
