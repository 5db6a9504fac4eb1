/*
 *
 *   IDLE ──rpc_start──▶ QUEUED ──fits──▶ SENT ──reply, error──▶ IDLE
 *                         ▲ │ large PUT   ▲
 *                         │ └──────────▶ RESERVING: waits for the answer to RESERVE
 *                         └─ the pipe was full ─┘ (keeps its ticket)
 *
 * A write link's PUT is its own reservation: it is RESERVING until the daemon's interim reply,
 * and then sends its payload on the write link.
 *
 * When a request leaves its lane, the next ones are sent. A request that finds the pipe full
 * goes back to the head of its queue and is tried again when the socket is writable, and at
 * every tick.
 */
#include "storage/client/rpc.h"

#include <assert.h>
#include <string.h>

#include "storage/client/client_private.h"

static enum lane_kind lane_of(const struct wire_request *req)
{
	switch (req->op) {
	case WIRE_PUT:
		return req->put.pair.len > WIRE_INLINE_MAX || req->put.loopback ? LANE_CHUNK
										: LANE_SMALL;
	case WIRE_GET:
		return LANE_PIECE;
	default:
		return LANE_CONTROL;
	}
}

static size_t bytes_of(const struct wire_request *req)
{
	switch (req->op) {
	case WIRE_PUT:
		return req->put.pair.len;
	case WIRE_GET:
		return req->get.length;
	default:
		return 0;
	}
}

static void pump_lane(struct node *n, struct lane *lane);

static void enter(struct rpc *a, enum rpc_state state)
{
	struct lane *lane = &a->node->lane[a->lane];

	TAILQ_REMOVE(&lane->queue, a, queue);
	lane->used += a->bytes;
	lane->rpcs++;
	a->state = state;
}

static void exit_lane(struct rpc *a)
{
	struct lane *lane = &a->node->lane[a->lane];

	lane->used -= a->bytes;
	lane->rpcs--;
}

static void requeue(struct rpc *a)
{
	exit_lane(a);
	a->state = RPC_QUEUED;
	TAILQ_INSERT_HEAD(&a->node->lane[a->lane].queue, a, queue);
}

/* Remove it from its lane and its node. */
static void leave(struct rpc *a)
{
	struct node *n = a->node;

	if (a->state == RPC_QUEUED)
		TAILQ_REMOVE(&n->lane[a->lane].queue, a, queue);
	else
		exit_lane(a);
	if (a->req.op == WIRE_GET)
		n->pieces--;
	TAILQ_REMOVE(&n->rpcs, a, link);
	a->state = RPC_IDLE;
	a->node = NULL;
}

static void finish(struct rpc *a, int rc, const struct wire_reply *reply, struct zmsg *msg)
{
	struct node *n = a->node;
	struct lane *lane = &n->lane[a->lane];

	leave(a);
	a->done(a, rc, reply, msg);
	pump_lane(n, lane);
}

static void note_reply(struct node *n, const struct wire_reply *reply)
{
	client_note_epoch(n->client, reply->epoch);
}

static void on_reply(struct call *c, int rc, const struct wire_reply *reply, struct zmsg *msg)
{
	struct rpc *a = (struct rpc *)((char *)c - offsetof(struct rpc, call));

	if (rc == 0)
		note_reply(a->node, reply);
	finish(a, rc, reply, msg);
}

static int send_payload(struct rpc *a, int64_t left_ms);

static void on_reserved(struct call *c, int rc, const struct wire_reply *reply,
			struct zmsg *msg)
{
	struct rpc *a = (struct rpc *)((char *)c - offsetof(struct rpc, call));
	int64_t left = a->deadline_ms - clock_now_ms();
	struct wire_reply refused;

	if (rc < 0) {
		finish(a, rc, NULL, NULL);
		return;
	}
	note_reply(a->node, reply);
	if (reply->status < 0) {
		/* For the owner it is the PUT that was refused. */
		refused = *reply;
		refused.op = WIRE_PUT;
		finish(a, 0, &refused, msg);
		return;
	}
	if (left <= 0) {
		finish(a, -ETIMEDOUT, NULL, NULL);
		return;
	}
	a->req.put.ticket = reply->reserved.ticket;
	if (send_payload(a, left) < 0)
		requeue(a);
	else
		a->state = RPC_SENT;
}

static void on_interim_reply(struct call *c, int rc, const struct wire_reply *reply,
			     struct zmsg *msg)
{
	struct rpc *a = (struct rpc *)((char *)c - offsetof(struct rpc, call));
	struct node *n = a->node;

	if (rc < 0 || reply->status < 0) {
		on_reply(c, rc, reply, msg);
		return;
	}
	note_reply(n, reply);
	a->req.put.ticket = reply->reserved.ticket;
	if (!write_link_send(n, a->req.put.ticket, a->parts, a->count)) {
		node_release_ticket(n, a->req.put.ticket);
		finish(a, -ECONNRESET, NULL, NULL);
		return;
	}
	a->state = RPC_SENT;
	a->sent_us = clock_now_us();
	link_continue(n->control, c, on_reply);
}

static bool uses_write_link(const struct rpc *a)
{
	return a->req.op == WIRE_PUT && wire_put_uses_write_port(&a->req.put);
}

/* Do its request and its reply use the control link? */
static bool uses_control(const struct rpc *a)
{
	return a->lane == LANE_CONTROL || uses_write_link(a);
}

static int reserve(struct rpc *a, int64_t left_ms)
{
	struct wire_request req;

	if (uses_write_link(a))
		return link_call(a->node->control, &a->call, &a->req, NULL, 0, left_ms,
				 on_interim_reply);
	client_request(a->node->client, WIRE_RESERVE, &req);
	memcpy(req.rq, a->req.rq, sizeof(req.rq));
	req.epoch = a->req.epoch;
	req.reserve.len = a->req.put.pair.len;
	return link_call(a->node->control, &a->call, &req, NULL, 0, left_ms, on_reserved);
}

static bool uses_read_link(const struct rpc *a)
{
	return a->lane == LANE_PIECE && !a->verified && read_link_up(a->node);
}

static int send_payload(struct rpc *a, int64_t left_ms)
{
	struct link *k = a->lane == LANE_CONTROL ? a->node->control : a->node->bulk;
	int rc;

	a->streamed = uses_read_link(a);
	if (a->streamed) {
		read_link_call(a->node, &a->call, &a->req, left_ms, on_reply);
		a->sent_us = clock_now_us();
		return 0;
	}
	for (unsigned i = 0; i < a->count; i++)
		buf_ref(a->parts[i]);
	rc = link_call(k, &a->call, &a->req, a->parts, a->count, left_ms, on_reply);
	if (rc < 0)
		for (unsigned i = 0; i < a->count; i++)
			buf_unref(a->parts[i]);
	else
		a->sent_us = clock_now_us();
	return rc;
}

/* Starts connecting if it returns false. */
static bool has_connection(const struct rpc *a, int64_t now_ms)
{
	if (uses_write_link(a))
		return write_link_up(a->node);
	if (uses_control(a) || uses_read_link(a))
		return true;
	if (a->lane == LANE_PIECE && read_link_reopening(a->node, now_ms))
		return false;
	return node_bulk_up(a->node);
}

/* False: there is no connection yet, or the pipe is full. */
static bool send_one(struct rpc *a, int64_t now_ms)
{
	int64_t left = a->deadline_ms - now_ms;
	bool room = a->lane == LANE_CHUNK && a->req.put.ticket == 0;

	if (!has_connection(a, now_ms))
		return false;
	/* Too late: its owner's timer is about to report it. */
	if (left <= 0)
		left = 1;
	if ((room ? reserve(a, left) : send_payload(a, left)) < 0)
		return false;
	enter(a, room ? RPC_RESERVING : RPC_SENT);
	return true;
}

static void pump_lane(struct node *n, struct lane *lane)
{
	int64_t now = clock_now_ms();
	struct rpc *a;

	if (!n->up)
		return;
	while ((a = TAILQ_FIRST(&lane->queue)) != NULL) {
		bool fits = lane->used == 0 || lane->used + a->bytes <= lane->limit;

		if (!fits || lane->rpcs == LANE_RPCS || !send_one(a, now))
			return;
	}
}

void rpc_pump(struct node *n)
{
	for (unsigned i = 0; i < LANES; i++)
		pump_lane(n, &n->lane[i]);
}

int rpc_start(struct rpc *a, struct node *n, struct buf *const *parts, unsigned count,
	      int64_t deadline_ms, rpc_done_fn *done)
{
	struct lane *lane;

	assert(a->state == RPC_IDLE);
	if (!n->up)
		return ERR_PEER_GONE;
	node_mark_used(n);
	a->node = n;
	a->lane = lane_of(&a->req);
	a->bytes = bytes_of(&a->req);
	a->parts = parts;
	a->count = count;
	a->deadline_ms = deadline_ms;
	a->sent_us = clock_now_us();
	a->done = done;
	a->state = RPC_QUEUED;
	if (a->req.op == WIRE_GET)
		n->pieces++;
	lane = &n->lane[a->lane];
	TAILQ_INSERT_TAIL(&n->rpcs, a, link);
	TAILQ_INSERT_TAIL(&lane->queue, a, queue);
	pump_lane(n, lane);
	return 0;
}

static void cancel_call(struct rpc *a)
{
	struct node *n = a->node;

	if (a->state == RPC_SENT && a->streamed)
		call_cancel(&n->read_link.calls, &a->call);
	else if (a->state == RPC_RESERVING || (a->state == RPC_SENT && uses_control(a)))
		link_cancel(n->control, &a->call);
	else if (a->state == RPC_SENT)
		link_cancel(n->bulk, &a->call);
}

void rpc_cancel(struct rpc *a)
{
	struct node *n = a->node;
	enum lane_kind lane = a->lane;

	if (a->state == RPC_IDLE)
		return;
	cancel_call(a);
	leave(a);
	pump_lane(n, &n->lane[lane]);
}

bool rpc_unsent(const struct rpc *a)
{
	return a->state == RPC_QUEUED || a->state == RPC_RESERVING;
}

void rpc_requeue_all(struct node *n)
{
	struct rpc *a;

	TAILQ_FOREACH(a, &n->rpcs, link) {
		cancel_call(a);
		if (a->state != RPC_QUEUED)
			requeue(a);
		if (a->req.op == WIRE_PUT)
			a->req.put.ticket = 0;
	}
}

void rpc_fail_write_link(struct node *n)
{
	struct rpc *a = TAILQ_FIRST(&n->rpcs);

	while (a != NULL) {
		if (!uses_write_link(a)) {
			a = TAILQ_NEXT(a, link);
			continue;
		}
		cancel_call(a);
		if (a->state == RPC_SENT)
			node_release_ticket(n, a->req.put.ticket);
		finish(a, -ECONNRESET, NULL, NULL);
		a = TAILQ_FIRST(&n->rpcs); /* the callback may have changed the list */
	}
}

void rpc_fail_all(struct node *n, int rc)
{
	struct rpc *a;

	assert(!n->up);
	while ((a = TAILQ_FIRST(&n->rpcs)) != NULL) {
		cancel_call(a);
		finish(a, rc, NULL, NULL);
	}
}
