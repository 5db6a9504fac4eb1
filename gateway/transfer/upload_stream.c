/*
 *   filling ──close──▶ in flight ──quorum──▶ durable ──append──▶ row
 *   chunk_fill.c       upload_inflight.c              metadb/registry/uploads.h
 *
 * Chunks are recorded in the order of the blob: a durable chunk waits for those before it.
 *
 * A thread hashes the filling chunk while the task receives its later bytes, so hashing needs
 * no memory of its own. Closing or cutting the chunk waits for that thread.
 *
 * A task that finds the buffer budget used up frees memory (free_some_memory()) and then waits
 * in the pool's fair queue; a timer does the same while readers wait and no upload is active. A
 * waiting task holds no pointer into its unfinished chunk (it waits for the source before it
 * takes a block), so the chunk may be closed early meanwhile.
 *
 * Slow sources do not get that far: the timer closes their oldest chunks when they hold half of
 * the budget. Such a stream then pauses while data collects in its socket. Otherwise each
 * packet would take a new block and become a chunk of its own.
 */
#include "gateway/transfer/upload_stream.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/queue.h>

#include "gateway/request/worker.h"
#include "gateway/transfer/upload_object.h"
#include "metadb/registry/auth_cache.h"
#include "metadb/transfer/chunk_fill.h"
#include "metadb/transfer/upload_inflight.h"
#include "proto/async/failpoint.h"
#include "proto/async/thread_pool.h"
#include "proto/base/log.h"
#include "storage/client/client.h"

/* Record durable chunks in PostgreSQL when they have so many bytes, or are so many. */
#define RECORD_BYTES  (64u * 1024 * 1024)
#define RECORD_CHUNKS 64
/* Or when the last record is so long ago: it bounds what a client sends again after a crash. */
#define RECORD_MS 2000
/* How long the last append waits for members that have not acknowledged. */
#define STRAGGLER_MS 250
/* How often to free memory of stalled uploads while somebody waits for it. */
#define MEMORY_CHECK_MS 100
/* A source is slow if it takes longer to fill a chunk. */
#define SLOW_MS 1000
/* A pause lasts until about this much has arrived, which socket buffers can hold. */
#define PAUSE_BYTES  ((int64_t)128 * 1024)
#define PAUSE_MAX_MS 10000
/* A stream whose pause is shorter is too fast to be throttled. */
#define THROTTLE_PAUSE_MS   250
#define THROTTLE_TIMEOUT_MS 300000
/* Fewer bytes are not worth waking a thread, so small blobs are hashed on the loop. */
#define HASH_BATCH (2 * BUF_BLOCK)

struct upload_stream {
	struct work hash_job; /* first */
	struct worker *worker;
	struct upload *u;
	const struct auth_snapshot *snapshot; /* for the next statement to check, or NULL */
	/* What those two point to in a background task, which outlives the owner's arena. */
	struct upload own_upload;
	struct auth_snapshot own_snapshot;
	struct chunk_fill fill;
	size_t hash_end; /* where the running hash_job stops, or 0 */
	bool cut_due;	 /* cut the chunk when that job is done */
	struct waiter *hash_waiter;
	struct hasher recorded; /* the blob's hash at the row's size */
	uint64_t size;		/* received, with what u->size counts */
	bool canceled;		/* the owner's task was canceled in one of our calls */
	bool reading;		/* the source is being read into the last block: do not cut */
	bool idle;		/* it waits for the source */
	uint64_t caller;
	bool one_of_many; /* its caller already had many streams */
	bool throttled;	  /* it is also slow: see admit_throttled() */
	bool pausing;
	struct waiter *admission; /* set while it waits for admit_throttled() */
	int64_t chunk_started_ms;
	int64_t resume_ms;    /* the end of the pause after a cut, or 0 */
	uint32_t chunks;      /* of the blob, those that are not recorded included */
	unsigned unconfirmed; /* first chunks in flight: appended, but not answered */
	int64_t recorded_ms;  /* the last time */
	int64_t record_interval_ms;
	struct upload_inflight inflight;
	struct upload_object *object; /* NULL unless the blob must reach the bucket */
	TAILQ_ENTRY(upload_stream) link;
};

/* All streams of this process, newest chunk first, and the timer that frees their memory. */
static TAILQ_HEAD(stream_list, upload_stream) streams = TAILQ_HEAD_INITIALIZER(streams);
static struct timer memory_timer;

static void stream_free(struct upload_stream *s)
{
	upload_inflight_fini(&s->inflight);
	chunk_fill_fini(&s->fill);
	TAILQ_REMOVE(&streams, s, link);
	if (TAILQ_EMPTY(&streams))
		timer_fini(&memory_timer);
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

bool upload_streams_open(void)
{
	return !TAILQ_EMPTY(&streams) || upload_objects_open();
}

/* Send a closed chunk to its members; does not wait. */
static void launch(struct upload_stream *s, struct chunk_closed *c)
{
	if (s->object != NULL)
		upload_object_offer(s->object,
				    s->chunks == 0 && c->count == 1 ? c->block[0] : NULL);
	upload_inflight_send(&s->inflight, s->worker->store,
			     s->worker->set->gateway_storage_timeout, (uint64_t)s->u->gen, c);
	s->chunks++;
}

static bool holds_slow_chunk(const struct upload_stream *s, int64_t now_ms)
{
	return s->idle && s->fill.count > 0 && s->inflight.failed == 0 &&
	       now_ms - s->chunk_started_ms >= SLOW_MS;
}

/* Closes the unfinished chunk early and sends it. */
static void cut_chunk(struct upload_stream *s)
{
	int64_t now = clock_now_ms(), ms = 0;
	struct chunk_closed closed;

	s->cut_due = s->hash_end != 0;
	if (s->cut_due)
		return;
	if (holds_slow_chunk(s, now))
		ms = (now - s->chunk_started_ms) * PAUSE_BYTES / (int64_t)(s->fill.len + 1);
	ms = MIN(ms, PAUSE_MAX_MS);
	if (s->one_of_many && ms >= THROTTLE_PAUSE_MS)
		s->throttled = true;
	/* Streams that are cut together must not resume together. */
	s->resume_ms = now + ms - arc4random_uniform((uint32_t)ms / 2 + 1);
	if (ms > 0 ||
	    s->fill.len >= PAUSE_BYTES) /* or constant cuts would hide a slow source */
		s->chunk_started_ms = now;
	upload_inflight_release(&s->inflight);
	if (chunk_fill_cut(&s->fill, &closed))
		launch(s, &closed);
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
		cut_chunk(s);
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

/* Leaves half of the budget to slow sources, or a quarter if the pool is nearly full. */
static void limit_slow_chunks(const struct buf_pool *pool)
{
	bool nearly_full = buf_used(pool) > buf_budget(pool) / 4 * 3;
	size_t limit = buf_budget(pool) / (nearly_full ? 4 : 2), held = 0;
	int64_t now = clock_now_ms();
	struct upload_stream *s;

	if (buf_used(pool) <= limit)
		return;
	TAILQ_FOREACH(s, &streams, link) {
		if (!holds_slow_chunk(s, now))
			continue;
		held += s->fill.count * s->fill.block[0]->capacity;
		if (held > limit)
			cut_chunk(s);
	}
}

/*
 * Release the buffers of durable chunks. Then, unless so much is in flight that memory comes
 * back soon anyway, close the largest unfinished chunk of the process early and send it.
 */
static void free_some_memory(struct buf_pool *pool)
{
	struct upload_stream *s, *fullest = NULL;
	size_t flying = 0;

	TAILQ_FOREACH(s, &streams, link) {
		flying += upload_inflight_release(&s->inflight);
		if (s->cut_due)
			flying += s->fill.len;
		else if (!s->reading && s->inflight.failed == 0 && s->fill.count > 0 &&
			 (fullest == NULL || s->fill.len > fullest->fill.len))
			fullest = s;
	}
	if (fullest != NULL && flying < buf_budget(pool) / 4)
		cut_chunk(fullest);
}

/*
 * Resumes throttled streams, oldest first, while all of them have less than a sixteenth of the
 * budget on its way to storage. If they send more than storage can take, the backlog thus stays
 * in their sockets, and not in the queues in which other callers wait.
 */
static void admit_throttled(const struct buf_pool *pool)
{
	uint64_t busy = 0, durable;
	struct upload_stream *s;

	TAILQ_FOREACH(s, &streams, link) {
		if (!s->throttled || s->inflight.failed != 0)
			continue;
		upload_inflight_durable(&s->inflight, &durable);
		busy += s->size - chunk_fill_pending(&s->fill) - s->recorded.total - durable;
		if (!s->idle && !s->pausing)
			busy += BUF_BLOCK;
	}
	TAILQ_FOREACH_REVERSE(s, &streams, stream_list, link) {
		if (busy >= buf_budget(pool) / 16)
			break;
		if (s->admission == NULL || s->admission->done)
			continue;
		waiter_done(s->admission, 0);
		busy += BUF_BLOCK;
	}
}

static void on_memory_timer(void *arg)
{
	struct worker *w = arg;

	admit_throttled(w->bufs);
	limit_slow_chunks(w->bufs);
	if (buf_contended(w->bufs))
		free_some_memory(w->bufs);
	timer_start(&memory_timer, MEMORY_CHECK_MS);
}

/* A block for the filling chunk, as large as the `rest` of the source needs. */
static int await_block(struct upload_stream *s, uint64_t rest)
{
	struct buf_pool *pool = s->worker->bufs;
	size_t want = BUF_BLOCK;
	struct buf *b;
	int rc;

	if (rest < BUF_BLOCK - CHUNK_ALIGN)
		want = rest + CHUNK_ALIGN;
	b = buf_get(pool, want);
	if (b == NULL) {
		free_some_memory(pool);
		rc = await_buf(pool, want, s->worker->set->gateway_storage_timeout, &b);
		if (rc < 0)
			return rc == -ETIMEDOUT ? ERR_UNAVAILABLE : rc;
	}
	if (s->fill.count == 0) {
		TAILQ_REMOVE(&streams, s, link);
		TAILQ_INSERT_HEAD(&streams, s, link);
	}
	chunk_fill_block(&s->fill, b);
	return 0;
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

/* Would the caller's streams take a quarter of the budget with one block each? */
static bool has_many_streams(uint64_t caller, const struct buf_pool *pool)
{
	const struct upload_stream *s;
	size_t count = 0;

	TAILQ_FOREACH(s, &streams, link)
		count += s->caller == caller;
	return count * BUF_BLOCK >= buf_budget(pool) / 4;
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
	if (TAILQ_EMPTY(&streams)) {
		timer_init(&memory_timer, w->loop, on_memory_timer, w);
		timer_start(&memory_timer, MEMORY_CHECK_MS);
	}
	*out = s = xcalloc(1, sizeof(*s));
	s->worker = w;
	s->u = u;
	s->caller = task_caller()->id;
	s->one_of_many = has_many_streams(s->caller, w->bufs);
	s->size = u->size;
	s->chunks = u->chunks;
	s->recorded = recorded;
	s->recorded_ms = clock_now_ms();
	s->record_interval_ms = RECORD_MS;
	s->chunk_started_ms = s->recorded_ms;
	chunk_fill_init(&s->fill, &recorded);
	upload_inflight_init(&s->inflight);
	s->object = upload_object_new(w, u);
	TAILQ_INSERT_TAIL(&streams, s, link);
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
		launch(s, &closed);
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
			rc = await_block(s, remaining);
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
		rc = await_block(s, 0);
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
