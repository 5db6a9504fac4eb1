/*
 * Tracks the downtime of storage daemons and marks lost ones out. See
 * metadb/cluster/mark_out.h.
 */
#include "metadb/keeper/jobs/node_timeout.h"

#include "metadb/cluster/mark_out.h"
#include "metadb/keeper/jobs/job.h"
#include "proto/async/thread_pool.h"
#include "proto/base/log.h"
#include "proto/base/metrics.h"
#include "proto/problems/problems.h"
#include "proto/settings/settings.h"

/* The most downtime that one round can add. */
constexpr int INTERVAL_MS = 10000;
/*
 * A marked-out daemon is reactivated once it has been reachable for this long, or for
 * keeper.out_after if that is shorter.
 */
constexpr int BACK_MS = 60000;

struct timeout_check {
	const struct layout *layout;
	struct arena *arena;
	struct mark_out mark_out;
	int rc;
};

static void run_timeout_check(void *arg)
{
	struct timeout_check *j = arg;

	j->rc = layout_plan_mark_out(j->layout, settings()->keeper_out_after, j->arena,
				     &j->mark_out);
}

/* A keeper on the minority side of a network partition must not judge the other side. Nor is a
 * fault that most disks share the fault of any of them. */
static bool reaches_majority(const struct keeper *k, const struct layout *l)
{
	size_t up = 0, all = 0;

	for (size_t i = 0; i < l->nodes; i++) {
		if (l->node[i].state == NODE_WAITING || l->node[i].state == NODE_OUT)
			continue;
		all++;
		up += store_node_up(k->cluster.store, l->node[i].id) &&
		      l->node[i].disk_error == NULL;
	}
	return up * 2 + 1 > all;
}

/* Avoids a write if all nodes are reachable and none has recorded downtime. */
static bool must_count(const struct layout *l)
{
	for (size_t i = 0; i < l->nodes; i++) {
		const struct layout_node *n = &l->node[i];

		if (n->state != NODE_WAITING &&
		    (layout_node_down(n) || n->downtime_ms != 0 || n->state == NODE_OUT))
			return true;
	}
	return false;
}

static int await_count_downtime(struct keeper *k)
{
	int64_t after = settings()->keeper_out_after;
	int rc = await_nodes_count_downtime(k->db, INTERVAL_MS,
					    after > 0 && after < BACK_MS ? after : BACK_MS);

	/* A quiet keeper's rounds would be more than INTERVAL_MS apart. */
	jobs_note_activity(k->jobs, "downtime of a storage daemon");
	if (rc > 0)
		log_info("storage daemons that were marked out are active again", "daemons=%d",
			 rc);
	return rc;
}

static int await_mark_out(struct keeper *k, const struct mark_out *s)
{
	int rc = await_nodes_mark_out(k->db, s->node, s->count, settings()->keeper_out_after);

	if (rc > 0)
		log_warn(
			"storage daemons that are down were marked out; their replicas will be "
			"rebuilt on other daemons",
			"daemons=%d name=%s", rc, s->first);
	return rc;
}

int await_node_timeouts(struct keeper *k, const struct layout *l, struct arena *a)
{
	struct timeout_check j = {.layout = l, .arena = a};
	int rc = must_count(l) && reaches_majority(k, l) ? await_count_downtime(k) : 0;

	if (rc != 0)
		return rc;
	await_work(k->planner, "the check for daemons to mark out", run_timeout_check, &j);
	if (j.rc < 0)
		return j.rc;
	metric_set_why(M_KEEPER_OUT_HELD, j.mark_out.blocked_by);
	problem_set(PROBLEM_DAEMON_NOT_MARKED_OUT,
		    j.mark_out.blocked_by == NULL
			    ? NULL
			    : arena_printf(a, "%s %s but has not been marked out: %s",
					   j.mark_out.first, j.mark_out.condition,
					   j.mark_out.blocked_by));
	if (j.mark_out.blocked_by != k->out_held_by && j.mark_out.blocked_by != NULL)
		log_warn("a storage daemon has been down for longer than "
			 "keeper.out_after but cannot be marked out",
			 "name=%s why=\"%s\"", j.mark_out.first, j.mark_out.blocked_by);
	k->out_held_by = j.mark_out.blocked_by;
	return j.mark_out.count > 0 ? await_mark_out(k, &j.mark_out) : 0;
}
