/*
 * Fetches JSON from a REST API such as GitHub's, with time and size limits. The token is sent
 * only to the API's own host.
 */
#pragma once

#include <jansson.h>

#include "proto/outgoing/outgoing.h"

#define FETCH_BYTES_MAX	   (8 * 1024 * 1024) /* per response */
#define FETCH_PAGES_MAX	   1000
#define FETCH_ELEMENTS_MAX 200000 /* of all lists since fetch_begin() */

struct fetch;

/*
 * url: http or https; token: NULL for none. Both are copied. `networks` lists the private
 * networks that may be contacted, and must outlive the client.
 */
struct fetch *fetch_open(struct outgoing *o, const char *url, const char *token,
			 const char *networks);
void fetch_close(struct fetch *f);
/*
 * A client for a gateway, where a user waits. The arena closes it. It follows the rules for
 * identity providers (proto/oidc/fetch.h), waits only for seconds, and has lower limits.
 * Objects keep all members, but a list may be incomplete, so it must not be used to remove
 * anything.
 */
struct fetch *fetch_open_interactive(struct outgoing *o, struct arena *a, const char *url,
				     const char *token);
/*
 * Makes a client without a token act as a GitHub App in the organization with this ID. The PEM
 * key is copied. Each read must begin with await_fetch_installation().
 */
void fetch_use_app(struct fetch *f, const char *key, int64_t app_id, int64_t organization_id);
/*
 * Starts a new read of the same lists, and enables the cache: pages with an ETag are kept, so
 * that unchanged ones are not transferred again. Pages that recent reads did not request are
 * evicted.
 */
void fetch_begin(struct fetch *f);
/* For commands: waits until an hourly rate limit is reset, and reports waits on stderr. */
void fetch_wait_for_limits(struct fetch *f);
/* The reason for the last failure, as one line. Valid until the next call. */
const char *fetch_error(const struct fetch *f);
/* Whether the URL is that of a GitHub Enterprise Server's API. */
bool fetch_is_server(const struct fetch *f);
/* The server's own `message` in the last response, if that was an error; otherwise "". */
const char *fetch_message(const struct fetch *f);
/*
 * The seconds to wait before a retry, according to the last response; 0 if it gave no
 * indication.
 */
long fetch_pause(const struct fetch *f);
/* The HTTP status of the last request. 0 if it failed for a reason that is not specific to its
 * URL: no response, a rate limit, or a token that is invalid or lacks a scope. */
long fetch_status(const struct fetch *f);
/* True if the status of the last request was 401. */
bool fetch_token_rejected(const struct fetch *f);
/* True if this is a GitHub token that may see only some repositories: it is fine-grained, an
 * app's, or a classic one that lacks the scope `repo`. */
bool fetch_token_restricted(const struct fetch *f);

/* Reports an unusable response: returns ERR_PROTOCOL and makes fetch_error() return `why`. */
int fetch_reject(struct fetch *f, const char *why) MUST_CHECK;

/*
 * Reads all pages of a list. `path` is appended to the URL, and its last query parameter is the
 * page size. Elements keep only the members that the readers use. After a rate limit or a
 * temporary error it waits up to a minute and retries a few times. ERR_NOT_FOUND: 404;
 * ERR_DENIED: 401 or 403; ERR_LIMIT, ERR_PROTOCOL, ERR_UNAVAILABLE, -ECANCELED. The arena owns
 * the list.
 */
int await_fetch_list(struct fetch *f, struct arena *a, const char *path,
		     json_t **out) MUST_CHECK;
/* Reads one object, in the same way. */
int await_fetch_object(struct fetch *f, struct arena *a, const char *path,
		       json_t **out) MUST_CHECK;

/*
 * Finds the installation of a GitHub App, whose JWT is the token of `app`, by the ID of its
 * organization, or else by the name. The name may be NULL, or the ID 0. *out is NULL if the App
 * is not installed.
 */
int await_fetch_find_installation(struct fetch *app, struct arena *a, const char *name,
				  int64_t id, const json_t **out) MUST_CHECK;
/*
 * Appends a sentence to `faults` for everything that prevents a sync, and to `gaps`, which may
 * be NULL, for everything that only makes it incomplete. `name` denotes the organization.
 */
void fetch_check_installation(const json_t *installation, const char *name, json_t *faults,
			      json_t *gaps);
/* Whether an installation may list the organization's roles, which is optional. */
bool fetch_sees_roles(const json_t *installation);
/* Lists them for the path orgs/NAME. *out is NULL if the organization lacks the feature. */
int await_fetch_roles(struct fetch *f, struct arena *a, const char *organization,
		      json_t **out) MUST_CHECK;
/*
 * Gets a token of the installation, and makes the organization's requests of a sync and of a
 * sign-in with it, each for one entry. `app` is as above, and has the error.
 */
int await_fetch_try_installation(struct fetch *app, struct arena *a,
				 const json_t *installation) MUST_CHECK;
/* For fetch_use_app(): finds and checks the installation, and gets a token if the client has
 * none. */
int await_fetch_installation(struct fetch *f, struct arena *a, const json_t **out) MUST_CHECK;
