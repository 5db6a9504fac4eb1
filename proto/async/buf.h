/*
 * Payload buffers: reference-counted blocks that share one memory budget for each process.
 *
 * A buf has at most BUF_BLOCK bytes; longer data is a list of bufs. Any thread may take and
 * drop references (ZeroMQ frees sent frames on its own threads); everything else belongs to the
 * loop's thread. Each live block counts with its full size, and so do bytes reserved for frames
 * that have not arrived yet. When the budget is used up, buf_get() returns NULL and await_buf()
 * waits in a fair queue.
 */
#pragma once

#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/async/buf/buf_slots.h"
#include "proto/async/loop.h"
#include "proto/async/mailbox.h"
#include "proto/async/task.h"
#include "proto/base/err.h"

#define BUF_BLOCK ((size_t)256 * 1024)

struct buf_pool;

struct buf {
	unsigned char *data;
	size_t len;	 /* bytes that hold something */
	size_t capacity; /* bytes that may */
	/* the rest is private to buf.c */
	atomic_uint refs;
	size_t charge;
	bool in_slot;
	struct buf_pool *pool;
	void (*release)(void *hint);
	void *hint;
	struct mailbox_message message;
};

struct buf_pool *buf_pool_new(struct loop *l, size_t budget);
/* All bufs must have been freed. */
void buf_pool_free(struct buf_pool *p);

/* A block of at least `capacity` ≤ BUF_BLOCK bytes, len 0; NULL when the budget is used up. */
struct buf *buf_get(struct buf_pool *p, size_t capacity);
/* The same, sleeping until there is room: 0, -ETIMEDOUT, -ECANCELED. First come, first served.
 */
int await_buf(struct buf_pool *p, size_t capacity, int64_t timeout_ms,
	      struct buf **out) MUST_CHECK;

/* The same for a caller that has reserved the bytes, and gives them back when it has the block.
 */
struct buf *buf_get_reserved(struct buf_pool *p, size_t capacity);

/*
 * A buf of `capacity` ≤ BUF_SLOT bytes that suits direct I/O, with len 0. Returns NULL
 * if memory is scarce, so the caller needs a way to do without it.
 */
struct buf *buf_get_aligned(struct buf_pool *p, size_t capacity);

/*
 * Wrap bytes that another library owns, without a copy; release(hint) runs, on any thread, when
 * the last reference is dropped. This may exceed the budget: received bytes are bounded by what
 * was reserved or requested before.
 */
struct buf *buf_wrap(struct buf_pool *p, void *data, size_t len, void (*release)(void *),
		     void *hint);

struct buf *buf_ref(struct buf *b);
void buf_unref(struct buf *b); /* any thread; NULL is fine */

/*
 * Reserve memory for bytes that are not bufs yet (requested frames, the body of a manifest):
 * true if they are charged to the budget now. The caller gives back the same amount with
 * buf_unreserve().
 */
bool buf_reserve(struct buf_pool *p, size_t bytes);
int await_reserve(struct buf_pool *p, size_t bytes, int64_t timeout_ms) MUST_CHECK;
void buf_unreserve(struct buf_pool *p, size_t bytes);

/* Waiting for memory without a task: fn runs once, on the loop, when it is this claim's turn
 * and `bytes` are free. They are reserved then, and the owner gives them back. */
struct buf_claim {
	void (*fn)(void *arg);
	void *arg;
	size_t bytes;
	bool queued;
	TAILQ_ENTRY(buf_claim) link;
};
void buf_claim_queue(struct buf_pool *p, struct buf_claim *c, size_t bytes, void (*fn)(void *),
		     void *arg);
void buf_claim_cancel(struct buf_pool *p, struct buf_claim *c);

size_t buf_used(const struct buf_pool *p);
size_t buf_budget(const struct buf_pool *p);
/* Somebody waits for memory: a good moment to end a chunk early. */
bool buf_contended(const struct buf_pool *p);
