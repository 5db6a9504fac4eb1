/*
 * `packhouse-metadb nodes` in a cluster with one dead disk and one replaced disk that may be
 * intact.
 */
#include <stdio.h>
#include <string.h>

#include "metadb/cli/commands.h"
#include "metadb/cluster/cluster_rows.h"
#include "metadb/cluster/node_change.h"
#include "metadb/cluster/partitions.h"
#include "metadb/core/pg_tx.h"
#include "proto/settings/settings.h"
#include "tests/db/harness.h"

/* storage-4 is dead, storage-2.6 the old disk of storage-2; a layer is lost. */
static void await_world(void *)
{
	static const char *const names[] = {"storage-1", "storage-2", "storage-3"};

	for (int i = 1; i <= 5; i++) {
		struct node_announcement n = {.incarnation = 1, .total = 1000000};
		uint16_t id;
		bool changed;

		snprintf(n.uuid, sizeof(n.uuid), "00000000-0000-4000-8000-%012d", i);
		snprintf(n.name, sizeof(n.name), i == 5 ? "storage-2.6" : "storage-%d", i);
		snprintf(n.control, sizeof(n.control), "127.0.0.1:%d", 7000 + i);
		snprintf(n.bulk, sizeof(n.bulk), "127.0.0.1:%d", 8000 + i);
		assert_int_equal(await_node_register(h_db, &n, &id, &changed), 0);
	}
	assert_int_equal(await_first_epoch(h_db, names, 3, 2), 1);
	await_h_sql("UPDATE node SET state = 1, counted_bytes = total_bytes, "
		    "seen_at = now() + interval '1 hour'"); /* heard, however long this takes */
	await_h_sql("UPDATE node SET state = 3, leaves = name = 'storage-2.6', "
		    "seen_at = now() - interval '1 hour' "
		    "WHERE name IN ('storage-4', 'storage-2.6')");
	await_h_sql("DELETE FROM partition_owes");
	await_h_blob(await_h_user("alice"), "lost", "lost");
	await_h_sql("UPDATE blob SET lost_at = now()");
}

static int64_t answer;

static void await_count(void *sql)
{
	answer = await_h_int(sql);
}

/* How many disks are like that. */
static int64_t count(const char *where)
{
	char sql[200];

	snprintf(sql, sizeof(sql), "SELECT count(*) FROM node WHERE %s", where);
	h_run(await_count, sql);
	return answer;
}

/* Runs `nodes ACTION WORD…`, and returns its exit status. */
#define NODES(action, ...) run_nodes(action, (const char *[]){__VA_ARGS__, NULL})

static int run_nodes(const char *action, const char **words)
{
	struct command command = {.run = await_nodes_command, .flags = IN_TASK};
	struct invocation in = {&command, "nodes", action, .arena = arena_new()};
	const struct syntax *syntax = syntax_read(in.arena, "NAME… [--dry-run] [--wait]");
	int status;

	in.args = syntax_parse(in.arena, syntax, (char *const *)words);
	status = command_run(&in);
	arena_free(in.arena);
	return status;
}

static int setup(void **state)
{
	char name[] = "nodes";
	char url[1000];
	char *argv[] = {name, url, NULL};

	if (h_setup(state) < 0)
		return -1;
	snprintf(url, sizeof(url), "--database.url=%s", h_url);
	settings_load(2, argv, BY_KEEPER, "", NULL);
	h_reset_timeouts();
	h_run(await_world, NULL);
	return 0;
}

/* Or the alert for one that is away would last as long as a layer is lost. */
H_TEST(replaced_disk_is_not_reported_as_unreachable)
{
	struct cluster_figures figures = {};

	assert_int_equal(await_cluster_figures(h_db, &figures), 0);
	assert_int_equal(figures.nodes, 4);
	assert_int_equal(figures.nodes_alive, 3);
}

/* Other keepers take over its claims. */
H_TEST(missing_keeper_is_detected)
{
	struct cluster_figures figures = {};
	int64_t both;

	assert_int_equal(await_keeper_heartbeat(h_db, 1, "here", 3600000), 0);
	assert_int_equal(await_keeper_heartbeat(h_db, 2, "there", 3600000), 0);
	assert_int_equal(await_cluster_figures(h_db, &figures), 0);
	both = figures.keepers;
	assert_int_equal(await_keeper_heartbeat(h_db, 2, "there", 3600000), 0);
	assert_int_equal(await_cluster_figures(h_db, &figures), 0);
	assert_int_equal(figures.keepers, both);
	await_h_sql("UPDATE keeper SET beat_at = now() - interval '2 hours'");
	assert_int_equal(await_keeper_heartbeat(h_db, 2, "there", 3600000), 0);
	assert_int_equal(await_cluster_figures(h_db, &figures), 0);
	assert_int_not_equal(figures.keepers, both);
	await_h_sql("DELETE FROM keeper");
}

static void other_commands_neither_wait_for_a_dead_disk_nor_complain_of_it(void **)
{
	assert_int_equal(NODES("keep", "storage-1", "--wait"), 0);
	assert_int_equal(NODES("remove", "storage-2.6", "--wait"), 1);
	assert_int_equal(count("retired_at IS NOT NULL"), 0);
}

static void accepted_data_loss_applies_to_one_disk_only(void **)
{
	assert_int_equal(NODES("remove", "storage-4", "lose=1", "--wait"), 0);
	assert_int_equal(count("retired_at IS NOT NULL AND name = 'storage-4'"), 1);
	assert_int_equal(count("retired_at IS NOT NULL"), 1);
}

/* With two replicas, any one of three disks can leave, but two cannot. */
static void disks_named_together_get_one_plan(void **)
{
	assert_int_equal(NODES("drain", "storage-1", "--dry-run"), 0);
	assert_int_equal(NODES("drain", "storage-2", "--dry-run"), 0);
	assert_int_equal(NODES("drain", "storage-1", "storage-2", "--dry-run"), 1);
	assert_int_equal(NODES("drain", "storage-1", "storage-2"), 1);
	assert_int_equal(count("state = 2"), 0);
}

static void await_disks_change(void *)
{
	await_h_sql("UPDATE node SET seen_at = now() + interval '1 hour' "
		    "* CASE name WHEN 'storage-2' THEN -1 ELSE 1 END");
}

/* An empty one had taken its place, because the right volume was not mounted. */
static void replaced_disk_can_return_to_service(void **)
{
	h_run(await_disks_change, NULL);
	assert_int_equal(NODES("keep", "storage-2.6"), 0);
	assert_int_equal(NODES("out", "storage-2"), 0);
	assert_int_equal(count("state = 1 AND NOT leaves AND name = 'storage-2.6'"), 1);
	assert_int_equal(count("state = 3 AND name = 'storage-2'"), 1);
}

/* Admitting the disk has the effect that the dry run reported. */
H_TEST(plan_includes_the_size_of_a_waiting_disk)
{
	struct node_change admit = {NODE_ACTIVE, false, true, NULL};
	struct arena *a = arena_new();
	const struct layout_node *which;
	struct layout_node *node;
	struct plan tried, then;
	struct layout l;
	const char *why;

	await_h_sql("UPDATE node SET retired_at = NULL, state = 0, leaves = false, "
		    "counted_bytes = 0, seen_at = now() + interval '1 hour' "
		    "WHERE name = 'storage-4'");
	assert_int_equal(await_layout(h_db, a, &l), 0);
	for (node = l.node; strcmp(node->name, "storage-4") != 0;)
		node++;
	assert_int_equal(layout_try_change(&l, &node, 1, &admit, &tried, &why, &which), 0);
	assert_int_equal(await_nodes_apply(h_db, &node, 1, &admit), 0);
	layout_fini(&l);
	assert_int_equal(await_layout(h_db, a, &l), 0);
	assert_int_equal(layout_plan(&l, &then), 0);
	assert_int_equal(tried.move_count + tried.left, then.move_count + then.left);
	plan_free(&tried);
	plan_free(&then);
	layout_fini(&l);
	arena_free(a);
}

struct look {
	struct arena *arena;
	struct layout layout;
	bool ended;
};

static void look(void *arg)
{
	struct look *l = arg;

	assert_int_equal(await_layout(h_db, l->arena, &l->layout), 0);
	l->ended = true;
}

/* Otherwise nothing seems to move, and places are still where they were. */
H_TEST(a_map_and_its_moves_are_read_together)
{
	struct arena *a = arena_new();
	struct pg_tx *tx = pg_tx_new(h_db, a, PG_WRITE);
	struct look l = {.arena = a};
	int64_t before = await_h_int("SELECT max(epoch) FROM cluster_map");

	assert_int_equal(await_pg_begin(tx), 0);
	pg_tx_add(tx, "LOCK TABLE partition_move");
	assert_int_equal(await_pg_tx(tx), 0);
	assert_non_null(task_spawn(h_loop, "look", NULL, look, &l));
	await_h_lock_wait();
	pg_tx_add(tx,
		  "INSERT INTO cluster_map (epoch, replicas, parts, reason) SELECT epoch + 1, "
		  "replicas, parts, 'test' FROM cluster_map ORDER BY epoch DESC LIMIT 1");
	assert_int_equal(await_pg_tx(tx), 0);
	assert_int_equal(await_pg_commit(tx), 0);
	while (!l.ended)
		assert_int_equal(await_sleep(10), 0);
	assert_int_equal(l.layout.map.epoch, before + 1);
	layout_fini(&l.layout);
	arena_free(a);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(replaced_disk_is_not_reported_as_unreachable),
		cmocka_unit_test(missing_keeper_is_detected),
		cmocka_unit_test(
			other_commands_neither_wait_for_a_dead_disk_nor_complain_of_it),
		cmocka_unit_test(accepted_data_loss_applies_to_one_disk_only),
		cmocka_unit_test(disks_named_together_get_one_plan),
		cmocka_unit_test(replaced_disk_can_return_to_service),
		cmocka_unit_test(plan_includes_the_size_of_a_waiting_disk),
		cmocka_unit_test(a_map_and_its_moves_are_read_together),
	};

	return cmocka_run_group_tests(tests, setup, h_teardown);
}
