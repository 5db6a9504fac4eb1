/* Placement for daemons that report their host. In a string of hosts, each letter is a daemon.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "metadb/cluster/hosts.h"

#define NODES	   8
#define HOUR_MS	   3600000
#define DISK_BYTES (INT64_C(1) << 40)

static struct arena *arena;
static struct layout_node node[NODES];
static struct layout layout;
static int64_t place_bytes;

/* The daemons report these hosts (`-`: none), and stay there for some minutes. */
static void report(const char *hosts, int64_t minutes)
{
	layout.nodes = strlen(hosts);
	for (size_t i = 0; i < layout.nodes; i++) {
		if (node[i].host[0] != hosts[i])
			node[i].on_host_us = 0;
		node[i].reports_host = node[i].host_is_zone = hosts[i] != '-';
		node[i].host = arena_printf(arena, "%.*s", node[i].reports_host, hosts + i);
	}
	layout_group_hosts(&layout, HOUR_MS, arena);
	for (size_t i = 0; i < layout.nodes; i++)
		node[i].on_host_us += minutes * 60000000;
	for (int round = 0; layout_group_hosts(&layout, HOUR_MS, arena); round++)
		assert_true(round < 2);
}

/* Completes all moves, and returns their number. */
static size_t rebalance(void)
{
	size_t moved = 0, count = 1;

	for (int round = 0; count > 0; round++, moved += count) {
		struct cluster_map next;
		struct plan_input in;
		struct plan p;

		assert_true(round < 50);
		for (size_t i = 0; i < layout.nodes; i++)
			node[i].used = layout_places(&layout, node[i].id) * place_bytes;
		layout_input(&layout, arena, &in);
		in.target_slots = PARTITIONS;
		assert_int_equal(plan_moves(&in, &p), 0);
		assert_null(p.blocked_by);
		count = p.move_count;
		assert_true(count > 0 || p.left == 0);
		assert_int_equal(plan_table(&in, p.moves, count, 1, &next), 0);
		layout_fini(&layout);
		layout.map = next;
		plan_free(&p);
	}
	return moved;
}

/* Starts from a map that was computed without the hosts. */
static void begin(const char *hosts, int percent_full)
{
	struct map_node first[NODES];

	arena = arena_new();
	place_bytes = DISK_BYTES / 100 * percent_full * (int64_t)strlen(hosts) / 3 / PARTITIONS;
	for (uint16_t i = 0; i < NODES; i++) {
		node[i] = (struct layout_node){.id = (uint16_t)(i + 1),
					       .state = NODE_ACTIVE,
					       .reachable = true,
					       .host = "",
					       .zone = arena_printf(arena, "%d", i),
					       .bytes = DISK_BYTES};
		first[i] = (struct map_node){.id = node[i].id, .weight = 100};
		snprintf(first[i].zone, NODE_NAME_MAX, "%d", i);
	}
	layout = (struct layout){.node = node, .replicas = 3};
	assert_int_equal(map_compute(first, strlen(hosts), 3, 1, &layout.map), 0);
	report(hosts, 1);
	rebalance();
}

static int end(void **)
{
	layout_fini(&layout);
	arena_free(arena);
	return 0;
}

static bool is_separated(void)
{
	struct host_risks r = layout_host_risks(&layout, arena);

	return *r.all_replicas == '\0' && *r.write_quorum == '\0';
}

#define TEST(name) static void name(void **state __attribute__((unused)))

TEST(first_reports_count_once_all_have_arrived)
{
	begin("------", 10);
	report("-abbcc", 1);
	assert_int_equal(rebalance(), 0);
	report("aabbcc", 0);
	assert_false(is_separated());
	rebalance();
	assert_true(is_separated());
}

TEST(daemon_without_a_report_delays_the_others_only_once)
{
	begin("aabbc-", 10);
	report("aabbc-", 60);
	rebalance();
	assert_true(is_separated());
}

TEST(replacing_all_hosts_moves_nothing)
{
	static const char *const steps[] = {"bcbbccdd", "AcbbccDD", "AAABccDD", "AABBCBDD",
					    "AABBCCDD", "AABBCCDD", "AABBCCDD"};

	begin("aabbccdd", 10);
	report("aabbccdd", 600);
	for (size_t i = 0; i < countof(steps); i++) {
		report(steps[i], 25);
		assert_int_equal(rebalance(), 0);
		assert_int_equal(is_separated(), i >= 4);
	}
}

TEST(moving_and_unreachable_daemons_do_not_delay_the_others)
{
	begin("aabbccde", 10);
	node[7].reachable = false;
	report("ababccxe", 40);
	assert_int_equal(rebalance(), 0);
	report("ababccye", 40);
	rebalance();
	assert_true(is_separated());
}

TEST(new_daemon_joins_a_renamed_host_whose_daemon_is_restarting)
{
	begin("abc", 10);
	report("bca", 1);
	node[0].reachable = false;
	report("bcab", 0);
	node[0].reachable = true;
	assert_true(rebalance() > 0);
	assert_true(is_separated());
}

static void replace_last_host(const char *hosts)
{
	begin("aabbcc", 10);
	node[4].state = node[5].state = NODE_OUT;
	for (size_t i = 0; i < (size_t)PARTITIONS * (3 + MAP_SPARES); i++)
		if (layout.map.table[i] > 4)
			layout.map.table[i] += 2;
	report(hosts, 0);
	assert_int_equal(rebalance(), 0);
}

TEST(replacements_on_a_new_host_move_nothing)
{
	replace_last_host("aabbccdd");
	assert_true(is_separated());
}

TEST(replacements_on_the_remaining_hosts_are_reported)
{
	replace_last_host("aabbccab");
	assert_false(is_separated());
	assert_string_equal(layout_host_risks(&layout, arena).all_replicas, "");
}

TEST(draining_to_two_hosts_finishes_and_is_reported)
{
	begin("aabbcc", 10);
	node[3].state = node[4].state = node[5].state = NODE_DRAINING;
	rebalance();
	assert_string_equal(layout_host_risks(&layout, arena).write_quorum,
			    "a holds a write quorum of 16384 partitions\n");
}

TEST(nearly_full_disks_are_separated)
{
	begin("aabbcc", 80);
	assert_true(is_separated());
}

TEST(separation_stops_before_a_disk_fills_up)
{
	begin("aabc", 80);
	assert_false(is_separated());
	assert_true(node[2].used <= DISK_BYTES / 100 * 85);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_teardown(first_reports_count_once_all_have_arrived, end),
		cmocka_unit_test_teardown(daemon_without_a_report_delays_the_others_only_once,
					  end),
		cmocka_unit_test_teardown(replacing_all_hosts_moves_nothing, end),
		cmocka_unit_test_teardown(
			moving_and_unreachable_daemons_do_not_delay_the_others, end),
		cmocka_unit_test_teardown(
			new_daemon_joins_a_renamed_host_whose_daemon_is_restarting, end),
		cmocka_unit_test_teardown(replacements_on_a_new_host_move_nothing, end),
		cmocka_unit_test_teardown(replacements_on_the_remaining_hosts_are_reported,
					  end),
		cmocka_unit_test_teardown(draining_to_two_hosts_finishes_and_is_reported, end),
		cmocka_unit_test_teardown(nearly_full_disks_are_separated, end),
		cmocka_unit_test_teardown(separation_stops_before_a_disk_fills_up, end),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
