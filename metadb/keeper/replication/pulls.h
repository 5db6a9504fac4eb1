/* Orders copies of chunks from node to node, some at once. */
#pragma once

#include "metadb/keeper/replication/throttle.h"
#include "storage/client/client.h"

struct pull {
	uint16_t node;
	uint16_t source;
	bool last; /* nobody else has it, and there should be several: it waits for no users */
	struct wire_pair pair;
};

/*
 * Begins none after `end_ms` (clock_now_ms()), but the last ones for ten seconds more: then 1,
 * the rest is for the next comparison. 0: all are made; -ECANCELED, or the error of one that
 * was not. *made: how many are. Changes the order of the pulls.
 */
int await_pulls(struct store_client *store, struct paces *paces, struct pull *pull,
		size_t count, int64_t end_ms, size_t *made) MUST_CHECK;
