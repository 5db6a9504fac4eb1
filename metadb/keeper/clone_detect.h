/*
 * Notices that two daemons run on copies of one disk. Pure.
 *
 * Both announce themselves with the uuid of the disk, each with its own incarnation. After a
 * restart the old incarnation is silent for ever; of a copied disk both are heard in turns.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#define LIVES_MAX 4 /* copies that are told apart at once */

struct disk_lives {
	struct disk_life {
		uint64_t incarnation; /* 0: none; greater: started later */
		int64_t first_ms;
		int64_t heard_ms;
	} life[LIVES_MAX];
};

/*
 * This incarnation has announced itself. True: an older one runs on a copy of its disk, so it
 * has to be refused. All keepers decide alike, also after a restart.
 */
bool lives_hear(struct disk_lives *l, uint64_t incarnation, int64_t now_ms);
