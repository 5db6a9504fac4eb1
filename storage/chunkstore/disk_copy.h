/* Copies the disk of a running storage daemon, for a backup. */
#pragma once

#include <stdint.h>
#include <sys/types.h>

#include "proto/base/err.h"

struct disk_copy {
	const char *from;
	const char *to;	      /* a directory that does not exist yet */
	const char *previous; /* an earlier copy, which is never changed; it may be missing */
	uid_t owner;	      /* of `from` and its files */
	/* If `to` shares a file system with the registry, the space that the registry needs. */
	bool has_reserve;
	uint64_t reserve;

	/* Results. */
	char file[32];		    /* the file that an error concerns, or "" */
	uint64_t needed, available; /* bytes, after ERR_FULL */
	unsigned repaired; /* segments that are damaged in `from`, but not in `previous` */
};

/*
 * The copy has every chunk that the disk holds throughout the call, and no index. The caller
 * makes it durable, or deletes it after an error.
 *
 * ERR_FULL: it would take more than 90% of the free space, or leave less than the reserve plus
 * its own size. -EPERM: a file is not the owner's regular file. -EAGAIN: compaction is faster
 * than the copy.
 */
int disk_copy_run(struct disk_copy *copy) MUST_CHECK;
