/*
 * Computes each disk's target number of places.
 *
 * All disks are filled to the same level, subject to the limits on replicas per disk, host and
 * zone. The disks of a host or zone that reaches its limit get a lower level. Levels are found
 * by bisection. The results are then rounded for zones, hosts and disks in turn, rounding up
 * those that already have the larger number.
 */
#include <math.h>
#include <stdlib.h>

#include "metadb/cluster/planner/plan_board.h"

constexpr int LEVEL_STEPS = 200;
#define ROUNDING 1e-6

/* A zone, a host or a disk: its disks are order[from … end). */
struct group {
	unsigned from, end;
	uint32_t cap;
	uint32_t places; /* current */
	uint32_t amount; /* target */
	double rest;	 /* the fraction lost by rounding `amount` down */
};

struct sharing {
	struct board *b;
	uint16_t *order; /* active disks, by zone and host */
	unsigned count;
	uint32_t *cap; /* by disk */
};

static double min(double a, double b)
{
	return a < b ? a : b;
}

/*
 * The places that a group holds at a fill level, within the host limits and the group's `cap`.
 */
static double at_level(const struct sharing *s, const struct group *g, double level)
{
	const struct disk *disk = s->b->disk;
	double host_cap = (double)s->b->host_replicas * PARTITIONS;
	double sum = 0, of_host = 0;

	for (unsigned i = g->from; i < g->end; i++) {
		const struct disk *d = &disk[s->order[i]];

		of_host += min(s->cap[s->order[i]], level * (double)d->bytes);
		if (i + 1 < g->end && disk[s->order[i + 1]].host == d->host)
			continue;
		sum += min(of_host, host_cap);
		of_host = 0;
	}
	return min(sum, g->cap);
}

static double sum_at(const struct sharing *s, const struct group *g, size_t count, double level)
{
	double sum = 0;

	for (size_t i = 0; i < count; i++)
		sum += at_level(s, &g[i], level);
	return sum;
}

static int by_claim(const void *left, const void *right)
{
	const struct group *a = *(struct group *const *)left;
	const struct group *b = *(struct group *const *)right;
	/* The excess over `amount`, for groups that were rounded down. */
	int64_t more_a = a->rest > 0 ? (int64_t)a->places - a->amount : INT64_MIN;
	int64_t more_b = b->rest > 0 ? (int64_t)b->places - b->amount : INT64_MIN;

	if ((more_a > 0 || more_b > 0) && more_a != more_b)
		return more_a > more_b ? -1 : 1;
	if (a->rest != b->rest)
		return a->rest > b->rest ? -1 : 1;
	return a->from < b->from ? -1 : 1;
}

static void round_amounts(struct group *g, size_t count, uint32_t missing)
{
	struct group **claim = xcalloc(count + 1, sizeof(struct group *));

	for (size_t i = 0; i < count; i++)
		claim[i] = &g[i];
	qsort(claim, count, sizeof(struct group *), by_claim);
	for (size_t i = 0; i < count && i < missing; i++)
		claim[i]->amount++;
	free(claim);
}

/* Divides `total` among the groups. It must not exceed their combined limits. */
static void divide(const struct sharing *s, struct group *g, size_t count, uint32_t total)
{
	double low = 1e-20, high = PARTITIONS; /* fills even a disk of one byte */
	uint32_t sum = 0;

	for (int i = 0; i < LEVEL_STEPS && high / low > 1 + 1e-14; i++) {
		double level = sqrt(low * high);

		if (sum_at(s, g, count, level) < total)
			low = level;
		else
			high = level;
	}
	for (size_t i = 0; i < count; i++) {
		double exact = at_level(s, &g[i], high);

		g[i].amount = (uint32_t)(exact + ROUNDING);
		g[i].rest = exact - g[i].amount > ROUNDING ? exact - g[i].amount : 0;
		sum += g[i].amount;
	}
	round_amounts(g, count, total > sum ? total - sum : 0);
}

enum kind { ZONE, HOST, DISK };

static unsigned group_of(const struct sharing *s, unsigned i, enum kind kind)
{
	const struct disk *d = &s->b->disk[s->order[i]];

	return kind == ZONE ? d->zone : kind == HOST ? d->host : i;
}

/* Splits `all` into groups of one kind. */
static size_t groups_in(const struct sharing *s, const struct group *all, enum kind kind,
			struct group *out)
{
	unsigned copies = kind == ZONE ? s->b->zone_replicas : s->b->host_replicas;
	size_t count = 0;

	for (unsigned i = all->from; i < all->end; i++) {
		uint16_t d = s->order[i];

		if (i == all->from || group_of(s, i, kind) != group_of(s, i - 1, kind))
			out[count++] = (struct group){
				.from = i,
				.cap = kind == DISK ? s->cap[d] : copies * PARTITIONS};
		out[count - 1].end = i + 1;
		out[count - 1].places += s->b->disk[d].places;
	}
	return count;
}

static void share_within(const struct sharing *s, const struct group *all, enum kind kind)
{
	struct group *g = xcalloc(all->end - all->from + 1, sizeof(*g));
	size_t count = groups_in(s, all, kind, g);

	divide(s, g, count, all->amount);
	for (size_t i = 0; i < count; i++) {
		if (kind == DISK)
			s->b->disk[s->order[g[i].from]].share = g[i].amount;
		else
			share_within(s, &g[i], kind + 1);
	}
	free(g);
}

static int by_key(const void *left, const void *right)
{
	uint64_t a = *(const uint64_t *)left, b = *(const uint64_t *)right;

	return a < b ? -1 : a > b;
}

/* Active disks in order of zone and host. */
static void sort_disks(struct sharing *s)
{
	uint64_t *key = xcalloc(s->b->disks, sizeof(*key));

	for (size_t i = 0; i < s->b->disks; i++) {
		const struct disk *d = &s->b->disk[i];

		if (d->state == PLAN_ACTIVE)
			key[s->count++] = (uint64_t)d->zone << 32 | d->host << 16 | i;
	}
	qsort(key, s->count, sizeof(*key), by_key);
	for (unsigned i = 0; i < s->count; i++)
		s->order[i] = (uint16_t)key[i];
	free(key);
}

uint32_t board_share(struct board *b, bool room)
{
	struct sharing s = {.b = b,
			    .order = xcalloc(b->disks, sizeof(*s.order)),
			    .cap = xcalloc(b->disks, sizeof(*s.cap))};
	struct group all = {.cap = b->width * PARTITIONS};
	struct group *zone = xcalloc(b->disks, sizeof(*zone));
	size_t zones;

	sort_disks(&s);
	all.end = s.count;
	for (size_t i = 0; i < b->disks; i++) {
		s.cap[i] = room ? b->disk[i].max_places : PARTITIONS;
		b->disk[i].share = 0;
	}
	zones = groups_in(&s, &all, ZONE, zone);
	/* The total capacity, which is an integer because all limits are. */
	all.amount = (uint32_t)(min(sum_at(&s, zone, zones, PARTITIONS), all.cap) + 0.5);
	share_within(&s, &all, ZONE);
	free(zone);
	free(s.order);
	free(s.cap);
	return all.amount;
}
