/*
 * The subcommand scanner-token, with which deployments register their own scanner. It needs no
 * gateway and no administrator's token.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "metadb/core/query.h"
#include "metadb/keeper/cli/commands.h"
#include "metadb/trust/scanners.h"
#include "proto/async/task.h"
#include "proto/base/log.h"

#define TOKEN_LINE_MAX 128

struct job {
	struct metadb *db;
	struct arena *arena;
	const char *name;
	const char *token; /* from the file, or ""; afterwards the valid one */
	bool remove, ended;
	int rc;
};

/* A token that is no longer registered may have been revoked, so it is never reactivated. */
static int await_ensure_token(struct job *job)
{
	struct scanner_caller owner;
	int64_t id;
	int rc = await_scanner_authenticate(job->db, job->arena, job->token, &owner);

	if (rc != ERR_NOT_FOUND && (rc < 0 || strcmp(owner.name, job->name) == 0))
		return rc;
	job->token = scanner_token_generate(job->arena);
	return await_scanner_register(job->db, NULL, job->name, job->token, true, &id);
}

static int await_remove(struct job *job)
{
	int64_t id;
	int rc = await_db_int64(
		job->db, DB_READ("SELECT id FROM scanner WHERE name = $1", job->name), &id);

	if (rc == 0)
		rc = await_scanner_delete(job->db, NULL, id);
	return rc == ERR_NOT_FOUND ? 0 : rc;
}

static void TASK_ENTRY job_main(void *arg)
{
	struct job *job = arg;

	job->rc = job->remove ? await_remove(job) : await_ensure_token(job);
	job->ended = true;
}

/* Returns "" if the file is missing or empty. */
static const char *read_token(struct arena *a, const char *path)
{
	char line[TOKEN_LINE_MAX] = "";
	FILE *file = path == NULL ? NULL : strcmp(path, "-") == 0 ? stdin : fopen(path, "re");

	if (file != NULL && fgets(line, sizeof(line), file) == NULL)
		line[0] = '\0';
	if (file != NULL && file != stdin)
		fclose(file);
	return arena_memdup(a, line, strcspn(line, " \t\r\n"));
}

static int run_job(struct job *job)
{
	struct metadb_options options;
	struct loop *loop = loop_new();

	log_open("metadb", LOG_WARN);
	metadb_options_load_command(&options, "packhouse-metadb scanner-token");
	job->db = metadb_open(loop, &options);
	if (task_spawn(loop, "scanner-token", NULL, job_main, job) == NULL)
		fatal("cannot start a task");
	while (!job->ended)
		loop_turn(loop, 1000);
	metadb_close(job->db);
	loop_free(loop);
	if (job->rc < 0 || job->rc == SCANNER_TOO_MANY) {
		fprintf(stderr, "packhouse-metadb: scanner-token for %s: %s\n", job->name,
			job->rc < 0 ? err_text(job->rc)
				    : "there are too many scanners; remove an unused one");
		return EXIT_FAILURE;
	}
	return job->remove || (puts(job->token) >= 0 && fflush(stdout) == 0) ? EXIT_SUCCESS
									     : EXIT_FAILURE;
}

int keeper_scanner_token(const char *name, const char *file, bool remove)
{
	struct job job = {.name = name, .remove = remove};
	int status;

	if (name == NULL || !scanner_name_valid(name)) {
		fprintf(stderr,
			"packhouse-metadb: scanner-token requires --name with 1 to %d "
			"lowercase letters, digits, dots, hyphens and underscores. The name "
			"must begin with a letter or digit\n",
			SCANNER_NAME_MAX);
		return 2;
	}
	job.arena = arena_new();
	job.token = read_token(job.arena, file);
	status = run_job(&job);
	arena_free(job.arena);
	return status;
}
