/*
 * Single sign-on of organizations: /api/v3/orgs/{org}/sso names the issuer,
 * /api/v3/user/sso says which of one's organizations require it,
 * /api/v3/user/tokens/{id}/sso/{org} authorizes one's own token, and GitHub's
 * /api/v3/orgs/{org}/credential-authorizations lists and withdraws that, for owners.
 */
#include "metadb/credentials/sso.h"

#include <string.h>

#include "gateway/api/accounts/org.h"
#include "gateway/api/owner.h"
#include "gateway/api/query.h"
#include "gateway/api/tokens/token.h"
#include "gateway/auth/auth.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"

/* The caller's token {id} and the organization {org}: 0, or the status of an error answer. */
static int await_both(struct request *rq, int64_t *token, struct account *org)
{
	int status = api_token_manager(rq);

	if (status == 0)
		status = api_token_id(rq, "id", token);
	if (status == 0)
		status = await_api_account(rq, "org", ACCOUNT_ORGANIZATION, org);
	return status;
}

/* What the caller's organizations require: 0, or the status of an error answer. */
static int await_demands(struct request *rq, json_t **out)
{
	int rc = await_sso_demands(rq->worker->metadb, rq->arena, rq->caller->account_id,
				   rq->caller->token_id, out);

	return rc < 0 ? reply_failure(rq, rc, "looking up organizations with single sign-on")
		      : 0;
}

int api_user_sso_list(struct request *rq)
{
	json_t *list;
	int status = api_token_manager(rq);

	if (status == 0)
		status = await_demands(rq, &list);
	return status != 0 ? status : api_json_reply(rq, 200, api_objects(rq, list));
}

static bool is_authorized(const json_t *demand, json_int_t token)
{
	const json_t *tokens = json_object_get(demand, "authorized_tokens");

	for (size_t i = 0; i < json_array_size(tokens); i++)
		if (json_integer_value(json_array_get(tokens, i)) == token)
			return true;
	return false;
}

int await_api_sso_add(struct request *rq, json_t *tokens)
{
	json_t *demands, *token, *demand;
	size_t i, k;
	int status = await_demands(rq, &demands);

	if (status != 0)
		return status;
	json_array_foreach(tokens, i, token) {
		json_int_t id = row_int(token, "id");
		json_t *list = json_array();

		json_array_foreach(demands, k, demand) {
			json_t *one = api_object(rq, demand);

			json_object_del(one, "authorized_tokens");
			json_object_set_new(one, "authorized",
					    json_boolean(is_authorized(demand, id)));
			json_array_append_new(list, one);
		}
		json_object_set_new(token, "sso", list);
	}
	return 0;
}

int api_user_token_sso_put(struct request *rq)
{
	struct actor who = auth_actor(rq);
	struct account org;
	int64_t token;
	int rc, status = await_both(rq, &token, &org);

	if (status != 0)
		return status;
	rc = await_sso_authorize(rq->worker->metadb, &who, token, org.id);
	if (rc == ERR_DENIED)
		return reply_api_error(rq, 403,
				       "[sso_session_required organization] Sign in with "
				       "single sign-on for %s, then authorize the token in "
				       "that session",
				       org.login);
	return rc < 0 ? api_failure(rq, rc, "authorizing a token") : reply(rq, 204);
}

int api_user_token_sso_delete(struct request *rq)
{
	struct actor who = auth_actor(rq);
	struct account org;
	int64_t token;
	int rc, status = await_both(rq, &token, &org);

	if (status != 0)
		return status;
	rc = await_sso_withdraw(rq->worker->metadb, &who, rq->caller->account_id, token,
				org.id);
	return rc < 0 ? api_failure(rq, rc, "revoking a single sign-on authorization")
		      : reply(rq, 204);
}

int api_org_credential_list(struct request *rq)
{
	const char *login = request_query(rq, "login");
	struct account org;
	struct api_page page;
	struct db_page found;
	int rc, status = await_api_account(rq, "org", ACCOUNT_ORGANIZATION, &org);

	if (status == 0)
		status = api_page_read(rq, &page);
	if (status != 0)
		return status;
	if (login != NULL)
		login = login_fold(rq->arena, login, strlen(login));
	rc = await_sso_list(rq->worker->metadb, rq->arena, org.id, login, page.offset,
			    page.size, &found);
	return rc < 0 ? reply_failure(rq, rc, "listing authorized tokens")
		      : api_objects_reply(rq, &page, &found);
}

int api_org_credential_delete(struct request *rq)
{
	struct actor who = auth_actor(rq);
	struct account org;
	int64_t token;
	int rc, status = api_token_id(rq, "credential_id", &token);

	if (status == 0)
		status = await_api_account(rq, "org", ACCOUNT_ORGANIZATION, &org);
	if (status != 0)
		return status;
	rc = await_sso_withdraw(rq->worker->metadb, &who, 0, token, org.id);
	return rc < 0 ? api_failure(rq, rc, "revoking a single sign-on authorization")
		      : reply(rq, 204);
}

/* With `tokens` also the first of those that are authorized. */
static int await_reply_sso(struct request *rq, bool tokens)
{
	int64_t org = rq->org->account.id;
	struct db_page found;
	json_t *row;
	int rc = await_sso_issuer(rq->worker->metadb, rq->arena, org, &row);

	if (rc == ERR_NOT_FOUND)
		return reply_api_error(rq, 404,
				       "[sso_not_configured] The organization has no "
				       "identity provider configured");
	if (rc < 0)
		return reply_failure(rq, rc, "looking up an organization's issuer");
	if (tokens) {
		rc = await_sso_list(rq->worker->metadb, rq->arena, org, NULL, 0, API_PAGE_MAX,
				    &found);
		if (rc < 0)
			return reply_failure(rq, rc, "listing authorized tokens");
		json_object_set_new(row, "authorized_tokens", api_objects(rq, found.rows));
		json_object_set_new(row, "authorized_tokens_count", json_integer(found.total));
	}
	return api_json_reply(rq, 200, api_object(rq, row));
}

int api_org_sso_get(struct request *rq)
{
	static const char *const part[] = {"authorized_tokens"};
	unsigned wanted = 0;
	int status = api_query_words(rq, "Organization", "include", part, 1, &wanted);

	return status != 0 ? status : await_reply_sso(rq, wanted != 0);
}

/* Names the issuer; `url` NULL: none any more. 0, or the status of an error answer. */
static int await_name_issuer(struct request *rq, const char *url)
{
	struct actor who = auth_actor(rq);
	int rc = await_sso_issuer_set(rq->worker->metadb, &who, rq->org->account.id, url);

	if (rc == ERR_SYNTAX)
		return api_json_wrong(rq, "Organization", "issuer",
				      "[issuer_not_found] must be the URL of an issuer that "
				      "has single sign-on enabled; a site administrator can "
				      "configure one at admin/issuers");
	if (rc == ERR_CONFLICT)
		return reply_api_error(rq, 409,
				       "[sso_still_required organization] %s requires single "
				       "sign-on: set sso_required to false first",
				       rq->org->account.login);
	return rc < 0 ? api_org_refused(rq, rc, "setting an organization's issuer") : 0;
}

int api_org_sso_put(struct request *rq)
{
	const char *url;
	json_t *body;
	int status = await_api_json(rq, &body);

	if (status != 0)
		return status;
	url = api_json_text(rq, body, "Organization", "issuer", true, &status);
	if (status == 0)
		status = await_name_issuer(rq, url);
	return status != 0 ? status : await_reply_sso(rq, false);
}

int api_org_sso_delete(struct request *rq)
{
	int status = await_name_issuer(rq, NULL);

	return status != 0 ? status : reply(rq, 204);
}
