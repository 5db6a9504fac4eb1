/*
 * Throttles repair and rebalancing on each disk, so that client requests take priority.
 *
 * A disk sends and receives at most keeper.move_rate, and takes part in two transfers at a
 * time. While the 95th percentile of its client latency is twice the usual value, the rate is
 * halved every ten seconds; otherwise it grows again. Pure; the caller passes the time.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#define THROTTLE_TRANSFERS 2
#define THROTTLE_MIN_RATE  ((double)(4 << 20)) /* minimum bytes per second */

struct throttle {
	double rate;	    /* bytes per second; 0: the maximum */
	double baseline_us; /* baseline latency: a slowly moving median */
	int64_t changed_ms;
	double next_start_ms; /* when the next transfer may start */
	unsigned transfers;   /* transfers in progress */
};

/* Records the client latency that the daemon reported; 0 if it had too few requests. */
void throttle_observe(struct throttle *p, uint32_t slow_us, double most, int64_t now_ms);
/* True if a transfer may start. */
bool throttle_ready(const struct throttle *p, int64_t now_ms);
void throttle_begin(struct throttle *p, uint64_t bytes, double most, int64_t now_ms);
void throttle_end(struct throttle *p);

/* The throttles of all disks, by node ID. Initialize it with zeros. */
struct throttles {
	struct throttle **throttle;
	uint16_t *node;
	size_t count;
	bool moves_paused;	/* by an operator */
	unsigned other_keepers; /* that hold claims; each gets an equal share of the rates */
};
struct throttle *throttle_of(struct throttles *all, uint16_t node);
void throttles_free(struct throttles *all);
