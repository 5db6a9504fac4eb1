/*
 * Copies that must leave their disk, or have none yet: the most urgent first, each to the
 * neediest disk that the rules allow.
 */
#include "metadb/cluster/planner/plan_board.h"

/* Is `a` further from its share than `c`? */
static bool needier(const struct disk *a, const struct disk *c)
{
	bool a_needs = a->places < a->share, c_needs = c->places < c->share;

	if (a_needs != c_needs)
		return a_needs;
	return (uint64_t)a->places * c->share < (uint64_t)c->places * a->share;
}

static uint16_t neediest(const struct board *b, const uint16_t *row, unsigned at)
{
	uint16_t best = NO_DISK;

	for (size_t i = 0; i < b->disks; i++) {
		const struct disk *d = &b->disk[i];

		if (d->takes && d->places < d->most &&
		    (best == NO_DISK || needier(d, &b->disk[best])) &&
		    board_fits(b, row, at, (uint16_t)i))
			best = (uint16_t)i;
	}
	return best;
}

/* A spare that has the copy already, from when there were more of each. */
static uint16_t holder(const struct board *b, unsigned part, unsigned at)
{
	const uint16_t *spare = map_row(b->in->table, part) + b->in->table->replicas;

	for (unsigned i = 0; b->in->spares_hold && i < MAP_SPARES; i++) {
		uint16_t disk = spare[i] == MAP_NODE_NONE ? NO_DISK : b->disk_of[spare[i]];

		if (disk != NO_DISK && b->disk[disk].places < b->disk[disk].most &&
		    board_fits(b, b->row[part], at, disk))
			return disk;
	}
	return NO_DISK;
}

static int64_t surplus(const struct board *b, uint16_t disk)
{
	if (disk == NO_DISK)
		return INT64_MAX;
	return (int64_t)b->disk[disk].places - b->disk[disk].share;
}

static bool is_over(const struct board *b, uint16_t disk)
{
	return b->disk[disk].places > b->disk[disk].most;
}

/* Of several copies that are as urgent the one whose disk has the most to give. */
static bool place_one(struct board *b, unsigned part, unsigned urgency)
{
	const uint16_t *row = b->row[part];
	uint16_t to = NO_DISK;
	unsigned at = 0;

	for (unsigned i = 0; i < b->width; i++) {
		uint16_t target;

		if (board_urgency(b, row, i) != urgency ||
		    (urgency == URGENT_FULL && !is_over(b, row[i])) ||
		    (to != NO_DISK && surplus(b, row[i]) <= surplus(b, row[at])))
			continue;
		target = row[i] == NO_DISK ? holder(b, part, i) : NO_DISK;
		if (target == NO_DISK)
			target = neediest(b, row, i);
		if (target == NO_DISK)
			continue;
		to = target;
		at = i;
	}
	if (to == NO_DISK)
		return false;
	board_move(b, part, at, to);
	return true;
}

void board_place(struct board *b)
{
	for (unsigned urgency = 0; urgency < URGENT_NOT; urgency++)
		for (unsigned part = 0; part < PARTITIONS; part++)
			while (place_one(b, part, urgency))
				;
}
