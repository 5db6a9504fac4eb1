/*
 * Reads objects back. Warming takes the path of a push: chunks are filled from the response,
 * sent to the storage daemons, and recorded in batches once a write quorum has them.
 */
#include "metadb/keeper/bucket/readback.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "metadb/transfer/upload_inflight.h"
#include "proto/async/task.h"
#include "proto/base/crc32c.h"

constexpr int STORAGE_TIMEOUT_MS = 30000;
constexpr int INFLIGHT_MAX = 2;	  /* chunks without a quorum */
constexpr int RECORD_CHUNKS = 16; /* per statement */
constexpr int STRAGGLER_MS = 250;

struct fetch {
	struct transfer *transfer;
	struct buf_pool *pool;
	struct upload *upload;
	struct chunk_fill fill;
	struct upload_inflight inflight;
};

/* Only for results of the bucket client: storage daemons and the database use the same codes.
 */
static int state_of(int rc)
{
	return rc == ERR_NOT_FOUND ? OBJECT_MISSING : rc == ERR_CORRUPT ? OBJECT_CORRUPT : rc;
}

static int compare_digest(const struct hasher *h, const struct digest *expected)
{
	struct digest actual;

	hasher_digest(h, &actual);
	return digest_equal(&actual, expected) ? OBJECT_INTACT : OBJECT_CORRUPT;
}

/* Reads at the pace of bucket.rate. Returns the count, 0 at the end, or an error. */
static int await_read(struct transfer *t, struct bucket_reader *r, void *data, size_t capacity)
{
	size_t step = transfer_step(t);
	int count = (int)await_bucket_read(r, data, capacity < step ? capacity : step);
	int rc = count > 0 ? await_transfer_throttle(t, (size_t)count) : 0;

	return rc < 0 ? rc : count;
}

int await_object_head(struct transfer *t, const char *key, uint64_t size, char *etag,
		      struct bucket_error *error)
{
	struct bucket_object found;
	int rc = await_bucket_head(t->bucket, key, &found, error);

	if (rc == 0 && etag != NULL)
		memcpy(etag, found.etag, BUCKET_ETAG_MAX);
	return rc == 0 && found.size != size ? OBJECT_CORRUPT : state_of(rc);
}

int await_object_hash(struct transfer *t, const char *key, uint64_t size,
		      const struct digest *digest, char *etag, uint32_t *crc,
		      struct bucket_error *error)
{
	size_t capacity = size < BUF_BLOCK ? (size_t)size : BUF_BLOCK;
	struct bucket_reader *r = bucket_reader_start(t->bucket, key, size, 0, size);
	void *data = xmalloc(capacity);
	struct hasher h;
	int rc;

	hasher_init(&h, digest->algorithm);
	*crc = 0;
	while ((rc = await_read(t, r, data, capacity)) > 0) {
		hasher_add(&h, data, (size_t)rc);
		*crc = crc32c_add(*crc, data, (size_t)rc);
	}
	if (etag != NULL)
		snprintf(etag, BUCKET_ETAG_MAX, "%s", bucket_reader_etag(r));
	*error = *bucket_reader_error(r);
	bucket_reader_end(r);
	free(data);
	return rc < 0 ? state_of(rc) : compare_digest(&h, digest);
}

/* Sends the filled chunk, and records the durable ones if they are a batch or the last. */
static int await_flush(struct fetch *f, bool last)
{
	struct upload_chunk rows[RECORD_CHUNKS];
	struct chunk_closed chunk;
	struct hasher after;
	uint64_t bytes;
	unsigned count;
	int rc;

	if (last ? chunk_fill_close(&f->fill, &chunk) : chunk_fill_cut(&f->fill, &chunk))
		upload_inflight_send(&f->inflight, f->transfer->store, STORAGE_TIMEOUT_MS,
				     (uint64_t)f->upload->gen, &chunk);
	rc = await_upload_inflight_below(&f->inflight, last ? 1 : INFLIGHT_MAX);
	while (rc == 0) {
		count = upload_inflight_durable(&f->inflight, &bytes);
		if (count == 0 || (count < RECORD_CHUNKS && !last))
			break;
		count = count < RECORD_CHUNKS ? count : RECORD_CHUNKS;
		rc = await_upload_inflight_replicas(&f->inflight, count, STRAGGLER_MS);
		if (rc < 0)
			break;
		upload_inflight_rows(&f->inflight, count, rows, &after);
		rc = await_upload_append(f->transfer->db, f->upload, rows, count, "", 0, NULL);
		if (rc == 0)
			upload_inflight_drop(&f->inflight, count);
	}
	return rc;
}

/*
 * Adds a block to the chunk. A task that must wait for memory first releases its own, so that
 * tasks with unfinished chunks cannot block each other.
 */
static int await_block(struct fetch *f, uint64_t remaining)
{
	struct buf_pool *pool = f->pool;
	size_t capacity =
		remaining < BUF_BLOCK - CHUNK_ALIGN ? remaining + CHUNK_ALIGN : BUF_BLOCK;
	struct buf *b = chunk_fill_full(&f->fill) ? NULL : buf_get(pool, capacity);
	int rc = 0;

	if (b == NULL && f->fill.count > 0)
		rc = await_flush(f, false);
	if (b == NULL && rc == 0 && (b = buf_get(pool, capacity)) == NULL) {
		upload_inflight_release(&f->inflight);
		rc = await_buf(pool, capacity, STORAGE_TIMEOUT_MS, &b);
	}
	if (rc == 0)
		chunk_fill_block(&f->fill, b);
	return rc;
}

static int await_fetch(struct fetch *f, const struct due_object *o, struct bucket_reader *r)
{
	for (uint64_t remaining = o->size; remaining > 0;) {
		unsigned char *at;
		size_t room = chunk_fill_room(&f->fill, &at);
		int rc = room == 0 ? await_block(f, remaining) : 0;

		if (rc < 0)
			return rc;
		if (room == 0)
			continue;
		rc = await_read(f->transfer, r, at, room);
		if (rc <= 0)
			return rc == 0 ? ERR_PROTOCOL : state_of(rc);
		chunk_fill_add(&f->fill, (size_t)rc);
		chunk_fill_hash(&f->fill, chunk_fill_hashable(&f->fill));
		remaining -= (uint64_t)rc;
	}
	return await_flush(f, true);
}

int await_object_fetch(struct transfer *t, struct buf_pool *pool, const struct due_object *o,
		       struct upload *u, struct bucket_error *error)
{
	struct bucket_reader *r = bucket_reader_start(t->bucket, o->key, o->size, 0, o->size);
	struct fetch f = {.transfer = t, .pool = pool, .upload = u};
	struct hasher h;
	int rc;

	hasher_init(&h, o->digest.algorithm);
	chunk_fill_init(&f.fill, &h);
	upload_inflight_init(&f.inflight);
	rc = await_fetch(&f, o, r);
	if (rc == 0)
		rc = compare_digest(&f.fill.blob, &o->digest);
	*error = *bucket_reader_error(r);
	bucket_reader_end(r);
	chunk_fill_fini(&f.fill);
	upload_inflight_abandon(&f.inflight);
	/* If this fails, the next routine comparison deletes the chunks that have no rows. */
	if (f.inflight.lefts > 0 &&
	    await_upload_leaves(t->db, u->id, f.inflight.left, f.inflight.lefts) == -ECANCELED)
		rc = -ECANCELED;
	upload_inflight_fini(&f.inflight);
	return rc;
}
