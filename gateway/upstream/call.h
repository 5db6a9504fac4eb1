/* Private to gateway/upstream: the state of one request, and what a worker knows about a
 * remote. */
#pragma once

#include "gateway/upstream/slots.h"
#include "gateway/upstream/upstream.h"
#include "proto/http/headers.h"
#include "proto/model/name.h"
#include "proto/outgoing/outgoing.h"

#define MESSAGE_MAX	500
#define AUTH_TIMEOUT_MS 30000 /* for a whole request that only serves to authenticate */
#define RATE_LIMITS_MAX 32

/* A kind of request that has recently received 429. */
struct rate_limit {
	char key[2 * REPOSITORY_MAX + 16];
	int64_t until_ms;      /* the end of its pause; 0: the entry is free */
	unsigned pauses;       /* since the last success */
	unsigned repositories; /* in the entry for all repositories: how many were limited */
};

/* One version of one remote, in this worker. */
struct remote_session {
	int64_t id, version;
	unsigned users;

	/* The registry's last challenge. */
	enum auth_scheme scheme;
	char realm[CHALLENGE_VALUE_MAX + 1], service[CHALLENGE_VALUE_MAX + 1];
	/* A rejected password is not sent again before this time, to avoid an account lockout.
	 */
	int64_t login_retry_ms;
	char login_problem[MESSAGE_MAX + 1];

	/* The newer of the remote's row and this worker's last report. */
	struct remote_status status;
	char message[MESSAGE_MAX + 1];
	int64_t status_us, next_report_ms;

	/* Failures since the last success. */
	unsigned failures, repository_failures, pauses;
	char failing_repository[2 * REPOSITORY_MAX + 2];
	int64_t repository_paused_until;
	int64_t next_probe_ms; /* during a pause; INT64_MAX while a probe is running */
	struct rate_limit limits[RATE_LIMITS_MAX];

	TAILQ_ENTRY(remote_session) link;
};

/* What a failure reveals about the registry. */
enum failure_scope {
	FAILURE_NONE, /* nothing new: the request was not sent, or shared another's failure */
	FAILURE_REPOSITORY,
	FAILURE_REMOTE,
};

struct call {
	struct upstream_response response; /* first, because the caller gets a pointer to it */
	struct worker *worker;
	struct arena *arena;
	struct upstream_request request;
	const struct remote *remote;
	struct remote_session *session;
	struct slot slot;
	const char *origin;	/* of the registry */
	const char *repository; /* "" for requests below /v2/ itself */
	bool blob;		/* the request reads or uploads a blob */
	bool test;		/* use no cached credential, and always report the status */
	bool probe;		/* it was let through a pause */
	int64_t started_us;

	/* The last HTTP exchange. */
	struct outgoing_response *http;
	const char *url;
	bool foreign;	    /* it left the origin that the credential is for */
	bool foreign_realm; /* it goes to the token service that a redirect's target named */
	bool secret_body;   /* its body has the password, so it follows no redirect */
	const char *digest;
	enum failure_scope failure;
	int body_result; /* what reading returns after the response was closed */

	struct challenge challenge;
	const char *asked_scope;   /* of a challenge that the usual scope did not satisfy */
	bool login;		   /* the request uses the remote's login */
	const char *login_problem; /* why it stopped doing so, or NULL */
	const char *token_service; /* as in the response */
	const char *password, *basic;
	const char *authorization; /* the header's value for the registry, or NULL */
	bool cached; /* `authorization` is older than the call, so it may have expired */
};

/* backoff.c */

/* The length of a pause that follows `earlier` others: 1, 2, 4 seconds and so on. */
int backoff_seconds(unsigned earlier, int max);
/* Whether the remote has a login that the caller chose not to use. */
bool call_avoids_login(const struct call *c);
/* The seconds for which this worker pauses such a call after a 429, or 0. */
int call_limit_remaining(const struct call *c);
/* call_fail() for a 429. */
int call_fail_limited(struct call *c, const char *message);
/* Starts the pause after a 429. Returns whether all workers must pause the whole remote. */
bool call_record_limit(const struct call *c);
/* After a success, the next pause is short again. A test also ends the current ones. */
void call_clear_limits(const struct call *c);
/* The milliseconds after which to repeat the call, or -1 if its result is final. */
int64_t call_retry_delay(const struct call *c, unsigned retries, int64_t waited_ms);

/* exchange.c */

/*
 * Sends a request and follows its redirects. `authorization` (or NULL) is sent only while they
 * stay within `origin`. Returns 0 for 2xx and for 4xx except 429, like await_upstream().
 */
int await_exchange(struct call *c, struct outgoing_request request, const char *origin,
		   const char *authorization) MUST_CHECK;
/* The same for GET /v2/. */
int await_registry_ping(struct call *c, const char *authorization) MUST_CHECK;
/*
 * Fails the call if its response may be a front end's page and /v2/ does not respond as a
 * registry either. Real registries also send errors without JSON, so those alone prove nothing.
 */
int await_confirm_registry(struct call *c) MUST_CHECK;
/* outgoing_url_resolve() for a URL that the registry has sent. */
const char *call_resolve(const struct call *c, const char *base, const char *location,
			 const char **why);
/* Returns a message that starts with the host of the last exchange, made safe for display. */
const char *call_message(struct call *c, const char *fmt, ...) PRINTF_LIKE(2, 3);
/* Records a failure in the response, and returns ERR_UPSTREAM. */
int call_fail(struct call *c, enum remote_state state, enum failure_scope scope,
	      const char *message);
/* The same for an error code of proto/outgoing. It passes other codes through. */
int call_fail_transfer(struct call *c, int rc);

/* credentials.c */

/*
 * Sets c->authorization for c->challenge. If the login is rejected, the call becomes anonymous.
 * ERR_DENIED: the token service refused, and the response has the status and the message.
 */
int await_call_authorize(struct call *c) MUST_CHECK;
/* After the registry refused c->authorization: 1 if another attempt may succeed, 0, or an
 * error. */
int await_call_reauthorize(struct call *c) MUST_CHECK;
/* Reads the challenge of a 401 response and remembers it. Returns whether it has changed. */
bool call_learn_challenge(struct call *c);
/*
 * Repeats a request that a redirect has led to another registry's 401, with an anonymous token
 * of that registry. Returns ERR_UPSTREAM and keeps the response if it offers no token.
 */
int await_redirect_challenge(struct call *c, struct outgoing_request request) MUST_CHECK;

/* token_cache.c */

/* Requests a credential. It returns the Authorization value, and its lifetime in seconds. */
typedef int credential_fn(struct call *c, const char **value, int64_t *lifetime);

/* Returns the remote's credential for `key`. Concurrent misses share one call of the function.
 */
int await_cached_credential(struct call *c, const char *key, credential_fn *await_fetch,
			    const char **value) MUST_CHECK;
void token_cache_forget(const struct call *c, const char *value);
void token_cache_forget_remote(int64_t remote_id);
void token_cache_clear(void);

/* session.c */

struct remote_session *session_acquire(const struct remote *remote);
void call_release_session(struct call *c);
/* Returns ERR_UPSTREAM if the remote is disabled, or paused for this kind of request. */
int call_check_pause(struct call *c) MUST_CHECK;
/* Updates the remote's status with the call's outcome, and starts a pause if one is due. */
void await_report_outcome(struct call *c);

/* upstream.c */

/* await_upstream(), for a call that may be a test. */
int await_call(struct worker *w, struct arena *a, const struct upstream_request *request,
	       bool test, struct call **out) MUST_CHECK;
