/* Decides which blobs are on the disks, and what happens when bytes are missing. */
#pragma once

#include "metadb/keeper/bucket/keeper_bucket.h"

/* Whether this keeper's mode makes the disks a cache. */
static inline bool disks_are_cache(void)
{
	return bucket_mode() == BUCKET_TIER || bucket_mode() == BUCKET_PRIMARY;
}

/*
 * Handles gens of which a chunk is on no disk. A blob becomes cold if its object exists, and
 * lost if it certainly does not; an upload is canceled. Returns 0 if all are settled, and
 * otherwise an error, after which the caller must try again.
 */
int await_missing_chunks(struct keeper_bucket *b, const int64_t *gen, size_t count) MUST_CHECK;

/*
 * Looks for the objects of the next lost hot blobs after *gen, and advances it. Returns 0 once
 * there are no more, and otherwise 1. Damaged objects are left to await_object_tend().
 */
int await_lost_blobs_retry(struct keeper_bucket *b, int64_t *gen) MUST_CHECK;
