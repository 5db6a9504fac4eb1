/*
 * /api/v3/admin/issuers/{id}/sign-in: how people sign in through an issuer. For site admins.
 * The client secret can be set and never be read.
 */
#include <string.h>

#include "gateway/api/tokens/issuer.h"
#include "gateway/api/tokens/token.h"
#include "gateway/auth/auth.h"
#include "gateway/identity/issuer_description.h"
#include "gateway/identity/oidc_accounts.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "gateway/text/json_print.h"
#include "metadb/credentials/identities.h"
#include "proto/json/strict_json.h"
#include "proto/oidc/fetch.h"

#define RESOURCE       "Issuer"
constexpr int CLAIM_NAME_MAX = 255;

/* 422 with a sentence that says what is wrong. */
static int refuse_field(struct request *rq, const char *field, const char *why)
{
	return api_json_refuse(rq, RESOURCE, field, "custom", why);
}

static int await_reply_sign_in(struct request *rq, int64_t id)
{
	json_t *row;
	int rc = await_issuer_sign_in_get(rq->worker->metadb, rq->arena, id, &row);

	return rc < 0 ? api_failure(rq, rc, "looking up an issuer")
		      : api_json_reply(rq, 200, api_object(rq, row));
}

int api_issuer_sign_in_get(struct request *rq)
{
	int64_t id;
	int status = api_token_id(rq, "id", &id);

	return status != 0 ? status : await_reply_sign_in(rq, id);
}

/* authorization_url and token_url: both, or neither. */
static int check_urls(struct request *rq, const json_t *body, bool partial)
{
	const char *authorization = strict_json_text(body, "authorization_url");
	const char *token = strict_json_text(body, "token_url");

	if ((authorization == NULL) != (token == NULL) ||
	    (partial && (json_object_get(body, "authorization_url") == NULL) !=
				(json_object_get(body, "token_url") == NULL)))
		return refuse_field(rq, "token_url",
				    "[endpoints_incomplete] authorization_url and token_url "
				    "must be set together");
	if (authorization != NULL &&
	    (!fetch_url_allowed(authorization) || strlen(authorization) > ISSUER_URL_MAX))
		return refuse_field(rq, "authorization_url",
				    "[https_required] must be an https URL");
	if (token != NULL && (!fetch_url_allowed(token) || strlen(token) > ISSUER_URL_MAX))
		return refuse_field(rq, "token_url", "[https_required] must be an https URL");
	return 0;
}

/* A scope of RFC 6749, 3.3. */
static bool scope_fine(const char *text)
{
	if (*text == '\0')
		return false;
	for (; *text != '\0'; text++)
		if (*text <= ' ' || *text > '~' || *text == '"' || *text == '\\')
			return false;
	return true;
}

static int read_scopes(struct request *rq, const json_t *list, json_t *fields)
{
	const char *scopes = "";
	bool openid = false;
	size_t i;
	json_t *one;

	if (list == NULL || json_is_null(list))
		return 0;
	json_array_foreach(list, i, one) {
		const char *text = json_string_value(one);

		if (!scope_fine(text))
			return refuse_field(rq, "scopes",
					    "[oidc_scopes_invalid] must contain only "
					    "printable ASCII characters");
		openid |= strcmp(text, "openid") == 0;
		scopes = arena_printf(rq->arena, "%s%s%s", scopes, *scopes == '\0' ? "" : " ",
				      text);
		if (strlen(scopes) > ISSUER_SIGN_IN_SCOPES_MAX)
			return refuse_field(rq, "scopes",
					    "[too_large] must not exceed 1024 bytes in total");
	}
	json_object_set_new(fields, "scopes", json_string(scopes));
	return openid ? 0
		      : refuse_field(rq, "scopes", "[oidc_scopes_invalid] must include openid");
}

static int read_creates(struct request *rq, const json_t *creates, json_t *fields)
{
	const char *field, *why = "", *text;

	if (creates == NULL)
		return 0;
	if (oidc_accounts_check(rq->arena, creates, &field, &why) < 0)
		return refuse_field(rq, field, why);
	text = json_print(rq->arena, creates);
	if (text == NULL)
		return refuse_field(rq, "creates", "cannot be stored as JSON");
	json_object_set_new(fields, "creates", json_string(text));
	return strlen(text) <= ISSUER_SIGN_IN_CREATES_MAX
		       ? 0
		       : refuse_field(rq, "creates", "[too_large] must not exceed 16 KiB");
}

/* Converts the body to columns, and to the secret as await_issuer_sign_in_set() takes it. */
static int read_body(struct request *rq, const json_t *body, bool partial, json_t **fields,
		     const char **secret)
{
	int status = 0;
	const char *claim = strict_json_text(body, "subject_claim"), *name;
	json_t *value;

	*fields = api_fields(rq, body);
	json_object_foreach((json_t *)body, name, value)
		if (partial && json_is_null(value))
			json_object_set(*fields, name, value);
	json_object_del(*fields, "client_secret");
	(void)api_json_text(rq, body, RESOURCE, "client_id",
			    !partial || json_object_get(body, "client_id") != NULL, &status);
	if (status != 0)
		return status;
	if (claim != NULL && strlen(claim) > CLAIM_NAME_MAX)
		return api_json_wrong(rq, RESOURCE, "subject_claim",
				      "[claim_name_invalid limit] must be a claim name such "
				      "as sub, or a JSON pointer to a claim, of at most %d "
				      "bytes",
				      CLAIM_NAME_MAX);
	/* The secret stays if the body does not have it; null removes it. */
	*secret = api_json_change(body, "client_secret");
	status = check_urls(rq, body, partial);
	if (status == 0)
		status = read_scopes(rq, json_object_get(body, "scopes"), *fields);
	return status != 0 ? status
			   : read_creates(rq, json_object_get(body, "creates"), *fields);
}

/* Asks a new provider whether it renews sign-ins, unless the request decides that, or replaces
 * the provider's discovery document. */
static int await_add_offer(struct request *rq, int64_t id, json_t *fields)
{
	struct metadb *db = rq->worker->metadb;
	struct issuer issuer;
	json_t *found;
	int rc;

	if (json_object_get(fields, "renewal") != NULL ||
	    json_object_get(fields, "token_url") != NULL)
		return 0;
	rc = await_issuer_sign_in_get(db, rq->arena, id, &found);
	json_object_set_new(fields, "existed", json_boolean(rc == 0));
	if (rc != ERR_NOT_FOUND)
		return rc;
	rc = await_issuer_find(db, rq->arena, id, NULL, &issuer);
	if (rc == 0 && fetch_url_allowed(issuer.url) &&
	    (found = await_issuer_renewal_offer(rq->worker, rq->arena, &issuer)) != NULL)
		json_object_set(fields, "offered", found);
	return rc;
}

static int await_store(struct request *rq, bool partial)
{
	struct actor who = auth_actor(rq);
	const char *secret = NULL;
	json_t *body, *fields;
	int64_t id;
	int rc, status = api_token_id(rq, "id", &id);

	if (status == 0)
		status = await_api_json(rq, &body);
	if (status == 0)
		status = read_body(rq, body, partial, &fields, &secret);
	if (status == 0)
		status = await_refuse_claim_exclusions(
			rq, body, RESOURCE, "creates",
			(struct claim_rules_owner){.issuer_id = id});
	if (status != 0)
		return status;
	rc = partial ? 0 : await_add_offer(rq, id, fields);
	if (rc == 0)
		rc = await_issuer_sign_in_set(rq->worker->metadb, rq->arena, &who, id, fields,
					      secret, partial);
	if (rc == ERR_CONFLICT)
		return issuer_refuse_url_in_use(rq);
	if (rc < 0)
		return api_failure(rq, rc, "configuring single sign-on for an issuer");
	return await_reply_sign_in(rq, id);
}

int api_issuer_sign_in_put(struct request *rq)
{
	return await_store(rq, false);
}

/* It has its own path, because `packhouse apply` prefers PATCH to PUT, and would then no longer
 * reset the settings that a file omits. */
int api_issuer_sign_in_patch(struct request *rq)
{
	return await_store(rq, true);
}

int api_issuer_sign_in_delete(struct request *rq)
{
	struct actor who = auth_actor(rq);
	int64_t id;
	int rc, status = api_token_id(rq, "id", &id);

	if (status != 0)
		return status;
	rc = await_issuer_sign_in_unset(rq->worker->metadb, &who, id);
	return rc < 0 ? api_failure(rq, rc, "disabling single sign-on for an issuer")
		      : reply(rq, 204);
}
