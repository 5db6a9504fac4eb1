/*
 * Sends requests to the REST API of the selected registry. Paths are relative to /api/v3/.
 * Redirects are not followed, so the token reaches no other server.
 */
#pragma once

#include "deploy/client/invocation.h"

#define NOT_RESPONDING "the registry is not responding: run `packhouse status`"

struct response {
	long status;
	struct slice head, body;
	const char *next_page; /* a path, or NULL */
	const char *scopes;    /* X-OAuth-Scopes */
	const char *accepted_scopes;
	const char *location;
	const char *deletion; /* X-Packhouse-Deletion */
	long retry_after;     /* seconds, or 0 */
	const char *error;    /* why the status is 0 */
};

/* Fails only if there is no response. `headers` is an array of lines, or NULL. */
struct response http_send(const char *method, const char *path, const char *body,
			  const json_t *headers);
/* One attempt, with the status 0 if there is no response. A timeout of 0 is the usual one. */
struct response http_try(const char *method, const char *path, const json_t *body,
			 long timeout_ms);
/* Posts a form to an absolute path, without a token. With `may_fail`, the status is 0 if there
 * is no response. */
struct response http_post_form(const char *path, const char *form, bool may_fail);
/* From now on, http_send() waits and tries again when a response has Retry-After. */
void http_retry_when_busy(void);
/* From now on, http_send() returns the status 0 if there is no response. */
void http_tolerate_outages(void);
/* Waits and returns true if a request should be repeated. `attempt` counts from 0. */
typedef bool http_retry_policy(int attempt, long status, const char *method, const char *path);
/* Has http_send() consult `policy`, which may be NULL. Returns the previous one. */
http_retry_policy *http_set_retry_policy(http_retry_policy *policy);
/* On a system without CAs, the file of CAs in the client's archive; otherwise NULL. */
const char *http_bundled_cas(void *curl);
/* From now on, a request may take up to an hour, as long as the response keeps arriving. */
void http_wait_while_receiving(void);
/* While this is on, every path gets the prefix dry-run/. */
void http_rehearse_all(bool on);
/* The text of an error response. */
const char *error_message(const struct response *r);
/* Fails unless the status is 2xx. */
void http_check(const struct response *r);
/* http_check(), then the body as JSON; NULL if it is empty. */
json_t *http_result(const struct response *r);

/* Sends `body`, which may be NULL, and returns http_result(). */
json_t *request(const char *method, const char *path, const json_t *body);
/*
 * In a dry run, has the registry check this request without making the change, and fails if it
 * would be rejected. Does nothing in a real run.
 */
void rehearse(const char *method, const char *path, const json_t *body);
/* A request with a precondition. After a 409, the error names `what` as changed. */
json_t *request_if_unchanged(const char *method, const char *path, const json_t *body,
			     const char *what);
json_t *result_if_unchanged(const struct response *r, const char *what);
json_t *get(const char *path);
/* The same, but NULL instead of an error response. */
json_t *try_get(const char *path);

/* Reads a list page by page, up to as many elements as --limit allows. */
struct pager {
	const char *path; /* of the next page, in the arena of the last one; NULL at the end */
	size_t pages, remaining;
};
struct pager pager_open(const char *path);
json_t *pager_next(struct pager *p);
/* The elements of all pages, or as many as --limit allows. */
json_t *get_all(const char *path);
/* Reads pages until an element matches. Returns that element, or NULL. */
json_t *find_first(const char *path,
		   bool (*matches)(const json_t *element, const void *context),
		   const void *context);
/* Counts the pages of a loop, and fails if a server never stops sending them. */
void count_page(size_t *pages);

/*
 * Records that the command depends on `what`, such as "the user ada", and returns `path`. After
 * a 404 or a redirect, the error names the first such thing that is missing or was renamed.
 */
const char *depends_on(const char *path, const char *what);
/* Makes validation errors name `argument`, such as "--keep", instead of the request's `field`.
 * A given option with the field's own name needs no label. */
void label_field(const char *field, const char *argument);

/* Percent-encodes a path segment or a query value. */
const char *encoded(const char *text);
/* Appends a query parameter, unless `value` is NULL. */
const char *with_query(const char *path, const char *name, const char *value);
/* Adds force=true if the command has --force. */
const char *with_force(const char *path);
