/* Lets site administrators manage scanners, and users request a new scan of a version. */
#include <string.h>

#include "gateway/api/packages/version.h"
#include "gateway/auth/auth.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "metadb/trust/scan_jobs.h"
#include "metadb/trust/scanners.h"
#include "proto/json/strict_json.h"

#define RESOURCE "Scanner"

int api_scanner_list(struct request *rq)
{
	const struct settings *set = rq->worker->set;
	const char *json;
	int rc = await_scanner_list(rq->worker->metadb, rq->arena, set->gateway_scan_lease,
				    set->gateway_scan_stale, &json);

	if (rc < 0)
		return reply_failure(rq, rc, "listing scanners");
	return api_json_reply_text(rq, 200, json, strlen(json));
}

static int await_register(struct request *rq, const char *name, const char *token, bool replace)
{
	struct actor who = auth_actor(rq);
	int64_t id;
	int rc = await_scanner_register(rq->worker->metadb, &who, name, token, replace, &id);

	switch (rc) {
	case SCANNER_CREATED:
	case SCANNER_EXISTED:
		return api_json_reply(rq, rc == SCANNER_CREATED ? 201 : 200,
				      json_pack("{s:I, s:s, s:s}", "id", (json_int_t)id, "name",
						name, "token", token));
	case SCANNER_NAME_TAKEN:
		return api_json_refuse(rq, RESOURCE, "name", "already_exists",
				       "[value_taken] is already the name of a scanner. "
				       "Choose another name, or use the option replace to "
				       "issue a new token");
	case SCANNER_TOKEN_TAKEN:
		return api_json_refuse(rq, RESOURCE, "token", "already_exists",
				       "[value_taken] is already the token of another scanner");
	case SCANNER_TOO_MANY:
		return reply_api_error(rq, 409,
				       "[limit_reached limit] The registry already has %d "
				       "scanners: delete one first",
				       SCANNERS_MAX);
	default:
		return reply_failure(rq, rc, "registering the scanner");
	}
}

int api_scanner_create(struct request *rq)
{
	const char *name, *token;
	json_t *body;
	int status = await_api_json(rq, &body);

	if (status != 0)
		return status;
	if (rq->caller->kind != TOKEN_SESSION && rq->caller->expires_at != 0)
		return reply_api_error(
			rq, 403,
			"A token that expires cannot register a scanner, because scanner "
			"tokens never expire. Use a token without an expiration date");
	name = api_json_text(rq, body, RESOURCE, "name", true, &status);
	token = strict_json_text(body, "token");
	if (status != 0)
		return status;
	if (!scanner_name_valid(name))
		return api_json_invalid(rq, RESOURCE, "name", "invalid");
	if (token != NULL && !scanner_token_valid(token))
		return api_json_wrong(rq, RESOURCE, "token",
				      "must be " SCANNER_TOKEN_PREFIX
				      " followed by 40 random letters or digits");
	return await_register(rq, name,
			      token != NULL ? token : scanner_token_generate(rq->arena),
			      json_is_true(json_object_get(body, "replace")));
}

int api_scanner_delete(struct request *rq)
{
	struct actor who = auth_actor(rq);
	int64_t id;
	int rc = request_param_number(rq, "id", &id)
			 ? await_scanner_delete(rq->worker->metadb, &who, id)
			 : ERR_NOT_FOUND;

	if (rc == ERR_NOT_FOUND)
		return reply_api_error(rq, 404, "Not Found");
	return rc < 0 ? reply_failure(rq, rc, "deleting the scanner") : reply(rq, 204);
}

int api_scan_request(struct request *rq)
{
	int images = await_scan_request(rq->worker->metadb, rq->package_id, api_version_id(rq));

	if (images == ERR_NOT_FOUND)
		return reply_api_error(rq, 404, "Package version not found.");
	if (images == ERR_CONFLICT)
		return reply_api_error(rq, 409,
				       "[scanner_missing] No scanner is registered. A site "
				       "administrator can add one with `packhouse scanner "
				       "add`");
	if (images < 0)
		return reply_failure(rq, images, "queueing the scan");
	if (images == 0)
		return reply_api_error(rq, 422,
				       "[not_scannable] This version cannot be scanned, "
				       "because it is neither an image nor an index of images");
	return api_json_reply(rq, 202, json_pack("{s:i}", "images", images));
}
