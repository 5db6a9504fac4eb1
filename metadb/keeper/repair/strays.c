/*
 * Finds stray replicas by comparing a node's checksums with those of its previous check. Both
 * lists are sorted by partition.
 */
#include "metadb/keeper/repair/strays.h"

#include <stdlib.h>

#include "proto/base/err.h"

struct stray_check {
	uint16_t node;
	size_t count;
	struct store_sum *sum;
};

static struct stray_check *last_check_of(struct strays *s, uint16_t node)
{
	for (size_t i = 0; i < s->checks; i++)
		if (s->check[i].node == node)
			return &s->check[i];
	s->check = xrealloc(s->check, (s->checks + 1) * sizeof(*s->check));
	s->check[s->checks] = (struct stray_check){.node = node};
	return &s->check[s->checks++];
}

/* Advances *at past all earlier partitions. */
static bool is_unchanged(const struct stray_check *l, const struct store_sum *now, size_t *at)
{
	while (*at < l->count && l->sum[*at].part < now->part)
		(*at)++;
	return *at < l->count && l->sum[*at].part == now->part &&
	       partition_sum_equal(&l->sum[*at].sum, &now->sum);
}

size_t strays_find(struct strays *s, const struct cluster_map *map,
		   const bool is_short[PARTITIONS], uint16_t node, const struct store_sums *has,
		   uint16_t part[PARTITIONS])
{
	struct stray_check *last = last_check_of(s, node);
	struct store_sum *sum = xcalloc(has->count + 1, sizeof(*sum));
	size_t count = 0, found = 0, at = 0;

	for (size_t i = 0; i < has->count; i++) {
		const struct store_sum *now = &has->sum[i];

		if (now->part >= PARTITIONS || is_short[now->part] ||
		    map_is_member(map, now->part, node))
			continue;
		if (!is_unchanged(last, now, &at))
			part[found++] = now->part;
		sum[count++] = *now;
	}
	free(last->sum);
	*last = (struct stray_check){node, count, sum};
	return found;
}

void strays_forget(struct strays *s, uint16_t node)
{
	last_check_of(s, node)->count = 0;
}

void strays_mark(struct strays *s, uint16_t node, bool has[PARTITIONS])
{
	const struct stray_check *last = last_check_of(s, node);

	for (size_t i = 0; i < last->count; i++)
		has[last->sum[i].part] = true;
}

void strays_free(struct strays *s)
{
	for (size_t i = 0; i < s->checks; i++)
		free(s->check[i].sum);
	free(s->check);
	*s = (struct strays){};
}
