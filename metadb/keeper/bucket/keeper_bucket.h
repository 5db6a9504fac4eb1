/* The state that the keeper's bucket jobs share: `k->bucket`. */
#pragma once

#include "metadb/keeper/bucket/watch.h"
#include "metadb/objects/tiering.h"

#define BUCKET_TASKS_MAX 64 /* of bucket.tasks */

struct keeper_bucket {
	/* transfer.bucket is NULL without bucket.url. Its rate is bucket.rate. */
	struct transfer transfer;
	/* The last read of the marker found ours. Until then, no job uses the bucket. */
	bool usable;
	struct bucket_error error; /* why it did not */
	bool wrong_marker;	   /* it is missing, invalid or another registry's */
	struct writer_watch watch;
	int64_t sole_until_ms;		   /* until then, objects may be deleted */
	struct bucket_error write_error;   /* of the last update of the marker */
	int64_t marker_started_ms;	   /* when its current read or update began, or 0 */
	int64_t running[BUCKET_TASKS_MAX]; /* the object of each task, or 0 */
	/* bucket.cache_size, or its default. 0 until the figures have been counted. */
	int64_t cache_size;
	int64_t hot_bytes; /* of the last figures */

	int64_t incarnation;   /* of the keeper, which its claims name */
	struct buf_pool *pool; /* for the chunks of blobs that are warmed */
	/* Of the last round of the tiering job; zeros before the first. */
	struct tier_state tier;
	int64_t horizon_us; /* objects that were not used after it are evicted; 0: none are */
	/* After a corrupt object, no eviction is queued until evicts_after_ms. */
	int64_t evict_pause_ms, evicts_after_ms;
	int64_t lost_ms; /* when this keeper last marked a hot blob as lost, or started */
};

/* How the work on a due object ended, in addition to its return value. */
struct object_outcome {
	int64_t again_ms; /* after success: when it is due again; preset to -1, only on request
			   */
	struct bucket_error error; /* after a failure; if left empty, err_text() is used */
};

/*
 * Processes a claimed object that does not wait to be copied: it is stored, or its blob is cold
 * or lost. Runs in one of bucket.tasks tasks, while the marker is ours and the database is
 * adopted. An error makes the object due again with backoff, and appears in the status.
 */
int await_object_tend(struct keeper_bucket *b, const struct due_object *o,
		      struct object_outcome *out) MUST_CHECK;
/* Reads a damaged object back. If it has the right digest, it counts as stored again. */
bool await_object_recovered(struct keeper_bucket *b, const struct due_object *o) MUST_CHECK;
