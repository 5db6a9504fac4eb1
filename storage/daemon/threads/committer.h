/*
 * The committer: the only thread that writes chunks, with group commit.
 *
 * While the disk works on one group, new commits wait in a queue; the next group is everything
 * that waits, up to COMMITTER_GROUP_BYTES or CHUNKSTORE_GROUP_MAX operations. If the disk is
 * idle, a commit starts at once. done() of each commit is called on the loop once its group is
 * durable or has failed. Other threads use committer_wait() instead.
 */
#pragma once

#include <sys/queue.h>

#include "proto/async/loop.h"
#include "proto/async/mailbox.h"
#include "storage/chunkstore/chunkstore.h"

#define COMMITTER_GROUP_BYTES ((size_t)32 << 20)

struct committer;

/* Embedded in its owner; lives until done(). Either operations, or another function that must
 * run on the committer's thread. */
struct commit {
	struct chunkstore_op *ops; /* each with its own result afterwards */
	size_t count;		   /* 1…CHUNKSTORE_GROUP_MAX; 0: run */
	size_t bytes;		   /* of payload */
	void (*run)(struct commit *c, struct chunkstore *s);
	void (*done)(struct commit *c); /* NULL in committer_wait() */
	bool finished;			/* used by committer_wait() */
	struct mailbox_message message;
	TAILQ_ENTRY(commit) link;
};

struct committer_progress {
	uint64_t groups;   /* finished so far */
	bool busy;	   /* another one is in progress */
	unsigned failures; /* consecutive groups that met an I/O error */
	int error;	   /* the last of those errors */
};

struct committer *committer_new(struct loop *l, struct chunkstore *s);
/* Queued commits are finished first, including their done(). Call it on the loop's thread. */
void committer_free(struct committer *c);
/* From the loop's thread. */
void committer_submit(struct committer *c, struct commit *commit);
/*
 * For other threads, which must end before the committer is freed: commit the operations
 * (1…CHUNKSTORE_GROUP_MAX, with `bytes` of payload in all) and wait for the result.
 */
void committer_wait(struct committer *c, struct chunkstore_op *ops, size_t count, size_t bytes);
struct committer_progress committer_progress(struct committer *c);
