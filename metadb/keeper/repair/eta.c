/*
 * A partition can take hours to copy, so the remaining work is counted in chunks. A move's
 * target, or a member in the repair queue, lacks the difference between its chunk count and the
 * partition's highest one. Daemons keep these counts in memory. Moves that have not started
 * count as average partitions.
 */
#include "metadb/keeper/repair/eta.h"

#include <stdlib.h>
#include <sys/param.h>

#include "metadb/cluster/layout.h"
#include "metadb/cluster/storage_state.h"
#include "proto/base/metrics.h"
#include "storage/client/admin.h"

constexpr int SUMS_MS = 5000;

struct measurement {
	struct layout layout;
	struct storage_state state;
	struct plan_input input;
	struct plan plan;
	int plan_rc;
	struct store_sums *sums; /* for each node of the layout */
	int64_t chunks[PARTITIONS];
	uint16_t members[PARTITIONS]; /* that responded */
	int64_t used_bytes, replicas; /* on the nodes that responded */
};

static void run_planner(void *arg)
{
	struct measurement *m = arg;

	m->plan_rc = plan_moves(&m->input, &m->plan);
}

static void await_counts(struct measurement *m, struct arena *a, struct store_client *store)
{
	const struct layout *l = &m->layout;

	m->sums = arena_alloc(a, l->nodes * sizeof(*m->sums) + 1);
	for (size_t k = 0; k < l->nodes; k++) {
		struct store_sums sums;

		if (!store_node_up(store, l->node[k].id) ||
		    await_store_sums(store, l->node[k].id, l->map.epoch, 0, PARTITIONS, SUMS_MS,
				     a, &sums) < 0)
			continue;
		m->sums[k] = sums;
		m->used_bytes += l->node[k].used;
		for (unsigned part = 0; part < PARTITIONS; part++)
			m->members[part] += map_is_member(&l->map, part, l->node[k].id);
		for (size_t i = 0; i < sums.count; i++) {
			int64_t *chunks = &m->chunks[sums.sum[i].part % PARTITIONS];

			*chunks = MAX(*chunks, sums.sum[i].sum.count);
			m->replicas += sums.sum[i].sum.count;
		}
	}
}

/* Returns the number of chunks that the k-th node lacks, or -1 if it or all sources of a
 * partition did not respond. */
static int64_t count_missing(const struct measurement *m, size_t k)
{
	const struct layout *l = &m->layout;
	const struct store_sums *has = &m->sums[k];
	uint16_t id = l->node[k].id;
	bool wanted[PARTITIONS] = {false};
	int64_t missing = 0;

	for (size_t i = 0; i < l->moves; i++)
		wanted[l->move[i].part] = l->move[i].to == id && !l->filled[i];
	for (const struct storage_repair *r = m->state.repair;
	     r < m->state.repair + m->state.repairs; r++)
		if (r->node == id && r->part < PARTITIONS && l->node[k].state != NODE_OUT)
			wanted[r->part] |= map_is_member(&l->map, r->part, id);
	for (unsigned part = 0; part < PARTITIONS; part++) {
		if (wanted[part] &&
		    (!has->known || m->members[part] == map_is_member(&l->map, part, id)))
			return -1;
		missing += wanted[part] ? m->chunks[part] : 0;
	}
	for (size_t i = 0; i < has->count; i++)
		missing -= wanted[has->sum[i].part % PARTITIONS] ? has->sum[i].sum.count : 0;
	return missing;
}

/* Returns p_missing of rebuild_record(). */
static const char *missing_json(const struct measurement *m, struct arena *a)
{
	int64_t chunks = 0, waiting = (int64_t)(m->plan.left + m->plan.move_count);
	json_t *missing = json_object();
	char *text;

	for (unsigned part = 0; part < PARTITIONS; part++)
		chunks += m->chunks[part];
	if (chunks > 0 || waiting == 0)
		json_object_set_new(missing, "0", json_integer(chunks * waiting / PARTITIONS));
	for (size_t k = 0; k < m->layout.nodes; k++) {
		int64_t count = count_missing(m, k);

		if (count >= 0)
			json_object_set_new(missing,
					    arena_printf(a, "%u", m->layout.node[k].id),
					    json_integer(count));
	}
	text = json_dumps(missing, 0);
	json_decref(missing);
	arena_defer(a, free, text);
	return text;
}

static int await_report(struct eta *e, struct arena *a, int64_t chunks, int64_t bytes,
			json_t **row)
{
	struct measurement *m = arena_alloc(a, sizeof(*m));
	int rc = await_layout(e->db, a, &m->layout);

	if (rc == 0)
		rc = m->layout.map.epoch == 0 ? ERR_UNAVAILABLE
					      : await_storage_state(e->db, a, &m->state);
	if (rc == 0) {
		await_counts(m, a, e->store);
		layout_input(&m->layout, a, &m->input);
		await_work(e->planner, "the remaining moves", run_planner, m);
		rc = m->plan_rc;
	}
	if (rc == 0 && m->layout.paused) /* otherwise the rebalancing job sets it */
		metric_set(M_KEEPER_MOVES_LEFT, (int64_t)(m->plan.left + m->plan.move_count));
	if (rc == 0)
		rc = await_rebuild_record(
			e->db, a, missing_json(m, a),
			MIN(m->used_bytes / MAX(m->replicas, 1), (int64_t)WIRE_CHUNK_MAX),
			chunks, bytes, !e->measured, row);
	plan_free(&m->plan);
	layout_fini(&m->layout);
	return rc;
}

int await_eta_update(struct eta *e, bool active)
{
	int64_t chunks = metric_value(M_KEEPER_PULLED) - e->chunks;
	int64_t bytes = metric_value(M_KEEPER_PULLED_BYTES) - e->bytes;
	struct arena *a = arena_new();
	json_t *row = NULL;
	int rc = active ? await_report(e, a, chunks, bytes, &row) : 0;
	json_t *status = json_object_get(row, "status");
	json_t *seconds = json_object_get(status, "remaining_seconds");

	e->measured = rc == 0;
	metric_set(M_KEEPER_MOVES_SECONDS_LEFT,
		   rc < 0 || json_is_null(seconds) ? -1 : json_integer_value(seconds));
	if (rc == 0) {
		e->chunks += chunks;
		e->bytes += bytes;
		metric_set(M_KEEPER_MOVES_LEFT_BYTES,
			   json_integer_value(json_object_get(status, "remaining_bytes")));
		metric_set(M_KEEPER_MOVES_DONE_BYTES,
			   json_integer_value(json_object_get(status, "copied_bytes")));
	}
	arena_free(a);
	return rc;
}
