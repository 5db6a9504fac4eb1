/*
 * Replaces, renames and deletes files durably: once a function has returned 0, its change
 * survives a power cut. The functions block, and return -errno on failure.
 */
#pragma once

#include <stddef.h>

#include "proto/base/err.h"

/* An interrupted replacement of PATH leaves a file whose name begins with PATH and this. */
#define FILE_TEMPORARY ".tmp-"

enum file_mode {
	FILE_REPLACE,
	FILE_KEEP_OWNER, /* root gives the new file to the owner of the old one */
	FILE_IF_MISSING, /* an existing file is kept; if processes race, the first one wins */
};

/* Replaces `path` atomically with a file of mode 0600, unless it is such a file already. */
int file_replace(const char *path, const void *data, size_t len,
		 enum file_mode mode) MUST_CHECK;

/* The same in steps, for data that is not in memory. */
struct new_file {
	const char *path;
	char *temporary;
	int fd;
};

/* If it succeeds, write to f->fd, and then call file_commit() or file_discard(). */
int file_begin(struct new_file *f, const char *path) MUST_CHECK;
int file_commit(struct new_file *f, enum file_mode mode) MUST_CHECK;
void file_discard(struct new_file *f);

int file_write(int fd, const void *data, size_t len) MUST_CHECK;
/* Makes a file or directory durable, together with its name. */
int file_sync(const char *path) MUST_CHECK;
/* The contents of `from` must be durable already. */
int file_rename(const char *from, const char *to) MUST_CHECK;
/* A missing file is not an error. */
int file_delete(const char *path) MUST_CHECK;
