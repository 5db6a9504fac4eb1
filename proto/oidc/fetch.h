/*
 * Requests to identity providers, for small documents and forms.
 *
 * Only administrators choose providers, so private addresses are allowed. Redirects are not
 * followed, so nobody can lead a request to another address than the one in our settings and
 * tables.
 */
#pragma once

#include "proto/outgoing/outgoing.h"

#define FETCH_TIMEOUT_MS CONNECT_TIMEOUT_MS

/*
 * Is this https://…, or http://… of this machine (localhost, 127.0.0.1, [::1]), without
 * credentials and fragment?
 */
bool fetch_url_allowed(const char *url);

/* Makes a request one to an identity provider. False: its URL is not allowed. */
bool fetch_restrict(struct outgoing_request *request) MUST_CHECK;

/*
 * GET: the body of a 200, in the arena, at most `max` bytes. ERR_UNAVAILABLE: another answer,
 * none in time, or a longer one; the log and *why say why.
 */
int await_fetch(struct outgoing *client, struct arena *a, const char *url, size_t max,
		struct slice *out, const char **why) MUST_CHECK;

struct fetch_form {
	const char *body; /* application/x-www-form-urlencoded */
	const char *user; /* for Basic, both escaped as in RFC 6749, 2.3.1; NULL: none */
	const char *password;
	int64_t timeout_ms;
};

/* POST: the response's status, its body as above, and its outgoing_retry_after().
 * ERR_UNAVAILABLE. */
int await_fetch_form(struct outgoing *client, struct arena *a, const char *url,
		     const struct fetch_form *form, size_t max, struct slice *out,
		     int64_t *retry_after) MUST_CHECK;
