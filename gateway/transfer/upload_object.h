/*
 * Copies an upload to its object in the bucket, with bucket.mode=primary. upload_stream.c calls
 * it as chunks are recorded, and background tasks send each complete part from the disks.
 *
 * Besides -ECANCELED, the functions fail with two codes:
 *
 *   -EREMOTEIO      The object cannot be written now, and the reason is logged. The session
 *                   remains, and a later request continues the copy.
 *   ERR_NOT_FOUND   The session has ended, or was canceled because the disks have lost a chunk.
 */
#pragma once

#include "metadb/registry/uploads.h"
#include "proto/async/buf.h"

struct worker;
struct upload_object;

/* Returns NULL unless pushes must reach the bucket. Runs no statement. */
struct upload_object *upload_object_new(struct worker *w, const struct upload *u);
/* Cancels the parts that are being sent. NULL is allowed. */
void upload_object_end(struct upload_object *o);
/* True while any exists, also after upload_object_end() until its tasks have returned. */
bool upload_objects_open(void);

/* Offers the bytes of a small blob, so that they need not be read back. They are used if the
 * blob ends with them. NULL withdraws the offer. */
void upload_object_offer(struct upload_object *o, struct buf *block);

/* Would another part be complete if `size` bytes were recorded? */
bool upload_object_part_due(const struct upload_object *o, uint64_t size);
/*
 * Starts the parts within `size` recorded bytes, and waits while 256 MiB are unsent. It reports
 * a failure of the bucket only at that limit, so that a short outage does not end the request.
 */
int await_upload_object_advance(struct upload_object *o, uint64_t size) MUST_CHECK;
/* Waits until the bucket has the parts that were started. */
int await_upload_object_flush(struct upload_object *o) MUST_CHECK;

/* May this process create an object? Call it before the upload is sealed. Returns 1, 0 if the
 * marker cannot be confirmed, or -ECANCELED. */
int await_upload_object_prepare(struct upload_object *o) MUST_CHECK;
/* Completes the object of the sealed upload `u`, and sets seal->etag. */
int await_upload_object_finish(struct upload_object *o, const struct upload *u,
			       struct upload_seal *seal,
			       const struct digest *digest) MUST_CHECK;
/* Replaces that call if the seal has found the blob in the bucket: see object_check.h. */
int await_upload_object_confirm(struct upload_object *o,
				const struct digest *digest) MUST_CHECK;
