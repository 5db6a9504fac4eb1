/*
 * The rebalancing job. It runs these steps every two seconds:
 *
 *   admit ─▶ layout ─▶ cancel stuck moves ─┬▶ enough moves are complete: write the next epoch
 *                                          └▶ otherwise: start the next moves
 *
 * No plan is stored. The moves in progress are database rows, and everything else is recomputed
 * in each round. Any keeper may run any step, and a step that another keeper has already run
 * has no effect. Planning is expensive, so a balanced cluster is planned again only when the
 * planner's input changes, or after REPLAN_MS.
 */
#include <string.h>
#include <sys/param.h>

#include "metadb/cluster/hosts.h"
#include "metadb/cluster/moves.h"
#include "metadb/keeper/jobs/job.h"
#include "metadb/keeper/jobs/node_timeout.h"
#include "metadb/keeper/repair/eta.h"
#include "proto/async/failpoint.h"
#include "proto/async/thread_pool.h"
#include "proto/base/crc32c.h"
#include "proto/base/log.h"
#include "proto/base/metrics.h"
#include "proto/problems/problems.h"
#include "proto/settings/settings.h"
#include "storage/client/admin.h"

constexpr int LIST_MS = 30000;
constexpr int REPLAN_MS = 60000;
constexpr int REFILL_MS = 10000; /* between plans for one map while moves are in progress */
/*
 * The concurrent moves to a disk are limited to this many bytes, but at least this many
 * partitions. Moving data is temporarily stored twice.
 */
constexpr uint64_t INCOMING_BYTES = (uint64_t)4 << 30;
constexpr int INCOMING_MIN = 4;

struct last_plan {
	int64_t epoch, time_ms;
	uint32_t checksum; /* of its input */
	bool balanced;	   /* it found nothing to move */
};

/* The planner's input and output for one round, shared with its thread. */
struct round {
	struct keeper *keeper;
	struct last_plan *last;
	struct arena *arena;
	struct layout layout;
	struct plan_input in;
	struct plan plan;
	struct cluster_map next;
	unsigned replicas; /* in `next` */
	struct plan_move *filled;
	size_t filled_count;
	int rc;
};

/*
 * Admits waiting nodes. Returns 1 if some were already in the map, in which case the layout
 * must be reloaded. That happens when a disk replaced a lost one, or when the cluster predates
 * node states.
 */
static int await_admit(struct round *r)
{
	const struct layout *l = &r->layout;
	uint16_t *placed = arena_alloc(r->arena, l->nodes * sizeof(*placed) + 1);
	size_t waiting = 0, count = 0;
	int rc;

	for (size_t i = 0; i < l->nodes; i++) {
		if (l->node[i].state != NODE_WAITING)
			continue;
		waiting++;
		if (layout_has_place(l, l->node[i].id))
			placed[count++] = l->node[i].id;
	}
	if (waiting == 0)
		return 0;
	rc = await_nodes_admit(r->keeper->db, r->keeper->daemon, r->keeper->daemons, placed,
			       count);
	return rc < 0 ? rc : count > 0;
}

/*
 * True if the move's target is not a member, and its source is a member or it adds a desired
 * replica.
 */
static bool is_valid_move(const struct layout *l, const struct plan_move *m)
{
	return (m->from == 0 ? l->replicas > l->map.replicas
			     : map_is_member(&l->map, m->part, m->from)) &&
	       !map_is_member(&l->map, m->part, m->to);
}

/* True if a last replica waits for an unreachable target. Other moves wait for a minute. */
static bool needs_other_target(const struct round *r, const struct plan_move *m)
{
	const struct cluster *c = &r->keeper->cluster;
	const struct layout *l = &r->layout;

	if (m->from == 0 || l->map.replicas == 1 || store_node_up(c->store, m->to))
		return false;
	for (size_t i = 0; i < l->nodes; i++)
		if (l->node[i].id == m->to && l->node[i].reachable)
			return false; /* the planner could choose it again */
	return cluster_members_up(c, m->part) == 1;
}

static int await_cancel_stuck_moves(struct round *r)
{
	const struct layout *l = &r->layout;
	uint16_t *wrong = arena_alloc(r->arena, l->moves * sizeof(*wrong) + 1);
	size_t count = 0;
	int rc;

	if (l->moves == 0)
		return 0;
	for (size_t i = 0; i < l->moves; i++)
		if (!is_valid_move(l, &l->move[i]) || needs_other_target(r, &l->move[i]))
			wrong[count++] = l->move[i].part;
	rc = await_moves_cancel_stuck(r->keeper->db, wrong, count);
	return rc < 0 ? rc : 0;
}

/*
 * Collects the completed moves for the next map. A replica is added to all partitions or to
 * none.
 */
static void find_filled(struct round *r)
{
	const struct layout *l = &r->layout;
	bool grown = l->grown == PARTITIONS;

	r->replicas = l->replicas < l->map.replicas ? l->replicas : l->map.replicas + grown;
	r->filled = arena_alloc(r->arena, l->moves * sizeof(r->filled[0]) + 1);
	for (size_t i = 0; i < l->moves; i++)
		if (l->filled[i] && (grown || l->move[i].from != 0) &&
		    is_valid_move(l, &l->move[i]))
			r->filled[r->filled_count++] = l->move[i];
}

/* True if a draining or out node, which accepts no new chunks, is still listed as a spare. */
static bool has_wrong_spares(const struct layout *l)
{
	unsigned members = l->map.replicas;

	for (size_t i = 0; i < l->nodes; i++)
		for (unsigned p = 0; l->node[i].state >= NODE_DRAINING && p < PARTITIONS; p++)
			for (unsigned k = members; k < members + MAP_SPARES; k++)
				if (map_row(&l->map, p)[k] == l->node[i].id)
					return true;
	return false;
}

static void run_table(void *arg)
{
	struct round *r = arg;
	struct plan_input in = r->in;

	in.replicas = r->replicas;
	r->rc = plan_table(&in, r->filled, r->filled_count, r->layout.map.epoch + 1, &r->next);
}

static int await_switch(struct round *r)
{
	struct keeper *k = r->keeper;
	int rc;

	await_work(k->planner, "the next table", run_table, r);
	rc = r->rc;
	await_failpoint(FP_MOVES_SWITCH);
	if (rc == 0)
		rc = await_moves_switch(k->db, r->layout.map.epoch, k->highest_epoch, &r->next,
					r->filled, r->filled_count,
					settings()->keeper_trash_window);
	await_failpoint(FP_MOVES_SWITCHED);
	if (rc > 0) {
		log_info("rebalancing switched partitions to their new replicas",
			 "places=%zu under_way=%zu was_epoch=%lld replicas=%u", r->filled_count,
			 r->layout.moves - r->filled_count, (long long)r->layout.map.epoch,
			 r->replicas);
		metric_add(M_KEEPER_PLACES_MOVED, (int64_t)r->filled_count);
		map_watch_poke(k->cluster.map);
	}
	return rc;
}

static void run_plan(void *arg)
{
	struct round *r = arg;

	r->rc = plan_moves(&r->in, &r->plan);
}

/* Postpones the moves whose reason is between `first` and `last`. */
static void postpone_moves(struct plan *p, enum plan_why first, enum plan_why last)
{
	size_t count = 0;

	for (size_t i = 0; i < p->move_count; i++)
		if (p->moves[i].why < first || p->moves[i].why > last)
			p->moves[count++] = p->moves[i];
	p->left += p->move_count - count;
	p->move_count = count;
}

static bool has_out_member(const struct layout *l)
{
	for (size_t i = 0; i < l->nodes; i++)
		if (l->node[i].state == NODE_OUT && layout_places(l, l->node[i].id) > 0)
			return true;
	return false;
}

/* During a pause, only partitions with one reachable member are rebuilt. */
static void keep_last_replica_moves(struct plan *p, const struct cluster *c)
{
	size_t count = 0;

	for (size_t i = 0; i < p->move_count; i++)
		if (p->moves[i].why == PLAN_MISSING && p->moves[i].from != 0 &&
		    cluster_members_up(c, p->moves[i].part) == 1)
			p->moves[count++] = p->moves[i];
	p->left += p->move_count - count;
	p->move_count = count;
}

static void update_progress_metrics(struct round *r)
{
	metric_set(M_KEEPER_MOVES_LEFT, (int64_t)(r->plan.left + r->plan.move_count));
	metric_set_why(M_KEEPER_MOVES_HELD, r->plan.blocked_by);
}

/*
 * The space available to a disk varies with other data on its file system, so only its most
 * significant bits count: eight, or two while the disk is less than a quarter full.
 */
static uint32_t input_checksum(const struct plan_input *in)
{
	uint64_t all[] = {(uint64_t)in->table->epoch, in->replicas, in->zone_replicas,
			  in->pending_count};
	uint32_t sum = crc32c_add(in->spares_hold * 2u + in->balancing, all, sizeof(all));

	for (size_t i = 0; i < in->node_count; i++) {
		const struct plan_node *n = &in->nodes[i];
		int bits = n->used < n->max_bytes / 4 ? 2 : 8;
		int shift = 64 - bits - __builtin_clzll(n->max_bytes | 0xff);
		uint64_t space = n->max_bytes >> shift << shift;
		uint64_t own[] = {n->id,   n->bytes, space,
				  n->used, n->state, n->full * 2u + n->unreachable};

		sum = crc32c_add(sum, own, sizeof(own));
		sum = crc32c_add(sum, n->host, strlen(n->host) + 1);
		sum = crc32c_add(sum, n->zone, strlen(n->zone) + 1);
	}
	return sum;
}

static int await_plan(struct round *r)
{
	struct keeper *k = r->keeper;
	uint32_t checksum = input_checksum(&r->in);
	int64_t now = clock_now_ms(), age_ms = now - r->last->time_ms;
	int rc;

	if (r->last->balanced
		    ? checksum == r->last->checksum && age_ms < REPLAN_MS
		    : (r->layout.busy > 0 || r->layout.paused) &&
			      r->layout.map.epoch == r->last->epoch && age_ms < REFILL_MS)
		return 0;
	r->in.target_slots = MAX(INCOMING_MIN, INCOMING_BYTES / (r->in.partition_bytes + 1));
	await_work(k->planner, "the next moves", run_plan, r);
	rc = r->rc;
	if (rc < 0)
		return rc;
	*r->last = (struct last_plan){r->layout.map.epoch, now, checksum,
				      r->plan.left + r->plan.move_count + r->layout.moves == 0};
	update_progress_metrics(r);
	if (r->plan.blocked_by != k->why_not && r->plan.blocked_by != NULL)
		log_warn("rebalancing cannot move all replicas to their targets", "why=\"%s\"",
			 r->plan.blocked_by);
	k->why_not = r->plan.blocked_by;
	problem_set(PROBLEM_REBALANCING_BLOCKED, k->why_not);
	/*
	 * A partition has one move at a time. While a replica is being added, only the moves
	 * that must happen are started, and they take its place.
	 */
	if (r->layout.replicas > r->layout.map.replicas)
		postpone_moves(&r->plan, PLAN_RULE, PLAN_BALANCE);
	/*
	 * Data that just left a full disk is still being deleted, which may free enough space.
	 */
	if (r->layout.recent)
		postpone_moves(&r->plan, PLAN_FULL, PLAN_FULL);
	if (r->layout.paused)
		keep_last_replica_moves(&r->plan, &k->cluster);
	if (r->plan.move_count == 0)
		return 0;
	rc = await_moves_begin(k->db, r->layout.map.epoch, r->plan.moves, r->plan.move_count);
	if (rc > 0)
		log_info("rebalancing started moving replicas", "places=%zu left=%zu",
			 r->plan.move_count, r->plan.left);
	return rc;
}

/*
 * Queues the partitions in which a leaving node still has chunks. The comparison deletes these
 * or copies them to the members.
 */
static int await_queue_remaining(struct keeper *k, const struct store_listing *rest)
{
	struct arena *a = arena_new();
	uint16_t *part = arena_alloc(a, rest->count * sizeof(*part));
	size_t count = 0;
	int rc;

	for (size_t i = 0; i < rest->count; i++) {
		uint16_t p = (uint16_t)partition_of(rest->chunks[i].digest);

		if (count == 0 || part[count - 1] != p)
			part[count++] = p;
	}
	rc = await_queue_leftovers(k->db, part, count);
	arena_free(a);
	return rc;
}

static int await_remove_node(struct round *r, const struct layout_node *n)
{
	struct keeper *k = r->keeper;
	int64_t epoch = r->layout.map.epoch;
	struct store_listing rest = {.count = 0};
	int rc = 0;

	if (store_node_up(k->cluster.store, n->id))
		rc = await_store_list(k->cluster.store, n->id, epoch, 0, PARTITIONS, NULL,
				      WIRE_PAIRS_MAX, LIST_MS, r->arena, &rest);
	else if (n->reachable)
		return 0;
	if (rc < 0)
		return rc == -ECANCELED ? rc : 0;
	if (rest.count > 0)
		return await_queue_remaining(k, &rest);
	rc = await_node_leave(k->db, n->id, rest.incarnation, epoch, 0);
	if (rc > 0)
		log_info("storage daemon removed from the cluster", "node=%u name=%s", n->id,
			 n->name);
	return rc;
}

static int await_remove_empty_nodes(struct round *r)
{
	const struct layout *l = &r->layout;
	int rc = 0;

	for (size_t i = 0; i < l->nodes && rc >= 0; i++)
		if (l->node[i].remove_when_empty && l->node[i].state >= NODE_DRAINING &&
		    !layout_has_place(l, l->node[i].id))
			rc = await_remove_node(r, &l->node[i]);
	return rc;
}

/*
 * True if the next map should be written now. Moves are batched, because each epoch causes a
 * comparison of every partition that it changes.
 */
static bool must_switch(const struct round *r)
{
	const struct layout *l = &r->layout;

	return !l->recent &&
	       (r->replicas != l->map.replicas || has_wrong_spares(l) || l->waited ||
		(r->filled_count > 0 && l->moves == l->growth + r->filled_count));
}

static void update_move_metrics(const struct layout *l)
{
	int64_t moves[PLAN_BALANCE + 1] = {};

	for (size_t i = 0; i < l->moves; i++)
		moves[l->move[i].why]++;
	for (int why = 0; why <= PLAN_BALANCE; why++) /* the metrics have the same order */
		metric_set((enum metric)(M_KEEPER_MOVES + why), moves[why]);
}

static void report_stuck_writer(struct keeper *k, const char *writer)
{
	if (writer != NULL && k->writer[0] == '\0')
		log_warn("a long-running write transaction blocks the completion of repairs "
			 "and rebalancing",
			 "who=\"%s\"", writer);
	snprintf(k->writer, sizeof(k->writer), "%s", writer == NULL ? "" : writer);
	metric_set_why(M_KEEPER_MOVES_STUCK, writer == NULL ? NULL : k->writer);
	problem_set(PROBLEM_TRANSACTION_STUCK, writer);
}

/* Gives only a hint if the installation is not meant to have replicas on several hosts. */
static void report_host_risks(const struct layout *l, struct arena *a)
{
	struct host_risks risks = layout_host_risks(l, a);
	bool in_bucket = bucket_mode() == BUCKET_PRIMARY &&
			 metric_value(M_KEEPER_BUCKET_WAITING_BLOBS) == 0;
	bool warn = risks.hosts > 1 && l->map.replicas > 1 && !in_bucket;

	problem_set(PROBLEM_HOST_HOLDS_ALL_REPLICAS, warn ? risks.all_replicas : NULL);
	problem_set(PROBLEM_HOSTS_SHARED,
		    in_bucket ? NULL
			      : arena_printf(a, "%s%s", warn ? "" : risks.all_replicas,
					     risks.write_quorum));
}

static int await_steps(struct round *r)
{
	struct layout *l = &r->layout;
	int rc = await_layout(r->keeper->db, r->arena, l);

	if (rc < 0 || l->map.epoch == 0)
		return rc;
	r->keeper->paces.moves_paused = l->paused;
	update_move_metrics(l);
	report_stuck_writer(r->keeper, l->stuck_writer);
	report_host_risks(l, r->arena);
	if (layout_group_hosts(l, settings()->keeper_host_settle_time, r->arena))
		return await_host_groups_store(r->keeper->db, l, r->arena);
	rc = await_admit(r);
	if (rc != 0)
		return rc;
	rc = await_node_timeouts(r->keeper, l, r->arena);
	if (rc != 0)
		return rc;
	rc = await_cancel_stuck_moves(r);
	if (rc < 0)
		return rc;
	layout_input(l, r->arena, &r->in);
	if (l->paused)
		return has_out_member(l) ? await_plan(r) : 0;
	find_filled(r);
	if (must_switch(r))
		return await_switch(r);
	if (l->extras_due)
		rc = await_extras_release(r->keeper->db);
	if (rc >= 0 && l->growth == PARTITIONS && l->busy == 0 && !l->last_round)
		rc = await_replicas_grown(r->keeper->db);
	if (rc >= 0)
		rc = await_remove_empty_nodes(r);
	return rc < 0 ? rc : await_plan(r);
}

int await_moves_job(struct job *job)
{
	struct round r = {.keeper = job->keeper,
			  .last = job_state(job, sizeof(*r.last)),
			  .arena = arena_new()};
	int rc = job_may_skip(job) ? 0 : await_steps(&r);

	plan_free(&r.plan);
	map_fini(&r.next);
	layout_fini(&r.layout);
	arena_free(r.arena);
	return rc;
}

int await_progress_job(struct job *job)
{
	int64_t start_ms = clock_now_ms();
	struct eta *e = job_state(job, sizeof(*e));
	int rc;

	e->db = job->keeper->db;
	e->store = job->keeper->cluster.store;
	e->planner = job->keeper->planner;
	rc = await_eta_update(e, await_job_has_work(job, WORK_PROGRESS));
	/* A measurement includes planning, which takes longer in a large cluster. */
	job->delay_ms = MAX(job->delay_ms, MIN(10 * (clock_now_ms() - start_ms), 30000));
	return rc;
}
