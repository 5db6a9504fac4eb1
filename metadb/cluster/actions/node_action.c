/*
 * The actions of `nodes`. They only write to the database; keepers carry out the changes.
 *
 * A change is planned before it is written, and is rejected if it could not complete. All nodes
 * in one command are planned together, so that no data moves twice.
 */
#include "metadb/cluster/actions/node_action.h"

#include <stdlib.h>
#include <string.h>

#include "metadb/cluster/mark_out.h"
#include "metadb/cluster/replicas.h"
#include "proto/json/json_arena.h"
#include "proto/settings/value.h"

constexpr int WEIGHT_MAX = 10000;
constexpr long long PAUSE_MAX_MS = 366 * 86400000LL;

struct nodes_command;

struct action {
	const char *word;
	size_t operands; /* at most; unless this is 0, one is required */
	int (*await_run)(struct nodes_command *c);
	struct node_change change; /* for await_change_nodes() */
};

struct nodes_command {
	struct node_request *r;
	const char **operands;
	size_t names; /* operands that are node names */
	int64_t lose; /* blobs that may be lost with a dead disk */
	struct metadb *db;
	/* The latest snapshot of the cluster: */
	struct arena *arena;
	struct layout layout;
	struct plan plan;
	/* The planner's input and results: */
	struct node_change change;
	struct layout_node **node;
	unsigned replicas;
	const struct layout_node *which;
	const char *why;
	int rc;
};

#define REFUSE(c, status, ...) \
	((c)->r->refusal = arena_printf((c)->r->arena, __VA_ARGS__), status)

static void run_planner(void *arg)
{
	struct nodes_command *c = arg;

	plan_free(&c->plan);
	if (c->node != NULL)
		c->rc = layout_try_change(&c->layout, c->node, c->names, &c->change, &c->plan,
					  &c->why, &c->which);
	else if (c->replicas > 0)
		c->rc = layout_try_replicas(&c->layout, c->replicas, &c->plan);
	else
		c->rc = layout_plan(&c->layout, &c->plan);
}

/* Plans the change, if there is one, and rejects it if it could not complete. */
static int await_plan(struct nodes_command *c)
{
	if (c->r->threads != NULL)
		await_work(c->r->threads, "a rebalancing plan", run_planner, c);
	else
		run_planner(c);
	if (c->rc == ERR_CONFLICT && c->which != NULL)
		return REFUSE(c, NODES_REFUSED, "%s: %s", c->why, c->which->name);
	if (c->rc == ERR_CONFLICT)
		return REFUSE(c, NODES_REFUSED, "the change could not be completed: %s",
			      c->plan.blocked_by);
	if (c->rc == 0)
		c->r->result = arena_own_json(
			c->r->arena, c->r->dry_run ? layout_plan_json(&c->layout, &c->plan)
						   : layout_report(&c->layout, &c->plan));
	return c->rc;
}

static void free_snapshot(struct nodes_command *c)
{
	plan_free(&c->plan);
	layout_fini(&c->layout);
	arena_free(c->arena);
	c->arena = NULL;
	c->node = NULL;
	c->replicas = 0;
}

static int await_load_snapshot(struct nodes_command *c)
{
	int rc;

	if (c->arena != NULL)
		free_snapshot(c);
	c->arena = arena_new();
	rc = await_layout(c->db, c->arena, &c->layout);
	if (rc == 0 && c->layout.map.epoch == 0)
		return REFUSE(c, NODES_REFUSED,
			      "there is no cluster map yet: the keeper creates it once all "
			      "storage daemons in cluster.daemons have registered");
	return rc;
}

/* True if the command names this node. */
static bool is_named(const struct nodes_command *c, const struct layout_node *n)
{
	for (size_t i = 0; i < c->names; i++)
		if (strcmp(c->operands[i], n->name) == 0)
			return true;
	return false;
}

static int refuse_loss(const struct nodes_command *c, const struct layout_node *n)
{
	return REFUSE(
		c, NODES_REFUSED,
		"some layers are reported as lost, and %s may hold their last replicas. "
		"Reconnect the disk and run `packhouse nodes keep %s`, or accept the loss with "
		"`packhouse nodes remove %s lose=%lld`",
		n->name, n->name, n->name, (long long)c->layout.lost_hot);
}

/*
 * Removes a dead disk if no blobs are lost, or if the command accepts the loss for this disk.
 * Commands that do not name the disk neither report it nor wait for it.
 */
static int await_remove_dead_node(struct nodes_command *c, const struct layout_node *n,
				  bool *leaving)
{
	bool named = is_named(c, n);
	int64_t lose = named ? c->lose : 0;
	int rc;

	if (c->layout.lost_hot > lose)
		return named ? refuse_loss(c, n) : 0;
	*leaving = true;
	rc = await_node_leave(c->db, n->id, 0, c->layout.map.epoch, lose);
	return rc < 0 ? rc : 0;
}

/*
 * True if a node that the command is emptying still has places. The plan omits those while the
 * other nodes are unreachable or full.
 */
static bool is_emptying(const struct nodes_command *c)
{
	for (size_t i = 0; i < c->layout.nodes; i++) {
		const struct layout_node *n = &c->layout.node[i];

		if (is_named(c, n) && n->state != NODE_ACTIVE &&
		    layout_places(&c->layout, n->id) > 0)
			return true;
	}
	return false;
}

/* Removes dead disks, and reports whether all data has moved and all removals are done. */
static int await_progress(struct nodes_command *c)
{
	int rc = c->r->poll ? 0 : await_load_snapshot(c);
	bool leaving = false;

	if (rc == 0)
		rc = await_plan(c);
	for (size_t i = 0; rc == 0 && i < c->layout.nodes; i++) {
		const struct layout_node *n = &c->layout.node[i];

		if (layout_leaves_dead(&c->layout, n))
			rc = await_remove_dead_node(c, n, &leaving);
		else
			leaving = leaving || n->remove_when_empty;
	}
	if (rc == 0)
		json_object_set_new(c->r->result, "finished",
				    json_boolean(c->layout.moves + c->plan.move_count == 0 &&
						 !leaving && !is_emptying(c) &&
						 c->layout.replicas == c->layout.map.replicas));
	return rc;
}

/* Parses arguments such as `remove storage-3 lose=17`. */
static int parse_names(struct nodes_command *c)
{
	const char *last = c->operands[c->r->operand_count - 1];
	char *end = NULL;

	c->names = c->r->operand_count;
	if (strncmp(last, "lose=", 5) != 0)
		return 0;
	c->lose = strtoll(last + 5, &end, 10);
	c->names--;
	if (!c->change.remove_when_empty || end == last + 5 || *end != '\0' || c->lose < 0 ||
	    c->names == 0)
		return REFUSE(c, NODES_MISUSED,
			      "expected `remove NAME lose=N`, where N is the number of lost "
			      "layers, not %s",
			      last);
	return 0;
}

static int await_change_nodes(struct nodes_command *c)
{
	int rc = parse_names(c);

	if (rc != 0 || c->r->poll)
		return rc != 0 ? rc : await_progress(c);
	c->node = arena_alloc(c->arena, c->names * sizeof(*c->node));
	for (size_t i = 0; i < c->names; i++)
		if ((c->node[i] = layout_find_node(&c->layout, c->operands[i])) == NULL)
			return REFUSE(c, NODES_REFUSED, "unknown storage daemon: %s",
				      c->operands[i]);
	if ((rc = await_plan(c)) != 0 || c->r->dry_run)
		return rc;
	rc = await_nodes_apply(c->db, c->node, c->names, &c->change);
	return rc != 0 ? rc : await_progress(c);
}

/* set NAME weight=50 host=h2 */
static int await_set(struct nodes_command *c)
{
	const struct layout_node *n = layout_find_node(&c->layout, c->operands[0]);
	const char *host = NULL;
	long weight = 0;
	int rc;

	if (c->operands[1] == NULL)
		return REFUSE(c, NODES_MISUSED,
			      "set requires a daemon name followed by weight=N or host=NAME");
	if (n == NULL)
		return REFUSE(c, NODES_REFUSED, "unknown storage daemon: %s", c->operands[0]);
	for (size_t i = 1; c->operands[i] != NULL; i++) {
		const char *word = c->operands[i];
		char *end = NULL;

		if (strncmp(word, "weight=", 7) == 0)
			weight = strtol(word + 7, &end, 10);
		else if (strncmp(word, "host=", 5) == 0 && strlen(word + 5) < NODE_NAME_MAX)
			host = word + 5;
		else
			return REFUSE(c, NODES_MISUSED,
				      "set accepts only weight=N and host=NAME, not %s", word);
		if (end != NULL && (*end != '\0' || weight < 1 || weight > WEIGHT_MAX))
			return REFUSE(
				c, NODES_MISUSED,
				"the weight must be a percentage of the daemon's normal share, "
				"from 1 to 10000: %s",
				word);
	}
	rc = await_node_set(c->db, c->r->who, n->id, (unsigned)weight, host);
	return rc < 0 ? rc : 0;
}

/* replicas 3 */
static int await_replicas(struct nodes_command *c)
{
	char *end = NULL;
	long n = strtol(c->operands[0], &end, 10);
	int rc;

	if (n < 1 || n > MAP_REPLICAS_MAX || *end != '\0')
		return REFUSE(c, NODES_MISUSED, "replicas requires a number from 1 to 8");
	if (c->r->poll)
		return await_progress(c);
	c->replicas = (unsigned)n;
	if ((rc = await_plan(c)) != 0 || c->r->dry_run)
		return rc;
	rc = await_replicas_set(c->db, c->r->who, c->replicas);
	return rc < 0 ? rc : await_progress(c);
}

/* pause 2h, pause 30m */
static int await_pause(struct nodes_command *c)
{
	int64_t ms;
	int rc;

	if (duration_parse(c->operands[0], 0, &ms) < 0 || ms > PAUSE_MAX_MS)
		return REFUSE(c, NODES_MISUSED, "pause requires %s, at most 366d",
			      DURATION_EXAMPLE);
	rc = c->r->out ? await_out_pause(c->db, c->r->who, ms)
		       : await_moves_pause(c->db, c->r->who, ms);
	return rc < 0 ? rc : 0;
}

static int await_resume(struct nodes_command *c)
{
	int rc = await_moves_pause(c->db, c->r->who, 0);

	if (rc >= 0)
		rc = await_out_pause(c->db, c->r->who, 0);
	return rc < 0 ? rc : 0;
}

static const struct action actions[] = {
	{"admit", SIZE_MAX, await_change_nodes, {.state = NODE_ACTIVE, .measure = true}},
	{"keep", SIZE_MAX, await_change_nodes, {.state = NODE_ACTIVE}},
	{"drain", SIZE_MAX, await_change_nodes, {.state = NODE_DRAINING}},
	{"remove",
	 SIZE_MAX,
	 await_change_nodes,
	 {.state = NODE_DRAINING, .remove_when_empty = true}},
	{"out", SIZE_MAX, await_change_nodes, {.state = NODE_OUT}},
	{"set", SIZE_MAX, await_set, {}},
	{"replicas", 1, await_replicas, {}},
	{"pause", 1, await_pause, {}},
	{"resume", 0, await_resume, {}},
	{NULL, 0, await_plan, {}},
};

int await_node_action(struct node_request *r)
{
	struct nodes_command c = {.r = r, .operands = r->operands, .db = r->db};
	const struct action *action = actions;
	bool moves_data;
	int rc;

	while (action->word != NULL && strcmp(action->word, r->action) != 0)
		action++;
	moves_data =
		action->await_run == await_change_nodes || action->await_run == await_replicas;
	if (r->operand_count > action->operands ||
	    (r->operand_count == 0 && action->operands > 0))
		return REFUSE(&c, NODES_MISUSED, "wrong number of arguments for %s", r->action);
	r->dry_run &= action->word != NULL;
	if (r->dry_run + r->poll > moves_data)
		return REFUSE(&c, NODES_MISUSED,
			      "only an action that moves data takes dry_run or poll, "
			      "and not both");
	c.change = action->change;
	c.change.who = r->who;
	r->result = NULL;
	if ((rc = await_load_snapshot(&c)) == 0)
		rc = action->await_run(&c);
	free_snapshot(&c);
	return rc;
}
