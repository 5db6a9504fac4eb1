/* The interfaces between the files of the outgoing HTTP client. */
#pragma once

#include <curl/curl.h>
#include <openssl/types.h>

#include "proto/async/task.h"
#include "proto/base/address.h"
#include "proto/base/cidr.h"
#include "proto/outgoing/outgoing.h"

#define GUARD_HOSTS_MAX 8

/* The addresses that the connections of one pool may go to. */
struct guard {
	struct cidr_list allowed, private;
	char *own; /* see own_addresses in struct outgoing_request */
	bool disabled, networks_only;
	/* Host names that recently passed the check for proxied requests. */
	struct {
		char name[256];
		int64_t expires_ms;
	} passed[GUARD_HOSTS_MAX];
	unsigned next_passed;
};

/* Connections that were opened under the same guard and TLS trust, and may thus be shared. */
struct pool {
	struct outgoing *outgoing;
	char *key;
	struct guard guard;
	CURLM *multi;
	struct timer curl_timer, expiry;
	LIST_HEAD(, transfer) transfers;
	LIST_HEAD(, pool_socket) sockets;
	LIST_ENTRY(pool) link;
};

struct outgoing {
	struct loop *loop;
	LIST_HEAD(, pool) pools;
	struct trust *trusts;
};

struct header {
	const char *name, *value;
};

/* A request and its response. It lives in the caller's arena. */
struct transfer {
	struct outgoing_response response; /* must be first */
	struct arena *arena;
	struct pool *pool; /* NULL after the transfer has ended */
	LIST_ENTRY(transfer) link;
	struct pool_socket *socket;
	CURL *curl;
	struct curl_slist *request_headers;
	X509_STORE *store;
	X509_STORE *proxy_store; /* for an HTTPS proxy, otherwise NULL */
	const char *proxy;	 /* its URL without credentials, or NULL */
	const char *networks_setting;
	bool decompress, uninterruptible;
	int64_t idle_ms;
	struct waiter *waiter;

	struct slice piece; /* the unsent part of what the source lent */
	bool needs_piece, source_closed;

	struct header *headers;
	size_t header_count, header_bytes;

	/* Body bytes go into the reader's buffer, and into `overflow` if there is no space. */
	char *buffer;
	size_t buffer_space;
	char *overflow;
	size_t overflow_start, overflow_end, overflow_size;
	bool paused; /* by CURL_WRITEFUNC_PAUSE */
	int result;  /* of reads after the last byte: 0, ERR_UNAVAILABLE or -ECANCELED */
	uint64_t received, delivered, delivered_at_wait;

	char refused[ADDRESS_HOST_MAX];
	bool address_allowed; /* the guard let libcurl connect to at least one address */
	char error[CURL_ERROR_SIZE];
};

/* pool.c */
/* Adds the transfer to the pool for its request's guard and trust. ERR_SYNTAX: `networks`. */
int pool_join(struct outgoing *o, struct transfer *t, const struct outgoing_request *request,
	      unsigned trust_version) MUST_CHECK;
void pool_start(struct transfer *t);
void pool_leave(struct transfer *t);
/* Lets libcurl read the transfer's socket once, without waiting. The transfer may end. */
void pool_receive(struct transfer *t);
/* Watches the transfer's socket again after back-pressure. */
void pool_resume(struct transfer *t);

/* request.c */
/* Records libcurl's result and ends the transfer. */
void transfer_finish(struct transfer *t, CURLcode code);

/* response.c */
/* Records the first failure, ends the transfer and returns ERR_UNAVAILABLE. */
int transfer_fail(struct transfer *t, enum outgoing_failure failure, const char *format, ...)
	PRINTF_LIKE(3, 4);
/* The same for a cancellation; returns -ECANCELED. */
int transfer_cancel(struct transfer *t);
/* Releases the connection and wakes the task. Unread bytes stay available. */
void transfer_end(struct transfer *t);
void transfer_wake(struct transfer *t);
/* Waits for transfer_wake(). A timeout or cancellation ends the transfer. */
int await_transfer(struct transfer *t) MUST_CHECK;
size_t transfer_on_body(char *data, size_t size, size_t count, void *transfer);

/* headers.c */
size_t transfer_on_header(char *data, size_t size, size_t count, void *transfer);

/* guard.c */
int guard_init(struct guard *g, const char *networks, const char *own) MUST_CHECK;
bool guard_allows(const struct guard *g, const char *address);
/* CURLOPT_OPENSOCKETFUNCTION for direct connections. */
curl_socket_t guard_open_socket(void *transfer, curlsocktype purpose, struct curl_sockaddr *to);
/* Checks the host of a proxied request: 0, -ECANCELED, or ERR_DENIED with t->refused set. */
int await_guard_host(struct transfer *t, const char *host, int64_t timeout_ms) MUST_CHECK;

/* proxy.c */
/* Whether a no_proxy list covers the host, which has no brackets. */
bool proxy_excluded(const char *list, const char *host);
/* The URL of the proxy for a request, or NULL for a direct connection. */
const char *proxy_select(enum outgoing_proxy mode, bool https, const char *host);
/* Whether the connection to a proxy, which may be NULL, uses TLS. */
bool proxy_uses_tls(const char *proxy);

/* trust.c */
/*
 * Makes the transfer trust the CAs in a PEM file (the system's if `path` is ""), and those in
 * the text `extra`, which may be NULL and does not apply to the proxy. Returns a positive
 * number that identifies this set of CAs, or an error and *why.
 */
int trust_apply(struct outgoing *o, struct transfer *t, const char *path, const char *extra,
		const char **why) MUST_CHECK;
/* Call it only from a callback of libcurl, while the transfer has its connection. */
bool trust_lacks_alt_name(const struct transfer *t);
void trust_free_all(struct outgoing *o);
