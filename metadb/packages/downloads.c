/* Wrappers of the SQL functions of schema/functions/downloads.sql. */
#include "metadb/packages/downloads.h"

#include "metadb/core/metadb_private.h"
#include "metadb/packages/package_rows.h"

int await_downloads_append(struct metadb *db, int64_t source, int64_t number,
			   const struct download_count *count, size_t counts)
{
	struct arena *a = arena_new();
	struct pg_array packages, manifests, tags, days, downloads, checks, last;
	int rc;

	pg_array_init(&packages, a, PG_INT8, counts);
	pg_array_init(&manifests, a, PG_INT8, counts);
	pg_array_init(&tags, a, PG_TEXT, counts * 2);
	pg_array_init(&days, a, PG_INT4, counts);
	pg_array_init(&downloads, a, PG_INT8, counts);
	pg_array_init(&checks, a, PG_INT8, counts);
	pg_array_init(&last, a, PG_INT8, counts);
	for (size_t i = 0; i < counts; i++) {
		pg_array_int8(&packages, count[i].package_id);
		pg_array_int8(&manifests, count[i].manifest_id);
		pg_array_text(&tags, count[i].tag);
		pg_array_int4(&days, count[i].day);
		pg_array_int8(&downloads, count[i].downloads);
		pg_array_int8(&checks, count[i].checks);
		pg_array_int8(&last, count[i].last_at);
	}
	rc = await_db_bool(
		db, DB_WRITE("SELECT downloads_append($1, $2, $3, $4, $5, $6, $7, $8, $9)",
			     source, number, &packages, &manifests, &tags, &days, &downloads,
			     &checks, &last));
	arena_free(a);
	return rc;
}

int await_downloads_aggregate(struct metadb *db)
{
	return await_db_count(db, DB_WRITE("SELECT downloads_fold($1)", DOWNLOADS_BATCH));
}

int await_downloads_expire(struct metadb *db, int days)
{
	return await_db_count(
		db, DB_WRITE("SELECT downloads_expire($1, $2)", days, DOWNLOADS_BATCH));
}

struct downloads downloads_from_row(struct pg_rows *r, int row, int column, struct arena *a)
{
	int64_t *number;

	if (pg_int8s(r, row, column, a, &number) == 2)
		return (struct downloads){number[0], number[1]};
	if (r->error == 0)
		r->error = ERR_PROTOCOL;
	return (struct downloads){0, 0};
}

/* Is it there, and how often was it pulled in all? Of the parameters each needs its own. */
static const char version_sql[] =
	"SELECT version_downloads(m.id) FROM manifest m WHERE m.id = $2 AND m.package_id = $1 "
	"AND m.deleted_at IS NULL";
static const char tag_sql[] = "SELECT ARRAY[0, 0]::bigint[] FROM tag t WHERE t.package_id = $1 "
			      "AND t.name = $3";
static const char package_sql[] = "SELECT package_downloads($1)";

static void bind_subject(struct pg_stmt *s, int64_t package_id, int64_t version,
			 const char *tag)
{
	pg_bind_int8(s, package_id);
	if (version != 0)
		pg_bind_int8(s, version);
	else
		pg_bind_null(s, PG_INT8);
	pg_bind_text(s, tag);
}

int await_downloads_by_day(struct metadb *db, struct arena *a, int64_t package_id,
			   int64_t version, const char *tag, int days,
			   struct download_days *out)
{
	const char *whole = tag != NULL ? tag_sql : version != 0 ? version_sql : package_sql;
	struct pg_tx *tx = pg_tx_new(db, a, PG_READ);
	struct pg_stmt *s = pg_tx_add(tx, whole);
	struct pg_rows *r;
	int rc;

	bind_subject(s, package_id, version, tag);
	s = pg_tx_add(tx, "SELECT day, downloads, checks FROM "
			  "downloads_by_day($1, $2, $3, $4)");
	bind_subject(s, package_id, version, tag);
	pg_bind_int4(s, days);
	rc = await_pg_tx(tx);
	if (rc < 0)
		return rc;
	if (pg_rows_count(pg_tx_rows(tx, 0)) == 0)
		return ERR_NOT_FOUND;
	out->whole = downloads_from_row(pg_tx_rows(tx, 0), 0, 0, a);
	r = pg_tx_rows(tx, 1);
	out->count = (size_t)pg_rows_count(r);
	out->day = arena_alloc(a, (out->count + 1) * sizeof(*out->day));
	for (size_t i = 0; i < out->count; i++)
		out->day[i] = (struct download_day){
			.day = arena_strdup(a, pg_text(r, (int)i, 0)),
			.downloads = pg_int(r, (int)i, 1),
			.checks = pg_int(r, (int)i, 2),
		};
	return pg_tx_error(tx);
}

int await_downloads_popular(struct metadb *db, int64_t package_id, const int64_t *version,
			    size_t versions, int64_t account_id)
{
	return await_db_count(
		db,
		DB_READ("SELECT CASE WHEN CASE WHEN cardinality($2) = 0 THEN package_popular($1) "
			"ELSE EXISTS (SELECT FROM unnest($2) AS q(id) CROSS JOIN LATERAL (SELECT "
			"FROM manifest WHERE manifest.id = q.id AND manifest.package_id = $1 "
			"AND manifest.deleted_at IS NULL LIMIT 1) m WHERE version_popular(q.id)) END "
			"THEN 1 + namespace_owned((SELECT p.namespace_id FROM package p "
			"WHERE p.id = $1), $3)::int ELSE 0 END",
			package_id, db_int8s(version, versions), account_id));
}
