/*
 * The newest bytes of a fill, in memory. Clients of the same worker are served from it, so they
 * wait neither for storage nor for PostgreSQL.
 *
 * The window is only a shortcut. It never waits for memory, and all windows of a worker use at
 * most a quarter of buffers.budget. A client that needs other bytes reads them from storage.
 */
#pragma once

#include "proto/async/buf.h"

#define FILL_WINDOW_BLOCKS 16

struct fill_window {
	struct fill_window_block {
		uint64_t offset; /* in the blob */
		struct buf *buf;
	} block[FILL_WINDOW_BLOCKS]; /* oldest first; there may be gaps */
	unsigned count;
};

/* Copies bytes of a blob that has `size` bytes (-1: unknown), and drops the oldest ones. */
void fill_window_add(struct fill_window *w, struct buf_pool *pool, uint64_t offset,
		     const void *data, size_t len, int64_t size);
/* The block that has the byte at `offset`, or NULL. Reference its buf before waiting. */
const struct fill_window_block *fill_window_find(const struct fill_window *w, uint64_t offset);
void fill_window_clear(struct fill_window *w);
