/* The keeper's work on verdicts and scans. See trust/trust_queue.sql. */
#pragma once

#include "metadb/core/metadb.h"

/*
 * Each call runs short transactions, and returns a positive number if more work may be
 * waiting, 0 if not, or an error.
 */

/*
 * Evaluates some versions. With `background`, old versions go before new pushes. Sets *error if
 * it postpones one. Returns -EBUSY if the account whose turn it is has only locked work.
 */
int await_verdicts_step(struct metadb *db, struct arena *a, bool background,
			const char **error) MUST_CHECK;
/* Expires leases, queues versions whose findings have changed, or deletes unused components. */
int await_scans_maintain(struct metadb *db) MUST_CHECK;
/* Rebuilds the security summary of one package. Its claim is a transaction of its own. */
int await_security_summarize(struct metadb *db) MUST_CHECK;
