/* Throttling of background replication while users push and pull. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "metadb/keeper/repair/throttle.h"
#include "storage/daemon/client_latency.h"

#define MIB  ((double)(1 << 20))
#define MOST (64 * MIB)

/* Announcements of a second each. */
static void observe(struct throttle *p, uint32_t slow_us, int seconds, int64_t *now)
{
	for (int i = 0; i < seconds; i++) {
		*now += 1000;
		throttle_observe(p, slow_us, MOST, *now);
	}
}

static void transfers_are_rate_limited(void **)
{
	struct throttle p = {};

	assert_true(throttle_ready(&p, 1000));
	throttle_begin(&p, 64 << 20, MOST,
		       1000); /* a second, of which it had saved a quarter */
	assert_false(throttle_ready(&p, 1749));
	assert_true(throttle_ready(&p, 1750));
	throttle_begin(&p, 4 << 20, MOST, 1750);
	assert_false(throttle_ready(&p, 9000)); /* two are under way */
	throttle_end(&p);
	assert_true(throttle_ready(&p, 9000));
}

static void rate_drops_when_user_latency_rises(void **)
{
	struct throttle p = {};
	int64_t now = 1000000;

	observe(&p, 10000, 600, &now);
	assert_true(p.rate == MOST);
	observe(&p, 19000, 60, &now);
	assert_true(p.rate == MOST);
	observe(&p, 25000, 10, &now);
	assert_true(p.rate == MOST / 2);
	observe(&p, 25000, 60, &now);
	assert_true(p.rate == THROTTLE_MIN_RATE);
	observe(&p, 10000, 10, &now);
	assert_true(p.rate > THROTTLE_MIN_RATE && p.rate < 2 * THROTTLE_MIN_RATE);
	observe(&p, 0, 400, &now);
	assert_true(p.rate == MOST);
	/* Imperceptible latency causes no slowdown. */
	p.baseline_us = 300;
	observe(&p, 4000, 60, &now);
	assert_true(p.rate == MOST);
	/* The setting was lowered. */
	throttle_observe(&p, 0, 2 * MIB, now);
	assert_true(p.rate == 2 * MIB);
}

static void each_disk_has_its_own_throttle(void **)
{
	struct throttles all = {};
	struct throttle *a = throttle_of(&all, 7), *b = throttle_of(&all, 9);

	assert_ptr_not_equal(a, b);
	assert_ptr_equal(throttle_of(&all, 7), a);
	throttles_free(&all);
	assert_int_equal(all.count, 0);
}

static void user_latency_is_the_95th_percentile(void **)
{
	struct client_latency t = {.since_ms = 0};
	int64_t now = 100000;

	for (int i = 0; i < 19; i++)
		client_latency_add(&t, 1000, now);
	assert_int_equal(client_latency_p95(&t, now), 0); /* too few */
	for (int i = 0; i < 76; i++)
		client_latency_add(&t, 1000, now);
	assert_in_range(client_latency_p95(&t, now), 800, 1000);
	for (int i = 0; i < 6; i++)
		client_latency_add(&t, 50000, now);
	assert_in_range(client_latency_p95(&t, now), 42000, 50000);
	/* Those of the last ten seconds, and of the ten before. */
	now += 10000;
	assert_in_range(client_latency_p95(&t, now), 42000, 50000);
	now += 10000;
	assert_int_equal(client_latency_p95(&t, now), 0);
	for (int i = 0; i < 40; i++)
		client_latency_add(&t, i % 2 == 0 ? 0 : INT64_MAX, now);
	assert_true(client_latency_p95(&t, now) > 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(transfers_are_rate_limited),
		cmocka_unit_test(rate_drops_when_user_latency_rises),
		cmocka_unit_test(each_disk_has_its_own_throttle),
		cmocka_unit_test(user_latency_is_the_95th_percentile),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
