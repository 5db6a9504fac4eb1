/* For each list a function of images/package_pages.sql finds the ids, and one join
 * reads their rows. */
#include "metadb/packages/package_list.h"

#include "metadb/core/metadb_private.h"
#include "metadb/packages/package_rows.h"

/* Of a function's one row x with ids; $2 to $4 are the viewer. */
#define PACKAGES_OF_X                                                            \
	" x LEFT JOIN LATERAL (SELECT " DETAIL_COLUMNS                           \
	" FROM unnest(x.ids) WITH ORDINALITY AS l(id, ord) CROSS JOIN LATERAL "  \
	"(SELECT * FROM package WHERE package.id = l.id LIMIT 1) p" DETAIL_JOINS \
	"ORDER BY l.ord) d ON true"

/* For a statement that has no parameter to spare. */
#define SCAN_MAX "1000"
static_assert(PACKAGE_SCAN_MAX == 1000, "SCAN_MAX must have the same value");

/* $1 the namespace, $2 to $4 the viewer, $5 the token. */
#define READER_PARAMS(who, namespace_id) \
	namespace_id, (who)->whole, (who)->person, (who)->token, (who)->token

int await_package_page(struct metadb *db, struct arena *a, const struct package_reader *who,
		       int64_t namespace_id, unsigned visibilities,
		       const struct list_part *part, struct db_page *out)
{
	json_t *first;
	int rc = await_list_rows(db, a,
				 DB_READ("SELECT d.*, x.total AS _total "
					 "FROM numbered_packages($3, nullif($5, 0), $1, "
					 "$6, $7, $8, $9)" PACKAGES_OF_X,
					 READER_PARAMS(who, namespace_id),
					 (int32_t)visibilities, part->limit, part->offset,
					 (int64_t)PACKAGE_COUNT_EXACT),
				 &out->rows, &first);

	out->total = rc < 0 ? 0 : row_int(first, "_total");
	return rc;
}

/* Reads a page and the cursor of the next one. */
static int await_places(struct metadb *db, struct arena *a, const struct db_query *q,
			json_t **out, struct package_cursor *at)
{
	json_t *first;
	int rc = await_list_rows(db, a, q, out, &first);

	if (rc == 0)
		*at = (struct package_cursor){row_int(first, "_next"),
					      row_text(first, "_word")};
	return rc;
}

/* Runs a statement for one slice of packages, and replaces *state. Returns 1 if more follow. */
static int await_slice(struct metadb *db, const struct db_query *q, json_t **state)
{
	struct arena *a = arena_new();
	json_t *row;
	int rc = await_db_object(db, a, q, &row);

	json_decref(*state);
	*state = rc < 0 ? NULL : json_object_get(row, "state");
	*state = json_is_object(*state) ? json_incref(*state) : NULL;
	arena_free(a);
	return rc < 0 ? rc : json_is_string(json_object_get(*state, "next"));
}

/* The member `words` of a package_query. */
#define WORDS_SQL(text)                                                                       \
	"CASE WHEN " text "::text IS NOT NULL THEN ARRAY(SELECT w FROM words_of(" text ") w " \
	"ORDER BY length(w) DESC, w COLLATE \"C\" LIMIT 8) END"

/* The first five arguments of ranking_step() and page_ranked(). */
#define QUERY_SQL                                                                      \
	"ROW($3, nullif($4, 0), $2, nullif($1, 0), $6, nullif($7, 0), nullif($8, 0), " \
	"to_timestamp(nullif($9, 0)), " WORDS_SQL(                                     \
		"$10") ")::package_query, $10, $11, $12, $13"
#define QUERY_PARAMS(who, q, state, at, most)                                                  \
	q->namespace_id, who->whole, who->person, who->token, state, (int32_t)q->visibilities, \
		q->repository_id, q->creator_id, q->since, q->text, at->word, at->id, most

int await_package_query(struct metadb *db, struct arena *a, const struct package_reader *who,
			const struct package_query *q, int64_t most, json_t **out,
			struct package_cursor *at)
{
	json_t *state = NULL;
	int rc = q->sort != NULL;

	while (rc > 0)
		rc = await_slice(db,
				 DB_READ("SELECT * FROM ranking_step(" QUERY_SQL
					 ", $14, $15, $5::jsonb)",
					 QUERY_PARAMS(who, q, state, at, most), q->sort,
					 q->public_reports),
				 &state);
	if (rc == 0)
		rc = await_places(
			db, a,
			DB_READ("SELECT d.*, x.next_id AS _next, x.next_word AS _word "
				"FROM page_ranked(" QUERY_SQL ", " SCAN_MAX
				", $5::jsonb)" PACKAGES_OF_X,
				QUERY_PARAMS(who, q, state, at, most)),
			out, at);
	json_decref(state);
	return rc;
}

int await_package_summaries(struct metadb *db, struct arena *a,
			    const struct package_reader *who, const struct package_query *q,
			    const json_t *packages, json_t **rows)
{
	size_t count = json_array_size(packages);
	int64_t *ids = arena_alloc(a, (count + 1) * sizeof(*ids));

	for (size_t i = 0; i < count; i++)
		ids[i] = row_int(json_array_get(packages, i), "id");
	return await_db_objects(
		db, a,
		DB_READ("SELECT * FROM package_list_summaries(ROW($1, $2, $3, $4, 7, NULL, "
			"NULL, NULL, NULL)::package_query, $5, $6, $7 * interval '1 ms')",
			who->person, db_id(who->token), who->whole, db_id(q->namespace_id),
			q->public_reports, db_int8s(ids, count), q->stale_ms),
		rows);
}

int await_statuses_add(struct metadb *db, struct arena *a, const struct package_reader *who,
		       const struct package_query *q, json_t *rows, const char *id_key)
{
	size_t count = json_array_size(rows);
	int64_t *ids = arena_alloc(a, (count + 1) * sizeof(*ids));
	json_t *found;
	int rc;

	if (count == 0)
		return 0;
	for (size_t i = 0; i < count; i++)
		ids[i] = json_integer_value(json_object_get(json_array_get(rows, i), id_key));
	rc = await_db_objects(
		db, a,
		DB_READ("SELECT * FROM reader_statuses(ROW($1, $2, $3, $4, 7, NULL, "
			"NULL, NULL, NULL)::package_query, $5, $6)",
			who->person, db_id(who->token), who->whole, db_id(q->namespace_id),
			q->public_reports, db_int8s(ids, count)),
		&found);
	for (size_t i = 0; rc == 0 && i < count; i++)
		json_object_update(json_array_get(rows, i), json_array_get(found, i));
	return rc;
}

int await_search_former_name(struct metadb *db, struct arena *a,
			     const struct package_reader *who, const char *name, json_t **rows)
{
	return await_db_objects(db, a,
				DB_READ("SELECT * FROM search_former_name($1, $2, $3)",
					who->person, db_id(who->token), name),
				rows);
}

#define IMAGE_QUERY_SQL \
	"ROW($1, $2, false, $3, $4, NULL, NULL, NULL, " WORDS_SQL("$5") ")::package_query"

int await_image_search(struct metadb *db, struct arena *a, const struct package_reader *who,
		       const struct package_query *q, const char *version, int64_t most,
		       json_t **rows)
{
	return await_db_objects(
		db, a,
		DB_READ("SELECT m.id, a.login || '/' || p.name AS package, "
			"coalesce(f.tag, n.name) AS tag, m.deleted_at IS NOT NULL AS _deleted, "
			"f.field = 'tag' OR (f.field = 'commit' AND n.fixed) AS _by_tag, "
			"digest_text(m.algorithm, m.digest) AS digest, f.field AS matched, "
			"m.created_at, a.login AS _login, a.kind AS _kind, p.name AS _name "
			"FROM ROWS FROM (jsonb_to_recordset(search_images(" IMAGE_QUERY_SQL
			", $5, $6, $7) || search_deleted_images(" IMAGE_QUERY_SQL
			", $6, $7)) AS (id bigint, field text, tag text)) "
			"WITH ORDINALITY f "
			"CROSS JOIN LATERAL (SELECT * FROM manifest WHERE id = f.id LIMIT 1) m "
			"CROSS JOIN LATERAL (SELECT * FROM package WHERE id = m.package_id "
			"LIMIT 1) p CROSS JOIN LATERAL (SELECT * FROM account "
			"WHERE id = p.namespace_id LIMIT 1) a "
			"LEFT JOIN naming_tag(m.id) n ON true ORDER BY f.ordinality",
			who->person, db_id(who->token), db_id(q->namespace_id),
			(int32_t)q->visibilities, q->text, version, (int32_t)most),
		rows);
}

#define SCOPE_SQL "read_scope_of($1, $2, $3, $4)"

int await_dashboard(struct metadb *db, struct arena *a, const struct package_reader *who,
		    int64_t namespace_id, bool manages, json_t **row)
{
	json_t *state = NULL;
	int rc = 1;

	while (rc > 0)
		rc = await_slice(db,
				 DB_READ("SELECT * FROM dashboard_step(" SCOPE_SQL
					 ", $3, $5::jsonb)",
					 who->person, db_id(who->token), db_id(namespace_id),
					 ROLE_READ, state),
				 &state);
	if (rc == 0)
		rc = await_db_object(
			db, a,
			DB_READ("SELECT r.*, dashboard_webhooks(CASE WHEN $5 "
				"THEN s.owned END, 10) AS webhooks, "
				"dashboard_links(CASE WHEN $5 THEN s.owned END, 10) "
				"AS links, dashboard_patterns(CASE WHEN $5 THEN s.owned END, "
				"10) AS patterns, dashboard_waiting(CASE WHEN $5 THEN s.owned "
				"END, 10) AS waiting FROM " SCOPE_SQL
				" s, dashboard_result(s, $5, $6::jsonb) r",
				who->person, db_id(who->token), db_id(namespace_id), ROLE_READ,
				manages, state),
			row);
	json_decref(state);
	return rc;
}

int await_team_packages(struct metadb *db, struct arena *a, const struct package_reader *who,
			int64_t team, const struct list_part *part, struct db_page *out)
{
	return await_db_page(
		db, a,
		DB_READ("SELECT " DETAIL_COLUMNS ", l.role AS _role FROM "
			"team_packages($3, nullif($5, 0), $1, $6, $7) l CROSS JOIN LATERAL "
			"(SELECT * FROM package WHERE package.id = l.id LIMIT 1) p" DETAIL_JOINS
			"ORDER BY l.place",
			READER_PARAMS(who, team), part->limit, part->offset),
		DB_READ("SELECT count(*) FROM team_packages($3, nullif($5, 0), $1, NULL, 0)",
			READER_PARAMS(who, team)),
		out);
}

int await_deleted_packages(struct metadb *db, struct arena *a, const struct package_reader *who,
			   int64_t namespace_id, int64_t most, json_t **out,
			   struct package_cursor *at)
{
	return await_places(
		db, a,
		DB_READ("SELECT d.*, x.next_id AS _next, '' AS _word FROM "
			"page_deleted($3, nullif($5, 0), $1, $6, $7, $8)" PACKAGES_OF_X,
			READER_PARAMS(who, namespace_id), at->id, most,
			(int64_t)PACKAGE_SCAN_MAX),
		out, at);
}

int await_deleted_package_role(struct metadb *db, const struct package_reader *who,
			       int64_t namespace_id, int64_t package_id, enum role *out)
{
	int rc = await_db_count(
		db, DB_READ("SELECT role FROM deleted_package_role($1, $2, $3, $4) role "
			    "WHERE role IS NOT NULL",
			    who->person, db_id(who->token), namespace_id, package_id));

	if (rc < 0)
		return rc;
	*out = (enum role)rc;
	return 0;
}
