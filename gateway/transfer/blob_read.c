/*
 * Chooses the source of each piece:
 *
 *   hot:   daemons ──error──▶ object
 *             └──────stall──▶ object ──error──▶ daemons, with their full timeout
 *   cold:  object
 *
 * The object's key is looked up only when it is needed, so a hot read makes no statement.
 */
#include "gateway/transfer/blob_read.h"

#include <stdlib.h>
#include <string.h>

#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "gateway/transfer/object_read.h"
#include "gateway/transfer/piece_send.h"
#include "metadb/objects/reads.h"
#include "proto/base/log.h"
#include "proto/base/metrics.h"

/* The daemons have stalled if a piece takes longer. */
#define STALL_MS peer_timeout_ms(2000)

struct blob_reader {
	struct blob_source source;
	uint64_t offset, left; /* the unread part of the range */
	bool use_files;
	bool may_fall_back;
	bool stalled;		      /* the daemons were abandoned without an error */
	struct store_reader *disks;   /* started by the first read of a range */
	struct object_reader *object; /* if set, the current source */
	const struct wire_pair *failed;
};

bool blob_is_cold(const struct worker *w, const struct blob_info *blob)
{
	return blob->cold || at_second_site(w);
}

struct blob_source blob_source_of_chunks(struct worker *w, struct arena *a,
					 const struct chunk_list *list)
{
	struct wire_pair *pairs = arena_alloc(a, (list->count + 1) * sizeof(*pairs));

	for (uint32_t i = 0; i < list->count; i++) {
		memcpy(pairs[i].digest, list->chunk[i].digest, sizeof(pairs[i].digest));
		pairs[i].gen = (uint64_t)list->gen;
		pairs[i].len = list->chunk[i].len;
	}
	return (struct blob_source){.worker = w, .chunks = pairs, .count = list->count};
}

struct blob_source blob_source_of(struct worker *w, struct arena *a,
				  const struct blob_info *blob)
{
	struct blob_source source = {.worker = w};

	if (!blob_is_cold(w, blob))
		source = blob_source_of_chunks(w, a, blob->chunks);
	source.blob = blob;
	return source;
}

struct blob_reader *blob_read_start(const struct blob_source *source, uint64_t first,
				    uint64_t length)
{
	struct blob_reader *r = xmalloc(sizeof(*r));
	const struct blob_info *blob = source->blob;

	*r = (struct blob_reader){
		.source = *source,
		.offset = first,
		.left = length,
		.may_fall_back = blob != NULL && source->worker->bucket != NULL,
	};
	if (blob != NULL && !blob_is_cold(source->worker, blob))
		metric_inc(M_BLOB_READS_DISKS);
	return r;
}

static void end_disks(struct blob_reader *r)
{
	store_reader_end(r->disks);
	r->disks = NULL;
}

void blob_reader_seek(struct blob_reader *r, uint64_t first, uint64_t length)
{
	end_disks(r);
	r->offset = first;
	r->left = length;
}

/* Makes the object the source. ERR_NOT_FOUND: the blob has none that is worth trying. */
static int await_open_object(struct blob_reader *r, bool stalled)
{
	const struct blob_source *s = &r->source;
	struct arena *a = arena_new();
	struct blob_object object;
	int rc = await_blob_object(s->worker->metadb, a, &s->blob->digest, &object);

	if (rc == 0 && stalled && !(object.stored && object.reachable))
		rc = ERR_NOT_FOUND;
	if (rc == 0) {
		end_disks(r);
		r->object = object_reader_new(s->worker, s->blob, object.key, s->timeout_ms);
		if (s->client_verifies)
			object_reader_allow_crc(r->object, &object);
		r->stalled = stalled;
		metric_inc(M_BLOB_READS_BUCKET);
	}
	arena_free(a);
	return rc;
}

/* Reads from the daemons, or returns 0 after switching to the object. */
static int await_read_disks(struct blob_reader *r, struct store_bytes *out)
{
	const struct blob_source *s = &r->source;
	int rc, opened;

	if (r->disks == NULL) {
		r->disks = store_reader_start(
			s->worker->store, s->chunks, s->count, r->offset, r->left,
			s->timeout_ms > 0 ? s->timeout_ms
					  : s->worker->set->gateway_storage_timeout);
		if (r->use_files)
			store_reader_use_files(r->disks);
	}
	/* A read that waits for memory has not stalled: the object needs the same buffers. */
	if (r->may_fall_back && await_store_ready(r->disks, STALL_MS) == -ETIMEDOUT &&
	    !buf_contended(s->worker->bufs) && await_open_object(r, true) == 0)
		return 0;
	rc = await_store_read(r->disks, out);
	if (rc == 0 || rc == -ECANCELED)
		return rc;
	r->failed = store_reader_failed(r->disks);
	opened = r->may_fall_back ? await_open_object(r, false) : rc;
	return opened == 0 || opened == -ECANCELED ? opened : rc;
}

/* Reads from the object, or returns 0 after switching back to the daemons. */
static int await_read_object(struct blob_reader *r, struct store_bytes *out)
{
	int rc = await_object_read(r->object, r->offset, r->left, out);

	if (rc != ERR_UNAVAILABLE || !r->stalled)
		return rc;
	object_reader_end(r->object);
	r->object = NULL;
	r->may_fall_back = false;
	return 0;
}

static int await_open_cold(struct blob_reader *r)
{
	char text[DIGEST_TEXT_MAX];

	if (r->source.worker->bucket != NULL)
		return await_open_object(r, false);
	log_error("cannot read a cold blob because bucket.url is not set", "digest=%s",
		  digest_text(&r->source.blob->digest, text));
	return ERR_UNAVAILABLE;
}

static void advance(struct blob_reader *r, uint64_t bytes)
{
	r->offset += bytes;
	r->left -= bytes;
}

int await_blob_read(struct blob_reader *r, struct store_bytes *out)
{
	int rc = 0;

	*out = (struct store_bytes){};
	while (rc == 0 && out->len == 0 && r->left > 0) {
		if (r->object != NULL)
			rc = await_read_object(r, out);
		else if (r->source.blob != NULL &&
			 blob_is_cold(r->source.worker, r->source.blob))
			rc = await_open_cold(r);
		else
			rc = await_read_disks(r, out);
	}
	if (out->buf != NULL)
		advance(r, out->len);
	return rc;
}

bool blob_reader_can_rewind(const struct blob_reader *r)
{
	return r->disks != NULL;
}

void blob_reader_rewind(struct blob_reader *r, size_t bytes)
{
	store_reader_rewind(r->disks, bytes);
	r->offset -= bytes;
	r->left += bytes;
}

const struct wire_pair *blob_reader_failed(const struct blob_reader *r)
{
	return r->failed;
}

bool blob_reader_missing(const struct blob_reader *r)
{
	return r->object != NULL && object_reader_missing(r->object);
}

void blob_reader_end(struct blob_reader *r)
{
	if (r == NULL)
		return;
	store_reader_end(r->disks);
	object_reader_end(r->object);
	free(r);
}

void blob_reader_use_files(struct blob_reader *r)
{
	r->use_files = true;
}

bool blob_reader_file(void *reader, uint64_t at, size_t wanted, struct file_range *out)
{
	const struct blob_reader *r = reader;

	return store_reader_file(r->disks, at, wanted, out);
}

void blob_reader_used(struct blob_reader *r, uint64_t bytes)
{
	store_reader_used(r->disks, bytes);
	advance(r, bytes);
}

int await_reply_blob(struct request *rq, const struct blob_info *blob)
{
	struct blob_source source;
	struct blob_reader *r;
	struct store_bytes piece;
	int rc;

	if (request_is(rq, METHOD_HEAD))
		return 200;
	source = blob_source_of(rq->worker, rq->arena, blob);
	r = blob_read_start(&source, 0, blob->size);
	while ((rc = await_blob_read(r, &piece)) == 0 && piece.len > 0) {
		rc = await_piece_send(rq, r, "", &piece);
		if (rc < 0)
			break;
	}
	blob_reader_end(r);
	return rc < 0 ? reply_failure(rq, rc, "sending the blob") : 200;
}

int await_blob_read_head(const struct blob_source *source, char *to, size_t length)
{
	struct blob_reader *r = blob_read_start(source, 0, length);
	struct store_bytes piece;
	int rc;

	while ((rc = await_blob_read(r, &piece)) == 0 && piece.len > 0) {
		memcpy(to, piece.buf->data + piece.offset, piece.len);
		to += piece.len;
		buf_unref(piece.buf);
	}
	blob_reader_end(r);
	return rc;
}
