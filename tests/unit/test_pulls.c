/* The copy queue. The simulated daemons respond when the test lets them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "metadb/keeper/repair/pulls.h"
#include "proto/async/task.h"
#include "proto/settings/settings.h"
#include "storage/client/admin.h"

#define DISKS 200

static struct {
	struct loop *loop;
	struct arena *arena;
	struct throttles paces;
	struct pulls *queue;
	bool responds, truncated;
	int result;
	uint16_t down, full;
	unsigned transfers[DISKS + 1]; /* in progress, as the source or the target */
	size_t copied[PARTITIONS];     /* by partition, which the tests store in `gen` */
} w;

bool store_node_up(const struct store_client *, uint16_t node)
{
	return node != w.down;
}

int await_store_pulls(struct store_client *, uint16_t node, uint16_t source,
		      const struct wire_pair *chunk, unsigned count, int64_t,
		      int rc[STORE_PULLS_MAX])
{
	w.copied[chunk->gen] += count;
	w.transfers[node]++, w.transfers[source]++;
	while (!w.responds)
		if (await_turn() < 0)
			return -ECANCELED;
	w.transfers[node]--, w.transfers[source]--;
	for (unsigned i = 0; i < count; i++)
		rc[i] = node == w.full ? ERR_FULL : w.result;
	return 0;
}

static int set_up(void **)
{
	memset(&w, 0, sizeof(w));
	w.loop = loop_new();
	w.arena = arena_new();
	w.queue = pulls_new(w.loop, NULL, &w.paces);
	return 0;
}

static int tear_down(void **)
{
	pulls_stop(w.queue);
	while (task_count() > 0)
		loop_turn(w.loop, 1);
	pulls_free(w.queue);
	throttles_free(&w.paces);
	arena_free(w.arena);
	loop_free(w.loop);
	task_shutdown();
	return 0;
}

static void submit(uint16_t part, size_t count, struct pull model)
{
	struct pull *pull = xcalloc(count, sizeof(*pull));

	model.pair.gen = part;
	for (size_t i = 0; i < count; i++)
		pull[i] = model;
	pulls_submit(w.queue, part, pull, count, false, DISKS);
	pulls_hold(w.queue, &(struct partition_claim){part, .verdict = PARTITION_REPAIRED});
	free(pull);
}

static struct pulls_claims run(void)
{
	for (int i = 0; i < 20; i++) {
		pulls_confirm_claims(w.queue);
		loop_turn(w.loop, 0);
	}
	return pulls_collect(w.queue, w.arena);
}

/* Makes the disk owe an hour of its rate. */
static void exhaust(uint16_t node)
{
	throttle_of(&w.paces, node)->next_start_ms = (double)clock_now_ms() + 3600000;
}

static void all_disks_copy_at_once(void **)
{
	for (uint16_t i = 1; i <= DISKS / 2; i++)
		submit(i, 100, (struct pull){.node = i, .source = i + DISKS / 2});
	assert_int_equal(run().held_count, DISKS / 2);
	for (int i = 1; i <= DISKS; i++)
		assert_int_equal(w.transfers[i], THROTTLE_TRANSFERS);
}

static void rate_limits_apply_to_sources_and_targets(void **)
{
	exhaust(1);
	submit(0, 1, (struct pull){.node = 1, .source = 2});
	submit(1, 1, (struct pull){.node = 2, .source = 1});
	submit(2, 1, (struct pull){.node = 2, .source = 1, .alternate = 3});
	run();
	assert_int_equal(w.transfers[1], 0);
	assert_int_equal(w.transfers[3], 1);
}

static void keepers_share_the_rate(void **)
{
	int64_t begin_ms = clock_now_ms();
	uint32_t ten_seconds = (uint32_t)settings()->keeper_move_rate * 10;

	w.paces.other_keepers = 2;
	submit(0, 1, (struct pull){.node = 1, .source = 2, .pair.len = ten_seconds});
	run();
	for (uint16_t node = 1; node <= 2; node++) {
		assert_false(throttle_ready(throttle_of(&w.paces, node), begin_ms + 29000));
		assert_true(
			throttle_ready(throttle_of(&w.paces, node), clock_now_ms() + 30000));
	}
}

static void last_replicas_go_first_and_unthrottled_although_the_queue_is_full(void **)
{
	exhaust(3);
	for (uint16_t part = 1; part <= 10; part++)
		submit(part, 2000, (struct pull){.node = 1, .source = 2, .degraded = part > 5});
	submit(0, 2000, (struct pull){.node = 1, .source = 3, .last = true});
	run();
	assert_true(w.transfers[3] > 0);
	assert_int_equal(w.transfers[2], 0);
	pulls_abort(w.queue, 0, false);
	w.responds = true;
	while (w.copied[6] == 0)
		loop_turn(w.loop, 1);
	assert_int_equal(w.copied[1], 0); /* repairs precede moves */
}

/* One new disk among 200, with partitions as large as at 1 PB. */
static void waiting_partitions_are_not_compared_repeatedly(void **)
{
	enum { PARTS = 20, CHUNKS = 16000 };
	const struct pull model = {.node = 1, .source = 2, .degraded = true};
	size_t comparisons = PARTS;

	for (uint16_t part = 0; part < (uint16_t)PARTS; part++)
		submit(part, CHUNKS, model);
	assert_int_equal(run().held_count, PARTS);
	w.responds = true;
	while (!pulls_idle(w.queue)) {
		struct pulls_claims r = run();

		for (size_t i = 0; i < r.ended_count; i++, comparisons++)
			if (r.ended[i].verdict == PARTITION_GOES_ON)
				submit(r.ended[i].part, CHUNKS - w.copied[r.ended[i].part],
				       model);
	}
	for (int part = 0; part < PARTS; part++)
		assert_int_equal(w.copied[part], CHUNKS);
	assert_in_range(comparisons, 10 * PARTS,
			21 * PARTS); /* fewer would exceed the memory */
}

static void partition_is_compared_again_when_a_source_fails(void **)
{
	struct pulls_claims r;

	exhaust(1);
	submit(0, 1, (struct pull){.node = 1, .source = 2, .alternate = 3});
	assert_int_equal(run().ended_count, 0);
	w.down = 3;
	r = run();
	assert_int_equal(r.ended_count, 1);
	assert_int_equal(r.ended->verdict, PARTITION_GOES_ON);
}

static void claims_end_only_after_their_transfers(void **)
{
	struct pulls_claims r;

	submit(0, 1, (struct pull){.node = 1, .source = 2});
	submit(1, 1, (struct pull){.node = 3, .source = 4});
	run();
	pulls_abort(w.queue, 1, true);
	assert_int_equal(run().held_count, 2);
	w.responds = true;
	w.result = ERR_NOT_FOUND;
	r = run();
	assert_int_equal(r.ended_count, 1);
	assert_int_equal(r.ended->verdict, PARTITION_RETRY_LATER);
	assert_int_equal(r.lost_count, 1);
	assert_int_equal(r.lost[0], 1);
}

/* Partition 0 needs a repair on disk 1, and moves to disk 3. */
static void submit_repair_and_move(size_t repairs, bool last, size_t moves)
{
	struct pull *pull = arena_alloc(w.arena, (repairs + moves) * sizeof(*pull));

	for (size_t i = 0; i < repairs; i++)
		pull[i] = (struct pull){.node = 1, .source = 2, .last = last, .degraded = true};
	for (size_t i = 0; i < moves; i++)
		pull[repairs + i] = (struct pull){.node = 3, .source = 4};
	pulls_submit(w.queue, 0, pull, repairs + moves, w.truncated, DISKS);
	pulls_hold(w.queue, &(struct partition_claim){.verdict = PARTITION_REPAIRED});
	w.responds = true;
	for (int i = 0; i < 200; i++) {
		pulls_confirm_claims(w.queue);
		loop_turn(w.loop, 0);
	}
}

static void assert_goes_on(void)
{
	struct pulls_claims r = run();

	assert_int_equal(r.ended_count, 1);
	assert_int_equal(r.ended->verdict, PARTITION_GOES_ON);
}

static void rest_of_a_repair_does_not_wait_for_a_move(void **)
{
	exhaust(3);
	submit_repair_and_move(2000, false, 1);
	assert_goes_on();
	w.truncated = true; /* by the comparison instead of the queue */
	submit_repair_and_move(1, false, 1);
	assert_goes_on();
}

static void full_member_does_not_delay_a_move(void **)
{
	w.full = 1;
	submit_repair_and_move(1, false, 2000);
	assert_goes_on();
}

static void full_member_does_not_discard_a_move(void **)
{
	w.full = 1;
	exhaust(3);
	w.truncated = true;
	submit_repair_and_move(1, true, 1);
	assert_int_equal(run().held_count, 1);
}

static void short_streams_leave_room_for_last_replicas(void **)
{
	exhaust(1);
	for (uint16_t part = 1; part <= 200; part++)
		submit(part, 20, (struct pull){.node = 1, .source = 2, .degraded = true});
	submit(0, 2000, (struct pull){.node = 1, .source = 3, .last = true});
	run();
	assert_true(w.transfers[3] > 0);
}

static void pause_discards_moves_but_not_repairs_or_last_replicas(void **)
{
	struct pulls_claims r;

	exhaust(1);
	submit(0, 1, (struct pull){.node = 1, .source = 2, .moves = true});
	submit(1, 1, (struct pull){.node = 1, .source = 2, .moves = true, .degraded = true});
	submit(2, 1, (struct pull){.node = 1, .source = 2, .degraded = true});
	submit(3, 1, (struct pull){.node = 1, .source = 2, .moves = true, .last = true});
	w.paces.moves_paused = true;
	r = pulls_collect(w.queue, w.arena);
	assert_int_equal(r.ended_count, 2);
	assert_int_equal(r.held_count, 2);
	assert_int_equal(r.held[0], 2);
}

static void transfer_ends_when_its_source_fails(void **)
{
	submit(0, 1, (struct pull){.node = 1, .source = 2});
	assert_int_equal(run().held_count, 1);
	w.down = 2;
	run();
	assert_goes_on();
	assert_int_equal(throttle_of(&w.paces, 1)->transfers, 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(all_disks_copy_at_once),
		TEST(pause_discards_moves_but_not_repairs_or_last_replicas),
		TEST(rate_limits_apply_to_sources_and_targets),
		TEST(keepers_share_the_rate),
		TEST(last_replicas_go_first_and_unthrottled_although_the_queue_is_full),
		TEST(waiting_partitions_are_not_compared_repeatedly),
		TEST(partition_is_compared_again_when_a_source_fails),
		TEST(transfer_ends_when_its_source_fails),
		TEST(claims_end_only_after_their_transfers),
		TEST(rest_of_a_repair_does_not_wait_for_a_move),
		TEST(full_member_does_not_delay_a_move),
		TEST(full_member_does_not_discard_a_move),
		TEST(short_streams_leave_room_for_last_replicas),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
