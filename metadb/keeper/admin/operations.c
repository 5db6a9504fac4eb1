/*
 * Runs the consistency checks and forge syncs that site admins request through the API.
 *
 * One task does the work, and a second one renews the lease in the table `operation` and
 * finally stores the outcome. The lease of a dead keeper expires, which readers see as a
 * failure.
 */
#include <string.h>

#include "metadb/forges/sync/sync.h"
#include "metadb/keeper/jobs/job.h"
#include "metadb/keeper/repair/check.h"
#include "metadb/problems/operations.h"
#include "proto/async/task.h"
#include "proto/model/name.h"

constexpr int RENEW_MS = 1000;

struct operation {
	struct keeper *keeper;
	struct arena *arena;
	void (*await_work)(struct operation *o, const json_t *options);
	json_t *row;
	struct check_run check;
	struct task *worker;
	bool ended;
	json_t *result;
	const char *error;
};

/* Its statements can take minutes, so it does not use the connections of the other jobs. */
static void await_check(struct operation *o, const json_t *options)
{
	struct check_run *run = &o->check;
	struct metadb_options connection;
	int rc;

	metadb_options_load_command(&connection, "packhouse-metadb-check");
	connection.timeout_ms = CHECK_STATEMENT_MS;
	connection.connections = 2;
	connection.auxiliary = true;
	run->loop = o->keeper->loop;
	run->db = metadb_open(run->loop, &connection);
	run->cluster = &o->keeper->cluster;
	run->sample = (long)json_integer_value(json_object_get(options, "sample"));
	rc = await_check_run(run, &o->result);
	if (rc < 0)
		o->error = *run->unreachable != '\0'
				   ? run->unreachable
				   : arena_strdup(o->arena, metadb_error_text(run->db, rc));
	metadb_close(run->db);
}

static void await_sync(struct operation *o, const json_t *options)
{
	const char *login = json_string_value(json_object_get(options, "organization"));
	const json_t *removals = json_object_get(options, "removals");
	struct sync_options wanted = {
		.organization =
			login != NULL ? login_fold(o->arena, login, strlen(login)) : NULL,
		.removals = removals != NULL ? arena_printf(o->arena, "%lld",
							    json_integer_value(removals))
					     : NULL,
		.dry_run = json_is_true(json_object_get(options, "dry_run")),
		.prune = json_is_true(json_object_get(options, "prune")),
		.status = json_is_true(json_object_get(options, "status_only")),
	};
	struct sync s = {o->keeper->outgoing, o->keeper->db, &wanted, .arena = o->arena};

	if (await_sync_for_api(&s) < 0)
		o->error = "the sync did not complete";
	o->result = s.result;
}

static int await_renewals(struct operation *o)
{
	const struct check_progress *p = &o->check.progress;

	while (await_sleep(RENEW_MS) == 0) {
		bool ended = o->ended;
		int rc = await_operation_update(o->keeper->db, row_int(o->row, "id"), p->phase,
						p->remaining, o->result, o->error);

		if (rc == 0 ? ended : rc != ERR_UNAVAILABLE && rc != ERR_UNKNOWN_OUTCOME)
			return rc;
	}
	return -ECANCELED;
}

static int await_part(void *arg, struct arena *, size_t part)
{
	struct operation *o = arg;
	int rc = 0;

	if (part == 0) {
		o->worker = task_self();
		o->await_work(o, json_object_get(o->row, "options"));
		o->ended = true;
	} else {
		rc = await_renewals(o);
		if (!o->ended) /* the lease is lost, so another run may begin */
			task_cancel(o->worker);
	}
	return rc;
}

static int await_next(struct job *job, const char *kind,
		      void (*await_work)(struct operation *, const json_t *))
{
	struct operation o = {job->keeper, .await_work = await_work};
	int rc;

	if (!await_job_has_work(job, WORK_OPERATIONS))
		return 0;
	job->may_run_long = true;
	o.arena = arena_new();
	rc = await_operation_claim(o.keeper->db, o.arena, kind, &o.row);
	if (rc == 0)
		rc = await_parallel(o.keeper->loop, kind, 2, 2, await_part, &o);
	if (o.error != NULL)
		job_note_error(job, o.error);
	json_decref(o.result);
	arena_free(o.arena);
	return rc == ERR_NOT_FOUND ? 0 : rc;
}

int await_requested_checks_job(struct job *job)
{
	return await_next(job, "check", await_check);
}

int await_requested_syncs_job(struct job *job)
{
	return await_next(job, "sync", await_sync);
}
