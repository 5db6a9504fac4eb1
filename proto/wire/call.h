/*
 * Calls in flight on one connection: ids, deadlines, and matching of replies.
 *
 * A call ends exactly once: with its reply, with -ETIMEDOUT, with ERR_PEER_GONE when the
 * connection is lost, or silently when its owner cancels it. A reply whose call has ended is
 * dropped. There are no sockets here: proto/wire/link.h sends. Loop thread only.
 */
#pragma once

#include <stdint.h>
#include <sys/queue.h>

#include "proto/async/loop.h"
#include "proto/async/zsock.h"
#include "proto/wire/wire.h"

struct call;

/*
 * rc: 0 when there is a reply (its status may still be an error), otherwise see above; reply
 * and msg are NULL then. Payload: the callback takes the parts that it needs out of msg->part[]
 * and sets them to NULL; the others are released. reply and msg are valid only during the
 * callback, which may start new calls.
 */
typedef void call_done_fn(struct call *c, int rc, const struct wire_reply *reply,
			  struct zmsg *msg);

/* Embedded in its owner. */
struct call {
	uint64_t id;
	enum wire_op op;
	int64_t deadline_ms; /* on the clock of clock_now_ms() */
	int64_t started_ms;
	call_done_fn *done;
	bool waiting;
	LIST_ENTRY(call) hash;
	TAILQ_ENTRY(call) link;
};

#define CALL_BUCKETS 64

struct calls {
	struct loop *loop;
	struct timer timer;
	uint64_t next_id;
	unsigned waiting;
	LIST_HEAD(, call) bucket[CALL_BUCKETS];
	TAILQ_HEAD(calls_list, call) list; /* by deadline */
};

void calls_init(struct calls *t, struct loop *l);
/* No call may be in flight. */
void calls_fini(struct calls *t);

/* Register a call; returns the id to send. */
uint64_t call_begin(struct calls *t, struct call *c, enum wire_op op, int64_t now_ms,
		    int64_t timeout_ms, call_done_fn *done);
/* From done(), after an interim reply: waits for another reply until the same deadline. */
void call_continue(struct calls *t, struct call *c, int64_t now_ms, call_done_fn *done);
/* Its done() is not called any more. Ignored for a call that is not in flight. */
void call_cancel(struct calls *t, struct call *c);

/*
 * Match a reply: true when its call is in flight. If the reply is for another operation, the
 * call ends with ERR_PROTOCOL. Parts that nobody took are released in any case.
 */
bool calls_match(struct calls *t, const struct wire_reply *reply, struct zmsg *msg);
/* The connection is lost: end all calls with rc. */
void calls_fail_all(struct calls *t, int rc);
/* End calls whose deadline has passed. Called by a timer, and by tests. */
void calls_expire(struct calls *t, int64_t now_ms);
