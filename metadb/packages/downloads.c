/* Wrappers of the SQL functions of images/downloads.sql. */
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

int await_downloads_aggregate(struct metadb *db, struct arena *a, int most, int64_t upto,
			      json_t **row)
{
	return await_db_object(
		db, a, DB_WRITE("SELECT * FROM downloads_aggregate($1, $2)", most, db_id(upto)),
		row);
}

int await_downloads_expire(struct metadb *db, int days)
{
	return await_db_count(
		db, DB_WRITE("SELECT downloads_expire($1, $2)", days, DOWNLOADS_BATCH));
}

/* The last $2 days of package $1, or of its version or tag $3. */
#define PACKAGE_DAYS                                                                        \
	"(SELECT json_agg(json_build_object('day', c.day, 'download_count', c.downloads, "  \
	"'pull_count', c.downloads - coalesce((SELECT l.parts FROM download_package_day l " \
	"WHERE l.package_id = $1 AND l.day = c.day::date), 0)) ORDER BY c.day) "            \
	"FROM downloads_by_day($1, NULL, NULL, $2) c) AS days "
#define DAYS                                                                           \
	"(SELECT json_agg(json_build_object('day', day, 'download_count', downloads) " \
	"ORDER BY day) FROM downloads_by_day($1, $3, NULL, $2)) AS days "
#define TAG_DAYS                                                                       \
	"(SELECT json_agg(json_build_object('day', day, 'download_count', downloads, " \
	"'check_count', checks) ORDER BY day) "                                        \
	"FROM downloads_by_day($1, NULL, $3, $2)) AS days "

int await_downloads_by_day(struct metadb *db, struct arena *a, int64_t package_id,
			   int64_t version, const char *tag, int days, json_t **out)
{
	if (tag != NULL)
		return await_db_object(
			db, a,
			DB_READ("SELECT t.name AS tag, " TAG_DAYS
				"FROM tag t WHERE t.package_id = $1 AND t.name = $3",
				package_id, days, tag),
			out);
	if (version != 0)
		return await_db_object(db, a,
				       DB_READ("SELECT " DOWNLOAD_COLUMNS ", " DAYS
					       "FROM manifest m, version_downloads(m.id) pulls "
					       "WHERE m.id = $3 AND m.package_id = $1 "
					       "AND m.deleted_at IS NULL",
					       package_id, days, version),
				       out);
	return await_db_object(db, a,
			       DB_READ("SELECT " DOWNLOAD_COLUMNS
				       ", pulls[3] AS pull_count, " PACKAGE_DAYS
				       "FROM package_pulls($1) pulls",
				       package_id, days),
			       out);
}

int await_downloads_popular(struct metadb *db, int64_t package_id, const int64_t *version,
			    size_t versions, int64_t account_id)
{
	return await_db_count(
		db,
		DB_READ("SELECT CASE WHEN CASE WHEN cardinality($2) = 0 THEN "
			"package_popular($1) ELSE EXISTS (SELECT FROM unnest($2) AS q(id) "
			"CROSS JOIN LATERAL (SELECT FROM manifest WHERE manifest.id = q.id "
			"AND manifest.package_id = $1 AND manifest.deleted_at IS NULL LIMIT "
			"1) m WHERE version_popular(q.id)) END THEN 1 + "
			"namespace_owned((SELECT p.namespace_id FROM package p WHERE p.id = "
			"$1), $3)::int ELSE 0 END",
			package_id, db_int8s(version, versions), account_id));
}
