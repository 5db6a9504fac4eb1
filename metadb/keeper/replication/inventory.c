/*
 * The order matters: an upload's row is committed before its first byte is sent. So a chunk
 * that was listed and has no row when the rows are read afterwards will never get one.
 *
 * A push may read an old epoch, write to the members of that, and commit after the map has
 * changed and its partitions were compared: nobody would know what the new member lacks.
 * Therefore the rows count as settled only when all transactions have ended that began before
 * the nodes were listed under the new epoch.
 */
#include "metadb/keeper/replication/inventory.h"

#include <string.h>

#include "proto/async/failpoint.h"
#include "proto/async/loop.h"
#include "proto/async/task.h"

/* How long a comparison waits for transactions that began before it. */
#define SETTLE_TRIES	8
#define SETTLE_PAUSE_MS 4
/* After this time copies come from other nodes. */
#define TURN_MS 1000

/* Rows of an inventory, about: with their copies some megabytes. */
#define ROWS 16384

void inventory_add(struct inventory *f, uint16_t part, bool missed)
{
	size_t at = f->parts;

	while (at > 0 && f->part[at - 1] >= part)
		at--;
	if (at == f->parts || f->part[at] != part) {
		memmove(&f->part[at + 1], &f->part[at], (f->parts - at) * sizeof(f->part[0]));
		memmove(&f->missed[at + 1], &f->missed[at],
			(f->parts - at) * sizeof(f->missed[0]));
		f->part[at] = part;
		f->missed[at] = false;
		f->parts++;
	}
	f->missed[at] = f->missed[at] || missed;
}

static int64_t find_unknown(const struct inventory *f)
{
	int64_t highest = 0;

	for (size_t i = 0; i < f->parts; i++) {
		int64_t gen = unknown_gen(f->list[i], f->nodes, &f->rows);

		highest = gen > highest ? gen : highest;
	}
	return highest;
}

/* Waits for the end of all transactions before `number`, but not for long. */
static int await_writers(struct metadb *db, int64_t number)
{
	int64_t pause = SETTLE_PAUSE_MS;
	bool ended;
	int rc = await_transactions_ended(db, number, &ended);

	for (int i = 0; rc == 0 && !ended && i < SETTLE_TRIES; i++) {
		rc = await_sleep(pause);
		pause *= 2;
		if (rc == 0)
			rc = await_transactions_ended(db, number, &ended);
	}
	return rc;
}

/* What is dead counts only where nodes are listed. */
static bool needs_dead(const struct inventory *f)
{
	for (size_t i = 0; i < f->parts; i++)
		if (f->by[i].state != SUMS_AGREE)
			return true;
	return false;
}

/* The rows, if possible after all these transactions: they are many, and are read once. */
static int await_rows(struct inventory *f, struct arena *a, struct metadb *db, int64_t number)
{
	int rc = f->checks ? 0 : await_writers(db, number);

	if (rc < 0)
		return rc;
	return needs_dead(f)
		       ? await_partition_rows(db, a, f->part, f->parts, number, &f->rows)
		       : await_partition_names(db, a, f->part, f->parts, number, &f->rows);
}

/* Lists partitions that are to be listed on one node, as far as it has anything there. */
static int await_node_lists(struct inventory *f, struct arena *a, struct cluster *c, size_t k)
{
	uint16_t *part = arena_alloc(a, f->parts * sizeof(*part) + 1);
	size_t *at = arena_alloc(a, f->parts * sizeof(*at) + 1);
	struct node_list **list = arena_alloc(a, f->parts * sizeof(*list) + 1);
	size_t parts = 0;
	int rc;

	for (size_t i = 0; i < f->parts; i++) {
		const struct node_list *l = &f->list[i][k];

		if (f->by[i].state != TO_LIST || !l->known || (l->summed && l->sum.count == 0))
			continue;
		at[parts] = i;
		part[parts++] = f->part[i];
	}
	if (parts == 0)
		return 0;
	rc = await_cluster_list(c, a, f->epoch, part, parts, &f->node[k], 1, list);
	for (size_t i = 0; i < parts && rc == 0; i++) {
		struct node_list *l = &f->list[at[i]][k];

		if (l->summed && list[i]->incarnation != l->incarnation)
			list[i]->known = false;
		*l = *list[i];
	}
	return rc;
}

static int await_lists(struct inventory *f, struct arena *a, struct cluster *c)
{
	int rc = 0;

	for (size_t k = 0; k < f->nodes && rc == 0; k++)
		rc = await_node_lists(f, a, c, k);
	for (size_t i = 0; i < f->parts; i++)
		if (f->by[i].state == TO_LIST)
			f->by[i].state = LISTED;
	return rc;
}

/* Sums of all, and lists where these differ. */
static int await_nodes(struct inventory *f, struct arena *a, struct cluster *c)
{
	const struct cluster_view *view;
	int rc;

	f->by = arena_alloc(a, f->parts * sizeof(f->by[0]) + 1);
	if (f->checks) {
		for (size_t i = 0; i < f->parts; i++)
			f->by[i].state = LISTED;
		return await_cluster_list(c, a, f->epoch, f->part, f->parts, f->node, f->nodes,
					  f->list);
	}
	rc = await_cluster_sums(c, a, f->epoch, f->part, f->parts, f->node, f->nodes, f->list);
	view = map_watch_view(c->map);
	for (size_t i = 0; i < f->parts && view != NULL; i++)
		if (!f->missed[i] && sums_agree(map_row(&view->map, f->part[i]),
						view->map.replicas, f->list[i], f->nodes))
			f->by[i].state = SUMS_AGREE;
	return rc < 0 ? rc : await_lists(f, a, c);
}

static uint16_t find_target(const struct inventory *f, size_t i)
{
	for (size_t k = 0; k < f->rows.moves; k++)
		if (f->rows.move[k].part == f->part[i])
			return f->rows.move[k].to;
	return 0;
}

static void fill_input(const struct inventory *f, size_t i, const struct cluster_map *map,
		       struct compare_input *in)
{
	size_t from = 0;
	size_t end;

	*in = (struct compare_input){
		.member = map_row(map, f->part[i]),
		.replicas = map->replicas,
		.kept_spares = f->rows.extras_kept ? MAP_SPARES : 0,
		.open = f->rows.open,
		.open_count = f->rows.open_count,
		.list = f->list[i],
		.lists = f->nodes,
		.turn = (unsigned)(clock_now_ms() / TURN_MS),
		.target = find_target(f, i),
		.leaving = f->rows.leaving,
		.leavings = f->rows.leavings,
	};
	while (from < f->rows.count && f->rows.pair[from].part != f->part[i])
		from++;
	for (end = from; end < f->rows.count && f->rows.pair[end].part == f->part[i];)
		end++;
	in->pair = f->rows.pair + from;
	in->pairs = end - from;
}

/* Are the rows those of the adopted server, and under the map that the nodes were asked with?
 */
static bool rows_fit(const struct inventory *f)
{
	return f->rows.adopted && f->epoch != 0 && f->epoch == f->rows.epoch;
}

/* Do the rows agree, too, where all sums do? How many partitions are to be listed after all. */
static size_t compare_with_rows(struct inventory *f, const struct cluster *c)
{
	size_t differ = 0;

	for (size_t i = 0; i < f->parts; i++) {
		struct inventory_part *p = &f->by[i];
		struct compare_input in;

		if (p->state != SUMS_AGREE)
			continue;
		fill_input(f, i, &map_watch_view(c->map)->map, &in);
		p->target = in.target;
		p->state = compare_sums(&in, &p->found) ? ROWS_AGREE : TO_LIST;
		differ += p->state == TO_LIST;
	}
	return differ;
}

/* Rows are read after the lists that they are compared with. */
static int await_facts(struct inventory *f, struct arena *a, struct cluster *c,
		       struct metadb *db, int64_t number)
{
	bool settled;
	int rc = await_nodes(f, a, c);

	await_failpoint(FP_FACTS_LISTED);
	if (rc == 0)
		rc = await_rows(f, a, db, number);
	if (rc < 0 || !rows_fit(f) || compare_with_rows(f, c) == 0)
		return rc;
	settled = f->rows.settled;
	rc = await_lists(f, a, c);
	if (rc == 0)
		rc = await_rows(f, a, db, number);
	f->rows.settled = f->rows.settled && settled;
	return rc;
}

int await_inventory(struct inventory *f, struct arena *a, struct cluster *c, struct metadb *db)
{
	int64_t number = 0;
	int rc;

	f->epoch = cluster_epoch(c);
	rc = f->checks ? 0 : await_transaction_number(db, &number);
	if (rc < 0)
		return rc;
	f->nodes = cluster_nodes(c, a, &f->node);
	rc = await_facts(f, a, c, db, number);
	await_failpoint(FP_FACTS_READ);
	if (rc < 0)
		return rc;
	if (!rows_fit(f)) {
		map_watch_poke(c->map);
		return ERR_UNAVAILABLE;
	}
	f->unknown_gen = find_unknown(f);
	return f->unknown_gen != 0 ? ERR_NOT_ADOPTED : 0;
}

size_t inventory_room(const struct inventory *f)
{
	size_t room = ROWS * f->parts / (f->rows.count + 1);

	return room < INVENTORY_LEAST ? INVENTORY_LEAST
	       : room > INVENTORY_MAX ? INVENTORY_MAX
				      : room;
}

uint16_t inventory_target(const struct inventory *f, size_t i)
{
	return f->by[i].state == ROWS_AGREE ? f->by[i].target : find_target(f, i);
}

bool inventory_compare(const struct inventory *f, size_t i, const struct cluster *c,
		       struct arena *a, struct comparison *out)
{
	const struct cluster_map *map = &map_watch_view(c->map)->map;
	struct compare_input in;

	if (map->epoch != f->epoch)
		return false;
	if (f->by[i].state == ROWS_AGREE) {
		*out = f->by[i].found;
		return true;
	}
	fill_input(f, i, map, &in);
	compare(a, &in, out);
	return true;
}
