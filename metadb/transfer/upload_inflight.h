/*
 * The chunks of an upload that are in flight: sent to storage, and not yet recorded in a row.
 *
 *   sent ──quorum──▶ durable ──append──▶ recorded, dropped from the list
 *
 * Oldest first, in the order of the blob. A chunk keeps its put until it is recorded, so that
 * members which acknowledge late do not count as missing replicas. Under memory pressure this
 * wait is the first thing to go (upload_inflight_release()), because a put holds the chunk's
 * bytes until the last member has them. Loop thread only; one task waits for the chunks of an
 * upload.
 */
#pragma once

#include <sys/queue.h>

#include "metadb/registry/uploads.h"
#include "metadb/transfer/chunk_fill.h"
#include "proto/base/err.h"

struct store_client;
struct inflight_chunk;

struct upload_inflight {
	TAILQ_HEAD(, inflight_chunk) list;
	int failed;	/* why the upload cannot go on, sticky; 0 */
	uint16_t *left; /* partitions of chunks that were sent and get no rows */
	size_t lefts;
};

void upload_inflight_init(struct upload_inflight *all);
void upload_inflight_fini(struct upload_inflight *all);
/* The first n have rows. */
void upload_inflight_drop(struct upload_inflight *all, unsigned n);
/* None will get a row: adds them to `left`. */
void upload_inflight_abandon(struct upload_inflight *all);

/* Send a closed chunk of generation `gen` to its members; takes over its blocks; does not wait.
 */
void upload_inflight_send(struct upload_inflight *all, struct store_client *store,
			  int64_t timeout_ms, uint64_t gen, struct chunk_closed *c);
/* Free the buffers of durable chunks. Returns the bytes of the others. */
size_t upload_inflight_release(struct upload_inflight *all);

/* The longest durable prefix, in chunks and bytes: what may be recorded. */
unsigned upload_inflight_durable(const struct upload_inflight *all, uint64_t *bytes);
/* Their first n rows, and in *after the blob's hash behind them (n = 0: untouched). A member
 * that has not acknowledged by now is recorded as a missing replica. */
void upload_inflight_rows(struct upload_inflight *all, unsigned n, struct upload_chunk *rows,
			  struct hasher *after);

/* Wait until fewer than `most` chunks lack their quorum. A failed put fails the upload: every
 * later call returns its error. */
int await_upload_inflight_below(struct upload_inflight *all, unsigned most) MUST_CHECK;
/* Wait at most ms until all members have acknowledged the first n. -ECANCELED is the only
 * error. */
int await_upload_inflight_replicas(struct upload_inflight *all, unsigned n,
				   int64_t ms) MUST_CHECK;
