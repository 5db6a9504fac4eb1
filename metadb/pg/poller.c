/*
 * One job and one timer:   timer ──▶ read (the job runs) ──▶ take ──▶ timer
 *
 * A waiting task wants a read that began after its call. So a task that comes while one runs
 * waits for the next read, which then follows without the usual pause.
 */
#include "metadb/pg/poller.h"

#include <stdlib.h>

#include "proto/async/task.h"

constexpr int MIN_INTERVAL_MS = 100;

struct poll_waiter {
	struct waiter waiter;
	bool queued;
	bool next; /* came while a read was running */
	TAILQ_ENTRY(poll_waiter) link;
};

struct poller {
	struct loop *loop;
	const struct poller_kind *kind;
	void *arg;
	struct pg_router *router;
	struct pg_job *job;
	struct timer timer;
	struct arena *arena; /* of the running read, else NULL */
	struct pg_stmt stmt[PG_STATEMENTS_MAX];
	int64_t began_ms;
	bool requested; /* read again at once */
	bool failed;
	bool knows_primary; /* it has read from the primary */
	TAILQ_HEAD(, poll_waiter) waiting;
};

static void on_answer(struct pg_job *job);

static struct pg_pool *choose_pool(const struct poller *p)
{
	const struct pg_router *r = p->router;

	if (p->kind->server == POLL_STANDBY)
		return r->standby;
	return p->kind->server == POLL_EITHER && (r->prefer_standby || !p->knows_primary ||
						  pg_pool_foreign(r->primary))
		       ? pg_router_reader(r)
		       : r->primary;
}

static void start_read(void *arg)
{
	struct poller *p = arg;
	struct poll_waiter *w;

	assert(p->arena == NULL);
	p->requested = false;
	p->began_ms = clock_now_ms();
	p->arena = arena_new();
	TAILQ_FOREACH(w, &p->waiting, link) {
		w->next = false;
	}
	p->kind->bind(p->arg, p->arena, p->stmt);
	pg_job_end(p->job);
	p->job = pg_job_new(choose_pool(p));
	p->job->done = on_answer;
	p->job->arg = p;
	p->job->work.stmt = p->stmt;
	p->job->work.count = p->kind->count;
	p->job->work.effect = p->kind->effect;
	p->job->work.lookup = p->kind->server != POLL_PRIMARY && p->kind->count == 1;
	pg_job_submit(p->job);
}

static void schedule(struct poller *p)
{
	int64_t pause = p->kind->pause(p->arg);
	int64_t soonest = p->began_ms + MIN_INTERVAL_MS - clock_now_ms();

	if (p->requested)
		pause = soonest;
	timer_start(&p->timer, pause < 1 ? 1 : pause);
}

static void wake_waiters(struct poller *p, int rc)
{
	struct poll_waiter *w;
	struct poll_waiter *after;

	for (w = TAILQ_FIRST(&p->waiting); w != NULL; w = after) {
		after = TAILQ_NEXT(w, link);
		if (w->next) {
			p->requested = true;
			continue;
		}
		TAILQ_REMOVE(&p->waiting, w, link);
		w->queued = false;
		waiter_done(&w->waiter, rc);
	}
}

static void on_answer(struct pg_job *job)
{
	struct poller *p = job->arg;
	struct pg_rows rows[PG_STATEMENTS_MAX];
	int rc = job->work.rc;

	if (rc == 0) {
		for (unsigned i = 0; i < p->kind->count; i++)
			rows[i] = (struct pg_rows){.result = job->work.result[i]};
		rc = p->kind->take(p->arg, rows);
		for (unsigned i = 0; rc == 0 && i < p->kind->count; i++)
			rc = rows[i].error;
	}
	p->failed = rc < 0;
	p->knows_primary |= rc == 0 && job->pool == p->router->primary;
	arena_free(p->arena);
	p->arena = NULL;
	wake_waiters(p, rc);
	schedule(p);
}

struct poller *poller_new(struct loop *l, struct pg_router *r, const struct poller_kind *kind,
			  void *arg)
{
	struct poller *p = xcalloc(1, sizeof(*p));

	p->loop = l;
	p->router = r;
	p->kind = kind;
	p->arg = arg;
	TAILQ_INIT(&p->waiting);
	timer_init(&p->timer, l, start_read, p);
	timer_start(&p->timer, 1);
	return p;
}

void poller_free(struct poller *p)
{
	if (p == NULL)
		return;
	assert(TAILQ_EMPTY(&p->waiting));
	pg_job_end(p->job);
	timer_fini(&p->timer);
	arena_free(p->arena);
	free(p);
}

void poller_now(struct poller *p)
{
	if (p->requested)
		return;
	p->requested = true;
	if (p->arena == NULL)
		schedule(p);
}

bool poller_failed(const struct poller *p)
{
	return p->failed;
}

int await_poller(struct poller *p)
{
	struct poll_waiter w = {.queued = true, .next = p->arena != NULL};
	int rc;

	waiter_init(&w.waiter);
	TAILQ_INSERT_TAIL(&p->waiting, &w, link);
	poller_now(p);
	rc = task_wait(&w.waiter, p->kind->what, TASK_NO_TIMEOUT);
	if (w.queued)
		TAILQ_REMOVE(&p->waiting, &w, link);
	return rc;
}
