/*
 * Daemon restarts and disk replacements: which partitions are reconciled, and the resulting
 * map.
 */
#include <stdio.h>
#include <string.h>

#include "metadb/cluster/cluster_rows.h"
#include "metadb/cluster/partitions.h"
#include "tests/db/harness.h"

static int64_t await_due_count(void)
{
	return await_h_int("SELECT count(*) FROM partition_owes");
}

/* In an empty registry nothing is compared. */
H_TEST(set_up_a_blob)
{
	await_h_blob(await_h_user("alice"), "package", "bytes");
}

static struct node_announcement notice(int i)
{
	struct node_announcement n = {.incarnation = 1};

	snprintf(n.uuid, sizeof(n.uuid), "00000000-0000-4000-8000-%012d", i);
	snprintf(n.name, sizeof(n.name), "storage-%d", i);
	snprintf(n.zone, sizeof(n.zone), "zone-%d", i);
	snprintf(n.control, sizeof(n.control), "127.0.0.1:%d", 7000 + i);
	snprintf(n.bulk, sizeof(n.bulk), "127.0.0.1:%d", 8000 + i);
	return n;
}

static int await_started(const struct node_life *n, int64_t epoch)
{
	uint16_t part[] = {4, 2}, alike[] = {7, 9};

	return await_node_started(h_db, n, epoch, part, 2, alike, 2);
}

H_TEST(restart_schedules_one_reconciliation)
{
	const char *const names[] = {"storage-1", "storage-2"};
	struct arena *a = arena_new();
	struct node_life *life;
	struct node_announcement n;
	bool changed;
	uint16_t id;

	for (int i = 1; i <= 2; i++) {
		n = notice(i);
		assert_int_equal(await_node_register(h_db, &n, &id, &changed), 0);
	}
	await_h_sql("UPDATE node SET seen_at = now() + interval '1 hour'"); /* heard */
	assert_int_equal(await_first_epoch(h_db, names, 2, 2), 1);
	assert_int_equal(await_node_lives(h_db, a, &life), 2);
	assert_false(life[0].compared || life[1].compared || life[0].silent);
	assert_int_equal(await_started(&life[0], 7), 0); /* not the newest map */
	assert_int_equal(await_started(&life[0], 1), 1);
	assert_int_equal(await_started(&life[1], 1), 1);
	assert_int_equal(await_due_count(), 2);
	assert_int_equal(await_node_lives(h_db, a, &life), 0);
	n.incarnation = 2;
	assert_int_equal(await_node_register(h_db, &n, &id, &changed), 0);
	assert_int_equal(await_node_lives(h_db, a, &life), 2);
	assert_true(life[0].compared && !life[1].compared);
	assert_int_equal(life[1].id, id);
	assert_int_equal(life[1].incarnation, 2);
	/*
	 * A matching partition with a queue entry: the other member may lack the same chunks.
	 */
	assert_int_equal(await_partition_due(h_db, 9, 500), 0);
	assert_int_equal(await_started(&life[1], 1), 1);
	assert_int_equal(await_due_count(), 4);
	await_h_sql("DELETE FROM partition_owes");
	arena_free(a);
}

/* It was up and failed its orders, so they wait; a new start ends the waiting. */
H_TEST(restart_schedules_pending_repairs_immediately)
{
	struct node_life start = {.incarnation = 3};
	struct arena *a = arena_new();
	struct partition_claim *claim;
	uint16_t node = (uint16_t)await_h_int("SELECT id FROM node WHERE name = 'storage-2'");

	assert_int_equal(await_partition_due(h_db, 9, node), 0);
	await_h_sql("UPDATE partition_owes SET tries = 9, "
		    "not_before = now() + interval '5 minutes'");
	assert_int_equal(await_partitions_claim(h_db, a, &node, 1, 10, 60000, 1, &claim), 0);
	start.id = node;
	assert_int_equal(await_node_started(h_db, &start, 1, NULL, 0, NULL, 0), 1);
	assert_int_equal(await_partitions_claim(h_db, a, &node, 1, 10, 60000, 1, &claim), 1);
	assert_int_equal(claim[0].part, 9);
	assert_int_equal(claim[0].node, node);
	await_h_sql("DELETE FROM partition_owes");
	arena_free(a);
}

H_TEST(empty_disk_replaces_an_unreachable_one)
{
	struct node_announcement fresh = notice(2);
	struct arena *a = arena_new();
	struct partition_claim *claim;
	uint16_t old, id;
	const char *still_connected;
	bool changed;

	old = (uint16_t)await_h_int("SELECT id FROM node WHERE name = 'storage-2'");
	snprintf(fresh.uuid, sizeof(fresh.uuid), "11111111-0000-4000-8000-000000000002");
	assert_int_equal(await_partition_due(h_db, 9, old), 0);
	assert_int_equal(await_node_register(h_db, &fresh, &id, &changed), ERR_CONFLICT);
	still_connected =
		arena_printf(a, "SELECT count(*) FROM pg_stat_activity WHERE pid = %d",
			     (int)await_h_int("SELECT pg_backend_pid()"));
	assert_int_equal(await_node_replace(h_db, &fresh, 1800000, 0), 0); /* it is alive */
	await_h_sql("UPDATE node SET seen_at = now() - interval '1 hour' "
		    "WHERE name = 'storage-2'");
	assert_int_equal(await_node_replace(h_db, &fresh, 60000, 0), 1);
	assert_int_equal(await_node_replace(h_db, &fresh, 60000, 0), 0);
	assert_int_equal(await_node_register(h_db, &fresh, &id, &changed), 0);
	assert_int_equal(await_h_int(still_connected), 1);
	assert_int_not_equal(id, old);
	assert_int_equal(await_h_int("SELECT max(epoch) FROM cluster_map"), 2);
	assert_int_equal(await_h_int("SELECT count(*) FROM partition_owes WHERE urgent"),
			 16384);
	assert_int_equal(await_h_int("SELECT min(node) FROM partition_owes"), id);
	/* a later repair entry from a writer with an old map blocks nothing */
	await_h_sql("DELETE FROM partition_owes");
	assert_int_equal(await_partition_due(h_db, 9, old), 0);
	assert_int_equal(await_partitions_claim(h_db, a, &old, 1, 4, 60000, 1, &claim), 1);
	arena_free(a);
	/* it moves to another name: that is no reason to retire the disk that had it */
	await_h_sql("UPDATE node SET seen_at = now() - interval '1 hour'");
	snprintf(fresh.name, sizeof(fresh.name), "storage-1");
	assert_int_equal(await_node_replace(h_db, &fresh, 60000, 0), 0);
	fresh = notice(2); /* the old disk comes back */
	for (int i = 0; i < 2; i++)
		assert_int_equal(await_node_register(h_db, &fresh, &id, &changed), 0);
	assert_int_equal(id, old);
	assert_int_equal(await_h_int("SELECT state FROM node WHERE name LIKE 'storage-2._'"),
			 3);
}

/* Daemons refuse writes under older epochs than they know. */
H_TEST(map_epoch_advances_past_that_of_the_daemons)
{
	struct node_announcement fresh = notice(1);

	assert_int_equal(await_epoch_pass(h_db, 2), 0); /* the newest one */
	await_h_sql("UPDATE cluster SET behind = true");
	assert_int_equal(await_epoch_pass(h_db, 7), 0);
	await_h_sql("UPDATE cluster SET behind = false");
	assert_int_equal(await_epoch_pass(h_db, 7), 1);
	assert_int_equal(await_epoch_pass(h_db, 7), 0);
	assert_int_equal(await_h_int("SELECT max(epoch) FROM cluster_map"), 8);
	assert_int_equal(await_h_int("SELECT count(DISTINCT parts) FROM cluster_map "
				     "WHERE epoch IN (2, 8)"),
			 1);
	snprintf(fresh.uuid, sizeof(fresh.uuid), "11111111-0000-4000-8000-000000000001");
	assert_int_equal(await_node_replace(h_db, &fresh, 60000, 20), 1);
	assert_int_equal(await_h_int("SELECT max(epoch) FROM cluster_map"), 21);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(set_up_a_blob),
		cmocka_unit_test(restart_schedules_one_reconciliation),
		cmocka_unit_test(restart_schedules_pending_repairs_immediately),
		cmocka_unit_test(empty_disk_replaces_an_unreachable_one),
		cmocka_unit_test(map_epoch_advances_past_that_of_the_daemons),
	};

	return cmocka_run_group_tests(tests, h_setup, h_teardown);
}
