/* Describes the daemons and the progress of rebalancing as JSON. */
#include <jansson.h>

#include "metadb/cluster/actions/node_action.h"
#include "metadb/cluster/mark_out.h"
#include "proto/settings/settings.h"

/*
 * Explains why an unreachable daemon has not been marked out. The text is "" if no daemon is
 * past the timeout, or if it is about to be marked out.
 */
static void explain_not_marked_out(const struct layout *l, char text[HELD_MAX])
{
	struct arena *a = arena_new();
	struct mark_out s;

	text[0] = '\0';
	if (layout_plan_mark_out(l, settings()->keeper_out_after, a, &s) == 0 &&
	    s.blocked_by != NULL)
		snprintf(text, HELD_MAX, "%s %s but has not been marked out: %s", s.first,
			 s.condition, s.blocked_by);
	arena_free(a);
}

static json_t *node_json(const struct layout *l, const struct layout_node *n)
{
	return json_pack(
		"{s:s, s:s, s:s, s:b, s:b, s:s, s:s, s:i, s:I, s:I, s:i, s:I, s:b, s:b, s:s?}",
		"name", n->name, "uuid", n->uuid, "state", node_state_name(n->state), "leaves",
		n->remove_when_empty, "heard", n->reachable, "host", n->host, "zone", n->zone,
		"weight", (int)n->weight, "bytes", (json_int_t)n->capacity, "used_bytes",
		(json_int_t)n->used, "places", (int)layout_places(l, n->id), "placement_bytes",
		(json_int_t)n->bytes, "shares_filesystem", n->shares_filesystem, "enlarged",
		n->enlarged, "disk_error", n->disk_error);
}

json_t *layout_report(const struct layout *l, const struct plan *p)
{
	json_t *nodes = json_array();
	char silent[HELD_MAX];

	for (size_t i = 0; i < l->nodes; i++)
		json_array_append_new(nodes, node_json(l, &l->node[i]));
	explain_not_marked_out(l, silent);
	return json_pack("{s:I, s:i, s:i, s:I, s:f, s:s?, s:I, s:I, s:o, s:o, s:b}", "epoch",
			 (json_int_t)l->map.epoch, "replicas", (int)l->map.replicas,
			 "wanted_replicas", (int)l->replicas, "usable_bytes",
			 (json_int_t)p->usable_bytes, "fullest", p->fullest_now, "out_held_by",
			 silent[0] == '\0' ? NULL : silent, "places_to_copy",
			 (json_int_t)layout_places_to_copy(l, p), "lost_blobs",
			 (json_int_t)l->lost, "moves", layout_moves_json(l, p), "nodes", nodes,
			 "stale", l->heartbeats_stale);
}
