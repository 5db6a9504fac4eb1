/*
 * Reading a byte range of a blob: its chunks in order, a few pieces ahead.
 *
 *   r = store_reader_start(c, chunks, count, offset, length, timeout_ms);
 *   while ((rc = await_store_read(r, &piece)) == 0 && piece.len > 0) {
 *           rc = await_body_send(…, piece.buf, piece.offset, piece.len);
 *           …
 *   }
 *   store_reader_end(r);                                            always
 *
 * Memory for a piece is reserved in the buffer pool before it is requested. A reader has up to
 * STORE_READER_WINDOW pieces in flight or waiting to be taken, only one when the pool is
 * contended, and more in a long read while three quarters of the pool are free.
 * Bytes are verified (CRC32C of each 64 KiB block), in order, and cut to the range.
 */
#pragma once

#include "proto/async/page_cache.h"
#include "proto/async/task.h"
#include "storage/client/client.h"

#define STORE_READER_WINDOW 4

struct store_reader;

struct store_bytes {
	/* A reference that the caller drops with buf_unref(). NULL, with a length: the bytes
	 * are in a file, see store_reader_use_files(). */
	struct buf *buf;
	size_t offset; /* in buf->data */
	size_t len;    /* 0: the end was reached, buf is NULL */
};

/*
 * chunks: all of the blob, in order; they must live as long as the reader. The range
 * offset…offset+length lies inside the sum of their lengths (asserted). timeout_ms: the longest
 * wait for a piece.
 */
struct store_reader *store_reader_start(struct store_client *c, const struct wire_pair *chunks,
					size_t count, uint64_t offset, uint64_t length,
					int64_t timeout_ms);

/*
 * For a caller that can send bytes out of a file, without a copy in memory. Call it before the
 * first read. After the first piece, which is always a buf, some may have none:
 *
 *   if (piece.buf == NULL) {
 *           n = …                    send what store_reader_file(r, 0), (r, 65536) … say
 *           store_reader_used(r, n);
 *   }
 *
 * What was not sent comes again as bufs.
 */
void store_reader_use_files(struct store_reader *r);
/* A file_range_fn for the piece that was read last; `reader` is the struct store_reader. */
bool store_reader_file(void *reader, uint64_t at, size_t wanted, struct file_range *out);
/* Of the piece that was read last. */
void store_reader_used(struct store_reader *r, uint64_t bytes);

/* Errors are those of storage/client/get.h, and -ECANCELED; after one the reader gives no more.
 */
int await_store_read(struct store_reader *r, struct store_bytes *out) MUST_CHECK;

/*
 * For a caller that has stalled: releases the read-ahead, and continues with small pieces. The
 * last `bytes` of the previous piece, which must have been a buf, are read again.
 */
void store_reader_rewind(struct store_reader *r, size_t bytes);

/* Waits until await_store_read() would not wait: 0, -ETIMEDOUT or -ECANCELED. The reader stays
 * usable after a timeout. */
int await_store_ready(struct store_reader *r, int64_t timeout_ms) MUST_CHECK;

/* The chunk on which await_store_read() failed; NULL when it did not fail because of a
 * chunk. */
const struct wire_pair *store_reader_failed(const struct store_reader *r);

void store_reader_end(struct store_reader *r);
