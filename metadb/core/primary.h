/* Which server is the latest primary; see "Server selection" in metadb/pg/README.md. */
#pragma once

#include "metadb/core/metadb.h"

/* Passes on a position that storage daemons have reported, and sets or clears the
 * problem database_former_primary. */
void metadb_track_primary(struct metadb *db, int64_t adoption, int64_t wal_end);
/* The details of that problem, or "". Valid until the task waits. */
const char *metadb_former_primaries(const struct metadb *db);

/* Makes the next statement verify its server first. */
void metadb_verify_primary(struct metadb *db);
/*
 * If the URL lists several servers, runs the loop until the latest primary is found, and
 * returns a connection string for it, which the caller frees. Otherwise, or after a failure,
 * NULL.
 */
char *metadb_find_primary(struct metadb *db);
