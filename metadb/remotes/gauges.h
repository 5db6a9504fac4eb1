/* The keeper's metrics about remotes. */
#pragma once

#include "metadb/core/metadb.h"

/* Updates the gauges, at most every few seconds. It sends no statement unless `any_remote`. */
int await_remote_gauges_update(struct metadb *db, bool any_remote) MUST_CHECK;
/* Sets or clears this process's problem `remote_disabled`. */
int await_disabled_remotes_report(struct metadb *db) MUST_CHECK;
