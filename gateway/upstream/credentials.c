/*
 * Responds to a registry's challenge: with the password, with a token from its token service
 * (distribution's "Token Authentication Specification"), or with a password from Amazon ECR's
 * API.
 */
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <sys/param.h>
#include <time.h>

#include "gateway/upstream/call.h"
#include "metadb/secrets/secrets.h"
#include "proto/json/strict_json.h"
#include "proto/model/base64.h"

constexpr int TOKEN_MAX = 16384;
constexpr int TOKEN_BODY_MAX = 64 * 1024;
constexpr int LIFETIME_DEFAULT = 60;
constexpr int LIFETIME_MAX = 12 * 3600;
constexpr int LOGIN_RETRY_MS = 60000;
#define IDENTITY_USER	   "<token>"	   /* Docker's username for an OAuth 2 refresh token */
#define ERR_LOGIN_REJECTED (-EKEYREJECTED) /* with the reason in the response's message */

static struct challenge read_challenge(const struct call *c)
{
	struct challenge found = {};
	const char *name, *value;

	for (size_t i = 0; outgoing_header_at(c->http, i, &name, &value); i++)
		if (strcasecmp(name, "WWW-Authenticate") == 0)
			challenge_parse(c->arena, value, &found);
	found.realm = found.realm != NULL ? found.realm : "";
	found.service = found.service != NULL ? found.service : "";
	return found;
}

bool call_learn_challenge(struct call *c)
{
	struct remote_session *s = c->session;
	struct challenge found = read_challenge(c), old = c->challenge;

	if (found.scheme == SCHEME_UNKNOWN)
		return false;
	c->challenge = found;
	s->scheme = found.scheme;
	snprintf(s->realm, sizeof(s->realm), "%s", found.realm);
	snprintf(s->service, sizeof(s->service), "%s", found.service);
	return found.scheme != old.scheme || strcmp(found.realm, old.realm) != 0 ||
	       strcmp(found.service, old.service) != 0;
}

static int reject_login(struct call *c)
{
	c->response.message =
		arena_printf(c->arena, "the login was rejected: %s", c->response.message);
	return ERR_LOGIN_REJECTED;
}

/* *root is NULL if the body is not a JSON object. */
static int await_json_body(struct call *c, json_t **root)
{
	struct slice body;
	const char *why;
	int rc = await_outgoing_body(c->http, TOKEN_BODY_MAX, &body);

	if (rc < 0 || loose_json_object(c->arena, body.data, body.len, 2000, root, &why) < 0)
		*root = NULL;
	return rc == ERR_LIMIT ? 0 : call_fail_transfer(c, rc);
}

static int make_authorization(struct call *c, const char *scheme, const char *token,
			      const char **value)
{
	size_t len = 0;

	while (token != NULL && token[len] > ' ' && token[len] <= '~')
		len++;
	if (len == 0 || len > TOKEN_MAX || token[len] != '\0')
		return call_fail(
			c, REMOTE_UNREACHABLE, FAILURE_REMOTE,
			call_message(c, "sent a token response without a valid token"));
	*value = arena_printf(c->arena, "%s %s", scheme, token);
	return 0;
}

static int64_t bounded_lifetime(double seconds)
{
	return seconds >= 1 ? (int64_t)MIN(seconds, LIFETIME_MAX) : LIFETIME_DEFAULT;
}

/* ECR's GetAuthorizationToken returns "AWS:PASSWORD" in base64, as Basic requires. */
static int await_fetch_ecr_password(struct call *c, const char **value, int64_t *lifetime)
{
	static const char *const headers[] = {
		"Content-Type: application/x-amz-json-1.1",
		"X-Amz-Target: AmazonEC2ContainerRegistry_V20150921.GetAuthorizationToken",
		NULL};
	const char *api = c->remote->token_url, *region = "us-east-1";
	struct arena *a = c->arena;
	struct upstream_url url;
	json_t *root, *data;
	int rc;

	if (upstream_url_parse(a, c->remote->url, &url) == NULL && url.aws_region != NULL) {
		region = url.aws_region;
		api = api != NULL ? api : url.aws_api;
	}
	if (api == NULL) {
		c->response.message = call_message(
			c, "is not a known Amazon ECR host, but the remote has auth set to "
			   "aws; set token_url to the ECR API endpoint");
		return ERR_LOGIN_REJECTED;
	}
	rc = await_exchange(c,
			    (struct outgoing_request){
				    .method = "POST",
				    .url = arena_printf(a, "%s/", api),
				    .headers = headers,
				    .user = c->remote->username,
				    .password = c->password,
				    .aws_sigv4 = arena_printf(a, "aws:amz:%s:ecr", region),
				    .body = {"{}", 2},
				    .total_ms = AUTH_TIMEOUT_MS,
			    },
			    api, NULL);
	if (rc == 0 && c->response.status >= 400)
		return reject_login(c);
	if (rc < 0 || (rc = await_json_body(c, &root)) < 0)
		return rc;
	data = json_array_get(json_object_get(root, "authorizationData"), 0);
	*lifetime = bounded_lifetime(json_number_value(json_object_get(data, "expiresAt")) -
				     (double)time(NULL));
	return make_authorization(c, "Basic", strict_json_text(data, "authorizationToken"),
				  value);
}

static int await_fetch_basic(struct call *c, const char **value, int64_t *lifetime)
{
	const char *pair;

	if (c->remote->auth == REMOTE_AUTH_AWS)
		return await_fetch_ecr_password(c, value, lifetime);
	pair = arena_printf(c->arena, "%s:%s", c->remote->username, c->password);
	*value = arena_printf(c->arena, "Basic %s",
			      base64_encode(c->arena, BASE64_STANDARD, pair, strlen(pair)));
	*lifetime = LIFETIME_MAX;
	return 0;
}

/* Sets c->password and c->basic. */
static int await_load_login(struct call *c)
{
	c->password = c->remote->password;
	if (secret_decrypt(c->arena, SECRET_REMOTE_PASSWORD, &c->password) < 0) {
		c->response.message = call_message(
			c, "needs the remote's password, but this gateway cannot decrypt it; "
			   "check cluster.secrets_key_file");
		return ERR_LOGIN_REJECTED;
	}
	return await_cached_credential(c, "password", await_fetch_basic, &c->basic);
}

/* Returns NULL for a request that needs no permission. */
static const char *needed_scope(const struct call *c)
{
	const char *asked = c->challenge.scope, *resource;
	unsigned actions = c->request.actions;

	if (*c->repository == '\0')
		return c->request.url || *c->request.path ? "registry:catalog:*" : NULL;
	resource = arena_printf(c->arena, "repository:%s:", c->repository);
	if (c->request.mount_from != NULL)
		return arena_printf(
			c->arena, "%spull,push repository:%s:pull", resource,
			upstream_repository(c->arena, c->remote, c->request.mount_from));
	if ((actions & UPSTREAM_DELETE) == 0)
		return arena_printf(c->arena, "%spull%s", resource,
				    actions & UPSTREAM_PUSH ? ",push" : "");
	/* Registries disagree on this action: "delete", "*" or, at Quay, "push". */
	if (asked != NULL && strncmp(asked, resource, strlen(resource)) == 0 &&
	    !strchr(asked, ' '))
		return asked;
	return arena_printf(c->arena, "%spull,push,delete", resource);
}

/* The same, with what the registry has asked for in addition. */
static const char *token_scope(const struct call *c)
{
	const char *own = needed_scope(c);

	return own != NULL && c->asked_scope != NULL
		       ? scope_merge(c->arena, own, c->asked_scope)
		       : own;
}

static const char *add_parameter(struct arena *a, const char *url, const char *name,
				 const char *value)
{
	if (value == NULL || *value == '\0')
		return url;
	return arena_printf(a, "%s%c%s=%s", url, strchr(url, '?') ? '&' : '?', name,
			    uri_escape(a, value, ""));
}

/* The OAuth 2 form of a token request (distribution's "OAuth2 Token Authentication"). */
static int await_post_login(struct call *c, const char *url, const char *scope)
{
	static const char *const headers[] = {"Content-Type: application/x-www-form-urlencoded",
					      NULL};
	bool identity = strcmp(c->remote->username, IDENTITY_USER) == 0;
	const char *secret = identity ? "refresh_token" : "password";
	const char *form =
		add_parameter(c->arena, "?client_id=packhouse", "grant_type", secret);
	int rc;

	form = add_parameter(c->arena, form, "service", c->challenge.service);
	form = add_parameter(c->arena, form, "scope", scope);
	form = add_parameter(c->arena, form, "username", identity ? NULL : c->remote->username);
	form = add_parameter(c->arena, form, secret, c->password) + 1;
	c->secret_body = true;
	rc = await_exchange(c,
			    (struct outgoing_request){.method = "POST",
						      .url = url,
						      .headers = headers,
						      .body = {form, strlen(form)},
						      .total_ms = AUTH_TIMEOUT_MS},
			    url, NULL);
	c->secret_body = false;
	if (rc == 0 && c->response.status == 400)
		c->response.status = 401; /* OAuth 2 rejects a login with 400 */
	return rc;
}

static int await_get_token(struct call *c, const char *url, const char *scope)
{
	url = add_parameter(c->arena, url, "service", c->challenge.service);
	for (char *rest = arena_strdup(c->arena, scope != NULL ? scope : ""); rest != NULL;)
		url = add_parameter(c->arena, url, "scope", strsep(&rest, " "));
	return await_exchange(
		c, (struct outgoing_request){.url = url, .total_ms = AUTH_TIMEOUT_MS}, url,
		c->login ? c->basic : NULL);
}

static bool rejects_method(const struct call *c)
{
	return c->response.status == 404 || c->response.status == 405;
}

static bool is_harbor(const struct call *c)
{
	return strcmp(c->challenge.service, "harbor-registry") == 0;
}

/*
 * A Harbor that has moved can still name its former address. `token_url` then corrects it. A
 * push needs the login, which may go only to the registry itself, so that is its default.
 */
static const char *realm_of(const struct call *c)
{
	const char *path = strstr(c->challenge.realm, "/service/token"),
		   *token_url = c->remote->token_url;

	if (token_url == NULL && c->remote->mode == REMOTE_PUSH && is_harbor(c))
		token_url = c->origin;
	return path != NULL && !c->foreign_realm && token_url != NULL &&
			       outgoing_same_origin(token_url, c->origin) &&
			       *c->challenge.realm != '/' &&
			       !outgoing_same_origin(c->challenge.realm, c->origin)
		       ? path
		       : c->challenge.realm;
}

/* `base` is the URL that sent the challenge. */
static int await_request_token(struct call *c, const char *base, const char *scope)
{
	const char *why, *url = call_resolve(c, base, realm_of(c), &why);
	/* With `auth` set to aws, c->password is a signing key, which is never sent. */
	bool may_post = c->login && c->remote->auth != REMOTE_AUTH_AWS;
	int rc;

	if (url == NULL)
		return call_fail(c, REMOTE_UNREACHABLE, FAILURE_REMOTE,
				 call_message(c, "named an unusable token service: %s", why));
	if (may_post && strcmp(c->remote->username, IDENTITY_USER) == 0) {
		rc = await_post_login(c, url, scope);
		return rc == 0 && rejects_method(c) ? await_get_token(c, url, scope) : rc;
	}
	rc = await_get_token(c, url, scope);
	if (rc == 0 && may_post && rejects_method(c)) {
		struct upstream_response refusal = c->response;

		rc = await_post_login(c, url, scope);
		/* A 404 for the repository says nothing about the login. */
		if (rc == 0 && c->response.status >= 400 && refusal.status == 404)
			c->response = refusal;
	}
	return rc;
}

/*
 * Tries the login without a repository, as `docker login` does. This distinguishes a wrong
 * password from a missing permission. Returns 0 and keeps the call's response if the login is
 * valid.
 */
static int await_verify_login(struct call *c)
{
	struct upstream_response refusal = c->response;
	int rc = 0;

	if (needed_scope(c) != NULL)
		rc = c->challenge.scheme == SCHEME_BEARER
			     ? await_request_token(c, c->origin, NULL)
			     : await_registry_ping(c, c->basic);
	if (rc < 0)
		return rc;
	if (c->response.status == 401 || c->response.status == 403)
		return reject_login(c);
	c->response = refusal;
	return 0;
}

static int await_token(struct call *c, const char *base, const char *scope, const char **value,
		       int64_t *lifetime)
{
	const char *token;
	json_t *root;
	int rc = await_request_token(c, base, scope);

	if (rc == 0 && (c->response.status == 401 || c->response.status == 403)) {
		rc = c->login ? await_verify_login(c) : 0;
		return rc < 0 ? rc : ERR_DENIED;
	}
	if (rc == 0 && c->response.status >= 400) {
		/* A 404 of the token service must not look like a deleted tag. */
		c->response.status = 403;
		rc = ERR_DENIED;
	}
	if (rc < 0 || (rc = await_json_body(c, &root)) < 0) {
		c->session->scheme = SCHEME_UNKNOWN; /* the token service may have moved */
		return rc;
	}
	token = strict_json_text(root, "token");
	if (token == NULL || *token == '\0')
		token = strict_json_text(root, "access_token");
	*lifetime = bounded_lifetime(json_number_value(json_object_get(root, "expires_in")));
	return make_authorization(c, "Bearer", token, value);
}

static int await_fetch_token(struct call *c, const char **value, int64_t *lifetime)
{
	int rc = c->login ? await_load_login(c) : 0;

	return rc < 0 ? rc : await_token(c, c->origin, token_scope(c), value, lifetime);
}

/* ECR reports an expired password with 403, and ECR Public an expired token with 400. */
static bool is_token_refusal(const struct call *c)
{
	bool reads = c->request.method == METHOD_GET || c->request.method == METHOD_HEAD;
	int status = c->response.status;

	return status == 401 || status == 403 || (status == 400 && reads);
}

static int await_fetch_redirect_token(struct call *c, const char **value, int64_t *lifetime)
{
	int rc;

	c->foreign_realm = true;
	rc = await_token(c, c->url, c->challenge.scope, value, lifetime);
	c->foreign_realm = false;
	return rc;
}

/* The scope to pull from the repository in …/v2/NAME/KIND/REFERENCE, or "". */
static const char *scope_of_url(struct arena *a, const char *url)
{
	char *name = strstr(arena_memdup(a, url, strcspn(url, "?")), "/v2/"), *slash;

	for (int i = 0; i < 2; i++) {
		if (name == NULL || (slash = strrchr(name + 4, '/')) == NULL)
			return "";
		*slash = '\0';
	}
	return arena_printf(a, "repository:%.*s:pull", 2 * REPOSITORY_MAX, name + 4);
}

int await_redirect_challenge(struct call *c, struct outgoing_request request)
{
	struct challenge own = c->challenge, found = read_challenge(c);
	const char *digest = c->digest, *key, *token;
	bool login = c->login;
	int rc;

	if (found.scheme != SCHEME_BEARER || outgoing_same_origin(c->url, c->origin))
		return ERR_UPSTREAM;
	request.url = c->url;
	if (found.scope == NULL || *c->repository == '\0')
		found.scope = scope_of_url(c->arena, request.url);
	key = arena_printf(c->arena, "redirect %.*s %s %s %s",
			   (int)(8 + strcspn(request.url + 8, "/?")), request.url, found.realm,
			   found.service, found.scope);
	c->challenge = found;
	c->login = false;
	for (int attempt = 0; attempt < 2; attempt++) {
		c->url = request.url;
		rc = await_cached_credential(c, key, await_fetch_redirect_token, &token);
		if (rc == 0)
			rc = await_exchange(c, request, request.url, token);
		if (rc != 0 || !c->cached || !is_token_refusal(c))
			break;
		token_cache_forget(c, token);
	}
	c->challenge = own;
	c->login = login;
	c->foreign = true;
	c->digest = digest != NULL ? digest : c->digest;
	return rc;
}

static void continue_anonymously(struct call *c, const char *problem)
{
	c->login = false;
	c->login_problem = arena_strdup(c->arena, problem);
}

static void suspend_login(struct call *c)
{
	struct remote_session *s = c->session;

	s->login_retry_ms = clock_now_ms() + LOGIN_RETRY_MS;
	snprintf(s->login_problem, sizeof(s->login_problem), "%s", c->response.message);
	token_cache_forget(c, c->basic);
	continue_anonymously(c, s->login_problem);
}

static void check_realm(struct call *c)
{
	const char *why, *token_url = c->remote->token_url;
	const char *realm = call_resolve(c, c->origin, realm_of(c), &why);

	if (realm == NULL || outgoing_same_origin(realm, c->origin) ||
	    (token_url != NULL && outgoing_same_origin(realm, token_url)))
		return;
	c->url = NULL;
	c->token_service = arena_printf(c->arena, "%.*s://%s", (int)strcspn(realm, ":"), realm,
					upstream_url_host(c->arena, realm));
	continue_anonymously(
		c, call_message(c,
				"uses the token service %.200s on another origin, so "
				"the password was not sent. If you trust that "
				"service, set token_url to its origin%s",
				realm,
				is_harbor(c) ? ". If that is Harbor's former address, "
					       "set token_url to the origin of "
					       "url instead"
					     : ""));
}

static int await_credential(struct call *c)
{
	const char *key;
	int rc;

	if (c->challenge.scheme == SCHEME_BASIC && c->login) {
		rc = await_load_login(c);
		c->authorization = rc == 0 ? c->basic : NULL;
		return rc;
	}
	if (c->challenge.scheme != SCHEME_BEARER)
		return 0;
	key = token_scope(c);
	key = arena_printf(c->arena, "%s %s", c->login ? "login" : "anonymous", key ? key : "");
	return await_cached_credential(c, key, await_fetch_token, &c->authorization);
}

int await_call_authorize(struct call *c)
{
	int rc;

	c->authorization = NULL;
	c->cached = false;
	if (c->login && c->test)
		c->session->login_retry_ms = 0;
	if (c->login && clock_now_ms() < c->session->login_retry_ms)
		continue_anonymously(c, c->session->login_problem);
	if (c->login && c->challenge.scheme == SCHEME_BEARER)
		check_realm(c);
	rc = await_credential(c);
	if (rc != ERR_LOGIN_REJECTED)
		return rc;
	suspend_login(c);
	return await_credential(c);
}

/* Adopts the scope of the last challenge. Returns whether the token did not include it. */
static bool widen_scope(struct call *c)
{
	const char *own = needed_scope(c), *asked = c->challenge.scope, *merged;

	if (own == NULL || asked == NULL || c->asked_scope != NULL ||
	    c->request.mount_from != NULL ||
	    (merged = scope_merge(c->arena, own, asked)) == own)
		return false;
	/* A challenge for another resource may be constant, and the token merely expired. */
	if (strchr(merged, ' ') != NULL)
		token_cache_forget(c, c->authorization);
	c->asked_scope = asked;
	return true;
}

int await_call_reauthorize(struct call *c)
{
	bool basic = c->challenge.scheme == SCHEME_BASIC;
	int status = c->response.status, rc;

	if (!basic && status == 401 && widen_scope(c))
		return 1;
	if (c->cached && (!basic || c->remote->auth == REMOTE_AUTH_AWS) &&
	    is_token_refusal(c)) {
		token_cache_forget(c, c->authorization);
		return 1;
	}
	if (!basic || status != 401)
		return 0;
	rc = await_verify_login(c);
	if (rc != ERR_LOGIN_REJECTED)
		return rc;
	suspend_login(c);
	return 1;
}
