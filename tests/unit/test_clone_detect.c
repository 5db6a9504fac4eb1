/* Clone detection distinguishes a daemon's restart from two daemons on copies of one disk. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "metadb/keeper/clone_detect.h"

static void restart_is_not_a_clone(void **)
{
	struct disk_incarnations l = {};
	int64_t now = 1000;

	for (uint64_t life = 1; life <= 10; life++)
		for (int i = 0; i < 5; i++, now += 1000)
			assert_false(clone_detect_heartbeat(&l, life, now));
}

/* Heartbeats from the time of a keeper's stall are read at once, in any order. */
static void late_heartbeats_of_the_old_process_are_not_a_clone(void **)
{
	struct disk_incarnations l = {};

	assert_false(clone_detect_heartbeat(&l, 1, 1000));
	assert_false(clone_detect_heartbeat(&l, 2, 60000));
	assert_false(clone_detect_heartbeat(&l, 1, 60001));
	assert_false(clone_detect_heartbeat(&l, 1, 60002));
	for (int64_t now = 60003; now < 90000; now += 1000)
		assert_false(clone_detect_heartbeat(&l, 2, now));
}

static void newer_of_two_clones_is_rejected(void **)
{
	struct disk_incarnations l = {};
	int64_t now = 1000;

	/* a new keeper sees the clone first */
	for (; now < 5000; now += 1000) {
		assert_false(clone_detect_heartbeat(&l, 8, now));
		assert_false(clone_detect_heartbeat(&l, 7, now + 500));
	}
	for (; now < 60000; now += 1000) {
		assert_true(clone_detect_heartbeat(&l, 8, now));
		assert_false(clone_detect_heartbeat(&l, 7, now + 500));
	}
	/* the older one has ended */
	for (; now < 69000; now += 1000)
		assert_true(clone_detect_heartbeat(&l, 8, now));
	for (now += 1000; now < 90000; now += 1000)
		assert_false(clone_detect_heartbeat(&l, 8, now));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(restart_is_not_a_clone),
		cmocka_unit_test(late_heartbeats_of_the_old_process_are_not_a_clone),
		cmocka_unit_test(newer_of_two_clones_is_rejected),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
