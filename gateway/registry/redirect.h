/* Redirects pulls of blobs to presigned URLs of the bucket, as bucket.redirect selects. */
#pragma once

#include "gateway/registry/range.h"
#include "gateway/request/request.h"
#include "metadb/registry/lookups.h"

/*
 * For an authorized GET whose Range header was evaluated as `range`. Returns the status 307, or
 * 0 if the gateway must send the blob itself.
 */
int await_blob_redirect(struct request *rq, const struct blob_info *blob,
			enum range_kind range) MUST_CHECK;

/* Tries a signed URL in the background, if that is due. A worker calls it regularly. */
void redirect_trial_tick(struct worker *w);
void redirect_trial_stop(struct worker *w);
