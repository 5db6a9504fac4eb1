/*
 * Computes partition checksums. The hash is part of the protocol between keepers and storage
 * daemons, and must never change.
 */
#include "proto/model/partition_sum.h"

#include <endian.h>
#include <string.h>

#include "proto/base/siphash.h"

static uint64_t hash(const unsigned char digest[32], uint64_t gen)
{
	static const uint64_t key[2] = {0x7061636b686f7573, 0x7061727469746e73};
	uint64_t word[5];

	memcpy(word, digest, 32);
	for (int i = 0; i < 4; i++)
		word[i] = le64toh(word[i]);
	word[4] = gen;
	return siphash(key, word, 5);
}

void partition_sum_add(struct partition_sum *s, const unsigned char digest[32], uint64_t gen)
{
	s->count++;
	s->sum += hash(digest, gen);
}

void partition_sum_remove(struct partition_sum *s, const unsigned char digest[32], uint64_t gen)
{
	s->count--;
	s->sum -= hash(digest, gen);
}
