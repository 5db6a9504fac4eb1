/*
 * The order matters: an upload's row is committed before its first byte is sent. So a chunk
 * that was listed and has no row when the rows are read afterwards will never get one.
 *
 * A push may read an old epoch, write to the members of that, and commit after the map has
 * changed and its partitions were compared: nobody would know what the new member lacks.
 * Therefore the rows count as settled only when all transactions have ended that began before
 * the nodes were listed under the new epoch.
 */
#include "metadb/keeper/repair/inventory.h"

#include <string.h>
#include <sys/param.h>

#include "proto/async/failpoint.h"
#include "proto/async/loop.h"
#include "proto/async/task.h"
#include "proto/base/log.h"
#include "proto/settings/settings.h"

/* How long a comparison waits for transactions that began before it. */
constexpr int SETTLE_TRIES = 8;
constexpr int SETTLE_PAUSE_MS = 4;
/* After this time copies come from other nodes. */
constexpr int TURN_MS = 1000;

constexpr int PAGE_ROWS_MIN = 16;
/* longer than the delay before a failed comparison is retried */
constexpr int PAGE_HOLD_MS = 600000;

/* A pass over the partitions that are not compared yet. */
struct pass {
	struct inventory *inventory;
	struct cluster *cluster;
	struct metadb *db;
	int64_t number; /* of a transaction that began before the nodes were asked */
	size_t pages;
	/* The current page: */
	struct arena *arena;
	size_t index[INVENTORY_MAX]; /* of its partitions in the inventory */
	size_t parts;
	struct chunk_range range;
	struct partition_rows rows;
};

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

/* Halves the page after a slow or timed-out statement, and doubles it if a full one would be
 * fast. */
static void adapt_page_size(struct pass *p, int rc, int64_t ms)
{
	int64_t timeout = settings()->database_timeout, limit = (int64_t)p->range.limit;
	unsigned *shift = &p->cluster->page_shift;

	if (limit != settings()->keeper_compare_rows >> *shift)
		return; /* another task was faster */
	if (ms > timeout / 2 && limit / 2 >= PAGE_ROWS_MIN) {
		(*shift)++;
		p->cluster->page_grows_ms = clock_now_ms() + PAGE_HOLD_MS;
		log_warn("the database is slow; comparisons now read fewer rows at once",
			 "rows=%zu", p->range.limit / 2);
	} else if (rc == 0 && *shift > 0 && clock_now_ms() > p->cluster->page_grows_ms &&
		   (ms + 1) * limit < timeout / 8 * (int64_t)p->rows.count) {
		(*shift)--;
	}
}

static int await_rows(struct pass *p)
{
	const struct inventory *f = p->inventory;
	uint16_t part[INVENTORY_MAX];
	int64_t start = clock_now_ms();
	bool dead = false; /* matters only where nodes are listed */
	int rc;

	for (size_t i = 0; i < p->parts; i++) {
		part[i] = f->part[p->index[i]];
		dead |= f->by[p->index[i]].state == TO_LIST;
	}
	rc = await_partition_rows(p->db, p->arena, part, p->parts, &p->range, p->number, dead,
				  &p->rows);
	adapt_page_size(p, rc, clock_now_ms() - start);
	return rc;
}

/* Lists partitions that are to be listed on one node, as far as it has anything there. */
static int await_node_lists(struct pass *p, size_t k)
{
	struct inventory *f = p->inventory;
	struct node_list list[INVENTORY_MAX], *to[INVENTORY_MAX];
	uint16_t part[INVENTORY_MAX];
	size_t parts = 0;
	int rc;

	for (size_t n = 0; n < p->parts; n++) {
		size_t i = p->index[n];
		struct node_list *l = &f->list[i][k];

		if (f->by[i].state != TO_LIST || !l->known ||
		    (!f->checks && l->summed && l->sum.count == 0))
			continue;
		to[parts] = l;
		part[parts++] = f->part[i];
	}
	if (parts == 0)
		return 0;
	rc = await_cluster_list(p->cluster, p->arena, f->epoch, part, parts, &p->range,
				f->node[k], list);
	for (size_t i = 0; i < parts && rc == 0; i++) {
		list[i].known &=
			to[i]->incarnation == 0 || list[i].incarnation == to[i]->incarnation;
		list[i].sum = to[i]->sum;
		*to[i] = list[i];
	}
	for (size_t i = 0; i < f->parts && !list[0].known; i++)
		f->list[i][k].known &=
			f->by[i].state == COMPARED; /* no later page waits for it */
	return rc;
}

static uint16_t find_target(const struct partition_rows *rows, uint16_t part)
{
	for (size_t k = 0; k < rows->moves; k++)
		if (rows->move[k].part == part)
			return rows->move[k].to;
	return 0;
}

static void fill_input(const struct pass *p, size_t i, struct compare_input *in)
{
	const struct cluster_map *map = &map_watch_view(p->cluster->map)->map;
	const struct inventory *f = p->inventory;
	size_t from = 0;
	size_t end;

	*in = (struct compare_input){
		.member = map_row(map, f->part[i]),
		.replicas = map->replicas,
		.kept_spares = p->rows.extras_kept ? MAP_SPARES : 0,
		.earlier = f->by[i].sum,
		.open = p->rows.open,
		.open_count = p->rows.open_count,
		.list = f->list[i],
		.lists = f->nodes,
		.turn = (unsigned)(clock_now_ms() / TURN_MS),
		.target = find_target(&p->rows, f->part[i]),
		.leaving = p->rows.leaving,
		.leavings = p->rows.leavings,
	};
	while (from < p->rows.count && p->rows.pair[from].part != f->part[i])
		from++;
	for (end = from; end < p->rows.count && p->rows.pair[end].part == f->part[i];)
		end++;
	in->pair = p->rows.pair + from;
	in->pairs = end - from;
}

static void compare_lists(struct pass *p, size_t i, const struct compare_input *in)
{
	struct inventory *f = p->inventory;
	size_t rows = (size_t)settings()->keeper_compare_rows;
	int64_t gen = unknown_gen(in->list, in->lists, &p->rows);
	struct comparison page;

	f->unknown_gen = MAX(f->unknown_gen, gen);
	/* No rows were read beyond the range, so chunks there would be taken for garbage. */
	for (struct node_list *l = f->list[i]; l < f->list[i] + f->nodes; l++)
		while (l->count > 0 &&
		       chunk_range_ends_before(&p->range, l->pair[l->count - 1].digest,
					       l->pair[l->count - 1].gen))
			l->count--;
	compare(p->arena, in, &page);
	if (!f->by[i].started)
		f->by[i].found = COMPARISON_EMPTY;
	f->by[i].started = true;
	comparison_merge(&f->by[i].found, &page, MIN(rows, 4 * rows / f->parts + 1));
	for (size_t k = 0; k < f->nodes; k++)
		f->list[i][k].count = 0;
}

static int compare_part(struct pass *p, size_t i)
{
	struct inventory_part *by = &p->inventory->by[i];
	bool complete = !p->range.truncated ||
			p->inventory->part[i] < partition_of(p->range.last.digest);
	struct compare_input in;

	fill_input(p, i, &in);
	if (by->started && by->target != in.target)
		return ERR_UNAVAILABLE;
	by->target = in.target;
	if (by->state == TO_LIST) {
		compare_lists(p, i, &in);
		by->state = complete ? COMPARED : TO_LIST;
	} else if (complete) {
		by->state = compare_sums(&in, &by->found) ? COMPARED : ROWS_DIFFER;
	} else if (!sum_rows(&in, &by->sum)) {
		by->state = ROWS_DIFFER;
	}
	return 0;
}

/* Rows are read after the lists that they are compared with. */
static int await_page(struct pass *p)
{
	struct inventory *f = p->inventory;
	int rc = 0;

	for (size_t k = 0; k < f->nodes && rc == 0; k++)
		rc = await_node_lists(p, k);
	if (rc == 0 && p->pages++ == 0) {
		await_failpoint(FP_FACTS_LISTED);
		rc = f->checks ? 0 : await_writers(p->db, p->number);
	}
	if (rc == 0)
		rc = await_rows(p);
	if (rc < 0)
		return rc;
	if (!p->rows.adopted || f->epoch == 0 || f->epoch != p->rows.epoch ||
	    f->epoch != cluster_epoch(p->cluster)) {
		map_watch_poke(p->cluster->map);
		return ERR_UNAVAILABLE;
	}
	f->rows.settled &= p->rows.settled;
	f->rows.count += p->rows.count;
	for (size_t i = 0; i < p->parts && rc == 0; i++)
		rc = compare_part(p, p->index[i]);
	return rc;
}

/* Takes as many partitions as fit according to the nodes' counts, but at least one. */
static bool next_page(struct pass *p)
{
	const struct inventory *f = p->inventory;
	size_t chunks = 0;

	p->range = (struct chunk_range){.after = p->range.last,
					.limit = (size_t)settings()->keeper_compare_rows >>
						 p->cluster->page_shift};
	p->parts = 0;
	for (size_t i = 0; i < f->parts; i++) {
		size_t most = 0;

		if (f->by[i].state != TO_LIST && f->by[i].state != SUMS_AGREE)
			continue;
		for (size_t k = 0; k < f->nodes; k++)
			most = MAX(most, f->list[i][k].sum.count);
		chunks += most;
		if (p->parts > 0 && chunks >= p->range.limit)
			break;
		p->index[p->parts++] = i;
	}
	return p->parts > 0;
}

static int await_pass(struct pass *p)
{
	int rc = 0;

	p->range = (struct chunk_range){};
	while (rc == 0 && next_page(p)) {
		p->arena = arena_new();
		rc = await_page(p);
		arena_free(p->arena);
	}
	return rc;
}

int await_inventory(struct inventory *f, struct arena *a, struct cluster *c, struct metadb *db)
{
	struct pass p = {.inventory = f, .cluster = c, .db = db};
	const struct cluster_view *view;
	int rc;

	f->epoch = cluster_epoch(c);
	f->unknown_gen = 0;
	f->rows.count = 0;
	f->rows.settled = true;
	f->by = arena_alloc(a, f->parts * sizeof(f->by[0]) + 1);
	rc = f->checks ? 0 : await_transaction_number(db, &p.number);
	f->nodes = cluster_nodes(c, a, &f->node);
	if (rc == 0)
		rc = await_cluster_sums(c, a, f->epoch, f->part, f->parts, f->node, f->nodes,
					f->list);
	if (rc < 0)
		return rc;
	view = map_watch_view(c->map);
	for (size_t i = 0; i < f->parts; i++) {
		arena_defer(a, comparison_free, &f->by[i].found);
		if (view != NULL && !f->checks && !f->missed[i] &&
		    sums_agree(map_row(&view->map, f->part[i]), view->map.replicas, f->list[i],
			       f->nodes))
			f->by[i].state = SUMS_AGREE;
	}
	rc = await_pass(&p);
	for (size_t i = 0; i < f->parts; i++)
		if (f->by[i].state == ROWS_DIFFER)
			f->by[i].state = TO_LIST;
	if (rc == 0)
		rc = await_pass(&p);
	await_failpoint(FP_FACTS_READ);
	return rc == 0 && f->unknown_gen != 0 ? ERR_NOT_ADOPTED : rc;
}

size_t inventory_room(const struct inventory *f)
{
	size_t room = (size_t)settings()->keeper_compare_rows * f->parts / (f->rows.count + 1);

	return MAX(1, MIN(room, INVENTORY_MAX));
}

uint16_t inventory_target(const struct inventory *f, size_t i)
{
	return f->by[i].target;
}

bool inventory_compare(const struct inventory *f, size_t i, const struct cluster *c,
		       struct comparison *out)
{
	*out = f->by[i].found;
	return cluster_epoch(c) == f->epoch;
}
