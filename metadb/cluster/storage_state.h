/*
 * The storage overview for site administrators: daemons, capacity and under-replicated
 * partitions.
 */
#pragma once

#include <jansson.h>

#include "metadb/core/metadb.h"
#include "proto/model/cluster.h"

struct storage_node {
	uint16_t id;
	const char *uuid, *name, *host, *zone;
	const char *state;	/* "waiting", "active", "draining", "out" */
	bool remove_when_empty; /* it is removed once it is empty */
	unsigned weight;
	const char *disk_error;	   /* NULL: its disk works, or it is unreachable */
	bool reachable;		   /* it sent a heartbeat recently */
	int64_t since_heartbeat_s; /* since its last heartbeat */
	int64_t bytes;		   /* used by the daemon, plus its part of the free space */
	int64_t filesystem;
	int64_t used_bytes;
	unsigned places; /* partitions of which it is a member */
};

/* A member that lacks chunks of a partition. */
struct storage_repair {
	uint16_t part;
	uint16_t node;
};

struct storage_state {
	struct storage_node *node; /* by name */
	size_t nodes;
	struct storage_repair *repair;
	size_t repairs;
	/*
	 * When the pauses of rebalancing and of marking out end, in Unix seconds; 0: not
	 * paused.
	 */
	int64_t paused_until, out_paused_until;
	unsigned zone_replicas; /* maximum replicas per zone; 0: as few as possible */
	/* Set by storage_state_count(): */
	int64_t usable_bytes; /* capacity for layers at the current replica count */
	int64_t used_bytes;   /* the used part of that */
	int fullest_percent;  /* fill level of the fullest disk */
	/* Under-replicated partitions, indexed by their number of remaining replicas. */
	unsigned under_replicated[MAP_REPLICAS_MAX];
};

/*
 * Loads the nodes and the repair queue into the arena. Very recent queue entries are omitted,
 * because a write does not wait for its slowest replica.
 */
int await_storage_state(struct metadb *db, struct arena *a,
			struct storage_state *out) MUST_CHECK;
/* Computes the totals. A replica counts if its node is reachable and lacks no chunks. */
void storage_state_count(struct storage_state *s, struct arena *a,
			 const struct cluster_map *map);
/* Loads the usage of the last STORAGE_DAYS days (UTC), oldest first, per replica. */
#define STORAGE_DAYS 90
int await_storage_days(struct metadb *db, struct arena *a, unsigned replicas,
		       json_t **rows) MUST_CHECK;
/* Records today's disk usage. Called by the keeper. */
int await_storage_day_record(struct metadb *db) MUST_CHECK;
/* Calls rebuild_record(). The row's `status` is the result of rebuild_status(). */
int await_rebuild_record(struct metadb *db, struct arena *a, const char *missing,
			 int64_t chunk_bytes, int64_t chunks, int64_t bytes, bool resumed,
			 json_t **row) MUST_CHECK;
