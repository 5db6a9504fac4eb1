/* Runs the function of a command, and gives it its options and error messages. */
#include "metadb/cli/commands.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "metadb/core/primary.h"
#include "proto/async/task.h"
#include "proto/base/log.h"
#include "proto/settings/settings.h"

const char *command_option(const struct invocation *in, const char *name)
{
	return arguments_find(&in->args, name);
}

bool command_switch(const struct invocation *in, const char *name)
{
	return command_option(in, name) != NULL;
}

int command_fail(const struct invocation *in, int status, const char *fmt, ...)
{
	va_list args;

	va_start(args, fmt);
	fprintf(stderr, "packhouse-metadb: %s: %s\n", in->name,
		arena_vprintf(in->arena, fmt, args));
	va_end(args);
	return status;
}

int command_usage_error(const char *fmt, ...)
{
	/* `packhouse` passes the command that the user typed, such as "packhouse bucket". */
	const char *typed = getenv("_PACKHOUSE_COMMAND");
	struct arena *a = arena_new();
	va_list args;

	va_start(args, fmt);
	fprintf(stderr, "packhouse-metadb: %s; see `%s --help`\n", arena_vprintf(a, fmt, args),
		typed != NULL ? typed : "packhouse-metadb");
	va_end(args);
	arena_free(a);
	return EXIT_USAGE;
}

const char *command_standby_url(const struct invocation *in)
{
	const char *url = settings()->database_standby_url;
	bool uri =
		strncmp(url, "postgres://", 11) == 0 || strncmp(url, "postgresql://", 13) == 0;

	return arena_printf(in->arena, "%s%ctarget_session_attrs=any", url,
			    !uri	       ? ' '
			    : strchr(url, '?') ? '&'
					       : '?');
}

static int fail_for_former_primary(const struct invocation *in, const struct metadb *db)
{
	return command_fail(
		in, EXIT_FAILURE,
		"%s. Start its successor, or restore the connection to it. If it is "
		"lost, see \"A former primary\" in the manual (high-availability.md)",
		metadb_former_primaries(db));
}

const char *command_primary_url(const struct invocation *in, const char *url)
{
	struct loop *loop = loop_new();
	struct metadb_options options;
	struct metadb *db;
	char *found;

	metadb_options_load_command(&options, "packhouse-metadb");
	options.url = url;
	options.auxiliary = true;
	db = metadb_open(loop, &options);
	found = metadb_find_primary(db);
	if (found != NULL) {
		url = arena_strdup(in->arena, found);
	} else if (*metadb_former_primaries(db) != '\0') {
		fail_for_former_primary(in, db);
		url = NULL;
	}
	free(found);
	metadb_close(db);
	loop_free(loop);
	return url;
}

struct job {
	struct invocation *in;
	bool ended;
	int rc;
};

static void TASK_ENTRY job_main(void *arg)
{
	struct job *job = arg;

	task_caller()->waits_for_database =
		true; /* its writes are acknowledged like a request's */
	job->rc = job->in->command->run(job->in);
	job->ended = true;
}

static int run_in_task(struct invocation *in)
{
	struct job job = {.in = in};
	struct metadb_options options;
	struct loop *loop;

	log_open("metadb", LOG_ERROR); /* the command itself reports a lost connection */
	metadb_options_load_command(&options,
				    arena_printf(in->arena, "packhouse-metadb %s", in->name));
	if ((in->command->flags & SHORT_TIMEOUT) != 0)
		options.timeout_ms = settings()->database_timeout;
	options.accepts_former = command_switch(in, "--discard-newer");
	in->loop = loop = loop_new();
	in->db = metadb_open(loop, &options);
	if (task_spawn(loop, in->name, NULL, job_main, &job) == NULL)
		fatal("cannot start a task");
	while (!job.ended)
		loop_turn(loop, 1000);
	if (job.rc == ERR_UNAVAILABLE && !metadb_up(in->db, NULL) &&
	    *metadb_former_primaries(in->db) != '\0')
		job.rc = fail_for_former_primary(in, in->db);
	else if (job.rc == ERR_UNAVAILABLE && !metadb_up(in->db, NULL))
		job.rc = command_fail(in, EXIT_FAILURE,
				      "the primary database is unavailable; start it or check "
				      "database.url, then try again. `packhouse status` shows "
				      "what still works. Reason: %s",
				      metadb_error_text(in->db, job.rc));
	else if (job.rc < 0)
		job.rc = command_fail(
			in, EXIT_FAILURE, "%s%s", metadb_error_text(in->db, job.rc),
			job.rc == ERR_UNKNOWN_OUTCOME ? "; the change may have been made" : "");
	metadb_close(in->db);
	loop_free(loop);
	return job.rc;
}

int command_run(struct invocation *in)
{
	int rc = in->command->flags & IN_TASK ? run_in_task(in) : in->command->run(in);

	if (rc < 0)
		return command_fail(in, EXIT_FAILURE, "%s", err_text(rc));
	return rc == 0 && (fflush(stdout) != 0 || ferror(stdout)) ? EXIT_FAILURE : rc;
}
