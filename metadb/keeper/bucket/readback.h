/* Checks an object against its blob, and optionally stores its bytes on the disks. */
#pragma once

#include "metadb/objects/queue.h"
#include "metadb/registry/uploads.h"
#include "metadb/transfer/transfer.h"

/* The functions return one of these, or an error that allows no conclusion about the object. */
enum object_state { OBJECT_INTACT, OBJECT_MISSING, OBJECT_CORRUPT };

/* Compares only the size, with HEAD. `etag` is NULL or receives BUCKET_ETAG_MAX bytes. */
int await_object_head(struct transfer *t, const char *key, uint64_t size, char *etag,
		      struct bucket_error *error) MUST_CHECK;
/* Reads the object and compares its digest. `etag` is as above. *crc receives its CRC32C. */
int await_object_hash(struct transfer *t, const char *key, uint64_t size,
		      const struct digest *digest, char *etag, uint32_t *crc,
		      struct bucket_error *error) MUST_CHECK;
/* The same, and appends the bytes to the empty upload. The caller must end the upload. */
int await_object_fetch(struct transfer *t, struct buf_pool *pool, const struct due_object *o,
		       struct upload *u, struct bucket_error *error) MUST_CHECK;
