/*
 * Finds processes that are too old for a rolling upgrade: those that report a version before
 * the previous release, and those that are connected to an older schema than that release's.
 * Newer programs may already be waiting there, so a session's name can clear it.
 *
 * A stopped process leaves its report behind, and PgBouncer keeps its sessions. Recent activity
 * is therefore watched until it either continues or is ten seconds old.
 */
#include "metadb/migrate/old_processes.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "proto/base/err.h"

constexpr int PAUSE_US = 100000;
constexpr int SCHEMA_WITH_REPORTS = 261;

/* PostgreSQL hides `query_start` of other roles, such as database.serving_role. */
#define SESSIONS_SQL                                                                    \
	"SELECT application_name, client_addr, "                                        \
	"substring(application_name FROM ' ([\\d.]+)$'), coalesce(query_start, now()) " \
	"FROM pg_stat_activity WHERE datname = current_database() "                     \
	"AND application_name ~ '(^packhouse-metadb|^pooled gateway|/\\d+)( [\\d.]+)?$'"

/* A report is renewed after five to seven seconds. Its first form had no column `version`. */
#define REPORTS_SQL \
	"SELECT name, address, to_jsonb(s) ->> 'version', seen_at FROM secret_process s"

/* Returns the names, the time of the last activity, and whether that is later than $1. */
#define OLD_SQL(processes)                                                           \
	"SELECT string_agg(DISTINCT concat_ws(' at ', name, host(address)), ', '), " \
	"max(at), max(at) > $1 FROM (" processes ") p(name, address, version, at) "  \
	"WHERE at BETWEEN now() - interval '10 seconds' AND clock_timestamp() "      \
	"AND coalesce(string_to_array("                                              \
	"substring(version FROM '^\\d{1,9}(?:\\.\\d{1,9})*'), '.')::integer[] "      \
	"< string_to_array('" PREVIOUS_RELEASE "', '.')::integer[], true)"

int report_old_processes(struct session *s, int schema_version,
			 void (*report)(void *arg, const char *text), void *arg)
{
	const char *sql = schema_version >= PREVIOUS_SCHEMA ? OLD_SQL(REPORTS_SQL)
			  : schema_version < SCHEMA_WITH_REPORTS
				  ? OLD_SQL(SESSIONS_SQL)
				  : OLD_SQL(SESSIONS_SQL " UNION ALL " REPORTS_SQL);
	char last_seen[64] = "infinity", *text;
	PGresult *rows;

	for (;; usleep(PAUSE_US)) {
		rows = session_rows(s, "looking for processes of older releases", sql,
				    last_seen);
		if (rows == NULL)
			return session_error(s);
		if (PQgetisnull(rows, 0, 0)) {
			PQclear(rows);
			return 0;
		}
		if (PQgetvalue(rows, 0, 2)[0] == 't')
			break;
		snprintf(last_seen, sizeof(last_seen), "%s", PQgetvalue(rows, 0, 1));
		PQclear(rows);
	}
	/* deploy/up recognizes the first words. */
	text = xasprintf("processes older than release " PREVIOUS_RELEASE " use the database, "
			 "and would fail after the migration. Stop all gateways and keepers, "
			 "then upgrade again. `packhouse up` stops those of its own host; run "
			 "`packhouse down` on the other hosts first. With Compose, run `docker "
			 "compose stop`. On Kubernetes, scale both Deployments to 0. "
			 "Found: %s (there may be others)",
			 PQgetvalue(rows, 0, 0));
	report(arg, text);
	free(text);
	PQclear(rows);
	return 1;
}
