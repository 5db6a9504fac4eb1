/*
 * The index: key → position in the log. It is a cache of the log: losing it costs a replay.
 *
 *   active  memory  memtable of changes since the last checkpoint began
 *   frozen  memory  memtable that a running checkpoint writes
 *   base    disk    everything up to the watermark; only checkpoints write it
 *
 * A lookup uses the first of the three that has the key. Any thread may look up or change
 * entries; only the committer advances the watermark, and only the checkpoint thread calls
 * index_checkpoint().
 *
 * To store the index elsewhere than in LMDB, implement struct index_base_ops and open it in
 * chunkstore_open_dir().
 */
#pragma once

#include "storage/chunkstore/memtable.h"

/* The base contains the log up to this position. */
struct watermark {
	struct log_position position; /* segment 0: the base is empty */
	uint64_t seq;		      /* sequence number of the last record before it */
};

struct index_base;

/* Errors other than ERR_NOT_FOUND mean that the base cannot be used. */
struct index_base_ops {
	/* Watermark of the base; ERR_NOT_FOUND: it is empty or belongs to another node. */
	int (*load)(struct index_base *b, const unsigned char node[CHUNKSTORE_UUID_SIZE],
		    struct watermark *out);
	/* Delete all entries, and let it belong to this node. */
	int (*reset)(struct index_base *b, const unsigned char node[CHUNKSTORE_UUID_SIZE]);
	int (*get)(struct index_base *b, const struct chunk_key *key, struct index_entry *out);
	/* Entries with from ≤ key ≤ to, in order, up to max. */
	int (*list)(struct index_base *b, const struct chunk_key *from,
		    const struct chunk_key *to, struct index_entry *out, size_t max,
		    size_t *count);
	/* All of it or nothing, durable on return. Entries are in key order; GONE deletes. */
	int (*apply)(struct index_base *b, const struct index_entry *entries, size_t count,
		     const struct watermark *mark);
	void (*free)(struct index_base *b);
};

struct index_base {
	const struct index_base_ops *ops;
};

enum index_mode { INDEX_OPEN, INDEX_REBUILD, INDEX_READ_ONLY };
/* The base in LMDB, in folder `dir`, created if absent. INDEX_REBUILD deletes it unread. */
int index_lmdb_open(const char *dir, enum index_mode mode, struct index_base **out) MUST_CHECK;

struct index;

/* The base belongs to the index from now on. */
struct index *index_new(struct index_base *base);
void index_free(struct index *ix);

/* 0 and the entry (GOOD or BAD); ERR_NOT_FOUND; errors of the base. */
int index_get(struct index *ix, const struct chunk_key *key,
	      struct index_entry *out) MUST_CHECK;
/* GOOD and BAD entries with from ≤ key ≤ to, in order, up to max; fewer: there are no more. */
int index_list(struct index *ix, const struct chunk_key *from, const struct chunk_key *to,
	       struct index_entry *out, size_t max, size_t *count) MUST_CHECK;

/* A set of changes that a checkpoint includes as a whole; `mark` is the end of the log after
 * them, or NULL if they are not in the log. */
void index_begin(struct index *ix);
/* index_get() between index_begin() and index_end(). */
int index_get_locked(struct index *ix, const struct chunk_key *key,
		     struct index_entry *out) MUST_CHECK;
/* True, and *old: the key had an entry (GOOD or BAD). */
bool index_set(struct index *ix, const struct index_entry *e, struct index_entry *old);
void index_end(struct index *ix, const struct watermark *mark);
/* Discards the changes since the last checkpoint. No other thread may use the index. */
void index_discard(struct index *ix);
/* True once the base has reported that it is damaged. */
bool index_damaged(const struct index *ix);

/* Write all changes up to the last index_end() to the base; `*done` is that watermark. */
int index_checkpoint(struct index *ix, struct watermark *done) MUST_CHECK;
