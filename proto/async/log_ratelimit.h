/*
 * Rate limit for log lines that clients could cause without end: one line in ten seconds, with
 * the number of suppressed ones. Loop thread only.
 *
 *   static struct log_ratelimit limit;
 *   unsigned suppressed;
 *
 *   if (log_ratelimit_allow(&limit, &suppressed))
 *           log_warn("too many of them", "held=%u", suppressed);
 */
#pragma once

#include <stdint.h>

#include "proto/async/loop.h"

#define LOG_RATELIMIT_MS 10000

struct log_ratelimit {
	int64_t next_ms;
	unsigned suppressed;
};

/* True: write the line now; *suppressed were left out since the last one. */
static inline bool log_ratelimit_allow(struct log_ratelimit *p, unsigned *suppressed)
{
	int64_t now = clock_now_ms();

	if (now < p->next_ms) {
		p->suppressed++;
		return false;
	}
	*suppressed = p->suppressed;
	*p = (struct log_ratelimit){.next_ms = now + LOG_RATELIMIT_MS};
	return true;
}
