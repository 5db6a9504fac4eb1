/*
 * Up to 16 SHA-256 states, each over bytes of its own, for about the time of three. Needs
 * AVX-512.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define SHA256_LANES 16
/* Fewer take as long as all. A CPU with SHA instructions hashes them faster one by one. */
#define SHA256_LANES_WORTH 8

/* Compress `blocks` × 64 bytes of data[i] into state[i], for 1…16 `lanes`. False: this CPU
 * cannot, and nothing is changed. Any thread. */
bool sha256_lanes_add(uint32_t state[][8], const unsigned char *const *data, size_t lanes,
		      size_t blocks);
