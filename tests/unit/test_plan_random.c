/*
 * The planner on random clusters and on invalid input. Plans obey the placement rules, use the
 * fewest moves, balance disk usage, and do not depend on the number of concurrent moves.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "tests/unit/plan_cluster.h"

#define CLUSTERS   12
#define ODD_INPUTS 40

static const char *const hosts[] = {"a", "b", "c", "d", "e", "f", "g", "h"};

static struct plan_cluster *random_cluster(uint64_t *seed)
{
	struct plan_cluster *c = calloc(1, sizeof(*c));
	unsigned replicas = 1 + (unsigned)draw(seed, 3);
	unsigned nodes = replicas + 1 + (unsigned)draw(seed, 12);
	unsigned zones = (unsigned)draw(seed, 5);
	bool equal = draw(seed, 2) == 0, named_hosts = draw(seed, 2) == 0;

	for (unsigned i = 0; i < nodes; i++) {
		struct plan_node *n =
			cluster_add(c, equal ? 1000 : 500 + 500 * draw(seed, 8),
				    zones == 0 ? 0 : 1 + (unsigned)draw(seed, zones));

		n->host = named_hosts ? hosts[draw(seed, 8)] : NULL;
	}
	if (draw(seed, 4) == 0)
		c->in.zone_replicas = 2;
	cluster_begin(c, replicas, draw(seed, 1000));
	return c;
}

static void change(struct plan_cluster *c, uint64_t *seed)
{
	unsigned zone = (unsigned)draw(seed, 3);

	switch (draw(seed, 4)) {
	case 0:
		c->node[draw(seed, c->count)].state = PLAN_DRAINING;
		return;
	case 1:
		c->node[draw(seed, c->count)].state = PLAN_OUT;
		return;
	default:
		for (uint64_t i = draw(seed, 2); i < 2; i++)
			cluster_add(c, 500 + 500 * draw(seed, 8), zone);
	}
}

static struct plan_cluster *copy_of(const struct plan_cluster *c)
{
	struct plan_cluster *copy = malloc(sizeof(*copy));

	*copy = *c;
	map_copy(&c->table, &copy->table);
	for (size_t i = 0; i < c->count; i++)
		copy->node[i].zone = copy->zone[i];
	return copy;
}

static bool same_place(const struct plan_node *a, const struct plan_node *b, bool on_host)
{
	return strcmp(a->zone, b->zone) == 0 &&
	       (!on_host ||
		(a->host != NULL && b->host != NULL && strcmp(a->host, b->host) == 0));
}

/* Counts the row's replicas in a node's zone or on its host, except replica `but`. */
static unsigned beside(const struct plan_cluster *c, const uint16_t *row, unsigned but,
		       const struct plan_node *n, bool on_host)
{
	unsigned count = 0;

	for (unsigned i = 0; i < c->table.replicas; i++)
		count += i != but && same_place(&c->node[row[i] - 1], n, on_host);
	return count;
}

/* Would the copy be better off there: on an emptier disk, and no worse by the rules? */
static bool could_move(const struct plan_cluster *c, const uint32_t *places,
		       const uint16_t *row, unsigned at, uint16_t to)
{
	const struct plan_node *a = &c->node[row[at] - 1], *b = &c->node[to - 1];

	/* Whole numbers leave a place or two between them. */
	if (b->state != PLAN_ACTIVE || (double)(places[row[at] - 1] - 2) / (double)a->bytes <=
					       (double)(places[to - 1] + 2) / (double)b->bytes)
		return false;
	for (unsigned i = 0; i < c->table.replicas; i++)
		if (row[i] == to)
			return false;
	return beside(c, row, at, b, true) <= beside(c, row, at, a, true) &&
	       (beside(c, row, at, b, false) <= beside(c, row, at, a, false) ||
		beside(c, row, at, b, false) < c->in.zone_replicas);
}

static void check_table(const struct plan_cluster *c)
{
	uint32_t places[CLUSTER_NODES];

	cluster_places(c, places);
	for (unsigned p = 0; p < PARTITIONS; p++) {
		const uint16_t *row = map_row(&c->table, p);

		for (unsigned i = 0; i < c->table.replicas; i++) {
			assert_int_equal(c->node[row[i] - 1].state, PLAN_ACTIVE);
			for (size_t to = 1; to <= c->count; to++)
				assert_false(could_move(c, places, row, i, to));
		}
	}
}

/* The replicas that must move to other disks for this result. */
static size_t least_moves(const struct plan_cluster *before, const struct plan_cluster *after)
{
	uint32_t had[CLUSTER_NODES], has[CLUSTER_NODES];
	size_t sum = 0;

	cluster_places(before, had);
	cluster_places(after, has);
	for (size_t i = 0; i < after->count; i++)
		sum += has[i] > had[i] ? has[i] - had[i] : 0;
	return sum;
}

static bool is_nearly_whole(uint32_t places)
{
	return places % PARTITIONS == 0 || places % PARTITIONS > PARTITIONS * 7 / 10;
}

/* Is a disk, host or zone near its replica limit? Some moves then depend on others. */
static bool near_limit(const struct plan_cluster *c)
{
	uint32_t places[CLUSTER_NODES];

	cluster_places(c, places);
	for (size_t i = 0; i < c->count; i++) {
		const struct plan_node *n = &c->node[i];
		uint32_t on_host = places[i], in_zone = places[i];

		for (size_t j = 1; j <= c->count; j++) {
			on_host += j != i + 1 && same_place(n, &c->node[j - 1], true)
					   ? places[j - 1]
					   : 0;
			in_zone += j != i + 1 && same_place(n, &c->node[j - 1], false)
					   ? places[j - 1]
					   : 0;
		}
		if (places[i] > 0 && (is_nearly_whole(on_host) || is_nearly_whole(in_zone)))
			return true;
	}
	return false;
}

static void check_change(uint64_t seed)
{
	struct plan_cluster *c = random_cluster(&seed), *before, *steps;
	size_t moved, in_steps, least;

	check_table(c);
	before = copy_of(c);
	change(c, &seed);
	c->in.balancing = true;
	steps = copy_of(c);
	moved = cluster_settle(c, SIZE_MAX);
	check_table(c);
	least = least_moves(before, c);
	assert_true(moved >= least);
	if (!near_limit(c))
		assert_in_range(moved, least, least + least / 100);
	in_steps = cluster_settle(steps, 3000);
	check_table(steps);
	assert_in_range(in_steps, moved - moved / 50 - 9, moved + moved / 50 + 9);
	cluster_end(before);
	cluster_end(steps);
	cluster_end(c);
}

static void plans_for_random_clusters_are_optimal(void **)
{
	for (uint64_t seed = 1; seed <= CLUSTERS; seed++)
		check_change(seed);
}

static void the_same_input_gives_the_same_plan(void **)
{
	uint64_t seed = 7;
	struct plan_cluster *c = random_cluster(&seed);
	struct plan a, b;

	cluster_add(c, 1000, 1);
	c->in.node_count = c->count;
	assert_int_equal(plan_moves(&c->in, &a), 0);
	assert_int_equal(plan_moves(&c->in, &b), 0);
	assert_true(a.move_count > 0);
	assert_int_equal(a.move_count, b.move_count);
	assert_memory_equal(a.moves, b.moves, a.move_count * sizeof(*a.moves));
	plan_free(&a);
	plan_free(&b);
	cluster_end(c);
}

/* A number that is often one of those at which something ends. */
static uint64_t odd_number(uint64_t *seed)
{
	static const uint64_t odd[] = {0,	   1,	       2,	  1000,
				       PARTITIONS, UINT32_MAX, INT64_MAX, UINT64_MAX};

	return draw(seed, 3) == 0 ? draw(seed, 1u << 30) : odd[draw(seed, 8)];
}

static void make_odd(struct plan_cluster *c, uint64_t *seed, struct plan_move under_way[20])
{
	for (unsigned i = 0; i < 20; i++)
		under_way[i] = (struct plan_move){.part = (uint16_t)draw(seed, PARTITIONS + 1),
						  .from = (uint16_t)draw(seed, 12),
						  .to = (uint16_t)draw(seed, 12)};
	for (size_t i = 0; i < c->count; i++) {
		struct plan_node *n = &c->node[i];

		n->state = draw(seed, 3) == 0 ? (enum plan_state)draw(seed, 3) : PLAN_ACTIVE;
		n->full = draw(seed, 5) == 0;
		n->bytes = draw(seed, 3) == 0 ? odd_number(seed) : n->bytes;
		n->used = draw(seed, 3) == 0 ? odd_number(seed) : n->bytes / 3;
		n->host = draw(seed, 2) == 0 ? "" : hosts[draw(seed, 2)];
		n->zone = draw(seed, 3) == 0 ? NULL : n->zone;
		n->id = draw(seed, 100) == 0 ? (uint16_t)odd_number(seed) : n->id;
	}
	c->in.pending = under_way;
	c->in.pending_count = draw(seed, 2) * draw(seed, 21);
	c->in.node_count = draw(seed, 4) == 0 ? draw(seed, c->count + 1) : c->count;
	c->in.replicas = (unsigned)draw(seed, 10);
	c->in.zone_replicas = (unsigned)odd_number(seed);
	c->in.partition_bytes = odd_number(seed);
	c->in.slots = odd_number(seed);
}

static const struct plan_node *node_of(const struct plan_input *in, uint16_t id)
{
	for (size_t i = 0; i < in->node_count; i++)
		if (in->nodes[i].id == id)
			return &in->nodes[i];
	return NULL;
}

/* Each move can be made as it is. */
static void check_moves(const struct plan_input *in, const struct plan *p)
{
	assert_in_range(p->move_count, 0, in->slots);
	for (size_t i = 0; i < p->move_count; i++) {
		const struct plan_move *m = &p->moves[i];
		const struct plan_node *to = node_of(in, m->to);

		assert_in_range(m->part, 0, PARTITIONS - 1);
		assert_non_null(to);
		assert_int_equal(to->state, PLAN_ACTIVE);
		assert_false(to->full);
		if (in->replicas >= in->table->replicas) {
			assert_false(map_is_member(in->table, m->part, m->to));
			assert_true(m->from == 0 || map_is_member(in->table, m->part, m->from));
		}
	}
}

static void invalid_input_is_harmless(void **)
{
	unsigned planned = 0;

	for (uint64_t seed = 1; seed <= ODD_INPUTS; seed++) {
		uint64_t random = seed;
		struct plan_cluster *c = random_cluster(&random);
		struct plan_move under_way[20];
		struct cluster_map next;
		struct plan p;

		make_odd(c, &random, under_way);
		if (plan_moves(&c->in, &p) == 0) {
			check_moves(&c->in, &p);
			planned += p.move_count > 0;
		}
		if (plan_table(&c->in, p.moves, p.move_count, 2, &next) == 0)
			assert_true(next.replicas <= c->in.replicas);
		map_fini(&next);
		plan_free(&p);
		cluster_end(c);
	}
	assert_true(planned > ODD_INPUTS / 5);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(plans_for_random_clusters_are_optimal),
		cmocka_unit_test(the_same_input_gives_the_same_plan),
		cmocka_unit_test(invalid_input_is_harmless),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
