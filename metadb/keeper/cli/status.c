/* The subcommand status: prints the list of problems. It needs no gateway and no token. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "metadb/keeper/cli/commands.h"
#include "metadb/problems/list.h"
#include "proto/async/task.h"
#include "proto/base/log.h"
#include "proto/json/problem_text.h"

struct status_command {
	struct metadb *db;
	json_t *list; /* NULL until the task has ended */
};

static void TASK_ENTRY status_main(void *arg)
{
	struct status_command *c = arg;

	if (await_problem_list(c->db, &c->list) < 0)
		log_debug("cannot read the list of problems", NULL); /* the list says why */
}

int keeper_status(bool json)
{
	struct metadb_options options;
	struct status_command c = {0};
	struct loop *loop;
	int status;

	log_open("metadb", LOG_WARN);
	metadb_options_load_command(&options, "packhouse-metadb status");
	loop = loop_new();
	c.db = metadb_open(loop, &options);
	if (task_spawn(loop, "status", NULL, status_main, &c) == NULL)
		fatal("cannot start a task");
	while (c.list == NULL)
		loop_turn(loop, 1000);
	metadb_close(c.db);
	loop_free(loop);
	if (json) {
		json_dumpf(c.list, stdout, JSON_COMPACT);
		putchar('\n');
	} else {
		problem_text_print(stdout, c.list);
	}
	status = problem_text_needs_action(c.list) ? EXIT_FAILURE : EXIT_SUCCESS;
	json_decref(c.list);
	return status;
}
