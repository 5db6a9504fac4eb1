/*
 * Previews a change of the replica count. Pure; any thread. Each added replica takes some tens
 * of milliseconds to plan.
 */
#pragma once

#include "metadb/cluster/layout.h"

/*
 * *out receives the places to fill (`left`), the resulting fill levels, and a constant
 * `blocked_by` if the change could not complete. Free it with plan_free(). Returns ERR_CONFLICT
 * if an increase is blocked.
 */
int layout_try_replicas(const struct layout *l, unsigned replicas, struct plan *out) MUST_CHECK;
