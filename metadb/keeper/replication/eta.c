/*
 * Estimates the remaining rebalancing time. The rate is derived from the remaining bytes, so
 * that it includes the work of other keepers.
 */
#include "metadb/keeper/replication/eta.h"

#include <string.h>

#define SAMPLE_INTERVAL_MS 60000

static void take_sample(struct eta *r, int64_t now_ms, int64_t bytes)
{
	if (r->samples == ETA_SAMPLES)
		memmove(&r->sample[0], &r->sample[1], --r->samples * sizeof(r->sample[0]));
	r->sample[r->samples].ms = now_ms;
	r->sample[r->samples++].bytes = bytes;
}

int64_t eta_seconds(struct eta *r, int64_t now_ms, int64_t bytes)
{
	int64_t gone, ms;

	if (r->samples > 0 && bytes > r->sample[r->samples - 1].bytes)
		r->samples = 0;
	if (r->samples == 0 || now_ms - r->sample[r->samples - 1].ms >= SAMPLE_INTERVAL_MS)
		take_sample(r, now_ms, bytes);
	gone = r->sample[0].bytes - bytes;
	ms = now_ms - r->sample[0].ms;
	if (bytes == 0)
		return 0;
	if (gone <= 0 || ms < SAMPLE_INTERVAL_MS)
		return -1;
	return (int64_t)((double)bytes / (double)gone * (double)ms / 1000 + 0.5);
}
