/*
 * Reservations of memory for chunks that are about to arrive. Each has a ticket.
 *
 * A reservation is for a whole chunk or not granted, first come, first served. So two clients
 * with half a chunk each can never wait for each other. A reservation lasts until its chunk has
 * arrived, and storage.reservation_timeout at most, because its client may have died. Loop
 * thread only.
 */
#pragma once

#include "proto/async/buf.h"

struct reservations;

/* Embedded in its owner while the request waits. */
struct reservation_wait {
	struct buf_claim claim;
	struct reservations *reservations;
	int64_t deadline_ms;
	void (*done)(void *arg, int rc, uint64_t ticket);
	void *arg;
};

struct reservations *reservations_new(struct loop *l, struct buf_pool *pool);
/* Unused reservations are released. No request may be waiting. */
void reservations_free(struct reservations *r);

/*
 * done is called once, never inside: with 0 and a ticket (never 0) when `len` bytes are
 * reserved, or with -ETIMEDOUT when its turn came after the deadline (on the clock of
 * clock_now_ms()).
 */
void reservation_request(struct reservations *r, struct reservation_wait *w, uint32_t len,
			 int64_t deadline_ms, void (*done)(void *arg, int rc, uint64_t ticket),
			 void *arg);

/*
 * The chunk has arrived, and its buffers are charged themselves, or it will not come. An
 * unknown ticket is ignored: it has expired.
 */
void reservation_release(struct reservations *r, uint64_t ticket);

/* Release expired reservations. Called by a timer, and by tests. */
void reservations_expire(struct reservations *r, int64_t now_ms);
size_t reservations_count(const struct reservations *r);
