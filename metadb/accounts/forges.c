/* Single statements. */
#include "metadb/accounts/forges.h"

#include "metadb/core/query.h"

int await_forge_next(struct metadb *db, int64_t keeper, const char *const *logins, size_t count,
		     int64_t pause_ms)
{
	return await_db_count(db, DB_WRITE("SELECT forge_next($1, $2, $3 * interval '1 ms')",
					   keeper, db_texts(logins, count), pause_ms));
}

int await_forge_begin(struct metadb *db, int64_t organization, const char *place, bool dry)
{
	return await_db_bool(
		db, DB_WRITE("SELECT forge_begin($1, $2, $3)", organization, place, dry));
}

int await_forge_waits(struct metadb *db, int64_t organization, const char *const *waits,
		      size_t count)
{
	return await_db_exec(db, DB_WRITE("UPDATE organization_forge SET waits = $2 "
					  "WHERE organization_id = $1 AND waits <> $2",
					  organization, db_texts(waits, count)));
}

int await_forge_again(struct metadb *db, const char *login, int64_t pause_ms)
{
	return await_db_exec(
		db, DB_WRITE("UPDATE organization_forge SET due_at = now() + $2 * interval "
			     "'1 ms' WHERE organization_id = (SELECT a.id FROM account a "
			     "WHERE a.login = $1 AND a.deleted_at IS NULL)",
			     login, pause_ms));
}

int await_forge_team(struct metadb *db, int64_t team, int64_t id)
{
	return await_db_exec(db,
			     DB_WRITE("UPDATE team SET forge_id = $2 WHERE id = $1", team, id));
}

int await_forge_repository(struct metadb *db, int64_t repository, int64_t id)
{
	return await_db_exec(db, DB_WRITE("UPDATE repository SET forge_id = $2 WHERE id = $1",
					  repository, id));
}
