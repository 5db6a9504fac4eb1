/* The subcommand check: runs the consistency check in this process, and prints its result. */
#include "metadb/keeper/repair/check.h"

#include <stdlib.h>
#include <string.h>

#include "metadb/cli/commands.h"
#include "proto/async/task.h"
#include "proto/async/zsock.h"
#include "proto/base/log.h"
#include "proto/base/metrics.h"
#include "proto/json/check_text.h"
#include "proto/settings/settings.h"

constexpr int PROGRESS_MS = 5000;

struct check_command {
	struct check_run run;
	bool json;
	int status; /* negative until the check has ended */
};

static void TASK_ENTRY check_main(void *arg)
{
	struct check_command *c = arg;
	json_t *result = NULL;
	int rc = await_check_run(&c->run, &result);

	if (rc < 0) {
		for (char *rest = c->run.unreachable; rest != NULL && *rest != '\0';) {
			rest += *rest == ' ';
			fprintf(stderr, "packhouse-metadb: check: %s\n", strsep(&rest, ";"));
		}
		fprintf(stderr, "packhouse-metadb: check: %s\n",
			metadb_error_text(c->run.db, rc));
	} else if (c->json) {
		json_dumpf(result, stdout, 0);
		puts("");
	} else {
		check_text_print(stdout, result);
	}
	c->status = fflush(stdout) != 0 ? CANNOT_CHECK : check_exit_status(result);
	json_decref(result);
}

static int run_check(long sample, bool json)
{
	struct cluster cluster = {};
	struct check_command c = {{.cluster = &cluster, .sample = sample}, json, -1};
	const struct check_progress *progress = &c.run.progress;
	struct metadb_options options;
	struct buf_pool *pool;
	int64_t print_ms = 0;
	bool keyed;

	log_open("metadb", LOG_ERROR);
	if (keeper_identify(&keyed) < 0)
		return CANNOT_CHECK;
	metrics_setup(1);
	zsock_setup(1);
	c.run.loop = loop_new();
	pool = buf_pool_new(c.run.loop, (size_t)settings()->buffers_budget);
	metadb_options_load(&options, "packhouse-metadb-check");
	options.timeout_ms = CHECK_STATEMENT_MS;
	c.run.db = metadb_open(c.run.loop, &options);
	cluster_open(&cluster, c.run.loop, pool, c.run.db, "packhouse-metadb-check");
	if (task_spawn(c.run.loop, "check", NULL, check_main, &c) == NULL)
		fatal("cannot start a task");
	while (c.status < 0) {
		loop_turn(c.run.loop, 1000);
		if (!json && clock_now_ms() >= print_ms &&
		    check_progress_print(stderr, progress->phase, progress->remaining))
			print_ms = clock_now_ms() + PROGRESS_MS;
	}
	cluster_close(&cluster);
	metadb_close(c.run.db);
	zsock_teardown();
	buf_pool_free(pool);
	loop_free(c.run.loop);
	return c.status;
}

int keeper_check(struct invocation *in)
{
	const char *text = command_option(in, "--sample");
	char *end;
	long sample = text != NULL ? strtol(text, &end, 10) : 0;

	if (text != NULL && (*end != '\0' || sample < 1 || sample > PARTITIONS))
		return command_usage_error("--sample must be a number of partitions, not %s",
					   text);
	if (*settings()->site_name != '\0')
		return command_fail(in, EXIT_USAGE,
				    "a second site has no disks to check: run this command at "
				    "the first site");
	return run_check(sample, command_switch(in, "--json"));
}
