/*
 * The planner's copy of the table, on which it moves places before anything is said.
 *
 * Disks are numbered by their position in the input. One more stands for all nodes that the
 * table names and the input does not: they are gone. Private to plan*.c.
 */
#pragma once

#include "metadb/cluster/planner/plan.h"

#define NO_DISK UINT16_MAX /* a copy that is wanted and has no place yet */

struct disk {
	unsigned host, zone;
	enum plan_state state;
	bool takes;	 /* may get places */
	bool silent;	 /* not heard */
	uint64_t bytes;	 /* at least 1 */
	uint32_t places; /* in `row` */
	uint32_t most;	 /* places that there is room for */
	bool over;	 /* it had more than those */
	uint32_t share;	 /* places that it should have */
};

/* What is under way for a partition. */
enum { PART_MOVES = 1, PART_GROWS = 2 };

struct board {
	const struct plan_input *in;
	struct disk *disk;
	size_t disks; /* with the one that is gone, which is the last */
	unsigned hosts, zones;
	unsigned width;			   /* copies of each partition */
	unsigned host_copies, zone_copies; /* of a partition, at most */
	uint16_t *disk_of;		   /* by id */
	unsigned char *under_way;	   /* by partition: PART_… */
	/* By partition: disks of the table with all that is under way, and as planned. */
	uint16_t (*was)[MAP_REPLICAS_MAX];
	uint16_t (*row)[MAP_REPLICAS_MAX];
	size_t moves; /* made on `row` */
};

/* Copies that the next table can have: they rise one by one. */
static inline unsigned next_replicas(const struct plan_input *in)
{
	unsigned more = in->table->replicas + 1;

	return in->replicas > more ? more : in->replicas;
}

/* For `width` copies; the input was checked. Of a wider table the first `width` are taken. */
int board_open(struct board *b, const struct plan_input *in, unsigned width) MUST_CHECK;
void board_close(struct board *b);

bool board_has(const uint16_t *row, unsigned width, uint16_t disk);
/* Do the rules allow this disk in place of copy `at` of the row? */
bool board_fits(const struct board *b, const uint16_t *row, unsigned at, uint16_t disk);

/* How urgent it is that a copy moves: the lower, the more. */
enum {
	/* 0 … MAP_REPLICAS_MAX - 1: it is missing, and so many others are left */
	URGENT_DRAIN = MAP_REPLICAS_MAX,
	URGENT_FULL,
	URGENT_RULE, /* too many on its host or in its zone */
	URGENT_NOT,
};
unsigned board_urgency(const struct board *b, const uint16_t *row, unsigned at);
void board_move(struct board *b, unsigned part, unsigned at, uint16_t disk);

/* plan_share.c: sets `share` of all disks; with `room` within `most`. Returns their sum. */
uint32_t board_share(struct board *b, bool room);

/* plan_place.c: moves copies that must leave their disk, and places those that have none. */
void board_place(struct board *b);

/*
 * plan_even.c: moves copies until each disk has its share, as far as the rules allow. Not
 * `fresh`: only those that move anyway.
 */
void board_even(struct board *b, bool fresh);
