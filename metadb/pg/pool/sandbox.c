/*
 * A sandbox is one job that holds its connection. A savepoint follows each write, so a failed
 * statement undoes only its own pipeline, as it does outside a sandbox.
 */
#include <string.h>

#include "metadb/pg/pool/pool_private.h"

constexpr int YIELD_MS = 500; /* how long other work may wait for a sandbox */
constexpr int CHECK_MS = 100;

struct pg_sandbox {
	struct pg_job *job;
	struct arena *arena;
	struct pg_stmt stmt[PG_STATEMENTS_MAX];
	unsigned count;
	struct waiter waiter;
	int64_t next_check_ms;
	bool preempted;
};

static void on_done(struct pg_job *job)
{
	struct pg_sandbox *s = job->arg;

	waiter_done(&s->waiter, job->work.rc);
}

static struct pg_stmt *add(struct pg_sandbox *s, const char *sql)
{
	assert(s->count < PG_STATEMENTS_MAX);
	pg_stmt_init(&s->stmt[s->count], s->arena, sql);
	return &s->stmt[s->count++];
}

static int await_added(struct pg_sandbox *s)
{
	struct pg_work *w = &s->job->work;

	pg_work_clear(w);
	w->count = s->count;
	s->count = 0;
	/* On another connection, the statements would be committed. */
	if (w->continues && s->job->slot == NULL)
		return ERR_UNAVAILABLE;
	waiter_init(&s->waiter);
	pg_job_submit(s->job);
	/* A canceled task still rolls back, which saves the connection. */
	return w->continues ? task_wait_done(&s->waiter, "PostgreSQL")
			    : task_wait(&s->waiter, "PostgreSQL", TASK_NO_TIMEOUT);
}

int await_pg_sandbox_begin(struct pg_pool *p, struct arena *a)
{
	struct pg_sandbox *s = arena_alloc(a, sizeof(*s));
	int rc;

	s->arena = a;
	s->job = pg_job_new(p);
	s->job->done = on_done;
	s->job->arg = s;
	s->job->caller = *task_caller();
	s->job->hold = true;
	s->job->work = (struct pg_work){.stmt = s->stmt,
					.effect = PG_WRITE,
					.open_transaction = true,
					.preemptible = true,
					.tentative = true};
	add(s, "BEGIN");
	/* The lock timeout precedes deadlock detection, which might abort a real change. */
	add(s, "SELECT set_config('lock_timeout', '400ms', true), "
	       "set_config('idle_in_transaction_session_timeout', '5s', true)");
	add(s, "SAVEPOINT sandbox");
	rc = await_added(s);
	if (rc < 0) {
		pg_job_end(s->job);
		return rc;
	}
	s->job->work.continues = true;
	s->next_check_ms = clock_now_ms() + YIELD_MS;
	task_caller()->sandbox = s;
	return 0;
}

int await_pg_sandbox_run(struct pg_work *w)
{
	struct pg_sandbox *s = task_caller()->sandbox;

	assert(!w->open_transaction);
	memcpy(s->stmt, w->stmt, w->count * sizeof(*w->stmt));
	s->count = w->count;
	if (w->effect == PG_WRITE) {
		add(s, "RELEASE sandbox");
		add(s, "SAVEPOINT sandbox");
	}
	w->rc = await_added(s);
	for (unsigned i = 0; i < w->count; i++) {
		w->result[i] = s->job->work.result[i];
		s->job->work.result[i] = NULL;
	}
	if (w->rc == 0)
		return 0;
	s->preempted |= s->job->work.preempted;
	add(s, "ROLLBACK TO sandbox");
	return await_added(s) < 0 ? ERR_UNAVAILABLE : w->rc;
}

bool await_pg_sandbox_must_yield(void)
{
	struct pg_sandbox *s = task_caller()->sandbox;
	const struct pg_job *queued;

	if (clock_now_ms() < s->next_check_ms)
		return false;
	s->next_check_ms = clock_now_ms() + CHECK_MS;
	TAILQ_FOREACH(queued, &s->job->pool->queue, link)
		if (!queued->hold && clock_now_ms() - queued->queued_us / 1000 >= YIELD_MS)
			return true;
	pg_bind_int4(add(s,
			 "SELECT FROM pg_locks WHERE CASE WHEN waitstart < clock_timestamp() - "
			 "$1 * interval '1ms' "
			 "THEN pg_backend_pid() = ANY (pg_blocking_pids(pid)) END"),
		     YIELD_MS);
	return await_added(s) < 0 ||
	       pg_rows_count(&(struct pg_rows){.result = s->job->work.result[0]}) > 0;
}

bool pg_sandbox_was_preempted(void)
{
	return task_caller()->sandbox->preempted;
}

void await_pg_sandbox_end(void)
{
	struct pg_sandbox *s = task_caller()->sandbox;

	add(s, "SELECT change_seal()");
	add(s, "ROLLBACK");
	s->job->work.open_transaction = await_added(s) < 0;
	pg_job_end(s->job);
	task_caller()->sandbox = NULL;
}
