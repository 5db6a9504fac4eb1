/*
 * One request, as its handler sees it: route, parameters and rights are settled
 * (gateway/dispatch/dispatch.h has the order of the steps).
 *
 * All memory of a request is in rq->arena: handlers allocate there, register releases with
 * arena_defer() and need no clean-up code. Once the client is gone or the gateway's time to
 * drain is over, every wait returns -ECANCELED (or ERR_PEER_GONE from the functions below):
 * just return reply_failure(rq, rc, …).
 */
#pragma once

#include <stdint.h>

#include "gateway/http/head.h"
#include "gateway/http/stream.h"
#include "gateway/http/uri.h"
#include "gateway/net/client_net.h"
#include "gateway/request/route.h"
#include "proto/async/buf.h"
#include "proto/base/arena.h"
#include "proto/model/access.h"
#include "proto/model/name.h"

struct worker;
struct caller;
struct repository;
struct upload;
struct org_access;
struct auth_snapshot;
struct json_t;
struct presented_credential;

/* Which API a path belongs to: decides the format of error answers. */
enum api_kind {
	API_REGISTRY, /* /v2, /token: {"errors":[…]} */
	API_REST,     /* /api/v3, /api/graphql: {"message":…} */
	API_WEB,      /* the rest: text */
};

#define REQUEST_ID_MAX	33

#define CLIENT_NETS_MAX 2

/* Where a request came from. Limits and logs use this, and never the stream's peer. */
struct request_client {
	const char *address;	   /* numeric; that of a trusted proxy if it names no client */
	const char *other_address; /* if a proxy's header families disagree; otherwise NULL */
	const char *remote; /* ADDRESS:PORT for the audit log; behind a proxy, the port is 0 */
	struct client_net
		net[CLIENT_NETS_MAX]; /* of the two addresses, or twice of the only one */
	unsigned net_count;	   /* of distinct ones; 0 if a trusted proxy names no client */
	const char *scheme, *host; /* as a trusted proxy reports them, or NULL */
};

struct request {
	struct worker *worker;
	struct http_stream *stream;
	struct arena *arena;
	char id[REQUEST_ID_MAX]; /* in logs, in X-Request-Id, sent along to storage */
	int64_t started_us;	 /* clock_now_us() */

	const struct http_head *head;
	struct request_client client;
	enum api_kind api_kind;
	struct uri_query query;
	struct route_match match;
	bool dry_run;		     /* its path has the marker dry-run/ or effect/ */
	bool reports_effect;	     /* it was the latter */
	const char *base_url;	     /* the result of request_base_url(), once it was called */
	struct repository_name repo; /* with a {name} or a {package_name} in the pattern */

	bool in_sequence;     /* it is a step of gateway/dispatch/dry_run_sequence.c */
	bool inspects_config; /* it is such a step, or its route has READS_CONFIG */
	unsigned lent_scopes; /* that caller->scopes has only for that reason */

	/* Set for a pull through a mirror (gateway/remote/mirror.h). */
	struct {
		const char *name; /* as the client wrote it, if that differs from `repo` */
		const char *ns;	  /* the mirrored host, if the query named it */
		int64_t organization_id;
		bool anonymous; /* under a server name: credentials are ignored */
	} mirror;

	/* The credential of the Authorization header, once it was checked: a token that expires
	 * while its request runs does not end the request (gateway/auth/auth.h). */
	const struct presented_credential *presented;
	/* Filled by await_request_authorize() (gateway/auth/auth.c). */
	struct caller *caller;	 /* metadb/registry/lookups.h, in the arena; NULL: anonymous */
	const char *caller_name; /* for the access line; "" for anonymous */
	int64_t token_id;	 /* likewise; 0: none */
	const char *token_hint;	 /* likewise: how the token that was sent ends; "" for none */
	const char *subject; /* of the workload that has logged in with an issuer's token, or
				NULL */
	const char *login_error;	/* why such a login has failed, or NULL */
	struct permissions permissions; /* with NEED_PACKAGE */
	struct org_access *org; /* with NEED_ORG_…: gateway/auth/auth.h, in the arena */
	int64_t namespace_id;	/* with NEED_PACKAGE; 0: there is no such account */
	int64_t package_id;	/* with NEED_PACKAGE, when it exists; otherwise 0 */
	int64_t remote_id;	/* with NEED_PACKAGE: the namespace's cache; otherwise 0 */
	bool former_name;	/* `repo` is a former name of the package that is pulled */
	bool rate_counted;	/* by gateway/auth/rate_limit.c */
	bool from_probe;	/* the registry is testing itself (gateway/probe/README.md) */
	bool policy_audited;	/* a pull policy in audit mode would have refused it */
	int64_t scanner_id;	/* with NEED_SCANNER */
	/* With NEED_REPOSITORY, in the arena (metadb/accounts/repositories.h). Its `role` is
	 * limited by the caller's credential. */
	struct repository *repository;
	/* For a pull from a cache (gateway/remote/cache/cache.h). */
	struct {
		const char *name; /* of the package, after the cache's default_path */
		int64_t version;  /* of the remote */
		/* A private package has this name, and the caller may not read it. package_id
		 * and permissions are those of a name that is not stored. */
		bool hidden;
		bool may_read_private; /* the caller could read the package if private */
		bool read_only;	       /* the registry's mode */
	} cache;
	struct upload *upload; /* with right.session, in the arena; or NULL */
	/* The rights above come from a cache, and the statement of the change must check that
	 * they hold (gateway/auth/auth_cached.h). In the arena; NULL: they hold. */
	const struct auth_snapshot *cached_auth;
	/* What a pull asks for, to be looked up with the permissions. In the arena, or NULL. */
	struct content_lookup *content;
	/* The dispatcher sets this to await_auth_refresh(), which is above this layer. */
	int (*await_authorize)(struct request *rq);
	bool slow_body;		/* await_body_all() had to wait long for it */
	bool bypass_auth_cache; /* the next lookup asks PostgreSQL */
	struct json_t *said;	/* under /api/v3, once read: by await_api_json() */
	struct slice body;	/* from await_body_all(); kept if the request starts over */

	/* The answer; for reply.c and reply_error.c alone; auth_cached.c may put it aside. */
	struct {
		int status;	/* 0: none yet */
		bool streamed;	/* opened by reply_start(); otherwise sent after the handler */
		bool head_sent; /* given to the stream */
		bool none;	/* the client is gone */
		bool ended;	/* the body of unknown length: all was sent */
		bool aborted;	/* a server error cut the body off */
		bool excused;	/* see request_excuse() */
		int64_t length; /* of the body, REPLY_UNTIL_END */
		int64_t sent;
		const void *body; /* unless streamed */
		struct reply_field *fields;
		unsigned count, room;
		enum http_caching caching;
		const char *code; /* of an error answer; NULL: by the status */
		const char *why;  /* likewise the reason, for the access log; or NULL */
		const char *line; /* struct reply_head's `why` */
		/* The last message with a code, and the JSON of its code and parameters. */
		const char *message, *message_code, *message_params;
	} answer;
	/* An error that the client caused while its body was read; 0: none. */
	int fault;
};

static inline bool request_is(const struct request *rq, enum method m)
{
	return rq->head->method == m;
}

/*
 * The 503 of this request is no symptom of a fault (gateway/dispatch/symptoms.h): an
 * administrator has asked for it, clients have reached a limit, or a server that a user chose
 * has failed.
 */
static inline void request_excuse(struct request *rq)
{
	rq->answer.excused = true;
}

/* A header's value as a NUL-terminated string; NULL when it was not sent. Case is ignored. */
const char *request_header(struct request *rq, const char *name);
/* The last one of several lines: a proxy adds its own after those of its client. */
const char *request_last_header(struct request *rq, const char *name);
/* A path parameter by the word in the pattern's braces; asserts that the pattern has it. */
const char *request_param(const struct request *rq, const char *name);
/* The same, NULL when the pattern does not have it. */
const char *request_param_maybe(const struct request *rq, const char *name);
/* One that is an id; false when it is none. */
bool request_param_number(const struct request *rq, const char *name, int64_t *out);
/* A query parameter, decoded; NULL when it was not sent. */
const char *request_query(const struct request *rq, const char *name);
/*
 * "https://host[:port]" when the URL under which users reach us is known: from
 * gateway.public_url, or from a proxy of gateway.trusted_proxies (gateway/request/forwarded.h).
 * Otherwise "": URLs in answers are then relative, which no proxy can make wrong. Without a
 * last slash. Under a mirror's server name it is always "".
 */
const char *request_origin(struct request *rq);
/* The same where a URL must be absolute: otherwise made from the Host header. */
const char *request_base_url(struct request *rq);
/* The host that the client addressed, as a trusted proxy reports it or else from the Host
 * header. It is normalized (gateway/text/host.h), and "" if it is missing or invalid. */
const char *request_host(struct request *rq);
/* The normalized host of gateway.public_url, or "". */
const char *request_public_host(struct request *rq);
/* Is this normalized host one of the two above, or the Host header? */
bool request_is_own_host(struct request *rq, const char *host);
/* The repository as the client named it, for links and response bodies. */
const char *request_client_name(const struct request *rq);
/* The suffix that keeps a link's query within the request's mirror: "&ns=HOST", or "". */
const char *request_mirror_query(struct request *rq);
/* Sets rq->client from the connection, or from the headers of a trusted proxy. */
void request_identify_client(struct request *rq);
/* The source URL of a repository of the request's namespace that was given no other one,
 * normalised (proto/model/source_url.h); NULL when it is unknown. */
const char *request_own_source(struct request *rq);

/* Bytes the body will have; −1 when the client does not say (chunked). 0 without a body. */
int64_t request_body_length(const struct request *rq);

/*
 * Read the body, straight from the socket into `data`: > 0 bytes (what was there, up to
 * capacity), 0 at its end, or ERR_PEER_GONE, -ETIMEDOUT, ERR_SYNTAX, -ECANCELED: pass these to
 * reply_failure(), which knows that they are the client's.
 */
int64_t await_body_read(struct request *rq, void *data, size_t capacity) MUST_CHECK;
/*
 * Wait until there are bytes to read: 1, 0 at the end, or errors as above. Call it before
 * taking a buffer, so that slow clients do not hold memory while they think.
 */
int await_body_ready(struct request *rq) MUST_CHECK;
/*
 * The whole body in memory, charged to the buffer budget until the request ends: 0;
 * ERR_LIMIT when it has more than max bytes (answer 413); or errors as above.
 */
int await_body_all(struct request *rq, size_t max, struct slice *out) MUST_CHECK;
/*
 * Repeats the authorization if that body was slow, because a client could otherwise keep a
 * request open and complete it after a revocation. 0, or the status of an error response.
 */
int await_body_authorize(struct request *rq) MUST_CHECK;
