/*
 * The scrub, one case for each test: what it finds, how it keeps its schedule, where it goes on
 * after a restart. Times are in seconds; every copy is verified once in AGE.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "proto/base/log.h"
#include "storage/chunkstore/record.h"
#include "tests/unit/storage/scenario.h"

#define DAY   (24 * 3600)
#define AGE   (14 * DAY)
#define START 1700000000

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

/* Do all that is due at this time; returns how many copies were found good. */
static uint64_t scrub_at(int64_t now)
{
	uint64_t before = h.report.checked;
	int rc = 1;

	for (int i = 0; i < 200 && rc > 0; i++)
		rc = scenario_scrub(&h, AGE, now);
	assert_int_equal(rc, 0);
	return h.report.checked - before;
}

/* Eight segments with one MIDDLE-sized chunk each. */
static void fill(void)
{
	for (int i = 0; i < 8; i++) {
		scenario_put(w, KEY(12 + i % 3) + i / 4);
		scenario_put(w, KEY(20 + i));
		scenario_begin_segment(w);
	}
}

static void everything_is_read_and_what_is_dead_is_not(void **)
{
	scenario_put(w, MIDDLE);
	scenario_put(w, SMALL);
	scenario_put(w, FIRST);
	scenario_delete(w, SMALL);
	assert_int_equal(scrub_at(START), 2 + 2); /* as new, and as part of the pass */
	assert_int_equal(scrub_at(START + 60), 0);
	assert_int_equal(h.found_bad, 0);
}

static void rot_is_found(void **)
{
	scenario_put(w, MIDDLE);
	scenario_put(w, SMALL);
	assert_int_equal(chunkstore_checkpoint(w->s), 0);
	scenario_flip(w, 1, scenario_record(w, 1, 0) + 150000);
	scrub_at(START);
	assert_int_equal(h.report.bad, 1);
	assert_int_equal(h.found_bad, 1);
	assert_int_equal(scenario_get(w, MIDDLE), ERR_NOT_FOUND);
	assert_int_equal(scenario_stats(w).bad_chunks, 1);
	assert_int_equal(scenario_get(w, SMALL), 0);
	scenario_put(w, MIDDLE);
	assert_int_equal(scenario_get(w, MIDDLE), 0);
}

static void a_page_that_cannot_be_read_is_found(void **)
{
	scenario_put(w, MIDDLE);
	vdisk_bad_page(w->v, 1, scenario_record(w, 1, 0) + 150000);
	scrub_at(START);
	assert_int_equal(h.found_bad, 1);
	assert_false(chunkstore_has(w->s, &w->keys[MIDDLE].key, NULL));
}

static void a_disk_that_does_not_answer_costs_no_copy(void **)
{
	scenario_put(w, FIRST);
	scenario_put(w, LARGE); /* in segment 2 */
	vdisk_fail_reads(w->v, true);
	/* Not even the record can be seen, so the index is asked. */
	assert_int_equal(scenario_scrub(&h, AGE, START), -EIO);
	assert_int_equal(h.found_bad, 0);
	assert_int_equal(scenario_stats(w).chunks, 2);
	/* The next segment is not made to wait for it. */
	vdisk_fail_reads(w->v, false);
	assert_int_equal(scenario_scrub(&h, AGE, START), 1);
	assert_int_equal(h.report.checked, 1);
}

/* Right CRCs, another SHA-256. */
static void wrong_bytes_with_right_crcs_are_found(void **)
{
	struct chunk_key key = {.digest = "of something else", .gen = 3};
	struct iovec part = {(void *)"bytes", 5};
	uint32_t crcs[CHUNK_BLOCKS_MAX];
	struct chunkstore_op op = {.kind = CHUNKSTORE_PUT,
				   .key = key,
				   .parts = &part,
				   .part_count = 1,
				   .len = 5,
				   .crcs = crcs},
			     *order = &op;

	chunkstore_block_crcs(&part, 1, crcs);
	chunkstore_commit(w->s, &order, 1);
	scrub_at(START);
	assert_int_equal(h.found_bad, 1);
	assert_false(chunkstore_has(w->s, &key, NULL));
}

static void a_copy_with_a_damaged_head_is_found(void **)
{
	scenario_put(w, MIDDLE);
	scenario_put(w, SMALL);
	assert_int_equal(chunkstore_checkpoint(w->s), 0);
	scenario_begin_segment(w);
	scenario_flip(w, 1, scenario_record(w, 1, 0) + 20);
	scrub_at(START);
	assert_int_equal(h.found_bad, 1);
	assert_int_equal(scenario_get(w, MIDDLE), ERR_NOT_FOUND);
	assert_int_equal(scenario_get(w, SMALL), 0);
}

static void a_pass_is_spread_over_its_time(void **)
{
	uint64_t half;

	fill();
	scrub_at(START); /* all of them as new ones, and the first of the pass */
	h.report = (struct maintenance_report){};
	half = scrub_at(START + AGE * 3 / 8);
	assert_in_range(half, 4, 12);
	assert_in_range(half + scrub_at(START + AGE * 3 / 4), 14, 16);
	assert_int_equal(h.report.passes, 1);
	/* The next one has begun; nobody has to wait longer than AGE. */
	h.report = (struct maintenance_report){};
	scrub_at(START + AGE * 3 / 2);
	assert_int_equal(h.report.passes, 1);
	assert_true(h.report.checked >= 14);
}

static void what_is_new_is_read_within_a_day(void **)
{
	fill();
	scrub_at(START);
	scenario_put(w, SMALL);
	assert_int_equal(scrub_at(START + 60), 0);
	h.report = (struct maintenance_report){};
	assert_true(scrub_at(START + DAY / 2) >= 1);
	scenario_put(w, SMALL + 1);
	assert_int_equal(chunkstore_checkpoint(w->s), 0);
	scenario_flip(w, 9, scenario_record(w, 9, 1) + 1000);
	scrub_at(START + DAY + 60);
	assert_int_equal(h.found_bad, 1);
}

static void it_goes_on_after_a_restart(void **)
{
	uint64_t before;

	fill();
	scrub_at(START);
	scrub_at(START + AGE / 4);
	scenario_crash(w, false);
	h.report = (struct maintenance_report){};
	before = scrub_at(START + AGE / 4 + 1);
	assert_true(before <= 2); /* not all as new once more */
	scrub_at(START + AGE * 3 / 4 - 1);
	assert_in_range(h.report.checked, 8, 14);
}

static void a_lost_or_foreign_place_is_harmless(void **)
{
	static const char *const texts[] = {"",
					    "nonsense",
					    "scrub 1 1 1",
					    "scrub 2 1 1 1 1 1\n",
					    "scrub 1 9000000000000 77 99 4097 -5\n",
					    "scrub 1 -1 0 1 18446744073709551615 9\n"};

	scenario_put(w, MIDDLE);
	scenario_put(w, SMALL);
	for (size_t i = 0; i < countof(texts); i++) {
		struct disk *disk;

		assert_int_equal(chunkstore_close(w->s), 0);
		disk = vdisk_attach(w->v);
		assert_int_equal(disk->ops->save(disk, "scrub", texts[i], strlen(texts[i])), 0);
		disk->ops->free(disk);
		scenario_start(w);
		scrub_at(START);
		scrub_at(START + AGE);
		scrub_at(START + 2 * AGE);
		assert_int_equal(h.found_bad, 0);
		assert_true(h.report.checked >= 2);
		h.report = (struct maintenance_report){};
	}
}

static bool stop_early(struct scenario_hooks *hand, uint64_t)
{
	return hand->bytes < 1000000;
}

static void the_rate_hears_of_every_byte_and_may_stop_it(void **)
{
	for (int n = KEY(12); n < KEY(18); n++)
		scenario_put(w, n);
	h.throttle = stop_early;
	assert_int_equal(scenario_scrub(&h, AGE, START), 1);
	assert_int_equal(scenario_scrub(&h, AGE, START), -ECANCELED);
	h.throttle = NULL;
	scrub_at(START);
	assert_true(h.bytes > (4u << 20));
	assert_int_equal(h.found_bad, 0);
}

#define on_world(test) cmocka_unit_test_setup_teardown(test, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		on_world(everything_is_read_and_what_is_dead_is_not),
		on_world(rot_is_found),
		on_world(a_page_that_cannot_be_read_is_found),
		on_world(a_disk_that_does_not_answer_costs_no_copy),
		on_world(wrong_bytes_with_right_crcs_are_found),
		on_world(a_copy_with_a_damaged_head_is_found),
		on_world(a_pass_is_spread_over_its_time),
		on_world(what_is_new_is_read_within_a_day),
		on_world(it_goes_on_after_a_restart),
		on_world(a_lost_or_foreign_place_is_harmless),
		on_world(the_rate_hears_of_every_byte_and_may_stop_it),
	};

	log_open("test", LOG_ERROR + 1);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
