/*
 * A fixed table in memory. A restart or a collision only delays a decision: an entry keeps its
 * slot until it is cleared or expires.
 */
#include "metadb/keeper/bucket/doubt.h"

#include <sys/param.h>

#include "proto/async/loop.h"

constexpr int SLOTS = 65521;
constexpr int EXPIRY_MS = 1800000; /* several times the longest delay between two attempts */
constexpr int RETRY_MAX_MS = 3600000;

static struct doubt {
	int64_t id; /* 0: the slot is free */
	int64_t since_ms;
} doubts[SLOTS];

bool doubt_repeated(int64_t id)
{
	struct doubt *d = &doubts[(uint64_t)id % SLOTS];
	int64_t now = clock_now_ms();

	if (d->id == 0 || now - d->since_ms > EXPIRY_MS)
		*d = (struct doubt){id, now};
	return d->id == id && now - d->since_ms >= DOUBT_MS;
}

void doubt_clear(int64_t id)
{
	struct doubt *d = &doubts[(uint64_t)id % SLOTS];

	if (d->id == id)
		d->id = 0;
}

int64_t doubt_retry_ms(int64_t lost_for_ms)
{
	return MIN(MAX(lost_for_ms, DOUBT_MS), RETRY_MAX_MS);
}
