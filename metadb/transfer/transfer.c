/* The rate limit and the error descriptions of transfers. */
#include "metadb/transfer/transfer.h"

#include <stdarg.h>
#include <stdio.h>

#include "proto/async/task.h"

constexpr int STEPS_PER_SECOND = 256;
constexpr int BURST_US = 100000; /* unused time that a transfer may make up for */

size_t transfer_step(const struct transfer *t)
{
	return t->rate == 0 ? SIZE_MAX : (size_t)(t->rate / STEPS_PER_SECOND) + 1;
}

int await_transfer_throttle(struct transfer *t, size_t bytes)
{
	int64_t now_us = clock_now_ms() * 1000, wait_ms;

	if (t->rate == 0)
		return 0;
	if (t->throttled_until_us < now_us - BURST_US)
		t->throttled_until_us = now_us - BURST_US;
	t->throttled_until_us += (int64_t)bytes * 1000000 / t->rate;
	wait_ms = (t->throttled_until_us - now_us) / 1000;
	return wait_ms > 0 ? await_sleep(wait_ms) : 0;
}

int transfer_error(struct bucket_error *error, int rc, const char *format, ...)
{
	va_list args;

	if (error == NULL)
		return rc;
	*error = (struct bucket_error){};
	va_start(args, format);
	vsnprintf(error->reason, sizeof(error->reason), format, args);
	va_end(args);
	return rc;
}
