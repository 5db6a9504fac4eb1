/* Reads the table managed_object, and calls identity/managed_objects.sql. */
#include "metadb/accounts/managed_objects.h"

#include "metadb/core/metadb_private.h"

#define IN_SCOPE \
	"FROM managed_object WHERE scope BETWEEN $1 AND coalesce(nullif($1, 0), 1e18::bigint)"

int await_managed_object_list(struct metadb *db, struct arena *a, int64_t organization,
			      int64_t skip, int64_t max, struct db_page *out)
{
	return await_db_page(
		db, a,
		DB_READ("SELECT (SELECT login FROM account WHERE id = scope) AS organization, "
			"(managed_object_resolve(scope, name, "
			"target_ids, updated_at)).current_name, "
			"(SELECT login FROM account WHERE id = account_id) AS applied_by, "
			"by_site_admin, fields, "
			"name, configuration, state, updated_at FROM (SELECT * " IN_SCOPE
			" ORDER BY scope, name, configuration LIMIT $2 OFFSET $3) p "
			"ORDER BY scope, name, configuration",
			organization, max, skip),
		DB_READ("SELECT count(*) " IN_SCOPE, organization), out);
}

int await_managed_objects_change(struct metadb *db, const struct actor *who,
				 int64_t organization, const json_t *changes)
{
	return await_db_yes(db,
			    DB_WRITE("SELECT managed_objects_change(" ACTOR_SQL
				     ", $5, $6::jsonb, $7)",
				     who, organization, changes, MANAGED_OBJECTS_MAX),
			    ERR_LIMIT);
}

int await_managed_object_matches(struct metadb *db, int64_t organization, const json_t *record)
{
	return await_db_bool(db, DB_READ("SELECT EXISTS (SELECT FROM managed_object "
					 "WHERE scope = $1 AND name = $2::jsonb ->> 'name' "
					 "AND configuration = $2::jsonb ->> 'configuration' "
					 "AND fingerprint = $2::jsonb ->> 'fingerprint')",
					 organization, record));
}
