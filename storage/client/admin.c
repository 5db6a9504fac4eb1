/*
 * One RPC and one waiter for each call. A reply is only valid during the callback, so the
 * callback copies it into the caller's struct.
 */
#include "storage/client/admin.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "storage/client/client_private.h"

struct admin_call {
	struct rpc rpc;
	struct waiter waiter;
	struct arena *arena;
	struct store_listing *listing;
	struct store_sums *sums;
	bool *dropped;
};

static void copy_listing(struct admin_call *q, const struct wire_listed *from)
{
	struct store_listing *to = q->listing;

	to->count = from->pairs.count;
	to->more = from->more;
	to->partitions = from->partitions;
	to->incarnation = from->incarnation;
	to->chunks = arena_alloc(q->arena, to->count * sizeof(to->chunks[0]));
	for (unsigned i = 0; i < from->pairs.count; i++)
		to->chunks[i] = wire_pair_at(&from->pairs, i);
}

static void copy_sums(struct admin_call *q, const struct wire_listed *from)
{
	struct store_sums *to = q->sums;

	to->known = true;
	to->incarnation = from->incarnation;
	to->count = from->sums.count;
	to->sum = arena_alloc(q->arena, to->count * sizeof(to->sum[0]) + 1);
	for (unsigned i = 0; i < from->sums.count; i++)
		to->sum[i].sum = wire_sum_at(&from->sums, i, &to->sum[i].part);
}

static void on_answer(struct rpc *a, int rc, const struct wire_reply *reply, struct zmsg *)
{
	struct admin_call *q =
		(struct admin_call *)((char *)a - offsetof(struct admin_call, rpc));

	if (rc == ERR_PEER_GONE)
		rc = ERR_UNAVAILABLE;
	else if (rc == 0)
		rc = reply->status;
	if (rc == 0 && q->listing != NULL)
		copy_listing(q, &reply->listed);
	if (rc == 0 && q->sums != NULL && !reply->listed.summed)
		rc = ERR_PROTOCOL;
	if (rc == 0 && q->sums != NULL)
		copy_sums(q, &reply->listed);
	if (rc == 0 && q->dropped != NULL)
		*q->dropped = reply->verified.dropped;
	waiter_done(&q->waiter, rc);
}

/* Send q->rpc.req to the node and wait for the answer. */
static int await_answer(struct store_client *c, uint16_t node, struct admin_call *q,
			int64_t timeout_ms)
{
	struct node *n = client_node(c, node);
	int rc;

	waiter_init(&q->waiter);
	if (n == NULL ||
	    rpc_start(&q->rpc, n, NULL, 0, clock_now_ms() + timeout_ms, on_answer) < 0)
		return ERR_UNAVAILABLE;
	rc = task_wait(&q->waiter, wire_op_name(q->rpc.req.op), timeout_ms);
	rpc_cancel(&q->rpc);
	return rc;
}

int await_store_list(struct store_client *c, uint16_t node, int64_t epoch, unsigned first,
		     unsigned count, const struct wire_pair *after, unsigned limit,
		     int64_t timeout_ms, struct arena *a, struct store_listing *out)
{
	struct admin_call q = {.arena = a, .listing = out};
	int rc;

	assert(first + count <= PARTITIONS && count >= 1);
	assert(limit >= 1 && limit <= WIRE_PAIRS_MAX);
	client_request(c, WIRE_LIST, &q.rpc.req);
	q.rpc.req.epoch = epoch;
	q.rpc.req.list.partition = first;
	q.rpc.req.list.partitions = count;
	q.rpc.req.list.limit = limit;
	q.rpc.req.list.suspects = true;
	if (after != NULL)
		q.rpc.req.list.after = *after;
	rc = await_answer(c, node, &q, timeout_ms);
	if (rc == 0 && (out->partitions > count || (out->more && out->count == 0)))
		rc = ERR_PROTOCOL;
	return rc;
}

int await_store_sums(struct store_client *c, uint16_t node, int64_t epoch, unsigned first,
		     unsigned count, int64_t timeout_ms, struct arena *a,
		     struct store_sums *out)
{
	struct admin_call q = {.arena = a, .sums = out};

	assert(first + count <= PARTITIONS && count >= 1);
	client_request(c, WIRE_LIST, &q.rpc.req);
	q.rpc.req.epoch = epoch;
	q.rpc.req.list.partition = first;
	q.rpc.req.list.partitions = count;
	q.rpc.req.list.limit = 1; /* the least that a request may have */
	q.rpc.req.list.sums = true;
	q.rpc.req.list.suspects = true;
	return await_answer(c, node, &q, timeout_ms);
}

int await_store_del(struct store_client *c, uint16_t node, int64_t epoch,
		    const struct wire_pair *chunks, size_t count, int64_t timeout_ms)
{
	struct arena *a = arena_new();
	struct admin_call q = {.arena = a};
	unsigned char *packed;
	int rc;

	assert(count <= WIRE_PAIRS_MAX);
	packed = arena_alloc(a, count * WIRE_PAIR_BYTES + 1);
	for (unsigned i = 0; i < count; i++)
		wire_pair_pack(packed, i, &chunks[i]);
	client_request(c, WIRE_DEL, &q.rpc.req);
	q.rpc.req.epoch = epoch;
	q.rpc.req.del.pairs = (struct wire_pairs){packed, (unsigned)count};
	rc = await_answer(c, node, &q, timeout_ms);
	arena_free(a);
	return rc;
}

int await_store_pulls(struct store_client *c, uint16_t node, uint16_t source,
		      const struct wire_pair *chunk, unsigned count, int64_t timeout_ms,
		      int rc[STORE_PULLS_MAX])
{
	struct admin_call *q = xcalloc(STORE_PULLS_MAX, sizeof(*q));
	struct node *to = client_node(c, node), *from = client_node(c, source);
	int64_t deadline_ms = clock_now_ms() + timeout_ms;
	int result = 0;

	assert(count <= STORE_PULLS_MAX);
	for (unsigned i = 0; i < count; i++) {
		struct wire_request *req = &q[i].rpc.req;

		waiter_init(&q[i].waiter);
		client_request(c, WIRE_PULL, req);
		req->pull.pair = chunk[i];
		if (from != NULL) {
			memcpy(req->pull.bulk, from->self.bulk, sizeof(req->pull.bulk));
			req->pull.key = from->self.key;
		}
		if (to == NULL || from == NULL ||
		    rpc_start(&q[i].rpc, to, NULL, 0, deadline_ms, on_answer) < 0)
			waiter_done(&q[i].waiter, ERR_UNAVAILABLE);
	}
	for (unsigned i = 0; i < count; i++) {
		int64_t left = deadline_ms - clock_now_ms();

		rc[i] = task_wait(&q[i].waiter, "replication from another daemon",
				  left > 0 ? left : 0);
		rpc_cancel(&q[i].rpc);
		result = rc[i] == -ECANCELED ? -ECANCELED : result;
	}
	free(q);
	return result;
}

int await_store_verify(struct store_client *c, uint16_t node, const struct wire_pair *chunk,
		       int64_t timeout_ms, bool *dropped)
{
	struct admin_call q = {.dropped = dropped};

	client_request(c, WIRE_VERIFY, &q.rpc.req);
	q.rpc.req.verify.pair = *chunk;
	return await_answer(c, node, &q, timeout_ms);
}
