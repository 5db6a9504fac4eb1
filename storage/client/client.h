/*
 * The storage cluster for gateway workers and keepers: they write and read chunks.
 *
 * The client knows no database. Its owner gives it a copy of the cluster map and of the nodes,
 * and a new copy whenever they change. Every answer of a daemon has its epoch; if that is
 * newer, the client calls on_stale(). A node is down when it does not respond to pings (node.h)
 * or a connection breaks: nothing is sent to it, and nobody waits for it. All payload is in
 * bufs of the process's one pool.
 *
 * put.h, get.h, reader.h and admin.h declare the operations: callbacks for code on the event
 * loop, await_…() for tasks. A chunk is named by struct wire_pair: SHA-256, generation and
 * length. One client for each loop; loop thread only.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "proto/async/buf.h"
#include "proto/model/cluster.h"
#include "proto/wire/wire.h"

struct store_client;

enum store_copy_problem {
	STORE_COPY_BAD,	    /* bytes failed their CRC, or the daemon found them bad itself */
	STORE_COPY_MISSING, /* a member of the partition does not have the pair */
};

struct store_hooks {
	/*
	 * A daemon knows a newer epoch: read the map again and call store_client_set_map().
	 * Called at most once a second until then.
	 */
	void (*on_stale)(void *arg, int64_t epoch);
	/* A copy is bad or missing at a node that should have it: its partition needs a repair.
	 * May be NULL. */
	void (*on_copy_problem)(void *arg, enum store_copy_problem what, uint16_t node,
				const struct wire_pair *chunk);
	void *arg;
};

/* The daemons write `name` to their logs. The hooks are copied. */
struct store_client *store_client_new(struct loop *l, struct buf_pool *pool, const char *name,
				      const struct store_hooks *hooks);
/* Pings unused nodes rarely. store_node_up() then takes up to a minute longer to notice that
 * one is frozen. */
void store_client_allow_idle(struct store_client *c);
/* Whether its timer is slowed down, as README.md describes. */
bool store_client_resting(const struct store_client *c);
/* Every operation must have been ended. Copies that are still being written are dropped. */
void store_client_free(struct store_client *c);

/*
 * Map and nodes, both copied. map NULL: there is no map yet, only nodes. A map older than the
 * one in use is ignored, its nodes too. cluster_uuid: a daemon of another cluster is never
 * used; "" when not known. Nodes whose address changed are connected anew.
 */
void store_client_set_map(struct store_client *c, const char *cluster_uuid,
			  const struct cluster_map *map, const struct cluster_node *nodes,
			  size_t count);
/* Pings tell the daemons whether the owner serves from a standby because the primary is down.
 */
void store_client_set_fallback(struct store_client *c, bool fallback);

/* Pings tell the daemons whether the owner's gateway can serve every request. */
void store_client_set_healthy(struct store_client *c, bool healthy);
/* Has some gateway told a daemon so in the last 15 seconds? */
bool store_client_knows_healthy_gateway(const struct store_client *c);

/* What the nodes that are up allow in every partition. Writes imply reads. */
enum store_reach { STORE_REACH_NONE, STORE_REACH_READS, STORE_REACH_WRITES };
enum store_reach store_client_reach(struct store_client *c);

/* The highest position that daemons of this cluster have reported; all 0 before the first. */
const struct wire_pg_position *store_client_pg_position(const struct store_client *c);

/* The node has answered its last ping and serves. */
bool store_node_up(const struct store_client *c, uint16_t node);
/* How often the node has become writable: it is up again, or its disk has room again. */
uint64_t store_node_gains(const struct store_client *c, uint16_t node);
/* Are enough nodes for a write up and writable, or may they be at any moment? */
bool store_client_writable(const struct store_client *c);
/* Must writes wait, because connections use a read-only key? */
bool store_client_awaits_key(const struct store_client *c);
/* Are they not writable only because disks are full? */
bool store_client_full(const struct store_client *c);
/* Are enough nodes for a write up, full or not? For readiness: pulls go on with full disks. */
bool store_client_quorum_up(const struct store_client *c);
unsigned store_client_map_nodes_up(const struct store_client *c);
/* Includes the nodes outside the map, which get no writes but can serve reads. */
unsigned store_client_nodes_up(const struct store_client *c);
