/* The chunk cache's index: one fetch per chunk, eviction order, expiry and dying workers. */
#include <errno.h>
#include <sched.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "storage/client/cache/cache_index.h"

#define CHUNKS	    16
#define SIZE	    ((uint64_t)CHUNKS * WIRE_CHUNK_MAX)
#define WAIT_MS	    100
#define TAKEOVER_MS 1000
#define ONE_LAYER   1000 /* chunks from this number on have the same generation */

static struct cache_index *x;

static int set_up(void **)
{
	x = cache_index_new(&(struct cache_index_limits){SIZE, WAIT_MS, TAKEOVER_MS});
	return 0;
}

static int tear_down(void **)
{
	cache_index_free(x);
	return 0;
}

static struct cache_entry entry_of(unsigned number)
{
	struct cache_entry e = {.chunk = {.gen = number < ONE_LAYER ? (number + 1ULL) << 32 : 1,
					  .len = WIRE_CHUNK_MAX}};

	memcpy(e.chunk.digest, &number, sizeof(number));
	return e;
}

static enum cache_state state_of(unsigned number, int64_t now_ms)
{
	struct cache_entry e = entry_of(number);

	return cache_index_find(x, &e, false, now_ms);
}

/* Does what a worker does for one reader of the chunk. Returns true for a hit. */
static bool pull(unsigned number, int64_t now_ms)
{
	struct cache_entry e = entry_of(number);
	bool admitted = cache_index_request(x, &(struct cache_read){}, &e.chunk, 0, e.chunk.len,
					    now_ms);
	enum cache_state state = cache_index_find(x, &e, admitted, now_ms);

	while (cache_index_evict(x, SIZE) != 0)
		;
	if (state == CACHE_CLAIMED)
		(void)cache_index_commit(x, &e);
	return state == CACHE_READY;
}

/* Does what a worker does for a pushed chunk. Returns true if the index accepts it. */
static bool push(unsigned number, int64_t now_ms)
{
	struct cache_entry e = entry_of(number);
	bool claimed = cache_index_offer(x, &e, now_ms);

	while (cache_index_evict(x, SIZE) != 0)
		;
	return claimed && cache_index_commit(x, &e);
}

static void test_only_the_first_caller_fetches(void **)
{
	struct cache_entry first = entry_of(1), second = entry_of(1);

	assert_int_equal(state_of(1, 0), CACHE_ABSENT);
	assert_int_equal(cache_index_find(x, &first, true, 0), CACHE_CLAIMED);
	assert_int_equal(cache_index_find(x, &second, true, WAIT_MS), CACHE_FILLING);
	first.crc[3] = 77;
	assert_true(cache_index_commit(x, &first));
	assert_int_equal(cache_index_find(x, &second, true, WAIT_MS), CACHE_READY);
	assert_int_equal(second.id, first.id);
	assert_int_equal(second.crc[3], 77);
	second.chunk.gen++;
	assert_int_equal(cache_index_find(x, &second, false, 0), CACHE_ABSENT);
}

static void test_an_abandoned_fetch_is_taken_over(void **)
{
	struct cache_entry dead = entry_of(1), next = entry_of(1);

	assert_int_equal(cache_index_find(x, &dead, true, 0), CACHE_CLAIMED);
	assert_int_equal(cache_index_find(x, &next, true, WAIT_MS + 1), CACHE_ABSENT);
	assert_int_equal(cache_index_find(x, &next, true, TAKEOVER_MS + 1), CACHE_CLAIMED);
	assert_false(cache_index_commit(x, &dead));
	assert_true(cache_index_commit(x, &next));
	assert_int_equal(cache_index_evict(x, SIZE), dead.id);
	assert_int_equal(cache_index_evict(x, SIZE), 0);
	assert_false(cache_index_has(x, dead.id));
	assert_true(cache_index_has(x, next.id));
}

static void test_a_scan_keeps_the_hot_chunks(void **)
{
	for (unsigned i = 0; i < CHUNKS; i++)
		assert_int_equal(pull(i / 2, 0), i % 2);
	for (unsigned i = 100; i < 100 + 1000 * CHUNKS; i++) {
		assert_false(pull(i, 0));
		assert_true(cache_index_bytes(x) <= SIZE);
	}
	for (unsigned i = 0; i < CHUNKS / 2; i++)
		assert_true(pull(i, 0));
}

static void test_new_hot_chunks_replace_old_ones(void **)
{
	for (unsigned i = 0; i < 8 * CHUNKS; i++)
		assert_int_equal(pull(i / 2, 0), i % 2);
	assert_int_equal(state_of(0, 0), CACHE_ABSENT);
	assert_int_equal(cache_index_bytes(x), SIZE);
}

static void test_an_import_displaces_only_unread_chunks(void **)
{
	assert_true(push(0, 0));
	assert_false(push(0, 0));
	for (unsigned i = 0; i < CHUNKS - 2; i++)
		assert_int_equal(pull(i, 0), i == 0);
	for (unsigned i = 100; i < 200; i++)
		assert_true(push(i, CACHE_IDLE_MS - 1));
	assert_false(pull(CHUNKS - 2, CACHE_IDLE_MS - 1));
	assert_int_equal(state_of(198, CACHE_IDLE_MS - 1), CACHE_ABSENT);
	assert_true(pull(199, CACHE_IDLE_MS - 1));
	assert_false(
		cache_index_offer(x, &(struct cache_entry){.chunk.len = 1}, CACHE_IDLE_MS - 1));
	for (unsigned i = 0; i < CHUNKS - 1; i++)
		assert_int_equal(state_of(i, CACHE_IDLE_MS - 1), CACHE_READY);
}

static void test_pushes_displace_idle_chunks_but_not_protected_ones(void **)
{
	for (unsigned i = 0; i < CHUNKS + CHUNKS / 2; i++)
		pull(i % CHUNKS, 0);
	for (unsigned i = 100; i < 200; i++)
		assert_true(push(i, CACHE_IDLE_MS));
	for (unsigned i = 0; i < CHUNKS / 2; i++) {
		assert_int_equal(state_of(i, CACHE_IDLE_MS), CACHE_READY);
		assert_int_equal(state_of(199 - i, CACHE_IDLE_MS), CACHE_READY);
	}
}

static void test_a_pushed_layer_keeps_its_beginning(void **)
{
	assert_true(push(0, 0));
	for (unsigned i = 0; i < 2 * CHUNKS; i++)
		assert_int_equal(push(ONE_LAYER + i, 0), i < CHUNKS);
	assert_int_equal(state_of(ONE_LAYER, 0), CACHE_READY);
}

static void test_unused_chunks_expire(void **)
{
	pull(1, 10);
	pull(1, 10);
	pull(2, 10);
	pull(3, 10);
	pull(3, 30);
	cache_index_expire(x, 20);
	while (cache_index_evict(x, SIZE) != 0)
		;
	assert_int_equal(state_of(3, 30), CACHE_READY);
	assert_int_equal(cache_index_bytes(x), WIRE_CHUNK_MAX);
}

static void test_claims_end_when_nothing_is_evicted(void **)
{
	unsigned claimed = 0;

	for (unsigned i = 0; i < 5000; i++) {
		struct cache_entry e = entry_of(i);

		claimed += cache_index_find(x, &e, true, 0) == CACHE_CLAIMED;
	}
	assert_in_range(claimed, SIZE / CACHE_ENTRY_MIN, 4999);
}

/* The child holds the lock most of the time, so most rounds kill it in the middle of a change.
 */
static void test_a_killed_worker_leaves_the_index_usable(void **)
{
	if (syscall(SYS_get_robust_list, 0, NULL, NULL) < 0 && errno == ENOSYS) {
		print_message("SKIPPED %s: robust futexes fail with ENOSYS, as in qemu-user\n",
			      __func__);
		skip();
	}
	for (unsigned round = 0; round < 20; round++) {
		pid_t child;

		while (cache_index_evict(x, 0) != 0)
			;
		assert_int_equal(cache_index_bytes(x), 0);
		child = fork();
		assert_true(child >= 0);
		if (child == 0)
			for (unsigned i = 0;; i++)
				pull(i * i % (4 * CHUNKS + 3), i);
		while (cache_index_bytes(x) < SIZE / 2)
			sched_yield();
		assert_int_equal(kill(child, SIGKILL), 0);
		assert_int_equal(waitpid(child, NULL, 0), child);
		assert_false(pull(1000 + round, 0));
		assert_true(pull(1000 + round, 0));
	}
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
	const struct CMUnitTest tests[] = {
		TEST(test_only_the_first_caller_fetches),
		TEST(test_an_abandoned_fetch_is_taken_over),
		TEST(test_a_scan_keeps_the_hot_chunks),
		TEST(test_new_hot_chunks_replace_old_ones),
		TEST(test_an_import_displaces_only_unread_chunks),
		TEST(test_pushes_displace_idle_chunks_but_not_protected_ones),
		TEST(test_a_pushed_layer_keeps_its_beginning),
		TEST(test_unused_chunks_expire),
		TEST(test_claims_end_when_nothing_is_evicted),
		TEST(test_a_killed_worker_leaves_the_index_usable),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
