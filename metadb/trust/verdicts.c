/* Calls the SQL functions behind the keeper's jobs "verdicts" and "scans". */
#include "metadb/trust/verdicts.h"

#include "metadb/core/query.h"

int await_verdicts_step(struct metadb *db, bool background)
{
	return await_db_count(db, DB_WRITE("SELECT trust_step($1)::int", background));
}

int await_scans_maintain(struct metadb *db)
{
	return await_db_count(db, DB_WRITE("SELECT scans_maintain()"));
}

int await_vulnerability_events_send(struct metadb *db)
{
	return await_db_count(db, DB_WRITE("SELECT vulnerability_events_send()"));
}
