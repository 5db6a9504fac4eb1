/*
 * The checkpoint thread: checkpoints of the index, the position of PostgreSQL, probes of the
 * disk, and statistics.
 *
 * Once a second it makes a checkpoint if one is due or CHECKPOINT_INTERVAL_MS have passed,
 * stores a new position of PostgreSQL (the first one at once, then every
 * PG_POSITION_INTERVAL_MS, and at the end), and sends new statistics to the loop. It probes the
 * disk three times per storage.disk_timeout, and every second after a failure.
 */
#pragma once

#include "proto/async/loop.h"
#include "storage/chunkstore/chunkstore.h"
#include "storage/chunkstore/state_files.h"

#define CHECKPOINT_INTERVAL_MS	30000
#define PG_POSITION_INTERVAL_MS 10000

struct checkpointer;

struct disk_report {
	struct chunkstore_stats stats;
	struct disk_test probe; /* the latest */
	unsigned failed_probes; /* in a row */
};
typedef void disk_report_fn(void *arg, const struct disk_report *report);

/* on_stats runs on the loop, for the first time soon after the start. */
struct checkpointer *checkpointer_new(struct loop *l, struct chunkstore *s,
				      disk_report_fn *on_stats, void *arg);
/* Store this position soon. Call it on the loop's thread. */
void checkpointer_set_pg_position(struct checkpointer *u,
				  const struct pg_position *pg_position);
/* Waits for a running checkpoint. Call it on the loop's thread. */
void checkpointer_free(struct checkpointer *u);
