/*
 * Releases 0.1.0 to 0.3.0 report the same version and name their sessions alike, but their
 * statements differ. Every gateway worker and keeper polls the cluster map every two seconds,
 * so this module watches the database for a while. Only activity after the start counts,
 * because PgBouncer keeps the sessions of stopped processes open.
 *
 * With the functions of 0.3.0 or later installed, only what the previous release never does is
 * evidence, so a rolling upgrade is never refused:
 *
 *   0.4.0  and later releases report themselves in secret_process, with their version.
 *   0.3.0  reports itself there without a version.
 *   0.2.0  adopted() recognizes its poll, and records it in secret_process as instance 0.
 *   0.1.0  pg_stat_activity shows the last statement of its poll, or an authorization.
 *
 * No release from 0.3.0 on serves an older database. There, every session with the name of
 * a gateway worker or keeper is evidence too, unless the name ends with a version.
 */
#include "metadb/migrate/old_processes.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "proto/async/loop.h"
#include "proto/base/err.h"

/* Matches the versions from 0.4.0 on that must stop. */
#define OLD_VERSIONS "0[.][4-6][.]0"

/* A row of secret_process is renewed after five to seven seconds. */
#define WATCH_MS 10000
#define PAUSE_US 50000

/* The transaction fixes now(), and keeps PgBouncer from reusing the sessions under watch. */
#define BEGIN_SQL "BEGIN ISOLATION LEVEL READ COMMITTED"

#define SESSIONS_SQL \
	"FROM pg_stat_activity WHERE datname = current_database() AND usesysid IS NOT NULL "

/* PostgreSQL hides `query` and `query_start` of other roles, such as database.serving_role. */
#define ACTIVE_SQL                                           \
	"SELECT application_name, client_addr " SESSIONS_SQL \
	"AND coalesce(query_start > now(), true) "

#define FIRST_RELEASE_SQL                                              \
	"query = 'SELECT (SELECT mode FROM registry_mode WHERE one)' " \
	"OR query ~ '^SELECT .*\\mfind_(one_)?rights\\(\\$1, ' "

/*
 * Returns the names of `processes`, and whether one could still appear. Behind PgBouncer, which
 * reports another process ID than the server ($1), a client need not have a session.
 */
#define SAMPLE_SQL(processes)                                                        \
	"SELECT string_agg(DISTINCT concat_ws(' at ', name, host(address)), ', '), " \
	"pg_backend_pid() <> $1 OR EXISTS (SELECT " SESSIONS_SQL                     \
	"AND application_name !~ ' (?!" OLD_VERSIONS ")\\d+[.]\\d+[.]\\d+$') "       \
	"FROM (" processes ") p(name, address)"

/* The schema of 0.3.0 lacks the column `version`. */
static const char recorded_sql[] = SAMPLE_SQL(
	ACTIVE_SQL "AND (" FIRST_RELEASE_SQL
		   ") UNION SELECT name, address FROM secret_process s "
		   "WHERE coalesce(to_jsonb(s) ->> 'version' ~ '^" OLD_VERSIONS "$', true) "
		   "AND seen_at BETWEEN now() AND clock_timestamp()");

/* The statements identify processes whose database.url overrides application_name. */
static const char named_sql[] = SAMPLE_SQL(
	ACTIVE_SQL "AND (application_name ~ '^packhouse-metadb$|/\\d+$' OR " FIRST_RELEASE_SQL
		   "OR query = 'SELECT max(version) FROM schema_version')");

#define WHAT "looking for processes of older releases"

/* Sets *names, for the caller to free, if there are old processes. */
static int watch(struct session *s, const char *sql, char **names)
{
	int64_t until_ms = clock_now_ms() + WATCH_MS;
	char pid[16];

	snprintf(pid, sizeof(pid), "%d", PQbackendPID(s->pg));
	for (;;) {
		bool is_last = clock_now_ms() >= until_ms;
		PGresult *rows = session_rows(s, WHAT, sql, pid);

		if (rows == NULL)
			return session_error(s);
		if (!PQgetisnull(rows, 0, 0))
			*names = xstrdup(PQgetvalue(rows, 0, 0));
		is_last |= *names != NULL || PQgetvalue(rows, 0, 1)[0] == 'f';
		PQclear(rows);
		if (is_last)
			return 0;
		usleep(PAUSE_US);
		rows = session_rows(s, WHAT, "SELECT pg_stat_clear_snapshot()", NULL);
		if (rows == NULL)
			return session_error(s);
		PQclear(rows);
	}
}

int report_old_processes(struct session *s, void (*report)(void *arg, const char *text),
			 void *arg)
{
	PGresult *rows =
		session_rows(s, WHAT, "SELECT to_regproc('secret_processes') IS NULL", NULL);
	char *names = NULL, *text;
	const char *sql;
	int rc;

	if (rows == NULL)
		return session_error(s);
	sql = PQgetvalue(rows, 0, 0)[0] == 't' ? named_sql : recorded_sql;
	PQclear(rows);
	rc = session_run(s, WHAT, BEGIN_SQL);
	if (rc == 0)
		rc = watch(s, sql, &names);
	if (rc == 0)
		rc = session_run(s, WHAT, "ROLLBACK");
	if (names == NULL)
		return rc;
	text = xasprintf("processes older than release 0.7.0 use the database, and would fail "
			 "after the migration. Stop all gateways and keepers, then upgrade "
			 "again. `packhouse up` stops those of its own host; run `packhouse "
			 "down` on the other hosts first. With Compose, run `docker compose "
			 "stop`. On Kubernetes, scale both "
			 "Deployments to 0. Found: %s (there may be others)",
			 names);
	report(arg, text);
	free(text);
	free(names);
	return 1;
}
