/*
 * Messages over one TCP connection, without ZeroMQ: for answers with many bytes.
 *
 *   | length of the header: u32 | of the payload: u32 | header | payload |   little-endian
 *
 * The kernel sends payload out of files, and received bytes are copied once. Between processes
 * with keys the connection speaks TLS (stream_tls.h). Loop thread only.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/queue.h>

#include "proto/async/buf.h"
#include "proto/async/loop.h"
#include "proto/async/zsock.h"
#include "proto/wire/stream_tls.h"

#define STREAM_LEAD	((size_t)8) /* both lengths */
#define STREAM_HEAD_MAX ((size_t)4096)

struct wire_stream;

struct wire_stream_handler {
	/* As in struct zsock_handler: the callee takes over the parts, of which there is one
	 * at most; head lives during the call. */
	void (*on_message)(void *arg, struct zmsg *msg);
	/* It is connected. */
	void (*on_up)(void *arg);
	/* It has ended, or never came up: close it. Nothing follows. */
	void (*on_end)(void *arg, int why);
};

struct wire_stream_options {
	size_t payload_max; /* of what the other side sends; more ends the connection */
	/* With whom to speak TLS; the secret belongs to this process's key if there is no door.
	 * NULL: with nobody. It is copied. */
	const struct stream_side *side;
};

/* A message on its way out, embedded in its owner. */
struct wire_stream_out {
	/* Payload: in memory, or if `bytes` is NULL in a file, which TLS cannot do. */
	const void *bytes;
	int fd;
	uint64_t offset;
	size_t len;
	/* It was sent, or never will be. May run before wire_stream_send() returns. */
	void (*done)(struct wire_stream_out *o);
	/* The rest is private to stream.c. */
	unsigned char *lead; /* both lengths, and the header */
	size_t lead_len, sent;
	TAILQ_ENTRY(wire_stream_out) link;
};

/* Takes over a socket that does not block, and is connected or about to be. */
struct wire_stream *wire_stream_new(struct loop *l, struct buf_pool *pool, int fd,
				    const struct wire_stream_options *o,
				    const struct wire_stream_handler *h, void *arg);
/* Also from its own callbacks. Messages that were not sent are done then. */
void wire_stream_close(struct wire_stream *s);

bool wire_stream_up(const struct wire_stream *s);
/* Messages leave in the order in which they were sent. */
void wire_stream_send(struct wire_stream *s, const void *head, size_t head_len,
		      struct wire_stream_out *o);
/* Stop and resume reading (back-pressure). */
void wire_stream_pause(struct wire_stream *s, bool paused);
