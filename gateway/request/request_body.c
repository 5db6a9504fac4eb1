/*
 * Request bodies for handlers. Errors are remembered in rq->fault, so that reply_failure() can
 * tell the client's errors from ours.
 */
#include <stdlib.h>

#include "gateway/request/request.h"
#include "gateway/request/worker.h"
#include "proto/async/task.h"

/* How long a body waits for room in the buffer budget. */
constexpr int ROOM_MS = 10000;

/* Pulls need the same memory, so the bodies of one caller get at most a quarter of it. */
constexpr int CALLER_SHARES = 4;
constexpr int SHARE_MS = 60000;

constexpr int SLOW_BODY_US = 1000000;

int64_t request_body_length(const struct request *rq)
{
	if (rq->head->chunked)
		return -1;
	return rq->head->content_length > 0 ? rq->head->content_length : 0;
}

int64_t await_body_read(struct request *rq, void *data, size_t capacity)
{
	int64_t n = rq->stream->ops->await_read(rq->stream, data, capacity);

	if (n < 0 && n != -EAGAIN)
		rq->fault = (int)n;
	return n;
}

int await_body_ready(struct request *rq)
{
	int rc = rq->stream->ops->await_ready(rq->stream);

	if (rc < 0)
		rq->fault = rc;
	return rc;
}

/* The memory of one body. */
struct room {
	struct buf_pool *pool;
	size_t bytes;
	char *data; /* NULL: the bytes are not reserved */
	uint64_t caller;
	struct waiter admitted;
	TAILQ_ENTRY(room) link;
};

/* The bodies of all running requests, including those that wait, in order of arrival. */
static TAILQ_HEAD(, room) rooms = TAILQ_HEAD_INITIALIZER(rooms);

/* Admits the caller's first body, and further ones while they fit into its share. */
static void admit(struct buf_pool *pool, uint64_t caller)
{
	size_t used = 0;
	struct room *r;

	TAILQ_FOREACH(r, &rooms, link) {
		if (r->caller != caller)
			continue;
		if (used > 0 && used + r->bytes > buf_budget(pool) / CALLER_SHARES)
			return;
		used += r->bytes;
		if (!r->admitted.done)
			waiter_done(&r->admitted, 0);
	}
}

static void room_release(void *arg)
{
	struct room *r = arg;

	if (r->data != NULL)
		buf_unreserve(r->pool, r->bytes);
	free(r->data);
	TAILQ_REMOVE(&rooms, r, link);
	admit(r->pool, r->caller);
}

static int await_room(struct request *rq, struct room *r)
{
	int rc;

	waiter_init(&r->admitted);
	TAILQ_INSERT_TAIL(&rooms, r, link);
	arena_defer(rq->arena, room_release, r);
	admit(r->pool, r->caller);
	rc = task_wait(&r->admitted, "the caller's share of memory", SHARE_MS);
	if (rc == 0)
		rc = await_reserve(r->pool, r->bytes, ROOM_MS);
	if (rc == 0)
		r->data = xmalloc(r->bytes + 1);
	return rc;
}

static int await_fill(struct request *rq, char *data, size_t max, size_t *len)
{
	char beyond;
	int64_t n;

	*len = 0;
	while (*len < max) {
		n = await_body_read(rq, data + *len, max - *len);
		if (n <= 0)
			return (int)n;
		*len += (size_t)n;
	}
	/* Full: only a chunked body can have more. */
	n = await_body_read(rq, &beyond, 1);
	if (n > 0)
		rq->fault = ERR_LIMIT;
	return n > 0 ? ERR_LIMIT : (int)n;
}

int await_body_all(struct request *rq, size_t max, struct slice *out)
{
	int64_t length = request_body_length(rq), began = clock_now_us();
	struct room *r;
	int rc;

	*out = (struct slice){"", 0};
	if (length > (int64_t)max) {
		rq->fault = ERR_LIMIT;
		return ERR_LIMIT;
	}
	if (rq->body.len > 0)
		*out = rq->body;
	if (length == 0 || rq->body.len > 0)
		return 0;
	r = arena_alloc(rq->arena, sizeof(*r));
	r->pool = rq->worker->bufs;
	r->bytes = length > 0 ? (size_t)length : max;
	r->caller = task_caller()->id;
	rc = await_room(rq, r);
	if (rc < 0)
		return rc;
	rc = await_fill(rq, r->data, r->bytes, &out->len);
	r->data[out->len] = '\0';
	out->data = r->data;
	if (rc == 0)
		rq->body = *out;
	rq->slow_body = clock_now_us() - began > SLOW_BODY_US;
	return rc;
}

int await_body_authorize(struct request *rq)
{
	return rq->slow_body ? rq->await_authorize(rq) : 0;
}
