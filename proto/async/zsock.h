/*
 * A ZeroMQ socket on the event loop. Only zsock.c includes zmq.h.
 *
 * A message has an optional peer id (on a ROUTER), one header frame and 0…ZMSG_PARTS payload
 * frames. Payload is in bufs both ways and never copied. ZeroMQ may lose messages here: success
 * of zsock_send() means queued, not delivered. Sending never blocks. Loop thread only, except
 * for the release of sent bufs.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "proto/async/buf.h"
#include "proto/async/loop.h"
#include "proto/base/address.h"
#include "proto/base/peer_key.h"

#define ZMSG_PARTS    16
#define ZMSG_HEAD_MAX ((size_t)256 * 1024)
#define ZPEER_MAX     32

/* Identity that a ROUTER gave to a connection; valid while that connection lives. */
struct zpeer {
	uint8_t len;
	unsigned char id[ZPEER_MAX];
};

struct zmsg {
	struct zpeer peer;   /* ROUTER: from whom, to whom; DEALER: len 0 */
	struct peer_key key; /* ROUTER: which the sender has proved to have */
	const void *head;
	size_t head_len;
	struct buf *part[ZMSG_PARTS];
	unsigned parts;
};

struct zsock;

struct zsock_handler {
	/* A whole message. The callee takes over msg->part[…] references; head lives during the
	 * call. Messages with a wrong shape (too many or too large frames) are dropped before.
	 */
	void (*on_message)(void *arg, struct zmsg *msg);
	/* DEALER: connected (true) or lost (false). ROUTER: NULL. */
	void (*on_link)(void *arg, bool up);
	/* A send failed with -EAGAIN before and may work now. May be NULL. */
	void (*on_writable)(void *arg);
	/*
	 * DEALER: the key that the other side must have; if it has another one, that for the
	 * next attempt is tried. The function is NULL when the other side wants no keys.
	 */
	const struct peer_key *(*server_key)(void *arg, unsigned attempt);
};

struct zsock_options {
	int send_hwm; /* messages */
	int recv_hwm;
	size_t max_frame;   /* larger frames cut the connection */
	bool keyed;	    /* ROUTER: only for clients with a key (proto/async/zkeys.h) */
	bool no_heartbeats; /* the client sends its own pings, and TCP detects a lost host */
	/* Authentication without encryption; see zkeys_admit_tokens(). */
	bool needs_token;	    /* ROUTER */
	const unsigned char *token; /* DEALER: PEER_TOKEN_BYTES, or NULL */
};

/* Call it once in a process, before the first socket and after any fork. */
void zsock_setup(int io_threads);
/* Call it after the last socket is closed. Waits until ZeroMQ has released all frames. */
void zsock_teardown(void);

/* Listen on "ADDR:PORT" (port 0: any). The address really bound is zsock_endpoint(). */
int zsock_router(struct loop *l, struct buf_pool *pool, const char *address,
		 const struct zsock_options *o, const struct zsock_handler *h, void *arg,
		 struct zsock **out) MUST_CHECK;
/* Also listen there, for clients without keys. `bound` is the address really bound. */
int zsock_router_add_open(struct zsock *z, const char *address,
			  char bound[ADDRESS_TEXT_MAX]) MUST_CHECK;
/* Connect to "ADDR:PORT" and keep reconnecting; queues nothing without a connection. */
int zsock_dealer(struct loop *l, struct buf_pool *pool, const char *address,
		 const struct zsock_options *o, const struct zsock_handler *h, void *arg,
		 struct zsock **out) MUST_CHECK;
void zsock_close(struct zsock *z);
const char *zsock_endpoint(const struct zsock *z); /* "ADDR:PORT" */
uint16_t zsock_port(const struct zsock *z);
bool zsock_up(const struct zsock *z); /* DEALER: connected */
/* DEALER: the server has rejected this process's key as revoked. */
bool zsock_revoked(const struct zsock *z);

/*
 * Queue a message: 0; -EAGAIN when the pipe is full or (DEALER) not connected; ERR_PEER_GONE
 * when a ROUTER does not know the peer. On success the references of the parts are taken over,
 * on failure they stay with the caller.
 */
int zsock_send(struct zsock *z, const struct zmsg *msg) MUST_CHECK;

/* Stop and resume reading (back-pressure): messages stay in ZeroMQ's bounded queue. */
void zsock_pause(struct zsock *z);
void zsock_resume(struct zsock *z);
