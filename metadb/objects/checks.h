/* The statements of `bucket wait`, `check`, `sweep` and `detach`. */
#pragma once

#include "metadb/core/metadb.h"
#include "proto/model/digest.h"

struct blob_progress {
	int64_t since_us; /* 0 at first; the first call sets it to the database's time */
	int64_t waiting;  /* blobs of before that time that have no stored object */
	int64_t cold;
	int64_t suspect;     /* objects that a keeper has yet to read back */
	int64_t lost;	     /* these count as neither waiting nor cold */
	int64_t lost_needed; /* lost blobs, except those of deleted images */
	int64_t rechecking;  /* lost blobs whose objects a keeper has yet to read */
	/* A blob on a replaced disk counts as hot until its partitions have been compared. */
	int64_t unverified_nodes;      /* unreachable, or not compared since their start */
	int64_t unverified_partitions; /* queued for comparison before that time */
};

/* Reads all rows of `blob`. */
int await_blob_progress(struct metadb *db, struct blob_progress *p) MUST_CHECK;

/* Makes keepers read the objects of all lost blobs now, in case they were restored. */
int await_lost_objects_retry(struct metadb *db) MUST_CHECK;

struct object_row {
	const char *key;
	const char *etag; /* "": unknown */
	bool expected; /* it belongs to a blob and must be complete; only then is `digest` set
			*/
	bool damaged;  /* a keeper has found it missing or corrupt */
	uint64_t size;
	struct digest digest;
};

/* Returns the number of rows, which follow the key `after` in byte order. */
int await_object_rows(struct metadb *db, struct arena *a, const char *after, int most,
		      struct object_row **out) MUST_CHECK;
/* Returns ERR_NOT_FOUND if the key has no row. */
int await_object_row(struct metadb *db, struct arena *a, const char *key,
		     struct object_row *out) MUST_CHECK;

/* Makes a keeper read the object back. Until then, its blob is not evicted. */
int await_object_suspect(struct metadb *db, const char *key) MUST_CHECK;
/* Lists the names of the newest images that use a blob, and returns their number. */
int await_blob_images(struct metadb *db, struct arena *a, const struct digest *d, int most,
		      const char ***out) MUST_CHECK;

/* Selects the keys that `sweep` may delete, in their order, and returns their number. */
int await_object_keys_unknown(struct metadb *db, struct arena *a, const char *const *keys,
			      size_t count, const char ***out) MUST_CHECK;

/* Deletes a batch of rows of `object`, but not those of cold blobs. Returns their number, or
 * ERR_NOT_FOUND if the table is empty. */
int await_objects_detach(struct metadb *db) MUST_CHECK;

/* Writes the audit row of a command that changed `objects` objects of the configured bucket. */
int await_objects_record(struct metadb *db, const char *action, int64_t objects) MUST_CHECK;
