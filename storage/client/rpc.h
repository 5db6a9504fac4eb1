/*
 * One request to one node, with flow control.
 *
 * ZeroMQ's own limits count messages and not bytes. So each node has lanes, one for each kind
 * of request, with a limit of bytes in flight; a request waits in its lane's queue until it
 * fits. A PUT of more than WIRE_INLINE_MAX bytes first reserves memory at the daemon and then
 * sends; it occupies its lane during both. An RPC ends once: with the reply, with an error of
 * proto/wire/call.h, with ERR_PEER_GONE when the node goes down, or silently by rpc_cancel().
 */
#pragma once

#include "proto/wire/link.h"

struct node;
struct rpc;

enum lane_kind { LANE_CONTROL, LANE_SMALL, LANE_CHUNK, LANE_PIECE, LANES };

#define LANE_SMALL_BYTES ((size_t)1 << 20)
#define LANE_CHUNK_BYTES ((size_t)16 << 20)
#define LANE_PIECE_BYTES ((size_t)4 << 20)
#define LANE_RPCS	 64
/* Twice the requests that all lanes can have in flight, so that ZeroMQ's own limit is never
 * reached: a ROUTER would drop replies then. */
#define NODE_HWM (2 * LANES * LANE_RPCS)

struct lane {
	size_t limit; /* bytes in flight; SIZE_MAX: no limit */
	size_t used;
	unsigned rpcs; /* in flight, at most LANE_RPCS */
	TAILQ_HEAD(, rpc) queue;
};

enum rpc_state { RPC_IDLE, RPC_QUEUED, RPC_RESERVING, RPC_SENT };

/* Like call_done_fn: reply and msg are set when rc is 0. The RPC is idle again and may be
 * reused. */
typedef void rpc_done_fn(struct rpc *a, int rc, const struct wire_reply *reply,
			 struct zmsg *msg);

/* Embedded in its owner; zeroed is idle. */
struct rpc {
	struct call call;
	struct node *node;
	enum rpc_state state;
	enum lane_kind lane;
	size_t bytes;
	int64_t deadline_ms;
	int64_t sent_us;
	struct wire_request req;
	bool verified; /* of a GET: the daemon is to verify the bytes before it sends them */
	bool streamed; /* it went over the link for reads, where nobody has */
	struct buf *const *parts;
	unsigned count;
	rpc_done_fn *done;
	TAILQ_ENTRY(rpc) queue; /* in its lane, while RPC_QUEUED */
	TAILQ_ENTRY(rpc) link;	/* of its node, while not idle */
};

/*
 * Send a->req to the node. `parts` must live until the RPC ends; references are taken when it
 * is sent. While the request is queued, its owner must watch the deadline; the daemon gets the
 * remaining time. ERR_PEER_GONE when the node is down: nothing was started. done is never
 * called inside.
 */
int rpc_start(struct rpc *a, struct node *n, struct buf *const *parts, unsigned count,
	      int64_t deadline_ms, rpc_done_fn *done) MUST_CHECK;
void rpc_cancel(struct rpc *a);
/* Nothing of its payload was sent yet. */
bool rpc_unsent(const struct rpc *a);

/* For the node: send what is queued; fail all requests. */
void rpc_pump(struct node *n);
void rpc_fail_all(struct node *n, int rc);
/* Before a reconnection: queues the requests in flight again, without their reservations. */
void rpc_requeue_all(struct node *n);
/* The write link has broken: ends its PUTs with -ECONNRESET. */
void rpc_fail_write_link(struct node *n);
