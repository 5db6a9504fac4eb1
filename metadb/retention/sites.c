/* Wrappers of the SQL functions of operations/sites.sql. */
#include "metadb/retention/sites.h"

#include "metadb/core/metadb_private.h"
#include "metadb/core/query.h"
#include "metadb/core/standby.h"
#include "proto/settings/settings.h"

int await_pulls_report(struct metadb *db, const struct pulls_report *report, int64_t *server_ms)
{
	struct standby_state standby;

	metadb_standby(db, &standby);
	return await_db_int64(db,
			      DB_WRITE("SELECT pulls_report($1, $2, $3, $4, $5, $6, $7)",
				       report->source, report->name, report->site,
				       standby.lag_ms, report->until_ms, report->lost,
				       report->exiting),
			      server_ms);
}

int await_pull_reporters_check(struct metadb *db)
{
	bool has_standby = settings()->database_standby_url[0] != '\0';

	return await_db_exec(db, DB_WRITE("SELECT pull_reporters_check($1)", has_standby));
}

int await_cleanup_pause_into(struct metadb *db, json_t *object)
{
	struct arena *a = arena_new();
	json_t *rows;
	int rc = await_db_objects(db, a,
				  DB_READ("SELECT nullif(u, 'infinity') AS until "
					  "FROM cleanup_paused_until() u WHERE u IS NOT NULL"),
				  &rows);

	if (rc >= 0)
		json_object_set(object, "cleanup_pause",
				json_array_size(rows) > 0 ? json_array_get(rows, 0)
							  : json_null());
	arena_free(a);
	return rc < 0 ? rc : 0;
}

int await_site_list(struct metadb *db, struct arena *a, json_t **rows)
{
	return await_db_objects(
		db, a,
		DB_READ("SELECT name, created_at, reported_at, site_silent(s) AS silent, "
			"lag_ms / 1000 AS lag_seconds FROM second_site s ORDER BY name"),
		rows);
}

int await_site_delete(struct metadb *db, const struct actor *who, const char *name)
{
	return await_db_yes(db, DB_WRITE("SELECT site_delete(" ACTOR_SQL ", $5)", who, name),
			    ERR_NOT_FOUND);
}
