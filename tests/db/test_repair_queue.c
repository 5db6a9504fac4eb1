/* The list of under-replicated partitions that keepers send to storage daemons. */
#include "metadb/cluster/cluster_rows.h"
#include "metadb/cluster/partitions.h"
#include "tests/db/harness.h"

static struct node_announcement notice(uint64_t incarnation)
{
	return (struct node_announcement){.uuid = "00000000-0000-4000-8000-000000000005",
					  .name = "storage-5",
					  .zone = "a",
					  .control = "127.0.0.1:7005",
					  .bulk = "127.0.0.1:8005",
					  .incarnation = incarnation};
}

/* Of the only daemon. */
static struct node_debt await_repair_entry(struct arena *a, struct node_debts *last)
{
	struct node_debts now;

	assert_int_equal(await_node_debts(h_db, a, last, &now), 0);
	assert_int_equal(now.count, 1);
	*last = now;
	return now.node[0];
}

/* A new cluster has no map, so nothing is under-replicated. */
H_TEST(nothing_is_under_replicated_without_a_map)
{
	struct node_announcement n = notice(1);
	struct arena *a = arena_new();
	struct node_debts last = {};
	struct node_debt debt;
	uint16_t id;
	bool changed;

	assert_int_equal(await_node_register(h_db, &n, &id, &changed), 0);
	assert_false(await_repair_entry(a, &last).known);
	debt = await_repair_entry(a, &last);
	assert_true(debt.known);
	assert_int_equal(debt.parts, 0);
	arena_free(a);
}

/* A daemon must not count as complete before its old repairs were checked again. */
H_TEST(missing_replicas_are_known_at_the_second_check_after_a_start)
{
	const char *const names[] = {"storage-5"};
	struct node_announcement n = notice(2);
	struct arena *a = arena_new();
	struct node_debts last = {};
	struct node_life life = {.incarnation = n.incarnation};
	struct node_debt debt;
	bool changed;

	assert_int_equal(await_first_epoch(h_db, names, 1, 0), 1);
	/* The registry is empty, so the first start needs no comparison. */
	assert_int_equal(await_h_int("SELECT compared_incarnation FROM node"), 1);
	assert_int_equal(await_node_register(h_db, &n, &life.id, &changed), 0);
	assert_int_equal(await_partition_due(h_db, 9, life.id), 0);
	assert_false(await_repair_entry(a, &last).known);
	assert_false(await_repair_entry(a, &last).known); /* it has not reported its contents */
	assert_int_equal(await_node_started(h_db, &life, 1, NULL, 0, NULL, 0), 1);
	assert_false(await_repair_entry(a, &last).known);
	/* A write that is behind for a moment does not count. */
	assert_int_equal(await_partition_due(h_db, 10, life.id), 0);
	debt = await_repair_entry(a, &last);
	assert_true(debt.known);
	assert_int_equal(debt.parts, 1);
	assert_int_equal(await_repair_entry(a, &last).parts, 2);
	await_h_sql("DELETE FROM partition_owes");
	assert_int_equal(await_repair_entry(a, &last).parts, 0);
	arena_free(a);
}

/* One transaction, so that now() does not advance. */
H_TEST(rebuild_progress_adds_up_keepers_and_detects_stalls)
{
	await_h_sql(
		"DO $$ DECLARE n text := (SELECT min(id) FROM node); BEGIN "
		"INSERT INTO keeper (incarnation, place) VALUES (1, 'a'); "
		"PERFORM rebuild_record(jsonb_build_object('0', 600, n, 400), 7, 0, 0); "
		"ASSERT rebuild_status('1h') ->> 'remaining_bytes' = '7000'; "
		"ASSERT rebuild_status('1h') ->> 'remaining_seconds' IS NULL; "
		/* Two keepers have copied 50 chunks each. The second cannot reach the node. */
		"UPDATE rebuild_progress SET measured_at = now() - interval '1 minute'; "
		"PERFORM rebuild_record(jsonb_build_object(n, 300), 7, 50, 500); "
		"PERFORM rebuild_record('{}', 7, 50, 500); "
		"ASSERT rebuild_status('1h') ->> 'summary' ~ "
		"'10% done, about 9000 bytes.*about 9 min'; "
		/* Neither downtime nor a pause changes the rate. */
		"UPDATE rebuild_progress SET measured_at = now() - interval '90 seconds'; "
		"ASSERT rebuild_record('{}', 7, 0, 0, true) ->> 'summary' ~ 'about 9 min'; "
		"UPDATE cluster SET moves_paused_until = 'infinity'; "
		"UPDATE rebuild_progress SET measured_at = now() - interval '90 seconds'; "
		"PERFORM rebuild_record('{}', 7, 0, 0); "
		"UPDATE cluster SET moves_paused_until = NULL; "
		"ASSERT rebuild_status('1h') ->> 'summary' ~ 'about 9 min'; "
		"UPDATE rebuild_progress SET copied_at = now() - interval '1 year'; "
		"ASSERT rebuild_status('1h') ->> 'state' = 'stalled'; "
		"ASSERT rebuild_status('1h') ->> 'remaining_seconds' IS NULL; "
		"UPDATE cluster SET moves_paused_until = 'infinity'; "
		"ASSERT rebuild_status('1h') ->> 'state' = 'paused'; "
		"INSERT INTO partition_move VALUES (1, 1, 2, 1); "
		"ASSERT rebuild_record('{\"0\": 0}', 7, 0, 0) ->> 'state' = 'paused'; "
		"DELETE FROM keeper; "
		"ASSERT rebuild_status('1h') ->> 'state' = 'unknown'; "
		"ASSERT rebuild_record(jsonb_build_object('0', 0, n, 0), 7, 9, 90) IS NULL; "
		"END $$");
}

static int64_t await_replicas_missing(void)
{
	return await_h_int("SELECT coalesce(max(split_part(detail, ' ', 1)::bigint), 0) "
			   "FROM problems_of_storage('1h') WHERE code = 'replicas_missing'");
}

H_TEST(comparison_after_a_move_is_a_problem_only_if_it_keeps_failing)
{
	await_h_sql("INSERT INTO partition_owes (part, node, since, tries) "
		    "VALUES (1, 0, 'epoch', 0), (2, 0, 'epoch', 1), (3, 0, 'epoch', 4)");
	assert_int_equal(await_replicas_missing(), 1);
	await_h_sql("DELETE FROM partition_owes");
}

H_TEST(replicas_of_an_out_or_replaced_disk_are_missing_at_once)
{
	struct node_announcement n = notice(3);
	struct cluster_figures figures = {};

	await_h_sql("UPDATE node SET state = 3, seen_at = 'epoch'");
	assert_int_equal(await_replicas_missing(), PARTITIONS);
	/* Upgrades wait for this figure, and moves wait for upgrades. */
	await_h_sql("DELETE FROM partition_owes");
	assert_int_equal(await_cluster_figures(h_db, &figures), 0);
	assert_int_equal(figures.partitions_under_replicated, 0);

	await_h_sql("SELECT rebuild_record('{\"0\": 100}', 1, 0, 0)");
	n.uuid[0] = '1';
	assert_true(await_node_replace(h_db, &n, 0, 0) > 0);
	assert_int_equal(await_h_int("SELECT count(*) FROM partitions_degraded()"), 0);
	assert_int_equal(await_replicas_missing(), PARTITIONS);
	/* The moves are canceled, and the new disk has not responded yet. */
	await_h_sql("SELECT rebuild_record('{\"0\": 0}', 1, 0, 0)");
	assert_int_equal(await_h_int("SELECT remaining_bytes FROM rebuild_progress"), 100);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(nothing_is_under_replicated_without_a_map),
		cmocka_unit_test(missing_replicas_are_known_at_the_second_check_after_a_start),
		cmocka_unit_test(rebuild_progress_adds_up_keepers_and_detects_stalls),
		cmocka_unit_test(comparison_after_a_move_is_a_problem_only_if_it_keeps_failing),
		cmocka_unit_test(replicas_of_an_out_or_replaced_disk_are_missing_at_once),
	};

	return cmocka_run_group_tests(tests, h_setup, h_teardown);
}
