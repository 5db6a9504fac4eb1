/*
 * Feeds the input in two parts to a connection of proto/wire/stream.h. Complete messages within
 * the limits are delivered, and anything else closes the connection.
 */
#include <stdint.h>
#include <sys/socket.h>
#include <unistd.h>

#include "proto/wire/frame.h"
#include "proto/wire/stream.h"

#define PAYLOAD_MAX 1000

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

struct end {
	struct wire_stream *stream;
	size_t delivered;
};

static void on_message(void *arg, struct zmsg *msg)
{
	struct end *e = arg;
	struct arena *a = arena_new();
	struct wire_request request;

	if (msg->head_len == 0 || msg->head_len > STREAM_HEAD_MAX || msg->parts > 1 ||
	    (msg->parts == 1 && msg->part[0]->len > PAYLOAD_MAX))
		__builtin_trap();
	e->delivered += STREAM_LEAD + msg->head_len;
	if (msg->parts == 1) {
		e->delivered += msg->part[0]->len;
		buf_unref(msg->part[0]);
	}
	(void)!frame_decode_request(a, msg->head, msg->head_len, &request);
	arena_free(a);
}

static void on_up(void *arg)
{
	(void)arg;
}

static void on_end(void *arg, int why)
{
	struct end *e = arg;

	(void)why;
	wire_stream_close(e->stream);
	e->stream = NULL;
}

static void feed(struct loop *l, int fd, const uint8_t *data, size_t size)
{
	/* An ended connection accepts no more data. */
	if (size > 0 && send(fd, data, size, MSG_NOSIGNAL) < 0)
		return;
	loop_turn(l, 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const struct wire_stream_handler handler = {on_message, on_up, on_end};
	struct wire_stream_options o = {.payload_max = PAYLOAD_MAX};
	struct end e = {.delivered = 0};
	static struct buf_pool *pool;
	static struct loop *l;
	size_t first = size > 0 ? data[0] % size : 0;
	int fds[2];

	if (l == NULL) {
		l = loop_new();
		pool = buf_pool_new(l, 1 << 20);
	}
	if (size > 50000 || socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds) < 0)
		return 0;
	e.stream = wire_stream_new(l, pool, fds[0], &o, &handler, &e);
	loop_turn(l, 0);
	feed(l, fds[1], data, first);
	feed(l, fds[1], data + first, size - first);
	close(fds[1]);
	for (int n = 0; e.stream != NULL; n++) {
		if (n > 100)
			__builtin_trap();
		loop_turn(l, 100);
	}
	if (e.delivered > size)
		__builtin_trap();
	return 0;
}
