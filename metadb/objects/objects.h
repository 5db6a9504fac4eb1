/*
 * The rows of objects in the bucket and of their multipart uploads. The statements are in
 * storage/objects.sql. metadb/transfer/copy.h sends the bytes.
 */
#pragma once

#include "metadb/core/metadb.h"

/* Gateways verify the digest of blobs up to this size, and never redirect them. */
#define OBJECT_VERIFIED_MAX ((uint64_t)1024 * 1024)

/* Creates the object of an upload in progress, unless it exists. Its ID is the upload's gen.
 * Returns ERR_NOT_FOUND if the upload has ended. */
int await_object_open(struct metadb *db, struct arena *a, int64_t gen,
		      const char **key) MUST_CHECK;
/* Records that the object is complete. Returns 1, or 0 if it has died meanwhile. */
int await_object_stored(struct metadb *db, int64_t id, const char *key, uint64_t size,
			const char *etag) MUST_CHECK;

/* The ID of the object's multipart upload, or "". ERR_NOT_FOUND: the object is not live. */
int await_object_multipart(struct metadb *db, struct arena *a, int64_t id,
			   const char **upload_id) MUST_CHECK;
/* Replaces the multipart upload if it is still `old`, and forgets its parts. NULL means none.
 * *current receives the one that the object has afterward, or "". */
int await_object_multipart_swap(struct metadb *db, struct arena *a, int64_t id, const char *old,
				const char *replacement, const char **current) MUST_CHECK;

struct object_part {
	unsigned number; /* from 1 */
	const char *etag;
};

/* Returns ERR_CONFLICT if the object is dead or no longer has this multipart upload. */
int await_object_part_add(struct metadb *db, int64_t id, const char *upload_id,
			  const struct object_part *part) MUST_CHECK;
/* Lists the parts in order. Returns their number, which is 0 if the upload was replaced. */
int await_object_parts(struct metadb *db, struct arena *a, int64_t id, const char *upload_id,
		       struct object_part **out) MUST_CHECK;
