/*
 * /api/v3/orgs/{org}/robots: accounts for programs, and their tokens. For owners.
 *
 * GitHub has no such thing. Robots get roles on packages as people do; their tokens are for
 * packages only.
 */
#include <string.h>

#include "gateway/api/object.h"
#include "gateway/api/owner.h"
#include "gateway/api/query.h"
#include "gateway/api/tokens/token.h"
#include "gateway/auth/auth.h"
#include "gateway/auth/imported_secret.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/params.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "metadb/accounts/robots.h"
#include "proto/base/hex.h"
#include "proto/json/strict_json.h"

#define RESOURCE "Robot"
#define SCOPES	 (SCOPE_READ_PACKAGES | SCOPE_WRITE_PACKAGES | SCOPE_DELETE_PACKAGES)

/* The organization {org} and its robot {robot}. */
static int await_both(struct request *rq, struct account *org, json_t **robot)
{
	const char *name = request_param(rq, "robot");
	int rc, status = await_api_account(rq, "org", ACCOUNT_ORGANIZATION, org);

	if (status != 0)
		return status;
	rc = await_robot_find(rq->worker->metadb, rq->arena, org->id,
			      login_fold(rq->arena, name, strlen(name)), robot);
	return rc < 0 ? api_failure(rq, rc, "looking up a robot") : 0;
}

int api_robot_list(struct request *rq)
{
	struct db_page found;
	struct account org;
	struct api_page page;
	int rc, status = await_api_account(rq, "org", ACCOUNT_ORGANIZATION, &org);

	if (status == 0)
		status = api_page_read(rq, &page);
	if (status != 0)
		return status;
	rc = await_robot_list(rq->worker->metadb, rq->arena, org.id, page.offset, page.size,
			      &found);
	return rc < 0 ? reply_failure(rq, rc, "listing robots")
		      : api_objects_reply(rq, &page, &found);
}

/* `name` of a body, folded; NULL: *status is that of a refusal. */
static const char *read_name(struct request *rq, const json_t *body, int *status)
{
	const char *text = api_json_text(rq, body, RESOURCE, "name", true, status);
	const char *name;

	if (*status != 0)
		return NULL;
	name = login_fold(rq->arena, text, strlen(text));
	if (login_valid(name, strlen(name)))
		return name;
	*status = api_json_wrong(
		rq, RESOURCE, "name",
		"[robot_name_invalid limit] must be 1 to %d characters (letters, digits and "
		"single hyphens between them), such as ci; the robot's username will be "
		"ORGANIZATION+NAME",
		ROBOT_NAME_MAX);
	return NULL;
}

/* Changes the robot `id`, or creates one if that is 0, and responds with it. */
static int await_store(struct request *rq, int64_t org, int64_t id, const char *name,
		       const json_t *body)
{
	struct actor who = auth_actor(rq);
	json_t *fields = api_fields(rq, body), *robot;
	int rc;

	if (id == 0)
		json_object_set_new(fields, "name", json_string(name));
	rc = await_robot_set(rq->worker->metadb, &who, org, id, fields);
	if (rc == ERR_CONFLICT)
		return api_json_invalid(rq, RESOURCE, "name", "already_exists");
	if (rc == 0)
		rc = await_robot_find(rq->worker->metadb, rq->arena, org, name, &robot);
	if (rc < 0)
		return api_failure(rq, rc, id == 0 ? "creating a robot" : "changing a robot");
	return api_json_reply(rq, id == 0 ? 201 : 200, api_object(rq, robot));
}

int api_robot_create(struct request *rq)
{
	struct account org;
	const char *name;
	json_t *body;
	int status = await_api_json(rq, &body);

	if (status != 0)
		return status;
	name = read_name(rq, body, &status);
	if (status == 0)
		status = await_api_account(rq, "org", ACCOUNT_ORGANIZATION, &org);
	return status != 0 ? status : await_store(rq, org.id, 0, name, body);
}

int api_robot_patch(struct request *rq)
{
	struct account org;
	json_t *body, *robot;
	const char *name;
	int status = await_api_json(rq, &body);

	if (status == 0)
		status = await_both(rq, &org, &robot);
	if (status != 0)
		return status;
	name = row_text(robot, "name");
	status = api_params_unchanged(rq, "name", name,
				      "create another robot, and delete this one");
	return status != 0 ? status : await_store(rq, org.id, row_int(robot, "id"), name, body);
}

int api_robot_delete(struct request *rq)
{
	struct actor who = auth_actor(rq);
	struct account org;
	json_t *robot;
	int rc, status = await_both(rq, &org, &robot);

	if (status != 0)
		return status;
	rc = await_robot_delete(rq->worker->metadb, &who, org.id, row_int(robot, "id"));
	return rc < 0 ? api_failure(rq, rc, "deleting a robot") : reply(rq, 204);
}

int api_robot_get(struct request *rq)
{
	static const char *const part[] = {"tokens"};
	struct db_page tokens;
	unsigned wanted = 0;
	struct account org;
	json_t *robot;
	int rc, status = api_query_words(rq, RESOURCE, "include", part, 1, &wanted);

	if (status == 0)
		status = await_both(rq, &org, &robot);
	if (status != 0)
		return status;
	if (wanted != 0) {
		rc = await_token_list(rq->worker->metadb, rq->arena, row_int(robot, "id"),
				      TOKEN_ROBOT, 0, API_PAGE_MAX, &tokens);
		if (rc < 0)
			return reply_failure(rq, rc, "listing tokens");
		json_object_set_new(robot, "tokens", api_objects(rq, tokens.rows));
	}
	return api_json_reply(rq, 200, api_object(rq, robot));
}

int api_robot_token_list(struct request *rq)
{
	struct api_page page;
	struct db_page found;
	struct account org;
	json_t *robot;
	int rc, status = await_both(rq, &org, &robot);

	if (status == 0)
		status = api_page_read(rq, &page);
	if (status != 0)
		return status;
	rc = await_token_list(rq->worker->metadb, rq->arena, row_int(robot, "id"), TOKEN_ROBOT,
			      page.offset, page.size, &found);
	return rc < 0 ? reply_failure(rq, rc, "listing tokens")
		      : api_objects_reply(rq, &page, &found);
}

int api_robot_token_create(struct request *rq)
{
	struct token_new wanted = {.kind = TOKEN_ROBOT};
	struct account org;
	json_t *robot;
	json_t *body;
	int status = await_api_json(rq, &body);

	if (status == 0)
		status = api_token_read(rq, body, SCOPES, &wanted);
	if (status == 0)
		status = await_both(rq, &org, &robot);
	/* A token without scopes could only do what needs no token. */
	if (status == 0 && wanted.scopes == 0)
		status = api_token_refuse_scopes(rq, SCOPES);
	if (status != 0)
		return status;
	wanted.account_id = row_int(robot, "id");
	return await_api_token_make(rq, &wanted);
}

static int read_imported_secret(struct request *rq, const json_t *body, const char **username,
				struct imported_secret *out)
{
	const char *salt, *hash;
	int status = 0;

	*username = api_json_text(rq, body, API_TOKEN_RESOURCE, "username", true, &status);
	salt = api_json_text(rq, body, API_TOKEN_RESOURCE, "salt", true, &status);
	hash = api_json_text(rq, body, API_TOKEN_RESOURCE, "hash", true, &status);
	if (status != 0)
		return status;
	if (!imported_username_valid(*username))
		return api_json_invalid(rq, API_TOKEN_RESOURCE, "username", "invalid");
	if (strlen(salt) > IMPORTED_SALT_MAX)
		return api_json_invalid(rq, API_TOKEN_RESOURCE, "salt", "invalid");
	if (strlen(hash) != 2 * sizeof(out->hash) ||
	    !hex_decode(hash, sizeof(out->hash), out->hash))
		return api_json_invalid(rq, API_TOKEN_RESOURCE, "hash", "invalid");
	snprintf(out->salt, sizeof(out->salt), "%s", salt);
	return 0;
}

int api_robot_secret_import(struct request *rq)
{
	struct actor who = auth_actor(rq);
	struct imported_secret secret = {};
	struct token_new wanted = {};
	json_t *body, *robot, *row;
	const char *username;
	struct account org;
	int rc, status = await_api_json(rq, &body);

	if (status == 0)
		status = await_both(rq, &org, &robot);
	if (status == 0)
		status = read_imported_secret(rq, body, &username, &secret);
	if (status == 0)
		status = api_token_read(rq, body, SCOPES, &wanted);
	if (status == 0 && wanted.scopes == 0)
		status = api_token_refuse_scopes(rq, SCOPES);
	if (status != 0)
		return status;
	wanted.account_id = row_int(robot, "id");
	/* The secret keeps Harbor's expiry instead of inheriting that of the caller's token. */
	if (strict_json_text(body, "expires_at") == NULL)
		wanted.expires_at = 0;
	rc = await_token_import(rq->worker->metadb, rq->arena, &who, &wanted, username, &secret,
				&row);
	if (rc < 0)
		return reply_failure(rq, rc, "importing a secret");
	if (row_int(row, "status") == TOKEN_USERNAME_TAKEN)
		return reply_api_error(rq, 409,
				       "The username %s belongs to an imported secret of the "
				       "robot %s. Revoke that token first",
				       username, row_text(row, "holder"));
	if (row_int(row, "status") != TOKEN_MADE)
		return api_token_refuse_verdict(rq, (enum token_verdict)row_int(row, "status"));
	/* A concurrent import may have revoked the token already. */
	rc = await_token_by_id(rq->worker->metadb, rq->arena, row_int(row, "id"), &row);
	return rc < 0 ? api_failure(rq, rc, "importing a secret")
		      : api_json_reply(rq, 201, api_object(rq, row));
}

int api_robot_token_delete(struct request *rq)
{
	struct account org;
	json_t *robot;
	int64_t id;
	int status = api_token_id(rq, "id", &id);

	if (status == 0)
		status = await_both(rq, &org, &robot);
	return status != 0 ? status
			   : await_api_token_revoke(rq, row_int(robot, "id"), TOKEN_ROBOT, id);
}
