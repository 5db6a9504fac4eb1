/*
 * Quota checks for pushes (metadb/registry/quotas.h).
 */
#pragma once

#include "gateway/request/request.h"
#include "proto/model/digest.h"

/*
 * Checks whether `bytes` more fit into the request's package, for an upload that has already
 * received `begun` bytes. Returns 0, or the status of an error response. That is 403 DENIED,
 * which docker reports immediately; after other codes it sends a layer up to five times.
 *
 * If PostgreSQL is unavailable, recently cached usage applies, or the response is 503 if there
 * is none. Set `now` if this request carries data. Otherwise the check is only an early
 * warning, and usage from the last second is sufficient.
 */
int await_quota_check_size(struct request *rq, uint64_t bytes, uint64_t begun,
			   bool now) MUST_CHECK;
/* The same check for a manifest, against the limit on versions. */
int await_quota_check_versions(struct request *rq, const struct digest *d) MUST_CHECK;
/* Checks both limits for `count` new manifests with `bytes` in total. */
int await_quota_check_manifests(struct request *rq, int64_t count, int64_t bytes) MUST_CHECK;
/* Replies 403 DENIED after PostgreSQL has refused a "layer" or "manifest" with ERR_DENIED. */
int await_quota_exceeded(struct request *rq, const char *what) MUST_CHECK;
/* Adds a Warning header to a push response if a quota is nearly exhausted. */
void await_quota_warn(struct request *rq);
