/* A direct-mapped table. Chunks that collide only cause each other additional disk reads. */
#include "storage/daemon/reads/recent_reads.h"

#include <string.h>
#include <sys/param.h>

bool recent_reads_add(struct recent_reads *r, const struct wire_get *get)
{
	uint64_t end = howmany((uint64_t)get->offset + get->length, WIRE_BLOCK);
	uint64_t digest, blocks = 0;
	struct recent_chunk *c;
	bool rare;

	/* The first bytes select the partition, so they vary less within one daemon. */
	memcpy(&digest, get->pair.digest + sizeof(get->pair.digest) - sizeof(digest),
	       sizeof(digest));
	c = &r->chunk[digest % RECENT_CHUNKS];
	if (c->digest != digest)
		*c = (struct recent_chunk){.digest = digest};
	for (uint64_t i = get->offset / WIRE_BLOCK; i < MIN(end, WIRE_BLOCKS_MAX); i++)
		blocks |= (uint64_t)1 << i;
	rare = (c->twice & blocks) == 0;
	c->twice |= c->once & blocks;
	c->once |= blocks;
	return rare;
}
