/*
 * Maps part of a file in order to verify its checksums without copying. Pages that stay mapped
 * cause no page faults the next time. Loop thread only.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "proto/base/err.h"

struct mapping {
	unsigned char *pages; /* NULL: not mapped */
	size_t length;	      /* of the pages */
	size_t skip;	      /* bytes before the part, in the first page */
};

int mapping_open(struct mapping *m, int fd, uint64_t offset, size_t len) MUST_CHECK;
void mapping_close(struct mapping *m);

/* True if the `len` bytes at `offset` are in the page cache. */
bool mapping_in_memory(const struct mapping *m, size_t offset, size_t len);
/*
 * True if the `len` bytes at `offset` are in the page cache and each WIRE_BLOCK matches its
 * CRC32C. `offset` must be a multiple of WIRE_BLOCK. Never waits for the disk. Also returns
 * false if the file was truncated or the disk fails.
 */
bool mapping_verify(const struct mapping *m, size_t offset, size_t len, const uint32_t *crc);
