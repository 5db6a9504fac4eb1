/*
 * Webhook settings and deliveries. operations/hooks.sql describes how messages are
 * created, and hook_settings.sql builds the GitHub-compatible JSON of the REST API. Result
 * codes: metadb/core/metadb.h.
 */
#pragma once

#include <string.h>

#include "metadb/core/query.h"

/* The scope of a webhook: a package, all packages of an account, or (0, 0) the registry. */
struct hook_place {
	int64_t account_id;
	int64_t package_id;
};

enum hook_format { HOOK_GITHUB = 1, HOOK_HARBOR = 2 };

/* Replaces the path and query of a service's URL, which are secret. */
#define HOOK_URL_MASK "/********"

/* Whether a `config.format` is that of a chat service or of a heartbeat. */
bool hook_is_service(const char *format);
bool hook_url_is_masked(const char *url);
/* The length of the scheme, host and port of a valid URL. */
static inline int hook_url_origin_length(const char *url)
{
	const char *host = strstr(url, "://") + 3;

	return (int)(host + strcspn(host, "/?") - url);
}

/* Returns a page of webhooks. `base` is their URL without the ID. */
int await_hook_list(struct metadb *db, struct arena *a, const struct hook_place *at,
		    const char *base, int64_t skip, int64_t most,
		    struct db_page *out) MUST_CHECK;
/* Returns a webhook as the REST API shows it, or ERR_NOT_FOUND. The arena owns it. */
int await_hook_get(struct metadb *db, struct arena *a, const struct hook_place *at, int64_t id,
		   const char *base, json_t **out) MUST_CHECK;
/*
 * Stores a webhook in that form, or creates one if it has no `id`, and sets *id. Its extra
 * member `origin` is the registry's URL, for links in messages. A NULL `secret` is unchanged.
 * ERR_CONFLICT: too many webhooks. Also returns ERR_NOT_FOUND.
 */
int await_hook_set(struct metadb *db, struct arena *a, const struct actor *who,
		   const struct hook_place *at, const json_t *hook, const char *secret,
		   int64_t *id) MUST_CHECK;
int await_hook_delete(struct metadb *db, const struct actor *who, int64_t id) MUST_CHECK;
/* The ping that follows a webhook's creation is not `audited`. */
int await_hook_ping(struct metadb *db, const struct actor *who, int64_t id, const char *url,
		    bool audited) MUST_CHECK;

struct hook_log_query {
	int64_t before, most;
	const char *status, *event, *guid; /* the API's filters; NULL: any */
};

/* Returns the log's entries with IDs (`_id`) below `before`, newest first. */
int await_hook_deliveries(struct metadb *db, struct arena *a, int64_t id,
			  const struct hook_log_query *q, json_t **out) MUST_CHECK;
/*
 * Returns one delivery with its request and response, as `viewer` may see it, or ERR_NOT_FOUND.
 */
int await_hook_delivery(struct metadb *db, struct arena *a, int64_t id, int64_t delivery,
			const struct actor *viewer, const char **json) MUST_CHECK;
int await_hook_redeliver(struct metadb *db, const struct actor *who, int64_t id,
			 int64_t delivery) MUST_CHECK;

/* The rest is for keepers. This is a message that is due for delivery. */
struct hook_message {
	int64_t id;
	int64_t hook_id;
	const char *guid, *event, *payload;
	const char *url, *secret;
	enum hook_format format;
	bool form, insecure;
	bool responsive; /* the receiver responded quickly last time */
	const char *target_type;
	int64_t target_id;
	const char *own;     /* the registry's own addresses, separated by spaces */
	const char *service; /* NULL: the payload is sent as it is */
	const char *language, *origin;
};
struct hook_response {
	int status; /* 0: no response, and `body` has the reason */
	int duration_ms;
	const char *headers; /* JSON object */
	const char *body;
	int64_t retry_after; /* seconds; at most 0 if the receiver named none */
};
/* Turns new audit events into messages. Returns 1 if more may be waiting. */
int await_hooks_read(struct metadb *db) MUST_CHECK;
/* Queues the heartbeats that are due. `problems` is from await_problem_list(). */
int await_hooks_heartbeat(struct metadb *db, const json_t *problems) MUST_CHECK;
int await_hooks_expire(struct metadb *db) MUST_CHECK;
/* Applies a new gateway.public_url, and pings the failing webhooks for problems. */
int await_hooks_check(struct metadb *db) MUST_CHECK;
/*
 * Claims a message. Returns 1, or 0 if none is due. With `soon`, considers only receivers that
 * responded quickly last time.
 */
int await_hook_claim(struct metadb *db, struct arena *a, bool soon,
		     struct hook_message *out) MUST_CHECK;
int await_hook_sent(struct metadb *db, int64_t message,
		    const struct hook_response *answer) MUST_CHECK;
