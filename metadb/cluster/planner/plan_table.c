/*
 * Builds the next epoch's table. Members result from the completed moves. Spares are chosen by
 * weighted rendezvous hashing, so that few of them change.
 */
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "metadb/cluster/planner/plan_board.h"

/* A row under construction. It may have more replicas than the new table. */
struct members {
	uint16_t id[MAP_REPLICAS_MAX];
	unsigned count;
	/* dropped members, stored after the others; they still have the data */
	unsigned left_out;
	bool changed;
};

static int apply_move(struct members *m, const struct plan_move *move)
{
	unsigned at = 0;

	for (unsigned i = 0; i < m->count; i++)
		if (m->id[i] == move->to)
			return ERR_CONFLICT;
	while (at < m->count && m->id[at] != (move->from == 0 ? MAP_NODE_NONE : move->from))
		at++;
	if (at == m->count && (move->from != 0 || at == MAP_REPLICAS_MAX))
		return ERR_CONFLICT;
	m->id[at] = move->to;
	m->count += at == m->count;
	m->changed = true;
	return 0;
}

static int read_members(const struct board *b, const struct plan_move *filled, size_t count,
			struct members *m)
{
	const struct cluster_map *table = b->in->table;
	int rc = 0;

	for (unsigned p = 0; p < PARTITIONS; p++) {
		m[p].count = table->replicas;
		memcpy(m[p].id, map_row(table, p), table->replicas * sizeof(m[p].id[0]));
	}
	for (size_t i = 0; i < count && rc == 0; i++) {
		if (filled[i].part >= PARTITIONS || filled[i].to == 0 ||
		    filled[i].to == MAP_NODE_NONE)
			return ERR_LIMIT;
		rc = apply_move(&m[filled[i].part], &filled[i]);
	}
	for (unsigned p = 0; p < PARTITIONS && rc == 0; p++)
		if (m[p].count < b->width)
			rc = ERR_CONFLICT;
	return rc;
}

static uint16_t disk_of(const struct board *b, uint16_t id)
{
	return id == MAP_NODE_NONE ? NO_DISK : b->disk_of[id];
}

/*
 * Returns the member that would be the most urgent to move. Ties go to the disk with the
 * largest surplus.
 */
static unsigned least_needed(struct board *b, const struct members *m)
{
	unsigned width = b->width, best = 0, best_urgency = URGENT_NOT + 1;
	uint16_t row[MAP_REPLICAS_MAX];
	int64_t best_surplus = 0;

	b->width = m->count;
	for (unsigned i = 0; i < m->count; i++)
		row[i] = disk_of(b, m->id[i]);
	for (unsigned i = 0; i < m->count; i++) {
		bool silent = row[i] != NO_DISK && b->disk[row[i]].unreachable;
		unsigned urgency = silent ? 0 : board_urgency(b, row, i);
		int64_t surplus = row[i] == NO_DISK ? INT64_MAX
						    : (int64_t)b->disk[row[i]].places -
							      b->disk[row[i]].share;

		if (urgency < best_urgency ||
		    (urgency == best_urgency && surplus > best_surplus)) {
			best = i;
			best_urgency = urgency;
			best_surplus = surplus;
		}
	}
	b->width = width;
	return best;
}

static void drop_surplus_members(struct board *b, struct members *m)
{
	for (size_t i = 0; i < b->disks; i++)
		b->disk[i].places = 0;
	for (unsigned p = 0; p < PARTITIONS; p++)
		for (unsigned i = 0; i < m[p].count; i++)
			if (m[p].id[i] != MAP_NODE_NONE)
				b->disk[disk_of(b, m[p].id[i])].places++;
	for (unsigned p = 0; p < PARTITIONS; p++)
		while (m[p].count > b->width) {
			unsigned at = least_needed(b, &m[p]);
			uint16_t id = m[p].id[at];

			if (id != MAP_NODE_NONE)
				b->disk[disk_of(b, id)].places--;
			m[p].id[at] = m[p].id[--m[p].count];
			m[p].id[m[p].count] = id;
			m[p].left_out++;
			m[p].changed = true;
		}
}

/* A hash of the node and the partition, uniformly distributed in (0, 1). */
static double rendezvous_hash(uint16_t node, unsigned part)
{
	uint64_t x = ((uint64_t)node << 16 | part) + 0x9e3779b97f4a7c15u;

	x = (x ^ x >> 30) * 0xbf58476d1ce4e5b9u;
	x = (x ^ x >> 27) * 0x94d049bb133111ebu;
	x ^= x >> 31;
	return ((double)(x >> 11) + 0.5) / 9007199254740992.0;
}

static bool on_host_of(const struct board *b, const uint16_t *row, unsigned count,
		       const struct disk *d)
{
	for (unsigned i = 0; i < count; i++)
		if (row[i] != MAP_NODE_NONE && b->disk[b->disk_of[row[i]]].host == d->host)
			return true;
	return false;
}

/* Chooses the spare that follows the row's first `count` nodes, preferring another host. */
static uint16_t best_spare(const struct board *b, unsigned part, const uint16_t *row,
			   unsigned count)
{
	uint16_t best = MAP_NODE_NONE;
	double best_score = 0;
	bool best_same = true;

	for (size_t i = 0; i + 1 < b->disks; i++) {
		const struct disk *d = &b->disk[i];
		uint16_t id = b->in->nodes[i].id;
		double score;
		bool same;

		if (!d->can_gain || board_has(row, count, id))
			continue;
		same = on_host_of(b, row, count, d);
		score = (double)d->bytes / -log(rendezvous_hash(id, part));
		if (best == MAP_NODE_NONE || same < best_same ||
		    (same == best_same && score > best_score)) {
			best = id;
			best_score = score;
			best_same = same;
		}
	}
	return best;
}

static bool is_active(const struct board *b, uint16_t id)
{
	return id != MAP_NODE_NONE && b->disk[b->disk_of[id]].state == PLAN_ACTIVE;
}

/* By partition: the target of a move away from a node that is out, or 0. */
static uint16_t *find_successors(const struct board *b)
{
	uint16_t *to = xcalloc(PARTITIONS, sizeof(*to));

	for (size_t i = 0; i < b->in->pending_count; i++) {
		const struct plan_move *m = &b->in->pending[i];

		if (m->from != 0 && b->disk[b->disk_of[m->from]].state == PLAN_OUT &&
		    is_active(b, m->to))
			to[m->part] = m->to;
	}
	return to;
}

/* Appends the spares that hold data from before a reduction. Returns the row's new length. */
static unsigned add_spares_with_data(const struct board *b, unsigned part,
				     const struct members *m, uint16_t *row, unsigned n)
{
	const struct cluster_map *table = b->in->table;
	const uint16_t *spare = map_row(table, part) + table->replicas;
	unsigned width = b->width + MAP_SPARES;

	for (unsigned i = 0; i < m->left_out + (b->in->spares_hold ? MAP_SPARES : 0); i++) {
		uint16_t id = i < m->left_out ? m->id[m->count + i] : spare[i - m->left_out];

		if (n < width && is_active(b, id) && !b->disk[b->disk_of[id]].unreachable &&
		    !board_has(row, n, id))
			row[n++] = id;
	}
	return n;
}

static void write_rows(const struct board *b, const struct members *m, uint16_t *table)
{
	unsigned width = b->width + MAP_SPARES;
	uint16_t *successor = find_successors(b);

	for (unsigned p = 0; p < PARTITIONS; p++) {
		const uint16_t *old = map_row(b->in->table, p);
		uint16_t *row = table + (size_t)p * width;
		bool keep = !m[p].changed;
		unsigned n = b->width;

		memcpy(row, m[p].id, n * sizeof(*row));
		for (unsigned i = 0; i < b->in->table->replicas + MAP_SPARES; i++)
			keep = keep && is_active(b, old[i]);
		if (keep) {
			memcpy(row + n, old + n, MAP_SPARES * sizeof(*row));
			continue;
		}
		if (successor[p] != 0 && !board_has(row, n, successor[p]))
			row[n++] = successor[p];
		n = add_spares_with_data(b, p, &m[p], row, n);
		for (; n < width; n++)
			row[n] = best_spare(b, p, row, n);
	}
	free(successor);
}

int plan_table(const struct plan_input *in, const struct plan_move *filled, size_t count,
	       int64_t epoch, struct cluster_map *out)
{
	struct members *m = xcalloc(PARTITIONS, sizeof(*m));
	struct board b;
	int rc;

	*out = (struct cluster_map){.epoch = epoch, .replicas = next_replicas(in)};
	rc = board_open(&b, in, out->replicas);
	if (rc == 0)
		rc = read_members(&b, filled, count, m);
	if (rc == 0) {
		board_share(&b, false);
		drop_surplus_members(&b, m);
		out->table = xcalloc((size_t)PARTITIONS * (out->replicas + MAP_SPARES),
				     sizeof(*out->table));
		write_rows(&b, m, out->table);
	}
	board_close(&b);
	free(m);
	return rc;
}
