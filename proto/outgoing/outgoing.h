/*
 * The HTTP client for requests to other servers: libcurl's multi interface on the event loop.
 *
 *   struct outgoing_response *r;
 *   rc = await_outgoing(o, a, &(struct outgoing_request){.url = url}, &r);
 *   if (rc < 0) … r->failure, r->reason
 *   else … r->status, outgoing_header(r, …), then await_outgoing_read() or _body()
 *   outgoing_close(r);
 *
 * It speaks HTTP/1.1, keeps connections open for reuse, and never follows a redirect. It
 * applies gateway.outgoing_ca, gateway.outgoing_proxy and gateway.outgoing_no_proxy. Loop
 * thread only.
 *
 * Functions that wait return -ECANCELED in a canceled task. They return ERR_UNAVAILABLE for
 * every other failure of the transfer, and set the response's `failure` and `reason`.
 */
#pragma once

#include <stdint.h>

#include "proto/async/loop.h"
#include "proto/base/arena.h"
#include "proto/base/uri_escape.h"
#include "proto/http/timeouts.h"

#define OUTGOING_HEADERS_MAX (64 * 1024) /* bytes in a response's header section */
#define OUTGOING_URL_MAX     8192
/* A value of `networks` that disables the address guard, for URLs that an operator chose. */
#define OUTGOING_ANY_NETWORK "0.0.0.0/0,::/0"

struct outgoing;

enum outgoing_proxy {
	OUTGOING_PROXY_DEFAULT, /* gateway.outgoing_proxy, or else the environment's */
	OUTGOING_PROXY_TRUSTED, /* the same, but the environment's bypasses the guard */
	OUTGOING_PROXY_SETTING, /* gateway.outgoing_proxy only */
	OUTGOING_PROXY_NONE,
};

/* A streamed request body. */
struct outgoing_source {
	/*
	 * Runs in the caller's task and lends the next bytes, which must stay valid until the
	 * next call or until await_outgoing() returns. Returns 0, or an error code that
	 * await_outgoing() passes on. It is not called again after `length` bytes.
	 */
	int (*await_next)(void *arg, struct slice *piece);
	void *arg;
	uint64_t length;
};

/* Zero selects the default of each member. It is read only until await_outgoing() returns. */
struct outgoing_request {
	const char *method; /* default: GET */
	const char *url;    /* http or https */
	/* "Name: value" lines, ending with NULL. Control characters are rejected. */
	const char *const *headers;
	const char *user, *password; /* Basic authentication, or the AWS key ID and secret */
	const char *aws_sigv4;	     /* CURLOPT_AWS_SIGV4, such as "aws:amz:us-east-1:ecr" */
	struct slice body;
	struct outgoing_source source; /* replaces `body` */
	bool decompress;	       /* accept and decode Content-Encoding */

	/* The private networks that the request may connect to, as a validated setting lists
	 * them. Public addresses are always allowed. */
	const char *networks;
	const char *networks_setting; /* the setting's key, which a refusal mentions */
	bool networks_only; /* refuse public addresses too; needs `networks_setting` */
	/* Space-separated addresses that count as private. If this is set, even to "", so do
	 * all addresses of this machine. */
	const char *own_addresses;
	enum outgoing_proxy proxy;
	const char *ca_file;  /* replaces gateway.outgoing_ca */
	const char *extra_ca; /* PEM text with more CAs, not for the proxy; may be "" */
	bool skip_verify;     /* accept any certificate */

	int64_t connect_ms; /* default: CONNECT_TIMEOUT_MS */
	int64_t idle_ms;    /* longest wait without a byte in either direction; default: 30 s */
	int64_t total_ms;   /* until the end of the response body; default: unlimited */
	/* Finish even if the task is canceled. Needs total_ms. */
	bool uninterruptible;
	/* Do not keep the connection: while idle, it would occupy a single-threaded server. */
	bool close_connection;
	/* Only requests with the same name share connections, TLS sessions and DNS results. */
	const char *pool_name;
};

enum outgoing_failure {
	OUTGOING_OK,
	OUTGOING_INVALID,     /* the URL or a header cannot be sent */
	OUTGOING_REFUSED,     /* by the address guard; see `refused` */
	OUTGOING_UNREACHABLE, /* DNS, the connection or the proxy failed */
	OUTGOING_TIMEOUT,
	OUTGOING_TLS,	    /* the handshake, the certificate or the CA file */
	OUTGOING_BROKEN,    /* the response is truncated or malformed */
	OUTGOING_TOO_LARGE, /* the headers, or the body in await_outgoing_body() */
	OUTGOING_ABORTED,   /* the task was canceled, or the source failed */
};

struct outgoing_response {
	int status;	/* 0 until the headers have arrived */
	int64_t length; /* Content-Length, or -1 */
	enum outgoing_failure failure;
	/* Printable ASCII without the URL or any credential; "" unless the transfer failed. */
	const char *reason;
	const char *refused; /* the address that the guard refused, or NULL */
	bool lacks_alt_name; /* the server's certificate has no subjectAltName */
};

/* Opens no connection and starts no timer until the first request. */
struct outgoing *outgoing_new(struct loop *l);
/* Cancels the transfers that are still open. NULL is allowed. */
void outgoing_free(struct outgoing *o);

/*
 * Sends the request and returns 0 when the response headers have arrived, whatever the status.
 * *out is always set. It lives in the arena, and freeing the arena closes it. If `o` is NULL,
 * as in a worker that is stopping, it returns -ECANCELED.
 */
int await_outgoing(struct outgoing *o, struct arena *a, const struct outgoing_request *request,
		   struct outgoing_response **out) MUST_CHECK;
/*
 * Ends the transfer. The connection is reused only if the body had arrived completely. The
 * response's members and headers stay valid. Closing twice, or closing NULL, is allowed.
 */
void outgoing_close(struct outgoing_response *r);

/* The value of the first header with this name, in any letter case, or NULL. */
const char *outgoing_header(const struct outgoing_response *r, const char *name);
/* Iterates over all headers: returns false if `index` is past the last one. */
bool outgoing_header_at(const struct outgoing_response *r, size_t index, const char **name,
			const char **value);

/*
 * The body as a stream. With the response as `arg`, these two are the functions of a struct
 * upload_source. While the caller does not read, the transfer pauses and holds at most 256 KiB.
 * Bytes that arrived before a failure are delivered first. Any one task at a time may read.
 */
/* Waits for data: 1, 0 at the end, or an error. Sets *remaining if the length is known. */
int await_outgoing_ready(void *response, uint64_t *remaining) MUST_CHECK;
/* Waits only if no byte has arrived. Returns the count, 0 at the end, or an error. */
int64_t await_outgoing_read(void *response, void *data, size_t capacity) MUST_CHECK;

/*
 * Reads the rest of the body into the response's arena, followed by a NUL, and closes the
 * response. ERR_LIMIT: it has more than `max` bytes. After an error *out has the bytes that
 * were read, at most `max`.
 */
int await_outgoing_body(struct outgoing_response *r, size_t max, struct slice *out) MUST_CHECK;

/* Why the text cannot serve as CA certificates, or NULL if it can. */
const char *outgoing_ca_problem(const char *pem);

/* URLs and header values. These are pure functions. */

struct outgoing_url {
	bool https;
	const char *host; /* lowercase; an IPv6 address is in brackets */
	unsigned port;
	bool has_credentials, has_fragment;
};

/* Returns false unless `url` is an absolute http or https URL with an ASCII host. */
bool outgoing_url_parse(struct arena *a, const char *url, struct outgoing_url *out) MUST_CHECK;
/* Whether both URLs are valid and have the same scheme, host and port. */
bool outgoing_same_origin(const char *one, const char *other);
/*
 * Resolves a Location or Link target (NULL if the header is missing) against the request's URL.
 * Returns NULL and sets *why if it is invalid, has credentials, or leads from https to http.
 */
const char *outgoing_url_resolve(struct arena *a, const char *base, const char *location,
				 const char **why);
/* Retry-After (a delay or a date) in seconds from now. -1: it is missing or invalid. */
int64_t outgoing_retry_after(const struct outgoing_response *r);
