/* Wrappers of the SQL functions of images/owner_runs.sql. */
#include "metadb/retention/owner_runs.h"

#include "metadb/core/metadb_private.h"

constexpr int32_t EXPIRY_BATCH = 2000; /* rows */

int await_owner_runs(struct metadb *db, struct arena *a, int64_t account_id, const char *id,
		     int64_t limit, int64_t offset, struct db_page *out)
{
	return await_db_page(
		db, a,
		DB_READ("SELECT r.id, retention_run_state(r) AS state, r.started_at, "
			"r.requested_by IS NULL AS scheduled, p.id AS \"requested_by.id\", "
			"p.login AS \"requested_by.login\", r.packages, r.images, r.restored, "
			"r.failures, count(*) OVER () AS _total FROM retention_run r "
			"LEFT JOIN account p ON p.id = r.requested_by AND p.deleted_at IS NULL "
			"WHERE r.account_id = $1 AND ($2::text IS NULL OR r.id = $2) "
			"ORDER BY r.started_at DESC, r.id LIMIT $3 OFFSET $4",
			account_id, id, limit, offset),
		NULL, out);
}

int await_owner_next_run(struct metadb *db, struct arena *a, int64_t account_id, json_t **row)
{
	return await_db_object(
		db, a, DB_READ("SELECT retention_next_run_at($1) AS next_run_at", account_id),
		row);
}

int await_owner_run_request(struct metadb *db, struct arena *a, const struct actor *who,
			    int64_t account_id, json_t **row)
{
	return await_db_object(
		db, a,
		DB_WRITE("SELECT refusal, run FROM retention_run_request(" ACTOR_SQL ", $5)",
			 who, account_id),
		row);
}

int await_owner_run_images(struct metadb *db, struct arena *a, const struct run_undo *undo,
			   int32_t most, json_t **rows)
{
	return await_db_objects(
		db, a,
		DB_READ("SELECT package_id, manifest_id AS id FROM retention_run_image "
			"WHERE account_id = $1 AND run = $2 "
			"AND (package_id, manifest_id) > ($3, $4) ORDER BY 1, 2 LIMIT $5",
			undo->account_id, undo->run, undo->package_id, undo->image_id, most),
		rows);
}

int await_owner_run_restore(struct metadb *db, struct arena *a, const struct run_undo *undo,
			    json_t **row)
{
	return await_db_object(db, a,
			       DB_QUERY(undo->dry_run ? PG_READ : PG_WRITE,
					"SELECT retention_run_restore(" ACTOR_SQL
					", $5, $6, $7, $8, $9)::json "
					"AS image, retention_exempt_until($7) AS exempt_until",
					undo->who, undo->account_id, undo->run,
					undo->package_id, undo->image_id, undo->dry_run),
			       row);
}

int await_restore_exemption(struct metadb *db, struct arena *a, int64_t package_id,
			    json_t **row)
{
	return await_db_object(
		db, a, DB_READ("SELECT retention_exempt_until($1) AS exempt_until", package_id),
		row);
}

int await_owner_runs_maintain(struct metadb *db, int64_t interval_ms, int64_t restore_window_ms)
{
	return await_db_bool(db,
			     DB_WRITE("SELECT retention_runs_maintain($1 * interval '1 ms', "
				      "$2 * interval '1 ms', $3)",
				      interval_ms, restore_window_ms, EXPIRY_BATCH));
}
