/* Flap damping: when a returning storage daemon counts as reachable again. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "metadb/keeper/repair/flap_damping.h"

#define SECOND 1000
#define HOUR   (3600 * SECOND)

static void stable_daemon_counts_immediately(void **)
{
	struct flap_damping b = {};

	assert_false(flap_damping_accepts(&b, 0, 0));
	assert_true(flap_damping_accepts(&b, 1, 0)); /* soon after the start of this machine */
	assert_false(flap_damping_accepts(&b, 1, HOUR));
	for (unsigned i = 2; i < 20; i++) {
		assert_true(flap_damping_accepts(&b, i, i * HOUR));
		assert_false(flap_damping_accepts(&b, i, i * HOUR));
	}
}

/* Each accepted return of a daemon retries all waiting partitions, so the rate must fall. */
static void flapping_daemon_waits_increasingly_long(void **)
{
	struct flap_damping b = {};
	unsigned counted = 0;
	int64_t now = 0;

	for (; now < HOUR; now += 6 * SECOND)
		counted += flap_damping_accepts(&b, (uint64_t)now + 1, now);
	assert_in_range(counted, 20, 40);
	/* A daemon that stays up is accepted within two minutes. */
	assert_true(flap_damping_accepts(&b, (uint64_t)now + 1, now + 120 * SECOND));
	/* After a stable hour, it is accepted without delay again. */
	assert_true(flap_damping_accepts(&b, 1, now + HOUR));
	assert_true(flap_damping_accepts(&b, 2, now + HOUR + 5 * SECOND));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(stable_daemon_counts_immediately),
		cmocka_unit_test(flapping_daemon_waits_increasingly_long),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
