/* Calls the functions of storage/bucket_state.sql. */
#include "metadb/objects/state.h"

#include "metadb/core/query.h"

static void read_identity(void *out, struct pg_rows *r, int row)
{
	*(struct bucket_identity *)out = (struct bucket_identity){
		pg_text(r, row, 0), pg_text(r, row, 1), pg_text(r, row, 2), pg_bool(r, row, 3)};
}

int await_bucket_identity(struct metadb *db, struct arena *a, const char *url,
			  const char *cluster, const char *marker_id, bool create,
			  struct bucket_identity *out)
{
	return await_db_row(
		db, a,
		DB_WRITE("SELECT * FROM bucket_identity($1, $2::uuid, $3::uuid, $4)", url,
			 cluster, marker_id, create),
		read_identity, out);
}

int await_bucket_marker_due(struct metadb *db, int64_t age_ms)
{
	return await_db_bool(
		db, DB_WRITE("SELECT bucket_write_due($1 * interval '1 millisecond')", age_ms));
}

int await_bucket_marker_request(struct metadb *db)
{
	return await_db_bool(
		db, DB_WRITE("WITH u AS (UPDATE bucket_state SET marked_at = "
			     "'-infinity' WHERE marked_at > '-infinity') SELECT false"));
}

int await_bucket_marker_unreadable(struct metadb *db)
{
	return await_db_bool(
		db,
		DB_READ("SELECT (figures -> 'reachable' = 'false') IS TRUE FROM bucket_state"));
}

int await_bucket_figures_update(struct metadb *db, struct arena *a, const char *known,
				bool evicts, const char **figures)
{
	return await_db_text(
		db, a,
		DB_WRITE("SELECT bucket_figures_update($1::jsonb, $2)::text", known, evicts),
		figures);
}

int await_bucket_unset(struct metadb *db)
{
	return await_db_bool(db, DB_WRITE("SELECT bucket_unset()"));
}
