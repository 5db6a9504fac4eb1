/* Simulates a change of the replica count. Like the keeper, it adds one replica at a time. */
#include "metadb/cluster/replicas.h"

#include <stdlib.h>

/* Adds this plan's data to the disks' usage, for the next step. */
static void add_planned_usage(struct plan_input *in, struct plan_node *node,
			      const struct plan *p)
{
	uint32_t *comes = xcalloc(UINT16_MAX + 1, sizeof(*comes));

	for (size_t i = 0; i < p->move_count; i++)
		comes[p->moves[i].to] += p->moves[i].from == 0;
	for (size_t i = 0; i < in->node_count; i++)
		node[i].used += comes[node[i].id] * in->partition_bytes;
	free(comes);
}

/* Adds one replica, or removes all surplus ones. */
static int simulate_step(struct plan_input *in, struct plan_node *node,
			 struct cluster_map *table, struct plan *out)
{
	struct cluster_map next;
	bool more = in->replicas > table->replicas;
	size_t places = out->left;
	struct plan p;
	int rc = plan_moves(in, &p);

	if (rc < 0)
		return rc;
	*out = p;
	out->moves = NULL;
	out->move_count = 0;
	out->left = places + p.move_count + p.left;
	if (more && p.blocked_by == NULL && p.hosts < in->replicas)
		out->blocked_by = "there are fewer hosts than replicas, so some replicas would "
				  "share a host";
	if (out->blocked_by == NULL) {
		rc = plan_table(in, p.moves, p.move_count, table->epoch, &next);
		add_planned_usage(in, node, &p);
		map_fini(table);
		*table = next;
	}
	if (rc == ERR_CONFLICT) {
		out->blocked_by =
			"other replicas must be moved first; try again when rebalancing "
			"has finished";
		rc = 0;
	}
	plan_free(&p);
	return rc;
}

int layout_try_replicas(const struct layout *l, unsigned replicas, struct plan *out)
{
	struct arena *a = arena_new();
	struct cluster_map table;
	struct plan_input in;
	struct plan_node *node;
	int rc = 0;

	*out = (struct plan){};
	layout_input(l, a, &in);
	node = arena_alloc(a, in.node_count * sizeof(*node) + 1);
	for (size_t i = 0; i < in.node_count; i++)
		node[i] = in.nodes[i];
	map_copy(&l->map, &table);
	in.nodes = node;
	in.table = &table;
	in.pending_count = 0;
	in.replicas = replicas;
	in.slots = SIZE_MAX;
	do
		rc = simulate_step(&in, node, &table, out);
	while (rc == 0 && out->blocked_by == NULL && table.replicas < replicas);
	map_fini(&table);
	arena_free(a);
	return rc == 0 && replicas > l->map.replicas && out->blocked_by != NULL ? ERR_CONFLICT
										: rc;
}
