/*
 * A pool of connections to PostgreSQL with a queue of jobs. Each caller gets a bounded share of
 * the connections (README.md); its jobs, and those without a caller, start in order.
 *
 * Connections are opened on demand and reopened with a back-off; the pool always keeps, or
 * tries to open, at least one. Others are closed when they are rarely used (pool/README.md):
 * each costs the server some 8 MB. A job fails with ERR_UNAVAILABLE at its deadline, or after
 * database.reconnect_timeout without any connection, but not before the first attempt to
 * connect has ended; a server that does not answer counts as one without connections
 * (metadb/pg/watchdog.h). Jobs that a deadlock has rolled back, and reads whose connection was
 * lost, are retried a few times. Loop thread only.
 */
#pragma once

#include <stdint.h>
#include <stdio.h>
#include <sys/queue.h>

#include "metadb/pg/conn.h"
#include "metadb/pg/group.h"
#include "proto/async/task.h"

struct pg_pool;
struct pg_slot;

/* Work of a task or a batch. pg_job_new() makes it zeroed; fill it in, submit it, end it. */
struct pg_job {
	struct pg_work work;
	/* Called from the event loop, once for each submission. work.rc and work.result are
	 * set. */
	void (*done)(struct pg_job *job);
	void *arg;
	struct task_caller caller; /* zero for batches and for the process's own work */
	enum pg_group_kind group;  /* may share a transaction with jobs of this kind */
	/* Keep the connection for the next submission of this job (explicit transactions). */
	bool hold;
	/* Set with a failure: the server was down, unresponsive or not the primary. A server
	 * that is merely busy is no outage. */
	bool outage;
	/* private to the pool */
	struct pg_pool *pool;
	struct pg_slot *slot;
	enum { PG_JOB_IDLE, PG_JOB_QUEUED, PG_JOB_RUNS } state;
	bool abandoned;
	bool throttled; /* it is queued, and had to wait for its caller's share */
	int tries;
	int64_t queued_us; /* on the clock of clock_now_us() */
	int64_t queued_tick;
	int64_t started_ms;
	int64_t due_tick; /* not sent again before */
	TAILQ_ENTRY(pg_job) link;
};

struct pg_pool *pg_pool_new(struct loop *l, const struct pg_conn_options *o, int connections,
			    int64_t timeout_ms);
/* Queued and running jobs fail with ERR_UNAVAILABLE. Each job must have been ended, or be ended
 * by its done(). */
void pg_pool_free(struct pg_pool *p);

struct pg_job *pg_job_new(struct pg_pool *p);
/* Sets the deadline and runs it as soon as there is a connection; done() is never called
 * inside. */
void pg_job_submit(struct pg_job *job);
/*
 * Frees the job. If it waits, it is not sent; if it runs, it goes on and the answer is dropped.
 * A connection that it holds is returned, or closed if a transaction is open on it.
 */
void pg_job_end(struct pg_job *job);

bool pg_pool_up(const struct pg_pool *p, FILE *why);
/* True if there is no connection, and the server has refused or ignored an attempt since.
 * Behind a pooler, also from a read's outage until the next response. */
bool pg_pool_unreachable(const struct pg_pool *p);
/* When the server last responded, on the loop's clock; 0: never. */
int64_t pg_pool_answered_ms(const struct pg_pool *p);
/* True if commits have been stuck for about the pool's timeout (write_gate.c). */
bool pg_pool_writes_stuck(const struct pg_pool *p);
/* Sets cluster_uuid of struct pg_conn_options. A server that fails the check is foreign, and
 * counts as unreachable. */
void pg_pool_require_cluster(struct pg_pool *p, const char *uuid);
bool pg_pool_foreign(const struct pg_pool *p);
/* How long the server has been without a connection, or unreachable behind a pooler. */
int64_t pg_pool_down_ms(const struct pg_pool *p);
/* Why the last connection or attempt has ended. */
const char *pg_pool_error(const struct pg_pool *p);
/* See metadb_last_error(). */
const char *pg_pool_last_error(const struct pg_pool *p);
/* Closes idle connections that were busy for less than busy_ms since the last call, except for
 * one. The pool calls it periodically. */
void pg_pool_close_spare(struct pg_pool *p, int64_t busy_ms);
/* A quiet pool keeps one connection, and opens another only for a job that has waited long. */
void pg_pool_set_quiet(struct pg_pool *p, bool quiet);

/* Replaces the connections, preferably with ones to another address. */
void pg_pool_reconnect(struct pg_pool *p, const char *why);

/* For the primary's pool only; see lineage.h and survey.h. */
struct pg_lineage *pg_pool_lineage(struct pg_pool *p);
struct pg_survey *pg_pool_survey(const struct pg_pool *p);
/* Identifies all servers again, including that of each connection before its next job. */
void pg_pool_verify_again(struct pg_pool *p);
/* Returns a connection string for the server in use, or NULL. The caller frees it. */
char *pg_pool_server_url(const struct pg_pool *p);

/* How many connections were lost or opened so far. While it stays the same, it is the same
 * server with the same history; a new connection may lead to another one. */
uint64_t pg_pool_reconnects(const struct pg_pool *p);
/* The last connection that ended was closed by an orderly shutdown of its server. */
bool pg_pool_shut_down(const struct pg_pool *p);

/*
 * Sandboxes. Between begin and end, all statements and lookups of the running task share one
 * transaction, which is never committed. The task must not cache what it reads, spawn tasks or
 * wait for a client.
 */
int await_pg_sandbox_begin(struct pg_pool *p, struct arena *a) MUST_CHECK;
/* Replaces pg_job_submit() while task_caller()->sandbox is set. */
int await_pg_sandbox_run(struct pg_work *w) MUST_CHECK;
/* True if other work has waited for half a second for the sandbox's locks or for a connection.
 */
bool await_pg_sandbox_must_yield(void);
/* True if changes_preempt() has canceled one of its statements. */
bool pg_sandbox_was_preempted(void);
void await_pg_sandbox_end(void);
