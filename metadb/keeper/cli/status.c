/* The subcommand status: prints the list of problems. It needs no gateway and no token. */
#include <stdio.h>
#include <stdlib.h>

#include "metadb/keeper/cli/commands.h"
#include "metadb/problems/list.h"
#include "proto/base/log.h"
#include "proto/json/problem_text.h"

int await_status_command(struct invocation *in)
{
	json_t *list;
	int status;

	if (await_problem_list(in->db, &list) < 0)
		log_debug("cannot read the list of problems", NULL); /* the list says why */
	if (command_switch(in, "--json")) {
		json_dumpf(list, stdout, JSON_COMPACT);
		putchar('\n');
	} else {
		problem_text_print(stdout, list);
	}
	status = problem_text_needs_action(list) ? EXIT_FAILURE : EXIT_SUCCESS;
	json_decref(list);
	return status;
}
