/*
 * Measures the latency of client PUTs and GETs, so that keepers can throttle copying when it
 * rises. Requests from keepers and other daemons have no request ID and are not counted.
 */
#pragma once

#include <stdint.h>

#define USER_TIMES_KINDS 96 /* buckets; each is a fifth wider than the previous */

struct user_times {
	uint32_t count[2][USER_TIMES_KINDS]; /* the current and previous ten seconds */
	unsigned now;
	int64_t since_ms;
};

void user_times_add(struct user_times *t, int64_t us, int64_t now_ms);
/* Returns the 95th percentile in µs, or 0 if there were too few recent requests. */
uint32_t user_times_slow(struct user_times *t, int64_t now_ms);
