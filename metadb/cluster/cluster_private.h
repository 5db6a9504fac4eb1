/* What the files of the cluster map share. */
#pragma once

#include "metadb/core/metadb_private.h"

/* What an epoch that comes of evening out says of itself; the planner goes on to the end then.
 */
#define EVENING "places move: evening out"

/* For a query over all live nodes: how many share this one's file system, including itself.
 * Others that are out and leaving, such as replaced disks, take no free space. */
#define NODE_SHARERS_SQL                                                             \
	"CASE filesystem WHEN 0 THEN 1 ELSE (state = 3 AND leaves)::int + count(*) " \
	"FILTER (WHERE NOT (state = 3 AND leaves)) OVER (PARTITION BY filesystem) END"
/* What a node stores, plus its part of the free space: capacities can be added up. */
#define NODE_CAPACITY_SQL \
	"used_bytes + greatest(total_bytes - used_bytes, 0) / " NODE_SHARERS_SQL
/* NULL if the disk works, or if its last report is outdated. */
#define NODE_DISK_ERROR_SQL \
	"CASE WHEN seen_at > now() - " HEARTBEAT_TIMEOUT_SQL " THEN nullif(disk_error, '') END"

/* Opens a transaction that holds the advisory lock of epochs. */
int await_epoch_begin(struct pg_tx *tx) MUST_CHECK;
/* Writes a new epoch's row in such a transaction. */
struct cluster_map;
int await_epoch_store(struct pg_tx *tx, struct arena *a, const struct cluster_map *map,
		      const char *reason) MUST_CHECK;
