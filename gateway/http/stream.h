/*
 * One exchange, request and answer, as the request's task sees it, whatever carries it.
 *
 * HTTP/1 (conn_io.c) implements it with a connection, HTTP/2 (http2_stream.c) with a stream.
 * The protocol side embeds a struct http_stream and calls http_service.on_request once per
 * request. The service spawns a task that works the stream and calls ops->done() as its last
 * act; until then the stream stays valid, also when the client is gone: then task_cancel() was
 * called and every operation returns ERR_PEER_GONE.
 *
 * Operations called await_… are for the stream's own task only, one at a time.
 */
#pragma once

#include <stdint.h>
#include <sys/uio.h>

#include "gateway/http/head.h"
#include "proto/async/page_cache.h"
#include "proto/async/task.h"
#include "proto/base/arena.h"

struct http_stream;

#define SEND_PARTS 16

struct reply_field {
	const char *name;
	const char *value;
};

/* Which caches may store a response. */
enum http_caching {
	CACHING_NONE,
	CACHING_PRIVATE,   /* the client's own, which must revalidate it before each use */
	CACHING_IMMUTABLE, /* all: it is the same for every caller, and never changes */
};

/* The head of an answer. */
struct reply_head {
	int status;
	/* Of the body; for HEAD that of the GET; ignored with 204 and 304. −1: a write
	 * without bytes will end it (chunked in HTTP/1.1). −2: HEAD, and GET would get that. */
	int64_t length;
	const struct reply_field *fields;
	unsigned count;
	/* Why, behind the status' usual words: HTTP/1 says it on its first line. NULL: nothing.
	 */
	const char *why;
	enum http_caching caching;
};

struct http_stream_ops {
	/*
	 * Read body bytes into data: > 0 bytes, 0 at the end of the body, or an error:
	 * ERR_PEER_GONE, -ETIMEDOUT (no progress), ERR_SYNTAX (broken chunk framing),
	 * -ECANCELED. Takes what is there without waiting; waits when nothing is. The first
	 * call sends 100 Continue if the client waits for it.
	 */
	int64_t (*await_read)(struct http_stream *s, void *data, size_t capacity);
	/* Wait until await_read() would not: 1 bytes, 0 end of the body, or its errors. */
	int (*await_ready)(struct http_stream *s);
	/*
	 * Send the head (once, before any byte) together with the first bytes. Returns 0 when
	 * the transport has taken all bytes: the memory is the caller's again. -ETIMEDOUT,
	 * ERR_PEER_GONE, -ECANCELED. At most SEND_PARTS parts. The head is given each time.
	 */
	int (*await_write)(struct http_stream *s, const struct reply_head *head,
			   const struct iovec *iov, int count);
	/*
	 * Called from the loop while the task waits in await_write(), to release the memory of
	 * that write's last part. Up to `capacity` of its unsent bytes move to `copy`, and are
	 * sent from there. Returns the number of bytes beyond those, with which the next write
	 * must begin. In a response of unknown length, the whole part must fit.
	 */
	size_t (*detach_write)(struct http_stream *s, void *copy, size_t capacity);
	/*
	 * Send what next(arg, bytes sent so far) says, until it has no more: the number of
	 * bytes, or errors as above. For streams with sends_files, after the first
	 * await_write() of an answer with a known length.
	 */
	int64_t (*await_send_file)(struct http_stream *s, file_range_fn *next, void *arg);
	/* After the answer: read and discard the rest of a small body. */
	void (*await_end)(struct http_stream *s);
	/* The answer cannot be completed: drop the connection (HTTP/2: reset the stream). */
	void (*cut)(struct http_stream *s);
	/* The task is done with the stream and must not touch it again. */
	void (*done)(struct http_stream *s);
};

struct http_stream {
	const struct http_stream_ops *ops;
	struct task
		*task; /* set by the service in on_request; cancelled when the client goes */
	const char *remote; /* "ADDR:PORT" of the client */
	bool secure;	    /* over TLS */
	bool exposed;	    /* without TLS, and from another machine */
	bool sends_files;   /* await_send_file() is possible */
	bool read_nowait; /* set by the task: await_read() returns -EAGAIN instead of waiting */
	/* clock_now_ms() until which reads may wait, set by the task; 0: no such limit */
	int64_t read_until_ms;
	int64_t bytes_in;  /* body bytes read so far */
	int64_t bytes_out; /* bytes of head and body sent so far */
};

/* The service that handles the requests; called on the loop's stack. */
struct http_service {
	/*
	 * A request's head is there. Takes over the arena (which holds the head) and sets
	 * s->task. False: no task could be had; the caller answers 503 and frees the arena.
	 */
	bool (*on_request)(void *arg, struct http_stream *s, struct arena *a,
			   const struct http_head *head);
	void *arg;
};
