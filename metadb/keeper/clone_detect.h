/*
 * Detects two daemons that run on clones of the same disk. Pure.
 *
 * Both send heartbeats with the disk's UUID, each with its own incarnation. After a restart,
 * the old incarnation never appears again. With a cloned disk, the two alternate.
 */
#pragma once

#include <stdint.h>

#define INCARNATIONS_MAX 4 /* incarnations tracked per disk */

struct disk_incarnations {
	struct disk_incarnation {
		uint64_t incarnation; /* 0: none; greater: started later */
		int64_t first_ms;
		int64_t heartbeat_ms;
	} seen[INCARNATIONS_MAX];
};

/*
 * Records a heartbeat. Returns true if an older incarnation is running on a clone of the disk,
 * in which case this one must be rejected. All keepers reach the same decision, even after a
 * restart.
 */
bool clone_detect_heartbeat(struct disk_incarnations *l, uint64_t incarnation, int64_t now_ms);
