/* /user and /users/{username}, and finding accounts for other handlers. */
#include "gateway/api/accounts/account.h"

#include <string.h>

#include "gateway/api/accounts/account_json.h"
#include "gateway/api/changes.h"
#include "gateway/api/owner.h"
#include "gateway/auth/auth.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/params.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "metadb/accounts/account_changes.h"
#include "metadb/registry/lookups.h"

static int await_reply_profile(struct request *rq, const struct account *a, bool private)
{
	json_t *json;
	int status = await_api_profile(rq, a, private, &json);

	return status != 0 ? status : api_json_reply(rq, 200, json);
}

int api_user_self(struct request *rq)
{
	struct account a;
	int status = await_api_self(rq, &a);

	return status != 0 ? status : await_reply_profile(rq, &a, true);
}

const char *api_account_login(struct request *rq, const json_t *body, const char *resource,
			      enum account_kind kind, int *status)
{
	const char *text = api_json_text(rq, body, resource, "login", true, status);
	const char *login;

	if (*status != 0)
		return NULL;
	login = login_fold(rq->arena, text, strlen(text));
	if (kind == ACCOUNT_ORGANIZATION
		    ? organization_name_valid(login, strlen(login))
		    : login_valid(login, strlen(login)) && !login_reserved(login))
		return login;
	*status = api_json_invalid(rq, resource, "login", "invalid");
	return NULL;
}

int await_api_login_taken(struct request *rq, const char *resource, const char *login)
{
	if (await_login_retired(rq->worker->metadb, login) == 1)
		return api_json_refuse(
			rq, resource, "login", "already_exists",
			"[name_retired] is retired, because a deleted account with this name "
			"had public packages, and clients that still pull them must not get "
			"another owner's images. Site administrators cannot release it; choose "
			"another name");
	if (strchr(login, '.') == NULL)
		return api_json_invalid(rq, resource, "login", "already_exists");
	return api_json_refuse(
		rq, resource, "login", "already_exists",
		"[value_taken] is the current or former name of an organization, or "
		"the host name of a mirror; choose another name");
}

/* PATCH /user: the caller changes their own profile. */
int api_user_patch(struct request *rq)
{
	static const struct api_field fields[] = {
		{.name = "name"},
		{.name = "email"},
		{},
	};
	struct actor who = auth_actor(rq);
	json_t *body = NULL, *changes;
	int rc, status;

	status = await_api_json(rq, &body);
	if (status == 0)
		status = api_params_unchanged(rq, "login", rq->caller->login,
					      "use PATCH /admin/users/LOGIN");
	changes = api_changes_read(rq, body, "User", fields, &status);
	if (status != 0)
		return status;
	rc = await_profile_set(rq->worker->metadb, &who, rq->caller->account_id, changes);
	if (rc == EMAIL_TAKEN)
		return api_json_invalid(rq, "User", "email", "already_exists");
	if (rc == ERR_NOT_FOUND)
		return reply_api_error(rq, 404, "Not Found");
	if (rc < 0)
		return reply_failure(rq, rc, "changing a profile");
	return api_user_self(rq);
}

/* A token that acts for a repository is not the person who has made it. */
static bool is_caller(const struct request *rq, const struct account *a)
{
	return rq->caller->account_id == a->id && rq->caller->repository_id == 0;
}

/* Organizations are found here, too, and show their e-mail address to everybody. */
int api_user_get(struct request *rq)
{
	struct account a;
	int status = await_api_account(rq, "username", 0, &a);

	if (status != 0)
		return status;
	return await_reply_profile(rq, &a, a.kind != ACCOUNT_ORGANIZATION && is_caller(rq, &a));
}

/* DELETE /admin/usernames/{login}: frees a username for another account. */
int api_username_release(struct request *rq)
{
	struct actor who = auth_actor(rq);
	const char *name = request_param(rq, "login"), *refusal;
	const char *login = login_fold(rq->arena, name, strlen(name));
	json_t *row;
	int rc;

	if (!login_valid(login, strlen(login)))
		return reply_api_error(rq, 404, "Not Found");
	rc = await_login_release(rq->worker->metadb, rq->arena, &who, login, &row);
	if (rc < 0)
		return reply_failure(rq, rc, "releasing a username");
	refusal = row_text(row, "refusal");
	if (strcmp(refusal, "public") == 0)
		return reply_api_error(rq, 409,
				       "[username_served_packages login] The username %s has "
				       "served public packages, and clients may still pull "
				       "from it. Give the new user another username",
				       login);
	if (strcmp(refusal, "active") == 0)
		return reply_api_error(rq, 409,
				       "[user_active login] The user %s is active. Suspend "
				       "or rename the user first",
				       login);
	if (*refusal != '\0')
		return reply_api_error(
			rq, 404,
			"[user_not_found login] No user has the current or former username %s",
			login);
	return api_json_reply(rq, 200, json_pack("{s:s}", "login", row_text(row, "login")));
}
