/*
 * Lost blobs whose chunks are there again: a disk came back, or the same bytes were pushed in
 * another blob.
 */
#pragma once

#include "metadb/keeper/replication/cluster.h"

#define FOUND_MEMORY 256

/* Where lost blobs still lacked a chunk when they were looked for last. */
struct found_memory {
	struct {
		uint64_t gen;
		uint16_t part;
	} lacks[FOUND_MEMORY];
};

/*
 * A comparison of partition `part` has found these chunks of lost blobs. Asks the nodes for the
 * other chunks of each blob; when all are there, the blob is not lost any more. 0, or an error.
 */
int await_found(struct found_memory *m, struct cluster *c, struct metadb *db, uint16_t part,
		const struct partition_pair *found, size_t count) MUST_CHECK;
