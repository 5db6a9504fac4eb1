/*
 * The state that the tasks of `packhouse-metadb serve` share. Everything runs on one event
 * loop.
 */
#pragma once

#include "metadb/cluster/cluster_rows.h"
#include "metadb/cluster/keys.h"
#include "metadb/cluster/partitions.h"
#include "metadb/core/metadb.h"
#include "metadb/keeper/bucket/keeper_bucket.h"
#include "metadb/keeper/key_rotation.h"
#include "metadb/keeper/reachability.h"
#include "metadb/keeper/repair/cluster.h"
#include "metadb/keeper/repair/strays.h"
#include "metadb/keeper/repair/throttle.h"
#include "proto/async/buf.h"
#include "proto/async/loop.h"
#include "proto/wire/wire.h"

#define DAEMONS_MAX	    1024
#define RECONCILE_TASKS_MAX 64

struct jobs;
struct thread_pool;

/* The identity of this keeper, by which others can see that it is dead. */
struct keeper_lease {
	int64_t incarnation; /* at random */
	char endpoint[192];  /* only one process at a time can listen there */
};

struct keeper {
	struct loop *loop;
	struct metadb *db;
	struct buf_pool *pool;
	struct node_registry *registry;
	struct probe *probe;
	struct cluster cluster;
	struct keeper_lease lease;
	struct reachability reach;
	struct jobs *jobs;
	struct problem_reporter *problems;
	struct outgoing *outgoing; /* the HTTP client for other servers */
	struct keeper_bucket bucket;
	struct throttles paces;
	struct strays strays;
	struct thread_pool *planner; /* one thread, for the planner of places */
	char writer[192]; /* whose transaction does not end, so that no move does; "": nobody's
			   */
	const char *why_not;	 /* what it said last: not all places can move */
	const char *out_held_by; /* and why a silent disk is not given up */
	struct timer drain;
	bool stopping;
	/* As of the last round of the bootstrap job; empty and 0 before the first. */
	char cluster_uuid[37];
	int schema_version;
	bool reachable;
	/* This server is the adopted one, and every live daemon has reported its position. */
	bool adopted;
	bool waits;  /* this server is not adopted: changes wait for `adopt` */
	bool behind; /* it is older than a position that daemons have reported */
	bool logged_waits;
	bool catching_up; /* after `adopt`, until the work list has been empty once */
	/* Positions of the adopted server, zeros: not known. The newest one that was read, and
	 * metadb_reconnects() then; */
	struct wire_pg_position newest_position;
	uint64_t newest_reconnects;
	/* one that a later commit has confirmed, so that its synchronous standbys have it; */
	struct wire_pg_position confirmed_position;
	struct wire_pg_position position; /* what daemons are told; */
	struct wire_pg_position
		highest_position; /* the highest one that anybody has reported */
	int64_t highest_epoch;	  /* that a daemon has reported */
	int64_t hears_since_ms;	  /* since when announcements of daemons are taken */
	int64_t delay_report_due_ms;
	struct cluster_figures figures;
	struct node_debts debts; /* what daemons are told that they lack; in its arena */
	struct arena *debts_arena;
	bool keyed;	       /* daemons are listened to only if they have a key */
	struct peer_list keys; /* what they are told; in its arena */
	struct daemon_keys daemon_keys;
	struct arena *keys_arena;
	struct key_rotation key_turns;
	/* cluster.daemons, taken apart */
	char *daemon_names; /* the text that `daemon` points into */
	const char *daemon[DAEMONS_MAX];
	size_t daemons;
};

/*
 * The node registry receives the announcements of storage daemons at keeper.bind, registers the
 * daemons and answers with the cluster's uuid and epoch. -errno when the address cannot be
 * bound.
 */
int node_registry_open(struct keeper *k, struct node_registry **out) MUST_CHECK;
void node_registry_close(struct node_registry *r); /* no registration may run */
const char *node_registry_address(const struct node_registry *r);
/* Has the daemon with this disk announced itself since this keeper started? */
bool node_registry_heard(const struct node_registry *r, const char *uuid);
/* The settings that a daemon has announced, or NULL. Valid until the task waits. */
const char *node_registry_settings(const struct node_registry *r, uint64_t incarnation);
/* Returns a line "NAME TEXT" for each running daemon that announces this enum wire_state. */
const char *node_registry_describe(const struct node_registry *r, struct arena *a,
				   unsigned state, const char *text);

/* Makes the identity of a keeper that has just begun to listen at this address. */
void keeper_lease_begin(struct keeper_lease *lease, const char *address);

/* Somebody has reported a position of PostgreSQL; the next round compares it with the
 * server's. */
void keeper_note_position(struct keeper *k, const struct wire_pg_position *position);
