/* Reads and writes stored rules through images/retention.sql. */
#include "metadb/retention/stored.h"

#include "metadb/core/metadb_private.h"
#include "metadb/core/query.h"

int await_retention(struct metadb *db, struct arena *a, const struct retention_owner *of,
		    const char **document)
{
	return await_db_text(db, a,
			     DB_READ("SELECT retention_document($1, $2)::text", of->account_id,
				     db_id(of->package_id)),
			     document);
}

int await_retention_set(struct metadb *db, const struct actor *who,
			const struct retention_owner *of, const struct retention_globs *fixed,
			const char *rest, const char *base)
{
	int rc = await_db_exec(
		db, DB_WRITE("SELECT retention_replace(" ACTOR_SQL ", $5, $6, $7, $8, $9, $10)",
			     who, of->account_id, db_id(of->package_id),
			     db_texts(fixed->glob, fixed->count),
			     db_texts(fixed->pattern, fixed->count), rest, base));

	if (rc == ERR_PRECONDITION &&
	    await_db_bool(db, DB_READ("SELECT retention_drops_packages($1, $2, $3)",
				      of->account_id, db_id(of->package_id), rest)) > 0)
		return ERR_CONFLICT;
	return rc;
}

int await_retention_other_rules(struct metadb *db, const struct retention_owner *of)
{
	if (of->package_id != 0)
		return await_db_bool(
			db, DB_READ("SELECT EXISTS (SELECT FROM account_retention "
				    "WHERE account_id = $1 AND more -> 'rules' <> '[]')",
				    of->account_id));
	return await_db_bool(
		db, DB_READ("SELECT EXISTS (SELECT FROM package_retention r "
			    "JOIN package p ON p.id = r.package_id WHERE p.namespace_id = $1 "
			    "AND r.more -> 'rules' <> '[]' AND p.deleted_at IS NULL)",
			    of->account_id));
}

static void read_fixed_tag(void *tag, struct pg_rows *r, int row)
{
	struct fixed_tag *out = tag;

	*out = (struct fixed_tag){};
	if (!pg_null(r, row, 1))
		*out = (struct fixed_tag){pg_text(r, row, 0), pg_text(r, row, 1),
					  pg_bool(r, row, 2), pg_bool(r, row, 3)};
}

int await_immutable_tag_find(struct metadb *db, struct arena *a, int64_t package_id,
			     const char *const *names, size_t count, const struct digest *d,
			     struct fixed_tag *out)
{
	return await_db_row(
		db, a,
		DB_READ("SELECT f.name, f.rule, f.of_package, NOT EXISTS (SELECT FROM package "
			"p JOIN account_retention r ON r.account_id = p.namespace_id WHERE "
			"p.id = $1 AND f.rule = ANY (r.fixed_tags)) FROM fixed_tag($1, $2, "
			"$3, $4) f",
			package_id, db_texts(count == 0 ? NULL : names, count), d),
		read_fixed_tag, out);
}
