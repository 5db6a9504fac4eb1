/*
 * Balances the board by moving places from disks above their share to disks below it.
 *
 * Redirecting a move that is already planned costs nothing, so those moves are considered
 * before replicas that could stay where they are.
 */
#include <stdlib.h>
#include <string.h>

#include "metadb/cluster/planner/plan_board.h"

/*
 * The number of candidates per move. The winner is the one whose other disks have the fewest
 * partitions in common with the receiver, which spreads the repair of a lost disk over all
 * others.
 */
constexpr int CHOICE = 8;

struct copy {
	unsigned part, at;
};

static bool is_below_share(const struct disk *d)
{
	return d->can_gain && d->places < d->share;
}

static bool has_surplus(const struct board *b, uint16_t disk)
{
	return disk != NO_DISK && b->disk[disk].places > b->disk[disk].share;
}

static bool may_move(const struct board *b, struct copy c, bool fresh)
{
	return fresh || !board_has(b->was[c.part], b->width, b->row[c.part][c.at]);
}

static bool can_give(const struct board *b, struct copy c, uint16_t to, bool fresh)
{
	return has_surplus(b, b->row[c.part][c.at]) && may_move(b, c, fresh) &&
	       board_fits(b, b->row[c.part], c.at, to);
}

/* Counts the partitions that each disk has in common with `disk`. */
static uint32_t *count_common(const struct board *b, uint16_t disk)
{
	uint32_t *common = xcalloc(b->disks, sizeof(*common));

	for (unsigned p = 0; p < PARTITIONS; p++)
		if (board_has(b->row[p], b->width, disk))
			for (unsigned i = 0; i < b->width; i++)
				if (b->row[p][i] != NO_DISK)
					common[b->row[p][i]]++;
	return common;
}

static uint32_t in_common(const struct board *b, struct copy c, const uint32_t *common)
{
	uint32_t sum = 0;

	for (unsigned i = 0; i < b->width; i++)
		if (i != c.at && b->row[c.part][i] != NO_DISK)
			sum += common[b->row[c.part][i]];
	return sum;
}

static void move_replica(struct board *b, struct copy c, uint16_t to, uint32_t *common)
{
	for (unsigned i = 0; i < b->width; i++)
		if (i != c.at && b->row[c.part][i] != NO_DISK)
			common[b->row[c.part][i]]++;
	board_move(b, c.part, c.at, to);
}

/* Moves the best candidate and removes it from `choice`. */
static bool move_best_candidate(struct board *b, struct copy *choice, unsigned *count,
				uint16_t to, bool fresh, uint32_t *common)
{
	unsigned best = CHOICE, kept = 0;
	struct copy c;

	/* Earlier moves may have invalidated some candidates. */
	for (unsigned i = 0; i < *count; i++)
		if (can_give(b, choice[i], to, fresh))
			choice[kept++] = choice[i];
	*count = kept;
	for (unsigned i = 0; i < kept; i++)
		if (best == CHOICE ||
		    in_common(b, choice[i], common) < in_common(b, choice[best], common))
			best = i;
	if (best == CHOICE)
		return false;
	c = choice[best];
	choice[best] = choice[--*count];
	move_replica(b, c, to, common);
	return true;
}

/*
 * Each receiver scans the partitions in its own order. With a common order, two disks added
 * together would get the same partitions and could not take over from each other.
 */
static unsigned nth_partition(uint16_t to, unsigned n)
{
	unsigned step = ((to + 1u) * 2654435761u >> 16) | 1; /* odd, so it visits all */

	return n * step % PARTITIONS;
}

static void fill_directly(struct board *b, uint16_t to, bool fresh)
{
	uint32_t *common = count_common(b, to);
	struct copy choice[CHOICE];
	unsigned count = 0;

	for (unsigned n = 0; n < PARTITIONS && is_below_share(&b->disk[to]); n++) {
		unsigned p = nth_partition(to, n);

		for (unsigned i = 0; i < b->width && count < CHOICE; i++)
			if (can_give(b, (struct copy){p, i}, to, fresh)) {
				choice[count++] = (struct copy){p, i};
				break;
			}
		if (count == CHOICE)
			move_best_candidate(b, choice, &count, to, fresh, common);
	}
	while (is_below_share(&b->disk[to]) &&
	       move_best_candidate(b, choice, &count, to, fresh, common))
		;
	free(common);
}

/*
 * A breadth-first search for a chain of moves, from a disk in need back to one with a surplus.
 */
struct search {
	uint16_t *queue;   /* disks reached */
	uint16_t *next;	   /* by disk: the target of its move; NO_DISK: not reached */
	struct copy *copy; /* by disk: the replica that moves */
	unsigned *done;	   /* by disk: partitions already scanned when the chain is reused */
	size_t count;
};

static bool is_on_chain(const struct search *s, uint16_t disk, uint16_t end, unsigned part)
{
	for (; disk != end; disk = s->next[disk])
		if (s->copy[disk].part == part)
			return true;
	return false;
}

/* Visits all disks that could give a replica to `to`. Returns the first one with a surplus. */
static uint16_t visit_donors(const struct board *b, struct search *s, uint16_t to, uint16_t end,
			     bool fresh)
{
	for (unsigned p = 0; p < PARTITIONS; p++) {
		for (unsigned i = 0; i < b->width; i++) {
			uint16_t from = b->row[p][i];
			struct copy c = {p, i};

			if (from == NO_DISK || s->next[from] != NO_DISK || from == end ||
			    !may_move(b, c, fresh) || !board_fits(b, b->row[p], i, to) ||
			    is_on_chain(s, to, end, p))
				continue;
			s->next[from] = to;
			s->copy[from] = c;
			if (has_surplus(b, from))
				return from;
			if (b->disk[from].can_gain)
				s->queue[s->count++] = from;
		}
	}
	return NO_DISK;
}

static void apply_chain(struct board *b, const struct search *s, uint16_t from, uint16_t end)
{
	for (; from != end; from = s->next[from])
		board_move(b, s->copy[from].part, s->copy[from].at, s->next[from]);
}

/* Finds other replicas for the same chain of disks, starting at its end. */
static bool reuse_chain(const struct board *b, struct search *s, uint16_t from, uint16_t end,
			bool fresh)
{
	uint16_t to = s->next[from];

	if (to != end && !reuse_chain(b, s, to, end, fresh))
		return false;
	while (s->done[from] < PARTITIONS) {
		struct copy c = {.part = s->done[from]++};

		while (c.at < b->width && b->row[c.part][c.at] != from)
			c.at++;
		if (c.at == b->width || !may_move(b, c, fresh) ||
		    !board_fits(b, b->row[c.part], c.at, to) || is_on_chain(s, to, end, c.part))
			continue;
		s->copy[from] = c;
		return true;
	}
	return false;
}

/* Returns false if no chain reaches a disk with a surplus. */
static bool fill_through_chain(struct board *b, uint16_t end, struct search *s, bool fresh)
{
	uint16_t from = NO_DISK;

	for (size_t i = 0; i < b->disks; i++)
		s->next[i] = NO_DISK;
	s->queue[0] = end;
	s->count = 1;
	for (size_t i = 0; i < s->count && from == NO_DISK; i++)
		from = visit_donors(b, s, s->queue[i], end, fresh);
	if (from == NO_DISK)
		return false;
	apply_chain(b, s, from, end);
	memset(s->done, 0, b->disks * sizeof(*s->done));
	while (is_below_share(&b->disk[end]) && has_surplus(b, from) &&
	       reuse_chain(b, s, from, end, fresh))
		apply_chain(b, s, from, end);
	return true;
}

/* Marks the visited disks: no disk that could give them a replica has a surplus. */
static void mark_stuck(bool *stuck, const struct search *s)
{
	for (size_t i = 0; i < s->count; i++)
		stuck[s->queue[i]] = true;
}

void board_balance(struct board *b, bool fresh)
{
	struct search s = {.queue = xcalloc(b->disks, sizeof(*s.queue)),
			   .next = xcalloc(b->disks, sizeof(*s.next)),
			   .copy = xcalloc(b->disks, sizeof(*s.copy)),
			   .done = xcalloc(b->disks, sizeof(*s.done))};
	bool *stuck = xcalloc(b->disks, sizeof(*stuck));
	size_t end = fresh || b->moves > 0 ? b->disks : 0;

	for (size_t i = 0; i < end; i++)
		if (is_below_share(&b->disk[i]))
			fill_directly(b, (uint16_t)i, fresh);
	for (size_t i = 0; i < end; i++)
		while (!stuck[i] && is_below_share(&b->disk[i]))
			if (!fill_through_chain(b, (uint16_t)i, &s, fresh))
				mark_stuck(stuck, &s);
	free(s.queue);
	free(s.next);
	free(s.copy);
	free(s.done);
	free(stuck);
}
