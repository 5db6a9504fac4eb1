/* Reads, deletes and restores packages. Pushes make them: metadb/registry/uploads.c and
 * manifests.c. */
#include "metadb/registry/packages.h"

#include <string.h>

#include "metadb/core/metadb_private.h"
#include "metadb/registry/quotas.h"
#include "metadb/registry/registry_private.h"

static void read_package(void *element, struct pg_rows *r, int row)
{
	struct package *out = element;

	out->id = pg_int(r, row, 0);
	out->namespace_id = pg_int(r, row, 1);
	out->namespace = pg_text(r, row, 2);
	out->name = pg_text(r, row, 3);
	out->visibility = (enum visibility)pg_int(r, row, 4);
	out->publisher_id = pg_int(r, row, 5);
	out->created_at = pg_int(r, row, 6);
	out->published_at = pg_int(r, row, 7);
}

int await_package_get(struct metadb *db, struct arena *a, int64_t package_id,
		      struct package *out)
{
	return await_db_row(
		db, a,
		DB_READ("SELECT p.id, p.namespace_id, n.login, p.name, p.visibility, "
			"p.publisher_id, extract(epoch FROM p.created_at)::bigint, "
			"extract(epoch FROM p.published_at)::bigint "
			"FROM package p JOIN account n ON n.id = p.namespace_id "
			"WHERE p.id = $1 AND p.deleted_at IS NULL",
			package_id),
		read_package, out);
}

int await_name_list(struct pg_tx *tx, struct arena *a, size_t limit, struct name_list *out)
{
	struct pg_rows *r;
	size_t count;
	int rc;

	memset(out, 0, sizeof(*out));
	assert(limit < INT32_MAX);
	rc = await_pg_tx(tx);
	if (rc < 0)
		return rc;
	r = pg_tx_rows(tx, 0);
	count = (size_t)pg_rows_count(r);
	out->more = count > limit;
	out->count = out->more ? limit : count;
	out->name = arena_alloc(a, (out->count + 1) * sizeof(*out->name));
	for (size_t i = 0; i < out->count; i++)
		out->name[i] = arena_strdup(a, pg_text(r, (int)i, 0));
	return pg_tx_error(tx);
}

int await_catalog_list(struct metadb *db, struct arena *a, int64_t account_id, int64_t token_id,
		       const char *last, size_t limit, struct name_list *out)
{
	struct pg_tx *tx = pg_tx_new(db, a, PG_READ);
	struct pg_stmt *s = pg_tx_add(
		tx, "SELECT name FROM readable_catalog($1, nullif($2, 0), $3, $4) AS name");

	pg_bind_int8(s, account_id);
	pg_bind_int8(s, token_id);
	pg_bind_text(s, last);
	pg_bind_int8(s, (int64_t)limit + 1);
	return await_name_list(tx, a, limit, out);
}

int await_package_delete(struct metadb *db, const struct actor *who, int64_t package_id,
			 bool force)
{
	return await_db_yes(db,
			    DB_WRITE("SELECT package_delete(" ACTOR_SQL ", $5, $6)", who,
				     package_id, force),
			    ERR_NOT_FOUND);
}

int await_package_restore(struct metadb *db, const struct actor *who, int64_t package_id)
{
	static const int answer[] = {0, ERR_NOT_FOUND, ERR_CONFLICT};

	return await_quota_admit(
		db, who, package_id, NULL,
		DB_WRITE("SELECT package_restore(" ACTOR_SQL ", $5)", who, package_id), answer,
		3);
}

int await_package_restore_alias(struct metadb *db, struct arena *a, int64_t package_id,
				const char **name)
{
	return await_db_text(db, a,
			     DB_READ("SELECT p.name FROM package p WHERE p.id = $1 "
				     "AND (package_aliased(p.namespace_id, p.name) <> p.id "
				     "OR alias_reserves(p.namespace_id, p.name, p.id))",
				     package_id),
			     name);
}

int await_package_purge(struct metadb *db, const struct actor *who, int64_t package_id,
			bool force)
{
	static const int answer[] = {0, ERR_NOT_FOUND, ERR_DENIED};

	return await_db_status(
		db,
		DB_WRITE("SELECT package_purge(" ACTOR_SQL ", $5, $6)", who, package_id, force),
		answer, 3);
}

int await_package_deleted(struct metadb *db, int64_t account_id, int64_t token_id,
			  int64_t namespace_id, const char *name, int64_t *package_id,
			  enum role *role)
{
	struct arena *a = arena_new();
	json_t *row;
	int rc = await_db_object(db, a,
				 DB_READ("SELECT id, role FROM deleted_package($1, $2, $3, $4)",
					 account_id, token_id, namespace_id, name),
				 &row);

	if (rc == 0) {
		*package_id = row_int(row, "id");
		*role = (enum role)row_int(row, "role");
		rc = *package_id == 0 ? ERR_NOT_FOUND : 0;
	}
	arena_free(a);
	return rc;
}
