/* A logarithmic histogram of client latency, kept for two alternating periods. */
#include "storage/daemon/client_latency.h"

#include <math.h>
#include <string.h>

constexpr int PERIOD_MS = 10000;
constexpr int SAMPLES_MIN = 20;
/* Buckets per doubling of the latency. */
constexpr int PER_DOUBLING = 4;

static void rotate_periods(struct client_latency *t, int64_t now_ms)
{
	if (now_ms - t->since_ms < PERIOD_MS)
		return;
	if (now_ms - t->since_ms >= 2 * PERIOD_MS)
		memset(t->count, 0, sizeof(t->count));
	t->now = 1 - t->now;
	memset(t->count[t->now], 0, sizeof(t->count[0]));
	t->since_ms = now_ms;
}

void client_latency_add(struct client_latency *t, int64_t us, int64_t now_ms)
{
	int kind = us < 1 ? 0 : (int)(log2((double)us) * PER_DOUBLING);

	rotate_periods(t, now_ms);
	t->count[t->now][kind < CLIENT_LATENCY_BUCKETS ? kind : CLIENT_LATENCY_BUCKETS - 1]++;
}

uint32_t client_latency_p95(struct client_latency *t, int64_t now_ms)
{
	uint64_t all = 0, longer = 0;
	int kind = CLIENT_LATENCY_BUCKETS;

	rotate_periods(t, now_ms);
	for (int i = 0; i < CLIENT_LATENCY_BUCKETS; i++)
		all += t->count[0][i] + t->count[1][i];
	if (all < SAMPLES_MIN)
		return 0;
	while (longer * 20 < all) {
		kind--;
		longer += t->count[0][kind] + t->count[1][kind];
	}
	return (uint32_t)exp2((double)kind / PER_DOUBLING);
}
