/*
 * A timeout that counts only the time in which this process was running.
 *
 * A process that was stalled (a throttled container, a long computation, SIGSTOP) has not read
 * the responses that arrived meanwhile, and gets the chance to do so before the timeout
 * expires. The timeout always expires after four times its duration. Loop thread only.
 */
#pragma once

#include "proto/async/loop.h"

struct pg_timeout {
	struct timer timer;
	void (*fn)(void *arg);
	void *arg;
	int64_t left_ms;
	int64_t step_ms; /* length of the running step */
	int64_t due_ms;	 /* its end */
	int64_t last_ms; /* the hard deadline */
};

void pg_timeout_init(struct pg_timeout *p, struct loop *l, void (*fn)(void *arg), void *arg);
void pg_timeout_start(struct pg_timeout *p, int64_t ms);
void pg_timeout_stop(struct pg_timeout *p);
void pg_timeout_fini(struct pg_timeout *p);
