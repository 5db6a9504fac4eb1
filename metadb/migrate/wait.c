/*
 * Waits for the primary before a migration. A gateway must be able to start while the primary
 * is down, so the wait also ends when a standby shows that there is nothing to migrate.
 */
#include <string.h>
#include <unistd.h>

#include "metadb/migrate/changes.h"
#include "metadb/migrate/migrate.h"
#include "proto/async/loop.h"
#include "proto/base/err.h"
#include "proto/base/log.h"
#include "proto/settings/settings.h"

constexpr int TEXT_MAX = 1024;
#define QUOTED(text) log_quote((char[500]){}, 500, text, strlen(text))
/* A migration records its scripts with negative numbers until it is complete. */
#define UNFINISHED_SQL "SELECT FROM schema_version WHERE version < 0"

/* Returns NULL if the schema needs no migration, or else the reason. */
static const char *check_schema(struct session *s, struct database_state *d)
{
	PGresult *rows;
	int rc;

	if (PQstatus(s->pg) != CONNECTION_OK || read_state(s, d) < 0)
		return PQerrorMessage(s->pg);
	if (d->version > schema_changes[schema_changes_count - 1].version)
		return NULL;
	if (memchr(d->missing, 1, schema_changes_count) != NULL)
		return "its schema is older than this program's";
	rows = session_rows(s, "reading the schema version", UNFINISHED_SQL, NULL);
	rc = rows == NULL ? session_error(s) : PQntuples(rows) == 0;
	PQclear(rows);
	if (rc == 0)
		return "it has an unfinished migration";
	if (rc > 0)
		rc = part_is_current(s, &part_functions);
	if (rc > 0)
		rc = part_is_current(s, &part_triggers);
	if (rc == 0)
		return "its functions or triggers differ from this program's";
	return rc < 0 ? PQerrorMessage(s->pg) : NULL;
}

/* If the standby cannot replace the primary, appends the reason to `why` as a log field. */
static bool standby_is_current(const char *url, char why[TEXT_MAX])
{
	int needed = schema_changes[schema_changes_count - 1].version;
	struct database_state d = {.version = 0};
	struct session s = {.pg = NULL};
	size_t len = strlen(why);
	const char *fault;

	session_try(&s, url, false, SESSION_CONNECT_MS);
	fault = check_schema(&s, &d);
	if (fault != NULL)
		snprintf(why + len, TEXT_MAX - len, " standby=%s", QUOTED(fault));
	else
		log_warn("migration skipped: the primary is unreachable, and the standby has "
			 "the schema that this program needs",
			 "checked=\"%s\" has=%d needs=%d not_checked=\"the role's settings and "
			 "privileges\" %s",
			 d.version > needed ? "schema version"
					    : "schema version, functions, triggers",
			 d.version, needed, why);
	session_close(&s);
	return fault == NULL;
}

static bool primary_is_up(const char *url, int64_t timeout_ms, char why[TEXT_MAX])
{
	struct session s = {.pg = NULL};
	bool up;

	session_try(&s, url, true, timeout_ms);
	up = PQstatus(s.pg) == CONNECTION_OK;
	snprintf(why, TEXT_MAX, "text=%s", QUOTED(PQerrorMessage(s.pg)));
	session_close(&s);
	return up;
}

int schema_wait(const char *url, const char *standby_url, int64_t wait_ms)
{
	int64_t until_ms = clock_now_ms() + wait_ms;
	bool has_standby = *standby_url != '\0';
	/* The first attempt is short, so that a silent primary does not delay the fallback. */
	int64_t timeout_ms =
		has_standby ? settings()->database_connect_timeout : SESSION_CONNECT_MS;
	char why[TEXT_MAX], logged[TEXT_MAX] = "";

	for (; !primary_is_up(url, timeout_ms, why); timeout_ms = SESSION_CONNECT_MS) {
		if (has_standby && standby_is_current(standby_url, why))
			return 1;
		if (clock_now_ms() >= until_ms && timeout_ms == SESSION_CONNECT_MS) {
			log_error("migration failed", "at=\"connecting\" %s", why);
			return ERR_UNAVAILABLE;
		}
		if (strcmp(logged, why) != 0)
			log_warn("waiting for PostgreSQL", "%s", why);
		memcpy(logged, why, sizeof(logged));
		sleep(1);
	}
	return 0;
}
