/*
 * Messages over a plain TCP connection, without ZeroMQ, for large replies.
 *
 *     | header length: u32 | payload length: u32 | header | payload |     little-endian
 *
 * The kernel sends payloads directly from files, and received data is copied once. Processes
 * with cluster keys encrypt the header and the payload, and append a tag (stream_tls.h). Loop
 * thread only.
 */
#pragma once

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
	/*
	 * As in struct zsock_handler: the callee takes ownership of the parts (at most one),
	 * and the head is valid only during the call.
	 */
	void (*on_message)(void *arg, struct zmsg *msg);
	/* The connection is established. */
	void (*on_up)(void *arg);
	/* The connection has ended or failed. Close the stream; no callbacks follow. */
	void (*on_end)(void *arg, int why);
};

struct wire_stream_options {
	size_t payload_max; /* a larger incoming payload closes the connection */
	/*
	 * TLS parameters, which are copied, or NULL for no TLS. On a client, the secret belongs
	 * to this process's key.
	 */
	const struct stream_side *side;
};

/* An outgoing message, embedded in its owner. */
struct wire_stream_out {
	/* The payload, if `len` is not 0. It should be in the page cache. */
	int fd;
	uint64_t offset;
	size_t len;
	/* If set, the payload is here instead of in the file. Encrypted streams only. */
	const unsigned char *data;
	/*
	 * Called when the message is sent or dropped, possibly before wire_stream_send()
	 * returns.
	 */
	void (*done)(struct wire_stream_out *o);
	/* The rest is private to stream.c. */
	unsigned char *lead; /* both lengths, and the header */
	size_t lead_len;
	size_t sent; /* on an encrypted stream: including the current slice */
	TAILQ_ENTRY(wire_stream_out) link;
};

/* Takes ownership of a non-blocking socket that is connected or connecting. */
struct wire_stream *wire_stream_new(struct loop *l, struct buf_pool *pool, int fd,
				    const struct wire_stream_options *o,
				    const struct wire_stream_handler *h, void *arg);
/* May be called from the stream's own callbacks. Calls done() for unsent messages. */
void wire_stream_close(struct wire_stream *s);

bool wire_stream_up(const struct wire_stream *s);
/* Queues a message. Messages are sent in order. */
void wire_stream_send(struct wire_stream *s, const void *head, size_t head_len,
		      struct wire_stream_out *o);
/* Stop and resume reading (back-pressure). */
void wire_stream_pause(struct wire_stream *s, bool paused);
