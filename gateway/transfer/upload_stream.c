/*
 *   filling ──close──▶ in flight ──quorum──▶ durable ──append──▶ row
 *   chunk_fill.c       upload_inflight.c              metadb/registry/uploads.h
 *
 * Chunks are recorded in the order of the blob: a durable chunk waits for those before it.
 *
 * A thread hashes the filling chunk while the task receives its later bytes, so hashing needs
 * no memory of its own. Closing or cutting the chunk waits for that thread.
 *
 * upload_memory.c shares the buffer budget among the streams.
 */
#include "gateway/transfer/upload_stream.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "gateway/request/worker.h"
#include "gateway/transfer/upload_object.h"
#include "gateway/transfer/upload_private.h"
#include "proto/async/failpoint.h"
#include "proto/async/thread_pool.h"
#include "proto/base/log.h"
#include "storage/client/client.h"

/* Record durable chunks in PostgreSQL when they have so many bytes, or are so many. */
constexpr unsigned RECORD_BYTES = 64u * 1024 * 1024;
constexpr int RECORD_CHUNKS = 64;
/* Or when the last record is so long ago: it bounds what a client sends again after a crash. */
constexpr int RECORD_MS = 2000;
/* How long the last append waits for members that have not acknowledged. */
constexpr int STRAGGLER_MS = 250;
/* The longest wait of a throttled stream for its turn. */
constexpr int THROTTLE_TIMEOUT_MS = 300000;
/* Fewer bytes are not worth waking a thread, so small blobs are hashed on the loop. */
constexpr size_t HASH_BATCH = 2 * BUF_BLOCK;

static void stream_free(struct upload_stream *s)
{
	upload_inflight_fini(&s->inflight);
	chunk_fill_fini(&s->fill);
	upload_memory_remove(s);
	free(s);
}

static void TASK_ENTRY report_left(void *arg)
{
	struct upload_stream *s = arg;
	int rc = await_upload_leaves(s->worker->metadb, s->u->id, s->inflight.left,
				     s->inflight.lefts);

	if (rc < 0)
		log_info("cannot record orphaned chunks; the next full reconciliation will "
			 "delete them",
			 "upload=%s chunks=%zu err=\"%s\"", s->u->id, s->inflight.lefts,
			 err_text(rc));
	stream_free(s);
}

/* Frees the stream, after it has reported the chunks that were sent and have no rows. */
static void stream_end(struct upload_stream *s)
{
	chunk_fill_fini(&s->fill);
	upload_inflight_abandon(&s->inflight);
	if (s->inflight.lefts == 0 ||
	    task_spawn(s->worker->loop, "upload-left", NULL, report_left, s) == NULL)
		stream_free(s);
}

void upload_stream_launch(struct upload_stream *s, struct chunk_closed *c)
{
	if (s->object != NULL)
		upload_object_offer(s->object,
				    s->chunks == 0 && c->count == 1 ? c->block[0] : NULL);
	upload_inflight_send(&s->inflight, s->worker->store,
			     s->worker->set->gateway_storage_timeout, (uint64_t)s->u->gen, c);
	s->chunks++;
}

static void run_hash_job(struct work *job)
{
	struct upload_stream *s = (struct upload_stream *)job;

	chunk_fill_hash(&s->fill, s->hash_end);
}

static void on_hash_job_done(struct work *job);

/* Starts a job unless one is running or too few bytes wait. Returns true if one is running. */
static bool continue_hashing(struct upload_stream *s)
{
	size_t end = chunk_fill_hashable(&s->fill);

	if (s->hash_end == 0 && s->worker->upload_hashers != NULL &&
	    end >= MIN(s->fill.hashed + HASH_BATCH, CHUNK_MAX) && end > s->fill.hashed) {
		s->hash_end = end;
		s->hash_job = (struct work){.run = run_hash_job, .done = on_hash_job_done};
		thread_pool_submit(s->worker->upload_hashers, &s->hash_job);
	}
	return s->hash_end != 0;
}

static void on_hash_job_done(struct work *job)
{
	struct upload_stream *s = (struct upload_stream *)job;

	s->hash_end = 0;
	if (continue_hashing(s))
		return;
	if (s->hash_waiter != NULL)
		waiter_done(s->hash_waiter, 0);
	else if (s->cut_due && !s->reading && s->inflight.failed == 0)
		upload_memory_cut(s);
	s->hash_waiter = NULL;
	s->cut_due = false;
}

/* A canceled task waits too, because the job uses the stream. */
static void await_hashing(struct upload_stream *s)
{
	struct waiter w;

	if (s->hash_end == 0)
		return;
	waiter_init(&w);
	s->hash_waiter = &w;
	task_wait_done(&w, "the hash of a chunk");
}

/* Rows of the first n chunks in flight, to be freed, and the blob's hash behind them. */
static struct upload_chunk *rows_of(struct upload_stream *s, unsigned n, struct hasher *after)
{
	struct upload_chunk *rows = xcalloc(n + 1, sizeof(*rows));

	*after = s->recorded;
	upload_inflight_rows(&s->inflight, n, rows, after);
	return rows;
}

/* The first n chunks in flight have rows now. */
static void note_recorded(struct upload_stream *s, unsigned n, const struct hasher *after)
{
	upload_inflight_drop(&s->inflight, n);
	s->recorded = *after;
	s->recorded_ms = clock_now_ms();
	s->unconfirmed = 0;
}

/*
 * An append was sent without waiting for its answer, and the next one conflicts: if the session
 * stands where the first append would have brought it, the first one succeeded. Then 0, and its
 * chunks are no longer in flight.
 */
static int await_catch_up(struct upload_stream *s)
{
	struct hasher after;
	struct upload now;
	int rc;

	free(rows_of(s, s->unconfirmed, &after));
	rc = await_upload_load(s->worker->metadb, s->u->id, s->u->package_id, s->u->account_id,
			       &now);
	if (rc == 0 && (now.version != s->u->version + 1 || now.size != after.total))
		rc = ERR_CONFLICT;
	if (rc < 0)
		return rc;
	*s->u = now;
	note_recorded(s, s->unconfirmed, &after);
	return 0;
}

/* A statement that got as far as the session's row has passed the snapshot check. */
static void note_confirmed(struct upload_stream *s, int rc)
{
	if (rc == 0 || rc == ERR_CONFLICT)
		s->snapshot = NULL;
}

/* Passes on the result of a statement that records the first n chunks in flight. */
static int note_append(struct upload_stream *s, unsigned n, const struct hasher *after, int rc)
{
	note_confirmed(s, rc);
	if (rc == 0) {
		note_recorded(s, n, after);
	} else if (rc == -ECANCELED) {
		s->unconfirmed = n;
	} else if (rc != ERR_STALE_RIGHTS && (rc != ERR_CONFLICT || s->unconfirmed == 0)) {
		/* These chunks have no rows: what comes after them must get none either. */
		s->inflight.failed = rc;
		upload_inflight_abandon(&s->inflight);
	}
	return rc;
}

static int await_append(struct upload_stream *s, unsigned n)
{
	unsigned char state[HASHER_SAVED_MAX];
	struct hasher after;
	struct upload_chunk *rows = rows_of(s, n, &after);
	size_t len = hasher_save(&after, state);
	int rc;

	rc = await_failpoint(FP_APPEND_BEFORE);
	if (rc == 0)
		rc = await_upload_append(s->worker->metadb, s->u, rows, n, state, len,
					 s->snapshot);
	await_failpoint(FP_APPEND_DONE);
	free(rows);
	rc = note_append(s, n, &after, rc);
	if (rc == 0 && s->object != NULL)
		rc = await_upload_object_advance(s->object, s->u->size);
	return rc;
}

/* Stores and records what a canceled task had received. */
static void TASK_ENTRY record_rest(void *arg)
{
	struct upload_stream *s = arg;
	int rc = await_upload_stream_record(s);

	if (rc == ERR_CONFLICT && s->unconfirmed > 0) {
		rc = await_catch_up(s);
		if (rc == 0)
			rc = await_upload_stream_record(s);
	}
	log_info("upload progress recorded after the client disconnected",
		 "upload=%s size=%llu recorded=\"%s\"", s->u->id,
		 (unsigned long long)s->u->size, rc < 0 ? err_text(rc) : "all");
	stream_end(s);
}

/* Passes on the result of a public function, and notes a cancellation for release(). */
static int note_result(struct upload_stream *s, int rc)
{
	if (rc == -ECANCELED)
		s->canceled = true;
	return rc;
}

/* Runs when the owner's arena is freed. */
static void release(void *arg)
{
	struct upload_stream *s = arg;

	upload_object_end(s->object);
	s->object = NULL;
	s->own_upload = *s->u;
	s->u = &s->own_upload;
	if (s->snapshot != NULL) {
		s->own_snapshot = *s->snapshot;
		s->snapshot = &s->own_snapshot;
	}
	if (!s->canceled ||
	    task_spawn(s->worker->loop, "upload-rest", log_rq(), record_rest, s) == NULL)
		stream_end(s);
}

int upload_stream_open(struct worker *w, struct arena *a, struct upload *u,
		       struct upload_stream **out)
{
	struct upload_stream *s;
	struct hasher recorded;

	if (u->state_len == 0 || u->size == 0) {
		hasher_init(&recorded, u->algorithm);
	} else {
		int rc = hasher_load(&recorded, u->state, u->state_len);

		if (rc < 0)
			return rc;
		if (recorded.total != u->size || recorded.algorithm != u->algorithm)
			return ERR_CORRUPT;
	}
	*out = s = xcalloc(1, sizeof(*s));
	s->worker = w;
	s->u = u;
	s->size = u->size;
	s->chunks = u->chunks;
	s->recorded = recorded;
	s->recorded_ms = clock_now_ms();
	s->record_interval_ms = RECORD_MS;
	s->chunk_started_ms = s->recorded_ms;
	chunk_fill_init(&s->fill, &recorded);
	upload_inflight_init(&s->inflight);
	s->object = upload_object_new(w, u);
	upload_memory_add(s);
	arena_defer(a, release, s);
	return 0;
}

void upload_stream_set_snapshot(struct upload_stream *s, const struct auth_snapshot *snapshot)
{
	s->snapshot = snapshot;
}

bool upload_stream_has_snapshot(const struct upload_stream *s)
{
	return s->snapshot != NULL;
}

void upload_stream_set_record_interval(struct upload_stream *s, int64_t ms)
{
	s->record_interval_ms = ms;
}

uint64_t upload_stream_size(const struct upload_stream *s)
{
	return s->size;
}

/* Close the chunk and send it, unless the blob has as many as it may. */
static int send_filled(struct upload_stream *s)
{
	struct chunk_closed closed;

	if (chunk_fill_pending(&s->fill) == 0)
		return 0;
	if (s->chunks >= (uint32_t)s->worker->set->gateway_blob_chunks)
		return ERR_LIMIT;
	if (chunk_fill_close(&s->fill, &closed))
		upload_stream_launch(s, &closed);
	return 0;
}

/* Close the full chunk and send it; wait until fewer are in flight; record a batch when due. */
static int await_send_chunk(struct upload_stream *s)
{
	uint64_t bytes;
	unsigned n;
	bool due;
	int rc;

	await_hashing(s);
	await_failpoint(FP_UPLOAD_PUT);
	rc = send_filled(s);
	if (rc == 0)
		rc = await_upload_inflight_below(&s->inflight, UPLOAD_INFLIGHT_MAX);
	if (rc < 0)
		return rc;
	s->chunk_started_ms = clock_now_ms();
	s->throttled = false;
	n = upload_inflight_durable(&s->inflight, &bytes);
	due = bytes >= RECORD_BYTES || n >= RECORD_CHUNKS ||
	      clock_now_ms() - s->recorded_ms >= s->record_interval_ms ||
	      (s->object != NULL && upload_object_part_due(s->object, s->u->size + bytes));
	return n > 0 && due ? await_append(s, n) : 0;
}

/*
 * A gateway that started during a database outage has a read-only key until the storage daemons
 * know its own. Uploads wait before they take buffers, and leave half of the requests to pulls.
 */
static int await_write_key(const struct worker *w)
{
	enum { WAIT_MS = 60000, POLL_MS = 100 };
	static int64_t waiting;
	int rc = 0;

	for (int ms = 0; rc == 0 && store_client_awaits_key(w->store); ms += POLL_MS) {
		if (ms >= WAIT_MS || 2 * waiting >= w->set->gateway_requests)
			return ERR_UNAVAILABLE;
		waiting++;
		rc = await_sleep(POLL_MS);
		waiting--;
	}
	return rc;
}

/* Follows a cut. A slow source may never fill a chunk, so its chunks are recorded here. */
static int await_resume(struct upload_stream *s)
{
	int64_t ms = s->resume_ms - clock_now_ms();
	struct waiter admission;
	uint64_t bytes;
	unsigned n;
	int rc;

	s->pausing = true;
	rc = ms > 0 ? await_sleep(ms) : 0;
	if (rc == 0 && s->throttled) {
		waiter_init(&admission);
		s->admission = &admission;
		rc = task_wait(&admission, "a turn among slow uploads", THROTTLE_TIMEOUT_MS);
		s->admission = NULL;
	}
	s->pausing = false;
	n = upload_inflight_durable(&s->inflight, &bytes);
	s->resume_ms = 0;
	return rc == 0 && n >= RECORD_CHUNKS ? await_append(s, n) : rc;
}

static int await_receive(struct upload_stream *s, const struct upload_source *source)
{
	int rc;

	do {
		uint64_t remaining = UINT64_MAX;
		unsigned char *at;
		size_t room;
		int64_t n;

		s->idle = true;
		rc = source->await_ready(source->arg, &remaining);
		s->idle = false;
		if (rc <= 0)
			break;
		rc = s->resume_ms != 0 ? await_resume(s) : 0;
		if (rc < 0)
			break;
		while ((room = chunk_fill_room(&s->fill, &at)) == 0) {
			rc = await_upload_memory_block(s, remaining);
			if (rc < 0)
				return rc;
		}
		s->reading = true;
		n = source->await_read(source->arg, at, room);
		s->reading = false;
		if (n == -EAGAIN)
			continue;
		if (n <= 0)
			return (int)n;
		s->size += (uint64_t)n;
		if (s->size > (uint64_t)s->worker->set->gateway_blob_max)
			return ERR_LIMIT;
		chunk_fill_add(&s->fill, (size_t)n);
		continue_hashing(s);
		if (chunk_fill_full(&s->fill))
			rc = await_send_chunk(s);
		else /* does not wait: it only reports a failed chunk */
			rc = await_upload_inflight_below(&s->inflight, UINT_MAX);
		/* A fast source never makes the task wait, so it yields after each block. */
		if (rc == 0 && (size_t)n == room)
			rc = await_turn();
	} while (rc == 0);
	return rc;
}

int await_upload_stream_receive(struct upload_stream *s, const struct upload_source *source)
{
	int rc = await_write_key(s->worker);

	if (rc == 0)
		rc = await_receive(s, source);
	await_hashing(s);
	return note_result(s, rc);
}

/* All received bytes durable. */
static int await_all_durable(struct upload_stream *s)
{
	int rc;

	if (s->fill.carried > 0 && s->fill.count == 0) {
		rc = await_upload_memory_block(s, 0);
		if (rc < 0)
			return rc;
	}
	await_failpoint(FP_UPLOAD_PUT);
	rc = send_filled(s);
	return rc < 0 ? rc : await_upload_inflight_below(&s->inflight, 1);
}

int await_upload_stream_record(struct upload_stream *s)
{
	int stored = s->inflight.failed == 0 ? await_all_durable(s) : s->inflight.failed;
	uint64_t bytes;
	unsigned n = upload_inflight_durable(&s->inflight, &bytes);
	int rc;

	if (stored == -ECANCELED)
		return note_result(s, stored);
	await_failpoint(FP_UPLOAD_DURABLE);
	rc = await_upload_inflight_replicas(&s->inflight, n, STRAGGLER_MS);
	if (rc == 0 && n > 0)
		rc = await_append(s, n);
	return note_result(s, rc < 0 ? rc : stored);
}

int await_upload_stream_flush(struct upload_stream *s)
{
	return s->object == NULL ? 0 : await_upload_object_flush(s->object);
}

static bool needs_object(const struct upload_stream *s)
{
	return s->object != NULL && s->size > 0;
}

/*
 * Records the last n chunks, seals the upload and completes its object. The upload is sealed
 * even if the bucket is unreachable, so that the client can repeat its closing request.
 */
static int await_seal(struct upload_stream *s, unsigned n, const struct digest *digest,
		      struct upload_seal *out)
{
	unsigned char state[HASHER_SAVED_MAX];
	struct upload_chunk *rows;
	struct hasher after;
	int rc = await_upload_object_prepare(s->object);

	if (rc < 0)
		return rc;
	rows = rows_of(s, n, &after);
	rc = await_upload_seal(s->worker->metadb, s->u, rows, n, state,
			       hasher_save(&after, state), digest, rc == 1, s->snapshot, out);
	free(rows);
	if (note_append(s, n, &after, rc) < 0)
		return rc;
	await_failpoint(FP_BUCKET_UPLOAD_SEALED);
	return out->in_bucket ? await_upload_object_confirm(s->object, digest)
			      : await_upload_object_finish(s->object, s->u, out, digest);
}

int await_upload_stream_seal(struct upload_stream *s, const struct digest *digest,
			     struct upload_seal *out)
{
	int rc;

	if (!needs_object(s))
		return 0;
	rc = await_seal(s, 0, digest, out);
	return rc < 0 ? note_result(s, rc) : 1;
}

static int await_commit_stored(struct upload_stream *s, unsigned n, const struct digest *digest)
{
	struct upload_seal seal;
	struct upload_commit done;
	int rc = await_seal(s, n, digest, &seal);

	if (rc == 0)
		rc = await_failpoint(FP_COMMIT_BEFORE);
	if (rc == 0)
		rc = await_upload_commit_stored(s->worker->metadb, s->u, &seal, digest, &done);
	return rc < 0 ? rc : await_failpoint(FP_COMMIT_DONE);
}

int await_upload_stream_commit(struct upload_stream *s, const struct actor *who,
			       const struct digest *digest, struct digest *actual)
{
	struct upload_commit done;
	struct upload_chunk *rows;
	struct hasher after;
	uint64_t bytes;
	unsigned n;
	int rc = await_all_durable(s);

	if (rc < 0)
		return note_result(s, rc);
	hasher_digest(&s->fill.blob, actual);
	if (!digest_equal(actual, digest))
		return ERR_BAD_DIGEST;
	n = upload_inflight_durable(&s->inflight, &bytes);
	rc = await_upload_inflight_replicas(&s->inflight, n, STRAGGLER_MS);
	if (rc < 0)
		return note_result(s, rc);
	if (needs_object(s))
		return note_result(s, await_commit_stored(s, n, digest));
	rows = rows_of(s, n, &after);
	rc = await_failpoint(FP_COMMIT_BEFORE);
	if (rc == 0)
		rc = await_upload_commit(s->worker->metadb, who, s->u, rows, n, digest,
					 s->snapshot, &done);
	free(rows);
	note_confirmed(s, rc);
	if (rc == 0) {
		upload_inflight_drop(&s->inflight, n);
		rc = await_failpoint(FP_COMMIT_DONE);
	}
	/* Unknown outcome: the append in record_rest() conflicts, or comes first. */
	if (rc == -ECANCELED)
		s->unconfirmed = n;
	return note_result(s, rc);
}
