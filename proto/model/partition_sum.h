/*
 * A count and checksum of the chunk replicas in a partition, computed over their names (digest,
 * gen). Two sets with equal sums are considered identical, so they can be compared without
 * listing them. The sum is independent of order, and a removal exactly undoes an addition.
 * Pure; any thread.
 */
#pragma once

#include <stdint.h>

struct partition_sum {
	uint32_t count;
	uint64_t sum; /* of a hash of each name, modulo 2^64 */
};

void partition_sum_add(struct partition_sum *s, const unsigned char digest[32], uint64_t gen);
void partition_sum_remove(struct partition_sum *s, const unsigned char digest[32],
			  uint64_t gen);

static inline bool partition_sum_equal(const struct partition_sum *a,
				       const struct partition_sum *b)
{
	return a->count == b->count && a->sum == b->sum;
}
