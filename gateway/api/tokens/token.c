/*
 * Creates and revokes tokens. The database checks that a token does not exceed the one that it
 * is created with.
 */
#include "gateway/api/tokens/token.h"

#include <string.h>
#include <time.h>

#include "gateway/api/query.h"
#include "gateway/auth/auth.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "proto/json/strict_json.h"

#define RESOURCE API_TOKEN_RESOURCE

/* Their names, each by itself. */
static const char *scope_words(struct arena *a, unsigned scopes)
{
	const char *words = "";
	char one[SCOPE_NAMES_MAX];

	for (unsigned bit = 1; bit != 0; bit <<= 1) {
		if ((scopes & bit) == 0 || *scope_names(bit, one, sizeof(one)) == '\0')
			continue;
		words = arena_printf(a, "%s%s%s", words, *words == '\0' ? "" : ", ", one);
	}
	return words;
}

int api_token_refuse_scopes(struct request *rq, unsigned allowed)
{
	return api_json_wrong(rq, RESOURCE, "scopes",
			      "[scopes_invalid] must be a list of scopes from: %s",
			      scope_words(rq->arena, allowed));
}

static int read_scopes(struct request *rq, const json_t *body, unsigned allowed, unsigned *out)
{
	const json_t *list = json_object_get(body, "scopes");

	*out = 0;
	for (size_t i = 0; i < json_array_size(list); i++) {
		const json_t *name = json_array_get(list, i);
		unsigned bit;

		if (scope_parse(json_string_value(name), json_string_length(name), &bit) < 0 ||
		    (bit & ~allowed) != 0)
			return api_token_refuse_scopes(rq, allowed);
		*out |= bit;
	}
	if ((*out & SCOPES_READ_ONLY) != 0 && (*out & ~(unsigned)SCOPES_READ_ONLY) != 0)
		return api_json_wrong(rq, RESOURCE, "scopes",
				      "[scopes_conflict] read:config and read:site_config "
				      "cannot be combined with other scopes; create a "
				      "separate token");
	return 0;
}

static int read_expiry(struct request *rq, const json_t *body, int64_t *out)
{
	const char *text = strict_json_text(body, "expires_at");
	int64_t now = (int64_t)time(NULL);

	*out = api_token_expiry(rq, 0);
	if (text == NULL)
		return 0;
	if (rfc3339_parse(text, out) < 0)
		return api_json_wrong(rq, RESOURCE, "expires_at",
				      "[time_invalid] must be a valid time, such as %s",
				      api_json_time(rq->arena, now + 90 * 86400));
	if (*out <= now)
		return api_json_wrong(rq, RESOURCE, "expires_at",
				      "[expiry_in_past] must be a time in the future, such "
				      "as %s; omit it for the longest lifetime allowed",
				      api_json_time(rq->arena, now + 90 * 86400));
	return 0;
}

/* Reads {namespace, package}; false: it is something else. */
static bool read_limit(struct request *rq, const json_t *json, struct token_limit *out)
{
	const json_t *space = json_object_get(json, "namespace");
	const json_t *package = json_object_get(json, "package");

	/* A misspelled "package" would grant the whole namespace. */
	if (!json_is_string(space) || json_object_size(json) != (package != NULL ? 2U : 1U))
		return false;
	out->namespace =
		login_fold(rq->arena, json_string_value(space), json_string_length(space));
	if (!organization_name_valid(out->namespace, strlen(out->namespace)))
		return false;
	if (package == NULL || json_is_null(package))
		return true;
	out->package = json_string_value(package);
	return out->package != NULL && repository_valid(out->package, strlen(out->package));
}

static int refuse_limits(struct request *rq, const char *path)
{
	return api_json_wrong(rq, RESOURCE, path,
			      "[token_limits_invalid] must be a list of objects such as "
			      "{\"namespace\": \"acme\", \"package\": \"web\"}; the "
			      "namespace must exist, and a null package selects all of its "
			      "packages");
}

static int read_limits(struct request *rq, const json_t *body, struct token_new *out)
{
	const json_t *list = json_object_get(body, "limits");
	size_t count = json_array_size(list);
	struct token_limit *limit;

	if (!json_is_array(list))
		return 0;
	limit = arena_alloc(rq->arena, sizeof(*limit) * (count + 1));
	for (size_t i = 0; i < count; i++)
		if (!read_limit(rq, json_array_get(list, i), &limit[i]))
			return refuse_limits(rq, arena_printf(rq->arena, "limits[%zu]", i));
	out->limits = limit;
	out->limit_count = count;
	return 0;
}

int api_token_read(struct request *rq, const json_t *body, unsigned allowed,
		   struct token_new *out)
{
	int status = read_scopes(rq, body, allowed, &out->scopes);

	if (status == 0)
		status = read_expiry(rq, body, &out->expires_at);
	if (status == 0)
		status = read_limits(rq, body, out);
	out->note = api_json_short_text(rq, body, RESOURCE, "note", TOKEN_NOTE_MAX, &status);
	return status;
}

int64_t api_token_expiry(const struct request *rq, int64_t fallback)
{
	int64_t parent = rq->caller->kind == TOKEN_SESSION ? 0 : rq->caller->expires_at;

	return parent != 0 && (fallback == 0 || parent < fallback) ? parent : fallback;
}

int api_token_refuse_verdict(struct request *rq, enum token_verdict v)
{
	switch (v) {
	case TOKEN_BEYOND_SCOPES:
		return reply_api_error(rq, 403,
				       "[scope_not_held] A new token cannot have a scope "
				       "that your own credential does not have: request "
				       "fewer scopes");
	case TOKEN_BEYOND_LIFETIME:
		return reply_api_error(rq, 403,
				       "[expiry_too_late time] A token cannot outlive the "
				       "token that creates it, which expires at %s: request "
				       "an earlier expiry, or omit expires_at",
				       api_json_time(rq->arena, rq->caller->expires_at));
	case TOKEN_BEYOND_LIMITS:
		return reply_api_error(rq, 403,
				       "A token cannot have access to more packages than "
				       "the token used to create it");
	case TOKEN_NO_NAMESPACE:
		return refuse_limits(rq, "limits");
	case TOKEN_TOO_MANY:
		return reply_api_errors(rq, 422,
					"[{\"resource\":\"" RESOURCE "\",\"field\":"
					"\"account\",\"code\":\"unprocessable\"}]",
					"[token_limit limit] The limit of %d active tokens "
					"is reached. Revoke a token first.",
					TOKENS_MAX);
	case TOKEN_MAKER_INVALID:
		reply_challenge_basic(rq);
		return reply_api_error(rq, 401, "Bad credentials");
	default:
		return reply_api_error(rq, 404, "Not Found");
	}
}

unsigned api_token_scopes(bool site_admin, bool auditor)
{
	return site_admin ? API_TOKEN_SCOPES
			  : API_TOKEN_SCOPES_PERSON | (auditor ? SCOPE_READ_SITE_CONFIG : 0);
}

int await_api_token_issue(struct request *rq, const struct token_new *wanted,
			  char text[TOKEN_TEXT_LEN + 1], int64_t *id)
{
	struct token_bounds bounds = {
		.scopes = auth_site_admin(rq) ? API_TOKEN_SCOPES
					      : scope_closure(rq->caller->scopes),
		.limits = true,
		.lifetime = rq->caller->kind != TOKEN_SESSION,
	};
	struct actor who = auth_actor(rq);
	int rc;

	if (auth_has_scopes(rq, SCOPES_CONFIG))
		bounds.scopes |= SCOPE_READ_CONFIG;
	/* The scope allows a site admin more, so that session must be elevated. */
	if (rq->caller->auditor && !rq->caller->site_admin && rq->caller->kind == TOKEN_SESSION)
		bounds.scopes |= SCOPE_READ_SITE_CONFIG;
	rc = await_token_issue(rq->worker->metadb, rq->arena, &who, &bounds, wanted, text, id);
	if (rc < 0)
		return reply_failure(rq, rc, "creating a token");
	if (rc == TOKEN_BEYOND_MAXIMUM)
		return api_json_wrong(rq, RESOURCE, "expires_at",
				      "[expiry_too_late time] must not be later than %s, "
				      "because the site limits the lifetime of personal "
				      "tokens. Omit it to get the longest lifetime",
				      api_json_time(rq->arena, (int64_t)time(NULL) + *id));
	return rc == TOKEN_MADE ? 0 : api_token_refuse_verdict(rq, (enum token_verdict)rc);
}

int api_token_reply(struct request *rq, const json_t *row, const char *text)
{
	json_t *json = api_object(rq, row);

	json_object_set_new(json, "token", json_string(text));
	return api_json_reply(rq, 201, json);
}

int await_api_token_make(struct request *rq, const struct token_new *wanted)
{
	char text[TOKEN_TEXT_LEN + 1];
	struct token_new token = *wanted;
	json_t *row;
	int64_t id, own;
	int rc, status;

	/* An inherited expiry does not record the site's maximum lifetime, which may change. */
	if (token.expires_at != 0 && strict_json_text(rq->said, "expires_at") == NULL) {
		rc = await_token_own_expiry(rq->worker->metadb, rq->caller->token_id, &own);
		if (rc < 0)
			return api_failure(rq, rc, "creating a token");
		if (own == 0 || token.kind == TOKEN_ROBOT)
			token.expires_at = own;
	}
	status = await_api_token_issue(rq, &token, text, &id);
	if (status != 0)
		return status;
	rc = await_token_find(rq->worker->metadb, rq->arena, wanted->account_id, wanted->kind,
			      id, &row);
	return rc < 0 ? api_failure(rq, rc, "creating a token")
		      : api_token_reply(rq, row, text);
}

int await_api_token_revoke(struct request *rq, int64_t account_id, enum token_kind kind,
			   int64_t id)
{
	struct actor who = auth_actor(rq);
	bool keep = false;
	json_t *row;
	int rc = api_query_flag(rq, RESOURCE, "keep_derived", &keep);

	if (rc != 0)
		return rc;
	rc = await_token_revoke(rq->worker->metadb, rq->arena, &who, account_id, kind, id,
				!keep, &row);
	if (rc < 0)
		return api_failure(rq, rc, "revoking a token");
	if (row_int(row, "revoked_count") + row_int(row, "remaining_count") == 0)
		return reply(rq, 204);
	return api_json_reply(rq, 200, api_object(rq, row));
}

int api_token_id(struct request *rq, const char *param, int64_t *out)
{
	return request_param_number(rq, param, out) ? 0 : reply_api_error(rq, 404, "Not Found");
}

int api_token_creator(struct request *rq)
{
	if (rq->caller->kind != TOKEN_PERSONAL && rq->caller->kind != TOKEN_SESSION)
		return reply_api_error(
			rq, 403,
			"Managing your own credentials requires a user's personal access token "
			"or browser session");
	if (!auth_has_scopes(rq, SCOPE_USER) && !auth_site_admin(rq))
		return reply_api_error(rq, 403,
				       "The token provided does not have the scope user");
	return 0;
}

int api_token_manager(struct request *rq)
{
	int status = api_token_creator(rq);

	if (status == 0 && rq->caller->limited)
		return auth_refuse_restricted(rq, RESTRICTION_LIMITS, rq->caller->login);
	return status;
}
