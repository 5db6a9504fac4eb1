/* Validates an operator's node change by running the planner on a layout that includes it. */
#include "metadb/cluster/node_change.h"

#include <stdio.h>
#include <string.h>

/* The size assumed for a disk that is not admitted yet. Any size will do for a plan. */
constexpr int UNKNOWN_SIZE = 1 << 30;

struct layout_node *layout_find_node(const struct layout *l, const char *name)
{
	for (size_t i = 0; i < l->nodes; i++)
		if (strcmp(l->node[i].name, name) == 0)
			return &l->node[i];
	return NULL;
}

int layout_plan(const struct layout *l, struct plan *out)
{
	struct arena *a = arena_new();
	struct plan_input in;
	int rc;

	layout_input(l, a, &in);
	in.slots = PARTITIONS;
	rc = plan_moves(&in, out);
	arena_free(a);
	return rc;
}

size_t layout_places_queued(const struct layout *l, const struct plan *p)
{
	/* A plan adds one replica at a time. */
	size_t later = l->replicas > l->map.replicas ? l->replicas - l->map.replicas - 1 : 0;

	return p->move_count + p->left + later * PARTITIONS;
}

size_t layout_places_to_copy(const struct layout *l, const struct plan *p)
{
	size_t places = layout_places_queued(l, p);

	for (size_t i = 0; i < l->moves; i++)
		places += !l->filled[i];
	return places;
}

const char *layout_blocked_by(const struct layout *l, const struct plan *p, char text[HELD_MAX])
{
	if (l->paused)
		return "paused by an operator";
	if (l->stuck_writer == NULL)
		return p->blocked_by;
	snprintf(text, HELD_MAX, "a long-running write transaction is still open: %s",
		 l->stuck_writer);
	return text;
}

uint64_t layout_place_bytes(const struct layout *l)
{
	uint64_t used = 0;

	for (size_t i = 0; i < l->nodes; i++)
		used += (uint64_t)l->node[i].used;
	return used / ((uint64_t)l->map.replicas * PARTITIONS);
}

json_t *layout_moves_json(const struct layout *l, const struct plan *p)
{
	char text[HELD_MAX];

	return json_pack("{s:I, s:I, s:s?}", "under_way", (json_int_t)l->moves, "left",
			 (json_int_t)layout_places_queued(l, p), "why_not",
			 layout_blocked_by(l, p, text));
}

json_t *layout_plan_json(const struct layout *l, const struct plan *p)
{
	size_t places = p->move_count + p->left;

	return json_pack("{s:I, s:I, s:f, s:I}", "places", (json_int_t)places, "bytes",
			 (json_int_t)(layout_place_bytes(l) * places), "fullest",
			 p->fullest_end, "usable_bytes", (json_int_t)p->usable_bytes);
}

int layout_try_change(struct layout *l, struct layout_node *const *node, size_t count,
		      const struct node_change *change, struct plan *out, const char **why,
		      const struct layout_node **which)
{
	int rc;

	*out = (struct plan){};
	*why = NULL;
	*which = NULL;
	for (size_t i = 0; i < count; i++) {
		struct layout_node *n = node[i];

		if (!n->reachable && change->state == NODE_DRAINING && n->state != NODE_OUT) {
			*why = "cannot drain an unreachable storage daemon (if its disk is "
			       "lost, run `nodes out` first)";
			*which = n;
			return ERR_CONFLICT;
		}
		/* A node that is out stays out while it is being removed. */
		if (!(change->remove_when_empty && n->state == NODE_OUT))
			n->state = change->state;
		if (n->bytes == 0)
			n->bytes = UNKNOWN_SIZE;
	}
	rc = layout_plan(l, out);
	if (rc == 0 && change->state != NODE_ACTIVE && out->blocked_by != NULL) {
		*why = out->blocked_by;
		return ERR_CONFLICT;
	}
	return rc;
}

bool layout_leaves_dead(const struct layout *l, const struct layout_node *n)
{
	return n->remove_when_empty && n->state == NODE_OUT && !n->reachable &&
	       !layout_has_place(l, n->id);
}

int await_nodes_apply(struct metadb *db, struct layout_node *const *node, size_t count,
		      const struct node_change *change)
{
	int rc = 0;

	for (size_t i = 0; i < count && rc == 0; i++) {
		struct node_change one = *change;

		one.state = node[i]->state;
		rc = await_nodes_change(db, &node[i]->id, 1, &one);
	}
	return rc;
}
