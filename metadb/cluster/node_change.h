/*
 * Plans an operator's change to storage nodes before it is written, so that a change that could
 * not complete is rejected. Used by the command line and the REST API.
 */
#pragma once

#include <jansson.h>

#include "metadb/cluster/moves.h"

/* Returns NULL if there is no such node. */
struct layout_node *layout_find_node(const struct layout *l, const char *name);

/*
 * Applies the change to the layout and plans it. Free *out with plan_free(). On ERR_CONFLICT,
 * *why is a constant string and *which is the affected node or NULL. Pure; any thread.
 */
int layout_try_change(struct layout *l, struct layout_node *const *node, size_t count,
		      const struct node_change *change, struct plan *out, const char **why,
		      const struct layout_node **which) MUST_CHECK;
/* Plans all remaining moves for the current layout. Free the result with plan_free(). */
int layout_plan(const struct layout *l, struct plan *out) MUST_CHECK;
/* Places whose moves have not begun, including those of all further replicas that are wanted.
 */
size_t layout_places_queued(const struct layout *l, const struct plan *p);
/* Queued places plus the moves that are still copying. This number counts down to 0. */
size_t layout_places_to_copy(const struct layout *l, const struct plan *p);
#define HELD_MAX 256
/* Returns the reason why rebalancing is fully or partly blocked, or NULL. */
const char *layout_blocked_by(const struct layout *l, const struct plan *p,
			      char text[HELD_MAX]);
/* The average size of one partition replica. */
uint64_t layout_place_bytes(const struct layout *l);
/* The running and queued moves: {"under_way", "left", "why_not"}. */
json_t *layout_moves_json(const struct layout *l, const struct plan *p);
/* The result of a dry run: {"places", "bytes", "fullest", "usable_bytes"}. */
json_t *layout_plan_json(const struct layout *l, const struct plan *p);

/*
 * True if the node is out, unreachable, empty and to be removed. Only lost blobs can still
 * prevent its removal.
 */
bool layout_leaves_dead(const struct layout *l, const struct layout_node *n);
/* Writes each node's state as layout_try_change() set it. */
int await_nodes_apply(struct metadb *db, struct layout_node *const *node, size_t count,
		      const struct node_change *change) MUST_CHECK;
