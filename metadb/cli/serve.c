/*
 * The subcommand serve: sets up the keeper, runs it and shuts it down.
 *
 * On SIGTERM or SIGINT the node registry refuses announcements, the long-running tasks are
 * cancelled, and the event loop ends when no task is left. The keeper has no state of its own
 * to save: everything is in PostgreSQL.
 */
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "metadb/cli/commands.h"
#include "metadb/core/modes.h"
#include "metadb/keeper/enrollment.h"
#include "metadb/keeper/jobs/job.h"
#include "metadb/problems/reporter.h"
#include "proto/async/health_listener.h"
#include "proto/async/task.h"
#include "proto/async/thread_pool.h"
#include "proto/async/zkeys.h"
#include "proto/async/zsock.h"
#include "proto/base/log.h"
#include "proto/base/metrics.h"
#include "proto/base/plain_text.h"
#include "proto/compute/compute.h"
#include "proto/outgoing/outgoing.h"
#include "proto/problems/problems.h"
#include "proto/settings/confine.h"
#include "proto/settings/log_limit.h"
#include "proto/settings/process.h"
#include "proto/settings/settings.h"

constexpr int DRAIN_TICK_MS = 20;
constexpr int TARGETS_MAX = 1 << 20;

static bool ready(void *arg, FILE *why)
{
	struct keeper *k = arg;

	if (k->stopping)
		fprintf(why, "stopping\n");
	else if (!metadb_up(k->db, why))
		return false;
	else if (k->schema_version < schema_version_needed())
		fprintf(why, "the database has schema version %d, but this program needs %d\n",
			k->schema_version, schema_version_needed());
	else if (!k->reachable)
		fprintf(why, "cannot use the database: %s\n",
			metadb_error_text(k->db, ERR_UNAVAILABLE));
	else if (k->figures.epoch == 0)
		fprintf(why,
			"no cluster map yet: %lld of %zu storage daemons have registered\n",
			(long long)k->figures.nodes, k->daemons);
	else {
		if (k->waits)
			fprintf(why, "uploads, repairs and deletions are suspended until you "
				     "run `packhouse-metadb adopt`\n");
		return true;
	}
	return false;
}

static void print_metrics(void *arg, FILE *out)
{
	struct keeper *k = arg;

	metric_set(M_LOOP_LAG_US, loop_take_lag_us(k->loop));
	metric_set(M_BUF_USED, (int64_t)buf_used(k->pool));
	metric_set(M_TASKS, (int64_t)task_count());
	metric_set(M_KEEPER_EPOCH, k->figures.epoch);
	metric_set(M_KEEPER_NODES, k->figures.nodes);
	metric_set(M_KEEPER_NODES_ALIVE, k->figures.nodes_alive);
	metric_set(M_KEEPER_OWING, k->figures.partitions_due);
	metric_set(M_KEEPER_LACKING, k->figures.partitions_under_replicated);
	metric_set(M_KEEPER_UPLOADS, k->figures.uploads_open);
	metric_set(M_KEEPER_ADOPTED, k->adopted);
	metric_set(M_KEEPER_BEHIND, k->behind);
	metric_set(M_KEEPER_MODE, (int64_t)mode_seen(k->db));
	metrics_print(out, "packhouse_keeper");
}

static void print_tasks(void *arg, FILE *out)
{
	struct keeper *k = arg;

	task_dump(out, clock_now_ms());
	jobs_print_rounds(k->jobs, out);
}

static void on_drain(void *arg)
{
	struct keeper *k = arg;

	if (task_count() == 0)
		loop_stop(k->loop);
	else
		timer_start(&k->drain, DRAIN_TICK_MS);
}

static void on_stop_signal(void *arg)
{
	struct keeper *k = arg;

	if (k->stopping)
		return;
	log_info("stopping", NULL);
	k->stopping = true;
	jobs_stop(k->jobs);
	timer_start(&k->drain, DRAIN_TICK_MS);
}

/* "a,b, c" → names */
static void split_daemons(struct keeper *k)
{
	char *save = NULL;
	char *text = xstrdup(settings()->cluster_daemons);

	k->daemon_names = text;
	for (char *name = strtok_r(text, ", ", &save); name != NULL;
	     name = strtok_r(NULL, ", ", &save)) {
		if (k->daemons == DAEMONS_MAX)
			fatal("cluster.daemons lists more than %d daemons", DAEMONS_MAX);
		k->daemon[k->daemons++] = name;
	}
}

/* The file is read each time: who writes it need not restart the keeper. */
static bool print_targets(void *, FILE *out)
{
	const char *path = settings()->keeper_targets, *why;
	struct arena *a = arena_new();
	struct slice text = {};
	bool known = *path != '\0' && plain_text_file(a, path, TARGETS_MAX, &text, &why) == 0;

	if (known)
		fwrite(text.data, 1, text.len, out);
	else
		fprintf(out, "%s\n",
			*path == '\0' ? "keeper.targets is not set; set it to a file that "
					"lists the scrape targets"
				      : why);
	arena_free(a);
	return known;
}

static int start(struct keeper *k)
{
	static const struct probe_hooks hooks = {.ready = ready,
						 .metrics = print_metrics,
						 .tasks = print_tasks,
						 .targets = print_targets};
	struct metadb_options options;
	int rc;

	metadb_options_load(&options, "packhouse-metadb");
	options.marks_former = true;
	k->db = metadb_open(k->loop, &options);
	rc = probe_open(k->loop, settings()->keeper_private, &hooks, k, &k->probe);
	if (rc == 0)
		rc = keeper_identify(&k->keyed);
	if (rc < 0)
		return rc;
	if (k->keyed)
		enrollment_start(k);
	rc = node_registry_open(k, &k->registry);
	if (rc < 0)
		return rc;
	keeper_lease_begin(&k->lease, node_registry_address(k->registry));
	problem_set_undecided(PROBLEM_KEEPER_JOB_FAILING); /* until its first check */
	k->problems = problem_reporter_new(k->db, k->lease.endpoint, NULL);
	cluster_open(&k->cluster, k->loop, k->pool, k->db, "packhouse-metadb");
	k->planner = thread_pool_new(k->loop, "planner", 1);
	compute_open(k->loop);
	k->outgoing = outgoing_new(k->loop);
	k->bucket.transfer = (struct transfer){k->loop, k->db, k->cluster.store,
					       bucket_new(k->loop, BUCKET_IN_KEEPER),
					       .rate = settings()->bucket_rate};
	k->bucket.incarnation = k->lease.incarnation;
	k->bucket.pool = k->pool;
	return jobs_start(k);
}

int keeper_serve(struct invocation *)
{
	struct keeper k = {.hears_since_ms = clock_now_ms()};
	int rc;

	confine_process(&(struct confinement){
		.files = {settings()->pidfile, settings()->cluster_key_file}});
	signal(SIGPIPE, SIG_IGN);
	metrics_setup(1);
	metric_set(M_KEEPER_MOVES_LEFT_BYTES, -1); /* not measured yet */
	metric_set(M_KEEPER_MOVES_SECONDS_LEFT, -1);
	zsock_setup(1);
	k.loop = loop_new();
	k.pool = buf_pool_new(k.loop, (size_t)settings()->buffers_budget);
	timer_init(&k.drain, k.loop, on_drain, &k);
	log_limit_start();
	split_daemons(&k);
	rc = start(&k);
	if (rc == 0)
		rc = process_write_pidfile();
	if (rc == 0) {
		loop_on_signal(k.loop, SIGTERM, on_stop_signal, &k);
		loop_on_signal(k.loop, SIGINT, on_stop_signal, &k);
		log_info("keeper started", "schema=%d daemons=%zu", schema_version_needed(),
			 k.daemons);
		loop_run(k.loop);
	}
	node_registry_close(k.registry);
	zkeys_close();
	probe_close(k.probe);
	cluster_close(&k.cluster);
	jobs_free(k.jobs);
	bucket_free(k.bucket.transfer.bucket);
	outgoing_free(k.outgoing);
	throttles_free(&k.paces);
	strays_free(&k.strays);
	free(k.reach.down_since_ms);
	problem_reporter_free(k.problems);
	metadb_close(k.db);
	if (k.planner != NULL)
		thread_pool_free(k.planner);
	compute_close();
	timer_fini(&k.drain);
	zsock_teardown();
	buf_pool_free(k.pool);
	loop_free(k.loop);
	free(k.daemon_names);
	key_rotation_free(&k.key_turns);
	if (k.keys_arena != NULL)
		arena_free(k.keys_arena);
	if (k.debts_arena != NULL)
		arena_free(k.debts_arena);
	if (rc == 0)
		log_info("stopped", NULL);
	return rc == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
