/*
 * The index of a gateway's chunk cache, in memory that its workers share. It decides which
 * worker fetches a chunk and which chunks are evicted, and holds the checksums of the files.
 *
 * Eviction is segmented LRU. A chunk starts in the probation segment, and moves to the
 * protected segment when a second reader uses it. Probation is evicted first, so one large pull
 * cannot displace the chunks that are pulled repeatedly. A pushed chunk waits in a third
 * segment for its first reader, and displaces only other such chunks and idle ones on
 * probation.
 *
 * Admission compares reuse distances, as LIRS does. README.md has the rules.
 *
 * Any thread. No function accesses the disk.
 */
#pragma once

#include <stdint.h>

#include "proto/wire/chunk.h"

/* A smaller chunk counts as this size, which bounds the number of entries. */
#define CACHE_ENTRY_MIN ((uint32_t)256 * 1024)
/* A chunk on probation is idle after this time without a request. */
#define CACHE_IDLE_MS 3600000

struct cache_index;

struct cache_entry {
	struct wire_pair chunk;
	uint64_t id; /* names the file; never 0, and never reused */
	uint32_t crc[WIRE_BLOCKS_MAX];
};

enum cache_state {
	CACHE_ABSENT,
	CACHE_CLAIMED, /* the caller must fetch the chunk, then commit or discard the entry */
	CACHE_FILLING, /* another caller is fetching it */
	CACHE_READY,
};

/* One read of a blob, or of a range of it. */
struct cache_read {
	uint64_t start; /* offset in the blob */
	bool large;	/* the blob is not worth caching for a single reader */
};

struct cache_index_limits {
	uint64_t size;
	int64_t wait_ms;     /* an older fill is reported as CACHE_ABSENT */
	int64_t takeover_ms; /* an older fill is abandoned, and can be claimed again */
};

/* Call it before fork(). */
struct cache_index *cache_index_new(const struct cache_index_limits *limits);
void cache_index_free(struct cache_index *x);

/* Looks up entry->chunk and fills in the rest of *entry. `claim` allows CACHE_CLAIMED. */
enum cache_state cache_index_find(struct cache_index *x, struct cache_entry *entry, bool claim,
				  int64_t now_ms);
/*
 * Records that a read needs a range of a chunk. Returns true if the chunk is admitted, so that
 * the caller may claim it. Call it once for each read and chunk.
 */
bool cache_index_request(struct cache_index *x, const struct cache_read *read,
			 const struct wire_pair *chunk, uint32_t offset, uint32_t length,
			 int64_t now_ms);
/* Claims an entry for a chunk that is being pushed, unless it would displace a chunk in use. */
bool cache_index_offer(struct cache_index *x, struct cache_entry *entry, int64_t now_ms);
/* Makes a claimed entry ready. Returns false if it was evicted or discarded in the meantime. */
bool cache_index_commit(struct cache_index *x, const struct cache_entry *entry);
/* Hides an entry from lookups, and makes it the next one to be evicted. */
void cache_index_discard(struct cache_index *x, uint64_t id);
/* Discards all entries that were last used before that time. */
void cache_index_expire(struct cache_index *x, int64_t before_ms);

/*
 * Removes one entry, if one is discarded or the total exceeds `max_bytes`. Returns its ID,
 * whose file the caller must delete, or 0.
 */
uint64_t cache_index_evict(struct cache_index *x, uint64_t max_bytes);
/* False only if the ID has certainly been evicted, or belongs to another index. */
bool cache_index_has(struct cache_index *x, uint64_t id);
/* The total that counts toward the size limit, including claimed and discarded entries. */
uint64_t cache_index_bytes(const struct cache_index *x);
uint64_t cache_index_ready_bytes(const struct cache_index *x);
/* Returns true to one caller per interval, and to the first caller. */
bool cache_index_sweep_due(struct cache_index *x, int64_t now_ms, int64_t interval_ms);
