/*
 * Passes each new cluster map to the storage client. Tasks keep node ids over a wait, never
 * pointers into a view.
 */
#include "metadb/keeper/repair/cluster.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "storage/client/admin.h"

constexpr int LIST_MS = 10000;
constexpr int DROP_MS = 15000;
constexpr int LOOKUP_PAIRS = 64;
/* With each so many partitions that are asked for at once, a gap may have one more. */
constexpr int LIST_SMALL = 16;
/* Sums are short: those between two partitions may come along. */
constexpr int SUMS_GAP = 64;

static void on_map(void *arg, const struct cluster_view *view)
{
	struct cluster *c = arg;

	store_client_set_map(c->store, view->cluster_uuid, &view->map, view->node,
			     view->node_count);
}

static void on_stale(void *arg, int64_t)
{
	struct cluster *c = arg;

	map_watch_poke(c->map);
}

void cluster_open(struct cluster *c, struct loop *l, struct buf_pool *pool, struct metadb *db,
		  const char *name)
{
	struct store_hooks hooks = {.on_stale = on_stale, .arg = c};

	c->store = store_client_new(l, pool, name, &hooks);
	c->map = map_watch_new(db, on_map, c);
}

void cluster_close(struct cluster *c)
{
	if (c->store == NULL)
		return;
	map_watch_free(c->map);
	store_client_free(c->store);
	c->store = NULL;
}

static bool has_place(const struct cluster_map *map, uint16_t node)
{
	for (size_t i = 0; i < (size_t)PARTITIONS * (map->replicas + MAP_SPARES); i++)
		if (map->table[i] == node)
			return true;
	return false;
}

enum {
	UP = 1,
	AWAITED = 2, /* down, with a place in the map */
	SILENT = 4,  /* down, without one, and may have the last copy of something */
	ABSENT = 8,  /* down, and nobody waits for it */
};

static size_t nodes_of_kinds(const struct cluster *c, struct arena *a, unsigned kinds,
			     uint16_t **out)
{
	const struct cluster_view *view = map_watch_view(c->map);
	size_t count = 0;

	*out = arena_alloc(a, (view == NULL ? 0 : view->node_count) * sizeof(**out) + 1);
	for (size_t i = 0; view != NULL && i < view->node_count; i++) {
		uint16_t id = view->node[i].id;
		unsigned kind = ABSENT;

		if (store_node_up(c->store, id))
			kind = UP;
		else if (has_place(&view->map, id))
			kind = AWAITED;
		else if (view->node[i].counts)
			kind = SILENT;
		if (kinds & kind)
			(*out)[count++] = id;
	}
	return count;
}

size_t cluster_nodes(const struct cluster *c, struct arena *a, uint16_t **out)
{
	return nodes_of_kinds(c, a, UP | AWAITED | SILENT, out);
}

size_t cluster_nodes_up(const struct cluster *c, struct arena *a, uint16_t **out)
{
	return nodes_of_kinds(c, a, UP, out);
}

bool cluster_all_up(const struct cluster *c)
{
	struct arena *a = arena_new();
	uint16_t *node;
	bool all = nodes_of_kinds(c, a, AWAITED, &node) == 0;

	arena_free(a);
	return all;
}

unsigned cluster_members_up(const struct cluster *c, unsigned part)
{
	const struct cluster_map *map = &map_watch_view(c->map)->map;
	unsigned up = 0;

	for (unsigned i = 0; i < map->replicas; i++)
		up += store_node_up(c->store, map_row(map, part)[i]);
	return up;
}

size_t cluster_nodes_payable(const struct cluster *c, struct arena *a, uint16_t **out)
{
	return nodes_of_kinds(c, a, UP | SILENT | ABSENT, out);
}

size_t cluster_parts(const struct cluster *c, struct arena *a, uint16_t node, uint16_t **out)
{
	const struct cluster_view *view = map_watch_view(c->map);
	size_t count = 0;

	*out = arena_alloc(a, PARTITIONS * sizeof(**out));
	for (unsigned p = 0; view != NULL && p < PARTITIONS; p++) {
		const uint16_t *row = map_row(&view->map, p);

		for (unsigned i = 0; i < view->map.replicas + MAP_SPARES; i++)
			if (row[i] == node) {
				(*out)[count++] = (uint16_t)p;
				break;
			}
	}
	return count;
}

int64_t cluster_epoch(const struct cluster *c)
{
	const struct cluster_view *view = map_watch_view(c->map);

	return view == NULL ? 0 : view->map.epoch;
}

/* Appends a node's chunks in the partitions [first, end) to a list on the heap. */
static int await_run(struct cluster *c, int64_t epoch, unsigned first, unsigned end,
		     struct chunk_range *range, struct node_list *all)
{
	struct wire_pair after = {.gen = range->after.gen};
	int rc = 0;

	memcpy(after.digest, range->after.digest, sizeof(after.digest));
	while (rc == 0 && first < end && all->count < range->limit &&
	       !chunk_range_ends_before(range, after.digest, after.gen)) {
		struct arena *a = arena_new();
		struct store_listing page = {};
		size_t most = MIN(range->limit - all->count, WIRE_PAIRS_MAX);

		rc = await_store_list(c->store, all->node, epoch, first, end - first, &after,
				      (unsigned)most, LIST_MS, a, &page);
		if (rc == 0 && all->incarnation != 0 && page.incarnation != all->incarnation)
			rc = ERR_UNAVAILABLE; /* the node has restarted between two pages */
		if (rc == 0 && page.count > 0) {
			all->pair =
				xrealloc(all->pair, (all->count + page.count) * sizeof(after));
			memcpy(all->pair + all->count, page.chunks, page.count * sizeof(after));
			all->count += page.count;
			after = page.chunks[page.count - 1];
		}
		all->incarnation = page.incarnation;
		first += page.more ? 0 : page.partitions;
		arena_free(a);
	}
	return rc;
}

/* How many of these partitions are listed together, the first ones. Many are asked for at once
 * where they are small: then it costs less to list what is between them, too. */
static size_t find_run(const uint16_t *part, size_t parts, unsigned gap)
{
	size_t run = 1;

	while (run < parts && part[run] - part[run - 1] <= (int)gap)
		run++;
	return run;
}

/* The slice of the list that belongs to one partition; *at moves behind it. */
static struct node_list cut(const struct node_list *all, unsigned part, size_t *at)
{
	struct node_list one = {
		.node = all->node, .known = all->known, .incarnation = all->incarnation};

	while (*at < all->count && partition_of(all->pair[*at].digest) < part)
		(*at)++;
	if (all->count > 0)
		one.pair = all->pair + *at;
	while (*at < all->count && partition_of(all->pair[*at].digest) == part) {
		one.count++;
		(*at)++;
	}
	return one;
}

int await_cluster_list(struct cluster *c, struct arena *a, int64_t epoch, const uint16_t *part,
		       size_t parts, struct chunk_range *range, uint16_t node,
		       struct node_list *out)
{
	unsigned gap = parts > LIST_SMALL ? (unsigned)parts / LIST_SMALL : 1;
	struct node_list all = {.node = node};
	int rc = 0;

	for (size_t from = 0, run; from < parts && rc == 0; from += run) {
		run = find_run(part + from, parts - from, gap);
		rc = await_run(c, epoch, part[from], part[from + run - 1] + 1u, range, &all);
	}
	arena_defer(a, free, all.pair);
	all.known = rc == 0;
	if (all.count >= range->limit)
		chunk_range_truncate(range, all.pair[all.count - 1].digest,
				     all.pair[all.count - 1].gen);
	for (size_t i = 0, at = 0; i < parts; i++)
		out[i] = cut(&all, part[i], &at);
	return rc == -ECANCELED ? rc : 0;
}

/* One listing starts at a wanted digest, and also decides the following ones that it reaches.
 */
static int await_node_missing(struct cluster *c, int64_t epoch, uint16_t node,
			      struct partition_pair *pair, size_t *count)
{
	struct node_list list = {.node = node};
	size_t kept = 0;
	int rc = 0;

	for (size_t i = 0, part = PARTITIONS; i < *count; i++) {
		struct chunk_range range = {.limit = LOOKUP_PAIRS};
		const struct partition_pair p = pair[i];
		bool beyond = list.count >= LOOKUP_PAIRS &&
			      memcmp(p.digest, list.pair[list.count - 1].digest,
				     sizeof(p.digest)) > 0;

		if (rc == 0 && (p.part != part || beyond)) {
			memcpy(range.after.digest, p.digest, sizeof(p.digest));
			list.count = 0;
			part = p.part;
			rc = await_run(c, epoch, p.part, p.part + 1u, &range, &list);
		}
		if (!node_list_has(&list, p.digest, p.gen, true))
			pair[kept++] = p;
	}
	free(list.pair);
	*count = kept;
	return rc;
}

int await_cluster_missing(struct cluster *c, int64_t epoch, const uint16_t *node, size_t nodes,
			  struct partition_pair *pair, size_t *count)
{
	int result = 0;

	for (size_t k = 0; k < nodes && result != -ECANCELED; k++) {
		int rc = await_node_missing(c, epoch, node[k], pair, count);

		if (rc < 0)
			result = rc == -ECANCELED ? rc : ERR_UNAVAILABLE;
	}
	return result;
}

/* What a node says of partitions that are close to each other, for each in its list. */
static int await_run_sums(struct cluster *c, struct arena *a, int64_t epoch,
			  const uint16_t *part, size_t parts, struct node_list **out, size_t k)
{
	struct store_sums sums = {};
	size_t at = 0;
	int rc = await_store_sums(c->store, out[0][k].node, epoch, part[0],
				  part[parts - 1] - part[0] + 1u, LIST_MS, a, &sums);

	for (size_t i = 0; i < parts && rc == 0; i++) {
		struct node_list *list = &out[i][k];

		list->known = true;
		list->summed = true;
		list->incarnation = sums.incarnation;
		while (at < sums.count && sums.sum[at].part < part[i])
			at++;
		if (at < sums.count && sums.sum[at].part == part[i])
			list->sum = sums.sum[at].sum;
	}
	return rc == -ECANCELED ? rc : 0;
}

int await_cluster_sums(struct cluster *c, struct arena *a, int64_t epoch, const uint16_t *part,
		       size_t parts, const uint16_t *node, size_t nodes, struct node_list **out)
{
	size_t run = 0;

	for (size_t i = 0; i < parts; i++) {
		out[i] = arena_alloc(a, nodes * sizeof(*out[i]) + 1);
		for (size_t k = 0; k < nodes; k++)
			out[i][k] = (struct node_list){.node = node[k]};
	}
	for (size_t from = 0; from < parts; from += run) {
		run = find_run(part + from, parts - from, SUMS_GAP);
		for (size_t k = 0; k < nodes; k++) {
			int rc = 0;

			/* Who did not answer is not waited for again. */
			if (from == 0 || out[from - 1][k].known)
				rc = await_run_sums(c, a, epoch, part + from, run, out + from,
						    k);
			if (rc < 0)
				return rc;
		}
	}
	return 0;
}

int await_cluster_drop(struct cluster *c, uint16_t node, int64_t epoch,
		       const struct wire_pair *pair, size_t count)
{
	int rc = 0;

	for (size_t at = 0; at < count && rc == 0; at += WIRE_PAIRS_MAX) {
		size_t n = count - at < WIRE_PAIRS_MAX ? count - at : WIRE_PAIRS_MAX;

		rc = await_store_del(c->store, node, epoch, pair + at, n, DROP_MS);
	}
	return rc;
}
