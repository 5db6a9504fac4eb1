/*
 * Reusable memory for direct I/O, managed by buf.c: equal slots in one mapping of huge pages.
 *
 * With huge pages, the kernel pins fewer pages for a transfer and sends the disk fewer
 * requests. The lowest free slot is used first, so the same memory is used again while it is
 * still in the CPU's cache.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

/* What direct I/O needs of addresses, offsets and lengths. */
#define BUF_ALIGNMENT ((size_t)4096)
/* 1 MiB, with space to extend both ends to the alignment. */
#define BUF_SLOT (((size_t)1 << 20) + 2 * BUF_ALIGNMENT)

/* Zeroed is empty. */
struct buf_slots {
	unsigned char *base; /* NULL until the first use */
	uint32_t busy;	     /* one bit per slot */
	size_t resident;     /* bytes from `base` that may occupy memory */
};

/* Returns BUF_SLOT bytes within the mapping's first `limit` bytes, or NULL. */
void *buf_slots_get(struct buf_slots *s, size_t limit);
void buf_slots_put(struct buf_slots *s, const void *slot);
/* Returns the memory beyond `limit` and beyond the last busy slot to the system. */
void buf_slots_trim(struct buf_slots *s, size_t limit);
void buf_slots_fini(struct buf_slots *s);
