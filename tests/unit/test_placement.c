/* Where chunks are written and read: members, spares, the rest. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "proto/base/err.h"
#include "storage/client/placement.h"

static const uint16_t row[] = {11, 12, 13, 21, MAP_NODE_NONE};

static void test_readers(void **)
{
	struct read_source nodes[] = {
		{.id = 31, .latency_us = 100},	{.id = 21},
		{.id = 13, .latency_us = 4000}, {.id = 32, .latency_us = 50},
		{.id = 11, .latency_us = 9000},
	};
	static const uint16_t expected[] = {13, 11, 21, 32, 31};

	placement_read_order(row, 3, nodes, 5);
	for (unsigned i = 0; i < 5; i++)
		assert_int_equal(nodes[i].id, expected[i]);
	/* A fast node that is asked a lot gives way. */
	nodes[0].in_flight = 3;
	placement_read_order(row, 3, nodes, 5);
	assert_int_equal(nodes[0].id, 11);
	/* Without a map every node is as good. */
	placement_read_order(NULL, 0, nodes, 5);
	assert_int_equal(nodes[0].id, 21);
	assert_int_equal(nodes[4].id, 13);
	placement_read_order(row, 3, nodes, 0);
}

static void fresh_copies(struct copy copies[4])
{
	for (unsigned i = 0; i < 4; i++)
		copies[i] = (struct copy){.node = row[i], .usable = true};
}

/* Starts all that placement_next_copy() names; returns them as a bit set. */
static unsigned start_all(struct copy copies[4], bool use_spares)
{
	unsigned started = 0;
	int i;

	while ((i = placement_next_copy(copies, 4, 3, use_spares)) >= 0) {
		copies[i].state = COPY_BUSY;
		started |= 1u << i;
	}
	return started;
}

static void test_members_first(void **)
{
	struct copy copies[4];

	fresh_copies(copies);
	assert_int_equal(start_all(copies, false), 7);
	assert_int_equal(placement_outcome(copies, 4, 2), 1);
	copies[0].state = COPY_ACKED;
	assert_int_equal(placement_outcome(copies, 4, 2), 1);
	copies[2].state = COPY_ACKED;
	assert_int_equal(placement_outcome(copies, 4, 2), 0);
	assert_int_equal(start_all(copies, false), 0);
}

static void test_spare_for_a_down_member(void **)
{
	struct copy copies[4];

	fresh_copies(copies);
	copies[1].usable = false;
	assert_int_equal(start_all(copies, false), 8 | 4 | 1);
}

static void test_spare_for_a_failed_member(void **)
{
	struct copy copies[4];

	fresh_copies(copies);
	assert_int_equal(start_all(copies, false), 7);
	copies[0].state = COPY_FAILED;
	assert_int_equal(start_all(copies, false), 8);
	copies[1].state = COPY_FAILED;
	assert_int_equal(start_all(copies, false), 0);
	assert_int_equal(placement_outcome(copies, 4, 2), 1);
	copies[2].state = COPY_FAILED;
	assert_int_equal(placement_outcome(copies, 4, 2), ERR_UNAVAILABLE);
}

static void test_spare_for_a_slow_member(void **)
{
	struct copy copies[4];

	fresh_copies(copies);
	assert_int_equal(start_all(copies, false), 7);
	assert_int_equal(start_all(copies, true), 8);
}

static void test_too_few(void **)
{
	struct copy copies[4];

	fresh_copies(copies);
	for (unsigned i = 0; i < 3; i++)
		copies[i].usable = false;
	assert_int_equal(start_all(copies, false), 8);
	assert_int_equal(placement_outcome(copies, 4, 2), ERR_UNAVAILABLE);
}

/* Nothing can be written to them now, and nothing is decided. */
static void test_silent_ones_are_awaited(void **)
{
	struct copy copies[4];

	fresh_copies(copies);
	for (unsigned i = 0; i < 3; i++)
		copies[i].usable = false;
	copies[1].awaited = true;
	assert_int_equal(start_all(copies, false), 8);
	assert_int_equal(placement_outcome(copies, 4, 2), 1);
	copies[3].state = COPY_ACKED;
	assert_int_equal(placement_outcome(copies, 4, 2), 1);
	assert_int_equal(placement_outcome(copies, 4, 3), ERR_UNAVAILABLE);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_readers),
		cmocka_unit_test(test_members_first),
		cmocka_unit_test(test_spare_for_a_down_member),
		cmocka_unit_test(test_spare_for_a_failed_member),
		cmocka_unit_test(test_spare_for_a_slow_member),
		cmocka_unit_test(test_too_few),
		cmocka_unit_test(test_silent_ones_are_awaited),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
