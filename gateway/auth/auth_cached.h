/*
 * Cached authorization: pushes and pulls without a lookup of the caller's rights.
 *
 * Every request asks PostgreSQL who the caller is and what they may do, so that whatever is
 * taken from somebody is gone at their next request. A push consists of many small requests
 * that all get the same answer, and each of them changes something in PostgreSQL anyway. So
 * the statement that makes the change can check whether an earlier answer still holds, for a
 * tenth of what the lookup costs:
 *
 *   1. A request looks the rights up. The worker caches the answer, with the database snapshot
 *      that it was read in.
 *   2. The next request whose route has allow_cached_auth, with the same credential for the
 *      same package, takes the rights from the cache, and rq->cached_auth is that snapshot. The
 * cache only ever allows: where cached rights do not suffice, the request looks them up before
 * it refuses anybody.
 *   3. The handler gives the snapshot to the statement that makes its change. The statement
 *      does nothing if what the rights depend on has changed since the snapshot.
 *   4. It has not changed: the handler calls auth_cached_confirmed(), and from then on the
 *      rights are as good as looked up.
 *   5. It has changed: the statement returns ERR_STALE_RIGHTS. await_auth_cached_run() then
 *      looks the rights up and, if they still suffice, runs the statement again.
 *   6. A handler may find a mistake in the request and answer before any statement has run.
 *      await_auth_cached_answer() then looks the rights up before the answer goes out, so
 *      that nobody learns anything about a package that they may not push to.
 *
 * metadb/registry/auth_cache.h has the cache, and the condition that the statements check.
 * All other requests under /v2 have no statement to which the check could be added, pulls above
 * all. They send it alone, before the handler runs, in one statement for all who wait at that
 * time. If the cached rights hold, they are as good as looked up; rq->cached_auth stays NULL.
 *
 * The metrics packhouse_gateway_rights_recalled_total and …_rights_doubted_total count how
 * often cached rights held, and how often they had changed.
 */
#pragma once

#include "gateway/request/request.h"

/*
 * Runs a change, and retries it once if the authorization was stale. `await_change` returns 0
 * or an error code. After ERR_STALE_RIGHTS, this function calls await_auth_refresh() and then
 * `await_change` again.
 *
 * Returns 0, with the last result of `await_change` in *rc; or the HTTP status of the error
 * response if the new authorization has failed.
 */
int await_auth_cached_run(struct request *rq,
			  int (*await_change)(struct request *rq, void *arg), void *arg,
			  int *rc) MUST_CHECK;

/* A statement has found that the cached rights hold. Does nothing when they were looked up. */
void auth_cached_confirmed(struct request *rq);

/*
 * Looks up the rights, the package and the upload session, whatever is cached. 0: the caller
 * still may, and auth_target() and rq->upload (NULL: the session has ended) are up to date.
 * Otherwise the status of an error answer.
 */
int await_auth_refresh(struct request *rq) MUST_CHECK;

/* For the dispatcher, when a handler has answered and rq->cached_auth is still set: step 6. */
void await_auth_cached_answer(struct request *rq);
