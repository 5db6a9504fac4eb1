/* Wrappers of the SQL functions of schema/functions/repositories.sql and repository_lists.sql.
 */
#include "metadb/accounts/repositories.h"

#include <string.h>

#include "metadb/accounts/repository_row.h"
#include "metadb/core/metadb_private.h"

int64_t list_total(const struct list_part *part, int64_t found, int64_t at_most)
{
	int64_t seen = part->offset + found;

	if (found > part->limit)
		return at_most > seen ? at_most : seen;
	return found == 0 && at_most < seen ? at_most : seen;
}

void list_trim(const struct list_part *part, struct db_page *page)
{
	page->total = list_total(part, (int64_t)json_array_size(page->rows), page->total);
	json_array_remove(page->rows, (size_t)part->limit);
}

int await_repository_list_tx(struct pg_tx *tx, struct arena *a, const struct list_part *part,
			     struct repository_list *out)
{
	struct pg_rows *r;
	int64_t found;
	int rc;

	memset(out, 0, sizeof(*out));
	rc = await_pg_tx(tx);
	if (rc < 0)
		return rc;
	r = pg_tx_rows(tx, 0);
	found = pg_rows_count(r);
	out->count = (size_t)(found > part->limit ? part->limit : found);
	out->total = list_total(part, found, pg_int(pg_tx_rows(tx, 1), 0, 0));
	out->repository = arena_alloc(a, (out->count + 1) * sizeof(*out->repository));
	for (size_t i = 0; i < out->count; i++)
		repository_from_row(r, (int)i, a, &out->repository[i]);
	return pg_tx_error(tx);
}

void repository_from_row(struct pg_rows *r, int row, struct arena *a, struct repository *out)
{
	out->id = pg_int(r, row, 0);
	out->owner = (struct account){.id = pg_int(r, row, 1),
				      .kind = (enum account_kind)pg_int(r, row, 2),
				      .login = arena_strdup(a, pg_text(r, row, 3)),
				      .site_admin = pg_bool(r, row, 4)};
	out->name = arena_strdup(a, pg_text(r, row, 5));
	out->visibility = (enum visibility)pg_int(r, row, 6);
	out->description = arena_strdup(a, pg_text(r, row, 7));
	out->homepage = arena_strdup(a, pg_text(r, row, 8));
	out->url = arena_strdup(a, pg_text(r, row, 9));
	out->created_at = pg_int(r, row, 10);
	out->updated_at = pg_int(r, row, 11);
	out->kept = arena_strdup(a, pg_text(r, row, 12));
	out->public_id = pg_int(r, row, 13);
	out->role = (enum repository_role)pg_int(r, row, 14);
}

int await_repository_find(struct metadb *db, struct arena *a, int64_t person, const char *owner,
			  const char *name, struct repository *out)
{
	struct pg_tx *tx = pg_tx_new(db, a, PG_READ);
	struct pg_stmt *s;
	int rc;

	s = pg_tx_add(tx, "SELECT " REPOSITORY_COLUMNS ", repository_role(nullif($1, 0), r.id) "
			  "FROM account o JOIN repository r ON r.owner_id = o.id "
			  "WHERE o.login = $2 AND o.deleted_at IS NULL "
			  "AND r.key = lower($3 COLLATE \"C\") AND r.deleted_at IS NULL");
	pg_bind_int8(s, person);
	pg_bind_text(s, owner);
	pg_bind_text(s, name);
	rc = await_pg_tx(tx);
	if (rc < 0)
		return rc;
	if (pg_rows_count(pg_tx_rows(tx, 0)) == 0)
		return ERR_NOT_FOUND;
	repository_from_row(pg_tx_rows(tx, 0), 0, a, out);
	return pg_tx_error(tx);
}

int await_repository_readme(struct metadb *db, struct arena *a, int64_t id, const char **out)
{
	struct pg_tx *tx = pg_tx_new(db, a, PG_READ);
	int rc;

	pg_bind_int8(pg_tx_add(tx, "SELECT readme FROM repository "
				   "WHERE id = $1 AND deleted_at IS NULL"),
		     id);
	rc = await_pg_tx(tx);
	if (rc < 0)
		return rc;
	if (pg_rows_count(pg_tx_rows(tx, 0)) == 0)
		return ERR_NOT_FOUND;
	*out = arena_strdup(a, pg_text(pg_tx_rows(tx, 0), 0, 0));
	return pg_tx_error(tx);
}

int await_repository_counts(struct metadb *db, int64_t owner, int64_t *is_public,
			    int64_t *others)
{
	struct arena *a = arena_new();
	struct pg_tx *tx = pg_tx_new(db, a, PG_READ);
	int rc;

	pg_bind_int8(pg_tx_add(tx, "SELECT count(*) FILTER (WHERE visibility = 2), "
				   "count(*) FILTER (WHERE visibility <> 2) FROM repository "
				   "WHERE owner_id = $1 AND deleted_at IS NULL"),
		     owner);
	rc = await_pg_tx(tx);
	if (rc == 0) {
		*is_public = pg_int(pg_tx_rows(tx, 0), 0, 0);
		*others = pg_int(pg_tx_rows(tx, 0), 0, 1);
		rc = pg_tx_error(tx);
	}
	arena_free(a);
	return rc;
}

/* l: so many ids with roles, in order, from an offset on; $1 to $10. */
#define LISTED                                                             \
	"list_repositories($1, nullif($2, 0), $3, nullif($4, 0), $5, $6, " \
	"$7, $8, $9, $10) WITH ORDINALITY AS l(id, role, ord) "

/* $1 to $8 */
static void bind_filter(struct pg_stmt *s, const struct repository_filter *f)
{
	pg_bind_int8(s, f->person);
	pg_bind_int8(s, f->token);
	pg_bind_bool(s, f->scoped);
	pg_bind_int8(s, f->owner);
	pg_bind_int4(s, (int32_t)f->affiliations);
	pg_bind_int4(s, (int32_t)f->visibilities);
	pg_bind_int4(s, f->order);
	pg_bind_bool(s, f->descending);
}

static void bind_listed(struct pg_stmt *s, const struct repository_filter *f, int64_t most,
			int64_t skip)
{
	bind_filter(s, f);
	pg_bind_int8(s, most);
	pg_bind_int8(s, skip);
}

/* The place of the last row in the list is column 15; where nothing was found, one row has how
 * many were examined there. */
static const char search_sql[] =
	"WITH l AS MATERIALIZED (SELECT * FROM " LISTED
	"), hit AS MATERIALIZED (SELECT l.* FROM l CROSS JOIN LATERAL (SELECT name "
	"FROM repository WHERE repository.id = l.id LIMIT 1) n "
	"WHERE strpos(lower(n.name), lower($11)) > 0 ORDER BY l.ord LIMIT $12) "
	"SELECT " REPOSITORY_COLUMNS ", l.role, l.ord, e.examined "
	"FROM (SELECT count(*) AS examined FROM l) e LEFT JOIN (hit l "
	"JOIN repository r ON r.id = l.id JOIN account o ON o.id = r.owner_id) ON true "
	"ORDER BY l.ord";

int await_repository_search(struct metadb *db, struct arena *a,
			    const struct repository_filter *f, const char *part, int64_t most,
			    struct repository_list *out, int64_t *skip)
{
	struct pg_tx *tx = pg_tx_new(db, a, PG_READ);
	struct pg_stmt *s = pg_tx_add(tx, search_sql);
	struct pg_rows *r;
	int64_t examined;
	int rc;

	bind_listed(s, f, REPOSITORY_SCAN_MAX, *skip);
	pg_bind_text(s, part);
	pg_bind_int8(s, most);
	rc = await_pg_tx(tx);
	if (rc < 0)
		return rc;
	r = pg_tx_rows(tx, 0);
	*out = (struct repository_list){0};
	out->count = pg_null(r, 0, 0) ? 0 : (size_t)pg_rows_count(r);
	out->repository = arena_alloc(a, (out->count + 1) * sizeof(*out->repository));
	for (size_t i = 0; i < out->count; i++)
		repository_from_row(r, (int)i, a, &out->repository[i]);
	examined = pg_int(r, 0, 16);
	if ((int64_t)out->count == most)
		*skip += pg_int(r, (int)most - 1, 15);
	else
		*skip = examined == REPOSITORY_SCAN_MAX ? *skip + examined : 0;
	return pg_tx_error(tx);
}

int await_repository_list(struct metadb *db, struct arena *a, const struct repository_filter *f,
			  const struct list_part *part, struct repository_list *out)
{
	struct pg_tx *tx = pg_tx_new(db, a, PG_READ);
	struct pg_stmt *s;

	s = pg_tx_add(tx, "SELECT " REPOSITORY_COLUMNS ", l.role FROM " LISTED
			  "JOIN repository r ON r.id = l.id "
			  "JOIN account o ON o.id = r.owner_id ORDER BY l.ord");
	bind_listed(s, f, part->limit + 1, part->offset);
	s = pg_tx_add(tx, "SELECT count(*) FROM list_repositories($1, nullif($2, 0), $3, "
			  "nullif($4, 0), $5, $6, $7, $8, NULL, 0)");
	bind_filter(s, f);
	return await_repository_list_tx(tx, a, part, out);
}

int await_refusal(struct pg_tx *tx)
{
	int rc = await_pg_tx(tx);
	int64_t status;

	if (rc < 0)
		return rc;
	status = pg_int(pg_tx_rows(tx, 0), 0, 0);
	return status < 0 || status > REPOSITORY_TEAM_FOREIGN ? ERR_PROTOCOL : (int)status;
}

static const char *or_empty(const char *text)
{
	return text == NULL ? "" : text;
}

int await_repository_create(struct metadb *db, const struct actor *who, int64_t owner,
			    const struct repository_change *wanted, int64_t *id)
{
	struct arena *a = arena_new();
	struct pg_tx *tx = pg_tx_new(db, a, PG_WRITE);
	struct pg_stmt *s;
	int rc;

	s = pg_tx_add(tx, "SELECT status, id FROM repository_make(" ACTOR_SQL
			  ", $5, $6, $7, $8, $9, $10, $11, $12::jsonb)");
	pg_bind_actor(s, who);
	pg_bind_int8(s, owner);
	pg_bind_text(s, wanted->name);
	pg_bind_int2(s, wanted->visibility == NULL ? VISIBILITY_PRIVATE : *wanted->visibility);
	pg_bind_text(s, or_empty(wanted->description));
	pg_bind_text(s, or_empty(wanted->homepage));
	pg_bind_text(s, or_empty(wanted->url));
	pg_bind_text(s, or_empty(wanted->source));
	pg_bind_text(s, wanted->kept);
	rc = await_refusal(tx);
	if (rc == REPOSITORY_DONE)
		*id = pg_int(pg_tx_rows(tx, 0), 0, 1);
	arena_free(a);
	return rc;
}

int await_repository_update(struct metadb *db, const struct actor *who, int64_t id,
			    const struct repository_change *wanted)
{
	struct arena *a = arena_new();
	struct pg_tx *tx = pg_tx_new(db, a, PG_WRITE);
	struct pg_stmt *s;
	int rc;

	s = pg_tx_add(tx, "SELECT repository_change(" ACTOR_SQL
			  ", $5, $6, $7, $8, $9, $10, $11, $12, $13::jsonb)");
	pg_bind_actor(s, who);
	pg_bind_int8(s, id);
	pg_bind_text(s, wanted->name);
	if (wanted->visibility == NULL)
		pg_bind_null(s, PG_INT2);
	else
		pg_bind_int2(s, *wanted->visibility);
	pg_bind_text(s, wanted->description);
	pg_bind_text(s, wanted->homepage);
	pg_bind_text(s, wanted->url);
	pg_bind_text(s, wanted->source);
	pg_bind_text(s, wanted->readme);
	pg_bind_text(s, wanted->kept);
	rc = await_refusal(tx);
	arena_free(a);
	return rc;
}

int await_repository_transfer(struct metadb *db, const struct actor *who, int64_t id,
			      const char *login, const char *name)
{
	struct arena *a = arena_new();
	struct pg_tx *tx = pg_tx_new(db, a, PG_WRITE);
	struct pg_stmt *s;
	int rc;

	s = pg_tx_add(tx, "SELECT repository_move(" ACTOR_SQL ", $5, $6, $7)");
	pg_bind_actor(s, who);
	pg_bind_int8(s, id);
	pg_bind_text(s, login);
	pg_bind_text(s, name);
	rc = await_refusal(tx);
	arena_free(a);
	return rc;
}

int await_repository_delete(struct metadb *db, const struct actor *who, int64_t id)
{
	struct arena *a = arena_new();
	struct pg_tx *tx = pg_tx_new(db, a, PG_WRITE);
	struct pg_stmt *s;
	int rc;

	s = pg_tx_add(tx, "SELECT repository_delete(" ACTOR_SQL ", $5)");
	pg_bind_actor(s, who);
	pg_bind_int8(s, id);
	rc = await_refusal(tx);
	arena_free(a);
	return rc;
}
