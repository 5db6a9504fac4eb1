/*
 * The keeper's access to the storage daemons: cluster map, storage client, listing and deleting
 * chunks.
 */
#pragma once

#include "metadb/cluster/map_watch.h"
#include "metadb/keeper/replication/compare.h"
#include "storage/client/client.h"

struct cluster {
	struct map_watch *map;
	struct store_client *store;
};

/* `name` is kept by reference. */
void cluster_open(struct cluster *c, struct loop *l, struct buf_pool *pool, struct metadb *db,
		  const char *name);
/* No task may use it any more. Before metadb_close(). */
void cluster_close(struct cluster *c);

/*
 * Ids of all live nodes, in the arena; 0 while there is no map. Of nodes that are down and have
 * no place in the map those are left out that wait to be admitted, or are out: they may never
 * come back. An active one may still have the last copy of something, as when there are to be
 * fewer copies while it is silent.
 */
size_t cluster_nodes(const struct cluster *c, struct arena *a, uint16_t **out);
/* Those of them that are up now. */
size_t cluster_nodes_up(const struct cluster *c, struct arena *a, uint16_t **out);
/* None is down that has a place in the map. */
bool cluster_all_up(const struct cluster *c);
/* Those that are up, and those without a place, to which nothing is owed any more: partitions
 * due for them can be compared now. */
size_t cluster_nodes_payable(const struct cluster *c, struct arena *a, uint16_t **out);
/* The partitions that a node is a member or spare of. */
size_t cluster_parts(const struct cluster *c, struct arena *a, uint16_t node, uint16_t **out);

/* Epoch of the newest map, 0 while there is none. */
int64_t cluster_epoch(const struct cluster *c);
/*
 * Lists the chunks of some partitions (ascending) on each of these nodes: an array of `nodes`
 * lists for each partition. `known` is false for a node that did not answer or has restarted
 * meanwhile. `epoch` is that of the map that they are compared with: from then on these nodes
 * refuse writes of older ones. 0, or -ECANCELED.
 */
int await_cluster_list(struct cluster *c, struct arena *a, int64_t epoch, const uint16_t *part,
		       size_t parts, const uint16_t *node, size_t nodes,
		       struct node_list **out) MUST_CHECK;
/* The same, but only number and sum of the chunks, and nothing of nodes whose daemon is of a
 * version without sums. */
int await_cluster_sums(struct cluster *c, struct arena *a, int64_t epoch, const uint16_t *part,
		       size_t parts, const uint16_t *node, size_t nodes,
		       struct node_list **out) MUST_CHECK;
/* Deletes chunks on one node, in pages; 0 when all are durably deleted. `epoch`: of the map by
 * which that was decided. */
int await_cluster_drop(struct cluster *c, uint16_t node, int64_t epoch,
		       const struct wire_pair *pair, size_t count) MUST_CHECK;
