/*
 * Pending repairs are retried when a storage daemon reconnects. This module ignores more and
 * more reconnects of a flapping daemon, which would otherwise cause continuous comparisons.
 * Pure; the caller passes the time.
 */
#pragma once

#include <stdint.h>

/* The state for one daemon. Initialize it with zeros. */
struct flap_damping {
	uint64_t gains; /* store_node_gains() at the last accepted reconnect */
	int64_t counted_ms;
	int64_t pause_ms; /* until the next one is accepted */
};

/*
 * Call for a daemon that is up and has connected `gains` times. Returns true if pending repairs
 * should be retried now.
 */
bool flap_damping_accepts(struct flap_damping *b, uint64_t gains, int64_t now_ms);
