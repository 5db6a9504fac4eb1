/*
 * Segment files, and the table of all of them. cursor.h reads their records.
 *
 * The committer appends to the open segment. Written data is never changed.
 *
 * Compaction removes segments while others read. So a reader holds the segment that it uses:
 * segment_table_hold() … segment_release(). The file of a held segment exists. The open segment
 * is never removed, and during recovery no other thread runs.
 *
 * Only the segment that is being written has an open file. Each reader opens its own.
 */
#pragma once

#include <pthread.h>
#include <stdatomic.h>
#include <sys/queue.h>

#include "storage/chunkstore/disk.h"
#include "storage/chunkstore/record.h"

struct segment {
	struct superblock super;
	struct disk *disk;
	struct disk_file *file; /* for the committer or recovery; NULL once it is sealed */
	_Atomic uint64_t size;	/* of the file */
	/* Where the next batch goes; in a segment from before the start: where its data
	 * ends. */
	_Atomic uint64_t end;
	/* Bytes of records that the index points at. The rest up to the end is dead. */
	_Atomic uint64_t live;
	/* Its suspect entries in the index. While there are any, it is not compacted. */
	_Atomic uint64_t suspects;
	/* Bytes of DEL records; SEGMENT_UNKNOWN until they are counted. */
	_Atomic uint64_t deletes;
	/* Of compaction's batches since startup. Another compaction would not free it. */
	_Atomic uint64_t padding;
	_Atomic unsigned holders; /* reference count: the table and current users */
	bool postponed;		  /* compaction failed here: try others first */
	bool retired; /* to be removed, no new users; protected by the table's lock */
	LIST_ENTRY(segment) retired_link;
};

#define SEGMENT_UNKNOWN UINT64_MAX

/* Bytes of its records. */
static inline uint64_t segment_used(const struct segment *s)
{
	return s->end > SEGMENT_START ? s->end - SEGMENT_START : 0;
}

/*
 * Create segment super->segment with `size` bytes allocated; file and name are durable on
 * return. *unsynced is set when a sync failed: the disk is poisoned then. -ENOSPC, -errno.
 */
int segment_create(struct disk *d, const struct superblock *super, uint64_t size,
		   struct segment **out, bool *unsynced) MUST_CHECK;
/*
 * ERR_NOT_FOUND: it reads as if never written. ERR_CORRUPT: both superblocks are damaged.
 * -EPROTO: of a newer version.
 */
int segment_open(struct disk *d, uint64_t id, struct segment **out) MUST_CHECK;
/* Opens the file for one reader. ERR_UNAVAILABLE: the cause is not damage, but EMFILE, for
 * example. */
int segment_open_reader(const struct segment *s, struct disk_file **out) MUST_CHECK;
void segment_close_file(struct segment *s);
void segment_release(struct segment *s); /* NULL is fine */

struct segment_table {
	pthread_rwlock_t lock;
	struct segment **all; /* by ascending id */
	size_t count, capacity;
	LIST_HEAD(, segment) retired;
	_Atomic uint64_t size, used, live; /* totals of all segments */
};

void segment_table_init(struct segment_table *t);
void segment_table_fini(struct segment_table *t); /* nobody holds a segment */
/* Ids ascend: the new one is larger than all before. */
void segment_table_add(struct segment_table *t, struct segment *s);
void segment_table_set_end(struct segment_table *t, struct segment *s, uint64_t end);
/* Index of the segment in the table, or where it would be inserted. The lock is held. */
size_t segment_table_index(const struct segment_table *t, uint64_t id);
/* NULL when there is no such segment, or when it is to be removed. */
struct segment *segment_table_hold(struct segment_table *t, uint64_t id);
/* From now on nobody can hold it any more. */
void segment_table_retire(struct segment_table *t, struct segment *s);
/* The first retired segment with a larger id that nobody holds, or NULL. */
struct segment *segment_table_unheld(struct segment_table *t, uint64_t after);
/* Its file has been removed durably. */
void segment_table_remove(struct segment_table *t, struct segment *s);
