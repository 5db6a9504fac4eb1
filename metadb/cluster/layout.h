/*
 * A snapshot of the nodes, the cluster map and the moves in progress: the planner's input. A
 * "place" is one replica of one partition on one node.
 */
#pragma once

#include "metadb/cluster/planner/plan.h"
#include "metadb/core/metadb.h"

enum node_state { NODE_WAITING, NODE_ACTIVE, NODE_DRAINING, NODE_OUT };
/* Returns "waiting", "active", "draining" or "out". */
const char *node_state_name(enum node_state s);

struct layout_node {
	uint16_t id;
	enum node_state state;
	bool remove_when_empty;	    /* it is removed once it is empty */
	bool reachable;		    /* it sent a heartbeat recently */
	const char *disk_error;	    /* NULL: its disk works, or it is unreachable */
	int64_t since_heartbeat_ms; /* since its last heartbeat */
	int64_t downtime_ms;	    /* for which it was down while most other nodes were not */
	const char *uuid, *name, *host, *zone;
	bool reports_host;   /* so `host` can change, and the planner uses `host_group` */
	bool host_is_zone;   /* it reports a host, but no zone */
	uint16_t host_group; /* see hosts.h; 0: none */
	int64_t on_host_us;  /* since its host last changed */
	int64_t bytes;	     /* admitted size × weight; the current size if it is waiting */
	int64_t max_bytes;   /* maximum size, given other data on the disk */
	int64_t used;
	int64_t filesystem;
	int64_t capacity; /* like `max_bytes`, but shared free space is divided among the
			     daemons */
	bool shares_filesystem;
	bool enlarged; /* by more than a quarter since it was admitted */
	unsigned weight;
};

/* True if the node is unreachable, or its disk is failing. */
static inline bool layout_node_down(const struct layout_node *n)
{
	return !n->reachable || n->disk_error != NULL;
}

struct layout {
	struct cluster_map map;	  /* epoch 0: no map yet. Freed by layout_fini() */
	struct layout_node *node; /* sorted by ID */
	size_t nodes;
	struct plan_move *move; /* in progress, sorted by partition */
	bool *filled; /* per move: the target is complete and has not restarted since */
	size_t moves;
	size_t busy;	   /* moves that are copying, or whose source is yet to be deleted */
	size_t growth;	   /* moves that add a replica; these all switch together */
	size_t grown;	   /* of those: completed recently, or rechecked since all completed */
	bool waited;	   /* a completed move has waited for FILLED_WAIT */
	unsigned replicas; /* desired; the map may have fewer or more */
	bool extras_kept;  /* surplus replicas are being kept after a reduction */
	unsigned extras;   /* how many per partition; they are its first spares */
	bool extras_due;   /* their time is up, or a disk needs the space */
	bool last_round;   /* all added replicas are complete and are being rechecked */
	unsigned zone_replicas;
	bool paused;	 /* by an operator */
	bool out_paused; /* automatic marking out is paused */
	unsigned mode;	 /* of the registry: enum registry_mode */
	/* the holder of a long write transaction that blocks moves, or NULL */
	const char *stuck_writer;
	bool recent;	/* the newest epoch is only a few seconds old */
	bool balancing; /* the newest epoch or a current move is for balancing */
	int64_t lost;	/* blobs that cannot be read */
	/* Those of them that lack a chunk, except perhaps on a node that is out. */
	int64_t lost_hot;
	bool heartbeats_stale; /* no keeper records them, so reachable daemons look unreachable
				*/
};

/* Loads the layout. Everything except the map is allocated in the arena. */
int await_layout(struct metadb *db, struct arena *a, struct layout *out) MUST_CHECK;
void layout_fini(struct layout *l);

/* True if the node is a member or spare of any partition. */
bool layout_has_place(const struct layout *l, uint16_t node);
/* The number of partitions of which the node is a member. */
unsigned layout_places(const struct layout *l, uint16_t node);
/* Builds the planner's input, which points into the layout. Waiting nodes are omitted. */
void layout_input(const struct layout *l, struct arena *a, struct plan_input *out);
