/*
 * Cached authorization: pushes and pulls without a full lookup of the caller's permissions.
 *
 * Every request checks the caller's identity and permissions in PostgreSQL, so that a
 * revocation takes effect at the next request. A push consists of many small requests with the
 * same permissions, and each of them writes to PostgreSQL anyway. The writing statement can
 * therefore verify an earlier result, at a tenth of the cost of a lookup:
 *
 * 1. A request looks up the permissions. The gateway caches the result, together with the
 *    database snapshot in which it was read.
 * 2. A later request with the same credential and package, whose route has allow_cached_auth,
 *    uses the cached permissions, and rq->cached_auth is their snapshot. The cache can only
 *    allow a request. If the cached permissions are insufficient, they are looked up again
 *    before the request is denied.
 * 3. The handler passes the snapshot to its writing statement. The statement does nothing if
 *    any data that the permissions depend on has changed since the snapshot.
 * 4. If nothing has changed, the handler calls auth_cached_confirmed(). The permissions then
 *    count as looked up.
 * 5. Otherwise the statement returns ERR_STALE_RIGHTS. await_auth_cached_run() looks up the
 *    permissions and, if they are still sufficient, runs the statement again.
 * 6. A handler may reject a request before any statement has run. await_auth_cached_recheck()
 *    then looks up the permissions before the response is sent, so that it reveals nothing
 *    about a package that the caller may not push to.
 *
 * metadb/registry/auth_cache.h has the cache and the condition that the statements check.
 *
 * Other requests under /v2, mainly pulls, run the check before the handler. The same statement
 * finds their manifest or blob (rq->content), and so does a full lookup. If the check succeeds,
 * the permissions count as looked up and rq->cached_auth stays NULL.
 *
 * The metrics packhouse_gateway_rights_recalled_total and …_rights_doubted_total count how
 * often cached permissions were valid and how often they were stale.
 */
#pragma once

#include "gateway/request/request.h"
#include "metadb/registry/lookups.h"

/* await_authorize() through the cache, for /token. */
int await_auth_cached_for_token(struct request *rq, const struct credential *c,
				const struct repository_name *repo,
				struct authorization *out) MUST_CHECK;

/*
 * Runs a change, and retries it up to twice if the authorization was stale. `await_change`
 * returns 0 or an error code. After ERR_STALE_RIGHTS, this function calls await_auth_refresh()
 * and then `await_change` again.
 *
 * Returns 0, with the last result of `await_change` in *rc; or the HTTP status of the error
 * response if the new authorization has failed.
 */
int await_auth_cached_run(struct request *rq,
			  int (*await_change)(struct request *rq, void *arg), void *arg,
			  int *rc) MUST_CHECK;

/*
 * Records that a statement has validated the cached permissions. Does nothing if they were
 * looked up.
 */
void auth_cached_confirmed(struct request *rq);

/*
 * Looks up the permissions, the package and the upload session, bypassing the cache. Returns 0
 * if the caller is still authorized; auth_target() and rq->upload (NULL if the session has
 * ended) are then up to date. Otherwise returns the status of an error response.
 */
int await_auth_refresh(struct request *rq) MUST_CHECK;

/* Step 6. The dispatcher calls this if rq->cached_auth is still set after the handler. */
void await_auth_cached_recheck(struct request *rq);
