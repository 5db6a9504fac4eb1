/*
 * Limits how many expensive requests of one kind a worker runs at once, in total and for each
 * caller (proto/async/task.h).
 */
#pragma once

#include "gateway/request/request.h"

#define API_SLOTS_MAX 8

struct api_slots {
	const char *what; /* plural, for the error message */
	unsigned total, per_caller;
	int64_t wait_ms;
	uint64_t caller[API_SLOTS_MAX]; /* 0: free */
};

/* Waits for a slot, which the request holds until it ends. Returns 0, or the status 503. */
int await_api_slot(struct request *rq, struct api_slots *slots) MUST_CHECK;
