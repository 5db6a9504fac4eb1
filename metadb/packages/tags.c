/* Lists are rows of find_tags() in schema/functions/tags.sql. */
#include "metadb/packages/tags.h"

#include <string.h>

#include "metadb/core/metadb_private.h"

/* The rules are read once for all rows; $1 is the package. */
#define TAG_COLUMNS                                                                 \
	"name, version, algorithm, digest, created_at, updated_at, setter, login, " \
	"(SELECT r.rule FROM unnest(ARRAY(SELECT t.rule FROM tag_rules($1) t), "    \
	"ARRAY(SELECT t.pattern FROM tag_rules($1) t)) AS r(rule, pattern) "        \
	"WHERE name LIKE r.pattern AND tag_counts(name) LIMIT 1)"

static void take(struct pg_rows *r, int row, struct arena *a, struct tag *out)
{
	*out = (struct tag){
		.name = arena_strdup(a, pg_text(r, row, 0)),
		.version = pg_int(r, row, 1),
		.created_at = pg_int(r, row, 4),
		.updated_at = pg_int(r, row, 5),
		.setter = pg_int(r, row, 6),
		.setter_login = arena_strdup(a, pg_text(r, row, 7)),
		.fixed_by = pg_null(r, row, 8) ? NULL : arena_strdup(a, pg_text(r, row, 8)),
	};
	pg_digest(r, row, 2, &out->digest);
}

int await_tag_list(struct metadb *db, struct arena *a, int64_t package_id, enum tag_order order,
		   bool reversed, const struct list_part *part, struct tag_list *out)
{
	struct pg_tx *tx = pg_tx_new(db, a, PG_READ);
	struct pg_stmt *s;
	struct pg_rows *r;
	int64_t found;
	int rc;

	memset(out, 0, sizeof(*out));
	s = pg_tx_add(tx, "SELECT tags_at_most($1, $2)");
	pg_bind_int8(s, package_id);
	pg_bind_int8(s, TAG_COUNT_EXACT);
	s = pg_tx_add(tx, order == TAGS_BY_NAME
				  ? "SELECT " TAG_COLUMNS " FROM find_tags($1, ARRAY(SELECT "
				    "tags_by_name($1, $2, $3, $4)))"
				  : "SELECT " TAG_COLUMNS " FROM find_tags($1, ARRAY(SELECT "
				    "tags_by_age($1, $2, $3, $4)))");
	pg_bind_int8(s, package_id);
	pg_bind_bool(s, reversed);
	pg_bind_int8(s, part->limit + 1); /* one more, to know whether a page follows */
	pg_bind_int8(s, part->offset);
	rc = await_pg_tx(tx);
	if (rc < 0)
		return rc;
	r = pg_tx_rows(tx, 1);
	found = pg_rows_count(r);
	out->total = list_total(part, found, pg_int(pg_tx_rows(tx, 0), 0, 0));
	out->count = (size_t)(found > part->limit ? part->limit : found);
	out->tag = arena_alloc(a, (out->count + 1) * sizeof(*out->tag));
	for (size_t i = 0; i < out->count; i++)
		take(r, (int)i, a, &out->tag[i]);
	return pg_tx_error(tx);
}

static void take_list(struct pg_rows *r, size_t rows, struct arena *a, struct tag_list *out)
{
	*out = (struct tag_list){.tag = arena_alloc(a, (rows + 1) * sizeof(*out->tag))};
	for (; out->count < rows; out->count++)
		take(r, (int)out->count, a, &out->tag[out->count]);
}

/*
 * s: the tags from there on; hit: those of them that are wanted; e: where the next page begins.
 * A full page ends with its last tag, another one with the last that was examined.
 */
static const char query_sql[] =
	"WITH s AS MATERIALIZED (SELECT name, moment, ord FROM tags_from($1, $2, $3, $4, $5, "
	"$6) WITH ORDINALITY AS t(name, moment, ord)), "
	"hit AS MATERIALIZED (SELECT name, ord FROM s WHERE $7 IS NULL "
	"OR strpos(lower(s.name), lower($7)) > 0 ORDER BY ord LIMIT $8) "
	"SELECT " TAG_COLUMNS ", e.last_name, e.last_moment "
	"FROM (SELECT ARRAY(SELECT hit.name FROM hit ORDER BY hit.ord) AS names) n "
	"LEFT JOIN LATERAL (SELECT s.name AS last_name, s.moment AS last_moment FROM s "
	"WHERE s.ord = CASE WHEN cardinality(n.names) = $8 THEN (SELECT max(hit.ord) FROM hit) "
	"ELSE $6 END) e ON true "
	"LEFT JOIN LATERAL find_tags($1, n.names) f ON true";

int await_tag_query(struct metadb *db, struct arena *a, const struct tag_query *q, int64_t most,
		    struct tag_list *out, struct tag_position *at)
{
	struct pg_tx *tx = pg_tx_new(db, a, PG_READ);
	struct pg_stmt *s = pg_tx_add(tx, query_sql);
	struct pg_rows *r;
	int rc;

	pg_bind_int8(s, q->package_id);
	pg_bind_bool(s, q->order == TAGS_BY_AGE);
	pg_bind_bool(s, q->reversed);
	pg_bind_text(s, at->name);
	pg_bind_int8(s, at->moment);
	pg_bind_int8(s, q->part == NULL ? most : TAG_SCAN_MAX);
	pg_bind_text(s, q->part);
	pg_bind_int8(s, most);
	rc = await_pg_tx(tx);
	if (rc < 0)
		return rc;
	r = pg_tx_rows(tx, 0);
	*at = (struct tag_position){.name = ""};
	if (!pg_null(r, 0, 9))
		*at = (struct tag_position){arena_strdup(a, pg_text(r, 0, 9)),
					    pg_int(r, 0, 10)};
	take_list(r, pg_null(r, 0, 0) ? 0 : (size_t)pg_rows_count(r), a, out);
	return pg_tx_error(tx);
}

/* Is one of the package's 20 newest artifacts (variety 3) a Helm chart? */
#define HAS_CHARTS_SQL                                                                         \
	"EXISTS (SELECT FROM walk_versions($1, false, 1 << 3, 9223372036854775807, 20) w(id) " \
	"WHERE (SELECT m.artifact_type FROM manifest m WHERE m.id = w.id) "                    \
	"= 'application/vnd.cncf.helm.config.v1+json')"

static const char names_sql[] =
	"SELECT n, 0::bigint, 0::bigint, " HAS_CHARTS_SQL " FROM list_tags($1, '', $2) n";
static const char pulled_sql[] =
	"SELECT t.name, d.downloads, extract(epoch FROM d.last_at)::bigint, " HAS_CHARTS_SQL " "
	"FROM (SELECT name, manifest_id FROM tag WHERE package_id = $1 ORDER BY name LIMIT $2) "
	"t LEFT JOIN LATERAL (SELECT * FROM download_version v "
	"WHERE v.manifest_id = t.manifest_id LIMIT 1) d ON true";

int await_tag_keys(struct metadb *db, struct arena *a, int64_t package_id, int64_t most,
		   bool downloads, struct tag_key **out, size_t *count)
{
	struct pg_tx *tx = pg_tx_new(db, a, PG_READ);
	struct pg_stmt *s = pg_tx_add(tx, downloads ? pulled_sql : names_sql);
	struct pg_rows *r;
	int rc;

	pg_bind_int8(s, package_id);
	pg_bind_int8(s, most);
	rc = await_pg_tx(tx);
	if (rc < 0)
		return rc;
	r = pg_tx_rows(tx, 0);
	*count = (size_t)pg_rows_count(r);
	*out = arena_alloc(a, (*count + 1) * sizeof(**out));
	for (size_t i = 0; i < *count; i++)
		(*out)[i] = (struct tag_key){
			arena_strdup(a, pg_text(r, (int)i, 0)),
			{pg_int(r, (int)i, 1), pg_int(r, (int)i, 2)},
			pg_bool(r, (int)i, 3),
		};
	return pg_tx_error(tx);
}

int await_tags_named(struct metadb *db, struct arena *a, int64_t package_id,
		     const char *const *name, size_t names, struct tag_list *out)
{
	struct pg_tx *tx = pg_tx_new(db, a, PG_READ);
	struct pg_stmt *s = pg_tx_add(tx, "SELECT " TAG_COLUMNS " FROM find_tags($1, $2)");
	int rc;

	pg_bind_int8(s, package_id);
	pg_bind_texts(s, name, names);
	rc = await_pg_tx(tx);
	if (rc < 0)
		return rc;
	take_list(pg_tx_rows(tx, 0), (size_t)pg_rows_count(pg_tx_rows(tx, 0)), a, out);
	return pg_tx_error(tx);
}

int await_tag_find(struct metadb *db, struct arena *a, int64_t package_id, const char *name,
		   struct tag *out)
{
	struct pg_tx *tx = pg_tx_new(db, a, PG_READ);
	struct pg_stmt *s =
		pg_tx_add(tx, "SELECT " TAG_COLUMNS " FROM find_tags($1, ARRAY[$2])");
	int rc;

	pg_bind_int8(s, package_id);
	pg_bind_text(s, name);
	rc = await_pg_tx(tx);
	if (rc < 0)
		return rc;
	if (pg_rows_count(pg_tx_rows(tx, 0)) == 0)
		return ERR_NOT_FOUND;
	take(pg_tx_rows(tx, 0), 0, a, out);
	return pg_tx_error(tx);
}

int await_tag_put(struct metadb *db, const struct actor *who, const struct tag_put *put)
{
	static const int answer[] = {0, ERR_CONFLICT, ERR_NOT_FOUND};
	struct arena *a = arena_new();
	struct pg_tx *tx = pg_tx_new(db, a, PG_WRITE);
	struct pg_stmt *s = pg_tx_add(tx, "SELECT status, created FROM tag_replace(" ACTOR_SQL
					  ", $5, $6, $7, $8, $9, $10, $11, $12)");
	int rc;

	pg_bind_actor(s, who);
	pg_bind_int8(s, put->package_id);
	pg_bind_text(s, put->name);
	if (put->digest != NULL)
		pg_bind_null(s, PG_INT8);
	else
		pg_bind_int8(s, put->version);
	pg_bind_digest(s, put->digest);
	pg_bind_text(s, put->own_source);
	pg_bind_int2(s, (int)put->pusher_role);
	pg_bind_text(s, put->base);
	rc = await_status(tx, answer, 3);
	if (rc == 0 && pg_bool(pg_tx_rows(tx, 0), 0, 1))
		rc = TAG_CREATED;
	arena_free(a);
	return rc;
}
