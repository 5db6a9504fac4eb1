/* Lists are rows of find_tags() in images/tags.sql. */
#include "metadb/packages/tags.h"

#include "metadb/core/metadb_private.h"
#include "metadb/packages/package_rows.h"

/* The rules are read once for all rows; $1 is the package. */
#define TAG_COLUMNS                                                               \
	"name, digest_text(algorithm, digest) AS digest, version AS version_id, " \
	"to_timestamp(nullif(created_at, 0)) AS created_at, "                     \
	"to_timestamp(updated_at) AS updated_at, setter AS \"updated_by.id\", "   \
	"login AS \"updated_by.login\", NULL AS url, NULL AS version_url, "       \
	"(SELECT r.rule FROM unnest(ARRAY(SELECT t FROM immutable_rules($1) t)) " \
	"AS r(rule text, pattern text, excluded text[], of_package boolean) "     \
	"WHERE name LIKE r.pattern AND name NOT LIKE ALL (r.excluded) "           \
	"AND tag_counts(name) LIMIT 1) AS fixed_by, "                             \
	"cache_tag_queue_json($1, name) AS \"waiting:json_text\""
#define TAGS_OF(list) \
	"SELECT " TAG_COLUMNS " FROM find_tags($1, ARRAY(SELECT " list "($1, $2, $3, $4)))"

int await_tag_list(struct metadb *db, struct arena *a, int64_t package_id, enum tag_order order,
		   bool reversed, const struct list_part *part, struct db_page *out)
{
	const char *sql =
		order == TAGS_BY_NAME ? TAGS_OF("tags_by_name") : TAGS_OF("tags_by_age");
	int rc = await_db_page(
		db, a,
		DB_QUERY(PG_READ, sql, package_id, reversed, part->limit + 1, part->offset),
		DB_READ("SELECT tags_at_most($1, $2)", package_id, (int64_t)TAG_COUNT_EXACT),
		out);

	list_trim(part, out);
	return rc;
}

/*
 * s: the tags from there on; hit: those of them that are wanted; e: where the next page begins.
 * A full page ends with its last tag, another one with the last that was examined.
 */
int await_tag_query(struct metadb *db, struct arena *a, const struct tag_query *q, int64_t most,
		    json_t **out, struct tag_position *at)
{
	json_t *first;
	int rc = await_list_rows(
		db, a,
		DB_READ("WITH s AS MATERIALIZED (SELECT name, moment, ord "
			"FROM tags_from($1, $2, $3, $4, $5, $6) "
			"WITH ORDINALITY AS t(name, moment, ord)), "
			"hit AS MATERIALIZED (SELECT name, ord FROM s WHERE $7 IS NULL "
			"OR strpos(lower(s.name), fold_text($7)) > 0 ORDER BY ord LIMIT $8) "
			"SELECT " TAG_COLUMNS ", e._name, e._moment FROM "
			"(SELECT ARRAY(SELECT hit.name FROM hit ORDER BY hit.ord) AS names) n "
			"LEFT JOIN LATERAL (SELECT s.name AS _name, "
			"s.moment AS _moment FROM s "
			"WHERE s.ord = CASE WHEN cardinality(n.names) = $8 "
			"THEN (SELECT max(hit.ord) FROM hit) ELSE $6 END) e ON true "
			"LEFT JOIN LATERAL find_tags($1, n.names) f ON true",
			q->package_id, (bool)(q->order == TAGS_BY_AGE), q->reversed, at->name,
			at->moment, (int64_t)(q->part == NULL ? most : TAG_SCAN_MAX), q->part,
			most),
		out, &first);

	if (rc == 0)
		*at = (struct tag_position){row_text(first, "_name"),
					    row_int(first, "_moment")};
	return rc;
}

static void read_key(void *out, struct pg_rows *r, int row)
{
	*(struct tag_key *)out = (struct tag_key){pg_text(r, row, 0), pg_int(r, row, 1),
						  pg_int(r, row, 2), pg_bool(r, row, 3)};
}

int await_tag_keys(struct metadb *db, struct arena *a, int64_t package_id, int64_t most,
		   bool downloads, struct tag_key **out, size_t *count)
{
	const struct db_query *names =
		DB_READ("SELECT n, 0::bigint, 0::bigint, (SELECT package_has_charts($1))"
			" FROM list_tags($1, '', $2) n",
			package_id, most);
	const struct db_query *pulled = DB_READ(
		"SELECT t.name, d.downloads, "
		"extract(epoch FROM d.last_at)::bigint, (SELECT package_has_charts($1))"
		" FROM (SELECT name, manifest_id FROM tag WHERE package_id = $1 ORDER BY name "
		"LIMIT $2) t LEFT JOIN LATERAL (SELECT * FROM download_version v WHERE "
		"v.manifest_id = t.manifest_id LIMIT 1) d ON true",
		package_id, most);
	int rc;

	*out = await_db_rows(db, a, downloads ? pulled : names, read_key, sizeof(**out), &rc);
	*count = rc < 0 ? 0 : (size_t)rc;
	return rc < 0 ? rc : 0;
}

int await_tags_named(struct metadb *db, struct arena *a, int64_t package_id,
		     const char *const *name, size_t names, json_t **out)
{
	return await_db_objects(db, a,
				DB_READ("SELECT " TAG_COLUMNS " FROM find_tags($1, $2)",
					package_id, db_texts(name, names)),
				out);
}

int await_release_tags(struct metadb *db, struct arena *a, int64_t package_id, int64_t limit,
		       json_t **out)
{
	return await_db_objects(db, a,
				DB_READ("SELECT " TAG_COLUMNS
					" FROM find_tags($1, release_tags($1, $2))",
					package_id, limit),
				out);
}

int await_tag_find(struct metadb *db, struct arena *a, int64_t package_id, const char *name,
		   json_t **out)
{
	return await_db_object(db, a,
			       DB_READ("SELECT " TAG_COLUMNS " FROM find_tags($1, ARRAY[$2])",
				       package_id, name),
			       out);
}

int await_tag_put(struct metadb *db, const struct actor *who, const struct tag_put *put)
{
	static const int answer[] = {0, ERR_CONFLICT, ERR_NOT_FOUND, TAG_CREATED};

	return await_db_status(
		db,
		DB_WRITE("SELECT CASE WHEN status = 0 AND created THEN 3 ELSE status END "
			 "FROM tag_replace(" ACTOR_SQL ", $5, $6, $7, $8, $9, $10, $11, $12)",
			 who, put->package_id, put->name,
			 db_id(put->digest != NULL ? 0 : put->version), put->digest,
			 put->own_source, db_int2(put->pusher_role), put->base),
		answer, 4);
}
