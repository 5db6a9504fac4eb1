/* A restart is one life after the other; two at once are copies of one disk. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "metadb/keeper/clone_detect.h"

static void restarts_are_no_copies(void **state)
{
	struct disk_incarnations l = {0};
	int64_t now = 1000;

	(void)state;
	for (uint64_t life = 1; life <= 10; life++)
		for (int i = 0; i < 5; i++, now += 1000)
			assert_false(clone_detect_heartbeat(&l, life, now));
}

/* What they said while the keeper stood still is read all at once, in any order. */
static void last_words_after_the_first_ones(void **state)
{
	struct disk_incarnations l = {0};

	(void)state;
	assert_false(clone_detect_heartbeat(&l, 1, 1000));
	assert_false(clone_detect_heartbeat(&l, 2, 60000));
	assert_false(clone_detect_heartbeat(&l, 1, 60001));
	assert_false(clone_detect_heartbeat(&l, 1, 60002));
	for (int64_t now = 60003; now < 90000; now += 1000)
		assert_false(clone_detect_heartbeat(&l, 2, now));
}

static void the_younger_of_two_is_refused(void **state)
{
	struct disk_incarnations l = {0};
	int64_t now = 1000;

	(void)state;
	/* a keeper that has just started hears the copy first */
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
		cmocka_unit_test(restarts_are_no_copies),
		cmocka_unit_test(last_words_after_the_first_ones),
		cmocka_unit_test(the_younger_of_two_is_refused),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
