/*
 * /token: a credential in, a bearer token for the asked packages out (Docker's token
 * specification; OAuth2 password form by POST).
 *
 * This only authenticates: rights are checked when the token is used. So a valid credential
 * gets a token for whatever it asks, and so does an anonymous caller (for public packages).
 * Refresh tokens are never given: `offline_token` and `access_type` are ignored.
 *
 * The password can also be a workload's token from a registered issuer. The bearer token then
 * has the credential of await_workload_login(), and expires no later than the workload's token.
 * An imported secret can look like such a token, so it is tried first.
 *
 * /service/token is the same endpoint under Harbor's path. The parameter `service` is ignored.
 */
#include <jansson.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "gateway/auth/auth.h"
#include "gateway/auth/auth_cached.h"
#include "gateway/auth/auth_header.h"
#include "gateway/auth/imported_secret.h"
#include "gateway/auth/plain_http.h"
#include "gateway/auth/rate_limit.h"
#include "gateway/identity/workload.h"
#include "gateway/registry/handlers.h"
#include "gateway/request/head.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "metadb/credentials/key_watch.h"
#include "proto/base/prefix.h"

constexpr int FORM_MAX = 16 * 1024;

/* `registry:catalog:*` */
static bool scope_catalog(const char *text, size_t len, struct bearer_grant *out)
{
	static const char whole[] = BEARER_CATALOG ":*";

	if (len != strlen(whole) || memcmp(text, whole, len) != 0)
		return false;
	*out = (struct bearer_grant){.repository = BEARER_CATALOG, .actions = BEARER_PULL};
	return true;
}

/* `repository:NAME:ACTIONS`; other kinds of scopes ask for nothing that is here. */
static bool scope_read(struct arena *a, const char *text, size_t len, struct bearer_grant *out)
{
	const char *name, *end;

	/* Some clients split a challenge at commas and leave the quote of scope="…" at the end.
	 */
	if (len > 0 && *text == '"') {
		text++;
		len--;
	}
	name = memchr(text, ':', len);
	end = memrchr(text, ':', len);
	if (scope_catalog(text, len, out))
		return true;
	if (name == NULL || name == end || len < 10 || memcmp(text, "repository", 10) != 0)
		return false;
	name++;
	if (!repository_valid(name, (size_t)(end - name)))
		return false;
	out->repository = arena_memdup(a, name, (size_t)(end - name));
	out->actions = bearer_actions_parse(end + 1, (size_t)(text + len - end - 1));
	/* A name without a slash can only be pulled, through a mirror. */
	if (strchr(out->repository, '/') == NULL)
		return out->actions == BEARER_PULL;
	return out->actions != 0;
}

/* One package named several times is one grant with all its actions. Packages over
 * BEARER_GRANTS_MAX are ignored: the answer says what was granted. */
static void add_grant(struct bearer_claims *c, const struct bearer_grant *g)
{
	for (size_t i = 0; i < c->grant_count; i++) {
		if (strcmp(c->grants[i].repository, g->repository) == 0) {
			c->grants[i].actions |= g->actions;
			return;
		}
	}
	if (c->grant_count < BEARER_GRANTS_MAX)
		c->grants[c->grant_count++] = *g;
}

/* A blank-separated list of scopes. */
static void scopes_read(struct arena *a, const char *list, struct bearer_claims *c)
{
	while (*list != '\0') {
		struct bearer_grant grant = {};
		size_t len = strcspn(list, " ");

		if (scope_read(a, list, len, &grant))
			add_grant(c, &grant);
		list += len;
		list += strspn(list, " ");
	}
}

/* Who is asking, the ids of the namespaces that the grants are for, and whether one is public.
 */
static int await_claims(struct request *rq, const struct credential *cred, struct caller *who,
			struct bearer_claims *c, bool *any_public)
{
	bool known = false;

	for (size_t i = 0; i < c->grant_count; i++) {
		const char *full = c->grants[i].repository;
		struct repository_name repo;
		struct authorization found;
		int rc;

		if (strchr(full, '/') == NULL) /* the catalog, or a name at a mirror */
			continue;
		rc = repository_parse(rq->arena, full, strlen(full), &repo);
		if (rc == 0)
			rc = await_auth_cached_for_token(rq, cred, &repo, &found);
		if (rc < 0)
			return rc;
		c->grants[i].namespace_id = found.namespace_id;
		*who = found.caller;
		*any_public |= found.permissions.visibility == VISIBILITY_PUBLIC;
		known = true;
	}
	return known ? 0 : await_caller(rq->worker->metadb, cred, who);
}

/* The granted scopes, in the form in which clients ask for them. */
static const char *scopes_granted(struct arena *a, const struct bearer_claims *c)
{
	const char *text = "";

	for (size_t i = 0; i < c->grant_count; i++) {
		const struct bearer_grant *g = &c->grants[i];
		bool catalog = strcmp(g->repository, BEARER_CATALOG) == 0;

		text = arena_printf(a, "%s%s%s%s:%s", text, i > 0 ? " " : "",
				    catalog ? "" : "repository:", g->repository,
				    catalog ? "*" : bearer_actions_text(a, g->actions));
	}
	return text;
}

static int answer(struct request *rq, const char *token, const struct bearer_claims *c)
{
	json_t *json = json_pack(
		"{s:s, s:s, s:I, s:s, s:s}", "token", token, "access_token", token,
		"expires_in", (json_int_t)(c->expires_at - c->issued_at), "issued_at",
		api_json_time(rq->arena, c->issued_at), "scope", scopes_granted(rq->arena, c));

	return api_json_reply(rq, 200, json);
}

/*
 * The kubelet never retries without its credential, so a workload that no rule admits gets an
 * anonymous token for public images. containerd gets one after any failed login: the token
 * carries the reason to a challenge, which is the only text that containerd reports.
 */
static bool continues_anonymously(struct request *rq, bool any_public)
{
	return auth_client_reports_only_challenges(rq) || (rq->subject != NULL && any_public);
}

/* c->expires_at is the latest expiry that the credential allows, or 0. */
static int await_issue(struct request *rq, const struct credential *cred,
		       struct bearer_claims *c)
{
	const struct signing_key *k;
	struct bearer_key *key;
	struct caller who;
	const char *token;
	bool any_public = false;
	int rc;

	rc = await_claims(rq, cred, &who, c, &any_public);
	if (rc < 0)
		return reply_failure(rq, rc, "looking up the caller");
	rc = await_request_mode(rq, who.mode);
	if (rc != 0)
		return rc;
	if (!auth_caller_valid(&who) ||
	    (rq->login_error != NULL && !continues_anonymously(rq, any_public)))
		return auth_refuse_basic(rq, who.state);
	rc = rate_limit(rq, who.account_id);
	if (rc == 0)
		rc = plain_http_check(rq, &who);
	if (rc != 0)
		return rc;
	rq->caller_name = arena_strdup(rq->arena, who.login);
	rq->token_id = who.token_id;
	if (c->expires_at != 0)
		who.expires_at = c->expires_at;
	head_add_token_expiration(rq, &who);
	c->subject = rq->subject;
	c->login_error = rq->login_error;
	c->audience = AUTH_AUDIENCE;
	c->issued_at = c->not_before = (int64_t)time(NULL);
	c->expires_at = c->issued_at + rq->worker->set->gateway_token_life / 1000;
	/* The lower bound allows for a clock that is ahead of the database's. */
	if (who.expires_at != 0 && who.expires_at < c->expires_at)
		c->expires_at =
			who.expires_at > c->issued_at ? who.expires_at : c->issued_at + 1;
	c->credential_id = who.token_id;
	c->account_id = cred->form == CREDENTIAL_ID ? cred->account_id : who.account_id;
	rc = await_key_watch_signer(rq->worker->keys, c->issued_at, &k);
	if (rc < 0)
		return reply_failure(rq, rc, "waiting for a signing key");
	key = bearer_key_signing(k->id, k->seed);
	token = key == NULL ? NULL : bearer_sign(rq->arena, key, c);
	bearer_key_free(key);
	if (token == NULL)
		return reply_failure(rq, ERR_CORRUPT, "signing a bearer token");
	return answer(rq, token, c);
}

static int await_issue_to_workload(struct request *rq, const char *password,
				   struct bearer_claims *c)
{
	struct credential cred = {};
	struct workload w;
	int rc = await_workload_login(rq, password, &w, &cred);

	if (rc == ERR_LIMIT)
		return rate_refuse_forgeries(rq);
	if (rc < 0 && w.why == NULL)
		return reply_failure(rq, rc, "checking the credential");
	if (rc == ERR_UNAVAILABLE && !auth_client_reports_only_challenges(rq))
		return reply_error(rq, UNAVAILABLE, "%s", w.why);
	rq->login_error = w.why;
	/* The catalog finds a caller's packages through a stored token. */
	for (size_t i = 0; cred.token_id < 0 && i < c->grant_count; i++)
		if (strcmp(c->grants[i].repository, BEARER_CATALOG) == 0)
			c->grants[i] = c->grants[--c->grant_count];
	if (rc == 0)
		c->expires_at =
			(int64_t)json_number_value(json_object_get(w.token.claims, "exp"));
	return await_issue(rq, &cred, c);
}

static bool is_workload_token(const char *password)
{
	return password != NULL && auth_looks_compact(password, strlen(password));
}

/* The password in the Authorization header, or NULL. */
static const char *header_password(struct request *rq)
{
	const char *text = request_header(rq, "Authorization");
	struct auth_header h;

	if (text == NULL || auth_header_parse(rq->arena, text, strlen(text), &h) < 0)
		return NULL;
	return h.kind == AUTH_KIND_CREDENTIAL ? h.secret : NULL;
}

/* The credential of the Authorization header; bearer tokens of ours buy no new ones. */
static int await_header_credential(struct request *rq, struct credential *out)
{
	struct presented_credential p;
	int rc = await_auth_credential(rq, &p);

	if (rc == 0 && p.scoped)
		rc = ERR_DENIED;
	*out = p.credential;
	return rc;
}

/* Responds after the check of a credential has returned `rc`. */
static int await_respond(struct request *rq, int rc, const char *password,
			 const struct credential *cred, struct bearer_claims *c)
{
	if (rc == ERR_DENIED && password != NULL && has_prefix(password, "ghs_")) {
		rq->login_error =
			"GITHUB_TOKEN is valid only at GitHub; log in with the job's "
			"OIDC token, which a site administrator enables with Set up CI "
			"under Administration, Identity providers";
		return await_issue(rq, &(struct credential){}, c);
	}
	if (rc == ERR_DENIED && is_workload_token(password))
		return await_issue_to_workload(rq, password, c);
	if (rc == ERR_DENIED)
		return auth_refuse_basic(rq, CALLER_UNKNOWN);
	return rc < 0 ? auth_reply_unchecked(rq, rc) : await_issue(rq, cred, c);
}

int v2_token_get(struct request *rq)
{
	struct bearer_claims claims = {};
	struct credential cred;
	const char *scope, *password = header_password(rq);
	int rc;

	for (unsigned i = 0; (scope = uri_query_get(&rq->query, "scope", i)) != NULL; i++)
		scopes_read(rq->arena, scope, &claims);
	/* The probe's credential has been checked, and buys only an anonymous token. */
	if (rq->from_probe)
		return await_issue(rq, &(struct credential){}, &claims);
	rc = await_header_credential(rq, &cred);
	return await_respond(rq, rc, password, &cred, &claims);
}

/* The form's password is a credential as in Basic. */
static int await_form_credential(struct request *rq, const char *username, const char *password,
				 struct credential *out)
{
	if (password == NULL)
		return ERR_DENIED;
	if (!token_shaped(password, strlen(password)))
		return username != NULL
			       ? await_imported_secret_login(rq, username, password, out)
			       : ERR_DENIED;
	rq->token_hint = password + strlen(password) - TOKEN_HINT_LEN;
	out->form = CREDENTIAL_HASH;
	token_hash(password, strlen(password), out->hash);
	return 0;
}

int v2_token_post(struct request *rq)
{
	struct bearer_claims claims = {};
	struct credential cred = {};
	struct uri_query form;
	const char *text;
	struct slice body;
	int rc = await_body_all(rq, FORM_MAX, &body);

	if (rc == ERR_LIMIT)
		return reply_error_with(rq, 413, REQUEST_INVALID, NULL,
					"the form must not exceed %d bytes", FORM_MAX);
	if (rc < 0)
		return reply_failure(rq, rc, "reading the form");
	rc = uri_query_parse(rq->arena, body, &form);
	if (rc == ERR_LIMIT)
		return reply_error(rq, REQUEST_INVALID, "the form has more than %d parameters",
				   URI_QUERY_MAX);
	if (rc < 0)
		return reply_error(rq, REQUEST_INVALID, "the request body is not a valid form");
	text = uri_query_get(&form, "grant_type", 0);
	if (text == NULL || strcmp(text, "password") != 0)
		return reply_error(rq, REQUEST_INVALID, "grant_type must be password");
	for (unsigned i = 0; (text = uri_query_get(&form, "scope", i)) != NULL; i++)
		scopes_read(rq->arena, text, &claims);
	text = uri_query_get(&form, "password", 0);
	rc = await_form_credential(rq, uri_query_get(&form, "username", 0), text, &cred);
	return await_respond(rq, rc, text, &cred, &claims);
}
