/* The state of an upload stream, which upload_stream.c and upload_memory.c share. */
#pragma once

#include <sys/queue.h>

#include "metadb/registry/auth_cache.h"
#include "metadb/transfer/chunk_fill.h"
#include "metadb/transfer/upload_inflight.h"
#include "proto/async/thread_pool.h"

struct upload_stream {
	struct work hash_job; /* first */
	struct worker *worker;
	struct upload *u;
	const struct auth_snapshot *snapshot; /* for the next statement to check, or NULL */
	/* What those two point to in a background task, which outlives the owner's arena. */
	struct upload own_upload;
	struct auth_snapshot own_snapshot;
	struct chunk_fill fill;
	size_t hash_end; /* where the running hash_job stops, or 0 */
	bool cut_due;	 /* cut the chunk when that job is done */
	struct waiter *hash_waiter;
	struct hasher recorded; /* the blob's hash at the row's size */
	uint64_t size;		/* received, with what u->size counts */
	bool canceled;		/* the owner's task was canceled in one of our calls */
	bool reading;		/* the source is being read into the last block: do not cut */
	bool idle;		/* it waits for the source */
	uint64_t caller;
	bool one_of_many; /* its caller already had many streams */
	bool throttled;	  /* it is also slow: see admit_throttled() */
	bool pausing;
	struct waiter *admission; /* set while it waits for admit_throttled() */
	int64_t chunk_started_ms;
	int64_t resume_ms;    /* the end of the pause after a cut, or 0 */
	uint32_t chunks;      /* of the blob, those that are not recorded included */
	unsigned unconfirmed; /* first chunks in flight: appended, but not answered */
	int64_t recorded_ms;  /* the last time */
	int64_t record_interval_ms;
	struct upload_inflight inflight;
	struct upload_object *object; /* NULL unless the blob must reach the bucket */
	TAILQ_ENTRY(upload_stream) link;
};

/* Sends a closed chunk to its storage daemons, without waiting. */
void upload_stream_launch(struct upload_stream *s, struct chunk_closed *c);

/* Call upload_memory_add() in the task of the stream's owner. */
void upload_memory_add(struct upload_stream *s);
void upload_memory_remove(struct upload_stream *s);

/* Closes the unfinished chunk early and sends it. */
void upload_memory_cut(struct upload_stream *s);

/* Adds a block to the filling chunk, as large as the `rest` of the source needs. */
int await_upload_memory_block(struct upload_stream *s, uint64_t rest);
