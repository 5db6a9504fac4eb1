/*
 * Shares a worker's buffer budget among its upload streams.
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
#include <stdlib.h>
#include <sys/param.h>

#include "gateway/request/worker.h"
#include "gateway/transfer/upload_object.h"
#include "gateway/transfer/upload_private.h"
#include "gateway/transfer/upload_stream.h"

/* How often to free memory of stalled uploads while somebody waits for it. */
constexpr int MEMORY_CHECK_MS = 100;
/* A source is slow if it takes longer to fill a chunk. */
constexpr int SLOW_MS = 1000;
/* A pause lasts until about this much has arrived, which socket buffers can hold. */
constexpr int64_t PAUSE_BYTES = 128 * 1024;
constexpr int PAUSE_MAX_MS = 10000;
/* A stream whose pause is shorter is too fast to be throttled. */
constexpr int THROTTLE_PAUSE_MS = 250;

/* All streams of this process, newest chunk first, and the timer that frees their memory. */
static TAILQ_HEAD(stream_list, upload_stream) streams = TAILQ_HEAD_INITIALIZER(streams);
static struct timer memory_timer;

bool upload_streams_open(void)
{
	return !TAILQ_EMPTY(&streams) || upload_objects_open();
}

static bool holds_slow_chunk(const struct upload_stream *s, int64_t now_ms)
{
	return s->idle && s->fill.count > 0 && s->inflight.failed == 0 &&
	       now_ms - s->chunk_started_ms >= SLOW_MS;
}

void upload_memory_cut(struct upload_stream *s)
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
	s->resume_ms = now + ms - random() % (ms / 2 + 1);
	if (ms > 0 ||
	    s->fill.len >= PAUSE_BYTES) /* or constant cuts would hide a slow source */
		s->chunk_started_ms = now;
	upload_inflight_release(&s->inflight);
	if (chunk_fill_cut(&s->fill, &closed))
		upload_stream_launch(s, &closed);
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
			upload_memory_cut(s);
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
		upload_memory_cut(fullest);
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

int await_upload_memory_block(struct upload_stream *s, uint64_t rest)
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

/* Would the caller's streams take a quarter of the budget with one block each? */
static bool has_many_streams(uint64_t caller, const struct buf_pool *pool)
{
	const struct upload_stream *s;
	size_t count = 0;

	TAILQ_FOREACH(s, &streams, link)
		count += s->caller == caller;
	return count * BUF_BLOCK >= buf_budget(pool) / 4;
}

void upload_memory_add(struct upload_stream *s)
{
	if (TAILQ_EMPTY(&streams)) {
		timer_init(&memory_timer, s->worker->loop, on_memory_timer, s->worker);
		timer_start(&memory_timer, MEMORY_CHECK_MS);
	}
	s->caller = task_caller()->id;
	s->one_of_many = has_many_streams(s->caller, s->worker->bufs);
	TAILQ_INSERT_TAIL(&streams, s, link);
}

void upload_memory_remove(struct upload_stream *s)
{
	TAILQ_REMOVE(&streams, s, link);
	if (TAILQ_EMPTY(&streams))
		timer_fini(&memory_timer);
}
