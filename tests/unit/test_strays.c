/* Detection of stray replicas, on disks that are not members of their partition. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "metadb/keeper/repair/strays.h"
#include "proto/base/err.h"

/* Node 1 is the member of all partitions, node 2 their spare. */
static struct cluster_map one_member(void)
{
	struct cluster_map map = {.epoch = 1, .replicas = 1};

	map.table = xcalloc((size_t)PARTITIONS * (1 + MAP_SPARES), sizeof(*map.table));
	for (size_t i = 0; i < (size_t)PARTITIONS * (1 + MAP_SPARES); i++)
		map.table[i] = (uint16_t)(i % (1 + MAP_SPARES) + 1);
	return map;
}

static void each_stray_is_found_once(void **)
{
	static const bool is_short[PARTITIONS];
	struct cluster_map map = one_member();
	struct store_sum sum[] = {{5, {1, 50}}, {7, {2, 70}}, {9, {1, 90}}};
	struct store_sums has = {.known = true, .count = 3, .sum = sum};
	struct strays s = {};
	uint16_t part[PARTITIONS];

	assert_int_equal(strays_find(&s, &map, is_short, 1, &has, part),
			 0); /* it is a member */
	assert_int_equal(strays_find(&s, &map, is_short, 2, &has, part), 3);
	assert_int_equal(strays_find(&s, &map, is_short, 2, &has, part), 0);
	sum[1].sum.sum++; /* as many, but another one */
	assert_int_equal(strays_find(&s, &map, is_short, 2, &has, part), 1);
	assert_int_equal(part[0], 7);
	has.count = 1; /* others have gone, and one comes back */
	assert_int_equal(strays_find(&s, &map, is_short, 2, &has, part), 0);
	has.count = 2;
	assert_int_equal(strays_find(&s, &map, is_short, 2, &has, part), 1);
	/* A keeper has compared the partition without this node. */
	strays_forget(&s, 2);
	assert_int_equal(strays_find(&s, &map, is_short, 2, &has, part), 2);
	strays_free(&s);
	map_fini(&map);
}

/* While their member is down each push brings more of them, and comparing ends nothing. */
static void replicas_on_spares_are_found_after_repair(void **)
{
	static bool is_short[PARTITIONS];
	struct cluster_map map = one_member();
	struct store_sum sum[] = {{5, {1, 50}}, {7, {2, 70}}};
	struct store_sums has = {.known = true, .count = 2, .sum = sum};
	struct strays s = {};
	uint16_t part[PARTITIONS];

	is_short[7] = true;
	assert_int_equal(strays_find(&s, &map, is_short, 2, &has, part), 1);
	assert_int_equal(part[0], 5);
	assert_int_equal(strays_find(&s, &map, is_short, 2, &has, part), 0);
	is_short[7] = false;
	assert_int_equal(strays_find(&s, &map, is_short, 2, &has, part), 1);
	assert_int_equal(part[0], 7);
	strays_free(&s);
	map_fini(&map);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(each_stray_is_found_once),
		cmocka_unit_test(replicas_on_spares_are_found_after_repair),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
