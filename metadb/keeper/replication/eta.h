/* Estimates the remaining rebalancing time from the progress in the last ten minutes. Pure. */
#pragma once

#include <stdint.h>

#define ETA_SAMPLES 10

struct eta {
	struct {
		int64_t ms;
		int64_t bytes; /* remaining at that time */
	} sample[ETA_SAMPLES]; /* one per minute, oldest first */
	unsigned samples;
};

/*
 * Records the remaining bytes and returns the estimate in seconds. Returns -1 during the first
 * minute, after new moves were planned, or if there was no progress.
 */
int64_t eta_seconds(struct eta *r, int64_t now_ms, int64_t bytes);
