/* The estimate of the remaining rebalancing time. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "metadb/keeper/replication/eta.h"

#define MINUTE 60000

static void estimate_uses_the_last_ten_minutes(void **state)
{
	struct eta r = {.samples = 0};
	int64_t left = 100000;

	(void)state;
	assert_int_equal(eta_seconds(&r, 0, left), -1);
	assert_int_equal(eta_seconds(&r, MINUTE / 2, left - 500), -1);
	for (int i = 1; i <= 60; i++) {
		left -= 1000;
		assert_int_equal(eta_seconds(&r, i * MINUTE, left), left / 1000 * 60);
	}
	/* It stands still: what went before counts less and less, and then not at all. */
	for (int i = 61; i < 69; i++)
		assert_true(eta_seconds(&r, i * MINUTE, left) > left / 1000 * 60);
	assert_int_equal(eta_seconds(&r, 80 * MINUTE, left), -1);
	/* Another plan. */
	assert_int_equal(eta_seconds(&r, 81 * MINUTE, left + 1), -1);
	assert_int_equal(eta_seconds(&r, 82 * MINUTE, 0), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(estimate_uses_the_last_ten_minutes)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
