/*
 * Remembers which blocks of which chunks were read recently, to tell the first two reads
 * from later ones. A chunk is forgotten when another one takes its entry.
 */
#pragma once

#include "proto/wire/chunk.h"

#define RECENT_CHUNKS 65536 /* up to 256 GiB of chunks, in 1.5 MiB */

/* Zeroed is empty. */
struct recent_reads {
	struct recent_chunk {
		uint64_t digest;      /* its last bytes */
		uint64_t once, twice; /* one bit per WIRE_BLOCK that was read this often */
	} chunk[RECENT_CHUNKS];
};

/* Records a read. Returns true if none of its blocks was read twice before. */
bool recent_reads_add(struct recent_reads *r, const struct wire_get *get);
