/* Wrappers of the SQL functions of identity/repositories.sql and repository_lists.sql.
 */
#include "metadb/accounts/repositories.h"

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

struct repository repository_of(const json_t *row)
{
	return (struct repository){
		.id = row_int(row, "_id"),
		.public_id = row_int(row, "_public_id"),
		.owner = account_of(json_object_get(row, "_owner")),
		.name = row_text(row, "_name"),
		.visibility = (enum visibility)row_int(row, "_visibility"),
		.url = row_text(row, "source_url"),
		.role = (enum repository_role)row_int(row, "_role"),
		.row = row,
	};
}

int await_repository_find(struct metadb *db, struct arena *a, int64_t person, const char *owner,
			  const char *name, struct repository *out)
{
	json_t *row;
	int rc = await_db_object(
		db, a,
		DB_READ("SELECT " REPOSITORY_COLUMNS
			", repository_role(nullif($1, 0), r.id) AS _role "
			"FROM account o JOIN repository r ON r.owner_id = o.id "
			"WHERE o.login = $2 AND o.deleted_at IS NULL "
			"AND r.key = lower($3 COLLATE \"C\") AND r.deleted_at IS NULL",
			person, owner, name),
		&row);

	if (rc == 0)
		*out = repository_of(row);
	return rc;
}

int await_repository_of_job(struct metadb *db, struct arena *a, const char *issuer,
			    const json_t *rule, const char *owner, const char *name,
			    const json_t *names, struct repository *out)
{
	json_t *row;
	int rc = await_db_object(
		db, a,
		DB_READ("SELECT " REPOSITORY_COLUMNS ", 0 AS _role "
			"FROM account o JOIN repository r ON r.owner_id = o.id WHERE r.id = "
			"(SELECT ci_repository_find($1, $2::jsonb, $3, $4, $5::jsonb))",
			issuer, rule, owner, name, names),
		&row);

	if (rc == 0)
		*out = repository_of(row);
	return rc;
}

int await_repository_readme(struct metadb *db, struct arena *a, int64_t id, const char **out)
{
	return await_db_text(
		db, a,
		DB_READ("SELECT readme FROM repository WHERE id = $1 AND deleted_at IS NULL",
			id),
		out);
}

int await_repository_counts(struct metadb *db, struct arena *a, int64_t owner, json_t **row)
{
	return await_db_object(
		db, a,
		DB_READ("SELECT count(*) FILTER (WHERE visibility = 2) AS public, "
			"count(*) FILTER (WHERE visibility <> 2) AS others FROM repository "
			"WHERE owner_id = $1 AND deleted_at IS NULL",
			owner),
		row);
}

/* l: so many ids with roles, in order, from an offset on; $1 to $10. */
#define LISTED                                                             \
	"list_repositories($1, nullif($2, 0), $3, nullif($4, 0), $5, $6, " \
	"$7, $8, $9, $10) WITH ORDINALITY AS l(id, role, ord) "

/* The arguments $1 to $8. */
#define FILTER(f)                                                                     \
	(f)->person, (f)->token, (f)->scoped, (f)->owner, (int32_t)(f)->affiliations, \
		(int32_t)(f)->visibilities, (int32_t)(f)->order, (f)->descending

/* `_place` is a row's place in the list. Where nothing was found, one row has only `_examined`.
 */
#define SEARCH                                                                           \
	"WITH l AS MATERIALIZED (SELECT * FROM " LISTED                                  \
	"), hit AS MATERIALIZED (SELECT l.* FROM l CROSS JOIN LATERAL (SELECT name "     \
	"FROM repository WHERE repository.id = l.id LIMIT 1) n "                         \
	"WHERE strpos(lower(n.name), fold_text($11)) > 0 ORDER BY l.ord LIMIT $12) "     \
	"SELECT " REPOSITORY_COLUMNS ", l.role AS _role, l.ord AS _place, e._examined "  \
	"FROM (SELECT count(*) AS _examined FROM l) e LEFT JOIN (hit l "                 \
	"JOIN repository r ON r.id = l.id JOIN account o ON o.id = r.owner_id) ON true " \
	"ORDER BY l.ord"

int await_repository_search(struct metadb *db, struct arena *a,
			    const struct repository_filter *f, const char *part, int64_t most,
			    json_t **rows, int64_t *skip)
{
	int64_t scan = REPOSITORY_SCAN_MAX, examined;
	int rc = await_db_objects(db, a, DB_READ(SEARCH, FILTER(f), scan, *skip, part, most),
				  rows);

	if (rc < 0)
		return rc;
	examined = row_int(json_array_get(*rows, 0), "_examined");
	if (row_int(json_array_get(*rows, 0), "_id") == 0)
		json_array_clear(*rows);
	if ((int64_t)json_array_size(*rows) == most)
		*skip += row_int(json_array_get(*rows, (size_t)most - 1), "_place");
	else
		*skip = examined == scan ? *skip + examined : 0;
	return 0;
}

int await_repository_list(struct metadb *db, struct arena *a, const struct repository_filter *f,
			  const struct list_part *part, struct db_page *out)
{
	int rc = await_db_page(
		db, a,
		DB_READ("SELECT " REPOSITORY_COLUMNS ", l.role AS _role FROM " LISTED
			"JOIN repository r ON r.id = l.id "
			"JOIN account o ON o.id = r.owner_id ORDER BY l.ord",
			FILTER(f), part->limit + 1, part->offset),
		DB_READ("SELECT count(*) FROM list_repositories($1, nullif($2, 0), $3, "
			"nullif($4, 0), $5, $6, $7, $8, NULL, 0)",
			FILTER(f)),
		out);

	list_trim(part, out);
	return rc;
}

int await_repository_create(struct metadb *db, const struct actor *who, int64_t owner,
			    const json_t *fields, int64_t *id)
{
	return await_db_created(db,
				DB_WRITE("SELECT status, id FROM repository_add(" ACTOR_SQL
					 ", $5, $6::jsonb)",
					 who, owner, fields),
				REPOSITORY_REFUSALS, id);
}

int await_repository_update(struct metadb *db, const struct actor *who, int64_t id,
			    const json_t *changes)
{
	return await_db_status(db,
			       DB_WRITE("SELECT repository_edit(" ACTOR_SQL ", $5, $6::jsonb)",
					who, id, changes),
			       NULL, REPOSITORY_REFUSALS);
}

int await_repository_transfer(struct metadb *db, const struct actor *who, int64_t id,
			      const char *login, const char *name)
{
	return await_db_status(db,
			       DB_WRITE("SELECT repository_move(" ACTOR_SQL ", $5, $6, $7)",
					who, id, login, name),
			       NULL, REPOSITORY_REFUSALS);
}

int await_repository_delete(struct metadb *db, const struct actor *who, int64_t id)
{
	return await_db_status(db,
			       DB_WRITE("SELECT repository_delete(" ACTOR_SQL ", $5)", who, id),
			       NULL, REPOSITORY_REFUSALS);
}
