/* When unreachable disks are marked out automatically, and what prevents it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "metadb/cluster/mark_out.h"

#define NODES	  8
#define HALF_HOUR 1800000

static const char *const names[NODES] = {"a", "b", "c", "d", "e", "f", "g", "h"};

struct scene {
	struct arena *arena;
	struct layout_node node[NODES];
	struct layout layout;
	struct mark_out found;
};

/* Eight disks in one zone, each on its own host, with three replicas. */
static void begin(struct scene *s)
{
	struct map_node wanted[NODES];

	*s = (struct scene){.arena = arena_new()};
	for (int i = 0; i < NODES; i++) {
		s->node[i] = (struct layout_node){.id = (uint16_t)(i + 1),
						  .state = NODE_ACTIVE,
						  .reachable = true,
						  .name = names[i],
						  .host = names[i],
						  .zone = "hall",
						  .bytes = 1000000,
						  .used = 300000};
		wanted[i] = (struct map_node){.id = (uint16_t)(i + 1), .weight = 100};
		snprintf(wanted[i].uuid, NODE_UUID_MAX, "%d", i);
		snprintf(wanted[i].zone, NODE_NAME_MAX, "%d", i);
	}
	s->layout = (struct layout){.node = s->node, .nodes = NODES, .replicas = 3};
	assert_int_equal(map_compute(wanted, NODES, 3, 7, &s->layout.map), 0);
}

static void end(struct scene *s)
{
	layout_fini(&s->layout);
	arena_free(s->arena);
}

static void set_unreachable(struct scene *s, int node, int64_t ms)
{
	s->node[node].reachable = false;
	s->node[node].since_heartbeat_ms = s->node[node].downtime_ms = ms;
}

static size_t evaluate(struct scene *s)
{
	assert_int_equal(layout_plan_mark_out(&s->layout, HALF_HOUR, s->arena, &s->found), 0);
	return s->found.count;
}

static void expect(struct scene *s, const char *why)
{
	assert_int_equal(evaluate(s), 0);
	assert_non_null(s->found.blocked_by);
	assert_string_equal(s->found.blocked_by, why);
}

static void lost_disk_is_marked_out(void **)
{
	struct scene s;

	begin(&s);
	assert_int_equal(evaluate(&s), 0);
	set_unreachable(&s, 2, HALF_HOUR - 1);
	assert_int_equal(evaluate(&s), 0);
	assert_null(s.found.blocked_by);
	set_unreachable(&s, 2, HALF_HOUR);
	assert_int_equal(evaluate(&s), 1);
	assert_int_equal(s.found.node[0], 3);
	assert_null(s.found.blocked_by);
	assert_int_equal(layout_plan_mark_out(&s.layout, 0, s.arena, &s.found), 0);
	assert_int_equal(s.found.count, 0);
	end(&s);
}

static void failing_disk_is_marked_out_unless_others_fail_too(void **)
{
	struct scene s;

	begin(&s);
	s.node[2].disk_error = "/srv/c cannot be read";
	s.node[2].downtime_ms = HALF_HOUR;
	assert_int_equal(evaluate(&s), 1);
	s.node[5].disk_error = "/srv/f does not respond";
	expect(&s, "too many other disks are also failing or unreachable");
	end(&s);
}

/* Two disks of one machine, a quarter of all: both. */
static void lost_host_is_marked_out(void **)
{
	struct scene s;

	begin(&s);
	s.node[4].host = s.node[5].host = "m";
	set_unreachable(&s, 4, HALF_HOUR);
	set_unreachable(&s, 5, HALF_HOUR);
	assert_int_equal(evaluate(&s), 2);
	s.node[5].bytes += 400000;
	expect(&s, "more than a quarter of the storage capacity is unreachable");
	end(&s);
}

static void two_lost_hosts_are_not_marked_out(void **)
{
	struct scene s;

	begin(&s);
	set_unreachable(&s, 1, HALF_HOUR);
	set_unreachable(&s, 6, 20000);
	expect(&s, "storage daemons on other hosts are also unreachable");
	/* The other one is out, but not made up for. */
	s.node[6].state = NODE_OUT;
	expect(&s, "storage daemons on other hosts are also unreachable");
	s.node[6].reachable = true;
	assert_int_equal(evaluate(&s), 1);
	end(&s);
}

static void a_dead_rack_moves_nothing(void **)
{
	struct scene s;

	begin(&s);
	s.node[0].zone = s.node[1].zone = "rack";
	set_unreachable(&s, 0, 2 * HALF_HOUR);
	set_unreachable(&s, 1, 2 * HALF_HOUR);
	expect(&s, "its entire zone is unreachable");
	assert_string_equal(s.found.first, "a");
	end(&s);
}

static void remaining_disks_need_free_space(void **)
{
	struct scene s;

	begin(&s);
	set_unreachable(&s, 0, HALF_HOUR);
	for (int i = 0; i < NODES; i++)
		s.node[i].used = 840000;
	expect(&s, "no eligible storage daemon has enough free space for more replicas");
	for (int i = 0; i < NODES; i++) {
		s.node[i].used = 300000;
		s.node[i].host = i == 0 ? "x" : i < 5 ? "y" : "z";
	}
	expect(&s, "there would be fewer hosts than replicas");
	end(&s);
}

static void operator_can_pause_marking_out(void **)
{
	struct scene s;

	begin(&s);
	set_unreachable(&s, 0, HALF_HOUR);
	s.layout.out_paused = true;
	expect(&s, "an operator has paused automatic marking out");
	s.layout.out_paused = false;
	s.layout.paused = true;
	expect(&s, "an operator has paused rebalancing");
	s.layout.paused = false;
	s.layout.mode = 1;
	expect(&s, "the registry is in read-only or maintenance mode");
	s.layout.mode = 0;
	assert_int_equal(evaluate(&s), 1);
	end(&s);
}

/* A night without keepers, or on the small side of a split network. */
static void only_downtime_observed_by_a_keeper_counts(void **)
{
	struct scene s;

	begin(&s);
	set_unreachable(&s, 0, 10 * HALF_HOUR);
	s.node[0].downtime_ms = HALF_HOUR - 1;
	expect(&s, "the recorded downtime is still below keeper.out_after; a daemon's "
		   "downtime is recorded only while a keeper can reach a majority of "
		   "the other daemons");
	end(&s);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(lost_disk_is_marked_out),
		cmocka_unit_test(failing_disk_is_marked_out_unless_others_fail_too),
		cmocka_unit_test(lost_host_is_marked_out),
		cmocka_unit_test(two_lost_hosts_are_not_marked_out),
		cmocka_unit_test(a_dead_rack_moves_nothing),
		cmocka_unit_test(remaining_disks_need_free_space),
		cmocka_unit_test(operator_can_pause_marking_out),
		cmocka_unit_test(only_downtime_observed_by_a_keeper_counts),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
