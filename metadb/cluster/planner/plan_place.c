/*
 * Places the replicas that must leave their disk or have none yet. The most urgent come first,
 * and each goes to the eligible disk that is furthest below its share.
 */
#include "metadb/cluster/planner/plan_board.h"

/* True if `a` is further below its share than `c`. */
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

		if (d->can_gain && d->places < d->max_places &&
		    (best == NO_DISK || needier(d, &b->disk[best])) &&
		    board_fits(b, row, at, (uint16_t)i))
			best = (uint16_t)i;
	}
	return best;
}

/* Returns a spare that still holds the replica from before a reduction. */
static uint16_t find_spare_with_data(const struct board *b, unsigned part, unsigned at)
{
	const uint16_t *spare = map_row(b->in->table, part) + b->in->table->replicas;

	for (unsigned i = 0; b->in->spares_hold && i < MAP_SPARES; i++) {
		uint16_t disk = spare[i] == MAP_NODE_NONE ? NO_DISK : b->disk_of[spare[i]];

		if (disk != NO_DISK && b->disk[disk].places < b->disk[disk].max_places &&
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
	return b->disk[disk].places > b->disk[disk].max_places;
}

/* Among equally urgent replicas, moves the one whose disk has the largest surplus. */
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
		target = row[i] == NO_DISK ? find_spare_with_data(b, part, i) : NO_DISK;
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
