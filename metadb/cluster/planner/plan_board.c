/*
 * Builds the planner's board from its input, and implements the placement rules for a
 * partition: at most one replica per disk, and as few as possible per host and zone.
 */
#include "metadb/cluster/planner/plan_board.h"

#include <stdlib.h>
#include <string.h>

/* Planning compares disks pairwise. This limit is ample and keeps it fast. */
constexpr int DISKS_MAX = 4096;

/*
 * Fill levels in percent. A disk above the first gains no places, and one above the second
 * gives places away.
 */
constexpr int FILL_TARGET = 85;
constexpr int FILL_SHED = 90;
/* less free space is ignored: usage changes in whole segments */
constexpr int FREE_MIN_PERCENT = 1;

#define NO_DOMAIN UINT32_MAX

static bool named(const char *name)
{
	return name != NULL && name[0] != '\0';
}

static bool same_name(const char *a, const char *b)
{
	return named(a) ? named(b) && strcmp(a, b) == 0 : !named(b);
}

/*
 * Numbers the hosts and zones of active disks. Host names are scoped to their zone, and a disk
 * without a host name is its own host. Inactive disks do not constrain placement.
 */
static void find_hosts(struct board *b)
{
	const struct plan_node *n = b->in->nodes;

	for (size_t i = 0; i < b->disks; i++) {
		struct disk *d = &b->disk[i];

		d->host = d->zone = NO_DOMAIN;
		for (size_t j = 0; d->state == PLAN_ACTIVE && j < i && d->host == NO_DOMAIN;
		     j++) {
			if (n[j].state != PLAN_ACTIVE || !same_name(n[i].zone, n[j].zone))
				continue;
			d->zone = b->disk[j].zone;
			if (named(n[i].host) && same_name(n[i].host, n[j].host))
				d->host = b->disk[j].host;
		}
		if (d->state == PLAN_ACTIVE && d->zone == NO_DOMAIN)
			d->zone = b->zones++;
		if (d->state == PLAN_ACTIVE && d->host == NO_DOMAIN)
			d->host = b->hosts++;
	}
}

/* How many of a partition's replicas fit on the active disks within these limits. */
static unsigned replicas_within(const struct board *b, unsigned of_host, unsigned of_zone)
{
	unsigned *host = xcalloc(b->hosts + 1, sizeof(*host));
	unsigned *zone = xcalloc(b->zones + 1, sizeof(*zone));
	unsigned sum = 0;

	for (size_t i = 0; i < b->disks; i++) {
		const struct disk *d = &b->disk[i];

		if (d->state != PLAN_ACTIVE || host[d->host] == of_host ||
		    zone[d->zone] == of_zone)
			continue;
		host[d->host]++;
		zone[d->zone]++;
		sum++;
	}
	free(host);
	free(zone);
	return sum < b->width ? sum : b->width;
}

static unsigned divide_up(unsigned a, unsigned b)
{
	return b == 0 ? a : (a + b - 1) / b;
}

/* Finds the lowest per-host and per-zone limits that still allow all replicas. */
static void compute_domain_limits(struct board *b)
{
	unsigned all = replicas_within(b, b->width, b->width);

	b->host_replicas = divide_up(b->width, b->hosts);
	while (replicas_within(b, b->host_replicas, b->width) < all)
		b->host_replicas++;
	b->zone_replicas = b->in->zone_replicas;
	if (b->zone_replicas == 0)
		b->zone_replicas = divide_up(b->width, b->zones);
	if (b->zone_replicas > b->width)
		b->zone_replicas = b->width;
	while (replicas_within(b, b->host_replicas, b->zone_replicas) < all)
		b->zone_replicas++;
}

/* The number of places that fit in `bytes`. */
static uint32_t places_in(const struct board *b, uint64_t bytes)
{
	uint64_t n = b->in->partition_bytes == 0 ? PARTITIONS : bytes / b->in->partition_bytes;

	return n < PARTITIONS ? (uint32_t)n : PARTITIONS;
}

/*
 * Computes how many places a disk can hold. `coming` and `going` count moves in progress, which
 * `used` does not reflect yet.
 */
static void compute_capacity(struct board *b, size_t i, uint32_t coming, uint32_t going)
{
	const struct plan_node *n = &b->in->nodes[i];
	struct disk *d = &b->disk[i];
	uint64_t holds = n->max_bytes > 0 ? n->max_bytes : d->bytes;
	uint64_t target = holds / 100 * FILL_TARGET;
	uint64_t free = n->used < target ? target - n->used : 0;
	uint32_t room =
		free > 0 && free >= holds / 100 * FREE_MIN_PERCENT ? places_in(b, free) : 0;
	uint32_t over = 0;

	if (n->used > holds / 100 * FILL_SHED)
		over = places_in(b, n->used - target) + 1;
	else if (n->full)
		over = places_in(b, holds / 20) + 1;
	if (b->in->partition_bytes == 0 || n->bytes == 0)
		over = 0;
	over = over > going ? over - going : 0;
	room = room > coming ? room - coming : 0;
	d->room = room;
	d->unreachable = n->unreachable;
	d->can_gain = d->state == PLAN_ACTIVE && !n->full && !n->unreachable && room > 0;
	d->max_places = d->places + (d->can_gain ? room : 0);
	d->max_places = over < d->max_places ? d->max_places - over : 0;
	if (d->max_places > PARTITIONS)
		d->max_places = PARTITIONS;
	d->over = d->places > d->max_places;
}

static int number_disks(struct board *b)
{
	b->disk_of = xmalloc((UINT16_MAX + 1) * sizeof(*b->disk_of));
	for (size_t id = 0; id <= UINT16_MAX; id++)
		b->disk_of[id] = (uint16_t)(b->disks - 1);
	for (size_t i = 0; i + 1 < b->disks; i++) {
		const struct plan_node *n = &b->in->nodes[i];

		if (n->id == 0 || n->id == MAP_NODE_NONE)
			return ERR_LIMIT;
		if (b->disk_of[n->id] != b->disks - 1)
			return ERR_CONFLICT;
		b->disk_of[n->id] = (uint16_t)i;
		b->disk[i].state = n->state;
	}
	b->disk[b->disks - 1].state = PLAN_OUT;
	return 0;
}

/* An unknown size becomes the mean of the others, because a disk of size 0 would be emptied. */
static void find_sizes(struct board *b)
{
	uint64_t known = 0, mean = 0;

	for (size_t i = 0; i + 1 < b->disks; i++)
		known += b->in->nodes[i].bytes > 0;
	for (size_t i = 0; i + 1 < b->disks && known > 0; i++)
		mean += b->in->nodes[i].bytes / known;
	for (size_t i = 0; i < b->disks; i++) {
		uint64_t bytes = i + 1 < b->disks ? b->in->nodes[i].bytes : 0;

		b->disk[i].bytes = bytes > 0 ? bytes : mean > 0 ? mean : 1;
	}
}

/* Copies the table's rows. Missing replicas become NO_DISK. */
static void read_table(struct board *b)
{
	const struct cluster_map *table = b->in->table;

	for (unsigned p = 0; p < PARTITIONS; p++) {
		const uint16_t *row = map_row(table, p);

		for (unsigned i = 0; i < b->width; i++)
			b->was[p][i] = i >= table->replicas || row[i] == MAP_NODE_NONE
					       ? NO_DISK
					       : b->disk_of[row[i]];
	}
}

/* Treats a move in progress as complete, unless its target is no longer active. */
static void apply_pending_move(struct board *b, const struct plan_move *m, uint32_t *coming,
			       uint32_t *going)
{
	uint16_t to = b->disk_of[m->to];
	uint16_t from = m->from == 0 ? NO_DISK : b->disk_of[m->from];
	uint16_t *row = b->was[m->part];

	b->pending[m->part] |= m->from == 0 ? PART_GROWS : PART_MOVES;
	if (b->disk[to].state != PLAN_ACTIVE || board_has(row, b->width, to))
		return;
	for (unsigned i = 0; i < b->width; i++) {
		if (row[i] != from)
			continue;
		row[i] = to;
		coming[to]++;
		if (from != NO_DISK)
			going[from]++;
		return;
	}
}

static int apply_pending_moves(struct board *b)
{
	uint32_t *coming = xcalloc(b->disks, sizeof(*coming));
	uint32_t *going = xcalloc(b->disks, sizeof(*going));
	int rc = 0;

	for (size_t i = 0; i < b->in->pending_count && rc == 0; i++) {
		if (b->in->pending[i].part >= PARTITIONS)
			rc = ERR_LIMIT;
		else
			apply_pending_move(b, &b->in->pending[i], coming, going);
	}
	memcpy(b->row, b->was, PARTITIONS * sizeof(*b->row));
	for (unsigned p = 0; p < PARTITIONS; p++)
		for (unsigned i = 0; i < b->width; i++)
			if (b->row[p][i] != NO_DISK)
				b->disk[b->row[p][i]].places++;
	for (size_t i = 0; i + 1 < b->disks; i++)
		compute_capacity(b, i, coming[i], going[i]);
	free(coming);
	free(going);
	return rc;
}

int board_open(struct board *b, const struct plan_input *in, unsigned width)
{
	int rc;

	*b = (struct board){.in = in, .width = width, .disks = in->node_count + 1};
	if (in->node_count > DISKS_MAX || width < 1 || width > MAP_REPLICAS_MAX ||
	    in->table->replicas < 1 || in->table->replicas > MAP_REPLICAS_MAX)
		return ERR_LIMIT;
	b->disk = xcalloc(b->disks, sizeof(*b->disk));
	b->pending = xcalloc(PARTITIONS, 1);
	b->was = xcalloc(PARTITIONS, sizeof(*b->was));
	b->row = xcalloc(PARTITIONS, sizeof(*b->row));
	rc = number_disks(b);
	if (rc < 0)
		return rc;
	find_sizes(b);
	find_hosts(b);
	compute_domain_limits(b);
	read_table(b);
	return apply_pending_moves(b);
}

void board_close(struct board *b)
{
	free(b->disk);
	free(b->disk_of);
	free(b->pending);
	free(b->was);
	free(b->row);
}

bool board_has(const uint16_t *row, unsigned width, uint16_t disk)
{
	for (unsigned i = 0; i < width; i++)
		if (row[i] == disk)
			return true;
	return false;
}

/* True if putting replica `at` on this disk would exceed the limit for its host or zone. */
static bool exceeds_domain_limit(const struct board *b, const uint16_t *row, unsigned at,
				 const struct disk *d)
{
	unsigned host = 1, zone = 1;

	for (unsigned i = 0; i < b->width; i++) {
		if (i == at || row[i] == NO_DISK)
			continue;
		host += b->disk[row[i]].host == d->host;
		zone += b->disk[row[i]].zone == d->zone;
	}
	return host > b->host_replicas || zone > b->zone_replicas;
}

bool board_fits(const struct board *b, const uint16_t *row, unsigned at, uint16_t disk)
{
	return b->disk[disk].can_gain && !board_has(row, b->width, disk) &&
	       !exceeds_domain_limit(b, row, at, &b->disk[disk]);
}

unsigned board_urgency(const struct board *b, const uint16_t *row, unsigned at)
{
	const struct disk *d = row[at] == NO_DISK ? NULL : &b->disk[row[at]];
	unsigned left = 0;

	if (d != NULL && d->state == PLAN_DRAINING)
		return URGENT_DRAIN;
	if (d != NULL && d->state == PLAN_ACTIVE)
		return d->over				     ? URGENT_FULL
		       : exceeds_domain_limit(b, row, at, d) ? URGENT_RULE
							     : URGENT_NOT;
	for (unsigned i = 0; i < b->width; i++)
		left += row[i] != NO_DISK && b->disk[row[i]].state != PLAN_OUT;
	return left;
}

void board_move(struct board *b, unsigned part, unsigned at, uint16_t disk)
{
	uint16_t *cell = &b->row[part][at];

	if (*cell != NO_DISK)
		b->disk[*cell].places--;
	b->disk[disk].places++;
	*cell = disk;
	b->moves++;
}
