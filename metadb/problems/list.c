/* Combines the rows of problem_list() with the catalog. */
#include "metadb/problems/list.h"

#include <string.h>

#include "metadb/core/query.h"
#include "metadb/core/standby.h"
#include "proto/async/task.h"
#include "proto/problems/problems.h"
#include "proto/settings/settings.h"

static const char *const severities[] = {"critical", "warning", "info"};

static void append(json_t *list, const struct problem_kind *kind, json_t *found)
{
	json_t *entry =
		json_pack("{s:s, s:s, s:s, s:s}", "code", kind->code, "severity",
			  kind->severity, "summary", kind->summary, "remedy", kind->remedy);

	json_object_update(entry, found);
	json_array_append_new(list, entry);
}

static struct problem_kind kind_of(const char *code)
{
	for (enum problem p = 0; p < PROBLEM_COUNT; p++)
		if (strcmp(problem_catalog[p].code, code) == 0)
			return problem_catalog[p];
	return (struct problem_kind){code, "warning", "A newer release has found a problem",
				     "Finish the upgrade to see the remedy"};
}

static bool has(const json_t *found, enum problem p)
{
	return json_object_get(found, problem_catalog[p].code) != NULL;
}

/* Consumes `found`, which maps each code to its `count` and `details`. */
static json_t *list_json(json_t *found)
{
	bool stale = has(found, PROBLEM_DATABASE_UNAVAILABLE) ||
		     has(found, PROBLEM_DATABASE_FALLBACK) || has(found, PROBLEM_KEEPER_DOWN) ||
		     has(found, PROBLEM_BUCKET_STATE_UNKNOWN) ||
		     has(found, PROBLEM_UPGRADE_UNFINISHED);
	json_t *list = json_array(), *value;
	const char *code;

	for (size_t i = 0; i < sizeof(severities) / sizeof(*severities); i++) {
		json_object_foreach(found, code, value) {
			struct problem_kind kind = kind_of(code);

			if (strcmp(kind.severity, severities[i]) == 0)
				append(list, &kind, value);
		}
	}
	json_decref(found);
	return json_pack("{s:b, s:o}", "stale", stale, "problems", list);
}

static json_t *only(enum problem p, const char *detail)
{
	return json_pack("{s:{s:i, s:[s]}}", problem_catalog[p].code, "count", 1, "details",
			 detail);
}

/* Sets the columns `found` and, if it is wanted and known, `status`. */
static int await_query(struct metadb *db, struct arena *a, bool status, json_t **row)
{
	const struct settings *s = settings();
	bool site = *s->site_name != '\0'; /* which may read a replica of the bucket */

	return await_db_object(
		db, a,
		DB_READ("SELECT problem_list($1 * interval '1 ms', $2 * interval '1 ms', "
			"$3 * interval '1 ms', $4, $5) AS found, CASE WHEN $6 THEN "
			"registry_status($1 * interval '1 ms', $2 * interval '1 ms') "
			"END AS status",
			s->keeper_heartbeat_timeout, s->gateway_scan_lease,
			s->gateway_scan_stale, site ? NULL : s->bucket_url,
			site ? NULL : s->bucket_mode, status),
		row);
}

static int await_fallback(struct metadb *db, struct arena *a, json_t **found)
{
	const char *detail;
	int rc = await_db_text(
		db, a,
		DB_READ("SELECT format('the primary database is unreachable%s; the standby is "
			"%s seconds behind, and database.standby_max_lag is %s seconds', "
			"CASE WHEN lag > $1::bigint "
			"THEN ', and only public packages are served' END, "
			"lag / 1000, $1 / 1000) FROM standby_lag_ms() lag",
			settings()->database_standby_max_lag),
		&detail);

	if (rc == 0)
		*found = only(PROBLEM_DATABASE_FALLBACK, detail);
	return rc;
}

/*
 * Only the primary's list counts, also at a second site: on a standby, every heartbeat and
 * report looks expired.
 */
static int await_list(struct metadb *db, bool status, json_t **out)
{
	struct task_caller *caller = task_caller(), before = *caller;
	struct arena *a = arena_new();
	struct standby_state standby;
	json_t *found = NULL, *row = NULL;
	int rc;

	metadb_standby(db, &standby);
	if (standby.in_use)
		caller->may_use_standby = caller->waits_for_database = false;
	rc = await_query(db, a, status, &row);
	if (standby.in_use)
		*caller = before;
	if (standby.in_use ? rc == ERR_UNAVAILABLE : caller->used_standby)
		rc = await_fallback(db, a, &found);
	else if (rc == 0 && (found = json_incref(json_object_get(row, "found"))) == NULL)
		rc = ERR_PROTOCOL;
	if (rc < 0)
		found = only(PROBLEM_DATABASE_UNAVAILABLE,
			     arena_printf(a, "cannot query the database: %s", err_text(rc)));
	*out = list_json(found);
	if (json_is_object(json_object_get(row, "status")))
		json_object_update(*out, json_object_get(row, "status"));
	arena_free(a);
	return rc;
}

int await_problem_list(struct metadb *db, json_t **out)
{
	return await_list(db, false, out);
}

int await_registry_status(struct metadb *db, json_t **out)
{
	return await_list(db, true, out);
}
