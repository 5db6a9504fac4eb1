/* metadb/cluster/storage_state.c: under-replicated partitions and usable capacity. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "metadb/cluster/planner/plan.h"
#include "metadb/cluster/storage_state.h"

#define NODES 4

static void replicas_and_capacity_are_counted(void **)
{
	struct storage_node node[NODES];
	struct map_node wanted[NODES];
	struct storage_repair debt[2];
	struct arena *a = arena_new();
	struct cluster_map map;
	struct storage_state s = {.node = node, .nodes = NODES, .repair = debt, .repairs = 2};
	unsigned part = 0;

	for (int i = 0; i < NODES; i++) {
		node[i] = (struct storage_node){.id = (uint16_t)(i + 1),
						.reachable = i > 0,
						.bytes = 1000,
						.used_bytes = 300};
		wanted[i] = (struct map_node){.id = (uint16_t)(i + 1), .weight = 100};
		snprintf(wanted[i].uuid, NODE_UUID_MAX, "%d", i);
		snprintf(wanted[i].zone, NODE_NAME_MAX, "%d", i);
	}
	node[3].used_bytes = 500;
	assert_int_equal(map_compute(wanted, NODES, 3, 7, &map), 0);
	/* A repair entry of an unreachable daemon, and one that counts. */
	while (!map_is_member(&map, part, 1) || !map_is_member(&map, part, 2))
		part++;
	debt[0] = (struct storage_repair){(uint16_t)part, 1};
	debt[1] = (struct storage_repair){(uint16_t)part, 2};
	storage_state_count(&s, a, &map);
	assert_int_equal(node[0].places + node[1].places + node[2].places + node[3].places,
			 3 * PARTITIONS);
	assert_int_equal(s.under_replicated[0], 0);
	assert_int_equal(s.under_replicated[1], 1);
	assert_int_equal(s.under_replicated[2], node[0].places - 1);
	assert_int_equal(s.fullest_percent, 50);
	assert_int_equal(s.used_bytes, 1400 / 3);
	assert_in_range(s.usable_bytes, 1200, 1400); /* of 4000 / 3, as even as the map is */
	map_fini(&map);
	arena_free(a);
}

static void daemons_on_one_filesystem_pool_their_space(void **)
{
	struct disk_space disk[] = {{7, 100, PARTITIONS},
				    {7, 500, PARTITIONS},
				    {0, 400, PARTITIONS},
				    {0, 900, PARTITIONS}};

	assert_int_equal(plan_usable_bytes(disk, 4), 300);
	disk[1].places = 0;
	assert_int_equal(plan_usable_bytes(disk, 4), 400);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(replicas_and_capacity_are_counted),
		cmocka_unit_test(daemons_on_one_filesystem_pool_their_space)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
