/*
 * Single sign-on of organizations: /api/v3/orgs/{org}/sso names the issuer,
 * /api/v3/user/sso says which of one's organizations require it,
 * /api/v3/user/tokens/{id}/sso/{org} authorizes one's own token, and GitHub's
 * /api/v3/orgs/{org}/credential-authorizations lists and withdraws that, for owners.
 */
#include "metadb/credentials/sso.h"

#include <string.h>

#include "gateway/api/accounts/account.h"
#include "gateway/api/accounts/org.h"
#include "gateway/api/page.h"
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
	struct sso_demand *found;
	json_t *list, *tokens = NULL;
	const char *before = "";
	size_t count;
	int rc = await_sso_demands(rq->worker->metadb, rq->arena, rq->caller->account_id,
				   rq->caller->token_id, &found, &count);

	if (rc < 0)
		return reply_failure(rq, rc, "looking up organizations with single sign-on");
	*out = list = json_array();
	for (size_t i = 0; i < count; i++) {
		const char *login = found[i].organization;

		if (strcmp(login, before) != 0) {
			tokens = json_array();
			json_array_append_new(
				list, json_pack("{s:s, s:s, s:b, s:o}", "organization", login,
						"login_url",
						arena_printf(rq->arena, "%s/orgs/%s/sso",
							     request_base_url(rq), login),
						"signed_in", found[i].proved,
						"authorized_tokens", tokens));
		}
		if (found[i].token_id != 0)
			json_array_append_new(tokens, json_integer(found[i].token_id));
		before = login;
	}
	return 0;
}

int api_user_sso_list(struct request *rq)
{
	json_t *list;
	int status = api_token_manager(rq);

	if (status == 0)
		status = await_demands(rq, &list);
	return status != 0 ? status : api_json_reply(rq, 200, list);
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
		json_int_t id = json_integer_value(json_object_get(token, "id"));
		json_t *list = json_array();

		json_array_foreach(demands, k, demand) {
			json_t *one = json_copy(demand);

			json_object_del(one, "authorized_tokens");
			json_object_set_new(one, "authorized",
					    json_boolean(is_authorized(demand, id)));
			json_array_append_new(list, one);
		}
		json_object_set_new(token, "sso", list);
	}
	json_decref(demands);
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
	if (rc == ERR_NOT_FOUND)
		return reply_api_error(rq, 404, "Not Found");
	if (rc == ERR_DENIED)
		return reply_api_error(rq, 403,
				       "Sign in with single sign-on for %s, then authorize the "
				       "token in that session",
				       org.login);
	return rc < 0 ? reply_failure(rq, rc, "authorizing a token") : reply(rq, 204);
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
	if (rc == ERR_NOT_FOUND)
		return reply_api_error(rq, 404, "Not Found");
	return rc < 0 ? reply_failure(rq, rc, "revoking a single sign-on authorization")
		      : reply(rq, 204);
}

static json_t *credential_json(struct request *rq, const struct sso_credential *c)
{
	const struct token *t = &c->token;

	return json_pack(
		"{s:s, s:I, s:s, s:s, s:o, s:o, s:I, s:n, s:s, s:o, s:o}", "login", t->login,
		"credential_id", (json_int_t)t->id, "credential_type", "personal access token",
		"token_last_eight", t->hint, "credential_authorized_at",
		api_token_time_or_null(rq, c->authorized_at), "credential_accessed_at",
		api_token_time_or_null(rq, t->last_used_at), "authorized_credential_id",
		(json_int_t)t->id, "authorized_credential_title", "authorized_credential_note",
		t->note, "authorized_credential_expires_at",
		api_token_time_or_null(rq, t->expires_at), "scopes",
		api_token_scope_list(t->scopes));
}

/* Tokens that are authorized for an organization: 0, or the status of an error answer. */
static int await_credentials(struct request *rq, int64_t org, const char *login,
			     const struct api_page *page, json_t **json, int64_t *total)
{
	struct sso_list found;
	int rc = await_sso_list(rq->worker->metadb, rq->arena, org, login, page->offset,
				(int)page->size, &found);

	if (rc < 0)
		return reply_failure(rq, rc, "listing authorized tokens");
	*json = json_array();
	*total = found.total;
	for (size_t i = 0; i < found.count; i++)
		json_array_append_new(*json, credential_json(rq, &found.item[i]));
	return 0;
}

int api_org_credential_list(struct request *rq)
{
	const char *login = request_query(rq, "login");
	struct account org;
	struct api_page page;
	json_t *json = NULL;
	int64_t total = 0;
	int status = await_api_account(rq, "org", ACCOUNT_ORGANIZATION, &org);

	if (status == 0)
		status = api_page_read(rq, &page);
	if (status == 0 && login != NULL)
		login = login_fold(rq->arena, login, strlen(login));
	if (status == 0)
		status = await_credentials(rq, org.id, login, &page, &json, &total);
	return status != 0 ? status : api_page_reply(rq, &page, json, total);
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
	if (rc == ERR_NOT_FOUND)
		return reply_api_error(rq, 404, "Not Found");
	return rc < 0 ? reply_failure(rq, rc, "revoking a single sign-on authorization")
		      : reply(rq, 204);
}

/* With `tokens` also the first of those that are authorized. */
static int await_reply_sso(struct request *rq, bool tokens)
{
	static const struct api_page first = {1, API_PAGE_MAX, 0};
	const struct account *org = &rq->org->account;
	json_t *json, *list = NULL;
	struct sso_issuer issuer;
	int64_t total = 0;
	int status, rc = await_sso_issuer(rq->worker->metadb, rq->arena, org->id, &issuer);

	if (rc == ERR_NOT_FOUND)
		return reply_api_error(rq, 404,
				       "The organization has no identity provider configured");
	if (rc < 0)
		return reply_failure(rq, rc, "looking up an organization's issuer");
	status = tokens ? await_credentials(rq, org->id, NULL, &first, &list, &total) : 0;
	if (status != 0)
		return status;
	json = json_pack(
		"{s:s, s:s, s:b}", "issuer", issuer.url, "login_url",
		arena_printf(rq->arena, "%s/orgs/%s/sso", request_base_url(rq), org->login),
		"required", org->sso_required);
	if (tokens) {
		json_object_set_new(json, "authorized_tokens", list);
		json_object_set_new(json, "authorized_tokens_count", json_integer(total));
	}
	return api_json_reply(rq, 200, json);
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
				      "must be the URL of an issuer that has single sign-on "
				      "enabled; a site administrator can configure one at "
				      "admin/issuers");
	if (rc == ERR_CONFLICT)
		return reply_api_error(
			rq, 409, "%s requires single sign-on: set sso_required to false first",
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
