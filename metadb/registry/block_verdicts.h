/* Whether a version is blocked. Result codes: metadb/core/metadb.h. */
#pragma once

#include "metadb/core/metadb.h"

/*
 * Returns 0 with the message for the client, or ERR_NOT_FOUND if the version is not blocked.
 * `login` may be NULL, or name another owner whose blocks count too.
 */
int await_version_block(struct metadb *db, struct arena *a, int64_t manifest_id,
			const char *login, const char **message) MUST_CHECK;

/* The clearance at which await_version_block() last found the version unblocked, or 0. */
int64_t version_known_clearance(int64_t manifest_id);
