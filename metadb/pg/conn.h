/*
 * One connection to PostgreSQL: a state machine on the loop.
 *
 *   CLOSED ──open──▶ CONNECTING ──▶ IDLE ◀──▶ BUSY          any failure ──▶ CLOSED
 *
 * It runs one piece of work at a time: all its statements in one pipeline with one Sync, which
 * PostgreSQL treats as one transaction. A connection that is lost fails its work at once. It
 * never reconnects by itself: that is the pool's decision. Loop thread only.
 */
#pragma once

#include <stdint.h>

#include "metadb/pg/bind.h"
#include "proto/async/loop.h"

struct pg_conn;

#define PG_STATEMENTS_MAX 8

enum pg_effect {
	PG_READ,  /* changes nothing: may be sent again when a connection is lost */
	PG_WRITE, /* a lost answer is ERR_UNKNOWN_OUTCOME */
};

/*
 * Statements for one pipeline, and their results. pg_conn_run() copies the statements; the
 * struct itself must live until on_done.
 */
struct pg_work {
	const struct pg_stmt *stmt;
	unsigned count;
	const char *label; /* static text for the log: the statements may be freed before it is
			      needed */
	enum pg_effect effect;
	bool open_transaction; /* part of an explicit transaction, which does not end at the
				  Sync */
	bool continues;	  /* that transaction has begun, and may have failed: no preamble */
	bool tentative;	  /* repeated in another form if it fails, so errors are not logged */
	bool yields;	  /* repeated after a lock timeout, which is therefore not logged */
	bool preemptible; /* a revocation may have it canceled (pool/preempt.c) */
	bool lookup;	  /* if it only reads, it may rely on the role's settings (session.c) */
	bool fallback;	  /* set for a retry: applies the settings, and prepares no statement */
	int64_t deadline_ms; /* on the loop's clock */
	struct pg_result *result[PG_STATEMENTS_MAX];
	/* 0 or the first error. `retry`: it was rolled back by a deadlock or a serialization
	 * failure, or never reached the server, and may be sent again as a whole. */
	int rc;
	bool retry;
	bool not_ready;	   /* the server is not the primary, or no keeper has verified it yet */
	bool read_only;	   /* with not_ready: it has refused to write */
	bool foreign;	   /* with not_ready: it has failed the check of cluster_uuid */
	bool lacks_schema; /* an object is missing or inaccessible */
	bool yielded;	   /* with `yields`: a lock timeout has rolled it back */
	bool preempted;	   /* with `preemptible`: it was canceled, and nothing is committed */
};

struct pg_conn_handler {
	/* The work given to pg_conn_run() is over; the connection is IDLE or CLOSED. */
	void (*on_done)(void *arg, struct pg_work *w);
	/* Called when it becomes IDLE for the first time, or CLOSED (`why` is the reason). */
	void (*on_state)(void *arg, bool up, const char *why);
	/* Optional. The work fails for a reason that its caller does not expect. */
	void (*on_error)(void *arg, const char *why);
};

struct pg_servers;

struct pg_conn_options {
	const char *url;
	const char *name;     /* application_name */
	bool pooled;	      /* a pooler is in use: no startup options (session.c) */
	bool known_addresses; /* metadb/pg/connect.h */
	bool standby;	      /* the URL is that of a standby */
	bool optional;	      /* its failures fail no request, so they are not counted */
	bool has_alternative; /* jobs do not wait for a server that is unreachable */
	bool marks_former, accepts_former; /* metadb/core/metadb.h */
	int only_server;		   /* metadb/pg/connect.h */
	int reserved_for_reads;		   /* connections of a pool that writes cannot take */
	/* Statements run only in the database of this registry. "": of any registry that has a
	 * cluster map. NULL: in any database. */
	const char *cluster_uuid;
	int64_t connect_timeout_ms;
	int64_t statement_timeout_ms; /* the server times out before we do */
};

/* True in a gateway worker. These are numerous, so their connections must be cheap. */
static inline bool pg_is_worker(const struct pg_conn_options *o)
{
	return o->reserved_for_reads > 0;
}

/* The options are kept by reference. Closed until pg_conn_open(). */
struct pg_conn *pg_conn_new(struct loop *l, const struct pg_conn_options *o,
			    struct pg_servers *servers, const struct pg_conn_handler *h,
			    void *arg);
/* Closes without calling the handler. */
void pg_conn_free(struct pg_conn *c);

void pg_conn_open(struct pg_conn *c);
/* Valid while it is connected. */
const struct pg_address *pg_conn_address(const struct pg_conn *c);
bool pg_conn_idle(const struct pg_conn *c);
bool pg_conn_closed(const struct pg_conn *c);
/* Work runs, and the packets that were sent for it are not acknowledged (metadb/pg/socket.h).
 */
bool pg_conn_cut_off(const struct pg_conn *c);
/* The server has ended the last connection because of an orderly shutdown. */
bool pg_conn_shut_down(const struct pg_conn *c);
/* Fails what runs and closes; on_done and on_state are called. */
void pg_conn_abort(struct pg_conn *c, const char *why);

/* On an idle connection. on_done is called later, never from inside. */
void pg_conn_run(struct pg_conn *c, struct pg_work *w);

/* Results belong to the work's owner. */
void pg_work_clear(struct pg_work *w);
