/*
 * Memtable: the part of the index in memory, with the changes since the last checkpoint.
 *
 * A hash table whose hash is the first bits of the digest, so that its buckets are in key order
 * and a range of keys is a range of buckets. It has no lock; its owner does the locking.
 */
#pragma once

#include <stddef.h>

#include "storage/chunkstore/chunkstore.h"

enum index_state {
	INDEX_GOOD = 1,
	INDEX_BAD,  /* suspect: hidden from readers, but its bytes are kept; see suspect.c */
	INDEX_GONE, /* deleted; hides an older entry below */
};

struct index_entry {
	struct chunk_key key;
	struct log_position position;
	uint32_t len;
	enum index_state state;
};

struct memtable;

struct memtable *memtable_new(void);
void memtable_free(struct memtable *d);
const struct index_entry *memtable_find(const struct memtable *d, const struct chunk_key *key);
/* Add, or replace what is there under the key. */
void memtable_set(struct memtable *d, const struct index_entry *e);
/* Entries with from ≤ key ≤ to, in key order; the array is the caller's to free(). */
struct index_entry *memtable_range(const struct memtable *d, const struct chunk_key *from,
				   const struct chunk_key *to, size_t *count);
