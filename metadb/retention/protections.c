/* Reads the reason for a refused deletion from images/protections.sql. */
#include "metadb/retention/protections.h"

#include "metadb/core/metadb_private.h"
#include "metadb/core/query.h"

int await_deletion_refusal(struct metadb *db, struct arena *a, const struct actor *who,
			   const struct deletion_target *t, json_t **row)
{
	return await_db_object(
		db, a,
		DB_READ("SELECT kind, tag, package FROM deletion_refusal(" ACTOR_SQL
			", $5, $6, "
			"coalesce($7, (SELECT id FROM manifest WHERE package_id = $6 "
			"AND algorithm = $8 AND digest = $9)), $10, $11)",
			who, db_id(t->account_id), db_id(t->package_id), db_id(t->version_id),
			t->digest, t->cascade, t->tag),
		row);
}
