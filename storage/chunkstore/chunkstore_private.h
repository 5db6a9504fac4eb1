/* The chunk store's own state and functions, for the files of this folder only. */
#pragma once

#include "proto/model/cluster.h"
#include "storage/chunkstore/cursor.h"
#include "storage/chunkstore/identity.h"
#include "storage/chunkstore/index.h"

/* An operation of the batch that is being built. */
struct pending {
	struct chunkstore_op *op;
	struct log_position position;
	bool written; /* false: shares the result of an earlier equal operation */
};

struct batch {
	struct pending pending[CHUNKSTORE_GROUP_MAX];
	size_t count;
	uint64_t bytes;
	uint64_t first_seq;
	unsigned char heads[CHUNKSTORE_GROUP_MAX][RECORD_HEAD_MAX];
	struct iovec parts[CHUNKSTORE_GROUP_MAX * (CHUNKSTORE_PARTS_MAX + 2) + 1];
	size_t part_count;
};

struct chunkstore {
	struct disk *disk;
	struct index *index;
	struct segment_table segments;
	uint64_t segment_size, floor, capacity, checkpoint_bytes, shared_max;
	_Atomic uint64_t reserve; /* in addition to the floor: chunkstore_reserve() */
	_Atomic bool reserve_missing;
	/* Segment files that could not be used; they are neither read nor removed. */
	uint64_t *strays;
	size_t stray_count;

	pthread_mutex_t identity_lock;
	struct chunkstore_identity identity;

	/* Used by the committer only (before it runs: by recovery). */
	uint64_t next_segment;
	uint64_t next_seq;
	struct log_position cut; /* segment ≠ 0: a write failed there; see commit.c */
	int stuck;		 /* the cut could not be recorded by this group */
	struct batch *batch;

	pthread_mutex_t checkpointing;

	/* Of the good copies in the index, always. A quarter of a megabyte, whatever the disk
	 * holds. */
	pthread_mutex_t summing;
	struct partition_sum sums[PARTITIONS];
	_Atomic uint32_t suspects[PARTITIONS];

	bool probe_failed; /* used by the checkpoint thread only */

	/* Used by the maintenance thread only. */
	struct scrub *scrub;   /* NULL until the first chunkstore_scrub() */
	uint64_t last_victim;  /* 0: compaction's last search found none */
	size_t short_searches; /* left before the next full one */
	struct {
		bool running;
		struct chunk_key next; /* of the running pass */
		int64_t at_s, delay_s; /* of the next pass */
	} recheck;

	_Atomic(struct segment *) open; /* set by the committer */
	_Atomic bool poisoned;
	_Atomic bool recheck_now, segment_returned;
	_Atomic uint64_t good, bad, unread, reinstated, groups, unsaved;
	_Atomic uint64_t shared;       /* open descriptors from chunkstore_share() */
	struct chunkstore_stats found; /* by recovery */
};

/* chunkstore.c */
void chunkstore_poison(struct chunkstore *s, const char *what, int rc);
/* Set an entry between index_begin and index_end, and keep the counters right. */
void chunkstore_apply(struct chunkstore *s, const struct index_entry *e);
/* Count an entry in (+1) or out (−1). */
void chunkstore_account(struct chunkstore *s, const struct index_entry *e, int sign);
/* The index has a good copy more, or one less. */
void chunkstore_sum(struct chunkstore *s, const struct chunk_key *key, bool added);
/* Size of a new segment whose first record has so many bytes. */
uint64_t chunkstore_segment_size(const struct chunkstore *s, uint64_t record);
/* The disk's free bytes, or what is left of the capacity if that is less. -errno. */
int chunkstore_free_space(struct chunkstore *s, uint64_t *bytes) MUST_CHECK;
/* May PUTs begin a segment of this size, with so many free bytes on the disk? */
bool chunkstore_has_space(const struct chunkstore *s, uint64_t size, uint64_t free_bytes);

/* suspect.c */
/* The entry that records that recovery could not read all of a segment. */
struct index_entry unread_marker(uint64_t segment);
bool is_unread_marker(const struct index_entry *e);

/* probe.c */
struct disk_test disk_test(struct disk *d);
/* True if the failure of a read says nothing about the data that it was for. */
bool disk_fails_reads(struct disk *d);

/* read.c: the first (fill 0) or last (fill 0xff) key of a partition. */
struct chunk_key partition_edge(uint32_t partition, unsigned char fill);

/* recover.c */
int chunkstore_recover(struct chunkstore *s, struct index_base *base,
		       const char *name) MUST_CHECK;

/* commit.c: truncate the segment to what was written. */
int chunkstore_seal(struct chunkstore *s, struct segment *segment);

/* compact.c: is the newest segment large and all dead, or partly dead on a nearly full disk? */
bool chunkstore_should_seal(struct chunkstore *s);
/* scrub.c */
void chunkstore_scrub_free(struct chunkstore *s);
