/* The row of `bucket_state`: the identity of the bucket, and the figures for its status. */
#pragma once

#include "metadb/core/metadb.h"

struct bucket_identity {
	const char *cluster;   /* UUIDs */
	const char *marker_id; /* of the bucket that has the objects */
	const char *url;       /* of that bucket, when its marker was first seen */
	bool has_objects;
};

/*
 * Returns the identity that a marker must have. While there are no objects, it first changes
 * it: to that of a marker of this cluster found at `url` (`cluster` and `marker_id`, or NULL),
 * or with `create` to that of a new marker there.
 */
int await_bucket_identity(struct metadb *db, struct arena *a, const char *url,
			  const char *cluster, const char *marker_id, bool create,
			  struct bucket_identity *out) MUST_CHECK;

/* Returns 1 if no keeper has written the marker or the claim for `age_ms`; the caller must. */
int await_bucket_marker_due(struct metadb *db, int64_t age_ms) MUST_CHECK;
/* Makes that update due now. It tests whether the bucket can be read and written. */
int await_bucket_marker_request(struct metadb *db) MUST_CHECK;
/* Returns 1 if the status says that the keeper cannot read this registry's marker. */
int await_bucket_marker_unreadable(struct metadb *db) MUST_CHECK;

/*
 * Stores and returns the figures. They are counted again if that takes at most 1% of the time.
 * Both `known` and *figures are JSON objects; `known` has the fields that are not counted.
 */
int await_bucket_figures_update(struct metadb *db, struct arena *a, const char *known,
				bool evicts, const char **figures) MUST_CHECK;

/* For a keeper without a bucket. Returns 1 if there are objects; otherwise clears the figures.
 */
int await_bucket_unset(struct metadb *db) MUST_CHECK;
