/*
 * The handle on PostgreSQL that everything in this folder works on: a pool of connections, the
 * batched lookups and two caches of immutable bytes. One a process (a gateway worker, a
 * keeper).
 *
 * All await_ functions of this folder are called from tasks of the handle's loop and answer
 *   0 or a positive count    done
 *   ERR_UNAVAILABLE          PostgreSQL is away or too slow; nothing was changed
 *   ERR_UNKNOWN_OUTCOME      the answer to a change was lost: it may have happened. Answer 503;
 *                            repeating the request is safe, every change here is idempotent or
 *                            guarded by a version
 *   -ECANCELED               the task was cancelled; a change that was sent goes on by itself
 *   ERR_CORRUPT, ERR_PROTOCOL  stored or received values make no sense (logged)
 * and the codes that each function names. Each has the deadline database.timeout; with no
 * connection at all it answers within a second, except to a request, which waits for up to
 * database.outage_wait. Times are Unix seconds, 0 means "none".
 */
#pragma once

#include <stdint.h>
#include <stdio.h>

#include "proto/async/loop.h"
#include "proto/base/arena.h"
#include "proto/base/err.h"

struct metadb;

struct metadb_options {
	const char *url;     /* libpq connection string or URI */
	const char *name;    /* application_name, e.g. "gateway-1/2" */
	bool pooled;	     /* a transaction-pooling pgbouncer is in use */
	bool auxiliary;	     /* a second handle, which the process's metrics and log ignore */
	bool marks_former;   /* it marks former primaries as superseded */
	bool accepts_former; /* it ignores that mark, to adopt such a server */
	int connections;     /* at most */
	int64_t timeout_ms;  /* of a statement or transaction, waiting in the queue included */
	int64_t connect_timeout_ms;
	int64_t upload_life_ms; /* of an upload session, after its last request */
	int64_t protection_ms;	/* retention guarantee for uploaded blobs:
				   metadb/registry/blobs.h */
	size_t manifest_cache;	/* bytes */
	size_t chunk_cache;	/* bytes */
	/* For metadb/pg/router.h; zero outside gateways. */
	const char *standby_url;
	const char *read_urls; /* requires read_standbys_setup() */
	bool prefer_standby;
	int64_t standby_max_lag_ms;
	int64_t outage_wait_ms;
	unsigned waiting_max;
};

/* Reads the common members from settings(); `name` is kept by reference. */
void metadb_options_load(struct metadb_options *o, const char *name);
/* The same for a command that somebody waits for: one connection, and patience with a server
 * that is busy. */
void metadb_options_load_command(struct metadb_options *o, const char *name);

/* Starts to connect; returns at once. Create it after fork, on the loop of this process. */
struct metadb *metadb_open(struct loop *l, const struct metadb_options *o);
/* Running statements fail with ERR_UNAVAILABLE. No task may be waiting in a function of
 * metadb. */
void metadb_close(struct metadb *db);

/*
 * True if a connection is up and the schema is not known to be older than this program needs;
 * otherwise writes the reason to `why` (may be NULL).
 */
bool metadb_up(const struct metadb *db, FILE *why);
/*
 * The most recent reason for a failure on the primary, as one line of ASCII, or NULL if there
 * was none in the last minute. Errors that a client's mistake causes do not count. The text is
 * valid until the task waits.
 */
const char *metadb_last_error(const struct metadb *db);
/* err_text(rc), or that reason if the database can have caused `rc`. `db` may be NULL. */
const char *metadb_error_text(const struct metadb *db, int rc);
/* This PostgreSQL is the adopted one, as of the last look of a map_watch. Otherwise uploads and
 * deletions wait for a keeper, or for `packhouse-metadb adopt`. */
bool metadb_adopted(const struct metadb *db);
/* The last connection that ended was closed by an orderly shutdown of its server. */
bool metadb_shut_down(const struct metadb *db);
/* While this number stays the same, all connections lead to the same server as before. */
uint64_t metadb_reconnects(const struct metadb *db);
/* See pg_pool_set_quiet(). */
void metadb_set_quiet(struct metadb *db, bool quiet);

/* The version of the database's schema. A migration writes it last. */
int await_schema_version(struct metadb *db, int *version) MUST_CHECK;
/* The version that this program was built with. */
int schema_version_needed(void);

/* Who makes a change, for its audit row. */
struct actor {
	int64_t account_id; /* 0: the program itself */
	int64_t token_id;   /* 0: none */
	const char *remote; /* address of the client, or NULL */
	bool follows;	    /* what it gives is taken away by an organization's forge, too:
			       metadb/accounts/forges.h */
};
/* The request id of the audit row is the running task's log_rq(). */
