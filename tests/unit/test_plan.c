/*
 * The rebalancing planner: which replicas move when the cluster changes, where, and in what
 * order.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "tests/unit/plan_cluster.h"

static struct plan_cluster *cluster_new(void)
{
	return calloc(1, sizeof(struct plan_cluster));
}

static struct plan_cluster *equal_nodes(unsigned count, unsigned zones)
{
	struct plan_cluster *c = cluster_new();

	for (unsigned i = 0; i < count; i++)
		cluster_add(c, 1000, zones == 0 ? 0 : 1 + i % zones);
	return c;
}

static double fullest(const struct plan_cluster *c)
{
	uint32_t places[CLUSTER_NODES];
	double most = 0, sum = 0, bytes = 0;

	cluster_places(c, places);
	for (size_t i = 0; i < c->count; i++) {
		double level = places[i] / (double)c->node[i].bytes;

		if (c->node[i].state != PLAN_ACTIVE)
			continue;
		most = level > most ? level : most;
		sum += places[i];
		bytes += (double)c->node[i].bytes;
	}
	return most / (sum / bytes);
}

/* The share of all replicas that move, and the fill level, both in thousandths. */
static void expect(struct plan_cluster *c, unsigned moved, unsigned fill)
{
	size_t copies = (size_t)PARTITIONS * c->table.replicas;
	size_t n = cluster_settle(c, SIZE_MAX);

	assert_int_equal((n * 1000 + copies / 2) / copies, moved);
	assert_int_equal((unsigned)(fullest(c) * 1000 + 0.5), fill);
	cluster_end(c);
}

static void grow(unsigned from, unsigned zones, unsigned moved, unsigned fill)
{
	struct plan_cluster *c = equal_nodes(from, zones);

	cluster_begin(c, 3, from);
	cluster_add(c, 1000, zones == 0 ? 0 : 1 + from % zones);
	expect(c, moved, fill);
}

static void shrink(unsigned from, unsigned zones, unsigned moved, unsigned fill)
{
	struct plan_cluster *c = equal_nodes(from, zones);

	cluster_begin(c, 3, from);
	c->node[from - 1].state = PLAN_DRAINING;
	expect(c, moved, fill);
}

static void a_new_node_takes_its_share_and_nothing_else_moves(void **)
{
	grow(3, 0, 250, 1000);
	grow(4, 0, 200, 1000);
	grow(10, 0, 91, 1000);
	grow(30, 0, 32, 1000);
	grow(3, 3, 167, 1333);
	grow(4, 3, 167, 1667);
	grow(10, 3, 83, 1222);
	grow(30, 3, 30, 1034);
}

static void drained_node_spreads_its_replicas_over_all_others(void **)
{
	shrink(10, 0, 100, 1000);
	shrink(10, 3, 83, 1000);
	shrink(4, 0, 250, 1000);
	shrink(5, 0, 200, 1000);
}

/* They have no more partitions in common than others. */
static void one_of_two_nodes_added_together_leaves(void **)
{
	struct plan_cluster *c = equal_nodes(3, 0);

	cluster_begin(c, 3, 1);
	cluster_add(c, 1000, 0);
	cluster_add(c, 1000, 0);
	assert_in_range(cluster_settle(c, SIZE_MAX), PARTITIONS * 12 / 10,
			PARTITIONS * 13 / 10);
	c->node[4].state = PLAN_DRAINING;
	expect(c, 200, 1000);
}

static void unequal_disks_are_filled_to_the_same_level(void **)
{
	struct plan_cluster *c = cluster_new();

	for (unsigned i = 0; i < 3; i++)
		cluster_add(c, 1000, 0);
	cluster_add(c, 4000, 0);
	cluster_begin(c, 3, 1);
	cluster_add(c, 2000, 0);
	/* The largest has a copy of everything, and cannot have more. */
	expect(c, 267, 1200);
}

static void each_new_zone_gets_a_replica(void **)
{
	struct plan_cluster *c = equal_nodes(9, 1);

	cluster_begin(c, 3, 1);
	for (unsigned i = 0; i < 9; i++)
		c->zone[i][1] = (char)('1' + i % 3);
	assert_in_range(cluster_settle(c, SIZE_MAX), PARTITIONS * 3 * 23 / 100,
			PARTITIONS * 3 * 25 / 100);
	cluster_check_rules(c, 1, 1);
	cluster_end(c);
}

static void replicas_are_on_different_hosts(void **)
{
	static const char *const host[] = {"a", "a", "a", "b", "b", "c", "d", "d"};
	struct plan_cluster *c = equal_nodes(8, 1);

	for (unsigned i = 0; i < 8; i++)
		c->node[i].host = host[i];
	cluster_begin(c, 3, 1);
	cluster_check_rules(c, 3, 1);
	cluster_end(c);
}

static void small_zone_is_relieved_by_more_replicas_in_others(void **)
{
	struct plan_cluster *c = equal_nodes(7, 3); /* 3, 2, 2 */
	uint32_t places[CLUSTER_NODES];
	struct plan p;

	cluster_begin(c, 3, 1);
	assert_int_equal(plan_moves(&c->in, &p), 0);
	assert_int_equal(p.usable_bytes / 1000000000, 2000);
	plan_free(&p);
	c->in.zone_replicas = 2;
	assert_int_equal(plan_moves(&c->in, &p), 0);
	assert_in_range(p.usable_bytes / 1000000000, 2332, 2334);
	plan_free(&p);
	cluster_settle(c, SIZE_MAX);
	cluster_check_rules(c, 2, 1);
	cluster_places(c, places);
	for (unsigned i = 0; i < 7; i++)
		assert_in_range(places[i], PARTITIONS * 3 / 7, PARTITIONS * 3 / 7 + 1);
	cluster_end(c);
}

static void small_differences_move_nothing(void **)
{
	struct plan_cluster *c = equal_nodes(5, 0);

	cluster_begin(c, 3, 1);
	c->node[2].bytes += c->node[2].bytes / 25;
	assert_int_equal(cluster_settle(c, SIZE_MAX), 0);
	/* Once started, balancing continues to the end. */
	c->node[2].bytes += c->node[2].bytes / 3;
	assert_in_range(cluster_settle(c, 500), PARTITIONS * 3 / 20, PARTITIONS * 3 / 15);
	assert_in_range((unsigned)(fullest(c) * 10000), 10000, 10005);
	cluster_end(c);
}

/* Missing replicas come first, starting with the partitions that have the fewest. */
static void most_urgent_move_comes_first(void **)
{
	struct plan_cluster *c = equal_nodes(8, 0);
	struct plan p;
	size_t both = 0, i = 0;

	cluster_begin(c, 3, 1);
	c->node[0].state = c->node[1].state = PLAN_OUT;
	c->node[2].state = PLAN_DRAINING;
	cluster_add(c, 1000, 0);
	for (unsigned part = 0; part < PARTITIONS; part++)
		both += map_is_member(&c->table, part, 1) && map_is_member(&c->table, part, 2);
	c->in.node_count = c->count;
	assert_int_equal(plan_moves(&c->in, &p), 0);
	for (; i < both; i++) {
		assert_true(map_is_member(&c->table, p.moves[i].part, 1));
		assert_true(map_is_member(&c->table, p.moves[i].part, 2));
	}
	for (; p.moves[i].why == PLAN_MISSING; i++)
		assert_in_range(p.moves[i].from, 1, 2);
	for (; i < p.move_count && p.moves[i].why == PLAN_DRAIN; i++)
		assert_int_equal(p.moves[i].from, 3);
	for (; i < p.move_count; i++)
		assert_int_equal(p.moves[i].why, PLAN_BALANCE);
	assert_true(p.left >= both);
	plan_free(&p);
	cluster_settle(c, SIZE_MAX);
	cluster_check_rules(c, 1, 1);
	cluster_end(c);
}

static void nothing_moves_to_a_full_disk(void **)
{
	struct plan_cluster *c = equal_nodes(5, 0);
	uint64_t place = c->node[0].bytes / PARTITIONS;
	uint32_t places[CLUSTER_NODES];
	struct plan p;

	cluster_begin(c, 3, 1);
	c->in.partition_bytes = place;
	for (unsigned i = 0; i < 5; i++)
		c->node[i].used = PARTITIONS * 3 / 5 * place;
	c->node[1].used = c->node[1].bytes * 84 / 100; /* 1 % is 163 places */
	c->node[2].full = true;
	c->node[0].state = PLAN_OUT;
	assert_int_equal(plan_moves(&c->in, &p), 0);
	memset(places, 0, sizeof(places));
	for (size_t i = 0; i < p.move_count; i++)
		places[p.moves[i].to - 1]++;
	assert_int_equal(places[2], 0);
	assert_in_range(places[1], 1, 164);
	assert_in_range(places[3], 1, PARTITIONS / 4);
	assert_string_equal(
		p.blocked_by,
		"no eligible storage daemon has enough free space for more replicas");
	plan_free(&p);
	cluster_end(c);
}

static void full_disk_sheds_replicas(void **)
{
	struct plan_cluster *c = equal_nodes(6, 0);
	struct plan p;

	cluster_begin(c, 3, 1);
	c->in.partition_bytes = c->node[0].bytes / PARTITIONS / 2;
	c->node[3].used = c->node[3].bytes * 95 / 100;
	assert_int_equal(plan_moves(&c->in, &p), 0);
	assert_in_range(p.move_count, PARTITIONS * 2 / 10, PARTITIONS * 2 / 10 + 10);
	for (size_t i = 0; i < p.move_count; i++) {
		assert_int_equal(p.moves[i].why, PLAN_FULL);
		assert_int_equal(p.moves[i].from, 4);
	}
	plan_free(&p);
	cluster_end(c);
}

/* Others have filled it, whatever size it counts with: it gets nothing back while that is so.
 */
static void disk_filled_by_other_data_sheds_replicas(void **)
{
	struct plan_cluster *c = equal_nodes(6, 0);
	uint32_t places[CLUSTER_NODES];
	struct cluster_map next;
	uint64_t place, all;
	struct plan p;

	cluster_begin(c, 3, 1);
	place = c->in.partition_bytes = c->node[0].bytes / PARTITIONS / 4;
	all = place * PARTITIONS / 2;
	for (unsigned i = 0; i < 6; i++)
		c->node[i].used = all;
	c->node[3].max_bytes = all;
	for (int i = 0; i < 5; i++) {
		assert_int_equal(plan_moves(&c->in, &p), 0);
		assert_true(i == 0 ? p.move_count > 0 : p.move_count == 0);
		assert_int_equal(plan_table(&c->in, p.moves, p.move_count, 2, &next), 0);
		map_fini(&c->table);
		c->table = next;
		plan_free(&p);
		cluster_places(c, places);
		assert_in_range(places[3], PARTITIONS / 2 * 84 / 100,
				PARTITIONS / 2 * 86 / 100);
		c->node[3].used = places[3] * place - all / 500; /* what has gone is free */
		c->in.balancing = true;
	}
	cluster_end(c);
}

/* It counts with the size that it was admitted with, but takes what a full one cannot have. */
static void enlarged_disk_gains_capacity(void **)
{
	struct plan_cluster *c = equal_nodes(6, 0);
	struct plan p;

	cluster_begin(c, 3, 1);
	c->in.partition_bytes = c->node[0].bytes / (PARTITIONS / 2);
	for (unsigned i = 0; i < 6; i++) {
		c->node[i].used = c->node[i].bytes;
		c->node[i].max_bytes = c->node[i].bytes * (i == 3 ? 1 : 4);
	}
	assert_int_equal(plan_moves(&c->in, &p), 0);
	assert_null(p.blocked_by);
	assert_true(p.move_count > 0);
	for (size_t i = 0; i < p.move_count; i++) {
		assert_int_equal(p.moves[i].why, PLAN_FULL);
		assert_int_equal(p.moves[i].from, 4);
	}
	plan_free(&p);
	cluster_end(c);
}

/* Its daemon has not reported a size yet. */
static void a_disk_of_unknown_size_is_not_emptied(void **)
{
	struct plan_cluster *c = equal_nodes(5, 0);

	cluster_begin(c, 3, 1);
	c->in.partition_bytes = c->node[0].bytes / PARTITIONS / 2;
	for (unsigned i = 0; i < 5; i++)
		c->node[i].used = c->node[i].bytes * 3 / 10;
	c->node[3].bytes = 0;
	assert_int_equal(cluster_settle(c, SIZE_MAX), 0);
	cluster_end(c);
}

static void replicas_are_raised_and_lowered(void **)
{
	struct plan_cluster *c = equal_nodes(5, 0);
	uint32_t places[CLUSTER_NODES];
	struct cluster_map fewer;

	cluster_begin(c, 1, 1);
	c->in.replicas = 3;
	/* One copy more at a time; nothing that is there moves. */
	assert_int_equal(cluster_settle(c, SIZE_MAX), 2 * PARTITIONS);
	assert_int_equal(c->table.replicas, 3);
	cluster_check_rules(c, 1, 1);
	c->in.replicas = 1;
	assert_int_equal(plan_table(&c->in, NULL, 0, 9, &fewer), 0);
	for (unsigned p = 0; p < PARTITIONS; p++)
		assert_true(map_is_member(&c->table, p, map_row(&fewer, p)[0]));
	map_fini(&c->table);
	c->table = fewer;
	cluster_places(c, places);
	for (unsigned i = 0; i < 5; i++)
		assert_in_range(places[i], PARTITIONS / 5 - 2, PARTITIONS / 5 + 2);
	cluster_end(c);
}

/* Counts the replicas in `now` that are on nodes which did not have them before. */
static size_t new_replicas(const struct cluster_map *before, const struct cluster_map *now)
{
	size_t count = 0;

	for (unsigned p = 0; p < PARTITIONS; p++)
		for (unsigned i = 0; i < now->replicas; i++)
			count += !map_is_member(before, p, map_row(now, p)[i]);
	return count;
}

/* While what was left out is still there. */
static void undoing_a_reduction_reuses_the_kept_replicas(void **)
{
	struct plan_cluster *c = equal_nodes(5, 0);
	struct cluster_map before, fewer;

	cluster_begin(c, 3, 1);
	map_copy(&c->table, &before);
	c->in.replicas = 1;
	assert_int_equal(plan_table(&c->in, NULL, 0, 9, &fewer), 0);
	assert_int_equal(new_replicas(&before, &fewer), 0);
	map_fini(&c->table);
	c->table = fewer;
	c->in.replicas = 3;
	c->in.spares_hold = true;
	cluster_settle(c, SIZE_MAX);
	assert_in_range(new_replicas(&before, &c->table), 0, PARTITIONS / 100);
	map_fini(&before);
	cluster_end(c);
}

/* One of three disks is dead. With two replicas, the others hold every partition. */
static void lowering_replicas_drops_unreachable_nodes(void **)
{
	struct plan_cluster *c = equal_nodes(3, 0);
	struct cluster_map fewer;

	cluster_begin(c, 3, 1);
	c->node[1].unreachable = true;
	c->in.replicas = 2;
	assert_int_equal(plan_table(&c->in, NULL, 0, 9, &fewer), 0);
	for (unsigned p = 0; p < PARTITIONS; p++) {
		assert_false(map_is_member(&fewer, p, 2));
		assert_int_equal(map_row(&fewer, p)[2], MAP_NODE_NONE);
	}
	map_fini(&fewer);
	cluster_end(c);
}

/*
 * With as many replicas as nodes, the added one can only go to a node that another is leaving.
 */
static void added_replica_does_not_go_to_a_member(void **)
{
	struct plan_cluster *c = equal_nodes(4, 0);
	struct plan_move leaving = {.to = 4};
	struct plan p;

	cluster_begin(c, 3, 1);
	while (map_is_member(&c->table, leaving.part, 4))
		leaving.part++;
	leaving.from = map_row(&c->table, leaving.part)[0];
	c->in.pending = &leaving;
	c->in.pending_count = 1;
	c->in.replicas = 4;
	assert_int_equal(plan_moves(&c->in, &p), 0);
	assert_int_equal(p.move_count, PARTITIONS - 1);
	assert_int_equal(p.left, 1);
	for (size_t i = 0; i < p.move_count; i++)
		assert_false(map_is_member(&c->table, p.moves[i].part, p.moves[i].to));
	plan_free(&p);
	cluster_end(c);
}

/* A new chunk goes at once to where its partition moves. */
static void first_spare_replaces_a_node_that_is_out(void **)
{
	static const char *const host[] = {"a", "b", "c", "d", "d", "e", "e", "e"};
	struct plan_cluster *c = equal_nodes(8, 1);
	struct cluster_map next;
	struct plan p;

	for (unsigned i = 0; i < 8; i++)
		c->node[i].host = host[i];
	cluster_begin(c, 3, 1);
	c->node[1].state = PLAN_OUT;
	c->in.slots = 50;
	assert_int_equal(plan_moves(&c->in, &p), 0);
	assert_int_equal(p.move_count, 50);
	c->in.pending = p.moves;
	c->in.pending_count = p.move_count;
	assert_int_equal(plan_table(&c->in, NULL, 0, 2, &next), 0);
	for (size_t i = 0; i < p.move_count; i++)
		assert_int_equal(map_row(&next, p.moves[i].part)[3], p.moves[i].to);
	for (unsigned part = 0; part < PARTITIONS; part++) {
		const uint16_t *row = map_row(&next, part);
		const char *spare = c->node[row[3] - 1].host;

		assert_memory_equal(row, map_row(&c->table, part), 3 * sizeof(*row));
		assert_int_not_equal(row[3], 2);
		assert_int_not_equal(row[4], 2);
		for (unsigned i = 0; i < 3; i++)
			assert_string_not_equal(c->node[row[i] - 1].host, spare);
	}
	map_fini(&next);
	plan_free(&p);
	cluster_end(c);
}

static size_t count_new_moves(struct plan_cluster *c)
{
	struct plan p;
	size_t count;

	assert_int_equal(plan_moves(&c->in, &p), 0);
	count = p.move_count;
	plan_free(&p);
	return count;
}

static void concurrent_moves_grow_with_the_targets(void **)
{
	struct plan_cluster *c = equal_nodes(24, 1);
	uint32_t places[CLUSTER_NODES];

	cluster_begin(c, 3, 1);
	cluster_places(c, places);
	c->in.slots = PARTITIONS;
	c->in.target_slots = 4;
	c->node[0].state = PLAN_DRAINING;
	assert_int_equal(count_new_moves(c), 23 * 4);
	c->node[1].incoming = 3;
	assert_int_equal(count_new_moves(c), 23 * 4 - 3);
	c->node[0].state = PLAN_OUT;
	assert_int_equal(count_new_moves(c), places[0]);
	cluster_end(c);
}

/* New zones make the disks exchange replicas, which are stored twice while they move. */
static void concurrent_moves_fit_on_their_targets(void **)
{
	enum { NODES = 6, ROOM = 250 };
	struct plan_cluster *c = equal_nodes(NODES, 0);

	cluster_begin(c, 3, 1);
	c->in.slots = PARTITIONS;
	c->in.partition_bytes = c->node[0].bytes / 100 * 85 / (PARTITIONS / 2 + ROOM);
	for (unsigned i = 0; i < NODES; i++) {
		c->node[i].zone = c->node[i % 3].zone;
		c->node[i].used = c->in.partition_bytes * PARTITIONS / 2;
	}
	assert_true(count_new_moves(c) > (size_t)NODES * ROOM);
	c->in.target_slots = PARTITIONS;
	assert_int_equal(count_new_moves(c), NODES * ROOM);
	cluster_end(c);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_new_node_takes_its_share_and_nothing_else_moves),
		cmocka_unit_test(drained_node_spreads_its_replicas_over_all_others),
		cmocka_unit_test(concurrent_moves_grow_with_the_targets),
		cmocka_unit_test(concurrent_moves_fit_on_their_targets),
		cmocka_unit_test(one_of_two_nodes_added_together_leaves),
		cmocka_unit_test(unequal_disks_are_filled_to_the_same_level),
		cmocka_unit_test(each_new_zone_gets_a_replica),
		cmocka_unit_test(replicas_are_on_different_hosts),
		cmocka_unit_test(small_zone_is_relieved_by_more_replicas_in_others),
		cmocka_unit_test(small_differences_move_nothing),
		cmocka_unit_test(most_urgent_move_comes_first),
		cmocka_unit_test(nothing_moves_to_a_full_disk),
		cmocka_unit_test(full_disk_sheds_replicas),
		cmocka_unit_test(disk_filled_by_other_data_sheds_replicas),
		cmocka_unit_test(enlarged_disk_gains_capacity),
		cmocka_unit_test(a_disk_of_unknown_size_is_not_emptied),
		cmocka_unit_test(replicas_are_raised_and_lowered),
		cmocka_unit_test(undoing_a_reduction_reuses_the_kept_replicas),
		cmocka_unit_test(lowering_replicas_drops_unreachable_nodes),
		cmocka_unit_test(added_replica_does_not_go_to_a_member),
		cmocka_unit_test(first_spare_replaces_a_node_that_is_out),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
