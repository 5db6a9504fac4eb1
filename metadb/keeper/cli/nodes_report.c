/* Prints storage daemons and what moves between them, as text or as JSON. */
#include <jansson.h>

#include "metadb/cluster/node_change.h"
#include "metadb/cluster/silence.h"
#include "metadb/keeper/cli/nodes.h"
#include "proto/settings/settings.h"

#define GIBIBYTE (double)(1 << 30)

/* Why a silent daemon is not given up; "" when none is silent for long, or it will be. */
static void find_silent(const struct layout *l, char text[HELD_MAX])
{
	struct arena *a = arena_new();
	struct silence s;

	text[0] = '\0';
	if (layout_silence(l, settings()->keeper_out_after, a, &s) == 0 && s.held_by != NULL)
		snprintf(text, HELD_MAX, "%s is silent and not given up: %s", s.first,
			 s.held_by);
	arena_free(a);
}

static json_t *node_json(const struct layout *l, const struct layout_node *n)
{
	return json_pack("{s:s, s:s, s:s, s:b, s:b, s:s, s:s, s:i, s:I, s:I, s:i}", "name",
			 n->name, "uuid", n->uuid, "state", node_state_name(n->state), "leaves",
			 n->leaves, "heard", n->heard, "host", n->host, "zone", n->zone,
			 "weight", (int)n->weight, "bytes", (json_int_t)n->bytes, "used_bytes",
			 (json_int_t)n->used, "places", (int)layout_places(l, n->id));
}

static json_t *moves_json(const struct layout *l, const struct plan *p)
{
	char text[HELD_MAX];

	return json_pack("{s:I, s:I, s:s?}", "under_way", (json_int_t)l->moves, "left",
			 (json_int_t)(p->move_count + p->left), "why_not",
			 layout_held_by(l, p, text));
}

static void print_json(json_t *json, FILE *out)
{
	json_dumpf(json, out, JSON_COMPACT);
	fputc('\n', out);
	json_decref(json);
}

static void print_text(const struct layout *l, const struct plan *p, FILE *out)
{
	char text[HELD_MAX], silent[HELD_MAX];
	const char *held = layout_held_by(l, p, text);

	fprintf(out, "%-20s %-9s %-7s %7s %10s %10s  %s\n", "NAME", "STATE", "HEARD", "PLACES",
		"USED GiB", "SIZE GiB", "ZONE");
	for (size_t i = 0; i < l->nodes; i++) {
		const struct layout_node *n = &l->node[i];

		fprintf(out, "%-20s %-9s %-7s %7u %10.1f %10.1f  %s\n", n->name,
			n->leaves ? "leaving" : node_state_name(n->state),
			n->heard ? "yes" : "no", layout_places(l, n->id),
			(double)n->used / GIBIBYTE, (double)n->bytes / GIBIBYTE, n->zone);
	}
	fprintf(out, "%u copies of each of %d partitions", l->map.replicas, PARTITIONS);
	if (l->replicas != l->map.replicas)
		fprintf(out, ", there are to be %u", l->replicas);
	fprintf(out, ". %zu places move, %zu are to follow.\n", l->moves,
		p->move_count + p->left);
	if (held != NULL)
		fprintf(out, "Held up: %s.\n", held);
	find_silent(l, silent);
	if (silent[0] != '\0')
		fprintf(out, "%s.\n", silent);
}

void nodes_print(const struct layout *l, const struct plan *p, bool json, FILE *out)
{
	char silent[HELD_MAX];
	json_t *nodes;

	if (!json) {
		print_text(l, p, out);
		return;
	}
	nodes = json_array();
	for (size_t i = 0; i < l->nodes; i++)
		json_array_append_new(nodes, node_json(l, &l->node[i]));
	find_silent(l, silent);
	print_json(json_pack("{s:I, s:i, s:i, s:I, s:f, s:s?, s:o, s:o}", "epoch",
			     (json_int_t)l->map.epoch, "replicas", (int)l->map.replicas,
			     "wanted_replicas", (int)l->replicas, "usable_bytes",
			     (json_int_t)p->usable_bytes, "fullest", p->fullest_now,
			     "out_held_by", silent[0] == '\0' ? NULL : silent, "moves",
			     moves_json(l, p), "nodes", nodes),
		   out);
}

void nodes_print_plan(const struct layout *l, const struct plan *p, bool json, FILE *out)
{
	size_t places = p->move_count + p->left;
	uint64_t used = layout_place_bytes(l) * places;

	if (json)
		print_json(json_pack("{s:I, s:I, s:f, s:I}", "places", (json_int_t)places,
				     "bytes", (json_int_t)used, "fullest", p->fullest_end,
				     "usable_bytes", (json_int_t)p->usable_bytes),
			   out);
	else
		fprintf(out,
			"%zu places would move, about %.1f GiB. The fullest disk would then "
			"have %.2f times the mean.\n",
			places, (double)used / GIBIBYTE, p->fullest_end);
}
