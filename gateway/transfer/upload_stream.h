/*
 * Stores the bytes of an upload session. The stream reads them from a struct upload_source and
 * knows nothing about HTTP.
 *
 *   source → chunk_fill → store_put (R members) → durable on W → row in PostgreSQL
 *
 * Bytes first, rows last: a chunk is recorded only when a write quorum has acknowledged it, in
 * the order of the blob, together with the hash state behind it. So any worker of any gateway
 * can always resume at the session's offset.
 *
 * Memory: a stream fills one chunk and has at most UPLOAD_INFLIGHT_MAX in flight. When the
 * process's buffer budget is used up, the stream that needs memory closes the largest
 * unfinished chunk of the process early, its own or another's, and sends it.
 *
 *   rc = upload_stream_open(worker, arena, upload, &s);     ends when the arena is freed
 *   rc = await_upload_stream_receive(s, &source);           until the source ends or fails
 *   rc = await_upload_stream_record(s);                     the session has these bytes
 *   rc = await_upload_stream_commit(s, &who, &digest, …);   the blob exists
 *
 * With bucket.mode=primary, the stream also copies the recorded bytes to the bucket, and the
 * commit waits for the object (upload_object.h).
 *
 * Receiving and recording may alternate, with the same source or another one. A source that
 * wants its bytes recorded early ends, and continues in the next call.
 *
 * The functions return 0 or an error code: the source's, one of storage/client/put.h,
 * metadb/registry/uploads.h or upload_object.h, or ERR_LIMIT when the blob would exceed
 * gateway.blob_max or gateway.blob_chunks. After an error of the source or of storage,
 * await_upload_stream_record() still records what is durable. After -ECANCELED the caller must
 * only free the arena; a background task then stores and records what was received.
 */
#pragma once

#include "metadb/registry/uploads.h"

#define UPLOAD_INFLIGHT_MAX 3

struct worker;
struct upload_stream;

/* Both functions run in the caller's task, and enforce their own timeouts. */
struct upload_source {
	/*
	 * Waits for data: 1, 0 at the end, or an error code. The stream takes no buffer before
	 * this returns, so a slow source holds no memory beyond its unfinished chunk. A source
	 * that knows its length sets *remaining, from which the stream sizes its buffers. It
	 * must not deliver more than that until the stream is recorded.
	 */
	int (*await_ready)(void *arg, uint64_t *remaining);
	/*
	 * Reads into the chunk: the number of bytes, 0 at the end, or an error code. The chunk
	 * cannot be released during this call, so it should return -EAGAIN rather than wait.
	 */
	int64_t (*await_read)(void *arg, void *data, size_t capacity);
	void *arg;
};

/*
 * Opens a stream at the offset of session `u`. The stream keeps *u up to date, and reads it
 * until the arena is freed. ERR_CORRUPT: the session's hash state is invalid.
 */
int upload_stream_open(struct worker *w, struct arena *a, struct upload *u,
		       struct upload_stream **out) MUST_CHECK;

/*
 * For callers with cached authorization (metadb/registry/auth_cache.h). The stream's statements
 * check the snapshot, which must live as long as the arena, until one has confirmed it. After
 * ERR_STALE_RIGHTS nothing is lost: authorize again, set NULL, and repeat the call.
 */
void upload_stream_set_snapshot(struct upload_stream *s, const struct auth_snapshot *snapshot);
/* True while a snapshot is set that no statement has confirmed. */
bool upload_stream_has_snapshot(const struct upload_stream *s);

/* Records durable chunks this often, for an upload that clients read while it grows. */
void upload_stream_set_record_interval(struct upload_stream *s, int64_t ms);

/* Reads the source to its end. Chunks may still be in flight when it returns. */
int await_upload_stream_receive(struct upload_stream *s,
				const struct upload_source *source) MUST_CHECK;

/* Records everything that was received, or after an error the durable part of it. */
int await_upload_stream_record(struct upload_stream *s) MUST_CHECK;

/* Waits for the parts that are being sent to the bucket. Freeing the arena cancels them. */
int await_upload_stream_flush(struct upload_stream *s) MUST_CHECK;

/*
 * For a caller that has recorded all bytes, has verified their digest and commits the blob
 * itself. Returns 0 if the blob needs no object, or 1 after it has sealed the upload and
 * completed the object.
 */
int await_upload_stream_seal(struct upload_stream *s, const struct digest *digest,
			     struct upload_seal *out) MUST_CHECK;

/*
 * Records the rest and turns the session into the blob `digest`. ERR_BAD_DIGEST: the bytes have
 * another digest, which is in *actual.
 */
int await_upload_stream_commit(struct upload_stream *s, const struct actor *who,
			       const struct digest *digest, struct digest *actual) MUST_CHECK;

/* True while any stream exists, also in the background. The worker must wait for them. */
bool upload_streams_open(void);

/* Bytes of the blob received so far, recorded or not. */
uint64_t upload_stream_size(const struct upload_stream *s);
