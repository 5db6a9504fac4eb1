/*
 * The database session of a migration. It is blocking, because scripts use the simple query
 * protocol.
 *
 * A transaction that waits for a table lock blocks all later queries on that table.
 * Transactions here therefore wait only briefly, then roll back and retry. A backup that reads
 * all tables for hours thus delays only the migration.
 */
#pragma once

#include <libpq-fe.h>
#include <stddef.h>
#include <stdint.h>

struct session {
	PGconn *pg;
	PGconn *guard; /* does nothing but hold the advisory lock in an open transaction */
	const char *serving_role; /* the role that is granted access to the data, or "" */
};

#define SESSION_CONNECT_MS 60000

/* Connects once and logs nothing: check PQstatus(s->pg). Call session_close() in any case. */
void session_try(struct session *s, const char *url, bool writable, int64_t timeout_ms);
/* With `lock`, waits for other migrations and excludes them until session_close(). */
int session_open(struct session *s, const char *url, bool lock);
void session_close(struct session *s);

/*
 * Fails if a synchronous standby stays missing for 30 seconds, or for `ms` if that is longer.
 * A commit would block and keep its locks.
 */
int session_wait_for_standby(struct session *s, int64_t ms);
/* Runs one statement outside a transaction. It must not block other sessions. */
int session_run(struct session *s, const char *what, const char *sql);
/* Runs the statements in one transaction, retrying lock timeouts for ten minutes. */
int session_transaction(struct session *s, const char *what, const char *const *sql,
			size_t count);

/*
 * Returns a result for the caller to PQclear(), or logs an error and returns NULL. `param` is
 * $1, or NULL.
 */
PGresult *session_rows(struct session *s, const char *what, const char *sql, const char *param);
int session_error(const struct session *s);
