/*
 * The LIST operation, which returns the replicas that a daemon holds in a range of partitions,
 * or only their counts and checksums. Sums are packed like pairs: 14 bytes for each non-empty
 * partition, in partition order. Pure functions; any thread.
 */
#pragma once

#include "proto/model/cluster.h"
#include "proto/model/partition_sum.h"
#include "proto/wire/pair.h"

#define WIRE_SUM_BYTES 14
struct wire_sums {
	const unsigned char *packed;
	unsigned count; /* at most PARTITIONS */
};

/* Requests the pairs of consecutive partitions, ordered by (digest, gen). */
struct wire_list {
	uint32_t partition;
	unsigned partitions;	/* at least 1 */
	unsigned limit;		/* 1…WIRE_PAIRS_MAX */
	struct wire_pair after; /* all 0: from the start */
	bool sums;		/* request sums instead of pairs */
	bool suspects;		/* include suspect copies */
};
struct wire_listed {
	struct wire_pairs pairs;
	unsigned partitions; /* covered, of those requested */
	bool more;
	uint64_t incarnation;
	bool summed; /* has sums instead of pairs */
	struct wire_sums sums;
};

/* Sum number i; its partition goes to *part. */
struct partition_sum wire_sum_at(const struct wire_sums *sums, unsigned i, uint16_t *part);
/* Write sum number i into an array with WIRE_SUM_BYTES for each. */
void wire_sum_pack(unsigned char *packed, unsigned i, uint16_t part,
		   const struct partition_sum *sum);
/* True if the partition numbers are valid and strictly ascending. */
bool wire_sums_valid(const struct wire_sums *sums);
