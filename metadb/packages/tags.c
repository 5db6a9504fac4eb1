/* Lists are rows of find_tags() in schema/functions/tags.sql. */
#include "metadb/packages/tags.h"

#include <string.h>

#include "metadb/core/metadb_private.h"

/* The rules are read once for all rows; $1 is the package. */
#define TAG_COLUMNS                                                                 \
	"name, version, algorithm, digest, created_at, updated_at, setter, login, " \
	"(SELECT r.rule FROM unnest(ARRAY(SELECT t FROM immutable_rules($1) t)) "   \
	"AS r(rule text, pattern text, excluded text[], of_package boolean) "       \
	"WHERE name LIKE r.pattern AND name NOT LIKE ALL (r.excluded) "             \
	"AND tag_counts(name) LIMIT 1)"

static void read_tag(void *tag, struct pg_rows *r, int row)
{
	struct tag *out = tag;

	*out = (struct tag){
		.name = pg_text(r, row, 0),
		.version = pg_int(r, row, 1),
		.created_at = pg_int(r, row, 4),
		.updated_at = pg_int(r, row, 5),
		.setter = pg_int(r, row, 6),
		.setter_login = pg_text(r, row, 7),
		.fixed_by = pg_null(r, row, 8) ? NULL : pg_text(r, row, 8),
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
		read_tag(&out->tag[i], r, (int)i);
	return pg_tx_error(tx);
}

struct tag_page {
	struct arena *arena;
	struct tag_list *list;
	struct tag_position *end;
};

/* Reads all rows. An empty page has one row, without a tag. */
static void read_page(void *out, struct pg_rows *r, int row)
{
	struct tag_page *page = out;
	struct tag_list *list = page->list;

	*page->end = (struct tag_position){pg_text(r, row, 9), pg_int(r, row, 10)};
	*list = (struct tag_list){.count = pg_null(r, row, 0) ? 0 : (size_t)pg_rows_count(r)};
	list->tag = arena_alloc(page->arena, (list->count + 1) * sizeof(*list->tag));
	for (size_t i = 0; i < list->count; i++)
		read_tag(&list->tag[i], r, (int)i);
}

/*
 * s: the tags from there on; hit: those of them that are wanted; e: where the next page begins.
 * A full page ends with its last tag, another one with the last that was examined.
 */
int await_tag_query(struct metadb *db, struct arena *a, const struct tag_query *q, int64_t most,
		    struct tag_list *out, struct tag_position *at)
{
	return await_db_row(
		db, a,
		DB_READ("WITH s AS MATERIALIZED (SELECT name, moment, ord "
			"FROM tags_from($1, $2, $3, $4, $5, $6) "
			"WITH ORDINALITY AS t(name, moment, ord)), "
			"hit AS MATERIALIZED (SELECT name, ord FROM s WHERE $7 IS NULL "
			"OR strpos(lower(s.name), fold_text($7)) > 0 ORDER BY ord LIMIT $8) "
			"SELECT " TAG_COLUMNS ", e.last_name, e.last_moment FROM "
			"(SELECT ARRAY(SELECT hit.name FROM hit ORDER BY hit.ord) AS names) n "
			"LEFT JOIN LATERAL (SELECT s.name AS last_name, "
			"s.moment AS last_moment FROM s "
			"WHERE s.ord = CASE WHEN cardinality(n.names) = $8 "
			"THEN (SELECT max(hit.ord) FROM hit) ELSE $6 END) e ON true "
			"LEFT JOIN LATERAL find_tags($1, n.names) f ON true",
			q->package_id, (bool)(q->order == TAGS_BY_AGE), q->reversed, at->name,
			at->moment, (int64_t)(q->part == NULL ? most : TAG_SCAN_MAX), q->part,
			most),
		read_page, &(struct tag_page){a, out, at});
}

static void read_key(void *out, struct pg_rows *r, int row)
{
	*(struct tag_key *)out =
		(struct tag_key){pg_text(r, row, 0),
				 {.total = pg_int(r, row, 1), .last_at = pg_int(r, row, 2)},
				 pg_bool(r, row, 3)};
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
		     const char *const *name, size_t names, struct tag_list *out)
{
	int rc;

	*out = (struct tag_list){0};
	out->tag = await_db_rows(db, a,
				 DB_READ("SELECT " TAG_COLUMNS " FROM find_tags($1, $2)",
					 package_id, db_texts(name, names)),
				 read_tag, sizeof(*out->tag), &rc);
	out->count = rc < 0 ? 0 : (size_t)rc;
	return rc < 0 ? rc : 0;
}

int await_tag_find(struct metadb *db, struct arena *a, int64_t package_id, const char *name,
		   struct tag *out)
{
	return await_db_row(db, a,
			    DB_READ("SELECT " TAG_COLUMNS " FROM find_tags($1, ARRAY[$2])",
				    package_id, name),
			    read_tag, out);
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
