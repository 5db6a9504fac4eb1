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

int await_security_summarize(struct metadb *db)
{
	int64_t package_id;
	int rc = await_db_int64(db, DB_WRITE("SELECT security_claim()"), &package_id);

	if (rc < 0 || package_id == 0)
		return rc;
	rc = await_db_exec(db, DB_WRITE("SELECT security_summarize($1)", package_id));
	return rc < 0 ? rc : 1;
}
