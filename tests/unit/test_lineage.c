/* Which server a process may use, after what it has learned. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdcountof.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "metadb/pg/lineage.h"

#define SEEN_MS 100000

static const struct pg_identity successor = {.server = 1,
					     .uuid = "a",
					     .timeline = 2,
					     .adoption = 2,
					     .adopted = true,
					     .seen_ms = SEEN_MS};

static void verdicts_after_a_failover(void **)
{
	static const struct {
		struct pg_identity id;
		enum pg_verdict soon, later;
	} rows[] = {
		/* The predecessor, even after a restart. */
		{{.uuid = "a",
		  .timeline = 1,
		  .adoption = 1,
		  .adopted = true,
		  .started_ms = SEEN_MS + 1},
		 PG_FORMER,
		 PG_FORMER},
		/* A proxy leads back to it. */
		{{.server = 1, .uuid = "a", .timeline = 1, .adoption = 1, .adopted = true},
		 PG_FORMER,
		 PG_FORMER},
		/* Its snapshot has replaced the successor. */
		{{.server = 1,
		  .uuid = "a",
		  .timeline = 1,
		  .adoption = 1,
		  .adopted = true,
		  .started_ms = SEEN_MS + 1},
		 PG_RESTORED,
		 PG_RESTORED},
		/* A dump, restored into the successor or into another server. */
		{{.server = 1, .uuid = "a", .timeline = 2, .adoption = 1},
		 PG_RESTORED,
		 PG_RESTORED},
		{{.uuid = "a", .system = 7, .adoption = 1}, PG_OUTRANKED, PG_RESTORED},
		/* A promoted server that was never adopted, and a point-in-time recovery. */
		{{.uuid = "a", .timeline = 3, .adoption = 1, .examined = true},
		 PG_FORMER,
		 PG_FORMER},
		{{.uuid = "a",
		  .timeline = 3,
		  .adoption = 1,
		  .examined = true,
		  .seen_adoption = 2},
		 PG_OUTRANKED,
		 PG_RESTORED},
		/* The next promotion, a logical replica, and another registry. */
		{{.uuid = "a", .timeline = 3, .adoption = 2}, PG_CURRENT, PG_CURRENT},
		{{.uuid = "a", .system = 7, .timeline = 1, .adoption = 2},
		 PG_CURRENT,
		 PG_CURRENT},
		{{.uuid = "b", .timeline = 1, .adoption = 1, .adopted = true},
		 PG_CURRENT,
		 PG_CURRENT},
	};

	for (size_t i = 0; i < countof(rows); i++) {
		struct pg_lineage l = {.several = true};

		pg_lineage_observe(&l, &successor);
		if (pg_lineage_admit(&l, &rows[i].id, SEEN_MS + 2) != rows[i].soon ||
		    pg_lineage_admit(&l, &rows[i].id, SEEN_MS + 60000) != rows[i].later)
			fail_msg("row %zu", i);
	}
}

static enum pg_verdict verdict_after_reports(bool several, int64_t adoption, int64_t progress)
{
	struct pg_identity id = {
		.uuid = "a", .timeline = 1, .adoption = 1, .adopted = true, .seen_ms = 1};
	struct pg_lineage l = {.several = several};
	enum pg_verdict verdict = pg_lineage_admit(&l, &id, 1);

	for (int64_t i = 1; i <= 8; i++) {
		pg_lineage_hear(&l, "a", adoption, 1 + i * progress, SEEN_MS + i * 2000);
		verdict = pg_lineage_admit(&l, &id, SEEN_MS + i * 2000);
	}
	return verdict;
}

static void single_server_counts_as_restored_unless_a_later_one_advances(void **)
{
	assert_int_equal(verdict_after_reports(true, 2, 0), PG_FORMER);
	assert_int_equal(verdict_after_reports(false, 2, 0), PG_RESTORED);
	assert_int_equal(verdict_after_reports(false, 2, 100), PG_FORMER);
	assert_int_equal(verdict_after_reports(false, 1, 100), PG_CURRENT);
}

static void running_server_that_daemons_confirmed_is_no_restore(void **)
{
	struct pg_lineage l = {};

	pg_lineage_observe(&l, &successor);
	pg_lineage_hear(&l, "a", 2, 1, SEEN_MS);
	pg_lineage_hear(&l, "a", 3, 1, SEEN_MS);
	assert_int_equal(pg_lineage_judge(&l, &successor, SEEN_MS + 60000), PG_FORMER);
}

static void unadopted_server_supersedes_only_if_it_was_a_standby(void **)
{
	for (int received = 0; received < 2; received++) {
		struct pg_lineage l = {.several = true};

		pg_lineage_observe(&l, &(struct pg_identity){.uuid = "a",
							     .timeline = 3,
							     .adoption = 2,
							     .received = received,
							     .seen_ms = SEEN_MS});
		assert_int_equal(pg_lineage_judge(&l, &successor, SEEN_MS + 60000),
				 received ? PG_FORMER : PG_RESTORED);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(verdicts_after_a_failover),
		cmocka_unit_test(running_server_that_daemons_confirmed_is_no_restore),
		cmocka_unit_test(unadopted_server_supersedes_only_if_it_was_a_standby),
		cmocka_unit_test(single_server_counts_as_restored_unless_a_later_one_advances),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
