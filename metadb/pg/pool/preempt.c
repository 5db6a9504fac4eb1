/*
 * Stops slow administrative changes that keep a revocation waiting (metadb/README.md).
 *
 * While such a change runs, the pool periodically calls changes_preempt() on another
 * connection. The call has no caller, so it may take the connection that callers leave free.
 */
#include "metadb/pg/pool/pool_private.h"

constexpr int INTERVAL_MS = 200;

static void on_done(struct pg_job *job)
{
	pg_work_clear(&job->work);
}

static void on_timer(void *arg)
{
	struct pg_pool *p = arg;
	struct pg_preemption *e = &p->preemption;
	bool slow = false;

	for (int i = 0; i < p->count; i++) {
		const struct pg_job *job = p->slot[i].job;

		if (job == NULL || !job->work.preemptible)
			continue;
		slow |= clock_now_ms() - job->started_ms >= INTERVAL_MS;
		pg_preempt_watch(p);
	}
	/* While commits are stuck, a revocation could not commit either. */
	if (!slow || e->job.state != PG_JOB_IDLE || p->gate.state == GATE_CLOSED)
		return;
	pg_stmt_init(&e->stmt, NULL, "SELECT changes_preempt()");
	e->job = (struct pg_job){.pool = p,
				 .done = on_done,
				 .work = {.stmt = &e->stmt, .count = 1, .effect = PG_READ}};
	pg_job_submit(&e->job);
}

void pg_preempt_init(struct pg_pool *p)
{
	timer_init(&p->preemption.timer, p->loop, on_timer, p);
}

void pg_preempt_watch(struct pg_pool *p)
{
	if (!timer_running(&p->preemption.timer))
		timer_start(&p->preemption.timer, INTERVAL_MS);
}
