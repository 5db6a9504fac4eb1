/* Reads a blob's object from the bucket into payload buffers. */
#pragma once

#include "gateway/request/worker.h"
#include "metadb/objects/objects.h"
#include "metadb/objects/reads.h"
#include "metadb/registry/lookups.h"
#include "storage/client/reader.h"

struct object_reader;

/* The blob must outlive the reader; the key is copied. timeout_ms 0: bucket.timeout; other
 * values are raised to CONNECT_TIMEOUT_MS. */
struct object_reader *object_reader_new(struct worker *w, const struct blob_info *blob,
					const char *key, int64_t timeout_ms);
/* Lets the reader compare the recorded CRC32C instead of the digest. Call it before reading. */
void object_reader_allow_crc(struct object_reader *r, const struct blob_object *object);
/*
 * Returns the first piece of a range that is not empty. Consecutive calls for the rest of one
 * range share a request. Returns 0, -ECANCELED or ERR_UNAVAILABLE, whose cause it has logged.
 */
int await_object_read(struct object_reader *r, uint64_t offset, uint64_t length,
		      struct store_bytes *out) MUST_CHECK;
/* Whether the last read failed because the bucket has no such object. */
bool object_reader_missing(const struct object_reader *r);
/* NULL is allowed. */
void object_reader_end(struct object_reader *r);
