/* Chooses the next job of a pool, within the limits for writes and for each caller (README.md).
 */
#include <limits.h>

#include "metadb/pg/pool/pool_private.h"
#include "proto/base/metrics.h"

/* A job waits for its caller's share for this many times database.timeout. */
constexpr int THROTTLED_TIMEOUTS = 6;
/* A write that runs this long is presumably waiting for a lock, and uses no CPU time. */
constexpr int LOCK_WAIT_MS = 500;

static int running_writes(const struct pg_pool *p)
{
	int n = 0;

	for (int i = 0; i < p->count; i++)
		n += p->slot[i].job != NULL && p->slot[i].job->work.effect == PG_WRITE;
	return n;
}

/* However small the pool, each limit allows one connection. */
static bool reaches(int used, int limit)
{
	return used > 0 && used >= limit;
}

/* A group of upload steps is always short: its work is bounded, and it waits for no lock. */
static bool starts_upload_group(const struct pg_job *job)
{
	const struct pg_job *other = job;

	while (job->group == PG_GROUP_UPLOADS && (other = TAILQ_NEXT(other, link)) != NULL)
		if (may_share(job, other))
			return true;
	return false;
}

/*
 * Returns the number of connections that the caller occupies, or -1 if it may not take another.
 *
 * All callers together leave one connection to the batched lookups, which serve pulls. Each
 * caller leaves one more to the other callers, and one of those that writes may use. Outside
 * the hot paths, a caller gets a quarter of the pool, because each statement can keep a core
 * busy; with writes that wait for locks, half of it.
 */
static int share_used(const struct pg_pool *p, const struct pg_job *next)
{
	const struct task_caller *caller = &next->caller;
	bool writes = next->work.effect == PG_WRITE;
	int writes_max = p->count - p->options.reserved_for_reads;
	int all = 0, own = 0, own_writes = 0, slow = 0, busy = 0;

	if (writes && running_writes(p) >= writes_max)
		return -1;
	if (caller->id == 0)
		return 0;
	for (int i = 0; i < p->count; i++) {
		const struct pg_job *job = p->slot[i].job;

		if (job == NULL || job->caller.id == 0)
			continue;
		all++;
		if (job->caller.id != caller->id)
			continue;
		own++;
		own_writes += job->work.effect == PG_WRITE;
		if (job->caller.hot_path || caller->hot_path)
			continue;
		slow++;
		busy += job->work.effect == PG_READ ||
			clock_now_ms() - job->started_ms < LOCK_WAIT_MS;
	}
	if (reaches(all, p->count - 1) || reaches(own, p->count - 2) ||
	    reaches(busy, p->count / 4) || (writes && reaches(slow, p->count / 2)) ||
	    (writes && reaches(own_writes, writes_max - 1) && !starts_upload_group(next)))
		return -1;
	return own;
}

static void throttle(struct pg_job *job)
{
	if (job->throttled || job->caller.id == 0)
		return;
	job->throttled = true;
	job->work.deadline_ms = clock_now_ms() + THROTTLED_TIMEOUTS * job->pool->timeout_ms;
	metric_inc(M_DATABASE_THROTTLED);
}

/*
 * Returns how much longer the job waits for a running transaction of its kind, so that a group
 * can gather. A full group indicates a backlog, for which more connections are used.
 */
static int64_t gather_ms(const struct pg_pool *p, const struct pg_job *job)
{
	int64_t until = job->queued_us / 1000 + PG_GROUP_WAIT_MS;
	bool behind = false;

	for (int i = 0; i < p->count; i++) {
		const struct pg_slot *slot = &p->slot[i];

		if (slot->job == NULL || !may_share(job, slot->job))
			continue;
		if (slot->group.count == PG_GROUP_MAX)
			return 0;
		if (slot->job->started_ms + PG_GROUP_WAIT_MS > clock_now_ms())
			behind = true;
	}
	return behind ? until - clock_now_ms() : 0;
}

/* Returns the oldest job of the caller that occupies the fewest connections, or NULL. */
struct pg_job *pg_schedule_next(struct pg_pool *p)
{
	struct pg_job *job, *best = NULL, *last = NULL;
	int used = 0, fewest = INT_MAX;
	int64_t wait_ms;

	for (job = TAILQ_FIRST(&p->queue); job != NULL && fewest > 0;
	     job = TAILQ_NEXT(job, link)) {
		if (job->due_tick > p->ticks ||
		    (job->work.effect == PG_WRITE && !pg_gate_admits(p)))
			continue;
		if (job->group != PG_GROUP_NONE && (wait_ms = gather_ms(p, job)) > 0) {
			if (!timer_running(&p->gather))
				timer_start(&p->gather, wait_ms);
			continue;
		}
		if (last == NULL || job->caller.id != last->caller.id ||
		    job->caller.hot_path != last->caller.hot_path ||
		    job->work.effect != last->work.effect || job->group != last->group)
			used = share_used(p, job);
		last = job;
		if (used < 0) {
			throttle(job);
		} else if (used < fewest) {
			fewest = used;
			best = job;
		}
	}
	return best;
}
