/*
 * Decides which nodes to mark out. A node is *missing* if it is unreachable or failing, unless
 * it is out and all its places have moved. If the missing nodes are few and share one host,
 * those past the timeout are marked out together. The SQL functions are in
 * storage/silence.sql.
 */
#include "metadb/cluster/mark_out.h"

#include <string.h>

#include "metadb/core/metadb_private.h"

/* Keepers start counting downtime some time after the last heartbeat. */
constexpr int LAG_MS = 60000;

static bool is_missing(const struct layout *l, const struct layout_node *n)
{
	return layout_node_down(n) && n->state != NODE_WAITING &&
	       (n->state != NODE_OUT || layout_places(l, n->id) > 0);
}

/* A disk without a host name counts as its own host. */
static bool on_one_host(const struct layout_node *a, const struct layout_node *b)
{
	return a == b || (a->host[0] != '\0' && strcmp(a->host, b->host) == 0 &&
			  (a->host_is_zone || strcmp(a->zone, b->zone) == 0));
}

/* True if every node in the zone is missing. */
static bool is_whole_zone(const struct layout *l, const bool *missing, const char *zone)
{
	for (size_t i = 0; i < l->nodes; i++)
		if (l->node[i].state != NODE_WAITING && !missing[i] &&
		    strcmp(l->node[i].zone, zone) == 0)
			return false;
	return true;
}

static const char *check_single_host(const struct layout *l, const bool *missing,
				     const struct layout_node *first)
{
	for (size_t i = 0; i < l->nodes; i++)
		if (missing[i] && !on_one_host(first, &l->node[i]))
			return strcmp(first->zone, l->node[i].zone) == 0 &&
					       is_whole_zone(l, missing, first->zone)
				       ? "its entire zone is unreachable"
				       : "storage daemons on other hosts are also unreachable";
	return NULL;
}

static const char *check_missing_share(const struct layout *l, const bool *missing)
{
	double gone = 0, all = 0;
	size_t count = 0;

	for (size_t i = 0; i < l->nodes; i++) {
		if (l->node[i].state == NODE_WAITING)
			continue;
		count += missing[i];
		gone += missing[i] ? (double)l->node[i].bytes : 0;
		all += (double)l->node[i].bytes;
	}
	return count > 1 && gone * 4 > all
		       ? "more than a quarter of the storage capacity is unreachable"
		       : NULL;
}

static const char *check_extent(const struct layout *l, const bool *missing,
				const struct layout_node *first)
{
	const char *why =
		check_single_host(l, missing, first) ?: check_missing_share(l, missing);

	return why != NULL && first->reachable
		       ? "too many other disks are also failing or unreachable"
		       : why;
}

/* Its downtime may never be counted, so the reason is reported at once. */
static bool is_shared_fault(const struct layout *l, const bool *missing,
			    const struct layout_node *n)
{
	return n->reachable && check_extent(l, missing, n) != NULL;
}

/* Sets *why_not if the remaining nodes cannot take over the missing nodes' replicas. */
static int check_capacity(const struct layout *l, const bool *missing, struct arena *a,
			  const char **why_not)
{
	struct plan_input in;
	struct plan_node *node;
	struct plan now, then;
	int rc;

	layout_input(l, a, &in);
	in.slots = 0;
	rc = plan_moves(&in, &now);
	node = arena_alloc(a, in.node_count * sizeof(*node) + 1);
	for (size_t i = 0, k = 0; i < l->nodes; i++) {
		if (l->node[i].state == NODE_WAITING)
			continue;
		node[k] = in.nodes[k];
		node[k].state = missing[i] ? PLAN_OUT : node[k].state;
		k++;
	}
	in.nodes = node;
	if (rc == 0)
		rc = plan_moves(&in, &then);
	if (rc == 0 && then.blocked_by != NULL)
		*why_not = then.blocked_by;
	else if (rc == 0 && then.hosts < l->replicas && then.hosts < now.hosts)
		*why_not = "there would be fewer hosts than replicas";
	if (rc == 0)
		plan_free(&then);
	plan_free(&now);
	return rc;
}

static const char *check_paused(const struct layout *l)
{
	return l->out_paused  ? "an operator has paused automatic marking out"
	       : l->paused    ? "an operator has paused rebalancing"
	       : l->mode != 0 ? "the registry is in read-only or maintenance mode"
			      : NULL;
}

int layout_plan_mark_out(const struct layout *l, int64_t out_after_ms, struct arena *a,
			 struct mark_out *out)
{
	bool *missing = arena_alloc(a, l->nodes * sizeof(*missing) + 1);
	const struct layout_node *first = NULL;
	bool counted = true;
	int rc = 0;

	*out = (struct mark_out){.node = arena_alloc(a, l->nodes * sizeof(uint16_t) + 1)};
	for (size_t i = 0; i < l->nodes; i++)
		missing[i] = is_missing(l, &l->node[i]);
	for (size_t i = 0; i < l->nodes; i++) {
		const struct layout_node *n = &l->node[i];

		if (!missing[i] || n->state == NODE_OUT || out_after_ms == 0 ||
		    (n->downtime_ms < out_after_ms &&
		     n->since_heartbeat_ms < out_after_ms + LAG_MS &&
		     !is_shared_fault(l, missing, n)))
			continue;
		first = first == NULL ? n : first;
		if (n->downtime_ms >= out_after_ms)
			out->node[out->count++] = n->id;
		else
			counted = false;
	}
	if (first == NULL)
		return 0;
	out->first = first->name;
	out->condition = first->reachable ? "has a failing disk" : "is unreachable";
	out->blocked_by = check_paused(l);
	if (out->blocked_by == NULL)
		out->blocked_by = check_extent(l, missing, first);
	if (out->blocked_by == NULL)
		rc = check_capacity(l, missing, a, &out->blocked_by);
	if (out->blocked_by == NULL && !counted)
		out->blocked_by =
			"the recorded downtime is still below keeper.out_after; a daemon's "
			"downtime is recorded only while a keeper can reach a majority of "
			"the other daemons";
	if (out->blocked_by != NULL || rc < 0)
		out->count = 0;
	return rc;
}

int await_nodes_count_downtime(struct metadb *db, int64_t interval_ms, int64_t back_after_ms)
{
	return await_db_count(db, DB_WRITE("SELECT nodes_count_downtime(" HEARTBEAT_TIMEOUT_SQL
					   ", $2, $3)",
					   heartbeat_timeout_ms(), interval_ms, back_after_ms));
}

int await_nodes_mark_out(struct metadb *db, const uint16_t *node, size_t count,
			 int64_t out_after_ms)
{
	return await_db_count(
		db, DB_WRITE("SELECT nodes_mark_out(" HEARTBEAT_TIMEOUT_SQL ", $2, $3)",
			     heartbeat_timeout_ms(), db_int4s(node, count), out_after_ms));
}

int await_out_pause(struct metadb *db, const struct actor *who, int64_t ms)
{
	return await_db_exec(db,
			     DB_WRITE("SELECT 0 FROM out_pause(" ACTOR_SQL ", $5)", who, ms));
}
