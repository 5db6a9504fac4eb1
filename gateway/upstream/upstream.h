/*
 * The client for other registries (OCI distribution-spec). It handles challenges, tokens,
 * redirects, rate limits and transfer slots, and keeps the remote's status up to date. It needs
 * a task and an arena, but no client request.
 *
 *   struct upstream_response *r;
 *   rc = await_upstream(worker, arena, &(struct upstream_request){
 *           .remote = remote, .name = "alpine", .path = "manifests/3",
 *           .accept = UPSTREAM_ACCEPT_MANIFESTS}, &r);
 *   if (rc == 0 && r->status == 200)
 *           rc = await_upstream_read_all(r, max, &body);
 *   upstream_close(r);
 *   if (rc == ERR_UPSTREAM)
 *           return reply_upstream_state(rq, r->state, r->retry_after, r->message);
 *
 * The functions return ERR_UPSTREAM with the reason in the response, or -ECANCELED. A response
 * belongs to the task that requested it. It holds a connection and a transfer slot until its
 * body has been read, upstream_close() is called, or the arena is freed.
 */
#pragma once

#include "gateway/http/head.h"
#include "metadb/remotes/remotes.h"
#include "proto/model/digest.h"

struct request;
struct worker;

#define UPSTREAM_ACCEPT_MANIFESTS                                     \
	"application/vnd.oci.image.index.v1+json, "                   \
	"application/vnd.oci.image.manifest.v1+json, "                \
	"application/vnd.docker.distribution.manifest.list.v2+json, " \
	"application/vnd.docker.distribution.manifest.v2+json"

#define UPSTREAM_DOCKER_HUB "https://docker.io"

enum upstream_action { UPSTREAM_PULL = 1, UPSTREAM_PUSH = 2, UPSTREAM_DELETE = 4 };

struct upstream_request {
	const struct remote *remote; /* must live as long as the response is open */
	enum method method;	     /* 0: GET */
	/* The package's name here, without the account. NULL: `path` is below /v2/ itself. */
	const char *name;
	const char
		*path; /* below /v2/NAME/, with its query: "blobs/sha256:…", "_catalog?n=100" */
	/* Replaces `path`: from upstream_location() or upstream_next_page(). Set `name` too. */
	const char *url;
	unsigned actions;			   /* of the token; 0: UPSTREAM_PULL */
	const char *accept, *range, *content_type; /* header values, or NULL */
	const char *content_range;
	const char *mount_from; /* another package, from which the token must allow a pull */

	struct slice body;
	/*
	 * A streamed body of body_size bytes, in place of `body`. The function returns 1 with
	 * the next piece, which is valid until the next call, 0 at the end, or an error code,
	 * which await_upstream() returns. The body is sent once, so a 401 is not retried.
	 */
	int (*await_body)(void *arg, struct slice *piece);
	void *body_arg;
	int64_t body_size;

	bool anonymous;	   /* do not use the remote's login */
	bool job;	   /* no client waits for it: it uses the slots of background jobs */
	bool small;	   /* a blob of at most a few MiB, which must not queue behind layers */
	bool ignore_pause; /* for callers that retry and back off themselves */
	bool retry;	   /* it repeats a failed request, and does not count toward a pause */
	/* There is no stored copy to serve instead, so it may test whether a pause can end. */
	bool may_probe;
};

struct upstream_response {
	int status;	/* 0: no response arrived from the registry */
	int64_t length; /* Content-Length, also after HEAD; -1: unknown */
	/* After ERR_UPSTREAM: the class of the failure. Otherwise REMOTE_OK. */
	enum remote_state state;
	/*
	 * Set after ERR_UPSTREAM and for every status from 400 on; in the arena. It names the
	 * upstream host, and contains no secret, query string or control character.
	 */
	const char *message;
	int retry_after; /* seconds; set after ERR_UPSTREAM */
	/* The login was not sent or was rejected, so a 401, 403 or 404 may hide private
	 * content. */
	bool anonymous;
	bool from_registry; /* the error's body has the protocol's format, unlike a proxy's */
	/* The login was not sent because the token service is on this other origin; or NULL. */
	const char *token_service;
};

/*
 * Sends the request and waits for the response's headers. *out is always set, in the arena.
 *
 * 0: upstream responded with 2xx, or with a 4xx other than 429, whose body is already consumed.
 * A token service's refusal appears as 401 or 403. ERR_UPSTREAM: upstream is unreachable,
 * responded with 5xx or 429, or has an address that is not allowed; the remote is inactive,
 * disabled or paused; or no transfer slot became free. A 429 and a transient failure of a read
 * are retried first, for up to 5 seconds.
 */
int await_upstream(struct worker *w, struct arena *a, const struct upstream_request *request,
		   struct upstream_response **out) MUST_CHECK;

/* A response header, in the arena, or NULL. It is untrusted text.
 */
const char *upstream_header(struct upstream_response *r, const char *name);
/* Parses Docker-Content-Digest, of the registry's redirect if the final response has none. */
bool upstream_digest(struct upstream_response *r, struct digest *out);
/* The absolute URL of Location; NULL if invalid. */
const char *upstream_location(struct upstream_response *r);
/* The absolute URL of the Link header with rel="next", or NULL. */
const char *upstream_next_page(struct upstream_response *r);

/*
 * The body as a stream: (struct upload_source){await_upstream_ready, await_upstream_read, r}.
 * A truncated body and 30 s of silence are ERR_UPSTREAM.
 */
int await_upstream_ready(void *response, uint64_t *remaining) MUST_CHECK;
int64_t await_upstream_read(void *response, void *data, size_t capacity) MUST_CHECK;
/* The whole body in the arena, followed by a NUL. More than `max` bytes are ERR_UPSTREAM. */
int await_upstream_read_all(struct upstream_response *r, size_t max,
			    struct slice *out) MUST_CHECK;

/* Releases the connection and the slot. The fields of *r stay valid. It accepts NULL and
 * repeats. */
void upstream_close(struct upstream_response *r);

/*
 * Marks a response that the caller cannot use as failed, closes it, and returns ERR_UPSTREAM.
 * The message is the host followed by the text: "sent a manifest with the wrong digest". With a
 * NULL format, it keeps the message of a 4xx response, or reports the unexpected status.
 */
int upstream_reject(struct upstream_response *r, const char *fmt, ...) PRINTF_LIKE(2, 3);

/* 429 TOOMANYREQUESTS for REMOTE_LIMITED, otherwise 503 UNAVAILABLE; both with Retry-After. */
int reply_upstream_state(struct request *rq, enum remote_state state, int retry_after,
			 const char *message);

/* The host of the remote's URL, with its port, for messages. */
const char *upstream_host(struct arena *a, const struct remote *remote);
const char *upstream_url_host(struct arena *a, const char *url);
/* The origin that serves the remote's /v2/. */
const char *upstream_origin(struct arena *a, const struct remote *remote);
/* The repository that corresponds to a package here: PATH/NAME. With "" it returns "PATH/" or
 * "". */
const char *upstream_repository(struct arena *a, const struct remote *remote, const char *name);

struct upstream_test {
	bool ok;
	enum remote_state state;
	const char *message; /* or NULL */
	const char *digest;  /* of the tag, or NULL */
};

/*
 * Checks the login and, unless `name` is NULL, resolves `tag` in that package. It ignores a
 * pause and cached tokens, and records the result as the remote's status. Returns 0 or
 * -ECANCELED.
 */
int await_upstream_test(struct worker *w, struct arena *a, const struct remote *remote,
			const char *name, const char *tag,
			struct upstream_test *out) MUST_CHECK;

/*
 * A new, negative ID for testing a remote that is not stored. Such a draft records no status,
 * and its tokens are forgotten after each call, so that drafts cannot displace those of others.
 */
int64_t upstream_draft_id(void);

/* A remote's `url` or `token_url`, and the defaults that follow from it. */
struct upstream_url {
	const char *url;	  /* lowercase host, no default port, no trailing slash */
	const char *origin;	  /* scheme://host[:port] */
	const char *host;	  /* without port and brackets */
	const char *path;	  /* without the outer slashes; may be "" */
	bool http;		  /* not https */
	const char *token_url;	  /* the default for Docker Hub, otherwise NULL */
	const char *default_path; /* likewise */
	const char *aws_region;	  /* for a host of Amazon ECR, otherwise NULL */
	const char *aws_api;	  /* likewise, the regional endpoint of ECR's API */
};

/*
 * Validates and normalizes a URL. Returns NULL, or what is wrong as a phrase that follows the
 * field's name: "must start with https://". It does not resolve the host.
 */
const char *upstream_url_parse(struct arena *a, const char *text, struct upstream_url *out);

/*
 * Rejects a remote's `url` whose path begins with /v2, which could be the API's root or a
 * namespace. The namespace v2 is written /v2/v2. Returns NULL or a phrase, as above.
 */
const char *upstream_url_check_namespace(struct arena *a, const struct upstream_url *url);

/*
 * Validates a remote's `api_prefix`. *out has a leading slash and no trailing one, and is NULL
 * for the root. Returns NULL or a phrase, as above.
 */
const char *upstream_prefix_parse(struct arena *a, const char *text, const char **out);

/* Frees the worker's tokens and state. No response may be open. */
void upstream_shutdown(void);
