/*
 * Hashing the same bytes into two SHA-256 states for little more than the time of one.
 *
 * An upload needs the digest of its blob and of each chunk. Both see the same 64-byte blocks,
 * so the message schedule is computed once. The rounds of the two states are independent, so
 * the CPU can interleave them. Needs the CPU's SHA instructions or AVX-512; else hash twice.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

/* Compress `blocks` × 64 bytes into both states (FIPS 180-4, 6.2.2). */
typedef void sha256_pair_add(uint32_t a[8], uint32_t b[8], const unsigned char *data,
			     size_t blocks);

/* Those that this CPU can run, the fastest first, then NULL. Any thread. */
sha256_pair_add *const *sha256_pair_ways(void);

/*
 * Compresses `blocks` × 64 bytes of different data into each state, in about the time of one.
 * Both may be the same state with the same data. Returns false and changes nothing if the CPU
 * lacks the SHA instructions. Any thread.
 */
bool sha256_pair_add_separate(uint32_t a[8], uint32_t b[8], const unsigned char *a_data,
			      const unsigned char *b_data, size_t blocks);
