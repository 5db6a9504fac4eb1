/*
 * The interface of a disk for the chunk store: one file for each segment, named by its id, and
 * a few small files. Another kind of disk implements struct disk_ops and is opened in
 * chunkstore_open_dir().
 *
 * disk_posix.c is the real one. The tests have one in memory that loses, reorders and tears
 * whatever was not synced. All calls block. A struct disk_file belongs to one thread. A
 * segment may be open for one writer and many readers at the same time.
 *
 * Errors are -errno. The effect of a write, truncate, create or unlink that returned 0 is
 * visible at once, but survives a power cut only after sync (of the file: bytes and size) or
 * sync_names (of the folder: create, unlink) has returned 0. Any part of unsynced changes may
 * survive, in units of 512 bytes and in any order.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>
#include <sys/uio.h>

#include "proto/base/err.h"

/* Alignment and unit of read_medium(). */
#define DISK_PAGE 4096

struct disk;

struct disk_file {
	struct disk *disk;
};

struct disk_ops {
	/* Segment ids, in no order; the array is the caller's to free(). */
	int (*list)(struct disk *d, uint64_t **ids, size_t *count);
	/* A new file of `size` bytes that read as zeros and have their room: later writes into
	 * them do not fail for lack of it. -EEXIST, -ENOSPC. */
	int (*create)(struct disk *d, uint64_t id, uint64_t size, struct disk_file **out);
	/* `size` may be NULL. */
	int (*open)(struct disk *d, uint64_t id, bool writable, struct disk_file **out,
		    uint64_t *size);
	void (*close)(struct disk_file *f);
	int (*unlink)(struct disk *d, uint64_t id);
	int (*sync_names)(struct disk *d);

	/* All of it or an error; after an error any part may have been written. */
	int (*write)(struct disk_file *f, const struct iovec *parts, size_t count,
		     uint64_t offset);
	int (*sync)(struct disk_file *f);
	int (*truncate)(struct disk_file *f, uint64_t size);
	/* All of it or an error; beyond the end of the file is -EIO. */
	int (*read)(struct disk_file *f, const struct iovec *parts, size_t count,
		    uint64_t offset);
	/* Read past the page cache, which after a failed sync may show bytes that the medium
	 * never got. buf, len and offset are multiples of DISK_PAGE. */
	int (*read_medium)(struct disk_file *f, void *buf, size_t len, uint64_t offset);
	/* Frees a read-only file and returns its descriptor. NULL: a disk without descriptors.
	 */
	int (*detach)(struct disk_file *f);

	/* Writes and syncs a page that holds no data, or reads it from the medium and compares
	 * it (ERR_CORRUPT). Reading succeeds if the page was never written. */
	int (*probe)(struct disk *d, bool write);
	/* Removes the file from the page cache. NULL: the disk has no such cache. */
	void (*uncache)(struct disk_file *f);

	int (*free_space)(struct disk *d, uint64_t *bytes);
	/* Small files: replaced as a whole, durable on return. -ENOENT; -EFBIG beyond size. */
	int (*load)(struct disk *d, const char *name, void *buf, size_t size, size_t *len);
	int (*save)(struct disk *d, const char *name, const void *data, size_t len);

	void (*random)(struct disk *d, void *buf, size_t len);
	void (*free)(struct disk *d);
};

struct disk {
	const struct disk_ops *ops;
	bool read_only; /* its file system is */
};

/*
 * The disk in folder `dir`, which is made if absent and locked for the life of the disk.
 * -EBUSY: another process has it.
 */
int disk_posix_open(const char *dir, struct disk **out) MUST_CHECK;
/* An existing disk, for reading only. It is not locked, and may be on a read-only medium. */
int disk_posix_open_read_only(const char *dir, struct disk **out) MUST_CHECK;
