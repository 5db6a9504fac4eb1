/*
 * Packs and unpacks the partition sums of a LIST reply. The format is always little-endian:
 *
 *     0      2       6     14
 *     | part | count | sum |
 */
#include "proto/wire/list.h"

#include <assert.h>
#include <endian.h>
#include <string.h>

struct partition_sum wire_sum_at(const struct wire_sums *sums, unsigned i, uint16_t *part)
{
	const unsigned char *at = sums->packed + (size_t)i * WIRE_SUM_BYTES;
	struct partition_sum sum;

	assert(i < sums->count);
	memcpy(part, at, 2);
	memcpy(&sum.count, at + 2, 4);
	memcpy(&sum.sum, at + 6, 8);
	*part = le16toh(*part);
	sum.count = le32toh(sum.count);
	sum.sum = le64toh(sum.sum);
	return sum;
}

void wire_sum_pack(unsigned char *packed, unsigned i, uint16_t part,
		   const struct partition_sum *sum)
{
	unsigned char *at = packed + (size_t)i * WIRE_SUM_BYTES;
	uint32_t count = htole32(sum->count);
	uint64_t total = htole64(sum->sum);

	part = htole16(part);
	memcpy(at, &part, 2);
	memcpy(at + 2, &count, 4);
	memcpy(at + 6, &total, 8);
}

bool wire_sums_valid(const struct wire_sums *sums)
{
	unsigned from = 0;
	uint16_t part;

	for (unsigned i = 0; i < sums->count; i++) {
		(void)wire_sum_at(sums, i, &part);
		if (part < from || part >= PARTITIONS)
			return false;
		from = part + 1u;
	}
	return true;
}
