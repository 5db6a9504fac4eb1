/*
 * What site admins create: users, organizations, and tokens for users (GitHub Enterprise's
 * REST).
 *
 * Being a site admin gives no role on any package.
 */
#include <string.h>

#include "gateway/api/accounts/account.h"
#include "gateway/api/accounts/account_json.h"
#include "gateway/api/owner.h"
#include "gateway/api/tokens/token.h"
#include "gateway/auth/auth.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "proto/json/strict_json.h"

int api_admin_user_create(struct request *rq)
{
	struct actor who = auth_actor(rq);
	struct user_new wanted;
	struct account a;
	json_t *body;
	int rc, status;

	status = await_api_json(rq, &body);
	if (status != 0)
		return status;
	wanted.login = api_account_login(rq, body, "User", ACCOUNT_USER, &status);
	wanted.email = strict_json_text(body, "email");
	wanted.name = strict_json_text(body, "name");
	wanted.suspended = json_is_true(json_object_get(body, "suspended"));
	if (status != 0)
		return status;
	rc = await_user_make(rq->worker->metadb, rq->arena, &who, &wanted, &a);
	if (rc == EMAIL_TAKEN)
		return api_json_invalid(rq, "User", "email", "already_exists");
	if (rc == ERR_CONFLICT)
		return await_api_login_taken(rq, "User", wanted.login);
	if (rc < 0)
		return reply_failure(rq, rc, "creating a user");
	return api_json_reply(rq, 201, api_account_json(rq, a.row, true));
}

int api_admin_org_create(struct request *rq)
{
	struct actor who = auth_actor(rq);
	const char *login, *name, *admin;
	struct account a;
	json_t *body;
	int rc, status;

	status = await_api_json(rq, &body);
	if (status != 0)
		return status;
	login = api_account_login(rq, body, "Organization", ACCOUNT_ORGANIZATION, &status);
	admin = api_json_text(rq, body, "Organization", "admin", true, &status);
	name = strict_json_text(body, "profile_name");
	if (status != 0)
		return status;
	rc = await_organization_create(rq->worker->metadb, rq->arena, &who, login, name,
				       login_fold(rq->arena, admin, strlen(admin)), &a);
	if (rc == ERR_CONFLICT)
		return await_api_login_taken(rq, "Organization", login);
	if (rc == ERR_NOT_FOUND)
		return api_json_wrong(rq, "Organization", "admin",
				      "[user_unavailable] must be the username of an "
				      "existing user who is not suspended");
	if (rc < 0)
		return reply_failure(rq, rc, "creating an organization");
	return api_json_reply(rq, 201, api_account_json(rq, a.row, true));
}

int api_admin_token_create(struct request *rq)
{
	struct token_new wanted = {.kind = TOKEN_PERSONAL};
	char text[TOKEN_TEXT_LEN + 1];
	struct account user;
	json_t *body, *row;
	int64_t id;
	int rc, status;

	status = await_api_json(rq, &body);
	if (status == 0)
		status = await_api_account(rq, "username", ACCOUNT_USER, &user);
	if (status == 0)
		status = api_token_read(
			rq, body,
			api_token_scopes(user.site_admin, row_bool(user.row, "_auditor")),
			&wanted);
	if (status != 0)
		return status;
	wanted.account_id = user.id;
	status = await_api_token_issue(rq, &wanted, text, &id);
	if (status != 0)
		return status;
	rc = await_token_authorization(rq->worker->metadb, rq->arena, id, &row);
	return rc < 0 ? api_failure(rq, rc, "creating a token")
		      : api_token_reply(rq, row, text);
}
