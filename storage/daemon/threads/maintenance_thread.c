/*
 * A round rechecks suspect replicas, compacts one victim and scrubs one piece; when there was
 * nothing to do, the thread sleeps for a second. After an error it waits for ten seconds,
 * because a full disk or a bad sector does not go away by retrying at once.
 *
 * After REST_AFTER such rounds in a row, it rests until the store changes or the scrub may be
 * due.
 *
 * Rate limit: each byte moves `free_at` into the future, and the thread sleeps until then.
 * Unused allowance is kept for a tenth of a second only.
 */
#include "storage/daemon/threads/maintenance_thread.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/param.h>
#include <time.h>

#include "proto/async/loop.h"
#include "proto/base/log.h"
#include "proto/base/metrics.h"
#include "proto/settings/settings.h"
#include "storage/chunkstore/maintenance.h"

constexpr int IDLE_US = 1000000;
constexpr int PUT_OFF_US = 10000000;
constexpr int BURST_US = 100000;
constexpr int REST_AFTER = 5;
constexpr int REST_US = 10000000;

struct maintenance_thread {
	struct chunkstore *store;
	struct committer *committer;
	pthread_t thread;
	pthread_mutex_t lock;
	pthread_cond_t wake;
	bool closing;
	atomic_bool changed; /* since the current round began */
	/* Used by the thread only. */
	int64_t rate; /* bytes a second, of the current operation */
	int64_t free_at_us;
	int64_t recheck_at_us, compact_at_us, scrub_at_us; /* do not start before */
};

/* Sleep until then or, in a rest, until a change; false when it is time to stop. */
static bool sleep_until(struct maintenance_thread *m, int64_t until_us, bool rest)
{
	struct timespec until = {until_us / 1000000, until_us % 1000000 * 1000};
	bool go_on;

	pthread_mutex_lock(&m->lock);
	while (!m->closing && !(rest && m->changed) && clock_now_us() < until_us)
		pthread_cond_timedwait(&m->wake, &m->lock, &until);
	go_on = !m->closing;
	pthread_mutex_unlock(&m->lock);
	return go_on;
}

static bool on_throttle(void *arg, uint64_t bytes)
{
	struct maintenance_thread *m = arg;
	int64_t now = clock_now_us();

	if (m->free_at_us < now - BURST_US)
		m->free_at_us = now - BURST_US;
	m->free_at_us += (int64_t)((double)bytes * 1e6 / (double)m->rate);
	return sleep_until(m, m->free_at_us, false);
}

static void on_commit(void *arg, struct chunkstore_op *const ops[], size_t count)
{
	struct maintenance_thread *m = arg;
	size_t bytes = 0;

	/* Compaction's operations are one array. */
	for (size_t i = 0; i < count; i++) {
		assert(ops[i] == ops[0] + i);
		bytes += ops[i]->len;
	}
	committer_wait(m->committer, ops[0], count, bytes);
}

static void on_bad(void *, const struct chunk_key *)
{
	metric_inc(M_STORAGE_BAD);
}

static void count(const struct maintenance_report *report)
{
	metric_add(M_STORAGE_MOVED, (int64_t)report->moved_bytes);
	metric_add(M_STORAGE_FREED, (int64_t)report->freed_bytes);
	metric_add(M_STORAGE_REMOVED, (int64_t)report->segments);
	metric_add(M_STORAGE_SCRUBBED, (int64_t)report->checked_bytes);
	metric_add(M_STORAGE_SCRUBS, (int64_t)report->passes);
	if (report->segments > 0)
		log_info("segments compacted", "segments=%llu freed=%llu moved=%llu",
			 (unsigned long long)report->segments,
			 (unsigned long long)report->freed_bytes,
			 (unsigned long long)report->moved_bytes);
}

/* When an operation with this result may run again. */
static int64_t next_time(const char *name, int rc)
{
	if (rc >= 0 || rc == -ECANCELED)
		return 0;
	if (rc == -EAGAIN)
		return clock_now_us() + IDLE_US;
	metric_inc(M_STORAGE_MAINTENANCE_FAILED);
	log_warn("disk maintenance failed and will be retried", "chore=%s reason=\"%s\"", name,
		 err_text(rc));
	return clock_now_us() + PUT_OFF_US;
}

/* True if there was something to do. */
static bool work(struct maintenance_thread *m)
{
	const struct maintenance_hooks hooks = {on_commit, on_throttle, on_bad, m};
	struct maintenance_report report = {};
	int rechecked = 0, compacted = 0, scrubbed = 0;

	if (clock_now_us() >= m->recheck_at_us) {
		m->rate = settings()->storage_compact_rate;
		rechecked = chunkstore_recheck(m->store, &hooks, clock_now_ms() / 1000);
		m->recheck_at_us = next_time("recheck", rechecked);
	}
	if (chunkstore_poisoned(m->store))
		return rechecked > 0;
	if (clock_now_us() >= m->compact_at_us) {
		m->rate = settings()->storage_compact_rate;
		compacted = chunkstore_compact(
			m->store, &hooks, (unsigned)settings()->storage_compact_ratio, &report);
		m->compact_at_us = next_time("compaction", compacted);
	}
	if (clock_now_us() >= m->scrub_at_us) {
		m->rate = settings()->storage_scrub_rate;
		scrubbed =
			chunkstore_scrub(m->store, &hooks, settings()->storage_scrub_age / 1000,
					 time(NULL), &report);
		m->scrub_at_us = next_time("scrub", scrubbed);
	}
	count(&report);
	return rechecked > 0 || compacted > 0 || scrubbed > 0;
}

static void *maintenance_thread_main(void *arg)
{
	struct maintenance_thread *m = arg;
	/* A short storage.scrub_age must not be exceeded noticeably. */
	int64_t rest_us =
		MAX(IDLE_US, MIN(REST_US, settings()->storage_scrub_age * 1000 / 100));
	int64_t pause_us;
	size_t rounds_left = REST_AFTER;

	pthread_setname_np(pthread_self(), "maintenance");
	do {
		bool changed = atomic_exchange(&m->changed, false), worked = work(m);

		if (changed || worked || m->recheck_at_us || m->compact_at_us || m->scrub_at_us)
			rounds_left = REST_AFTER + chunkstore_short_searches(m->store);
		else if (rounds_left > 0)
			rounds_left--;
		pause_us = worked ? 0 : rounds_left > 0 ? IDLE_US : rest_us;
	} while (sleep_until(m, clock_now_us() + pause_us, rounds_left == 0));
	return NULL;
}

void maintenance_thread_wake(struct maintenance_thread *m)
{
	if (m == NULL)
		return;
	pthread_mutex_lock(&m->lock);
	m->changed = true;
	pthread_cond_signal(&m->wake);
	pthread_mutex_unlock(&m->lock);
}

struct maintenance_thread *maintenance_thread_new(struct chunkstore *s, struct committer *c)
{
	struct maintenance_thread *m = xcalloc(1, sizeof(*m));
	pthread_condattr_t attr;
	int rc;

	m->store = s;
	m->committer = c;
	pthread_mutex_init(&m->lock, NULL);
	pthread_condattr_init(&attr);
	pthread_condattr_setclock(&attr, CLOCK_MONOTONIC);
	pthread_cond_init(&m->wake, &attr);
	pthread_condattr_destroy(&attr);
	rc = pthread_create(&m->thread, NULL, maintenance_thread_main, m);
	if (rc != 0)
		fatal("cannot start the maintenance thread: %s", err_text(-rc));
	return m;
}

void maintenance_thread_free(struct maintenance_thread *m)
{
	if (m == NULL)
		return;
	pthread_mutex_lock(&m->lock);
	m->closing = true;
	pthread_cond_signal(&m->wake);
	pthread_mutex_unlock(&m->lock);
	pthread_join(m->thread, NULL);
	pthread_cond_destroy(&m->wake);
	pthread_mutex_destroy(&m->lock);
	free(m);
}
