/* A failed read destroys nothing: suspect replicas, and segments that recovery cannot read. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "proto/base/log.h"
#include "proto/model/cluster.h"
#include "storage/chunkstore/record.h"
#include "tests/unit/storage/scenario.h"

#define PERCENT 60

static struct world *w;
static struct scenario_hooks h;

static int setup(void **)
{
	w = world_new(42);
	h = (struct scenario_hooks){.w = w};
	scenario_start(w);
	return 0;
}

static int teardown(void **)
{
	world_free(w);
	return 0;
}

/* FIRST becomes suspect, and is the only replica in segment 1 that is not deleted. */
static void fail_a_read(void)
{
	scenario_make_victim(w);
	vdisk_bad_page(w->v, 1, scenario_record(w, 1, 0));
	assert_int_equal(scenario_get(w, FIRST), -EIO);
	assert_int_equal(scenario_get(w, FIRST), ERR_NOT_FOUND);
}

static void compact(void)
{
	assert_int_equal(scenario_compact(&h, PERCENT), 0);
}

static void suspect_survives_compaction_and_restart_and_is_reinstated(void **)
{
	fail_a_read();
	compact();
	scenario_begin_segment(w);
	compact();
	assert_int_equal(scenario_recheck(&h, 0), 0);
	assert_int_equal(scenario_stats(w).bad_chunks, 1);
	vdisk_heal(w->v, 1);
	assert_int_equal(scenario_recheck(&h, 1), 0);
	assert_int_equal(scenario_get(w, FIRST), 0);
	assert_int_equal(scenario_stats(w).bad_chunks, 0);
	assert_int_equal(scenario_stats(w).reinstated, 1);
	compact();
	assert_false(scenario_segment_exists(w, 1));
	assert_int_equal(scenario_get(w, FIRST), 0);
}

static void corrupt_replica_stays_suspect_until_it_is_deleted(void **)
{
	fail_a_read();
	vdisk_heal(w->v, 1);
	scenario_flip(w, 1, scenario_record(w, 1, 0) + 1000);
	assert_int_equal(scenario_recheck(&h, 0), 0);
	assert_int_equal(scenario_get(w, FIRST), ERR_NOT_FOUND);
	scenario_delete(w, FIRST);
	compact();
	assert_false(scenario_segment_exists(w, 1));
}

static void rechecks_back_off_until_the_disk_recovers(void **)
{
	fail_a_read();
	for (int64_t now = 0; now < 1000; now++)
		assert_int_equal(scenario_recheck(&h, now), 0);
	assert_int_equal(h.bytes, 9 * record_size(world_len(w->keys[FIRST].digest)));
	vdisk_fail_reads(w->v, true);
	assert_int_equal(chunkstore_probe(w->s).read, -EIO);
	vdisk_fail_reads(w->v, false);
	vdisk_heal(w->v, 1);
	assert_int_equal(chunkstore_probe(w->s).read, 0);
	assert_int_equal(scenario_recheck(&h, 1000), 0);
	assert_int_equal(scenario_get(w, FIRST), 0);
}

static void failure_of_the_whole_disk_makes_no_replica_suspect(void **)
{
	scenario_put(w, FIRST);
	vdisk_fail_reads(w->v, true);
	assert_int_equal(scenario_get(w, FIRST), ERR_UNAVAILABLE);
	vdisk_fail_reads(w->v, false);
	assert_int_equal(scenario_get(w, FIRST), 0);
}

static void suspects_are_listed_only_on_request(void **)
{
	uint32_t part = partition_of(w->keys[FIRST].key.digest);
	struct chunkstore_entry entry[4];
	struct partition_sum sum;
	size_t count;

	fail_a_read();
	for (int suspects = 0; suspects <= 1; suspects++) {
		assert_int_equal(
			chunkstore_list(w->s, part, part, suspects, NULL, entry, 4, &count), 0);
		assert_int_equal(count, suspects);
		chunkstore_sums(w->s, part, part, suspects, &sum);
		assert_int_equal(sum.count, suspects);
	}
	assert_true(entry[0].suspect);
}

/* Recovery cannot read the pages in [from, to) of segment 1, whose records are not indexed. */
static void recover_without(uint64_t from, uint64_t to)
{
	struct chunkstore_entry entry[4];
	size_t count;

	scenario_make_victim(w);
	for (uint64_t at = from; at < to; at += LOG_PAGE)
		vdisk_bad_page(w->v, 1, at);
	scenario_crash(w, true);
	for (int start = 0; start < 2; start++) {
		assert_int_equal(scenario_get(w, FIRST), ERR_NOT_FOUND);
		assert_int_equal(scenario_stats(w).unread_segments, 1);
		assert_int_equal(scenario_recheck(&h, 0), 0);
		assert_int_equal(chunkstore_fault(w->s), CHUNKSTORE_NO_FAULT);
		compact();
		if (start == 0)
			scenario_begin_segment(w);
	}
	assert_int_equal(chunkstore_list(w->s, 0, 0, true, NULL, entry, 4, &count), 0);
	assert_int_equal(count, 0);
	vdisk_heal(w->v, 1);
	assert_int_equal(scenario_recheck(&h, 1), 0);
	assert_int_equal(chunkstore_fault(w->s), CHUNKSTORE_SEGMENT_RETURNED);
	scenario_begin_segment(w);
	assert_int_equal(scenario_get(w, FIRST), 0);
	assert_int_equal(scenario_stats(w).unread_segments, 0);
}

static void record_that_recovery_could_not_read_returns(void **)
{
	recover_without(SEGMENT_START, SEGMENT_START + LOG_PAGE);
}

static void segment_whose_superblocks_recovery_could_not_read_returns(void **)
{
	recover_without(0, SEGMENT_START);
}

/* A segment reads as zeros during some starts. Its bytes then return, if it still exists. */
static void start_with_zeros(uint64_t id, int starts)
{
	size_t size = vdisk_size(w->v, id);
	unsigned char *zeros = xcalloc(1, size), *bytes = xmalloc(size);

	vdisk_power_cut(w->v, CUT_ALL);
	world_kill(w);
	memcpy(bytes, vdisk_bytes(w->v, id), size);
	vdisk_overwrite(w->v, id, 0, zeros, size);
	for (int i = 0; i < starts; i++)
		scenario_crash(w, false);
	if (scenario_segment_exists(w, id))
		vdisk_overwrite(w->v, id, 0, bytes, size);
	free(zeros);
	free(bytes);
}

static void older_segment_that_reads_as_zeros_returns(void **)
{
	scenario_put(w, FIRST);
	scenario_put(w, LARGE);
	start_with_zeros(1, 3);
	assert_int_equal(scenario_recheck(&h, 0), 0);
	assert_int_equal(chunkstore_fault(w->s), CHUNKSTORE_SEGMENT_RETURNED);
	scenario_crash(w, false);
	assert_int_equal(scenario_get(w, FIRST), 0);
}

static void indexed_newest_segment_that_reads_as_zeros_returns(void **)
{
	scenario_put(w, FIRST);
	assert_int_equal(chunkstore_checkpoint(w->s), 0);
	start_with_zeros(1, 3);
	scenario_crash(w, false);
	assert_int_equal(scenario_get(w, FIRST), 0);
}

static void unindexed_newest_segment_is_removed_only_after_two_readings(void **)
{
	scenario_put(w, FIRST);
	start_with_zeros(1, 1);
	scenario_crash(w, false);
	assert_int_equal(scenario_get(w, FIRST), 0);

	scenario_put(w, FIRST + 1);
	start_with_zeros(2, 2);
	assert_false(scenario_segment_exists(w, 2));
	assert_int_equal(scenario_stats(w).unread_segments, 0);
}

static void unreadable_disk_gets_no_new_identity(void **)
{
	struct chunkstore_options options = {.name = "virtual", .segment_size = WORLD_SEGMENT};
	struct disk *disk;

	scenario_put(w, FIRST);
	world_kill(w);
	disk = vdisk_attach(w->v);
	assert_int_equal(disk->ops->save(disk, "identity", "damaged", 7), 0);
	vdisk_fail_reads(w->v, true);
	assert_int_equal(chunkstore_open(disk, tindex_attach(w->index), &options, &w->s), -EIO);
	vdisk_fail_reads(w->v, false);
	scenario_start(w);
	assert_int_equal(scenario_get(w, FIRST), 0);
}

#define on_world(test) cmocka_unit_test_setup_teardown(test, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		on_world(suspect_survives_compaction_and_restart_and_is_reinstated),
		on_world(corrupt_replica_stays_suspect_until_it_is_deleted),
		on_world(rechecks_back_off_until_the_disk_recovers),
		on_world(failure_of_the_whole_disk_makes_no_replica_suspect),
		on_world(suspects_are_listed_only_on_request),
		on_world(record_that_recovery_could_not_read_returns),
		on_world(segment_whose_superblocks_recovery_could_not_read_returns),
		on_world(older_segment_that_reads_as_zeros_returns),
		on_world(indexed_newest_segment_that_reads_as_zeros_returns),
		on_world(unindexed_newest_segment_is_removed_only_after_two_readings),
		on_world(unreadable_disk_gets_no_new_identity),
	};

	log_open("test", LOG_ERROR + 1);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
