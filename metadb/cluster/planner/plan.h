/*
 * The rebalancing planner, which decides which partition replicas move to which disks next.
 *
 * It starts from the current table and moves as few places as the rules allow (a *place* is one
 * replica of one partition on one disk). One function handles adding, draining and replacing
 * disks, and increasing the number of replicas. It keeps no state: calling it again with the
 * moves in progress returns the rest of the same plan. Pure; any thread.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "proto/model/cluster.h"

enum plan_state {
	PLAN_ACTIVE,
	PLAN_DRAINING, /* its replicas count, but are moved away */
	PLAN_OUT,      /* the same, but its replicas do not count */
};

/* A disk. A node that is in the table but not in the input is treated as removed. */
struct plan_node {
	uint16_t id;
	const char *host;
	const char *zone;
	uint64_t bytes;	    /* size × weight; 0 (unknown) counts as the mean of the others */
	uint64_t max_bytes; /* maximum size, given other data on the disk; 0: unknown */
	uint64_t used;
	int64_t filesystem; /* these two only for usable_bytes: struct disk_space */
	uint64_t capacity;  /* 0: use `bytes` */
	unsigned incoming;  /* moves to it that are still copying */
	enum plan_state state;
	bool full;	  /* rejects writes: gains no places, and gives some away */
	bool unreachable; /* unreachable: gains no places, and is dropped first */
};

enum plan_why {
	PLAN_MISSING, /* a replica is out or gone, or is being added */
	PLAN_DRAIN,
	PLAN_FULL,
	PLAN_RULE, /* too many replicas on a host or in a zone */
	PLAN_BALANCE,
};

struct plan_move {
	uint16_t part;
	uint16_t from; /* 0: the move adds a replica */
	uint16_t to;
	enum plan_why why;
};

struct plan_input {
	const struct cluster_map *table;
	const struct plan_node *nodes;
	size_t node_count;
	const struct plan_move *pending; /* planned earlier and not switched yet */
	size_t pending_count;
	/*
	 * The desired number of replicas. If it exceeds the table's, each partition gains one;
	 * to add another, plan again with the resulting table. If it is lower, see
	 * plan_table().
	 */
	unsigned replicas;
	/*
	 * The spares still hold data from before a reduction, so they are preferred as new
	 * members.
	 */
	bool spares_hold;
	unsigned zone_replicas;	  /* replicas of a partition per zone; 0: as few as possible */
	uint64_t partition_bytes; /* average size of one replica */
	size_t slots;		  /* the maximum number of new moves */
	/*
	 * If not 0, the limit of each disk's `incoming` moves, except those that rebuild a lost
	 * replica. A disk then also gets only the moves that fit before others have left it.
	 */
	size_t target_slots;
	/*
	 * The newest epoch or a current move is for PLAN_BALANCE, so balancing continues to the
	 * end. Otherwise it starts only if the imbalance is significant.
	 */
	bool balancing;
};

struct plan {
	struct plan_move *moves; /* new moves, most urgent first */
	size_t move_count;
	size_t left; /* places that remain after these and the current moves */
	/* The fullest disk's fill level divided by the mean, measured in places. */
	double fullest_now, fullest_end;
	uint64_t usable_bytes;	/* capacity for blobs, before replication */
	unsigned hosts;		/* with active disks; an unnamed host counts once per disk */
	const char *blocked_by; /* why the plan is incomplete (a constant string), or NULL */
};

/* Returns ERR_LIMIT if the input exceeds the limits of a cluster. */
int plan_moves(const struct plan_input *in, struct plan *out) MUST_CHECK;
void plan_free(struct plan *p);

struct disk_space {
	int64_t filesystem; /* disks with the same one pool their capacity; 0: its own */
	uint64_t capacity;  /* used bytes, plus its part of the free space */
	unsigned places;
};
/* Bytes of blobs, each counted once, that fit until the first file system is full. */
uint64_t plan_usable_bytes(const struct disk_space *disk, size_t count);

/*
 * Computes the next epoch's table by applying the `count` moves in `filled`.
 *
 * The result has in->replicas replicas, but at most one more than the current table. Adding one
 * requires a filled move from node 0 for every partition; until then, pass the current number
 * and omit those moves. For fewer replicas, the least needed members become spares.
 *
 * Changed rows, and rows with an inactive node, get new spares. The first is the target of a
 * move away from a node that is out, so that it receives new chunks immediately. Active nodes
 * on other hosts follow. Call this with no moves when a node is marked out or returns. Returns
 * ERR_CONFLICT if a move does not match the table.
 */
int plan_table(const struct plan_input *in, const struct plan_move *filled, size_t count,
	       int64_t epoch, struct cluster_map *out) MUST_CHECK;
