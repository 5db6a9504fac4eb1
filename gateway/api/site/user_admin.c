/*
 * What site admins see and change of accounts: the list of all, renaming, suspending, deleting,
 * and making other site admins (GitHub Enterprise's REST). Everything is done at once, also
 * what GitHub does later.
 *
 * Nobody can suspend, delete or demote themselves, so one site admin always remains.
 */
#include <string.h>

#include "gateway/api/accounts/account.h"
#include "gateway/api/accounts/account_json.h"
#include "gateway/api/object.h"
#include "gateway/api/owner.h"
#include "gateway/api/page.h"
#include "gateway/api/query.h"
#include "gateway/auth/auth.h"
#include "gateway/auth/deletion.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/params.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "metadb/accounts/account_changes.h"
#include "metadb/accounts/account_list.h"
#include "metadb/accounts/group_mappings.h"
#include "proto/json/strict_json.h"

/* Organizations are passed over, so a page may be short. */
int api_admin_user_list(struct request *rq)
{
	struct account_search q = {.full = true};
	struct cursor next = {0, ""};
	struct api_after page;
	json_t *rows, *row, *json;
	size_t i;
	int rc = api_after_read(rq, &page);

	q.part = api_query_part(rq);
	if (rc != 0)
		return rc;
	q.after = page.cursor.id;
	q.limit = page.size;
	rc = await_account_search(rq->worker->metadb, rq->arena, &q, &rows, &next.id);
	if (rc < 0)
		return reply_failure(rq, rc, "listing users");
	json = json_array();
	json_array_foreach(rows, i, row)
		if (account_of(json_object_get(row, ":account")).kind == ACCOUNT_USER)
			json_array_append_new(json, api_account_json(rq, row, true));
	return api_after_reply(rq, json, next.id != 0 ? &next : NULL);
}

/* Sets *out to the index of the parameter's value in `words`, or to 0 without the parameter. */
static int read_word(struct request *rq, const char *name, const char *const *words,
		     unsigned *out)
{
	const char *text = request_query(rq, name);

	for (*out = 0; words[*out] != NULL; ++*out)
		if (text == NULL || strcmp(text, words[*out]) == 0)
			return 0;
	return api_json_invalid(rq, "Account", name, "invalid");
}

int api_admin_account_list(struct request *rq)
{
	static const char *const kinds[] = {
		"all", [ACCOUNT_USER] = "user", [ACCOUNT_ORGANIZATION] = "organization", NULL};
	static const char *const sorts[] = {"name",    "size",	  "quota", "packages",
					    "members", "created", "state", NULL};
	struct db_page found;
	struct api_page page;
	unsigned kind = 0, sort = 0;
	int rc = api_page_read(rq, &page);

	if (rc == 0)
		rc = read_word(rq, "type", kinds, &kind);
	if (rc == 0)
		rc = read_word(rq, "sort", sorts, &sort);
	if (rc != 0)
		return rc;
	rc = await_account_ranking(rq->worker->metadb, rq->arena,
				   &(struct account_ranking){kind, api_query_part(rq),
							     sorts[sort], page.offset,
							     page.size},
				   &found);
	return rc < 0 ? reply_failure(rq, rc, "listing accounts")
		      : api_objects_reply(rq, &page, &found);
}

static int reply_accepted(struct request *rq, enum account_kind kind, const char *login,
			  const char *message)
{
	return api_json_reply(
		rq, 202,
		json_pack("{s:s, s:o}", "message", message, "url",
			  json_sprintf("%s/api/v3/%s/%s", request_base_url(rq),
				       kind == ACCOUNT_USER ? "users" : "orgs", login)));
}

/*
 * Renames the account {param} to the login of the body; for a user, an address may be set
 * instead, or as well. An issuer may link the account by this address at the first sign-in.
 */
static int await_rename(struct request *rq, const char *param, enum account_kind kind)
{
	const char *resource = kind == ACCOUNT_USER ? "User" : "Organization";
	struct actor who = auth_actor(rq);
	const char *login = NULL;
	struct account a;
	json_t *body;
	int rc, status;

	status = await_api_json(rq, &body);
	if (status == 0)
		status = await_api_account(rq, param, kind, &a);
	if (status == 0)
		status = api_params_unchanged(rq, "site_admin", a.site_admin ? "true" : "false",
					      "use PUT or DELETE /users/LOGIN/site_admin");
	if (status != 0)
		return status;
	if (kind != ACCOUNT_USER || json_object_get(body, "login") != NULL ||
	    json_object_get(body, "email") == NULL)
		login = api_account_login(rq, body, resource, kind, &status);
	if (status != 0)
		return status;
	rc = kind == ACCOUNT_USER ? await_user_rename(rq->worker->metadb, &who, a.id, login,
						      api_json_change(body, "email"))
				  : await_account_rename(rq->worker->metadb, &who, a.id, login);
	if (rc == EMAIL_TAKEN)
		return api_json_invalid(rq, "User", "email", "already_exists");
	if (rc == ERR_CONFLICT)
		return await_api_login_taken(rq, resource, login);
	if (rc == ERR_NOT_FOUND)
		return reply_api_error(rq, 404, "Not Found");
	if (rc < 0)
		return reply_failure(rq, rc, "renaming an account");
	if (login == NULL)
		return reply_accepted(rq, kind, a.login,
				      "The account's email address was changed");
	return reply_accepted(rq, kind, login, "The account was renamed");
}

int api_admin_user_rename(struct request *rq)
{
	return await_rename(rq, "username", ACCOUNT_USER);
}

int api_admin_org_rename(struct request *rq)
{
	return await_rename(rq, "org", ACCOUNT_ORGANIZATION);
}

/* Answers with the result of a change of a user. */
static int reply_changed(struct request *rq, int rc, const char *doing)
{
	if (rc == ERR_NOT_FOUND)
		return reply_api_error(rq, 404, "Not Found");
	if (rc == ERR_DENIED)
		return reply_api_error(rq, 403,
				       "[own_account] You cannot do this to your own "
				       "account. Ask another site administrator.");
	return rc < 0 ? reply_failure(rq, rc, doing) : reply(rq, 204);
}

int api_admin_user_delete(struct request *rq)
{
	struct actor who = auth_actor(rq);
	const char *sole = "";
	struct account user;
	int rc, status = await_api_account(rq, "username", ACCOUNT_USER, &user);

	if (status != 0)
		return status;
	rc = await_user_delete(rq->worker->metadb, rq->arena, &who, user.id, request_forced(rq),
			       &sole);
	if (rc == ERR_FIXED_TAG)
		return await_refuse_deletion(rq,
					     &(struct deletion_target){.account_id = user.id});
	if (rc == ERR_CONFLICT)
		return reply_api_error(rq, 409,
				       "[sole_owner organization] This user is the only "
				       "owner of the organization %s. Add another owner or "
				       "delete the organization first.",
				       sole);
	return reply_changed(rq, rc, "deleting a user");
}

static int await_suspend(struct request *rq, bool suspended)
{
	struct actor who = auth_actor(rq);
	const char *reason;
	struct account user;
	json_t *body;
	int status;

	status = await_api_json(rq, &body);
	if (status == 0)
		status = await_api_account(rq, "username", ACCOUNT_USER, &user);
	if (status != 0)
		return status;
	reason = strict_json_text(body, "reason");
	return reply_changed(
		rq, await_user_suspend(rq->worker->metadb, &who, user.id, suspended, reason),
		"suspending a user");
}

int api_user_suspend(struct request *rq)
{
	return await_suspend(rq, true);
}

int api_user_unsuspend(struct request *rq)
{
	return await_suspend(rq, false);
}

static int await_promote(struct request *rq, bool wanted)
{
	struct team_actor who = {.actor = auth_actor(rq), .site = true};
	struct account user;
	bool direct = false;
	int rc, status = await_api_account(rq, "username", ACCOUNT_USER, &user);

	if (status == 0 && !wanted)
		status = api_query_flag(rq, "User", "direct", &direct);
	if (status != 0)
		return status;
	rc = direct ? await_direct_role_set(rq->worker->metadb, &who, 0, 0, user.id, 0)
		    : await_site_admin_set(rq->worker->metadb, &who.actor, user.id, wanted);
	return reply_changed(rq, rc, "changing a user's site administrator status");
}

int api_user_promote(struct request *rq)
{
	return await_promote(rq, true);
}

int api_user_demote(struct request *rq)
{
	return await_promote(rq, false);
}

int api_user_auditor_set(struct request *rq)
{
	struct actor who = auth_actor(rq);
	bool wanted = request_is(rq, METHOD_PUT), direct = false;
	struct account user;
	int rc, status = await_api_account(rq, "username", ACCOUNT_USER, &user);

	if (status == 0 && !wanted)
		status = api_query_flag(rq, "User", "direct", &direct);
	if (status != 0)
		return status;
	rc = await_auditor_set(rq->worker->metadb, &who, user.id, wanted, direct);
	return reply_changed(rq, rc, "changing a user's auditor role");
}
