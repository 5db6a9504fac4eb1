/* Runs the jobs of job_table.h: scheduling, error logging and shutdown. */
#include "metadb/keeper/jobs/job.h"

#include <stdlib.h>
#include <string.h>

#include "metadb/registry/auth_cache.h"
#include "proto/async/task.h"
#include "proto/base/log.h"
#include "proto/settings/settings.h"

struct job_runner {
	const char *name;
	int (*await_round)(struct job *job);
	enum job_requirement requirement;
	int64_t interval_ms;
	int64_t backlog_ms;
	struct task *task; /* NULL after it has ended */
	struct job job;
};

struct jobs {
	size_t count;
	struct job_runner runner[];
};

void *job_state(struct job *job, size_t size)
{
	if (job->state == NULL)
		job->state = xcalloc(1, size);
	return job->state;
}

static bool requirement_met(const struct keeper *k, enum job_requirement requirement)
{
	if (requirement == JOB_REQUIRES_CLUSTER)
		return k->reachable && k->adopted && map_watch_view(k->cluster.map) != NULL;
	return requirement == JOB_REQUIRES_NOTHING || k->reachable;
}

static void TASK_ENTRY run_job(void *arg)
{
	struct job_runner *r = arg;
	struct job *job = &r->job;

	while (!job->keeper->stopping) {
		int rc = 0;

		job->delay_ms = r->interval_ms;
		if (requirement_met(job->keeper, r->requirement))
			rc = r->await_round(job);
		if (rc == -ECANCELED)
			break;
		if (rc < 0)
			log_warn("background job failed and will be retried",
				 "job=\"%s\" err=\"%s\"", r->name, err_text(rc));
		if (await_sleep(rc > 0 ? r->backlog_ms : job->delay_ms) < 0)
			break;
	}
	r->task = NULL;
}

int jobs_start(struct keeper *k)
{
	const struct job_runner table[] = {
#define JOB(name, function, requirement, interval, backlog) \
	{name, function, JOB_REQUIRES_##requirement, interval, backlog, NULL, {.keeper = k}},
#include "metadb/keeper/jobs/job_table.h"
#undef JOB
	};

	k->jobs = xcalloc(1, sizeof(*k->jobs) + sizeof(table));
	k->jobs->count = sizeof(table) / sizeof(table[0]);
	memcpy(k->jobs->runner, table, sizeof(table));
	for (size_t i = 0; i < k->jobs->count; i++) {
		struct job_runner *r = &k->jobs->runner[i];

		r->task = task_spawn(k->loop, r->name, NULL, run_job, r);
		if (r->task == NULL)
			return -EAGAIN;
	}
	return 0;
}

void jobs_stop(struct jobs *jobs)
{
	for (size_t i = 0; i < jobs->count; i++) {
		struct job_runner *r = &jobs->runner[i];

		if (r->job.stop != NULL)
			r->job.stop(r->job.state);
		if (r->task != NULL)
			task_cancel(r->task);
	}
}

void jobs_free(struct jobs *jobs)
{
	for (size_t i = 0; jobs != NULL && i < jobs->count; i++) {
		struct job *job = &jobs->runner[i].job;

		if (job->cleanup != NULL)
			job->cleanup(job->state);
		free(job->state);
	}
	free(jobs);
}
