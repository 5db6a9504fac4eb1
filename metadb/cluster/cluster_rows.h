/*
 * The keeper's side of the cluster: its uuid, registering nodes, the first epoch, signing keys.
 *
 * Safe for several keepers at once: unique indexes and transaction-level advisory locks decide.
 * Result codes: metadb/core/metadb.h.
 */
#pragma once

#include "metadb/cluster/map_watch.h"
#include "metadb/core/metadb.h"

/* The cluster's uuid, as text with NUL. */
int await_cluster_uuid(struct metadb *db, char uuid[37]) MUST_CHECK;

#define NODE_HOST_MAX 254

/* A storage daemon's announcement. */
struct node_announcement {
	char uuid[37];
	char name[NODE_NAME_MAX];
	char zone[NODE_NAME_MAX];
	char host[NODE_HOST_MAX];
	char control[NODE_ADDRESS_MAX];
	char bulk[NODE_ADDRESS_MAX];
	uint64_t incarnation;
	int64_t total;
	int64_t used;
	int64_t filesystem;   /* equal for daemons that share their free space; 0: unknown */
	char disk_error[256]; /* "": the disk works */
	struct peer_key key;
	struct peer_key next_key; /* that it will have; others know it already */
	bool lacks_token;	  /* so `key` must already belong to this disk */
};
/*
 * Registers a node or updates its row; *id is its number. ERR_CONFLICT: another live disk has
 * this name; ERR_DENIED: the disk was retired; -EKEYREJECTED: the key is not valid for this
 * disk; ERR_SYNTAX: the uuid is invalid. *changed: the node is new, or something but its disk
 * usage has changed.
 */
int await_node_register(struct metadb *db, const struct node_announcement *n, uint16_t *id,
			bool *changed) MUST_CHECK;

/* A registered node that says what it said before. */
struct node_beat {
	uint16_t id;
	uint64_t incarnation;
	int64_t total;
	int64_t used;
	bool known; /* answer: false if it must register, as its row says something else */
};
/* Notes that these nodes were heard: one statement for all. */
int await_nodes_seen(struct metadb *db, struct node_beat *beat, size_t count) MUST_CHECK;

/*
 * Lets a disk without a row take over the name of a node that has been silent for `silence_ms`:
 * an empty one, or one that PostgreSQL has forgotten when it was restored. The old node is out
 * and leaves. Registers the new one, and writes an epoch above `heard_epoch` that has the new
 * id wherever the old one was. All these partitions are due for comparison. 1: done; 0: the
 * node with that name is alive, or there is none.
 */
int await_node_replace(struct metadb *db, const struct node_announcement *n, int64_t silence_ms,
		       int64_t heard_epoch) MUST_CHECK;

/*
 * Writes epoch 1 over the nodes with these names once all of them are registered. replicas 0:
 * the default for their number. 1: written; 0: there is one, or nodes are missing; ERR_LIMIT:
 * more replicas than nodes.
 */
int await_first_epoch(struct metadb *db, const char *const *name, size_t count,
		      unsigned replicas) MUST_CHECK;

/*
 * Daemons have heard of this epoch, and PostgreSQL has only older ones: the newest map gets an
 * epoch above it. 1: done; 0: not necessary, or this server is not the adopted one.
 */
int await_epoch_pass(struct metadb *db, int64_t heard) MUST_CHECK;

struct cluster_figures {
	int64_t epoch; /* 0: none */
	int64_t nodes; /* but for those that are out and leave: nobody has to bring them back */
	int64_t nodes_alive;
	int64_t partitions_due; /* due for comparison, for whatever reason */
	/* Partitions in which a member is known to lack replicas, and was already when
	 * `newest_stamp` was read: a write that did not wait for its slowest replica is behind
	 * for a moment only. */
	int64_t partitions_under_replicated;
	int64_t newest_stamp; /* newest stamp in the work list; kept in *out for the next call
			       */
	int64_t uploads_open;
	int64_t keepers; /* another number when one has come or gone */
	bool any_remote;
	bool any_scanner;
};
/* *out must hold the result of the previous call, zeros before the first. */
int await_cluster_figures(struct metadb *db, struct cluster_figures *out) MUST_CHECK;
