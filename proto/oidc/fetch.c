/* Requests to identity providers. Failures are logged here. */
#include "proto/oidc/fetch.h"

#include <string.h>
#include <strings.h>

#include "proto/base/log.h"
#include "proto/base/plain_text.h"

static bool is_here(const char *host)
{
	return strcmp(host, "localhost") == 0 || strcmp(host, "127.0.0.1") == 0 ||
	       strcmp(host, "[::1]") == 0;
}

bool fetch_url_allowed(const char *url)
{
	struct arena *a = arena_new();
	struct outgoing_url parts;
	bool allowed = outgoing_url_parse(a, url, &parts) && !parts.has_credentials &&
		       !parts.has_fragment && (parts.https || is_here(parts.host));

	arena_free(a);
	return allowed;
}

bool fetch_restrict(struct outgoing_request *request)
{
	request->networks = OUTGOING_ANY_NETWORK;
	request->close_connection = true;
	/* Plain HTTP is allowed only because it does not leave this machine. */
	request->proxy = strncasecmp(request->url, "https:", 6) == 0 ? OUTGOING_PROXY_DEFAULT
								     : OUTGOING_PROXY_NONE;
	/* Otherwise a client could keep an issuer's keys from loading by disconnecting. */
	request->uninterruptible = true;
	return fetch_url_allowed(request->url);
}

/* Returns the response's status if it is at most `max_status`, and otherwise an error. */
static int await_request(struct outgoing *client, struct arena *a,
			 struct outgoing_request *request, int max_status, size_t max,
			 struct slice *out, int64_t *retry_after, const char **why)
{
	struct outgoing_response *r;
	int rc;

	*out = (struct slice){"", 0};
	if (!fetch_restrict(request)) {
		*why = "the URL must use https or a loopback host";
		log_warn("outgoing request failed", "url=\"%s\" why=\"%s\"", request->url,
			 *why);
		return ERR_UNAVAILABLE;
	}
	rc = await_outgoing(client, a, request, &r);
	if (rc == 0)
		rc = await_outgoing_body(r, max, out);
	if (rc == -ECANCELED)
		return rc;
	if (rc == 0 && retry_after != NULL)
		*retry_after = outgoing_retry_after(r);
	if (rc == 0 && r->status <= max_status)
		return r->status;
	log_warn("outgoing request failed", "url=\"%s\" status=%d why=\"%s\"", request->url,
		 r->status, r->reason);
	*why = rc == 0 ? arena_printf(a, "status %d", r->status) : r->reason;
	return ERR_UNAVAILABLE;
}

int await_fetch(struct outgoing *client, struct arena *a, const char *url, size_t max,
		struct slice *out, const char **why)
{
	static const char *const headers[] = {"Accept: application/json", NULL};
	struct outgoing_request request = {
		.url = url, .headers = headers, .total_ms = FETCH_TIMEOUT_MS};
	struct slice body;
	int rc = await_request(client, a, &request, 200, max, &body, NULL, why);

	if (rc == -ECANCELED)
		return rc;
	if (rc >= 0 && plain_text(a, body.data, body.len, out, why) == 0)
		return 0;
	if (rc >= 0)
		log_warn("outgoing request failed", "url=\"%s\" why=\"%s\"", url, *why);
	*why = arena_printf(a, "%s: %s", url, *why);
	return ERR_UNAVAILABLE;
}

int await_fetch_form(struct outgoing *client, struct arena *a, const char *url,
		     const struct fetch_form *form, size_t max, struct slice *out,
		     int64_t *retry_after)
{
	static const char *const headers[] = {"Accept: application/json",
					      "Content-Type: application/x-www-form-urlencoded",
					      NULL};
	struct outgoing_request request = {.method = "POST",
					   .url = url,
					   .headers = headers,
					   .user = form->user,
					   .password = form->password,
					   .total_ms = form->timeout_ms,
					   .body = {form->body, strlen(form->body)}};
	const char *why;

	return await_request(client, a, &request, 599, max, out, retry_after, &why);
}
