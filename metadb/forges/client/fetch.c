/* Requests to forge APIs: redirects, rate limits and retries. */
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <time.h>

#include "metadb/forges/client/fetch_private.h"
#include "proto/async/task.h"
#include "proto/base/utf8.h"
#include "proto/http/headers.h"
#include "proto/json/strict_json.h"
#include "proto/oidc/fetch.h"

constexpr int RESPONSE_MS = 60000;
constexpr int REDIRECTS = 3;
constexpr int TRIES = 4;
constexpr int BROKEN_MAX = 5; /* after so many, a read stops retrying 500 and 504 */
constexpr int ERROR_BYTES_MAX = 8192;

/* Times in seconds. */
constexpr int WAIT_MAX = 60; /* the keeper reschedules the sync instead of waiting longer */
constexpr int INTERACTIVE_WAIT_MAX = 3;
constexpr int COMMAND_WAIT_MAX = 15 * 60;
constexpr int RESET_WAIT_MAX = 65 * 60; /* of a command, for the reset of an hourly limit */
constexpr int PAUSE_MAX = 24 * 3600;	/* bounds what a server may request */
constexpr long BACKOFF = 60L;		/* GitHub's minimum after a secondary rate limit */

int fetch_fail(struct fetch *f, int rc, const char *fmt, ...)
{
	va_list args;

	va_start(args, fmt);
	vsnprintf(f->why, sizeof(f->why), fmt, args);
	va_end(args);
	return rc;
}

/* X-OAuth-Scopes: read:org, repo. Only classic tokens have any. */
static void parse_scopes(struct response *s, const char *scopes)
{
	for (size_t len; *scopes != '\0'; scopes += len + strspn(scopes + len, ", ")) {
		len = strcspn(scopes, ", ");
		s->has_scopes = true;
		s->repo_scope = s->repo_scope || (len == 4 && strncmp(scopes, "repo", 4) == 0);
	}
}

static void parse_header(struct arena *a, struct response *s, const char *name,
			 const char *value)
{
	const char *next = strcasecmp(name, "Link") == 0 ? link_parse_next(a, value) : NULL;

	if (next != NULL && strlen(next) < sizeof(s->next))
		memcpy(s->next, next, strlen(next) + 1);
	else if (strcasecmp(name, "ETag") == 0 && strlen(value) < sizeof(s->etag))
		memcpy(s->etag, value, strlen(value) + 1);
	else if (strcasecmp(name, "X-Total-Count") == 0 || /* Gitea's */
		 strcasecmp(name, "X-Total") == 0)	   /* GitLab's */
		s->total = strtol(value, NULL, 10);
	else if (strcasecmp(name, "X-RateLimit-Remaining") == 0)
		s->spent = strcmp(value, "0") == 0;
	else if (strcasecmp(name, "X-RateLimit-Reset") == 0)
		s->reset = strtol(value, NULL, 10);
	else if (strcasecmp(name, "X-GitHub-SSO") == 0)
		s->partial = strncmp(value, "partial-results", 15) == 0;
	else if (strcasecmp(name, "X-OAuth-Scopes") == 0)
		parse_scopes(s, value);
}

struct fetch *fetch_open(struct outgoing *o, const char *url, const char *token,
			 const char *networks)
{
	struct fetch *f = xcalloc(1, sizeof(*f));

	f->outgoing = o;
	f->networks = networks;
	f->url = xstrdup(url);
	f->page_size = SIZE_MAX;
	for (size_t len = strlen(url); len > 0 && url[len - 1] == '/'; len--)
		f->url[len - 1] = '\0';
	if (token != NULL) {
		f->authorization = xasprintf("Authorization: Bearer %s", token);
		f->restricted = strncmp(token, "github_pat_", 11) == 0 ||
				strncmp(token, "ghs_", 4) == 0 ||
				strncmp(token, "ghu_", 4) == 0;
	}
	return f;
}

void fetch_close(struct fetch *f)
{
	json_decref(f->pages);
	free(f->authorization);
	free(f->app.key);
	free(f->url);
	free(f->body);
	free(f);
}

static void close_with_arena(void *f)
{
	fetch_close(f);
}

struct fetch *fetch_open_interactive(struct outgoing *o, struct arena *a, const char *url,
				     const char *token)
{
	struct fetch *f = fetch_open(o, url, token, NULL);

	f->interactive = true;
	arena_defer(a, close_with_arena, f);
	return f;
}

void fetch_wait_for_limits(struct fetch *f)
{
	f->command = true;
}

const char *fetch_error(const struct fetch *f)
{
	return f->why;
}

bool fetch_is_server(const struct fetch *f)
{
	return strstr(f->url, "/api/v3") != NULL;
}

const char *fetch_message(const struct fetch *f)
{
	return f->response.message;
}

int fetch_reject(struct fetch *f, const char *why)
{
	return fetch_fail(f, ERR_PROTOCOL, "%s", why);
}

long fetch_pause(const struct fetch *f)
{
	long now = (long)time(NULL), pause = 0;

	if (f->response.wait >= 0)
		pause = f->response.wait;
	else if (f->response.spent && f->response.reset >= now)
		pause = f->response.reset - now + 1;
	else if (f->response.limited)
		pause = BACKOFF << (f->limits < 6 ? f->limits - 1 : 5);
	return pause < PAUSE_MAX ? pause : PAUSE_MAX;
}

static bool body_contains(const struct fetch *f, const char *text)
{
	return f->len > 0 && memmem(f->body, f->len, text, strlen(text)) != NULL;
}

/* Gitea and GitLab report this in the message, as Gitea does for a public-only token. */
static bool lacks_scope(const struct fetch *f)
{
	return f->response.status == 403 && body_contains(f, "scope");
}

long fetch_status(const struct fetch *f)
{
	return f->response.limited || f->response.status == 401 || lacks_scope(f)
		       ? 0
		       : f->response.status;
}

bool fetch_token_rejected(const struct fetch *f)
{
	return f->response.status == 401;
}

bool fetch_token_restricted(const struct fetch *f)
{
	return f->restricted;
}

/* For status 403. GitHub's secondary limit may show only in the message. */
static bool is_rate_limit(const struct fetch *f)
{
	return f->response.wait >= 0 || f->response.spent || body_contains(f, "rate limit") ||
	       body_contains(f, "abuse detection");
}

static bool is_redirect(int status)
{
	return status == 301 || status == 302 || status == 303 || status == 307 ||
	       status == 308;
}

/* Sends a request and follows redirects. On success the response's body is still unread. */
static int await_response(struct fetch *f, struct arena *a, const char *url, const char *etag,
			  struct outgoing_response **out)
{
	const char *headers[5] = {"Accept: application/vnd.github+json",
				  "X-GitHub-Api-Version: 2022-11-28"};
	const int64_t ms = f->interactive ? FETCH_TIMEOUT_MS : RESPONSE_MS;
	struct outgoing_request request = {.method = f->method,
					   .url = url,
					   .headers = headers,
					   .decompress = true,
					   .networks = f->networks,
					   .proxy = OUTGOING_PROXY_TRUSTED,
					   .idle_ms = ms,
					   .total_ms = ms};
	size_t last = 2;

	if (f->interactive && !fetch_restrict(&request))
		return fetch_fail(f, ERR_UNAVAILABLE,
				  "%s: the URL must use https or a loopback host", url);
	if (*etag != '\0')
		headers[last++] = arena_printf(a, "If-None-Match: %s", etag);
	for (int i = 0; i <= REDIRECTS; i++) {
		const char *why;
		int rc;

		headers[last] =
			outgoing_same_origin(request.url, f->url) ? f->authorization : NULL;
		rc = await_outgoing(f->outgoing, a, &request, out);
		if ((*out)->failure == OUTGOING_REFUSED)
			return fetch_fail(
				f, ERR_DENIED,
				"%s: %s is a private address; add it to keeper.forge_networks "
				"to allow it",
				url, (*out)->refused);
		if (rc < 0)
			return fetch_fail(f, rc, "%s: %s", url, (*out)->reason);
		if (f->interactive || !is_redirect((*out)->status) ||
		    outgoing_header(*out, "Location") == NULL)
			return 0;
		outgoing_close(*out);
		request.url = outgoing_url_resolve(a, request.url,
						   outgoing_header(*out, "Location"), &why);
		if (request.url == NULL)
			return fetch_fail(f, ERR_UNAVAILABLE,
					  "%s: cannot follow the redirect: %s", url, why);
	}
	return fetch_fail(f, ERR_UNAVAILABLE, "%s: more than %d redirects", url, REDIRECTS);
}

static void store_message(struct fetch *f, struct arena *a)
{
	const char *text;
	json_t *error;

	if (f->len > ERROR_BYTES_MAX ||
	    loose_json_object(a, f->body, f->len, 100, &error, &text) < 0)
		return;
	text = strict_json_text(error, "message") ?: "";
	escape_line(f->response.message, sizeof(f->response.message), text, strlen(text));
}

/* Reads the response into f->response and f->body. Returns its status or an error. */
static int await_store_response(struct fetch *f, struct arena *a, const char *url,
				struct outgoing_response *r)
{
	const char *name, *value;
	struct slice body;
	int rc = await_outgoing_body(
		r, f->interactive ? INTERACTIVE_BYTES_MAX : FETCH_BYTES_MAX, &body);

	if (rc == ERR_LIMIT)
		f->response.status = 200; /* only this URL is affected */
	if (rc < 0)
		return fetch_fail(f, rc, "%s: %s", url, r->reason);
	f->body = memcpy(xrealloc(f->body, body.len + 1), body.data, body.len + 1);
	f->len = body.len;
	for (size_t i = 0; outgoing_header_at(r, i, &name, &value); i++)
		parse_header(a, &f->response, name, value);
	f->response.wait = (long)outgoing_retry_after(r);
	f->response.status = r->status;
	if (r->status >= 400)
		store_message(f, a);
	if (f->response.has_scopes)
		f->restricted = !f->response.repo_scope;
	f->response.limited = r->status == 429 || (r->status == 403 && is_rate_limit(f));
	f->limits = f->response.limited ? f->limits + 1 : 0;
	return r->status;
}

static int await_get_once(struct fetch *f, const char *url, const char *etag)
{
	struct arena *a = arena_new();
	struct outgoing_response *r;
	int rc;

	f->len = 0;
	f->response = (struct response){.wait = -1, .total = -1};
	rc = await_response(f, a, url, etag, &r);
	if (rc == 0)
		rc = await_store_response(f, a, url, r);
	arena_free(a);
	return rc;
}

/* GitHub may reject a new installation token for some seconds, with any of three statuses. */
static int await_get_settled(struct fetch *f, const char *url, const char *etag)
{
	for (int64_t pause_ms = 250;; pause_ms *= 2) {
		int64_t left_ms = f->app.settled_ms - clock_now_ms();
		int status = await_get_once(f, url, etag), rc;

		if (left_ms <= 0 || f->response.limited ||
		    (status != 401 && status != 403 && status != 404))
			return status;
		rc = await_sleep(pause_ms < left_ms ? pause_ms : left_ms);
		if (rc < 0)
			return fetch_fail(f, rc, "%s: %s", url, err_text(rc));
	}
}

/* Sleeps before a retry. ERR_UNAVAILABLE: the server requests too long a pause. */
static int await_retry_pause(struct fetch *f)
{
	long seconds = fetch_pause(f) > 0 ? fetch_pause(f) : 1;

	if (seconds > (f->interactive	   ? INTERACTIVE_WAIT_MAX
		       : !f->command	   ? WAIT_MAX
		       : f->response.spent ? RESET_WAIT_MAX
					   : COMMAND_WAIT_MAX))
		return ERR_UNAVAILABLE;
	if (f->command && seconds >= BACKOFF)
		fprintf(stderr, "packhouse-metadb: sync: %s; retrying in %ld seconds\n", f->why,
			seconds);
	return await_sleep(seconds * 1000);
}

int await_fetch_url(struct fetch *f, const char *url, const char *etag)
{
	for (int i = 1;; i++) {
		int status = await_get_settled(f, url, etag), rc;
		const char *message = f->response.message;
		bool again = f->interactive ? i == 1 : i < TRIES;

		if (status == 401 && f->app.key != NULL) {
			rc = await_fetch_renew_token(f);
			status = rc < 0 ? rc : await_get_settled(f, url, etag);
		}
		if (status == 201 && f->method != NULL)
			return 200;
		if (status < 0 || status == 200 || (status == 304 && *etag != '\0'))
			return status;
		fetch_fail(f, 0, "%.500s: status %d%s%s%s%s", url, status,
			   *message != '\0' ? " (" : "", message, *message != '\0' ? ")" : "",
			   status == 401	 ? ": the token is invalid or has expired"
			   : f->response.limited ? ": rate limit exceeded"
			   : lacks_scope(f)	 ? ": the token's scopes are insufficient"
						 : "");
		if (status == 404)
			return ERR_NOT_FOUND;
		/* These can also persist for one object, and are then no outage. */
		if (status == 500 || status == 504) {
			f->broken += !again;
			if (!again || f->broken >= BROKEN_MAX)
				return ERR_PROTOCOL;
		} else if (!f->response.limited && status != 502 && status != 503) {
			return status == 401 || status == 403 ? ERR_DENIED : ERR_PROTOCOL;
		}
		rc = again ? await_retry_pause(f) : ERR_UNAVAILABLE;
		if (rc < 0)
			return rc;
	}
}
