/* The subcommand adopt: an operator confirms, after a restore or a failover, that this
 * PostgreSQL is the authoritative one. */
#include <stdio.h>
#include <stdlib.h>

#include "metadb/cluster/collect.h"
#include "metadb/keeper/cli/commands.h"
#include "proto/async/task.h"
#include "proto/base/log.h"

struct job {
	struct metadb *db;
	bool ended;
	int rc;
};

static void TASK_ENTRY job_main(void *arg)
{
	struct job *e = arg;

	e->rc = await_cluster_adopt(e->db);
	e->ended = true;
}

int keeper_adopt(void)
{
	struct metadb_options options;
	struct job e = {0};
	struct loop *loop;

	log_open("metadb", LOG_WARN);
	metadb_options_load_command(&options, "packhouse-metadb adopt");
	loop = loop_new();
	e.db = metadb_open(loop, &options);
	if (task_spawn(loop, "adopt", NULL, job_main, &e) == NULL)
		fatal("cannot start a task");
	while (!e.ended)
		loop_turn(loop, 1000);
	metadb_close(e.db);
	loop_free(loop);
	if (e.rc < 0) {
		fprintf(stderr, "packhouse-metadb: adopt: %s\n", err_text(e.rc));
		return EXIT_FAILURE;
	}
	puts(e.rc == 1 ? "adopted: writes are enabled, and the keeper is checking "
			 "all partitions against this database"
		       : "nothing to do: this database is already adopted");
	return EXIT_SUCCESS;
}
