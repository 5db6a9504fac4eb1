/*
 * The expected wait of a node is its latency times the pieces already requested from it. So
 * readers spread over equal members by themselves and avoid a slow one.
 */
#include "storage/client/placement.h"

#include <stdlib.h>

#include "proto/base/err.h"

/* Below this, differences of latency are noise. */
constexpr int LATENCY_FLOOR_US = 500;

static int64_t expected_wait(const struct read_source *c)
{
	return (c->latency_us + LATENCY_FLOOR_US) * (1 + (int64_t)c->in_flight);
}

/* 0: member, 1 and more: spare, in the row's order, then the others. */
static unsigned rank_of(const uint16_t *row, unsigned replicas, uint16_t node)
{
	for (unsigned i = 0; row != NULL && i < replicas + MAP_SPARES; i++)
		if (row[i] == node)
			return i < replicas ? 0 : i - replicas + 1;
	return MAP_SPARES + 1;
}

static int by_order(const void *left, const void *right)
{
	const struct read_source *a = left, *b = right;
	int64_t wait_a = expected_wait(a), wait_b = expected_wait(b);

	if (a->rank != b->rank)
		return a->rank < b->rank ? -1 : 1;
	return wait_a < wait_b ? -1 : wait_a > wait_b;
}

void placement_read_order(const uint16_t *row, unsigned replicas, struct read_source *nodes,
			  size_t count)
{
	for (size_t i = 0; i < count; i++)
		nodes[i].rank = rank_of(row, replicas, nodes[i].id);
	qsort(nodes, count, sizeof(*nodes), by_order);
}

static unsigned count_of(const struct copy *copies, unsigned count, enum copy_state state)
{
	unsigned n = 0;

	for (unsigned i = 0; i < count; i++)
		n += copies[i].state == state;
	return n;
}

int placement_next_copy(const struct copy *copies, unsigned count, unsigned replicas,
			bool use_spares)
{
	unsigned acked = count_of(copies, count, COPY_ACKED);
	unsigned busy = count_of(copies, count, COPY_BUSY);

	for (unsigned i = 0; i < count; i++) {
		if (copies[i].state != COPY_IDLE || !copies[i].usable)
			continue;
		if (i < replicas || acked + (use_spares ? 0 : busy) < replicas)
			return (int)i;
	}
	return -1;
}

int placement_outcome(const struct copy *copies, unsigned count, unsigned quorum)
{
	unsigned acked = count_of(copies, count, COPY_ACKED);
	unsigned possible = acked + count_of(copies, count, COPY_BUSY);

	if (acked >= quorum)
		return 0;
	for (unsigned i = 0; i < count; i++)
		possible += copies[i].state == COPY_IDLE && copies[i].awaited;
	return possible >= quorum ? 1 : ERR_UNAVAILABLE;
}
