/*
 * Copies a gen from the disks to its object. Only recorded chunks are sent, so any process may
 * send any part, any number of times. A retry reads the disks again; no part is kept in memory.
 *
 * The caller has committed the object's row and passed await_marker_check(). It also records
 * the result, with object_stored().
 *
 * The functions return the errors of the database and of storage/bucket/bucket.h, and always
 * describe them in *error, which must not be NULL. Two codes have a narrower meaning:
 *
 *   ERR_NOT_FOUND   The disks or the database no longer have a chunk.
 *   ERR_CONFLICT    The multipart upload has ended: the object has died, another process has
 *                   completed it, or the store has dropped it. Opening it again starts over.
 */
#pragma once

#include "metadb/transfer/transfer.h"
#include "proto/model/digest.h"

/* The size of every part but the last, and the largest object that is sent with one PUT. */
#define OBJECT_PART_SIZE   ((uint64_t)32 << 20)
#define OBJECT_PARTS_TASKS 4

struct copy_target {
	int64_t id; /* of the object */
	const char *key;
	int64_t gen; /* whose chunks are read */
};

/*
 * Makes the object complete: with one PUT, or by sending the parts that have no row and
 * completing the multipart upload. All `size` bytes must be recorded and final. `etag` receives
 * the ETag of the object, or "".
 */
int await_copy_object(struct transfer *t, const struct copy_target *o, uint64_t size,
		      const struct digest *digest, char etag[static BUCKET_ETAG_MAX],
		      struct bucket_error *error) MUST_CHECK;

/* The single PUT of await_copy_object(), for a caller that has all chunks of the gen and knows
 * that the object has no multipart upload. It runs no statement. */
int await_copy_chunks(struct transfer *t, const char *key, const struct wire_pair *chunks,
		      size_t count, const struct digest *digest,
		      char etag[static BUCKET_ETAG_MAX], struct bucket_error *error) MUST_CHECK;

/*
 * Reads a whole blob from the disks. An object that was imported in place is given up only
 * after this has succeeded, because it may be the last copy, and only the store may have
 * failed.
 */
int await_verify_chunks(struct transfer *t, const char *key, uint64_t size,
			const struct digest *digest, struct bucket_error *error) MUST_CHECK;

/* A multipart upload, for sending parts while the final size is unknown. */
struct multipart {
	struct copy_target target;
	char upload_id[BUCKET_UPLOAD_ID_MAX];
	unsigned char sent[BUCKET_PARTS_MAX / 8 + 1];
};

/* Resumes the object's multipart upload, or creates one. The key is kept by reference. */
int await_multipart_open(struct transfer *t, const struct copy_target *o, struct multipart *out,
			 struct bucket_error *error) MUST_CHECK;
/* Whether the part had a row when the upload was opened, or was sent through `m` since. */
bool multipart_has_part(const struct multipart *m, unsigned number);
/*
 * Sends part `number` (from 1) and records its ETag, unless multipart_has_part(). `length` is
 * OBJECT_PART_SIZE, except for the last part. Several tasks may share `m`.
 */
int await_multipart_send(struct transfer *t, struct multipart *m, unsigned number,
			 uint64_t length, struct bucket_error *error) MUST_CHECK;
