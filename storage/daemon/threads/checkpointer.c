/*
 * There is one message with one set of statistics. While the loop has not received it, the
 * thread skips the statistics of that second.
 */
#include "storage/daemon/threads/checkpointer.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <time.h>

#include "proto/async/mailbox.h"
#include "proto/base/log.h"
#include "proto/settings/settings.h"
#include "storage/daemon/threads/database_reserve.h"

constexpr int ROUND_MS = 1000;

struct checkpointer {
	struct chunkstore *store;
	disk_report_fn *on_stats;
	void *arg;
	struct mailbox *mailbox;
	struct mailbox_message message;
	atomic_bool posted;
	struct disk_report report;
	int64_t probe_ms; /* when the next probe is due */
	pthread_t thread;
	pthread_mutex_t lock;
	pthread_cond_t wake;
	bool closing;
	struct pg_position pg_position; /* to be stored */
	bool pg_position_changed;	/* it differs from the stored one */
	int64_t pg_position_saved_ms;	/* 0: never */
};

/* Sleep for a round; false when it is time to stop. */
static bool sleep_round(struct checkpointer *u)
{
	struct timespec until;
	bool go_on;

	clock_gettime(CLOCK_MONOTONIC, &until);
	until.tv_sec += ROUND_MS / 1000;
	pthread_mutex_lock(&u->lock);
	while (!u->closing && pthread_cond_timedwait(&u->wake, &u->lock, &until) == 0)
		;
	go_on = !u->closing;
	pthread_mutex_unlock(&u->lock);
	return go_on;
}

static void save_pg_position(struct checkpointer *u)
{
	struct pg_position pg_position;
	bool pg_position_changed;
	int rc;

	pthread_mutex_lock(&u->lock);
	pg_position = u->pg_position;
	pg_position_changed = u->pg_position_changed;
	u->pg_position_changed = false;
	pthread_mutex_unlock(&u->lock);
	if (!pg_position_changed || chunkstore_poisoned(u->store))
		return;
	rc = pg_position_save(u->store, &pg_position);
	if (rc < 0)
		log_warn("cannot save PostgreSQL's write-ahead log position", "err=\"%s\"",
			 err_text(rc));
	u->pg_position_saved_ms = clock_now_ms();
}

static void probe(struct checkpointer *u)
{
	struct disk_report *r = &u->report;

	if (r->failed_probes == 0 && clock_now_ms() < u->probe_ms)
		return;
	r->probe = chunkstore_probe(u->store);
	r->failed_probes = r->probe.write < 0 || r->probe.read < 0 ? r->failed_probes + 1 : 0;
	u->probe_ms = clock_now_ms() + settings()->storage_disk_timeout / 3;
}

static void *checkpointer_main(void *arg)
{
	struct checkpointer *u = arg;
	int64_t last = clock_now_ms();

	pthread_setname_np(pthread_self(), "checkpointer");
	do {
		int64_t now = clock_now_ms();

		if (chunkstore_checkpoint_due(u->store) ||
		    now - last >= CHECKPOINT_INTERVAL_MS) {
			/* It has logged the error; the next checkpoint includes the changes. */
			(void)!chunkstore_checkpoint(u->store);
			last = now;
		}
		if (u->pg_position_saved_ms == 0 ||
		    now - u->pg_position_saved_ms >= PG_POSITION_INTERVAL_MS)
			save_pg_position(u);
		if (!atomic_load(&u->posted)) {
			database_reserve_update(u->store);
			probe(u);
			chunkstore_stats(u->store, &u->report.stats);
			atomic_store(&u->posted, true);
			mailbox_post(u->mailbox, &u->message);
		}
	} while (sleep_round(u));
	save_pg_position(u);
	return NULL;
}

static void on_message(void *arg, struct mailbox_message *)
{
	struct checkpointer *u = arg;

	u->on_stats(u->arg, &u->report);
	atomic_store(&u->posted, false);
}

struct checkpointer *checkpointer_new(struct loop *l, struct chunkstore *s,
				      disk_report_fn *on_stats, void *arg)
{
	struct checkpointer *u = xcalloc(1, sizeof(*u));
	pthread_condattr_t attr;
	int rc;

	u->store = s;
	u->on_stats = on_stats;
	u->arg = arg;
	u->mailbox = mailbox_new(l, on_message, u);
	pthread_mutex_init(&u->lock, NULL);
	pthread_condattr_init(&attr);
	pthread_condattr_setclock(&attr, CLOCK_MONOTONIC);
	pthread_cond_init(&u->wake, &attr);
	pthread_condattr_destroy(&attr);
	rc = pthread_create(&u->thread, NULL, checkpointer_main, u);
	if (rc != 0)
		fatal("cannot start the checkpoint thread: %s", err_text(-rc));
	return u;
}

void checkpointer_set_pg_position(struct checkpointer *u, const struct pg_position *pg_position)
{
	pthread_mutex_lock(&u->lock);
	u->pg_position = *pg_position;
	u->pg_position_changed = true;
	pthread_mutex_unlock(&u->lock);
}

void checkpointer_free(struct checkpointer *u)
{
	if (u == NULL)
		return;
	pthread_mutex_lock(&u->lock);
	u->closing = true;
	pthread_cond_signal(&u->wake);
	pthread_mutex_unlock(&u->lock);
	pthread_join(u->thread, NULL);
	mailbox_free(u->mailbox);
	pthread_cond_destroy(&u->wake);
	pthread_mutex_destroy(&u->lock);
	free(u);
}
