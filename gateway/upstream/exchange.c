/* One HTTP request with its redirects, and the messages that describe its failures. */
#include <string.h>
#include <sys/param.h>

#include "gateway/request/worker.h"
#include "gateway/upstream/call.h"
#include "proto/base/log.h"
#include "proto/json/strict_json.h"

constexpr int REDIRECTS_MAX = 10;
constexpr int HEADERS_MAX = 8;
constexpr int ERROR_BODY_MAX = 8192;
constexpr int ERROR_TEXT_MAX = 200;
constexpr int RETRY_AFTER_FAILURE = 5;

/* Removes query strings, which may hold signatures, and everything but printable ASCII. */
static void sanitize(char *text, size_t max)
{
	char *out = text;

	redact_tokens(text);
	for (const char *in = text; *in != '\0' && (size_t)(out - text) < max; in++) {
		if (*in == '?' && in[1] != '\0' && in[1] != ' ')
			in += strcspn(in, " ") - 1;
		else
			*out++ = *in >= ' ' && *in <= '~' ? *in : ' ';
	}
	*out = '\0';
}

const char *call_message(struct call *c, const char *fmt, ...)
{
	const char *host = upstream_host(c->arena, c->remote);
	char *message;
	va_list args;

	if (c->url != NULL && !outgoing_same_origin(c->url, c->origin))
		host = arena_printf(c->arena, "%.100s (for %s)",
				    upstream_url_host(c->arena, c->url), host);
	va_start(args, fmt);
	message = arena_printf(c->arena, "%s %s", host, arena_vprintf(c->arena, fmt, args));
	va_end(args);
	sanitize(message, MESSAGE_MAX);
	return message;
}

int call_fail(struct call *c, enum remote_state state, enum failure_scope scope,
	      const char *message)
{
	c->response.state = state;
	c->response.message = message;
	c->response.retry_after = RETRY_AFTER_FAILURE;
	c->failure = scope;
	return ERR_UPSTREAM;
}

/*
 * Whether allow_private_network applies to this URL. A redirect's target receives the token of
 * the service that it names, so it must not be able to name a private one.
 */
static bool is_configured_origin(const struct call *c, const char *url)
{
	if (c->foreign_realm)
		return false;
	return outgoing_same_origin(url, c->origin) ||
	       (c->remote->token_url != NULL &&
		outgoing_same_origin(url, c->remote->token_url));
}

static const char *refusal_hint(const struct call *c)
{
	return !c->remote->importing && is_configured_origin(c, c->url)
		       ? ". A site administrator can also set allow_private_network"
		       : "";
}

int call_fail_transfer(struct call *c, int rc)
{
	const struct outgoing_response *http = c->http;
	bool connected = http->status != 0 || http->failure == OUTGOING_BROKEN ||
			 http->failure == OUTGOING_TOO_LARGE;

	if (rc >= 0 || http->failure == OUTGOING_OK || http->failure == OUTGOING_ABORTED)
		return rc;
	if (http->failure == OUTGOING_REFUSED)
		return call_fail(
			c, REMOTE_REFUSED, FAILURE_REPOSITORY,
			call_message(c, "is not allowed: %s%s", http->reason, refusal_hint(c)));
	return call_fail(
		c, REMOTE_UNREACHABLE,
		connected || c->foreign ? FAILURE_REPOSITORY : FAILURE_REMOTE,
		call_message(c, "%s: %s",
			     connected ? "sent an incomplete response" : "is unreachable",
			     http->reason));
}

static bool contains_secret(const struct call *c, const char *text)
{
	const char *values[] = {c->basic, c->authorization};

	for (size_t i = 0; i < countof(values); i++)
		if (values[i] != NULL && strstr(text, strchr(values[i], ' ') + 1) != NULL)
			return true;
	return c->password != NULL && *c->password != '\0' &&
	       (strstr(text, c->password) != NULL ||
		strstr(text, uri_escape(c->arena, c->password, "")) != NULL);
}

/* Consumes an error response, and returns its explanation as ": TEXT", or "". */
static const char *await_error_text(struct call *c)
{
	static const char *const keys[] = {"message", "details", "code", "__type"};
	const char *why, *text = NULL;
	struct slice body;
	json_t *root, *first;
	char *safe;

	if (await_outgoing_body(c->http, ERROR_BODY_MAX, &body) < 0 || c->foreign ||
	    loose_json_object(c->arena, body.data, body.len, 500, &root, &why) < 0)
		return "";
	first = json_array_get(json_object_get(root, "errors"), 0);
	c->response.from_registry = first != NULL;
	for (size_t i = 0; i < countof(keys) && (!text || !*text); i++)
		text = strict_json_text(first != NULL ? first : root, keys[i]);
	if (text == NULL || *text == '\0' || contains_secret(c, text))
		return "";
	safe = arena_printf(c->arena, ": %s", text);
	sanitize(safe, ERROR_TEXT_MAX);
	return safe;
}

static int await_check_status(struct call *c)
{
	int status = c->http->status;
	const char *message;

	c->response.status = status;
	c->response.length = c->http->length;
	if (status >= 200 && status < 300)
		return 0;
	message = call_message(c, "%s %d%s",
			       status == 429
				       ? "is rate-limiting requests and responded with status"
				       : "responded with status",
			       status, await_error_text(c));
	c->response.message = message;
	if (status == 429)
		return call_fail_limited(c, message);
	/* Such a server rejects only the method, so it must not be paused. */
	if (c->request.method == METHOD_HEAD &&
	    (status == 501 || (c->foreign && status == 403)))
		return call_fail(c, REMOTE_UNREACHABLE, FAILURE_NONE, message);
	/* Another origin's refusal, as of an expired signed URL, is not about permissions. */
	if (status < 400 || status >= 500 || (c->foreign && (status == 401 || status == 403)))
		return call_fail(c, REMOTE_UNREACHABLE, FAILURE_REPOSITORY, message);
	return 0;
}

static void apply_guard(const struct call *c, struct outgoing_request *request)
{
	const struct remote *remote = c->remote;

	if (remote->allow_private_network &&
	    (remote->importing || is_configured_origin(c, request->url))) {
		request->networks = OUTGOING_ANY_NETWORK;
		request->networks_only = false;
		return;
	}
	request->networks = c->worker->set->gateway_remote_networks;
	request->networks_setting = "gateway.remote_networks";
	request->networks_only = strncmp(request->url, "https:", 6) != 0;
	request->own_addresses = "";
}

static bool can_follow(const struct outgoing_request *request, int status)
{
	if (request->source.await_next != NULL || request->aws_sigv4 != NULL)
		return false;
	if (status == 307 || status == 308)
		return true;
	return status >= 301 && status <= 303 &&
	       (!request->method || !strcmp(request->method, "GET") ||
		!strcmp(request->method, "HEAD"));
}

/* A registry behind a proxy that terminates TLS may believe that it serves plain HTTP. */
const char *call_resolve(const struct call *c, const char *base, const char *location,
			 const char **why)
{
	if (location != NULL && strncmp(location, "http://", 7) == 0) {
		const char *secure = arena_printf(c->arena, "https%s", location + 4);

		if (outgoing_same_origin(secure, c->origin))
			location = secure;
	}
	return outgoing_url_resolve(c->arena, base, location, why);
}

int await_exchange(struct call *c, struct outgoing_request request, const char *origin,
		   const char *authorization)
{
	const char *headers[HEADERS_MAX + 2] = {}, *why = NULL;
	size_t count = 0;

	for (; request.headers != NULL && request.headers[count] != NULL; count++) {
		assert(count < HEADERS_MAX);
		headers[count] = request.headers[count];
	}
	if (authorization != NULL)
		headers[count] = arena_printf(c->arena, "Authorization: %s", authorization);
	request.headers = headers;
	request.extra_ca = c->remote->ca_certificate;
	c->response = (struct upstream_response){.length = -1};
	c->failure = FAILURE_NONE;
	c->foreign = false;
	c->digest = NULL;

	for (int hop = 0; hop <= REDIRECTS_MAX && request.url != NULL; hop++) {
		struct arena *a = c->arena;
		struct slice ignored;
		int rc;

		c->url = request.url;
		c->foreign = c->foreign || !outgoing_same_origin(c->url, origin);
		if (c->foreign)
			headers[count] = NULL;
		apply_guard(c, &request);
		outgoing_close(c->http);
		rc = await_outgoing(c->worker->outgoing, a, &request, &c->http);
		if (rc < 0)
			return call_fail_transfer(c, rc);
		if (c->digest == NULL)
			c->digest = outgoing_header(c->http, "Docker-Content-Digest");
		if (c->secret_body || !can_follow(&request, c->http->status))
			return await_check_status(c);
		/* Reading the body keeps the connection reusable. */
		if (await_outgoing_body(c->http, ERROR_BODY_MAX, &ignored) == -ECANCELED)
			return -ECANCELED;
		request.url =
			call_resolve(c, c->url, outgoing_header(c->http, "Location"), &why);
	}
	return call_fail(
		c, REMOTE_UNREACHABLE, FAILURE_REPOSITORY,
		request.url != NULL
			? call_message(c, "redirected more than %d times", REDIRECTS_MAX)
			: call_message(c, "sent an unusable redirect: %s", why));
}

int await_registry_ping(struct call *c, const char *authorization)
{
	struct outgoing_request ping = {
		.url = arena_printf(c->arena, "%s%s/v2/", c->origin, c->remote->api_prefix),
		.total_ms = AUTH_TIMEOUT_MS};

	return await_exchange(c, ping, c->origin, authorization);
}

/* Whether the last response shows that a registry, rather than its front end, sent it. */
static bool looks_like_registry(struct call *c)
{
	struct upstream_response *r = &c->response;
	const char *type = upstream_header(r, "Content-Type");

	if (r->from_registry || c->digest != NULL ||
	    upstream_header(r, "Docker-Distribution-API-Version") != NULL ||
	    upstream_header(r, "WWW-Authenticate") != NULL)
		return true;
	if (r->status >= 200 && r->status < 300)
		return r->length == 0 || type == NULL || strstr(type, "text/html") == NULL;
	return c->request.method == METHOD_HEAD && type != NULL && strstr(type, "json") != NULL;
}

int await_confirm_registry(struct call *c)
{
	struct call ping = *c; /* a copy, because the caller still needs the response */
	const char *message;
	int rc, status;

	if (looks_like_registry(c))
		return 0;
	ping.http = NULL;
	ping.request.method = METHOD_GET;
	rc = await_registry_ping(&ping, NULL);
	status = ping.response.status;
	outgoing_close(ping.http);
	if (rc != 0 && rc != ERR_UPSTREAM)
		return rc;
	if (status == 429 || (status != 0 && looks_like_registry(&ping)))
		return 0;
	message = ping.response.message;
	if (rc == 0)
		message = call_message(
			&ping, "is not a container registry, or is down: %s/v2/ returned %s",
			c->remote->api_prefix,
			status < 300 ? "a web page"
				     : arena_printf(c->arena, "status %d", status));
	c->response.status = 0; /* so that no caller takes it for the registry's */
	return call_fail(c, REMOTE_UNREACHABLE, FAILURE_REMOTE, message);
}
