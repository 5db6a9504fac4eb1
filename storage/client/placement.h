/*
 * Placement: which nodes to write to, and in which order to read. Pure functions of a row of
 * the map and of the nodes' current state. Any thread.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "proto/model/cluster.h"

/* A node that may have a copy, and is up. */
struct read_source {
	uint16_t id;
	int64_t latency_us; /* smoothed; 0: no recent measurement, so try it early */
	unsigned in_flight; /* pieces requested and not yet received */
	unsigned rank;	    /* set by placement_read_order() */
};

/*
 * Sorts nodes into the order in which to ask them: members of the row, the one with the
 * shortest expected wait first; then spares in the row's order; then all others. row NULL:
 * there is no map, or none of them is in it.
 */
void placement_read_order(const uint16_t *row, unsigned replicas, struct read_source *nodes,
			  size_t count);

enum copy_state { COPY_IDLE, COPY_BUSY, COPY_ACKED, COPY_FAILED };

/* One entry of the row while a chunk is written: the first `replicas` are members, then spares.
 */
struct copy {
	uint16_t node;
	enum copy_state state;
	bool usable;	/* up, and takes writes */
	bool awaited;	/* not now, but it may answer again at any moment */
	bool stands_in; /* a spare that was written to, and may have a copy too many */
};

#define COPIES_MAX (MAP_REPLICAS_MAX + MAP_SPARES)

/*
 * The entry to write to next, -1: none. Every usable member gets a copy, and one spare for each
 * member that cannot. use_spares: one spare also for each copy that is still being written.
 */
int placement_next_copy(const struct copy *copies, unsigned count, unsigned replicas,
			bool use_spares);

/*
 * After placement_next_copy() said -1: 0 when `quorum` copies are acknowledged, 1 while that is
 * still possible, also by nodes that are awaited, otherwise ERR_UNAVAILABLE.
 */
int placement_outcome(const struct copy *copies, unsigned count, unsigned quorum);
