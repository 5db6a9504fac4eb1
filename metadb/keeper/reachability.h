/* Reports which storage daemons this keeper reaches. See "Reachability" in README.md. */
#pragma once

#include <stdint.h>

#include "proto/base/err.h"

struct keeper;

struct reachability {
	int64_t *down_since_ms;	 /* by node ID; 0: it is up. The keeper frees it. */
	int64_t started_ms;	 /* when the first node was known */
	int64_t missed_since_ms; /* since when it misses nodes that count as reachable, or 0 */
	bool yields; /* it leaves the cluster's jobs to a keeper that reaches more */
};

/* Call it after each heartbeat, unless the keeper is quiet and reaches all nodes. */
int await_reachability_report(struct keeper *k) MUST_CHECK;
