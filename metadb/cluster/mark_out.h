/*
 * Automatically marks unreachable and failing disks out, so that their replicas are rebuilt
 * elsewhere. This applies only to the disks of a single host, and only if all other disks are
 * reachable and have space. Anything that resembles a rack failure, a network partition or
 * maintenance is left to an operator.
 */
#pragma once

#include "metadb/cluster/layout.h"

struct mark_out {
	uint16_t *node; /* IDs of the nodes to mark out now, in the arena */
	size_t count;
	const char *first;	/* the name of a node that is past the timeout, or NULL */
	const char *condition;	/* of that node, such as "is unreachable" */
	const char *blocked_by; /* why it cannot be marked out (a constant string), or NULL */
};

/* Pure, and as expensive as a plan. An out_after_ms of 0 disables marking out. */
int layout_plan_mark_out(const struct layout *l, int64_t out_after_ms, struct arena *a,
			 struct mark_out *out) MUST_CHECK;

/*
 * Called every `interval_ms` by a keeper that reaches most daemons. Adds to the downtime of the
 * others, and reactivates automatically marked-out nodes that have been reachable for
 * `back_after_ms`. Returns the number of reactivated nodes.
 */
int await_nodes_count_downtime(struct metadb *db, int64_t interval_ms,
			       int64_t back_after_ms) MUST_CHECK;
/* Marks out the nodes that are still past the timeout. Returns their number. */
int await_nodes_mark_out(struct metadb *db, const uint16_t *node, size_t count,
			 int64_t out_after_ms) MUST_CHECK;
/* Pauses automatic marking out for `ms`; 0 resumes it. */
int await_out_pause(struct metadb *db, const struct actor *who, int64_t ms) MUST_CHECK;
