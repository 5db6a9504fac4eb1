/*
 * POST /api/v3/oidc/token: exchanges a token of a trusted issuer for one of ours that acts for
 * a repository (OAuth 2.0 Token Exchange, RFC 8693).
 *
 * The request has no other credential. Errors have the members of RFC 6749, 5.2, and those of
 * REST, and say what is wrong with the token. invalid_request: the token is not accepted, or
 * no rule matches (RFC 8693, 2.2.2); invalid_target: the repository does not exist here, or
 * has taken another one's name.
 */
#include <ctype.h>
#include <string.h>
#include <time.h>

#include "gateway/api/tokens/repository_token.h"
#include "gateway/auth/auth.h"
#include "gateway/auth/rate_limit.h"
#include "gateway/identity/oidc_job.h"
#include "gateway/identity/workload.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/params.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "metadb/accounts/repositories.h"
#include "proto/base/plain_text.h"
#include "proto/json/strict_json.h"
#include "proto/settings/value.h"

constexpr int FORM_MAX = 32 * 1024;
constexpr int VALUES_MAX = 64;
#define GRANT	    "urn:ietf:params:oauth:grant-type:token-exchange"
#define TYPE_ACCESS "urn:ietf:params:oauth:token-type:access_token"
#define TYPE_JWT    "urn:ietf:params:oauth:token-type:jwt"
#define TYPE_ID	    "urn:ietf:params:oauth:token-type:id_token"

/* The parameters of a request; "" for missing ones. */
struct exchange {
	const char *grant_type;
	const char *subject_token;
	const char *subject_token_type;
	const char *requested_token_type;
	const char *scope;
	const char *expires_in;
};

static int refuse_oauth(struct request *rq, const char *error, const char *why)
{
	const char *text = arena_printf(rq->arena, "%s: %s", error, why);

	return api_json_reply(rq, 400,
			      json_pack("{s:s, s:s, s:s, s:s, s:s}", "error", error,
					"error_description", why, "message", text,
					"documentation_url", reply_documentation(rq, 400),
					"status", "400"));
}

/* The body is a form, or a JSON object with the same members as texts. */
static bool read_json(struct request *rq, struct slice body, struct uri_query *form,
		      const char **why)
{
	const char *name;
	struct uri_query q = {};
	json_t *json, *value;

	if (strict_json_object(rq->arena, body.data, body.len, VALUES_MAX, &json, why) < 0)
		return false;
	*why = "all values must be strings or integers";
	q.pairs = arena_alloc(rq->arena, sizeof(*q.pairs) * (json_object_size(json) + 1));
	json_object_foreach(json, name, value) {
		if (json_is_integer(value))
			q.pairs[q.count].value = arena_printf(
				rq->arena, "%lld", (long long)json_integer_value(value));
		else if (json_is_string(value))
			q.pairs[q.count].value = json_string_value(value);
		else
			return false;
		q.pairs[q.count++].name = name;
	}
	*form = q;
	return true;
}

/* A parameter that may occur once. */
static bool take(const struct uri_query *form, const char *name, const char **out)
{
	const char *value = uri_query_get(form, name, 0);

	*out = value == NULL ? "" : value;
	return uri_query_get(form, name, 1) == NULL;
}

/*
 * Unknown parameters are ignored (RFC 6749, 3.2), except for misspelt ones: 0, or the status
 * of an error answer.
 */
static int check_names(struct request *rq, const struct uri_query *form)
{
	for (unsigned i = 0; i < form->count; i++) {
		const char *name = form->pairs[i].name;
		const char *meant = api_params_meant(rq, name);

		if (meant != NULL)
			return refuse_oauth(
				rq, "invalid_request",
				arena_printf(rq->arena,
					     "unknown parameter %s; did you mean %s?", name,
					     meant));
	}
	return 0;
}

/* 0, or the status of an error answer. */
static int await_read(struct request *rq, struct exchange *x)
{
	struct uri_query form;
	struct slice body;
	const char *cause, *why = "invalid percent-encoding";
	size_t first = 0;
	bool fine;
	int rc;

	rc = await_body_all(rq, FORM_MAX, &body);
	if (rc == ERR_LIMIT)
		return reply_api_error(rq, 413, "The request body must not exceed %d bytes",
				       FORM_MAX);
	if (rc < 0)
		return reply_failure(rq, rc, "reading the form");
	if (plain_text(rq->arena, body.data, body.len, &body, &cause) < 0)
		return refuse_oauth(rq, "invalid_request", cause);
	while (first < body.len && isspace((unsigned char)body.data[first]))
		first++;
	if (first < body.len && body.data[first] == '{')
		fine = read_json(rq, body, &form, &why);
	else
		fine = (rc = uri_query_parse(rq->arena, body, &form)) == 0;
	if (rc == ERR_LIMIT)
		return refuse_oauth(rq, "invalid_request",
				    arena_printf(rq->arena,
						 "the form has more than %d parameters",
						 URI_QUERY_MAX));
	if (!fine)
		return refuse_oauth(
			rq, "invalid_request",
			arena_printf(rq->arena,
				     "the request body must be a form or a JSON object of "
				     "strings: %s",
				     why));
	if (!take(&form, "grant_type", &x->grant_type) ||
	    !take(&form, "subject_token", &x->subject_token) ||
	    !take(&form, "subject_token_type", &x->subject_token_type) ||
	    !take(&form, "requested_token_type", &x->requested_token_type) ||
	    !take(&form, "scope", &x->scope) || !take(&form, "expires_in", &x->expires_in))
		return refuse_oauth(rq, "invalid_request", "a parameter is repeated");
	return check_names(rq, &form);
}

static int check_types(struct request *rq, const struct exchange *x)
{
	if (*x->grant_type == '\0')
		return refuse_oauth(rq, "invalid_request",
				    "grant_type is missing; it must be " GRANT);
	if (strcmp(x->grant_type, GRANT) != 0)
		return refuse_oauth(rq, "unsupported_grant_type", "grant_type must be " GRANT);
	if (*x->subject_token == '\0')
		return refuse_oauth(rq, "invalid_request",
				    "subject_token is missing; it must be the JWT that the "
				    "CI platform issued to the job");
	if (strcmp(x->subject_token_type, TYPE_JWT) != 0 &&
	    strcmp(x->subject_token_type, TYPE_ID) != 0)
		return refuse_oauth(rq, "invalid_request",
				    "subject_token_type must be " TYPE_JWT " or " TYPE_ID);
	if (*x->requested_token_type != '\0' &&
	    strcmp(x->requested_token_type, TYPE_ACCESS) != 0)
		return refuse_oauth(rq, "invalid_request",
				    "requested_token_type must be " TYPE_ACCESS);
	return 0;
}

/* 0, or the status of an error answer. */
static int await_verify(struct request *rq, const char *text, struct workload *w)
{
	int rc = await_workload_verify(rq, text, w);

	if (rc == ERR_DENIED)
		return refuse_oauth(rq, "invalid_request", w->why);
	if (rc == ERR_LIMIT)
		return rate_refuse_forgeries(rq);
	return rc < 0 ? reply_failure(rq, rc, "getting the issuer's keys") : 0;
}

/* The repository that the issuer's rules result in. */
static int await_target(struct request *rq, struct workload *w, struct repository *out,
			bool *write)
{
	int rc = await_workload_repository(rq, w, true, out, write);

	if (w->why != NULL)
		return refuse_oauth(rq, rc == ERR_DENIED ? "invalid_request" : "invalid_target",
				    w->why);
	return rc < 0 ? reply_failure(rq, rc, "looking up the repository") : 0;
}

/* `scope` may ask for less than the rule gives. */
static int read_scope(struct request *rq, const char *scope, bool *write)
{
	if (*scope == '\0')
		return 0;
	if (strcmp(scope, "read:packages") == 0)
		*write = false;
	else if (strcmp(scope, "write:packages") != 0 || !*write)
		return refuse_oauth(
			rq, "invalid_scope",
			"scope must be read:packages, or write:packages if the matching "
			"rule allows writing");
	return 0;
}

static int read_life(struct request *rq, const char *text, int64_t *seconds)
{
	int64_t ms = REPOSITORY_TOKEN_LIFE_S * 1000LL;
	int rc = *text == '\0' ? 0 : duration_parse(text, 1000, &ms);

	*seconds = ms / 1000;
	if (rc < 0 || *seconds < REPOSITORY_TOKEN_LIFE_MIN_S ||
	    *seconds > REPOSITORY_TOKEN_LIFE_MAX_S)
		return refuse_oauth(rq, "invalid_request",
				    "expires_in must be 60 to 86400 seconds, as a number "
				    "or a duration such as 30m");
	return 0;
}

static int reply_exchanged(struct request *rq, const char *text, int64_t seconds, bool write,
			   const struct repository *r)
{
	json_t *json = json_pack("{s:s, s:s, s:s, s:I, s:s, s:{s:I, s:s}}", "access_token",
				 text, "issued_token_type", TYPE_ACCESS, "token_type", "Bearer",
				 "expires_in", (json_int_t)seconds, "scope",
				 write ? "write:packages" : "read:packages", "repository", "id",
				 (json_int_t)r->public_id, "full_name",
				 arena_printf(rq->arena, "%s/%s", r->owner.login, r->name));

	return api_json_reply(rq, 200, json);
}

/* The job, for the audit log. */
static const char *note_of(struct arena *a, const struct jwt *t, const struct issuer *issuer)
{
	return arena_printf(
		a, "%s: %s", oidc_cut(a, issuer->url, TOKEN_NOTE_MAX / 2),
		oidc_cut(a, strict_json_text(t->claims, "sub"), TOKEN_NOTE_MAX / 2 - 2));
}

static int await_exchange(struct request *rq, const struct exchange *x, bool may_repeat)
{
	struct actor nobody = {.remote = rq->client.remote};
	struct token_new wanted = {.kind = TOKEN_WORKFLOW};
	char text[TOKEN_TEXT_LEN + 1];
	struct repository repository;
	bool write = false;
	struct workload w;
	int64_t seconds, id;
	int rc, status;

	status = read_life(rq, x->expires_in, &seconds);
	if (status == 0)
		status = await_verify(rq, x->subject_token, &w);
	if (status == 0)
		status = await_target(rq, &w, &repository, &write);
	if (status == 0)
		status = read_scope(rq, x->scope, &write);
	if (status != 0)
		return status;
	wanted.account_id = repository.owner.id;
	wanted.repository_id = repository.id;
	wanted.issuer_id = w.issuer.id;
	wanted.scopes = repository_token_scopes(write);
	wanted.expires_at = (int64_t)time(NULL) + seconds;
	wanted.note = note_of(rq->arena, &w.token, &w.issuer);
	wanted.claims = oidc_job(rq->arena, w.token.claims);
	wanted.repository_name =
		arena_printf(rq->arena, "%s/%s", repository.owner.login, repository.name);
	wanted.names = w.names;
	rc = await_token_issue(rq->worker->metadb, rq->arena, &nobody, NULL, &wanted, text,
			       &id);
	/* The repository or its IDs have just changed. */
	if (rc == ERR_CONFLICT && may_repeat)
		return await_exchange(rq, x, false);
	if (rc < 0)
		return reply_failure(rq, rc, "creating a token");
	if (rc == TOKEN_NO_ISSUER)
		return refuse_oauth(rq, "invalid_request",
				    "the token's issuer is not registered or is disabled");
	if (rc != TOKEN_MADE)
		return refuse_oauth(rq, "invalid_target",
				    rc == TOKEN_TOO_MANY
					    ? "the repository has too many active tokens"
					    : "the repository's owner is suspended");
	return reply_exchanged(rq, text, seconds, write, &repository);
}

int api_oidc_token(struct request *rq)
{
	struct registry_modes now;
	struct exchange x = {"", "", "", "", "", ""};
	int rc, status = rate_limit(rq, 0);

	if (status != 0)
		return status;
	/* No caller is looked up here, so the mode must be read separately. */
	rc = await_modes(rq->worker->metadb, rq->arena, &now);
	if (rc < 0)
		return reply_failure(rq, rc, "looking up the registry's mode");
	status = await_request_mode(rq, modes_effective(&now));
	if (status == 0)
		status = await_read(rq, &x);
	if (status == 0)
		status = check_types(rq, &x);
	return status != 0 ? status : await_exchange(rq, &x, true);
}
