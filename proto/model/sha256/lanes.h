/*
 * Advances up to 16 SHA-256 states over different data in about the time of three. Requires
 * AVX-512.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#define SHA256_LANES 16
/*
 * Fewer lanes take as long as 16. Below this count, a CPU with SHA instructions is faster
 * hashing them one by one.
 */
#define SHA256_LANES_BREAK_EVEN 8

/*
 * Compresses `blocks` × 64 bytes of data[i] into state[i], for 1 to 16 `lanes`. Returns false
 * and changes nothing if the CPU lacks AVX-512. Any thread.
 */
bool sha256_lanes_add(uint32_t state[][8], const unsigned char *const *data, size_t lanes,
		      size_t blocks);
