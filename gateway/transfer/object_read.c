/*
 * A large object is streamed: the reader fills one buffer, and does not read the socket again
 * until the caller asks for the next. A small object is read whole and verified, and every
 * range is then served from that copy. A large object that is read from its start is hashed on
 * the way, and its last piece is withheld if the digest is wrong.
 *
 * SHA-256 costs twice as much as the rest of a pull. For a client that verifies the digest
 * itself, a large object is therefore compared with the CRC32C that a keeper has recorded. A
 * CRC detects damage but not forgery, so it is used only if the object has the recorded ETag.
 *
 * A second site reads through the chunk cache. There, a chunk is a 4 MiB slice of the object,
 * identified by the blob's digest and the slice's number. Cached bytes are hashed too, because
 * a slice is cached before the object's digest is known. Slices have no ETag, so a CRC is never
 * used there.
 */
#include "gateway/transfer/object_read.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "gateway/transfer/object_share.h"
#include "gateway/transfer/object_usage.h"
#include "proto/base/crc32c.h"
#include "proto/base/log.h"
#include "proto/http/timeouts.h"
#include "storage/bucket/bucket.h"
#include "storage/client/cache.h"

struct object_reader {
	struct worker *worker;
	const struct blob_info *blob;
	char *key;
	int64_t timeout_ms;
	struct object_share share;
	struct bucket_reader *stream;
	uint64_t offset, left; /* the unread part of the stream */
	struct buf *whole;     /* a small object, verified */
	uint64_t checked;      /* the bytes from the start that were read without a gap */
	struct hasher hash;    /* of those bytes, unless `uses_crc` */
	bool uses_crc;
	uint32_t crc, expected_crc;
	char etag[BUCKET_ETAG_MAX]; /* with which the CRC suffices; "": none */
	bool missing;
	struct wire_pair slice; /* that was read last; len 0: none */
	bool bypass;		/* the cache cannot serve that slice */
	uint64_t fill_end;	/* of the last slice that the range touches */
};

struct object_reader *object_reader_new(struct worker *w, const struct blob_info *blob,
					const char *key, int64_t timeout_ms)
{
	struct object_reader *r = xmalloc(sizeof(*r));

	*r = (struct object_reader){
		.worker = w,
		.blob = blob,
		.key = xstrdup(key),
		.timeout_ms = timeout_ms > 0 ? MAX(timeout_ms, CONNECT_TIMEOUT_MS)
					     : w->set->bucket_timeout,
	};
	hasher_init(&r->hash, blob->digest.algorithm);
	return r;
}

void object_reader_allow_crc(struct object_reader *r, const struct blob_object *object)
{
	if (object->crc < 0 || r->blob->size <= OBJECT_VERIFIED_MAX ||
	    at_second_site(r->worker))
		return;
	r->expected_crc = (uint32_t)object->crc;
	snprintf(r->etag, sizeof(r->etag), "%s", object->etag);
}

static int fail(const struct object_reader *r, int rc, const char *reason)
{
	char digest[DIGEST_TEXT_MAX], quoted[1024];

	if (rc == -ECANCELED)
		return rc;
	log_warn("cannot read a blob from the bucket", "digest=%s why=%s",
		 digest_text(&r->blob->digest, digest),
		 log_quote(quoted, sizeof(quoted), reason, strlen(reason)));
	return ERR_UNAVAILABLE;
}

static int fail_stream(struct object_reader *r, int rc)
{
	r->missing = rc == ERR_NOT_FOUND;
	if (rc != -ECANCELED)
		object_usage_add(r->worker->object_usage, r->blob,
				 rc == ERR_NOT_FOUND || rc == ERR_CORRUPT ? OBJECT_CORRUPT
									  : OBJECT_UNREADABLE);
	return fail(r, rc, bucket_reader_error(r->stream)->reason);
}

static int fail_memory(const struct object_reader *r, int rc)
{
	return fail(r, rc, "too many concurrent reads; consider raising buffers.budget");
}

/* Waits until the first byte of the range has arrived, so that no buffer is held until then. */
static int await_stream_at(struct object_reader *r, uint64_t offset, uint64_t length)
{
	int rc;

	if (r->stream == NULL || r->offset != offset || r->left != length) {
		bucket_reader_end(r->stream);
		r->stream = bucket_reader_start(r->worker->bucket, r->key, r->blob->size,
						offset, length);
		bucket_reader_set_timeout(r->stream, r->timeout_ms);
		r->offset = offset;
		r->left = length;
	}
	rc = await_bucket_ready(r->stream);
	return rc < 0 ? fail_stream(r, rc) : 0;
}

/* Fills the whole buffer, because each piece costs the caller a system call. */
static int await_fill(struct object_reader *r, struct buf *b)
{
	for (b->len = 0; b->len < b->capacity;) {
		int64_t n =
			await_bucket_read(r->stream, b->data + b->len, b->capacity - b->len);

		assert(n != 0);
		if (n < 0)
			return fail_stream(r, (int)n);
		b->len += (size_t)n;
	}
	r->offset += b->len;
	r->left -= b->len;
	return 0;
}

static struct wire_pair slice_at(const struct object_reader *r, uint64_t offset)
{
	struct wire_pair slice = {.gen = offset / WIRE_CHUNK_MAX};

	memcpy(slice.digest, r->blob->digest.bytes, sizeof(slice.digest));
	slice.len = (uint32_t)MIN(WIRE_CHUNK_MAX, r->blob->size - slice.gen * WIRE_CHUNK_MAX);
	return slice;
}

/* `piece` begins the given range. Compares the CRC or digest after the object's last piece. */
static int verify(struct object_reader *r, uint64_t offset, uint64_t length,
		  const struct store_bytes *piece)
{
	const void *data = piece->buf->data + piece->offset;
	struct digest actual;
	bool same_etag;

	if (offset != r->checked || offset + length != r->blob->size)
		return 0;
	same_etag = *r->etag != '\0' && strcmp(r->etag, bucket_reader_etag(r->stream)) == 0;
	if (offset == 0)
		r->uses_crc = same_etag;
	if (r->uses_crc && !same_etag)
		return fail(r, ERR_CORRUPT, "the object was replaced during the transfer");
	if (r->uses_crc)
		r->crc = crc32c_add(r->crc, data, piece->len);
	else
		hasher_add(&r->hash, data, piece->len);
	r->checked += piece->len;
	if (piece->len < length)
		return 0;
	hasher_digest(&r->hash, &actual);
	if (r->uses_crc ? r->crc == r->expected_crc : digest_equal(&actual, &r->blob->digest))
		return 0;
	for (uint64_t at = 0; r->slice.len > 0 && at < r->blob->size; at += WIRE_CHUNK_MAX) {
		struct wire_pair slice = slice_at(r, at);

		chunk_cache_discard(r->worker->store, &slice);
	}
	object_usage_add(r->worker->object_usage, r->blob, OBJECT_CORRUPT);
	return fail(r, ERR_CORRUPT,
		    r->uses_crc ? "the object has a different CRC32C"
				: "the object has a different digest");
}

static int verify_small(struct object_reader *r, struct buf *whole)
{
	hasher_init(&r->hash, r->blob->digest.algorithm);
	r->checked = 0;
	return verify(r, 0, whole->len, &(struct store_bytes){.buf = whole, .len = whole->len});
}

static int await_load_whole(struct object_reader *r)
{
	struct buf_pool *pool = r->worker->bufs;
	size_t size = (size_t)r->blob->size;
	struct buf *b;
	void *data;
	int rc = await_stream_at(r, 0, size);

	if (rc < 0)
		return rc;
	rc = await_reserve(pool, size, r->timeout_ms);
	if (rc < 0)
		return fail_memory(r, rc);
	data = xmalloc(size);
	b = buf_wrap(pool, data, size, free, data);
	buf_unreserve(pool, size);
	rc = await_fill(r, b);
	if (rc == 0)
		rc = verify_small(r, b);
	if (rc < 0)
		buf_unref(b);
	else
		r->whole = b;
	return rc;
}

static int await_small_range(struct object_reader *r, uint64_t offset, uint64_t length,
			     struct store_bytes *out)
{
	int rc = r->whole == NULL ? await_load_whole(r) : 0;

	if (rc == 0)
		*out = (struct store_bytes){buf_ref(r->whole), (size_t)offset, (size_t)length};
	return rc;
}

static int await_next_piece(struct object_reader *r, uint64_t offset, uint64_t length,
			    struct store_bytes *out)
{
	struct buf *b;
	int rc = await_stream_at(r, offset, length);

	if (rc < 0)
		return rc;
	rc = await_buf(r->worker->bufs, MIN(length, r->share.bytes), r->timeout_ms, &b);
	if (rc < 0)
		return fail_memory(r, rc);
	rc = await_fill(r, b);
	*out = (struct store_bytes){.buf = b, .len = b->len};
	return rc;
}

static void end_stream(struct object_reader *r)
{
	bucket_reader_end(r->stream);
	r->stream = NULL;
}

/* A chunk_source_fn. Consecutive slices share a request. */
static int await_fill_slice(void *reader, uint32_t offset, struct buf *piece)
{
	struct object_reader *r = reader;
	uint64_t first = r->slice.gen * WIRE_CHUNK_MAX + offset;
	int rc = await_stream_at(r, first, r->fill_end - first);

	if (rc == 0)
		rc = await_fill(r, piece);
	return rc == 0 && r->blob->size <= OBJECT_VERIFIED_MAX ? verify_small(r, piece) : rc;
}

/* Returns 0 without a piece if the cache cannot serve it. */
static int await_cached_piece(struct object_reader *r, uint64_t offset, uint64_t length,
			      struct store_bytes *out)
{
	struct wire_pair slice = slice_at(r, offset);
	uint32_t at = offset % WIRE_CHUNK_MAX, first = at - at % WIRE_BLOCK;
	uint32_t wanted = (uint32_t)MIN(length, slice.len - at);
	/* Whole blocks that fit in the share, within one piece of the cache. */
	size_t span = r->share.bytes >= r->blob->size ? BUF_BLOCK : r->share.bytes;
	uint32_t end = first + (uint32_t)(span - span % WIRE_BLOCK);
	int rc;

	end = MIN(end, roundup(at + wanted, WIRE_BLOCK));
	end = MIN(end, MIN(roundup(first + 1, WIRE_PIECE_MAX), slice.len));
	if (r->slice.len == 0 || r->slice.gen != slice.gen) {
		r->slice = slice;
		r->bypass = end == first;
		r->fill_end = MIN(roundup(offset + length, WIRE_CHUNK_MAX), r->blob->size);
		rc = await_chunk_cache_load(r->worker->store, &slice, wanted, await_fill_slice,
					    r);
		if (rc < 0)
			return rc;
	}
	if (r->bypass)
		return 0;
	rc = await_chunk_cache_read(r->worker->store, &slice, first, end - first, &out->buf);
	r->bypass = rc < 0;
	if (rc < 0)
		return rc == -ECANCELED ? rc : 0;
	out->offset = at - first;
	out->len = MIN(wanted, end - at);
	if (r->offset < offset + out->len) /* another reader has fetched this slice */
		end_stream(r);
	return 0;
}

int await_object_read(struct object_reader *r, uint64_t offset, uint64_t length,
		      struct store_bytes *out)
{
	bool small = r->blob->size <= OBJECT_VERIFIED_MAX;
	int rc = 0;

	if (r->share.bytes == 0)
		rc = await_object_share(&r->share, buf_budget(r->worker->bufs),
					small ? (size_t)r->blob->size : 0, r->timeout_ms);
	if (rc < 0)
		return fail_memory(r, rc);
	*out = (struct store_bytes){};
	if (at_second_site(r->worker))
		rc = await_cached_piece(r, offset, length, out);
	if (rc == 0 && out->buf == NULL)
		rc = small ? await_small_range(r, offset, length, out)
			   : await_next_piece(r, offset, length, out);
	if (rc == 0 && !small)
		rc = verify(r, offset, length, out);
	if (r->left == 0) /* the connection is free while the client takes the last piece */
		end_stream(r);
	if (rc < 0) {
		buf_unref(out->buf);
		*out = (struct store_bytes){};
	}
	return rc;
}

bool object_reader_missing(const struct object_reader *r)
{
	return r->missing;
}

void object_reader_end(struct object_reader *r)
{
	if (r == NULL)
		return;
	bucket_reader_end(r->stream);
	buf_unref(r->whole);
	object_share_release(&r->share);
	free(r->key);
	free(r);
}
