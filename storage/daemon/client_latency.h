/*
 * Measures the latency of client PUTs and GETs, so that keepers can throttle copying when it
 * rises. Requests from keepers and other daemons have no request ID and are not counted.
 */
#pragma once

#include <stdint.h>

#define CLIENT_LATENCY_BUCKETS 96 /* buckets; each is a fifth wider than the previous */

struct client_latency {
	uint32_t count[2][CLIENT_LATENCY_BUCKETS]; /* the current and previous ten seconds */
	unsigned now;
	int64_t since_ms;
};

void client_latency_add(struct client_latency *t, int64_t us, int64_t now_ms);
/* Returns the 95th percentile in µs, or 0 if there were too few recent requests. */
uint32_t client_latency_p95(struct client_latency *t, int64_t now_ms);
