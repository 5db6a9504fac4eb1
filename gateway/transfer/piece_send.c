/* A timer releases the piece while the request's task waits in its write. */
#include "gateway/transfer/piece_send.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "gateway/request/reply.h"
#include "gateway/request/worker.h"

/* How long a client may hold a piece while half of the pool is in use. */
constexpr int HOLD_MS = 250;
/* Half of the smallest read, so that even the slowest client has a block read only twice. */
constexpr size_t COPY_MAX = (size_t)WIRE_BLOCK / 2;

struct piece_send {
	struct request *rq;
	struct blob_reader *reader;
	struct store_bytes rest; /* follows the current write; buf is NULL once released */
	void *copy;
	struct timer timer;
};

static void on_slow_client(void *arg)
{
	struct piece_send *s = arg;
	struct http_stream *stream = s->rq->stream;
	const struct buf_pool *pool = s->rq->worker->bufs;
	size_t dropped;

	if (buf_used(pool) < buf_budget(pool) / 2) {
		timer_start(&s->timer, HOLD_MS);
		return;
	}
	s->copy = xmalloc(COPY_MAX);
	dropped = stream->ops->detach_write(stream, s->copy, COPY_MAX);
	s->rq->answer.sent -= (int64_t)dropped;
	if (s->reader != NULL)
		blob_reader_rewind(s->reader, dropped + s->rest.len);
	buf_unref(s->rest.buf);
	s->rest = (struct store_bytes){};
}

static int await_file_piece(struct request *rq, struct blob_reader *r)
{
	int64_t n = await_send_file(rq, blob_reader_file, r);

	if (n < 0)
		return (int)n;
	blob_reader_used(r, (uint64_t)n);
	return 0;
}

int await_piece_send(struct request *rq, struct blob_reader *r, const char *lead,
		     const struct store_bytes *piece)
{
	struct piece_send s = {.rq = rq, .reader = r, .rest = *piece};
	int rc = 0;

	if (piece->buf == NULL)
		return await_file_piece(rq, r);
	timer_init(&s.timer, rq->worker->loop, on_slow_client, &s);
	if (r == NULL || blob_reader_can_rewind(r))
		timer_start(&s.timer, HOLD_MS);
	for (; rc == 0 && s.rest.len > 0; lead = "") {
		/* Chunked encoding announces each write's length, so it must fit in the copy.
		 */
		size_t len = rq->answer.length < 0 ? MIN(s.rest.len, COPY_MAX) : s.rest.len;
		struct iovec parts[2] = {{(void *)(uintptr_t)lead, strlen(lead)},
					 {s.rest.buf->data + s.rest.offset, len}};
		bool has_lead = *lead != '\0';

		s.rest.offset += len;
		s.rest.len -= len;
		rc = await_send_parts(rq, has_lead ? parts : parts + 1, has_lead ? 2 : 1);
	}
	timer_fini(&s.timer);
	buf_unref(s.rest.buf);
	free(s.copy);
	return rc;
}
