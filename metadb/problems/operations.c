/* The statements for operations/operations.sql and its tables. */
#include "metadb/problems/operations.h"

#include "metadb/core/metadb_private.h"
#include "proto/settings/settings.h"

#define LEASED "finished_at IS NULL AND expires_at > now()"

int await_operation_start(struct metadb *db, struct arena *a, const struct actor *who,
			  const char *kind, const json_t *options, const char **json)
{
	return await_db_text(db, a,
			     DB_WRITE("SELECT operation_start(" ACTOR_SQL
				      ", $5, $6::jsonb)::text",
				      who, kind, options),
			     json);
}

int await_operation_get(struct metadb *db, struct arena *a, const char *kind, int64_t id,
			const char **json)
{
	return await_db_text(db, a,
			     DB_READ("SELECT operation_json(o, true)::text FROM operation o "
				     "WHERE kind = $1 AND id = $2",
				     kind, id),
			     json);
}

int await_operation_list(struct metadb *db, struct arena *a, const char *kind,
			 const char **json)
{
	return await_db_text(
		db, a,
		DB_READ("SELECT json_build_object('operations', ARRAY(SELECT "
			"operation_json(o, false) FROM operation o WHERE kind = $1 "
			"ORDER BY id DESC))::text",
			kind),
		json);
}

int await_job_list(struct metadb *db, struct arena *a, const char **json)
{
	return await_db_text(db, a, DB_READ("SELECT keeper_job_list()::text"), json);
}

int await_settings_list(struct metadb *db, struct arena *a, const char **json)
{
	return await_db_text(db, a,
			     DB_READ("SELECT process_settings_list($1 * interval '1 ms')::text",
				     settings()->keeper_heartbeat_timeout),
			     json);
}

int await_operation_claim(struct metadb *db, struct arena *a, const char *kind, json_t **row)
{
	return await_db_object(
		db, a,
		DB_WRITE("UPDATE operation SET started_at = now(), expires_at = "
			 "DEFAULT WHERE kind = $1 AND started_at IS NULL AND " LEASED
			 " RETURNING id, options",
			 kind),
		row);
}

int await_operation_update(struct metadb *db, int64_t id, const char *phase, int64_t remaining,
			   const json_t *result, const char *error)
{
	return await_db_yes(
		db,
		DB_WRITE("UPDATE operation SET expires_at = DEFAULT, phase = $2, "
			 "remaining = $3, result = $4::json, error = $5, finished_at"
			 " = CASE WHEN coalesce($4, $5) IS NOT NULL THEN now() END "
			 "WHERE id = $1 AND " LEASED " RETURNING true",
			 id, phase, remaining, result, error),
		ERR_NOT_FOUND);
}

int await_keeper_report(struct metadb *db, struct arena *a, const char *place, const char *name,
			const json_t *jobs, json_t **nodes)
{
	return await_db_objects(
		db, a,
		DB_WRITE("SELECT keeper_report_store($1, $2, $3::json) AS incarnation", place,
			 name, jobs),
		nodes);
}

int await_settings_report(struct metadb *db, int64_t instance, const char *lines)
{
	return await_db_exec(
		db, DB_WRITE("SELECT process_settings_report($1, $2)", instance, lines));
}
