/*
 * A run has two tasks. One does the work and can be canceled. The other renews the lease and
 * records the result, which a canceled task could not do.
 */
#include "gateway/remote/runner.h"

#include <stdlib.h>
#include <string.h>

#include "gateway/transfer/inspect.h"
#include "proto/async/task.h"
#include "proto/base/log.h"

constexpr int RUNS_MAX = 8;
constexpr int ACCOUNT_RUNS_MAX = 4;
constexpr int ITEM_TASKS = 4;
constexpr int RENEW_MS = 2000;
constexpr int LEASE_MS = 20000; /* well below the lease in the database */

struct slot {
	struct remote_runner *runner; /* NULL: the slot is free */
	struct job_run run;
	struct task *work; /* NULL unless it is running */
	struct waiter *ended;
};

struct remote_runner {
	struct worker *worker;
	job_function *await_rule, *await_cache;
	bool claiming, woken, stopped;
	struct slot slot[RUNS_MAX];
};

static void TASK_ENTRY work_task(void *arg)
{
	struct slot *s = arg;
	struct job_run *run = &s->run;
	int rc;

	task_caller()->id = (uint64_t)run->job.account_id;
	rc = await_remote_load(run->worker->metadb, run->arena, run->job.remote_id,
			       &run->remote);
	if (rc == 0)
		rc = (run->remote.mode == REMOTE_CACHE ? s->runner->await_cache
						       : s->runner->await_rule)(run);
	if (rc == -ECANCELED)
		run->result.interrupted = true;
	else if (rc < 0 && run->result.failure == NULL)
		run->result.failure = err_text(rc);
	s->work = NULL;
	waiter_done(s->ended, 0);
}

static void interrupt(struct slot *s)
{
	s->run.result.interrupted = true;
	if (s->work != NULL)
		task_cancel(s->work);
}

static void wake(void *arg);

static void TASK_ENTRY lease_task(void *arg)
{
	struct slot *s = arg;
	struct remote_runner *r = s->runner;
	struct job_run *run = &s->run;
	int64_t renewed_ms = clock_now_ms();
	struct waiter ended;
	char quoted[600];
	int rc;

	waiter_init(&ended);
	s->ended = &ended;
	if (!r->stopped)
		s->work = task_spawn(r->worker->loop, "remote job", NULL, work_task, s);
	run->result.interrupted = s->work == NULL;
	while (s->work != NULL && task_wait(&ended, "a remote job", RENEW_MS) < 0) {
		rc = await_remote_job_renew(r->worker->metadb, run->job.remote_id,
					    run->job.lease);
		if (rc > 0)
			renewed_ms = clock_now_ms();
		else if (rc == 0 || clock_now_ms() - renewed_ms > LEASE_MS)
			interrupt(s);
	}
	if (run->result.failure != NULL && !run->result.interrupted)
		log_warn("a job of a remote failed and will be retried",
			 "remote=%lld package=%s why=%s", (long long)run->job.remote_id,
			 run->job.name[0] != '\0' ? run->job.name : "*",
			 log_quote(quoted, sizeof(quoted), run->result.failure,
				   strlen(run->result.failure)));
	/* If this fails, the job is repeated when its lease expires. */
	rc = await_remote_job_finish(r->worker->metadb, &run->job, &run->result);
	arena_free(run->arena);
	s->runner = NULL;
	if (rc == 0 && ended.done)
		wake(r);
}

/* Starts one job. Returns false if none is due or no slot is free. */
static bool await_start(struct remote_runner *r)
{
	int64_t busy[RUNS_MAX];
	size_t count = 0;
	struct slot *vacant = NULL;
	int rc;

	for (struct slot *s = r->slot; s < r->slot + RUNS_MAX; s++) {
		int runs = 0;

		if (s->runner == NULL) {
			vacant = s;
			continue;
		}
		for (const struct slot *o = r->slot; o <= s; o++)
			runs += o->runner != NULL &&
				o->run.job.account_id == s->run.job.account_id;
		if (runs == ACCOUNT_RUNS_MAX)
			busy[count++] = s->run.job.account_id;
	}
	if (vacant == NULL)
		return false;
	vacant->run = (struct job_run){.worker = r->worker, .arena = arena_new()};
	rc = await_remote_job_claim(r->worker->metadb, vacant->run.arena, busy, count,
				    &vacant->run.job);
	if (rc == 0 &&
	    task_spawn(r->worker->loop, "remote job lease", NULL, lease_task, vacant) != NULL) {
		vacant->runner = r;
		return true;
	}
	arena_free(vacant->run.arena);
	return false;
}

static void TASK_ENTRY claim_task(void *arg)
{
	struct remote_runner *r = arg;

	while (r->woken && !r->stopped) {
		r->woken = false;
		if (await_start(r))
			r->woken = true;
		if (await_inspect_next(r->worker))
			r->woken = true;
	}
	r->claiming = false;
}

static void wake(void *arg)
{
	struct remote_runner *r = arg;

	r->woken = true;
	if (!r->claiming && !r->stopped && metadb_adopted(r->worker->metadb))
		r->claiming = task_spawn(r->worker->loop, "remote job claim", NULL, claim_task,
					 r) != NULL;
}

struct remote_runner *remote_runner_new(struct worker *w, job_function *await_rule,
					job_function *await_cache)
{
	struct remote_runner *r = xcalloc(1, sizeof(*r));

	r->worker = w;
	r->await_rule = await_rule;
	r->await_cache = await_cache;
	if (!at_second_site(w))
		remote_jobs_watch(w->metadb, wake, r);
	return r;
}

void remote_runner_stop(struct remote_runner *r)
{
	r->stopped = true;
	for (struct slot *s = r->slot; s < r->slot + RUNS_MAX; s++)
		if (s->work != NULL)
			interrupt(s);
}

bool remote_runner_idle(const struct remote_runner *r)
{
	for (const struct slot *s = r->slot; s < r->slot + RUNS_MAX; s++)
		if (s->runner != NULL)
			return false;
	return !r->claiming;
}

void remote_runner_free(struct remote_runner *r)
{
	remote_jobs_watch(r->worker->metadb, NULL, NULL);
	free(r);
}

int await_job_items(struct job_run *run, size_t count,
		    int (*await_item)(void *arg, struct arena *a, size_t i), void *arg)
{
	return await_parallel(run->worker->loop, "remote job item", ITEM_TASKS, count,
			      await_item, arg);
}
