/* Runs the jobs of job_table.h: scheduling, the record of failures, and shutdown. */
#include "metadb/keeper/jobs/job.h"

#include <jansson.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <time.h>

#include "metadb/pg/batch.h"
#include "metadb/problems/streak.h"
#include "proto/async/task.h"
#include "proto/base/log.h"
#include "proto/base/utf8.h"
#include "proto/settings/settings.h"

constexpr int TICK_MS = 500;
/* A job may retry a failed item minutes later, and succeed in the rounds between. */
constexpr int MAX_GAP_MS = 180000;
/* README.md describes the quiet state. By default, it begins after a minute. */
#define QUIET_AFTER_MS (4 * settings()->keeper_heartbeat_timeout)
constexpr int QUIET_CHECK_MS = 2000;
constexpr int QUIET_SKIP_MS = 14000;

struct job_runner {
	const char *name;
	int (*await_round)(struct job *job);
	enum job_requirement requirement;
	int64_t interval_ms;
	int64_t backlog_ms;
	struct task *task; /* NULL after it has ended */
	struct job job;
	bool backlog;		/* the last round reported one */
	struct waiter *sleeper; /* while it waits for a tick */
	int64_t due_ms, quiet_due_ms;
	bool no_work; /* according to the check in this round */
	int64_t skip_until_ms;
	int64_t round_began_ms; /* 0 between rounds */
	struct streak streak;
	bool skipped; /* the requirement of the last round was not met */
	int64_t errors;
	int64_t rounds;		     /* that have begun */
	int64_t complete_round;	     /* the last one that succeeded and left no backlog */
	bool failing;		     /* no round has succeeded since the last error */
	time_t success_at, error_at; /* 0: never */
	char error[STREAK_ERROR_MAX];
};

struct jobs {
	struct metadb *db;
	int64_t active_ms;    /* the time of the last activity */
	const char *activity; /* its cause */
	bool quiet;
	struct batch *pending_work;
	struct timer tick;
	size_t count;
	struct job_runner runner[] __attribute__((counted_by(count)));
};

void *job_state(struct job *job, size_t size)
{
	if (job->state == NULL)
		job->state = xcalloc(1, size);
	return job->state;
}

static struct job_runner *runner_of(struct job *job)
{
	return (void *)((char *)job - offsetof(struct job_runner, job));
}

static void set_quiet(struct jobs *jobs, bool quiet)
{
	if (jobs->quiet == quiet)
		return;
	jobs->quiet = quiet;
	metadb_set_quiet(jobs->db, quiet);
}

void jobs_note_activity(struct jobs *jobs, const char *cause)
{
	jobs->activity = cause;
	jobs->active_ms = clock_now_ms();
	set_quiet(jobs, false);
}

bool job_may_skip(struct job *job)
{
	struct job_runner *r = runner_of(job);

	if (job->keeper->jobs->quiet && clock_now_ms() < r->skip_until_ms)
		return true;
	r->skip_until_ms = clock_now_ms() + QUIET_SKIP_MS - TICK_MS;
	return false;
}

void job_note_error(struct job *job, const char *error)
{
	struct job_runner *r = runner_of(job);

	jobs_note_activity(job->keeper->jobs, r->name);
	r->errors++;
	r->failing = true;
	r->error_at = time(NULL);
	escape_line(r->error, sizeof(r->error), error, strlen(error));
}

void job_record_failure(struct job *job, int rc)
{
	struct job_runner *r = runner_of(job);
	struct metadb *db = job->keeper->db;

	if (rc >= 0 || rc == -ECANCELED || !metadb_up(db, NULL)) /* the pool logs an outage */
		return;
	if (job->keeper->reachable || rc != ERR_UNAVAILABLE)
		log_warn("background job failed and will be retried", "job=\"%s\" err=\"%s\"",
			 r->name, err_text(rc));
	streak_add_failure(&r->streak, clock_now_ms(), MAX_GAP_MS, err_text(rc),
			   metadb_last_error(db));
	job_note_error(job, r->streak.error);
}

void job_record_postponed(struct job *job, const char *error)
{
	struct job_runner *r = runner_of(job);

	log_warn("background job postponed an item", "job=\"%s\" err=\"%s\"", r->name, error);
	streak_add_failure(&r->streak, clock_now_ms(), MAX_GAP_MS, "item postponed", error);
	job_note_error(job, r->streak.error);
}

static bool is_stalled(const struct job_runner *r)
{
	return r->round_began_ms != 0 && !r->job.may_run_long &&
	       clock_now_ms() - r->round_began_ms >= settings()->keeper_stall_timeout;
}

json_t *jobs_describe(const struct jobs *jobs)
{
	json_t *list = json_array();
	char text[STREAK_TEXT_MAX];

	for (const struct job_runner *r = jobs->runner; r < jobs->runner + jobs->count; r++) {
		const char *state = r->skipped || r->success_at == 0 ? "waiting" : "ok";

		if (r->failing || streak_describe(&r->streak, clock_now_ms(), "", text) != NULL)
			state = "failing";
		else if (is_stalled(r))
			state = "stalled";
		json_array_append_new(
			list, json_pack("[ssIIsb]", r->name, state, (json_int_t)r->success_at,
					(json_int_t)r->error_at, r->error, r->backlog));
	}
	return list;
}

void jobs_print_rounds(const struct jobs *jobs, FILE *out)
{
	for (const struct job_runner *r = jobs->runner; r < jobs->runner + jobs->count; r++)
		fprintf(out, "job \"%s\": last round %lld, last complete round %lld\n", r->name,
			(long long)r->rounds, (long long)r->complete_round);
	fprintf(out, "the keeper is %s; last activity: %s, %lld s ago\n",
		jobs->quiet ? "quiet" : "active", jobs->activity,
		(long long)(clock_now_ms() - jobs->active_ms) / 1000);
}

const char *jobs_describe_failures(const struct jobs *jobs, struct arena *a)
{
	const char *lines = "";
	char text[STREAK_TEXT_MAX];

	for (size_t i = 0; i < jobs->count; i++) {
		const struct job_runner *r = &jobs->runner[i];
		const char *subject = arena_printf(a, "the job \"%s\"", r->name);
		int64_t round_ms = clock_now_ms() - r->round_began_ms;

		if (streak_describe(&r->streak, clock_now_ms(), subject, text) != NULL)
			lines = arena_printf(a, "%s%s\n", lines, text);
		else if (is_stalled(r))
			lines = arena_printf(a, "%s%s has not finished its run for %lld s\n",
					     lines, subject, (long long)round_ms / 1000);
	}
	return lines;
}

void jobs_forget_failures(struct jobs *jobs)
{
	for (size_t i = 0; i < jobs->count; i++)
		jobs->runner[i].streak = (struct streak){};
}

bool await_job_has_work(struct job *job, enum work_kind kind)
{
	struct work_delays delays = {settings()->keeper_restore_window,
				     settings()->keeper_trash_window,
				     settings()->keeper_retention_interval};
	struct job_runner *r = runner_of(job);

	r->no_work = !r->backlog &&
		     await_pending_work(job->keeper->jobs->pending_work, kind, delays) == 0;
	/* These kinds also recur in an unused registry. */
	if (!r->no_work && kind != WORK_CACHES && kind != WORK_GARBAGE &&
	    kind != WORK_RETENTION && kind != WORK_GITHUB)
		jobs_note_activity(job->keeper->jobs, r->name);
	return !r->no_work;
}

/* Wakes the jobs for which this is the nearest tick. */
static void on_tick(void *arg)
{
	struct jobs *jobs = arg;
	int64_t now = clock_now_ms();

	set_quiet(jobs, now - jobs->active_ms >= QUIET_AFTER_MS);
	for (size_t i = 0; i < jobs->count; i++) {
		struct job_runner *r = &jobs->runner[i];
		int64_t due_ms = jobs->quiet ? r->quiet_due_ms : r->due_ms;

		if (r->sleeper != NULL && due_ms <= now + TICK_MS / 2) {
			waiter_done(r->sleeper, 0);
			r->sleeper = NULL;
		}
	}
	timer_start_aligned(&jobs->tick, TICK_MS);
}

/*
 * A delay that is a multiple of TICK_MS ends at the nearest tick. Jobs that wake up together
 * share their check for work, and cost the keeper and PostgreSQL less CPU time. In a
 * quiet keeper, all jobs without work wake up at multiples of the same period.
 */
static int await_next_round(struct job_runner *r)
{
	int64_t delay_ms = r->job.delay_ms, now = clock_now_ms();
	struct waiter w;
	int rc;

	if (r->backlog)
		return await_sleep(r->backlog_ms);
	if (delay_ms < TICK_MS || delay_ms % TICK_MS != 0)
		return await_sleep(delay_ms);
	waiter_init(&w);
	r->sleeper = &w;
	r->due_ms = r->quiet_due_ms = now + delay_ms;
	/* A job that has this period anyway is only aligned with the others. */
	if (delay_ms == QUIET_CHECK_MS || (r->no_work && delay_ms <= 2 * QUIET_CHECK_MS))
		r->quiet_due_ms = roundup(now + TICK_MS / 2, MAX(delay_ms, QUIET_CHECK_MS));
	rc = task_wait(&w, "the next round", TASK_NO_TIMEOUT);
	r->sleeper = NULL;
	return rc;
}

static bool requirement_met(const struct keeper *k, enum job_requirement requirement)
{
	if (requirement == JOB_REQUIRES_CLUSTER)
		return k->reachable && k->adopted && !k->reach.yields &&
		       map_watch_view(k->cluster.map) != NULL;
	return requirement == JOB_REQUIRES_NOTHING || k->reachable;
}

static void TASK_ENTRY run_job(void *arg)
{
	struct job_runner *r = arg;
	struct job *job = &r->job;

	while (!job->keeper->stopping) {
		int64_t errors = r->errors;
		int rc = 0;

		job->delay_ms = r->interval_ms;
		r->no_work = false;
		r->rounds++;
		r->round_began_ms = clock_now_ms();
		r->skipped = !requirement_met(job->keeper, r->requirement);
		if (!r->skipped)
			rc = r->await_round(job);
		r->round_began_ms = 0;
		if (rc == -ECANCELED)
			break;
		r->streak.succeeded |= rc >= 0;
		job_record_failure(job, rc);
		if (rc >= 0 && !r->skipped && r->errors == errors) {
			r->success_at = time(NULL);
			r->failing = false;
			if (rc == 0)
				r->complete_round = r->rounds;
		}
		r->backlog = rc > 0;
		if (r->backlog)
			jobs_note_activity(job->keeper->jobs, r->name);
		if (await_next_round(r) < 0)
			break;
	}
	r->task = NULL;
}

int jobs_start(struct keeper *k)
{
	const struct job_runner table[] = {
#define JOB(name, function, requirement, interval, backlog) \
	{name, function, JOB_REQUIRES_##requirement, interval, backlog, .job = {.keeper = k}},
#include "metadb/keeper/jobs/job_table.h"
#undef JOB
	};

	k->jobs = xcalloc(1, sizeof(*k->jobs) + sizeof(table));
	k->jobs->count = countof(table);
	memcpy(k->jobs->runner, table, sizeof(table));
	k->jobs->db = k->db;
	jobs_note_activity(k->jobs, "start");
	k->jobs->pending_work = pending_work_new(k->loop, k->db);
	timer_init(&k->jobs->tick, k->loop, on_tick, k->jobs);
	timer_start_aligned(&k->jobs->tick, TICK_MS);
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
	if (jobs == NULL)
		return;
	for (size_t i = 0; i < jobs->count; i++) {
		struct job *job = &jobs->runner[i].job;

		if (job->cleanup != NULL)
			job->cleanup(job->state);
		free(job->state);
		json_decref(job->retry_ms);
	}
	batch_free(jobs->pending_work);
	timer_fini(&jobs->tick);
	free(jobs);
}
