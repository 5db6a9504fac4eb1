/*
 * A connection to one peer on which calls are made: a DEALER socket and its calls in flight.
 *
 * ZeroMQ may lose messages, so a call has arrived for certain only when it is answered. When
 * the connection breaks, all calls on it end at once with ERR_PEER_GONE, and a new connection
 * is opened in the background. Addresses are numeric; names are not resolved. Loop thread only.
 */
#pragma once

#include "proto/wire/call.h"

struct link;

struct link_options {
	size_t max_frame;   /* of what the peer sends; larger ones cut the connection */
	int hwm;	    /* messages, each way */
	bool no_heartbeats; /* as in proto/async/zsock.h */
	void (*on_change)(void *arg,
			  bool up); /* may be NULL; also called inside link_open's loop turn */
	/* A reply came whose call has ended; may be NULL. */
	void (*on_late)(void *arg, const struct wire_reply *reply);
	void (*on_writable)(void *arg); /* a full pipe has room again; may be NULL */
	/* The key that the peer must have, as in proto/async/zsock.h; NULL: it wants no keys */
	const struct peer_key *(*server_key)(void *arg, unsigned attempt);
	void *arg;
};

/* Connect to "ADDR:PORT", and reconnect whenever the connection is lost. -EINVAL for an address
 * that is not numeric. */
int link_open(struct loop *l, struct buf_pool *pool, const char *address,
	      const struct link_options *o, struct link **out) MUST_CHECK;
/* Calls in flight end with ERR_PEER_GONE before this returns. */
void link_close(struct link *k);
bool link_up(const struct link *k);
bool link_revoked(const struct link *k); /* see zsock_revoked() */
const char *link_address(const struct link *k);

/*
 * Send a request (its id and deadline_ms are filled in here) and wait for the reply. On 0 the
 * references of the parts are taken over; on -EAGAIN (no connection, or its pipe is full)
 * nothing was sent and the parts stay with the caller.
 */
int link_call(struct link *k, struct call *c, struct wire_request *req,
	      struct buf *const *parts, unsigned count, int64_t timeout_ms,
	      call_done_fn *done) MUST_CHECK;
/* As call_continue(). */
void link_continue(struct link *k, struct call *c, call_done_fn *done);
void link_cancel(struct link *k, struct call *c);
