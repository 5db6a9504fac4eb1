/*
 * The `nodes` subcommand. It only writes to the database; keepers carry out the changes.
 *
 * A change is planned before it is written, and is rejected if it could not complete. All nodes
 * in one command are planned together, so that no data moves twice.
 */
#include "metadb/keeper/cli/nodes.h"

#include <stdlib.h>
#include <string.h>

#include "metadb/cluster/mark_out.h"
#include "metadb/cluster/node_change.h"
#include "metadb/cluster/replicas.h"
#include "metadb/keeper/keeper.h"
#include "proto/async/task.h"
#include "proto/base/log.h"
#include "proto/settings/value.h"

#define REFUSED	     1
#define WRONG_USAGE  2
#define WAIT_MS	     1000
#define WEIGHT_MAX   10000
#define PAUSE_MAX_MS (366 * 86400000LL)

static const struct action {
	const char *word;
	enum node_state state;
	bool leaves, measure;
} actions[] = {
	{"admit", NODE_ACTIVE, false, true},	{"keep", NODE_ACTIVE, false, false},
	{"drain", NODE_DRAINING, false, false}, {"remove", NODE_DRAINING, true, false},
	{"out", NODE_OUT, false, false},
};

struct command {
	const struct nodes_options *options;
	size_t names; /* node names that follow the action */
	int64_t lose; /* blobs that may be lost with a dead disk */
	struct metadb *db;
	bool ended;
	int status;
	/* The latest snapshot of the cluster: */
	struct arena *arena;
	struct layout layout;
	struct plan plan;
};

static int print_error(int status, const char *what, const char *word)
{
	fprintf(stderr, "packhouse-metadb: nodes: %s%s\n", what, word);
	return status;
}

static void free_snapshot(struct command *c)
{
	plan_free(&c->plan);
	layout_fini(&c->layout);
	arena_free(c->arena);
	c->arena = NULL;
}

static int await_load_snapshot(struct command *c)
{
	int rc;

	if (c->arena != NULL)
		free_snapshot(c);
	c->arena = arena_new();
	rc = await_layout(c->db, c->arena, &c->layout);
	if (rc == 0 && c->layout.map.epoch == 0)
		return print_error(REFUSED, "there is no cluster map yet: ",
				   "the keeper creates it once all storage daemons in "
				   "cluster.daemons have registered");
	plan_free(&c->plan);
	return rc < 0 ? rc : layout_plan(&c->layout, &c->plan);
}

static struct layout_node *find_node(struct command *c, const char *name)
{
	for (size_t i = 0; i < c->layout.nodes; i++)
		if (strcmp(c->layout.node[i].name, name) == 0)
			return &c->layout.node[i];
	return NULL;
}

/* Plans the change, and rejects it if it could not complete. */
static int try_change(struct command *c, const struct node_change *change,
		      struct layout_node **node)
{
	const struct nodes_options *o = c->options;
	const struct layout_node *which;
	const char *why;
	char text[256];
	int rc;

	for (size_t i = 0; i < c->names; i++) {
		node[i] = find_node(c, o->word[i + 1]);
		if (node[i] == NULL)
			return print_error(REFUSED, "unknown storage daemon: ", o->word[i + 1]);
	}
	plan_free(&c->plan);
	rc = layout_try_change(&c->layout, node, c->names, change, &c->plan, &why, &which);
	if (rc != ERR_CONFLICT)
		return rc;
	if (which == NULL)
		return print_error(REFUSED, "the change could not be completed: ", why);
	snprintf(text, sizeof(text), "%s: ", why);
	return print_error(REFUSED, text, which->name);
}

/* True if the command names this node. */
static bool is_named(const struct command *c, const struct layout_node *n)
{
	for (size_t i = 0; i < c->names; i++)
		if (strcmp(c->options->word[i + 1], n->name) == 0)
			return true;
	return false;
}

static int print_loss_error(const struct command *c, const struct layout_node *n)
{
	char text[320], count[32];

	snprintf(text, sizeof(text),
		 "some layers are reported as lost, and %s may hold their last replicas. "
		 "Reconnect the disk and run `nodes keep`, or accept the loss with `nodes "
		 "remove NAME lose=N`, where N is ",
		 n->name);
	snprintf(count, sizeof(count), "%lld", (long long)c->layout.lost_hot);
	return print_error(REFUSED, text, count);
}

/*
 * Removes a dead disk if no blobs are lost, or if the command accepts the loss for this disk.
 * Commands that do not name the disk neither report it nor wait for it.
 */
static int await_remove_dead_node(struct command *c, const struct layout_node *n, bool *leaving)
{
	bool named = is_named(c, n);
	int64_t lose = named ? c->lose : 0;
	int rc;

	if (c->layout.lost_hot > lose)
		return named ? print_loss_error(c, n) : 0;
	*leaving = true;
	rc = await_node_leave(c->db, n->id, 0, c->layout.map.epoch, lose);
	return rc < 0 ? rc : 0;
}

/* Reloads the layout. Sets *leaving if a node is still to be removed and can be. */
static int await_pending_removals(struct command *c, bool *leaving)
{
	int rc = await_load_snapshot(c);

	*leaving = false;
	for (size_t i = 0; rc == 0 && i < c->layout.nodes; i++) {
		const struct layout_node *n = &c->layout.node[i];

		if (layout_leaves_dead(&c->layout, n))
			rc = await_remove_dead_node(c, n, leaving);
		else
			*leaving = *leaving || n->remove_when_empty;
	}
	return rc;
}

/*
 * True if a node that the command is emptying still has places. The plan omits those while the
 * other nodes are unreachable or full.
 */
static bool is_emptying(const struct command *c)
{
	for (size_t i = 0; i < c->layout.nodes; i++) {
		const struct layout_node *n = &c->layout.node[i];

		if (is_named(c, n) && n->state != NODE_ACTIVE &&
		    layout_places(&c->layout, n->id) > 0)
			return true;
	}
	return false;
}

/* Waits until rebalancing has finished and all nodes have been drained or removed. */
static int await_rebalanced(struct command *c)
{
	for (;;) {
		bool leaving;
		int rc = await_pending_removals(c, &leaving);

		if (rc != 0)
			return rc;
		if (c->layout.moves + c->plan.move_count == 0 && !leaving && !is_emptying(c) &&
		    c->layout.replicas == c->layout.map.replicas)
			return 0;
		rc = await_sleep(WAIT_MS);
		if (rc < 0)
			return rc;
	}
}

/* Parses arguments such as `remove storage-3 lose=17`. */
static int parse_names(struct command *c, const struct action *action)
{
	const struct nodes_options *o = c->options;
	const char *last = o->word[o->words - 1];
	char *end = NULL;

	c->names = o->words - 1;
	if (strncmp(last, "lose=", 5) != 0)
		return 0;
	c->lose = strtoll(last + 5, &end, 10);
	c->names--;
	if (!action->leaves || end == last + 5 || *end != '\0' || c->lose < 0 || c->names == 0)
		return print_error(
			WRONG_USAGE,
			"expected `remove NAME lose=N`, where N is the number of lost "
			"layers, not ",
			last);
	return 0;
}

static int await_change_nodes(struct command *c, const struct action *action)
{
	const struct nodes_options *o = c->options;
	struct node_change change = {action->state, action->leaves, action->measure, NULL};
	struct layout_node *node[NODES_WORDS_MAX];
	bool leaving;
	int rc = parse_names(c, action);

	if (rc == 0)
		rc = try_change(c, &change, node);
	if (rc != 0)
		return rc;
	if (o->dry_run) {
		nodes_print_plan(&c->layout, &c->plan, o->json, stdout);
		return 0;
	}
	rc = await_nodes_apply(c->db, node, c->names, &change);
	if (rc == 0 && o->wait)
		rc = await_rebalanced(c);
	else if (rc == 0)
		rc = await_pending_removals(c, &leaving);
	if (rc == 0)
		nodes_print(&c->layout, &c->plan, o->json, stdout);
	return rc;
}

/* set NAME weight=50 host=h2 */
static int await_set(struct command *c)
{
	const struct nodes_options *o = c->options;
	const struct layout_node *n = o->words < 3 ? NULL : find_node(c, o->word[1]);
	const char *host = NULL;
	long weight = 0;
	int rc;

	if (o->words < 3)
		return print_error(
			WRONG_USAGE,
			"set requires a daemon name followed by weight=N or host=NAME", "");
	if (n == NULL)
		return print_error(REFUSED, "unknown storage daemon: ", o->word[1]);
	for (size_t i = 2; i < o->words; i++) {
		const char *word = o->word[i];
		char *end = NULL;

		if (strncmp(word, "weight=", 7) == 0)
			weight = strtol(word + 7, &end, 10);
		else if (strncmp(word, "host=", 5) == 0 && strlen(word + 5) < NODE_NAME_MAX)
			host = word + 5;
		else
			return print_error(WRONG_USAGE,
					   "set accepts only weight=N and host=NAME, not ",
					   word);
		if (end != NULL && (*end != '\0' || weight < 1 || weight > WEIGHT_MAX))
			return print_error(
				WRONG_USAGE,
				"the weight must be a percentage of the daemon's normal share, "
				"from 1 to 10000: ",
				word);
	}
	rc = await_node_set(c->db, NULL, n->id, (unsigned)weight, host);
	return rc < 0 ? rc : 0;
}

/* replicas 3 */
static int await_replicas(struct command *c)
{
	const struct nodes_options *o = c->options;
	unsigned now = c->layout.map.replicas;
	char *end = NULL;
	long n = o->words == 2 ? strtol(o->word[1], &end, 10) : 0;
	int rc;

	if (n < 1 || n > MAP_REPLICAS_MAX || *end != '\0')
		return print_error(WRONG_USAGE, "replicas requires a number from 1 to 8", "");
	plan_free(&c->plan);
	rc = layout_try_replicas(&c->layout, (unsigned)n, &c->plan);
	if (rc < 0)
		return rc;
	if (n > now && c->plan.blocked_by != NULL)
		return print_error(REFUSED,
				   "the change could not be completed: ", c->plan.blocked_by);
	if (o->dry_run) {
		nodes_print_plan(&c->layout, &c->plan, o->json, stdout);
		return 0;
	}
	rc = await_replicas_set(c->db, NULL, (unsigned)n);
	if (rc >= 0)
		rc = o->wait ? await_rebalanced(c) : await_load_snapshot(c);
	if (rc == 0)
		nodes_print(&c->layout, &c->plan, o->json, stdout);
	return rc;
}

/* pause 2h, pause 30m */
static int await_pause(struct command *c)
{
	const struct nodes_options *o = c->options;
	int64_t ms;
	int rc;

	if (o->words != 2 || duration_parse(o->word[1], 0, &ms) < 0 || ms > PAUSE_MAX_MS)
		return print_error(WRONG_USAGE,
				   "pause requires a duration of at most 366d, such as ",
				   DURATION_EXAMPLE);
	rc = o->out ? await_out_pause(c->db, NULL, ms) : await_moves_pause(c->db, NULL, ms);
	return rc < 0 ? rc : 0;
}

static int await_resume(struct command *c)
{
	int rc = await_moves_pause(c->db, NULL, 0);

	if (rc >= 0)
		rc = await_out_pause(c->db, NULL, 0);
	return rc < 0 ? rc : 0;
}

static int await_command(struct command *c)
{
	const struct nodes_options *o = c->options;
	const char *word = o->words == 0 ? "" : o->word[0];
	int rc = await_load_snapshot(c);

	if (rc != 0)
		return rc;
	for (size_t i = 0; i < sizeof(actions) / sizeof(actions[0]); i++) {
		if (strcmp(word, actions[i].word) != 0)
			continue;
		return o->words > 1
			       ? await_change_nodes(c, &actions[i])
			       : print_error(WRONG_USAGE,
					     "expected one or more daemon names after ", word);
	}
	if (o->words == 0)
		nodes_print(&c->layout, &c->plan, o->json, stdout);
	else if (o->dry_run && strcmp(word, "replicas") != 0)
		rc = print_error(WRONG_USAGE, "--dry-run is not available for ", word);
	else if (strcmp(word, "set") == 0)
		rc = await_set(c);
	else if (strcmp(word, "replicas") == 0)
		rc = await_replicas(c);
	else if (strcmp(word, "pause") == 0)
		rc = await_pause(c);
	else if (strcmp(word, "resume") == 0 && o->words == 1)
		rc = await_resume(c);
	else
		rc = print_error(
			WRONG_USAGE,
			"expected admit, drain, keep, out, remove, set, replicas, pause "
			"or resume, not ",
			word);
	return rc;
}

static void TASK_ENTRY command_main(void *arg)
{
	struct command *c = arg;

	c->status = await_command(c);
	free_snapshot(c);
	c->ended = true;
}

int keeper_nodes(const struct nodes_options *o)
{
	struct command c = {.options = o};
	struct metadb_options options;
	struct loop *loop;

	log_open("metadb", LOG_WARN);
	metadb_options_load_command(&options, "packhouse-metadb nodes");
	loop = loop_new();
	c.db = metadb_open(loop, &options);
	if (task_spawn(loop, "nodes", NULL, command_main, &c) == NULL)
		fatal("cannot start a task");
	while (!c.ended)
		loop_turn(loop, 1000);
	metadb_close(c.db);
	loop_free(loop);
	if (c.status < 0)
		return print_error(REFUSED, err_text(c.status), "");
	return fflush(stdout) == 0 ? c.status : REFUSED;
}
