/*
 * The planner's entry point. It first computes the final table on a board (plan_board.h). The
 * differences from the current table are the moves, of which it returns the most urgent. A
 * partition has one move at a time, not counting an added replica.
 */
#include "metadb/cluster/planner/plan.h"

#include <stdlib.h>

#include "metadb/cluster/planner/plan_board.h"

/*
 * The fullest disk's fill level divided by the mean. Draining disks count if `leaving` is set.
 */
static double peak_fill_ratio(const struct board *b, bool leaving)
{
	double places = 0, bytes = 0, most = 0;

	for (size_t i = 0; i < b->disks; i++) {
		const struct disk *d = &b->disk[i];

		if (d->state == PLAN_OUT || (d->state == PLAN_DRAINING && !leaving))
			continue;
		places += d->places;
		bytes += (double)d->bytes;
		if (d->places / (double)d->bytes > most)
			most = d->places / (double)d->bytes;
	}
	return places > 0 ? most / (places / bytes) : 0;
}

uint64_t plan_usable_bytes(const struct disk_space *disk, size_t count)
{
	double least = 0;

	for (size_t i = 0; i < count; i++) {
		double capacity = 0, places = 0;

		for (size_t k = 0; k < count; k++) {
			if (k != i && (disk[i].filesystem == 0 ||
				       disk[k].filesystem != disk[i].filesystem))
				continue;
			capacity += (double)disk[k].capacity;
			places += disk[k].places;
		}
		if (capacity > 0 && places > 0 && (least == 0 || capacity / places < least))
			least = capacity / places;
	}
	return least * PARTITIONS < (double)INT64_MAX ? (uint64_t)(least * PARTITIONS)
						      : INT64_MAX;
}

/* Requires shares that were computed without regard to the current usage. */
static uint64_t usable_bytes(const struct board *b)
{
	struct disk_space *space = xcalloc(b->disks, sizeof(*space));
	uint64_t bytes;

	for (size_t i = 0; i < b->in->node_count; i++) {
		const struct plan_node *n = &b->in->nodes[i];

		space[i] = (struct disk_space){n->filesystem,
					       n->capacity > 0 ? n->capacity : b->disk[i].bytes,
					       b->disk[i].share};
	}
	bytes = plan_usable_bytes(space, b->in->node_count);
	free(space);
	return bytes;
}

/* True if a disk is 5% above its share, or has less than half of it. */
static bool is_uneven(const struct board *b)
{
	for (size_t i = 0; i < b->disks; i++) {
		const struct disk *d = &b->disk[i];

		if (d->state == PLAN_ACTIVE && (d->places > d->share + d->share / 20 + 1 ||
						(d->can_gain && d->places < d->share / 2)))
			return true;
	}
	return false;
}

static enum plan_why reason_for(unsigned urgency)
{
	switch (urgency) {
	case URGENT_DRAIN:
		return PLAN_DRAIN;
	case URGENT_FULL:
		return PLAN_FULL;
	case URGENT_RULE:
		return PLAN_RULE;
	case URGENT_NOT:
		return PLAN_BALANCE;
	default:
		return PLAN_MISSING;
	}
}

struct found {
	struct plan_move move;
	unsigned urgency;
};

static int by_urgency(const void *left, const void *right)
{
	const struct found *a = left, *b = right;

	if (a->urgency != b->urgency)
		return a->urgency < b->urgency ? -1 : 1;
	if (a->move.part != b->move.part)
		return a->move.part < b->move.part ? -1 : 1;
	return a->move.from < b->move.from ? -1 : a->move.from > b->move.from;
}

static bool replica_moves(const struct board *b, unsigned part, unsigned at)
{
	uint16_t disk = b->was[part][at];

	/* These two values can occur several times in a row of the table. */
	if (disk == NO_DISK || disk + 1u == b->disks)
		return b->row[part][at] != disk;
	return !board_has(b->row[part], b->width, disk);
}

/* True if the disk is a member in the current map, ignoring moves in progress. */
static bool is_member(const struct board *b, unsigned part, uint16_t disk)
{
	const uint16_t *row = map_row(b->in->table, part);

	for (unsigned i = 0; i < b->in->table->replicas; i++)
		if (row[i] != MAP_NODE_NONE && b->disk_of[row[i]] == disk)
			return true;
	return false;
}

/*
 * Returns a disk, other than `taken`, that the partition gains in the plan. Prefers one that
 * may replace the current replica `at`. NO_DISK: no disk can receive it yet.
 */
static uint16_t target_for(const struct board *b, unsigned part, unsigned at, uint16_t taken)
{
	uint16_t any = NO_DISK;

	for (unsigned i = 0; i < b->width; i++) {
		uint16_t to = b->row[part][i];

		if (to == NO_DISK || to == taken || board_has(b->was[part], b->width, to) ||
		    is_member(b, part, to))
			continue;
		if (board_fits(b, b->was[part], at, to))
			return to;
		any = to;
	}
	return any;
}

static struct found describe_move(const struct board *b, unsigned part, unsigned at,
				  uint16_t to)
{
	unsigned urgency = board_urgency(b, b->was[part], at);
	uint16_t from = b->was[part][at];
	struct found f = {.urgency = urgency,
			  .move = {.part = (uint16_t)part,
				   .to = b->in->nodes[to].id,
				   .why = reason_for(urgency)}};

	if (from != NO_DISK)
		f.move.from = from + 1u < b->disks ? b->in->nodes[from].id
						   : map_row(b->in->table, part)[at];
	return f;
}

/* The index of the replica that moves next, or `width` if there is none. */
static unsigned first_to_leave(const struct board *b, unsigned part)
{
	unsigned most_urgent = URGENT_NOT + 1, at = b->width;

	for (unsigned i = 0; i < b->width; i++) {
		uint16_t disk = b->was[part][i];

		if (disk == NO_DISK || !replica_moves(b, part, i) ||
		    !is_member(b, part, disk) ||
		    board_urgency(b, b->was[part], i) >= most_urgent)
			continue;
		most_urgent = board_urgency(b, b->was[part], i);
		at = i;
	}
	return at;
}

/* The index of the replica to be added, or `width` if there is none. */
static unsigned first_missing(const struct board *b, unsigned part)
{
	unsigned at = 0;

	while (at < b->width && (b->was[part][at] != NO_DISK || !replica_moves(b, part, at)))
		at++;
	return at;
}

/*
 * Finds a partition's next moves: at most one addition and one transfer. Returns their number.
 */
static size_t moves_of(const struct board *b, unsigned part, struct found out[2])
{
	unsigned more = first_missing(b, part), at = first_to_leave(b, part);
	uint16_t taken = NO_DISK, to;
	size_t count = 0;

	if (more < b->width && !(b->pending[part] & PART_GROWS))
		taken = target_for(b, part, more, NO_DISK);
	if (taken != NO_DISK)
		out[count++] = describe_move(b, part, more, taken);
	if (at == b->width || b->pending[part] & PART_MOVES)
		return count;
	to = target_for(b, part, at, taken);
	if (to != NO_DISK)
		out[count++] = describe_move(b, part, at, to);
	return count;
}

/* `started` counts the new moves to each disk. */
static bool take_target_slot(const struct board *b, const struct plan_move *m,
			     uint32_t *started)
{
	uint16_t to = b->disk_of[m->to];
	bool rebuilds = m->why == PLAN_MISSING && m->from != 0;
	bool busy = !rebuilds && b->in->nodes[to].incoming + started[to] >= b->in->target_slots;

	if (b->in->target_slots != 0 && (busy || started[to] >= b->disk[to].room))
		return false;
	started[to]++;
	return true;
}

static void find_moves(const struct board *b, size_t slots, struct plan *out)
{
	struct found *found = xcalloc((size_t)2 * PARTITIONS, sizeof(*found));
	uint32_t *started = xcalloc(b->disks, sizeof(*started));
	size_t count = 0, all = 0;

	for (unsigned p = 0; p < PARTITIONS; p++) {
		for (unsigned i = 0; i < b->width; i++)
			all += replica_moves(b, p, i);
		count += moves_of(b, p, &found[count]);
	}
	qsort(found, count, sizeof(*found), by_urgency);
	out->moves = xcalloc(count + 1, sizeof(*out->moves));
	for (size_t i = 0; i < count && out->move_count < slots; i++)
		if (take_target_slot(b, &found[i].move, started))
			out->moves[out->move_count++] = found[i].move;
	out->left = all - out->move_count;
	free(started);
	free(found);
}

/* True if every replica is on an active disk that has space for it. */
static bool all_placed(const struct board *b)
{
	size_t places = 0;

	for (size_t i = 0; i < b->disks; i++) {
		const struct disk *d = &b->disk[i];

		if (d->places > (d->state == PLAN_ACTIVE ? d->max_places : 0))
			return false;
		places += d->places;
	}
	return places == (size_t)b->width * PARTITIONS;
}

static const char *find_blocker(const struct board *b)
{
	size_t active = 0;
	bool silent = false;

	for (size_t i = 0; i < b->disks; i++) {
		active += b->disk[i].state == PLAN_ACTIVE;
		silent = silent || (b->disk[i].state == PLAN_ACTIVE && b->disk[i].unreachable);
	}
	if (active < b->in->replicas)
		return "there are fewer active storage daemons than replicas";
	if (all_placed(b))
		return NULL;
	return silent ? "a storage daemon is unreachable, and the others cannot accept more "
			"replicas"
		      : "no eligible storage daemon has enough free space for more replicas";
}

static void plan(struct board *b, struct plan *out)
{
	bool uneven;

	board_share(b, false);
	out->usable_bytes = usable_bytes(b);
	out->fullest_now = peak_fill_ratio(b, true);
	board_share(b, true);
	uneven = b->in->balancing || is_uneven(b);
	board_place(b);
	board_balance(b, false);
	if (uneven)
		board_balance(b, true);
	out->fullest_end = peak_fill_ratio(b, false);
	out->blocked_by = find_blocker(b);
	out->hosts = b->hosts;
	find_moves(b, b->in->slots, out);
}

int plan_moves(const struct plan_input *in, struct plan *out)
{
	struct cluster_map fewer = {};
	struct plan_input with_fewer = *in;
	struct board b;
	int rc = 0;

	*out = (struct plan){};
	if (in->replicas < in->table->replicas) {
		rc = plan_table(in, NULL, 0, in->table->epoch, &fewer);
		with_fewer.table = &fewer;
	}
	if (rc < 0)
		return rc;
	rc = board_open(&b, &with_fewer, next_replicas(in));
	if (rc == 0)
		plan(&b, out);
	board_close(&b);
	map_fini(&fewer);
	return rc;
}

void plan_free(struct plan *p)
{
	free(p->moves);
	*p = (struct plan){};
}
