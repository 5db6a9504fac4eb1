/*
 * Requests of a keeper to one daemon: list partitions, delete chunks, pull a copy from a peer,
 * verify a copy.
 *
 * LIST and DEL carry the epoch of the map with which the keeper compares, and not the newest
 * one: a daemon that has answered a list of a newer comparison refuses the DEL of an older one.
 *
 * Called from tasks. Each request goes to the named node only; ERR_UNAVAILABLE when it is down
 * or the connection is lost, -ETIMEDOUT, -ECANCELED, or the error of the daemon.
 */
#pragma once

#include "proto/async/task.h"
#include "proto/base/arena.h"
#include "storage/client/client.h"

struct store_listing {
	struct wire_pair *chunks; /* in the arena, in order of (digest, gen) */
	size_t count;
	bool more;	      /* there are more, after the last one */
	unsigned partitions;  /* covered, of those requested */
	uint64_t incarnation; /* of the daemon: all pages of a listing must have the same one */
};

/*
 * Up to `limit` (≤ WIRE_PAIRS_MAX) pairs of `count` partitions from `first` on; after NULL:
 * from the beginning. The pairs include suspect copies.
 */
int await_store_list(struct store_client *c, uint16_t node, int64_t epoch, unsigned first,
		     unsigned count, const struct wire_pair *after, unsigned limit,
		     int64_t timeout_ms, struct arena *a, struct store_listing *out) MUST_CHECK;

struct store_sums {
	bool known; /* false: the daemon has not responded */
	uint64_t incarnation;
	size_t count;
	struct store_sum { /* in the arena, in order; without partitions that have no copies */
		uint16_t part;
		struct partition_sum sum;
	} * sum;
};

/* Sums of what await_store_list() would list, under the same rules. */
int await_store_sums(struct store_client *c, uint16_t node, int64_t epoch, unsigned first,
		     unsigned count, int64_t timeout_ms, struct arena *a,
		     struct store_sums *out) MUST_CHECK;

/* Durably gone when 0; count ≤ WIRE_PAIRS_MAX; a pair that is not there is fine. */
int await_store_del(struct store_client *c, uint16_t node, int64_t epoch,
		    const struct wire_pair *chunks, size_t count,
		    int64_t timeout_ms) MUST_CHECK;

/*
 * `node` fetches the chunks (with their lengths) from `source` and writes them together, so
 * that small ones do not wait for the disk one by one. rc[i] is 0 if chunk i is durable.
 * Returns 0 or -ECANCELED.
 */
#define STORE_PULLS_MAX 24
int await_store_pulls(struct store_client *c, uint16_t node, uint16_t source,
		      const struct wire_pair *chunk, unsigned count, int64_t timeout_ms,
		      int rc[STORE_PULLS_MAX]) MUST_CHECK;

/* `node` checks its copy against the SHA-256 and marks it as suspect when it is bad. */
int await_store_verify(struct store_client *c, uint16_t node, const struct wire_pair *chunk,
		       int64_t timeout_ms, bool *dropped) MUST_CHECK;
