/*
 * Prefetches file ranges into the page cache, so that the kernel can later send them without
 * copying or waiting for the disk.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

struct file_range {
	int fd;
	uint64_t offset;
	size_t len;
};

/*
 * Locates valid data in the page cache, starting at byte `at` of a longer sequence. The result
 * is valid only until the next wait, so use it immediately. Returns false if there is none.
 * `wanted` estimates how much the caller can use. The range may be shorter or longer.
 */
typedef bool file_range_fn(void *arg, uint64_t at, size_t wanted, struct file_range *out);

/*
 * Blocks until the range is cached. Returns false if it cannot be read. Do not call it on the
 * event loop.
 */
bool page_cache_fetch(int fd, uint64_t offset, size_t len);
/*
 * Turns direct I/O (O_DIRECT) on or off for a descriptor that nobody else uses. Returns false
 * if the file system lacks it. Transfers that are not aligned well enough fail with EINVAL.
 */
bool page_cache_bypass(int fd, bool on);
