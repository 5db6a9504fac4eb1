/* The state of the standby in database.standby_url, which is polled also while it is unused. */
#pragma once

#include "metadb/core/metadb.h"

struct standby_state {
	bool configured;
	bool connected;
	bool in_use;	   /* it serves pulls now */
	bool fallback;	   /* it is in use, and the primary is unreachable */
	int64_t lag_ms;	   /* the age of its data; -1: unknown */
	const char *error; /* why it is unusable, or NULL; valid until the task waits */
};

void metadb_standby(const struct metadb *db, struct standby_state *out);

/* Sets or clears the problem read_standby_unused. */
void metadb_report_read_standbys(const struct metadb *db);

/* From now on, a primary with another cluster ID counts as unreachable. `uuid` is not copied.
 */
void metadb_require_cluster(struct metadb *db, const char *uuid);

/* See await_pg_primary() in metadb/pg/router.h. */
bool await_metadb_primary(struct metadb *db);

/* For metadb_open() and metadb_close(). */
struct standby_watch *standby_watch_new(struct metadb *db);
void standby_watch_free(struct standby_watch *w);
