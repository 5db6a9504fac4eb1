/*
 * Runs the statements of a migration, with its advisory lock and with retries after lock
 * timeouts.
 */
#include "metadb/migrate/session.h"

#include <poll.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "metadb/schema/lock_keys.h"
#include "proto/async/loop.h"
#include "proto/base/err.h"
#include "proto/base/log.h"

#define GUARD_SQL                                \
	"BEGIN ISOLATION LEVEL READ COMMITTED; " \
	"SET LOCAL idle_in_transaction_session_timeout = 0"
constexpr int LOCK_PAUSE_US = 200000;

/*
 * Autovacuum releases a table only after another session has waited for deadlock_timeout, which
 * is one second. If a vacuum is running, some attempts therefore wait that long.
 */
#define SHORT_WAIT_SQL                                                                       \
	"SELECT set_config('statement_timeout', '0', true), set_config('lock_timeout', "     \
	"CASE WHEN random() < 0.3 AND EXISTS (SELECT FROM pg_locks l WHERE l.granted "       \
	"AND l.database = (SELECT oid FROM pg_database WHERE datname = current_database()) " \
	"AND l.mode = 'ShareUpdateExclusiveLock' AND l.pid <> pg_backend_pid()) "            \
	"THEN '1500ms' ELSE '200ms' END, true)"

/* Like commits_would_hang(), which an empty database lacks. */
#define NO_STANDBY_SQL                                                                      \
	"SELECT WHERE current_setting('synchronous_standby_names') <> '' "                  \
	"AND current_setting('synchronous_commit') NOT IN ('off', 'local') AND NOT EXISTS " \
	"(SELECT FROM pg_stat_replication WHERE sync_state IS DISTINCT FROM 'async')"

constexpr int COMMIT_LIMIT_SECONDS = 30;
constexpr int PAUSE_SECONDS = 1;
constexpr int RETRY_LIMIT_MS = 10 * 60 * 1000;

/* A result in addition to those of err.h: the statement could not get a lock. */
constexpr int LOCK_FAILED = 1;

static int log_failure(PGconn *pg, const char *what)
{
	char quoted[1024];
	const char *text = PQerrorMessage(pg);

	log_error("migration failed", "at=\"%s\" text=%s", what,
		  log_quote(quoted, sizeof(quoted), text, strlen(text)));
	return PQstatus(pg) == CONNECTION_OK ? ERR_PROTOCOL : ERR_UNAVAILABLE;
}

static bool is_lock_failure(const PGresult *res)
{
	const char *state = PQresultErrorField(res, PG_DIAG_SQLSTATE);

	return state != NULL && (strcmp(state, "55P03") == 0 || strcmp(state, "40P01") == 0);
}

static int take_result(PGconn *pg, const char *what, PGresult *res)
{
	ExecStatusType status = PQresultStatus(res);
	bool lock_failed = is_lock_failure(res);

	PQclear(res);
	if (status == PGRES_COMMAND_OK || status == PGRES_TUPLES_OK ||
	    status == PGRES_EMPTY_QUERY) /* a script may consist of a comment */
		return 0;
	return lock_failed ? LOCK_FAILED : log_failure(pg, what);
}

static int run(PGconn *pg, const char *what, const char *sql)
{
	return take_result(pg, what, PQexec(pg, sql));
}

/* PostgreSQL applies no timeout to a commit. */
static int commit(PGconn *pg, const char *what)
{
	struct pollfd fd = {.fd = PQsocket(pg), .events = POLLIN};
	int rc;

	if (!PQsendQuery(pg, "COMMIT"))
		return log_failure(pg, what);
	while (PQconsumeInput(pg) && PQisBusy(pg))
		if (poll(&fd, 1, COMMIT_LIMIT_SECONDS * 1000) == 0) {
			log_error("migration failed",
				  "at=\"%s\" text=\"a commit did not finish in %d "
				  "seconds; check the synchronous standbys and the disk of "
				  "PostgreSQL, and try again\"",
				  what, COMMIT_LIMIT_SECONDS);
			return ERR_UNAVAILABLE;
		}
	rc = take_result(pg, what, PQgetResult(pg));
	PQclear(PQgetResult(pg)); /* the end of the response */
	return rc;
}

int session_wait_for_standby(struct session *s, int64_t ms)
{
	const char *what = "checking the standbys";

	for (int64_t left = MAX(ms / 1000, COMMIT_LIMIT_SECONDS); left > 0;
	     left -= PAUSE_SECONDS) {
		PGresult *rows = session_rows(s, what, NO_STANDBY_SQL, NULL);
		int rc = rows == NULL ? session_error(s) : PQntuples(rows);

		PQclear(rows);
		if (rc <= 0)
			return rc;
		sleep(PAUSE_SECONDS);
	}
	log_error("migration failed",
		  "at=\"%s\" text=\"commits wait for a synchronous standby, but none is "
		  "connected; start the standby or reset synchronous_standby_names, and "
		  "try again\"",
		  what);
	return ERR_UNAVAILABLE;
}

/* For statements that are not retried. */
static int run_once(PGconn *pg, const char *what, const char *sql)
{
	int rc = run(pg, what, sql);

	return rc == LOCK_FAILED ? log_failure(pg, what) : rc;
}

static void ignore_notice(void *, const char *text)
{
	(void)text; /* "does not exist, skipping" */
}

/* `wanted` selects among several servers. Options in the URL override the arguments. */
static PGconn *connect_server(const char *url, const char *wanted, int64_t timeout_ms)
{
	static const char *const key[] = {"target_session_attrs", "connect_timeout",
					  "fallback_application_name", "dbname", NULL};
	char seconds[24];
	const char *value[] = {wanted, seconds, ("packhouse-metadb migrate " PACKHOUSE_VERSION),
			       url, NULL};

	snprintf(seconds, sizeof(seconds), "%d", (int)((timeout_ms + 999) / 1000));
	return PQconnectdbParams(key, value, 1);
}

void session_try(struct session *s, const char *url, bool writable, int64_t timeout_ms)
{
	s->pg = connect_server(url, writable ? "read-write" : "any", timeout_ms);
}

static PGconn *connect_to(const char *url)
{
	PGconn *pg = connect_server(url, "read-write", SESSION_CONNECT_MS);

	if (PQstatus(pg) == CONNECTION_OK) {
		PQsetNoticeProcessor(pg, ignore_notice, NULL);
		return pg;
	}
	log_failure(pg, "connecting");
	PQfinish(pg);
	return NULL;
}

/* Returns 1 if the lock was acquired for this transaction, or 0 if another session holds it. */
static int try_lock(PGconn *guard)
{
	int rc = run_once(guard, "locking", GUARD_SQL);
	PGresult *res;
	char sql[80];

	if (rc < 0)
		return rc;
	snprintf(sql, sizeof(sql), "SELECT pg_try_advisory_xact_lock(%d, %d)", LOCK_CLASS_SITE,
		 LOCK_MIGRATION);
	res = PQexec(guard, sql);
	if (PQresultStatus(res) == PGRES_TUPLES_OK)
		rc = PQgetvalue(res, 0, 0)[0] == 't';
	else
		rc = log_failure(guard, "locking");
	PQclear(res);
	return rc;
}

/*
 * Polls for the lock, in a new transaction each time. A blocking wait would deadlock: CREATE
 * INDEX CONCURRENTLY in the lock's holder waits for every transaction that has a snapshot.
 */
static int take_lock(PGconn *guard)
{
	int rc;

	while ((rc = try_lock(guard)) == 0) {
		rc = run_once(guard, "locking", "ROLLBACK");
		if (rc < 0)
			return rc;
		usleep(LOCK_PAUSE_US);
	}
	return rc < 0 ? rc : 0;
}

int session_open(struct session *s, const char *url, bool lock)
{
	*s = (struct session){.pg = connect_to(url)};
	if (s->pg == NULL)
		return ERR_UNAVAILABLE;
	if (!lock)
		return 0;
	s->guard = connect_to(url);
	return s->guard == NULL ? ERR_UNAVAILABLE : take_lock(s->guard);
}

void session_close(struct session *s)
{
	PQfinish(s->pg);
	PQfinish(s->guard);
}

int session_run(struct session *s, const char *what, const char *sql)
{
	return run_once(s->pg, what, sql);
}

/* *since is the time of the first failed attempt, or 0 if this is the first. */
static int wait_before_retry(const char *what, int64_t *since)
{
	if (*since == 0) {
		*since = clock_now_ms();
		log_warn("migration is waiting for a lock",
			 "at=\"%s\" text=\"another transaction, such as a backup, has locked a "
			 "table that the migration changes\"",
			 what);
	} else if (clock_now_ms() - *since > RETRY_LIMIT_MS) {
		log_error("migration failed",
			  "at=\"%s\" text=\"another transaction has locked a table for ten "
			  "minutes; run the migration again after that transaction ends\"",
			  what);
		return ERR_UNAVAILABLE;
	}
	sleep(PAUSE_SECONDS);
	return 0;
}

static int try_transaction(struct session *s, const char *what, const char *const *sql,
			   size_t count)
{
	int rc = run(s->pg, what, "BEGIN");

	if (rc == 0)
		rc = run(s->pg, what, SHORT_WAIT_SQL);
	for (size_t i = 0; rc == 0 && i < count; i++)
		rc = run(s->pg, what, sql[i]);
	if (rc == LOCK_FAILED)
		return run(s->pg, what, "ROLLBACK") < 0 ? ERR_UNAVAILABLE : LOCK_FAILED;
	return rc < 0 ? rc : commit(s->pg, what);
}

int session_transaction(struct session *s, const char *what, const char *const *sql,
			size_t count)
{
	int64_t since = 0;
	int rc;

	while ((rc = try_transaction(s, what, sql, count)) == LOCK_FAILED) {
		rc = wait_before_retry(what, &since);
		if (rc < 0)
			return rc;
	}
	return rc;
}

PGresult *session_rows(struct session *s, const char *what, const char *sql, const char *param)
{
	PGresult *res = param == NULL
				? PQexec(s->pg, sql)
				: PQexecParams(s->pg, sql, 1, NULL, &param, NULL, NULL, 0);

	if (PQresultStatus(res) == PGRES_TUPLES_OK)
		return res;
	log_failure(s->pg, what);
	PQclear(res);
	return NULL;
}

int session_error(const struct session *s)
{
	return PQstatus(s->pg) == CONNECTION_OK ? ERR_PROTOCOL : ERR_UNAVAILABLE;
}
