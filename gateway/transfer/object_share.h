/*
 * Divides a worker's buffers.budget between the reads from the bucket.
 *
 * A read holds its buffer for as long as its client takes to receive it. All such reads
 * together therefore get half of the budget, and one caller (proto/async/task.h) at most four
 * fifths of what the other callers leave. A caller with many reads gets smaller buffers before
 * any of its reads has to wait.
 */
#pragma once

#include "proto/async/task.h"

struct object_share {
	size_t bytes; /* the size of the read's buffer; 0: the share is not held */

	/* The remaining members are private. */
	struct share_owner *owner;
	size_t budget, needed;
	struct waiter waiter;
	TAILQ_ENTRY(object_share) link;
};

/*
 * Waits for a share of `needed` bytes. If that is 0, it chooses a size of up to BUF_BLOCK.
 * Returns 0, -ETIMEDOUT or -ECANCELED.
 */
int await_object_share(struct object_share *s, size_t budget, size_t needed,
		       int64_t timeout_ms) MUST_CHECK;
/* Does nothing unless the share is held. */
void object_share_release(struct object_share *s);
