/* The requirements of a migration: on PostgreSQL, on the role and on running processes. */
#pragma once

#include "metadb/migrate/changes.h"

/*
 * Calls report() with a message for each unmet requirement. Returns their number, or an error
 * listed in migrate.h.
 */
int each_unmet_requirement(struct session *s, const struct database_state *d,
			   void (*report)(void *arg, const char *text), void *arg);
/*
 * True if the server reports its WAL position. Without it, a restore from backup is detected
 * only if layers were pushed after the backup.
 */
bool server_reports_wal_position(struct session *s);
