/*
 * Token buckets in a table of fixed size, shared by all workers of a gateway.
 *
 * A bucket holds `limit` tokens and refills evenly, from empty to full in RATE_WINDOW_MS; a
 * request takes one. Charging looks at eight slots and does one compare-and-swap: no locks, no
 * allocation, no clean-up. A new client takes the slot of the fullest of the eight buckets,
 * which has least to forget. So however many clients there are, nobody who is at their limit
 * gets more requests by it. The memory is mapped by the parent before it forks.
 */
#pragma once

#include <stdint.h>

#define RATE_WINDOW_MS 60000
#define RATE_LIMIT_MAX 1000000

struct rate_table;

enum rate_kind { RATE_CALLER = 1, RATE_ADDRESS = 2, RATE_FORGERIES = 3, RATE_GUESSES = 4 };

struct rate_client {
	enum rate_kind kind;
	uint64_t word[2]; /* hashed with a secret key, so that nobody can choose their slot */
};

/* The state of a bucket after a request. */
struct rate_state {
	unsigned limit;
	unsigned remaining;	/* requests that may follow at once */
	int64_t full_after_ms;	/* if no request follows */
	int64_t retry_after_ms; /* until one more is allowed; 0: it is */
};

struct rate_table *rate_table_new(void);
void rate_table_free(struct rate_table *t);

/* Reads the state: charges nothing and evicts nobody. */
void rate_look(struct rate_table *t, const struct rate_client *c, unsigned limit,
	       int64_t now_us, struct rate_state *out);
/* One request: is it allowed? limit from 1 to RATE_LIMIT_MAX; now_us of a monotonic clock. */
bool rate_charge(struct rate_table *t, const struct rate_client *c, unsigned limit,
		 int64_t now_us, struct rate_state *out);
/* Takes back one request that was charged with the same limit. */
void rate_refund(struct rate_table *t, const struct rate_client *c, unsigned limit);
