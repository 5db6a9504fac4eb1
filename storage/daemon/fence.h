/*
 * A fence that keeps the result of a LIST valid.
 *
 * Keepers delete replicas on other disks based on listings, so no write or deletion that was
 * decided before a listing may take effect after it. A LIST therefore waits for two conditions:
 *
 *   - Earlier writes to its partitions have ended, such as a PUT that is still being hashed
 *     or a DEL whose batch is not durable yet.
 *   - Its epoch is stored on the disk, so that requests with an older epoch are rejected
 *     from then on, even after a restart.
 *
 * Pure: no I/O and no clock. Loop thread only.
 */
#pragma once

#include <stdint.h>
#include <sys/queue.h>

/* A PUT or DEL in flight, embedded in its owner; zeroed is none. */
struct fence_write {
	uint64_t number; /* in order of arrival; 0: not in flight */
	unsigned first, last;
	TAILQ_ENTRY(fence_write) link;
};

/* A waiting LIST, embedded in its owner. */
struct fence_list {
	uint64_t number; /* of the newest write before it */
	unsigned first, last;
	int64_t epoch;
	void (*done)(struct fence_list *l, int rc);
	TAILQ_ENTRY(fence_list) link;
};

struct fence {
	uint64_t number;
	int64_t stored; /* epoch on the disk */
	TAILQ_HEAD(, fence_write) writes;
	TAILQ_HEAD(, fence_list) lists;
};

void fence_init(struct fence *f, int64_t stored);
/* Registers an accepted write to partitions `first` to `last`. */
void fence_write_begin(struct fence *f, struct fence_write *w, unsigned first, unsigned last);
/* Ends a write, whatever its result. Has no effect if the write never began. */
void fence_write_end(struct fence *f, struct fence_write *w);
/*
 * Calls done(l, 0), possibly immediately, when partitions `first` to `last` may be listed.
 * Calls done(l, rc) if the epoch could not be stored.
 */
void fence_list_wait(struct fence *f, struct fence_list *l, unsigned first, unsigned last,
		     int64_t epoch, void (*done)(struct fence_list *l, int rc));
/* Reports that the epoch was stored on the disk, or that storing it failed (rc < 0). */
void fence_stored(struct fence *f, int64_t epoch, int rc);
