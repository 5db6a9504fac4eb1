/*
 * Runs the background jobs of remotes (metadb/remotes/jobs.h) in a gateway worker.
 *
 * The runner has no timer: it claims jobs when remote_jobs_wake() reports one, and when a run
 * ends. It cancels a run that has lost its lease, so a job must be safe to interrupt and
 * repeat. Inspections (gateway/transfer/inspect.h) share the wake-up, and run between claims.
 */
#pragma once

#include "gateway/request/worker.h"
#include "metadb/remotes/jobs.h"
#include "metadb/remotes/remotes.h"

struct remote_runner;

struct job_run {
	struct worker *worker;
	struct arena *arena; /* freed when the run ends */
	struct remote_job job;
	struct remote remote;
	struct remote_job_result result;
};

/* Returns 0, or an error, for which it may set a more specific run->result.failure. */
typedef int job_function(struct job_run *run);

struct remote_runner *remote_runner_new(struct worker *w, job_function *await_rule,
					job_function *await_cache);
/* Interrupts all runs and releases their jobs to other workers. */
void remote_runner_stop(struct remote_runner *r);
/* Whether it has no task left. Only then may it be freed. */
bool remote_runner_idle(const struct remote_runner *r);
void remote_runner_free(struct remote_runner *r);

/*
 * Calls await_item(arg, arena, i) for each i below `count`, up to four at a time, each with a
 * temporary arena. After an error it starts no further call, and returns the first error when
 * the running ones have ended.
 */
int await_job_items(struct job_run *run, size_t count,
		    int (*await_item)(void *arg, struct arena *a, size_t i),
		    void *arg) MUST_CHECK;
