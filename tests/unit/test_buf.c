/* Buffers: one budget, fair waiting, release from other threads. */
#include <malloc.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include <cmocka.h>

#include <pthread.h>

#include "proto/async/buf.h"

static struct loop *loop;
static struct buf_pool *pool;

static void budget_is_kept(void **)
{
	struct buf *a, *b;

	a = buf_get(pool, BUF_BLOCK);
	b = buf_get(pool, BUF_BLOCK);
	assert_non_null(a);
	assert_non_null(b);
	assert_null(buf_get(pool, 1));
	assert_int_equal(buf_used(pool), 2 * BUF_BLOCK);
	buf_unref(a);
	a = buf_get(pool, 10);
	assert_non_null(a);
	buf_ref(a);
	buf_unref(a);
	assert_int_equal(buf_used(pool), BUF_BLOCK + 10);
	buf_unref(a);
	buf_unref(b);
	assert_int_equal(buf_used(pool), 0);
}

struct claimant {
	size_t bytes;
	int64_t timeout;
	int result;
	int place;
};

static int places;

static void claim(void *arg)
{
	struct claimant *c = arg;

	c->result = await_reserve(pool, c->bytes, c->timeout);
	c->place = ++places;
}

static void waiting_is_fair(void **)
{
	struct buf *a = buf_get(pool, BUF_BLOCK), *b = buf_get(pool, BUF_BLOCK);
	struct claimant large = {.bytes = BUF_BLOCK + 1, .timeout = 600000};
	struct claimant small = {.bytes = 1, .timeout = 600000};

	places = 0;
	assert_non_null(task_spawn(loop, "large", NULL, claim, &large));
	assert_non_null(task_spawn(loop, "small", NULL, claim, &small));
	loop_turn(loop, 0);
	assert_true(buf_contended(pool));
	buf_unref(a);
	for (int i = 0; i < 4; i++)
		loop_turn(loop, 0);
	/* The small one would fit, but does not overtake. */
	assert_int_equal(places, 0);
	assert_null(buf_get(pool, 1));
	buf_unref(b);
	while (task_count() > 0)
		loop_turn(loop, 0);
	assert_int_equal(large.place, 1);
	assert_int_equal(small.place, 2);
	buf_unreserve(pool, large.bytes + small.bytes);
}

static void claims_that_fit_are_no_contention(void **)
{
	struct buf_claim claims[3];

	for (int i = 0; i < 3; i++) {
		buf_claim_queue(pool, &claims[i], BUF_BLOCK, NULL, NULL);
		assert_int_equal(buf_contended(pool), i == 2);
	}
	for (int i = 0; i < 3; i++)
		buf_claim_cancel(pool, &claims[i]);
}

static void a_claim_that_gives_up_lets_others_pass(void **)
{
	struct buf *a = buf_get(pool, BUF_BLOCK);
	struct claimant large = {.bytes = 2 * BUF_BLOCK, .timeout = 1};
	struct claimant small = {.bytes = 1, .timeout = 600000};

	places = 0;
	assert_non_null(task_spawn(loop, "large", NULL, claim, &large));
	assert_non_null(task_spawn(loop, "small", NULL, claim, &small));
	while (task_count() > 0)
		loop_turn(loop, 5);
	assert_int_equal(large.result, -ETIMEDOUT);
	assert_int_equal(small.result, 0);
	buf_unreserve(pool, 1);
	buf_unref(a);
}

static void *drop(void *arg)
{
	buf_unref(arg);
	return NULL;
}

static int released;

static void on_release(void *hint)
{
	released += *(int *)hint;
}

static void other_threads_may_drop_the_last_reference(void **)
{
	static char bytes[10];
	int one = 1;
	struct buf *b = buf_wrap(pool, bytes, sizeof(bytes), on_release, &one);
	pthread_t thread;

	assert_int_equal(buf_used(pool), sizeof(bytes));
	assert_int_equal(pthread_create(&thread, NULL, drop, b), 0);
	pthread_join(thread, NULL);
	loop_turn(loop, 1000);
	assert_int_equal(released, 1);
	assert_int_equal(buf_used(pool), 0);
}

/* How far the clock of this program is ahead of the real one. */
static time_t ahead_s;

/* In the place of libc's, also for libevent. */
int clock_gettime(clockid_t clock, struct timespec *now)
{
	int rc = (int)syscall(SYS_clock_gettime, clock, now);

	now->tv_sec += ahead_s;
	return rc;
}

static int trims;

/* In the place of libc's. */
int malloc_trim(size_t pad)
{
	trims += pad == 0;
	return 1;
}

static void pass(time_t seconds)
{
	ahead_s += seconds;
	for (int i = 0; i < 3; i++)
		loop_turn(loop, 0);
}

static void freed_memory_is_given_back_after_a_while(void **)
{
	struct buf *a, *b;

	for (int i = 0; i < 10; i++)
		pass(6);
	trims = 0;
	buf_unref(buf_get(pool, BUF_BLOCK));
	pass(3);
	buf_unref(buf_get(pool, BUF_BLOCK));
	pass(3);
	assert_int_equal(trims, 0);
	for (int i = 0; i < 5; i++)
		pass(6);
	assert_int_equal(trims, 1);
	/* Once more, for the buffers of connections that have closed since. */
	for (int i = 0; i < 20; i++)
		pass(6);
	assert_int_equal(trims, 2);
	trims = 1;
	/* Also when less is needed all the time. */
	a = buf_get(pool, BUF_BLOCK);
	b = buf_get(pool, BUF_BLOCK);
	buf_unref(a);
	pass(6);
	assert_int_equal(trims, 1);
	for (int i = 0; i < 5; i++)
		pass(6);
	assert_int_equal(trims, 2);
	buf_unref(b);
}

static void never_granted(void *)
{
	fail();
}

static void a_queued_claim_blocks_only_the_memory_that_it_needs(void **)
{
	struct buf_claim claim;

	buf_claim_queue(pool, &claim, BUF_BLOCK, never_granted, NULL);
	assert_false(buf_reserve(pool, BUF_BLOCK + 1));
	assert_true(buf_reserve(pool, BUF_BLOCK));
	buf_claim_cancel(pool, &claim);
	buf_unreserve(pool, BUF_BLOCK);
}

static bool is_resident(unsigned char *bytes)
{
	size_t page = (size_t)sysconf(_SC_PAGESIZE);
	unsigned char there = 0;

	assert_int_equal(mincore(bytes - (uintptr_t)bytes % page, page, &there), 0);
	return (there & 1) != 0;
}

static void aligned_bufs_use_only_spare_memory(void **)
{
	const size_t budget = (size_t)16 << 20;
	struct buf_pool *p = buf_pool_new(loop, budget);
	struct buf *b[16];
	unsigned char *first, *last;
	size_t count = 0;

	while ((b[count] = buf_get_aligned(p, BUF_SLOT)) != NULL) {
		assert_int_equal((uintptr_t)b[count]->data % BUF_ALIGNMENT, 0);
		memset(b[count]->data, (int)count + 1, BUF_SLOT);
		count++;
	}
	assert_in_range(buf_used(p), budget / 4, budget / 2);
	first = b[0]->data;
	last = b[count - 1]->data;
	buf_unref(b[0]);
	b[0] = buf_get_aligned(p, 1);
	assert_ptr_equal(b[0]->data, first);

	/* Others need the whole budget: the free slots are released, and a busy one is not. */
	while (count > 2)
		buf_unref(b[--count]);
	assert_true(buf_reserve(p, budget - buf_used(p)));
	assert_false(is_resident(last));
	assert_int_equal(b[1]->data[BUF_SLOT - 1], 2);
	buf_unref(b[0]);
	buf_unref(b[1]);
	buf_unreserve(p, buf_used(p));

	/* The pool ends the burst early for an aligned buf, but only once in a while. */
	b[0] = buf_get_aligned(p, 1);
	assert_non_null(b[0]);
	buf_unref(b[0]);
	assert_true(buf_reserve(p, budget));
	buf_unreserve(p, budget);
	assert_null(buf_get_aligned(p, 1));
	assert_false(is_resident(first));
	assert_int_equal(buf_used(p), 0);
	buf_pool_free(p);
}

static int setup(void **)
{
	loop = loop_new();
	pool = buf_pool_new(loop, 2 * BUF_BLOCK);
	return 0;
}

static int teardown(void **)
{
	buf_pool_free(pool);
	task_shutdown();
	loop_free(loop);
	return 0;
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(budget_is_kept),
		cmocka_unit_test(aligned_bufs_use_only_spare_memory),
		cmocka_unit_test(a_queued_claim_blocks_only_the_memory_that_it_needs),
		cmocka_unit_test(waiting_is_fair),
		cmocka_unit_test(claims_that_fit_are_no_contention),
		cmocka_unit_test(a_claim_that_gives_up_lets_others_pass),
		cmocka_unit_test(other_threads_may_drop_the_last_reference),
		cmocka_unit_test(freed_memory_is_given_back_after_a_while),
	};

	return cmocka_run_group_tests(tests, setup, teardown);
}
