/*
 * The chunk store: durable copies of chunks on one disk. A copy is named (digest, gen).
 *
 * The data is in an append-only log of segment files; the index beside it is only a cache of
 * the log. A copy for which chunkstore_commit() returned 0 survives any crash and power cut.
 * After an error the operation may or may not have happened; once a later group succeeds, it
 * certainly has not.
 *
 * Threads, besides chunkstore_open() and chunkstore_close(), during which no other call runs:
 *
 *   one committer thread    chunkstore_commit(), chunkstore_join_cluster()
 *   one checkpoint thread   chunkstore_checkpoint(), chunkstore_probe()
 *   one maintenance thread  chunkstore_compact(), _scrub(), _recheck(): maintenance.h
 *   any number of readers   chunkstore_read(), _share(), _has(), _drop_bad(), _list(),
 *                           _sums(), _block_crcs(), and all that only returns information
 *
 * All of them may run at the same time, and each may block on the disk.
 * The store verifies CRC32C only; the caller verifies the digest of a PUT before the commit.
 */
#pragma once

#include <sys/uio.h>

#include "proto/base/err.h"
#include "proto/model/partition_sum.h"
#include "storage/chunkstore/key.h"
#include "storage/chunkstore/log_position.h"

struct disk;
struct index_base;
struct chunkstore;

#define CHUNKSTORE_GROUP_MAX 256 /* operations; groups beyond about 32 MiB are no faster */
#define CHUNKSTORE_PARTS_MAX 16	 /* of one payload: blocks of 256 KiB */

#define CHUNKSTORE_UUID_SIZE 16
#define CHUNKSTORE_NAME_MAX  64

struct chunkstore_options {
	const char *name;	   /* of the daemon, stored in the identity file; may be "" */
	uint64_t segment_size;	   /* bytes; a segment is larger when one record needs it */
	uint64_t floor;		   /* free bytes of the disk that PUTs never use */
	uint64_t capacity;	   /* limits the size of all segments; 0: the disk's size */
	uint64_t checkpoint_bytes; /* a checkpoint is due after this many bytes of log */
	uint64_t shared_max;	   /* descriptors from chunkstore_share(); 0: no limit */
	bool rebuild_index;	   /* chunkstore_open_dir() does not read the stored index */
	bool allow_read_only;	   /* it opens a read-only file system, as a poisoned store */
};

/* The identity of this disk. It is created with the disk; only `cluster` is set later, once. */
struct chunkstore_identity {
	unsigned char node[CHUNKSTORE_UUID_SIZE];
	unsigned char cluster[CHUNKSTORE_UUID_SIZE]; /* zeros: no cluster yet */
	char name[CHUNKSTORE_NAME_MAX + 1];
};

/*
 * Open the store in folder `dir` (created if absent, with its index in LMDB) and recover:
 * everything after the last checkpoint is replayed. Bit rot, torn writes and a lost index are
 * repaired or reported, never a reason to fail. -EBUSY: another process has it. -EPROTO: the
 * disk is of a newer format. ERR_CONFLICT: the disk belongs to a daemon of another name.
 * -errno: the folder is not usable, or the disk fails all reads.
 */
int chunkstore_open_dir(const char *dir, const struct chunkstore_options *o,
			struct chunkstore **out) MUST_CHECK;
/* The same on any disk and index. The store owns both from now on, also after an error. */
int chunkstore_open(struct disk *disk, struct index_base *base,
		    const struct chunkstore_options *o, struct chunkstore **out) MUST_CHECK;
/*
 * Clean stop: checkpoint and close the last segment, so that the next start has nothing to
 * replay. Always frees; after an error the next start has to replay.
 */
int chunkstore_close(struct chunkstore *s);

void chunkstore_identity(const struct chunkstore *s, struct chunkstore_identity *out);
/* Store which cluster this disk belongs to; durable when it returns 0. ERR_CONFLICT: it belongs
 * to another cluster, and the daemon must not serve. */
int chunkstore_join_cluster(struct chunkstore *s,
			    const unsigned char cluster[CHUNKSTORE_UUID_SIZE]) MUST_CHECK;

/* The last three are for compaction only: see maintenance.h. */
enum chunkstore_op_kind {
	CHUNKSTORE_PUT,
	CHUNKSTORE_DEL,
	CHUNKSTORE_MOVE,
	CHUNKSTORE_KEEP,
	CHUNKSTORE_SEAL
};

struct chunkstore_op {
	enum chunkstore_op_kind kind;
	struct chunk_key key;
	struct log_position from; /* MOVE only */
	/* PUT and MOVE only. Parts of any size, `len` in all (0…CHUNK_MAX), unchanged until
	 * chunkstore_commit() returns; crcs: chunkstore_block_crcs() of them. */
	const struct iovec *parts;
	int part_count;
	uint32_t len;
	const uint32_t *crcs;
	/* 0: durable. ERR_FULL: no space for a PUT. ERR_POISONED: read-only. -errno: a write
	 * failed; the operation may be sent again. */
	int result;
};

/*
 * Commit 1…CHUNKSTORE_GROUP_MAX operations as one group, in order; each gets its own result.
 * Returns after the fdatasync. A PUT of a good copy that exists and a DEL of a missing copy
 * write nothing and succeed.
 */
void chunkstore_commit(struct chunkstore *s, struct chunkstore_op *const ops[], size_t count);

/* CRC32C of each CHUNK_BLOCK of the parts; returns their number. */
uint32_t chunkstore_block_crcs(const struct iovec *parts, int part_count,
			       uint32_t crcs[CHUNK_BLOCKS_MAX]);

struct chunkstore_piece {
	uint32_t chunk_len; /* of the whole chunk */
	uint32_t len;	    /* bytes delivered */
	uint32_t blocks;    /* number of crcs */
	uint32_t crcs[CHUNK_BLOCKS_MAX];
	struct chunk_key key; /* the copy that was read; its gen may differ */
	struct log_position position;
};

/*
 * Read [offset, offset + len) of a chunk into buf, clipped to the end of the chunk. offset is a
 * multiple of CHUNK_BLOCK and at most the chunk's length; len is a multiple of CHUNK_BLOCK too
 * (ERR_LIMIT otherwise). Every delivered block has passed its CRC, and the record names the
 * key. any_gen: without a good copy under key->gen, read one of another generation.
 *
 * ERR_NOT_FOUND: no such copy. ERR_CORRUPT: this copy failed a check; -EIO and other -errno:
 * the disk could not read it. In both cases out->key and out->position identify the copy for
 * chunkstore_drop_bad(). Segment 0 means that the index could not be read and there is nothing
 * to drop. ERR_UNAVAILABLE: the file cannot be opened now, or the whole disk fails reads, so
 * the copy must not be dropped.
 */
int chunkstore_read(struct chunkstore *s, const struct chunk_key *key, bool any_gen,
		    uint32_t offset, uint32_t len, void *buf,
		    struct chunkstore_piece *out) MUST_CHECK;

/* For another process that reads and checks a chunk itself: a descriptor that cannot write, and
 * the first byte's offset. It keeps the room of a removed file: close it soon, with
 * chunkstore_unshare(). ERR_UNAVAILABLE also if shared_max descriptors are open. */
int chunkstore_share(struct chunkstore *s, const struct chunk_key *key, bool any_gen,
		     struct chunkstore_piece *whole, int *fd, uint64_t *offset) MUST_CHECK;
void chunkstore_unshare(struct chunkstore *s, int fd);

/* Does the index have a good copy? Its length goes to *len, which may be NULL. */
bool chunkstore_has(struct chunkstore *s, const struct chunk_key *key, uint32_t *len);

/*
 * A copy failed a check, and becomes suspect. Readers do not find it, and the next PUT writes
 * it again. Its bytes stay until that PUT or a DEL, and chunkstore_recheck() may reinstate it.
 * Ignored when the copy has been replaced since.
 */
void chunkstore_drop_bad(struct chunkstore *s, const struct chunk_key *key,
			 const struct log_position *position);

struct chunkstore_entry {
	struct chunk_key key;
	uint32_t len;
	bool suspect;
};

/*
 * Up to max good copies of partitions first…last (inclusive, 0…PARTITIONS − 1), in key order,
 * from the one after `after` (NULL: from the start). Returns 0 and *count; fewer than max: all.
 * `suspects` includes the suspect copies.
 */
int chunkstore_list(struct chunkstore *s, uint32_t first, uint32_t last, bool suspects,
		    const struct chunk_key *after, struct chunkstore_entry *out, size_t max,
		    size_t *count) MUST_CHECK;
/* Sums of what chunkstore_list() would list, one for each partition. A sum with a suspect copy
 * differs from that of the same copies in good condition. */
void chunkstore_sums(struct chunkstore *s, uint32_t first, uint32_t last, bool suspects,
		     struct partition_sum *out);

/*
 * Write the changes of the index since the last checkpoint to disk. Call it when
 * chunkstore_checkpoint_due(), and about every half minute. An error (no space, EIO) loses
 * nothing: the next checkpoint includes the changes.
 */
int chunkstore_checkpoint(struct chunkstore *s) MUST_CHECK;
bool chunkstore_checkpoint_due(const struct chunkstore *s);

/* An fdatasync failed since the start: read-only until a restart reads the disk again. */
bool chunkstore_poisoned(const struct chunkstore *s);

/* Results of a test of the disk: 0 or the error. A lack of space or descriptors counts as 0. */
struct disk_test {
	int write, read;
};
/* Writes a page to the medium and reads it back. */
struct disk_test chunkstore_probe(struct chunkstore *s);

/* What only another recovery can resolve, once the disk works. */
enum chunkstore_fault {
	CHUNKSTORE_NO_FAULT,
	CHUNKSTORE_SYNC_FAILED,
	CHUNKSTORE_INDEX_DAMAGED,
	CHUNKSTORE_SEGMENT_RETURNED, /* the last recovery could not read it */
};
enum chunkstore_fault chunkstore_fault(const struct chunkstore *s);
/* For a signal handler: is this thread accessing the stored index? */
bool chunkstore_in_index(void);

struct chunkstore_stats {
	uint64_t chunks;	  /* good copies */
	uint64_t bad_chunks;	  /* suspect copies */
	uint64_t reinstated;	  /* suspect copies found intact since the start */
	uint64_t unread_segments; /* that recovery could not read completely */
	uint64_t live_bytes;	  /* of the log that hold good copies */
	uint64_t dead_bytes;	  /* of the log that compaction can free */
	uint64_t segments;	  /* files */
	uint64_t segment_bytes;	  /* their sizes in all */
	uint64_t free_bytes;	  /* of the disk */
	uint64_t available_bytes; /* bytes available for new chunks, approximately */
	bool full;		  /* a PUT of CHUNK_MAX bytes would fail with ERR_FULL */
	bool reserve_missing;	  /* chunkstore_reserve() is waiting for free space */
	uint64_t groups;	  /* committed since the start */
	uint64_t unsaved_bytes;	  /* of the log, after the last checkpoint */
	/* What recovery found when the store was opened. */
	uint64_t replayed;	 /* records */
	uint64_t replayed_bad;	 /* records whose payload fails its check */
	uint64_t replayed_gaps;	 /* records that are missing in the order of the log */
	uint64_t replayed_bytes; /* of the log, read */
	bool index_rebuilt;	 /* there was no usable checkpoint */
	bool stopped_clean;	 /* nothing had to be replayed */
};

void chunkstore_stats(struct chunkstore *s, struct chunkstore_stats *out);
/*
 * Keeps PUTs from using `bytes` in addition to the floor. So that an upgrade stops no pushes,
 * this has no effect until a call finds room to spare, which the file "reserve" then records.
 */
void chunkstore_reserve(struct chunkstore *s, uint64_t bytes);
