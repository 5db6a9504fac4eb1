/* Wrappers of the SQL functions of identity/package_access.sql, package_links.sql and
 * packages.sql. */
#include "metadb/packages/package_settings.h"

#include "metadb/core/metadb_private.h"
#include "metadb/core/query.h"
#include "metadb/registry/quotas.h"

/* Runs a function that returns 0 or an enum settings_refusal. */
static int await_change(struct metadb *db, const struct db_query *q)
{
	return await_db_status(db, q, NULL, SETTINGS_REFUSALS);
}

int await_package_grant_set(struct metadb *db, const struct actor *who, int64_t package_id,
			    const char *login, enum role role)
{
	return await_change(db, DB_WRITE("SELECT package_grant_set(" ACTOR_SQL ", $5, $6, $7)",
					 who, package_id, login, db_int2(role)));
}

int await_package_team_set(struct metadb *db, const struct actor *who, int64_t package_id,
			   const char *slug, enum role role)
{
	return await_change(db, DB_WRITE("SELECT package_team_set(" ACTOR_SQL ", $5, $6, $7)",
					 who, package_id, slug, db_int2(role)));
}

int await_package_inherit_set(struct metadb *db, const struct actor *who, int64_t package_id,
			      bool on)
{
	return await_change(db, DB_WRITE("SELECT package_inherit_set(" ACTOR_SQL ", $5, $6)",
					 who, package_id, on));
}

int await_package_actions_set(struct metadb *db, const struct actor *who, int64_t package_id,
			      const char *owner, const char *repository, enum role role)
{
	return await_change(db, DB_WRITE("SELECT package_actions_set(" ACTOR_SQL
					 ", $5, $6, $7, $8)",
					 who, package_id, owner, repository, db_int2(role)));
}

int await_package_codespace_set(struct metadb *db, const struct actor *who, int64_t package_id,
				const char *owner, const char *repository, bool on)
{
	return await_change(db, DB_WRITE("SELECT package_codespace_set(" ACTOR_SQL
					 ", $5, $6, $7, $8)",
					 who, package_id, owner, repository, on));
}

int await_package_readme_set(struct metadb *db, const struct actor *who, int64_t package_id,
			     const char *text, const char *expected)
{
	return await_db_bool(db, DB_WRITE("SELECT package_readme_replace(" ACTOR_SQL
					  ", $5, $6, $7)",
					  who, package_id, text, expected));
}

int await_package_visibility_set(struct metadb *db, const struct actor *who, int64_t package_id,
				 enum visibility visibility)
{
	return await_change(db, DB_WRITE("SELECT package_visibility_set(" ACTOR_SQL ", $5, $6)",
					 who, package_id, db_int2(visibility)));
}

int await_package_update(struct metadb *db, const struct actor *who, int64_t package_id,
			 int visibility, const json_t *changes)
{
	return await_change(db,
			    DB_WRITE("SELECT package_update(" ACTOR_SQL ", $5, $6, $7::jsonb)",
				     who, package_id, db_int2(visibility), changes));
}

int await_package_link(struct metadb *db, const struct actor *who, int64_t package_id,
		       const char *owner, const char *repository)
{
	return await_change(db, DB_WRITE("SELECT package_link(" ACTOR_SQL ", $5, $6, $7)", who,
					 package_id, owner, repository));
}

int await_package_unlink(struct metadb *db, const struct actor *who, int64_t package_id)
{
	return await_change(
		db, DB_WRITE("SELECT package_unlink(" ACTOR_SQL ", $5)", who, package_id));
}

int await_package_rename(struct metadb *db, const struct actor *who, int64_t package_id,
			 const char *name)
{
	return await_change(db, DB_WRITE("SELECT package_rename(" ACTOR_SQL ", $5, $6)", who,
					 package_id, name));
}

int await_package_transfer(struct metadb *db, const struct actor *who, int64_t package_id,
			   const char *login)
{
	return await_quota_admit(db, who, package_id, login,
				 DB_WRITE("SELECT package_transfer(" ACTOR_SQL ", $5, $6)", who,
					  package_id, login),
				 NULL, SETTINGS_REFUSALS);
}

int await_package_transfer_block(struct metadb *db, struct arena *a, int64_t package_id,
				 const char *login, const char **digest)
{
	return await_db_text(db, a,
			     DB_READ("SELECT d FROM block_lost_in_transfer($1, "
				     "(namespace_find($2)).id) d WHERE d IS NOT NULL",
				     package_id, login),
			     digest);
}

int await_package_alias_end(struct metadb *db, const struct actor *who, int64_t namespace_id,
			    const char *name, int64_t package_id)
{
	return await_db_yes(db,
			    DB_WRITE("SELECT package_alias_end(" ACTOR_SQL ", $5, $6, $7)", who,
				     namespace_id, name, db_id(package_id)),
			    ERR_NOT_FOUND);
}

int await_package_limits(struct metadb *db, struct arena *a, int64_t package_id,
			 int64_t version, int64_t person, json_t **out)
{
	return await_db_object(
		db, a,
		DB_READ("SELECT (SELECT json_agg(CASE WHEN v <> p.visibility THEN "
			"coalesce(nullif(visibility_refusal(p.namespace_id, v::smallint), 0), "
			"CASE WHEN p.visibility = $4 AND owned IS NOT TRUE THEN $5 END, 0) "
			"ELSE 0 END ORDER BY v) FROM generate_series(0, $4) v) AS refusals, "
			"owned AS owner, CASE WHEN $2 = 0 THEN package_popular(p.id) "
			"ELSE version_popular($2) END AS popular, "
			"$2 <> 0 AND versions_last(p.id, ARRAY[$2]) AS last_tagged "
			"FROM package p, namespace_owned(p.namespace_id, $3) owned "
			"WHERE p.id = $1 AND p.deleted_at IS NULL",
			package_id, version, person, VISIBILITY_PUBLIC, SETTINGS_OWNERS_ONLY),
		out);
}
