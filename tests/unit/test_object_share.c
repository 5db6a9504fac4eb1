/* gateway/transfer/object_share.c: how reads from the bucket divide the buffer budget. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "gateway/transfer/object_share.h"
#include "proto/async/buf.h"

#define MIB    ((size_t)1024 * 1024)
#define BUDGET (64 * MIB)
#define READS  1400

static struct loop *loop;
static struct read {
	uint64_t caller;
	size_t needed;
	struct object_share share;
	struct task *task; /* NULL unless it waits */
	int result;
} reads[READS];
static size_t count;

static void TASK_ENTRY read_main(void *arg)
{
	struct read *r = arg;

	task_caller()->id = r->caller;
	r->result = await_object_share(&r->share, BUDGET, r->needed, 3600000);
	r->task = NULL;
}

static struct read *start_read(uint64_t caller, size_t needed)
{
	struct read *r = &reads[count++];

	assert_true(count < READS);
	*r = (struct read){.caller = caller, .needed = needed};
	r->task = task_spawn(loop, "read", NULL, read_main, r);
	loop_turn(loop, 0);
	return r;
}

/* Starts reads until one has to wait, and returns that one. */
static struct read *exhaust(uint64_t caller, size_t needed)
{
	struct read *r;

	do
		r = start_read(caller, needed);
	while (r->task == NULL);
	return r;
}

static int end_reads(void **)
{
	for (size_t i = 0; i < count; i++)
		if (reads[i].task != NULL)
			task_cancel(reads[i].task);
	loop_turn(loop, 0);
	while (count > 0)
		object_share_release(&reads[--count].share);
	return (int)task_count();
}

static void test_buffers_shrink_only_for_the_busy_caller(void **)
{
	for (int i = 0; i < 200; i++)
		assert_null(start_read(1, 0)->task);
	assert_int_equal(reads[0].share.bytes, BUF_BLOCK);
	assert_true(reads[199].share.bytes < BUF_BLOCK / 8);
	assert_int_equal(start_read(2, 0)->share.bytes, BUF_BLOCK);
}

static void test_other_callers_pass_a_caller_at_its_limit(void **)
{
	struct read *waiting = exhaust(1, 0);

	assert_int_equal(start_read(2, MIB)->share.bytes, MIB);
	assert_non_null(waiting->task);
	object_share_release(&reads[count - 1].share);
	object_share_release(&reads[0].share);
	loop_turn(loop, 0);
	assert_null(waiting->task);
	assert_int_equal(waiting->result, 0);
	assert_true(waiting->share.bytes > 0);
}

static void test_all_callers_together_get_half_of_the_budget(void **)
{
	struct read *last = NULL;
	size_t total = 0;

	for (uint64_t caller = 1; caller <= 10; caller++)
		last = exhaust(caller, MIB);
	for (size_t i = 0; i < count; i++)
		total += reads[i].share.bytes;
	assert_in_range(total, BUDGET / 2 - 2 * MIB, BUDGET / 2);
	task_cancel(last->task);
	loop_turn(loop, 0);
	assert_int_equal(last->result, -ECANCELED);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_teardown(test_buffers_shrink_only_for_the_busy_caller,
					  end_reads),
		cmocka_unit_test_teardown(test_other_callers_pass_a_caller_at_its_limit,
					  end_reads),
		cmocka_unit_test_teardown(test_all_callers_together_get_half_of_the_budget,
					  end_reads),
	};
	int failed;

	loop = loop_new();
	failed = cmocka_run_group_tests(tests, NULL, NULL);
	task_shutdown();
	loop_free(loop);
	return failed;
}
