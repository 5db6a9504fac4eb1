/*
 * Feeds the input in two parts to a connection of proto/wire/stream.h. Complete messages within
 * the limits are delivered, and anything else closes the connection. An encrypted connection
 * delivers nothing, because the input has no valid tag.
 */
#include <stdint.h>
#include <string.h>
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

static void on_up(void *)
{
}

static void on_end(void *arg, int)
{
	struct end *e = arg;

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

static bool find_secret(void *, const struct peer_key *, unsigned char *secret)
{
	memset(secret, 0, STREAM_SECRET);
	return true;
}

static const struct wire_stream_handler handler = {on_message, on_up, on_end};
static struct buf_pool *pool;

/* Performs the client's side of the handshake on `fd`, and leaves the connection open. */
static void shake_hands(struct loop *l, int fd, const struct end *server)
{
	struct stream_side side = {.key.set = true};
	struct wire_stream_options o = {.side = &side};
	struct end client = {.delivered = 0};

	client.stream = wire_stream_new(l, pool, dup(fd), &o, &handler, &client);
	while (!wire_stream_up(server->stream))
		loop_turn(l, 100);
	wire_stream_close(client.stream);
}

static void run(struct loop *l, const uint8_t *data, size_t size, bool encrypted)
{
	static const struct stream_authenticator authenticator = {find_secret, NULL};
	struct stream_side side = {.authenticator = &authenticator};
	struct wire_stream_options o = {.payload_max = PAYLOAD_MAX,
					.side = encrypted ? &side : NULL};
	struct end e = {.delivered = 0};
	size_t first = size > 0 ? data[0] % size : 0;
	int fds[2];

	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds) < 0)
		return;
	e.stream = wire_stream_new(l, pool, fds[0], &o, &handler, &e);
	loop_turn(l, 0);
	if (encrypted)
		shake_hands(l, fds[1], &e);
	feed(l, fds[1], data, first);
	feed(l, fds[1], data + first, size - first);
	close(fds[1]);
	for (int n = 0; e.stream != NULL; n++) {
		if (n > 100)
			__builtin_trap();
		loop_turn(l, 100);
	}
	if (e.delivered > (encrypted ? 0 : size))
		__builtin_trap();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static struct loop *l;
	static unsigned runs;

	if (l == NULL) {
		l = loop_new();
		pool = buf_pool_new(l, 1 << 20);
	}
	if (size > 50000)
		return 0;
	run(l, data, size, false);
	if (runs++ % 64 == 0) /* a handshake is slow */
		run(l, data, size, true);
	return 0;
}
