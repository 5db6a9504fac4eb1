/*
 * Background jobs of the keeper. Each row of job_table.h runs in its own task, which calls the
 * row's function repeatedly until the keeper stops. One call is a round.
 */
#pragma once

#include <stdio.h>

#include "metadb/cluster/pending_work.h"
#include "metadb/keeper/keeper.h"

/* A job's rounds are skipped while its requirement is not met. */
enum job_requirement {
	JOB_REQUIRES_NOTHING,
	JOB_REQUIRES_DATABASE, /* PostgreSQL is reachable and has the required schema */
	JOB_REQUIRES_CLUSTER,  /* in addition, it is adopted and the cluster map is loaded */
};

/* What a job's function receives. It may set the last four members. */
struct job {
	struct keeper *keeper;
	void *state;		 /* see job_state() */
	struct json_t *retry_ms; /* when await_shared_queue() may retry each key that failed */
	bool may_run_long;	 /* keeper.stall_timeout does not apply */
	/* The sleep after this round, unless it reports a backlog. Preset to the interval. */
	int64_t delay_ms;
	/* Called at shutdown, to interrupt work that cancelling the job's task does not. */
	void (*stop)(void *state);
	/* Called after all tasks have ended, to release what the state refers to. */
	void (*cleanup)(void *state);
};

/* Memory that persists between the job's rounds: zeroed at first, freed by jobs_free(). */
void *job_state(struct job *job, size_t size);

/*
 * False if the database has no work of this kind, so that the round can skip its statements.
 * True if the check fails, and after a round that reported a backlog. Concurrent checks
 * share one statement.
 */
bool await_job_has_work(struct job *job, enum work_kind kind) MUST_CHECK;

/* Ends the keeper's quiet state (README.md), or postpones it. `cause` is not copied. */
void jobs_note_activity(struct jobs *jobs, const char *cause);
/* True if a quiet keeper did this job's expensive work recently. Call it once per round. */
bool job_may_skip(struct job *job);

/* Logs and counts an error of a task that the job has spawned. Other results are ignored. */
void job_record_failure(struct job *job, int rc);
/* The same for an error that an SQL function has caught, in order to process other items. */
void job_record_postponed(struct job *job, const char *error);
/* Only sets the last error in the list of jobs, for a failure that is reported elsewhere. */
void job_note_error(struct job *job, const char *error);

/* A round returns 0, a positive number if more work is waiting, or an error to record. */
#define JOB(name, function, ...) int function(struct job *job) MUST_CHECK;
#include "metadb/keeper/jobs/job_table.h"
#undef JOB

/* Spawns all jobs and sets k->jobs. Returns -EAGAIN if the task limit is reached. */
int jobs_start(struct keeper *k) MUST_CHECK;
/* Returns a line for each job that keeps failing, or whose round exceeds keeper.stall_timeout.
 */
const char *jobs_describe_failures(const struct jobs *jobs, struct arena *a);
/* Returns a new array with the state of each job, as keeper_job_list() reads it. */
struct json_t *jobs_describe(const struct jobs *jobs);
/*
 * Prints a line for each job, and one about the quiet state. A complete round ran, succeeded
 * and reported no backlog.
 */
void jobs_print_rounds(const struct jobs *jobs, FILE *out);
/* For failures whose cause is reported as a problem of its own. */
void jobs_forget_failures(struct jobs *jobs);
/* Cancels all jobs. Their tasks end in later turns of the event loop. */
void jobs_stop(struct jobs *jobs);
/* No task may be running. Accepts NULL. */
void jobs_free(struct jobs *jobs);
