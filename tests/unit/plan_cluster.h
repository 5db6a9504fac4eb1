/* A simulated cluster for planner tests, in which planned moves complete immediately. */
#pragma once

#include "metadb/cluster/planner/plan.h"

#define CLUSTER_NODES 1000

struct plan_cluster {
	struct plan_node node[CLUSTER_NODES];
	char zone[CLUSTER_NODES][8];
	size_t count;
	struct cluster_map table;
	struct plan_input in; /* table, nodes and slots are filled in */
};

/* A node of so many GB; 0 for a zone of its own. */
struct plan_node *cluster_add(struct plan_cluster *c, uint64_t gb, unsigned zone);
/* A table of random rows for the first nodes of the cluster, then evened out. */
void cluster_begin(struct plan_cluster *c, unsigned replicas, uint64_t seed);
void cluster_end(struct plan_cluster *c);
/* Runs all planned moves, `slots` at a time. Returns the number of replicas moved. */
size_t cluster_settle(struct plan_cluster *c, size_t slots);
/* Places of each node, by its position. */
void cluster_places(const struct plan_cluster *c, uint32_t places[CLUSTER_NODES]);
/* Fails if a partition has two replicas on one node, or too many in a zone or on a host. */
void cluster_check_rules(const struct plan_cluster *c, unsigned zone_copies,
			 unsigned host_copies);

/* Random numbers below `n`, the same for the same seed. */
uint64_t draw(uint64_t *seed, uint64_t n);
