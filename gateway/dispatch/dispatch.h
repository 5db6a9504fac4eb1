/*
 * The life of a request, from left to right in one task:
 *
 *   head → route → mode and rate limits → names → authorization → parameters → handler
 *   → answer sent → access line
 */
#pragma once

#include "gateway/http/head.h"
#include "gateway/http/stream.h"
#include "gateway/request/route.h"
#include "proto/base/arena.h"

/* Routes for a GET outside the APIs that route_table does not match; in route_table.c. */
extern const struct route route_fallback[];

/* Start a request's task: the callback of struct http_service; `worker` is the struct worker.
 * False: there are too many requests already. */
bool dispatch_request(void *worker, struct http_stream *s, struct arena *a,
		      const struct http_head *head);
/* Prepares the response to one request of gateway/dispatch/dry_run_sequence.c, without sending
 * it. */
void await_dispatch_step(struct request *rq);

/* Waits for one of the worker's few sandboxes, and begins it. Returns 0, or the status of an
 * error response. */
int await_dry_run_begin(struct request *rq) MUST_CHECK;

/* Responds with the effect that an authorized request would have. */
int await_dispatch_effect(struct request *rq);
