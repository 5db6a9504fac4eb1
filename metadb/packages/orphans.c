/* Wrappers of the SQL functions of images/orphans.sql. */
#include "metadb/packages/orphans.h"

#include <stdlib.h>

#include "metadb/core/metadb_private.h"
#include "metadb/core/query.h"
#include "metadb/packages/package_rows.h"
#include "metadb/packages/package_settings.h"
#include "metadb/registry/quotas.h"

/* The cursor has the account in `id`, and the package's ID in `word`. */
int await_orphan_list(struct metadb *db, struct arena *a, const char *login, int64_t most,
		      json_t **out, struct package_cursor *at)
{
	json_t *first;
	int rc = await_list_rows(
		db, a,
		DB_READ("SELECT d.*, x.next_account AS _next, x.next_id::text AS _word "
			"FROM page_orphans($1, $2, $3, $4, $5) x LEFT JOIN LATERAL ("
			"SELECT p.id, p.name, n.id AS \"owner.id\", "
			"n.login AS \"owner.login\", n.deleted_at AS \"owner.deleted_at\", "
			"package_versions(p.id) AS version_count, "
			"coalesce(p.deleted_at >= n.deleted_at, true) AS deleted_with_owner, "
			"ROW(extract(epoch FROM coalesce(p.deleted_at, n.deleted_at))::bigint, "
			"deleter.id, deleter.login) AS \":deletion\" "
			"FROM unnest(x.ids) WITH ORDINALITY AS l(id, ord) "
			"CROSS JOIN LATERAL (SELECT * FROM package WHERE id = l.id LIMIT 1) p "
			"CROSS JOIN LATERAL (SELECT * FROM account WHERE id = p.namespace_id "
			"LIMIT 1) n LEFT JOIN LATERAL (SELECT id, login FROM account "
			"WHERE id = p.deleted_by AND deleted_at IS NULL LIMIT 1) deleter "
			"ON true ORDER BY l.ord) d ON true",
			login, at->id, (int64_t)strtoll(at->word, NULL, 10), most,
			(int64_t)PACKAGE_SCAN_MAX),
		out, &first);

	if (rc == 0)
		*at = (struct package_cursor){row_int(first, "_next"),
					      row_text(first, "_word")};
	return rc;
}

int await_orphan_restore(struct metadb *db, const struct actor *who, int64_t package_id,
			 const struct orphan_target *target)
{
	return await_quota_admit(
		db, who, package_id, target->login,
		DB_WRITE("SELECT orphan_restore(" ACTOR_SQL ", $5, $6, $7, $8)", who,
			 package_id, target->login, target->name, target->force),
		NULL, SETTINGS_REFUSALS);
}

int await_orphan_purge(struct metadb *db, const struct actor *who, int64_t package_id,
		       bool force)
{
	return await_db_exec(db, DB_WRITE("SELECT orphan_purge(" ACTOR_SQL ", $5, $6)", who,
					  package_id, force));
}
