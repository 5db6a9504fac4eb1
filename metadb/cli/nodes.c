/* The `nodes` subcommand. */
#include "metadb/cli/commands.h"
#include "metadb/cluster/actions/node_action.h"
#include "proto/async/task.h"
#include "proto/json/cluster_text.h"

constexpr int WAIT_MS = 1000;

int await_nodes_command(struct invocation *in)
{
	struct node_request r = {
		.db = in->db,
		.arena = arena_new(),
		.action = in->action,
		.operands = in->args.operands,
		.operand_count = in->args.operand_count,
		.dry_run = command_switch(in, "--dry-run"),
		.out = command_switch(in, "--out"),
	};
	bool warned = false;
	int rc;

	while ((rc = await_node_action(&r)) == 0 && command_switch(in, "--wait") &&
	       json_is_false(json_object_get(r.result, "finished")) &&
	       (rc = await_sleep(WAIT_MS)) == 0) {
		warned = warned || nodes_print_pause(r.arena, r.result);
		arena_free(r.arena);
		r.arena = arena_new();
		r.poll = true;
	}
	if (rc > 0) {
		rc = command_fail(in, rc, "%s", r.refusal);
	} else if (rc == 0 && r.result != NULL && command_switch(in, "--json")) {
		json_dumpf(r.result, stdout, JSON_COMPACT);
		putchar('\n');
	} else if (rc == 0 && r.result != NULL) {
		nodes_print(r.arena, r.result);
	}
	arena_free(r.arena);
	return rc;
}
