/* The deadline for starting repairs of missing replicas. Each repair completes immediately. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "metadb/keeper/replication/pulls.h"
#include "proto/async/loop.h"
#include "storage/client/admin.h"

int await_store_pulls(struct store_client *c, uint16_t node, uint16_t source,
		      const struct wire_pair *chunk, unsigned count, int64_t timeout_ms,
		      int rc[STORE_PULLS_MAX])
{
	(void)c, (void)node, (void)source, (void)chunk, (void)timeout_ms;
	for (unsigned i = 0; i < count; i++)
		rc[i] = 0;
	return 0;
}

/* Is one copy made whose time was over so long ago? */
static bool is_made(bool last, int64_t late_ms)
{
	struct pull pull = {.node = 1, .source = 2, .last = last, .pair = {.len = 5}};
	struct throttles paces = {0};
	int64_t begin_ms;
	size_t made;
	int rc;

	do { /* a machine may stand still meanwhile */
		begin_ms = clock_now_ms();
		rc = await_pulls(NULL, &paces, &pull, 1, begin_ms - late_ms, &made);
	} while (clock_now_ms() - begin_ms > 5000);
	throttles_free(&paces);
	assert_int_equal(rc, made == 0);
	return made == 1;
}

static void last_replica_repairs_get_a_later_but_bounded_deadline(void **state)
{
	(void)state;
	assert_true(is_made(false, -60000));
	assert_true(is_made(true, -60000));
	assert_false(is_made(false, 1));
	assert_true(is_made(true, 1));
	assert_false(is_made(true, 60000));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(last_replica_repairs_get_a_later_but_bounded_deadline),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
