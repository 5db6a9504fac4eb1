/* Sends PULL requests in batches. Each batch waits until throttle.h admits it on both disks. */
#include "metadb/keeper/replication/pulls.h"

#include <stdlib.h>

#include "proto/async/failpoint.h"
#include "proto/async/task.h"
#include "proto/base/log.h"
#include "proto/base/metrics.h"
#include "proto/settings/settings.h"
#include "storage/client/admin.h"

#define PULL_MS 60000
/*
 * Extra time for chunks with only one replica left. It ends before the partition's claim does.
 */
#define LAST_MS 10000
/* The size limit of a batch, which equals that of a chunk. */
#define ORDER_BYTES WIRE_CHUNK_MAX

static int by_target_and_source(const void *left, const void *right)
{
	const struct pull *a = left, *b = right;

	if (a->node != b->node)
		return a->node < b->node ? -1 : 1;
	return a->source < b->source ? -1 : a->source > b->source;
}

/* Collects the next batch, whose chunks all have the same source and target. */
static unsigned collect_batch(const struct pull *pull, size_t count,
			      struct wire_pair chunk[STORE_PULLS_MAX], uint64_t *bytes)
{
	unsigned n = 0;

	*bytes = 0;
	while (n < count && n < STORE_PULLS_MAX && by_target_and_source(&pull[n], pull) == 0 &&
	       (n == 0 || *bytes + pull[n].pair.len <= ORDER_BYTES)) {
		*bytes += pull[n].pair.len;
		chunk[n] = pull[n].pair;
		n++;
	}
	return n;
}

/* Returns 1 when both disks admit another transfer, or 0 if the deadline comes first. */
static int await_throttle(struct throttles *paces, const struct pull *p, int64_t end_ms)
{
	for (;;) {
		int64_t now = clock_now_ms();
		int64_t to = throttle_wait(throttle_of(paces, p->node), now);
		int64_t from = throttle_wait(throttle_of(paces, p->source), now);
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

/*
 * Returns the number of chunks copied, or -ECANCELED. *failed receives the error of a failed
 * chunk.
 */
static int await_send_batch(struct store_client *store, struct throttles *paces,
			    const struct pull *p, const struct wire_pair *chunk, unsigned count,
			    uint64_t bytes, int *failed)
{
	struct throttle *to = throttle_of(paces, p->node),
			*from = throttle_of(paces, p->source);
	double most = (double)settings()->keeper_move_rate;
	int each[STORE_PULLS_MAX];
	int made = 0;
	int rc;

	throttle_begin(to, bytes, most, clock_now_ms());
	throttle_begin(from, bytes, most, clock_now_ms());
	await_failpoint(FP_PULL_ORDER);
	rc = await_store_pulls(store, p->node, p->source, chunk, count, PULL_MS, each);
	throttle_end(to);
	throttle_end(from);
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

int await_pulls(struct store_client *store, struct throttles *paces, struct pull *pull,
		size_t count, int64_t end_ms, size_t *made)
{
	struct wire_pair chunk[STORE_PULLS_MAX];
	int failed = 0, rc = 1;
	size_t at = 0;

	*made = 0;
	qsort(pull, count, sizeof(*pull), by_target_and_source);
	/* If the map has changed, the partition is compared again. */
	while (at < count && rc > 0 && failed != ERR_STALE_EPOCH) {
		uint64_t bytes;
		unsigned n = collect_batch(&pull[at], count - at, chunk, &bytes);

		rc = await_throttle(paces, &pull[at], end_ms);
		if (rc <= 0)
			break;
		rc = await_send_batch(store, paces, &pull[at], chunk, n, bytes, &failed);
		*made += rc > 0 ? (size_t)rc : 0;
		rc = rc < 0 ? rc : 1;
		at += n;
	}
	return rc < 0 ? rc : failed < 0 ? failed : at < count;
}
