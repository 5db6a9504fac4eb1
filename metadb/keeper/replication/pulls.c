/* Each order waits until both disks may take part in one more copy: throttle.h. */
#include "metadb/keeper/replication/pulls.h"

#include <stdlib.h>

#include "proto/async/failpoint.h"
#include "proto/async/task.h"
#include "proto/base/log.h"
#include "proto/base/metrics.h"
#include "proto/settings/settings.h"
#include "storage/client/admin.h"

#define PULL_MS 60000
/* The last copies have so much more time; the lease of their partitions has not ended then. */
#define LAST_MS 10000
/* Of one order; a chunk may have as many. */
#define ORDER_BYTES WIRE_CHUNK_MAX

static int by_way(const void *left, const void *right)
{
	const struct pull *a = left, *b = right;

	if (a->node != b->node)
		return a->node < b->node ? -1 : 1;
	return a->source < b->source ? -1 : a->source > b->source;
}

/* Those that are ordered together: from one node to another. */
static unsigned take_order(const struct pull *pull, size_t count,
			   struct wire_pair chunk[STORE_PULLS_MAX], uint64_t *bytes)
{
	unsigned n = 0;

	*bytes = 0;
	while (n < count && n < STORE_PULLS_MAX && by_way(&pull[n], pull) == 0 &&
	       (n == 0 || *bytes + pull[n].pair.len <= ORDER_BYTES)) {
		*bytes += pull[n].pair.len;
		chunk[n] = pull[n].pair;
		n++;
	}
	return n;
}

/* 1: both disks may take part in one more copy; 0: not in time. */
static int await_turn_of(struct paces *paces, const struct pull *p, int64_t end_ms)
{
	for (;;) {
		int64_t now = clock_now_ms();
		int64_t to = pace_wait(pace_of(paces, p->node), now);
		int64_t from = pace_wait(pace_of(paces, p->source), now);
		int rc;

		if (now >= (p->last ? end_ms + LAST_MS : end_ms))
			return 0;
		if (p->last || (to == 0 && from == 0))
			return 1;
		rc = await_sleep(to > from ? to : from);
		if (rc < 0)
			return rc;
	}
}

/* How many were made, or -ECANCELED. *failed: the code of one that was not. */
static int await_order(struct store_client *store, struct paces *paces, const struct pull *p,
		       const struct wire_pair *chunk, unsigned count, uint64_t bytes,
		       int *failed)
{
	struct pace *to = pace_of(paces, p->node), *from = pace_of(paces, p->source);
	double most = (double)settings()->keeper_move_rate;
	int each[STORE_PULLS_MAX];
	int made = 0;
	int rc;

	pace_begin(to, bytes, most, clock_now_ms());
	pace_begin(from, bytes, most, clock_now_ms());
	await_failpoint(FP_PULL_ORDER);
	rc = await_store_pulls(store, p->node, p->source, chunk, count, PULL_MS, each);
	pace_end(to);
	pace_end(from);
	if (rc < 0)
		return rc;
	for (unsigned i = 0; i < count; i++) {
		metric_inc(each[i] == 0 ? M_KEEPER_PULLED : M_KEEPER_PULL_FAILED);
		metric_add(M_KEEPER_PULLED_BYTES, each[i] == 0 ? chunk[i].len : 0);
		made += each[i] == 0;
		if (each[i] == 0)
			continue;
		log_warn("cannot repair a missing replica",
			 "node=%u from=%u partition=%u gen=%llu err=\"%s\"", p->node, p->source,
			 partition_of(chunk[i].digest), (unsigned long long)chunk[i].gen,
			 err_text(each[i]));
		*failed = each[i];
	}
	return made;
}

int await_pulls(struct store_client *store, struct paces *paces, struct pull *pull,
		size_t count, int64_t end_ms, size_t *made)
{
	struct wire_pair chunk[STORE_PULLS_MAX];
	int failed = 0, rc = 1;
	size_t at = 0;

	*made = 0;
	qsort(pull, count, sizeof(*pull), by_way);
	/* Under a newer map the partition is compared anew. */
	while (at < count && rc > 0 && failed != ERR_STALE_EPOCH) {
		uint64_t bytes;
		unsigned n = take_order(&pull[at], count - at, chunk, &bytes);

		rc = await_turn_of(paces, &pull[at], end_ms);
		if (rc <= 0)
			break;
		rc = await_order(store, paces, &pull[at], chunk, n, bytes, &failed);
		*made += rc > 0 ? (size_t)rc : 0;
		rc = rc < 0 ? rc : 1;
		at += n;
	}
	return rc < 0 ? rc : failed < 0 ? failed : at < count;
}
