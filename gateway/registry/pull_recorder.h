/*
 * Gathers who pulled which version, and reports it to the database in the background
 * (images/pull_records.sql). A pull never waits for it. One per worker.
 */
#pragma once

#include "gateway/request/request.h"
#include "metadb/packages/pull_records.h"

#define PULL_ENTRIES 6144 /* at most 6 MB, and as much for the batch that is being sent */

struct pull_recorder *pull_recorder_new(struct loop *l, struct metadb *db, bool enabled);
/* Call it before metadb_close(). */
void pull_recorder_free(struct pull_recorder *r);

/* `tag` is NULL in a request by digest. Unless the manifest is `sent`, it counts as a check. */
void pull_recorder_add(struct pull_recorder *r, const struct request *rq, int64_t package_id,
		       const struct digest *d, const char *tag, bool sent);
/*
 * The same for a manifest or blob of rq->package_id that the REST API serves. It ignores
 * browser sessions, and anonymous requests that download nothing.
 */
void pull_recorder_add_rest(struct pull_recorder *r, const struct request *rq,
			    const struct digest *d, bool is_blob, bool sent);

/* Starts the last report, after the last request. Returns true once it is stored. */
bool pull_recorder_drained(struct pull_recorder *r);
