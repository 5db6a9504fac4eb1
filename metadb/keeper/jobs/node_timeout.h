/* Marks storage daemons out that stay unreachable. A step of the rebalancing job (moves.c). */
#pragma once

#include "metadb/keeper/keeper.h"

struct layout;

/* Returns a positive number if a daemon was marked out or has come back, 0, or an error. */
int await_node_timeouts(struct keeper *k, const struct layout *l, struct arena *a) MUST_CHECK;
