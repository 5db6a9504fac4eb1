/*
 * Name of a stored copy, and packed lists of such names.
 *
 * A packed list is one bytes field with 44 bytes for each pair, so a message cannot make its
 * receiver allocate more than its own length. Pure functions; any thread.
 */
#pragma once

#include <stdint.h>

/* The chunk's SHA-256 and the generation of the copy. */
struct wire_pair {
	unsigned char digest[32];
	uint64_t gen;
	uint32_t len; /* of the chunk; 0 where it is not known */
	bool suspect; /* in a listing: the copy has failed a read, and does not count */
};

#define WIRE_PAIR_BYTES 44
struct wire_pairs {
	const unsigned char *packed;
	unsigned count;
};

struct wire_pair wire_pair_at(const struct wire_pairs *pairs, unsigned i);
/* Write pair number i into an array with WIRE_PAIR_BYTES for each pair. */
void wire_pair_pack(unsigned char *packed, unsigned i, const struct wire_pair *pair);
