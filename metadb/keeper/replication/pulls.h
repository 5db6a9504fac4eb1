/* Instructs storage daemons to copy chunks from each other. */
#pragma once

#include "metadb/keeper/replication/throttle.h"
#include "storage/client/client.h"

struct pull {
	uint16_t node;
	uint16_t source;
	bool last; /* the only remaining replica of several; not throttled */
	struct wire_pair pair;
};

/*
 * Starts no batch after `end_ms` (clock_now_ms()), or ten seconds later for `last` chunks.
 * Returns 0 if all chunks were copied, 1 if some remain for the next comparison, -ECANCELED, or
 * the error of a failed chunk. *made receives the number copied. Reorders `pull`.
 */
int await_pulls(struct store_client *store, struct throttles *paces, struct pull *pull,
		size_t count, int64_t end_ms, size_t *made) MUST_CHECK;
