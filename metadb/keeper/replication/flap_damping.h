/*
 * What waits for a storage daemon is compared again when one is back. One that comes and goes
 * counts less and less often, or it would have everything compared all the time. Pure, with the
 * time as a parameter.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

/* Of one daemon; zeroed it has not come yet. */
struct comeback {
	uint64_t gains; /* store_node_gains() when it counted last */
	int64_t counted_ms;
	int64_t pause_ms; /* until it may count again */
};

/* It is there, and has come so many times: does that count now? */
bool comeback_counts(struct comeback *b, uint64_t gains, int64_t now_ms);
