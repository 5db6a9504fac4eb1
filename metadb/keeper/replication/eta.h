/*
 * How long it takes until all places have moved, by what went in the last ten minutes, whoever
 * copied it. Pure.
 */
#pragma once

#include <stdint.h>

#define REMAINING_SAMPLES 10

struct remaining {
	struct {
		int64_t ms;
		int64_t bytes;	     /* left then */
	} sample[REMAINING_SAMPLES]; /* one a minute, the oldest first */
	unsigned samples;
};

/* So many bytes are left now. In seconds; -1: not known in the first minute, after new moves
 * were planned, or when nothing went. */
int64_t remaining_seconds(struct remaining *r, int64_t now_ms, int64_t bytes);
