/*
 * Moves blobs between the disks and the bucket, as rows: eviction, warming, and the handling of
 * missing chunks and damaged objects. storage/tiering.sql has the rules.
 *
 * A horizon is a time in microseconds since 1970. Objects that were not used after it are
 * evicted.
 */
#pragma once

#include "metadb/objects/queue.h"

struct tier_state {
	int64_t now_us;	     /* the database's clock, which used_at follows */
	int fullest_percent; /* of the fullest active disk */
};

int await_tier_state(struct metadb *db, struct tier_state *out) MUST_CHECK;
/* The horizon that leaves keep_bytes on the disks, or 0 if they hold no more than that. */
int await_eviction_horizon(struct metadb *db, int64_t keep_bytes, int64_t *out) MUST_CHECK;

/* These make objects due until `most` are queued, and return their number. */
int await_evictions_enqueue(struct metadb *db, int64_t horizon, int most) MUST_CHECK;
int await_warmings_enqueue(struct metadb *db, int most) MUST_CHECK;

/* Records the ETag and CRC32C of an object that has just had its blob's digest. */
int await_object_sums_set(struct metadb *db, int64_t id, const char *etag,
			  uint32_t crc) MUST_CHECK;

/*
 * These apply the result of checking an object that `keeper` has claimed. They return 1, or 0
 * if the claim, the blob or the registry's mode has changed meanwhile.
 */
int await_object_verified(struct metadb *db, int64_t keeper,
			  const struct due_object *o) MUST_CHECK;
/* `hashed`: the caller has just compared the digest, not only the size. */
int await_blob_evict(struct metadb *db, int64_t keeper, const struct due_object *o, bool hashed,
		     int64_t horizon) MUST_CHECK;
/* A cold blob becomes lost. The object of a hot blob is queued to be written again. */
int await_object_damaged(struct metadb *db, int64_t keeper,
			 const struct due_object *o) MUST_CHECK;
/* Gives the blob the chunks of the warming upload, and ends that upload. */
int await_blob_warm(struct metadb *db, int64_t keeper, const struct due_object *o,
		    int64_t upload_gen) MUST_CHECK;

/* Ends the damaged object of a hot blob that was imported in place. */
int await_object_replace(struct metadb *db, int64_t keeper,
			 const struct due_object *o) MUST_CHECK;

struct warming {
	char upload_id[37];
	int64_t gen;
};

/* Opens the upload that receives the chunks of a cold blob. It belongs to no package. */
int await_warming_start(struct metadb *db, int64_t keeper, enum digest_algorithm algorithm,
			struct warming *out) MUST_CHECK;
/* Cancels the warming upload of `gen` or, if that is 0, those of dead keepers. */
int await_warmings_cancel(struct metadb *db, int64_t gen) MUST_CHECK;

/* A hot blob that misses chunks, and the key that its object has or would have. */
struct missing_blob {
	int64_t gen;
	uint64_t size;
	const char *key;
	bool damaged; /* its object is known to be missing or corrupt */
};

/* For gens of which a chunk is on no disk: cancels their uploads and lists their blobs. Returns
 * the count. */
int await_chunks_missing(struct metadb *db, struct arena *a, const int64_t *gen, size_t count,
			 struct missing_blob **out) MUST_CHECK;
/* Makes the objects of these gens suspect if they have never been read back. */
int await_objects_require_verification(struct metadb *db, const int64_t *gen,
				       size_t count) MUST_CHECK;
/* The next page of lost hot blobs, in the order of their gens. Returns the count. */
int await_lost_hot_blobs(struct metadb *db, struct arena *a, int64_t after_gen,
			 struct missing_blob **out) MUST_CHECK;
/* The blobs become cold if their objects exist, and otherwise lost. Returns how many did. */
int await_missing_blobs_mark(struct metadb *db, const struct missing_blob *blob, size_t count,
			     bool exist) MUST_CHECK;

/* Returns 1 if a listing of the bucket is due and this keeper has the claim on it. */
int await_listing_claim(struct metadb *db, int64_t keeper, int64_t interval_ms) MUST_CHECK;
/*
 * Compares a page, which follows the key `after`, with the rows. Stored objects that it omits
 * or lists with another size become due. Returns their number. The last page ends the claim.
 */
int await_listing_compare(struct metadb *db, const char *after, const char *const *key,
			  const int64_t *size, const char *const *etag, size_t count,
			  bool last) MUST_CHECK;
