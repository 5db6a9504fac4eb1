/*
 * Decides whether the disk is failing. The checkpoint thread probes the disk, but may hang in
 * it, so the decision belongs to the event loop.
 */
#pragma once

#include "proto/wire/wire.h"
#include "storage/daemon/threads/checkpointer.h"
#include "storage/daemon/threads/committer.h"

struct disk_health {
	char error[WIRE_DISK_ERROR_MAX]; /* the directory and its fault; "": the disk works */
	bool unwritable;		 /* new data is refused */
	bool unreadable;		 /* listings are refused */

	char path[WIRE_DISK_ERROR_MAX / 2];
	struct chunkstore *store;
	struct committer *committer;
	struct timer timer;
	struct disk_report report;
	bool reported;		/* since the last tick */
	uint64_t groups;	/* of the committer at the last tick */
	unsigned stalled, idle; /* consecutive ticks in which no group has finished */
	int64_t reopen_ms;	/* when a fault of the store justifies a restart; 0: no fault */
};

/* `path` names the disk in messages. */
void disk_health_start(struct disk_health *h, struct loop *l, const char *path,
		       struct chunkstore *store, struct committer *committer);
void disk_health_stop(struct disk_health *h);
/*
 * Takes a report of the checkpoint thread. Returns true if the daemon should restart itself,
 * because the disk works and the store has a fault that a recovery resolves.
 */
bool disk_health_update(struct disk_health *h, const struct disk_report *report);
