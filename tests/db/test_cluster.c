/* Nodes, the first epoch, moves and replicas, and the watch over them. */
#include <libpq-fe.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "metadb/cluster/cluster_rows.h"
#include "metadb/cluster/layout.h"
#include "metadb/cluster/mark_out.h"
#include "metadb/cluster/moves.h"
#include "metadb/cluster/partitions.h"
#include "metadb/core/pg_tx.h"
#include "tests/db/harness.h"

static struct node_announcement notice(int i)
{
	struct node_announcement n = {.incarnation = 1, .total = 1000, .used = 10};

	snprintf(n.uuid, sizeof(n.uuid), "00000000-0000-4000-8000-%012d", i);
	snprintf(n.name, sizeof(n.name), "storage-%d", i);
	snprintf(n.zone, sizeof(n.zone), "zone-%d", i);
	snprintf(n.control, sizeof(n.control), "127.0.0.1:%d", 7000 + i);
	snprintf(n.bulk, sizeof(n.bulk), "127.0.0.1:%d", 8000 + i);
	return n;
}

H_TEST(a_node_is_its_disk)
{
	struct node_announcement n = notice(1);
	struct node_announcement thief = notice(1);
	uint16_t id = 0;
	uint16_t same = 0;
	bool changed;

	assert_int_equal(await_node_register(h_db, &n, &id, &changed), 0);
	assert_true(id > 0 && changed);
	assert_int_equal(await_node_register(h_db, &n, &same, &changed), 0);
	assert_int_equal(same, id);
	assert_false(changed);
	n.incarnation = UINT64_MAX; /* any 64 bits */
	snprintf(n.control, sizeof(n.control), "127.0.0.1:7777");
	assert_int_equal(await_node_register(h_db, &n, &same, &changed), 0);
	assert_int_equal(same, id);
	assert_true(changed);
	/* an empty disk under the name of a live one */
	snprintf(thief.uuid, sizeof(thief.uuid), "11111111-0000-4000-8000-000000000001");
	assert_int_equal(await_node_register(h_db, &thief, &same, &changed), ERR_CONFLICT);
	snprintf(thief.uuid, sizeof(thief.uuid), "not a uuid");
	assert_int_equal(await_node_register(h_db, &thief, &same, &changed), ERR_SYNTAX);
	await_h_sql("INSERT INTO node (uuid, name, zone, control, bulk, retired_at) VALUES "
		    "('22222222-0000-4000-8000-000000000001', 'storage-9', '', '', '', now())");
	snprintf(thief.uuid, sizeof(thief.uuid), "22222222-0000-4000-8000-000000000001");
	snprintf(thief.name, sizeof(thief.name), "storage-9");
	assert_int_equal(await_node_register(h_db, &thief, &same, &changed), ERR_DENIED);
	snprintf(thief.uuid, sizeof(thief.uuid), "33333333-0000-4000-8000-000000000001");
	assert_int_equal(await_node_register(h_db, &thief, &same, &changed), 0);
}

struct registration {
	uint16_t id;
	int rc;
};

static void register_one(void *arg)
{
	struct registration *r = arg;
	struct node_announcement n = notice(2);
	bool changed;

	r->rc = await_node_register(h_db, &n, &r->id, &changed);
}

H_TEST(two_keepers_hear_one_new_daemon)
{
	struct registration r[6];

	await_h_all(register_one, r, sizeof(r[0]), 6);
	for (int i = 0; i < 6; i++) {
		assert_int_equal(r[i].rc, 0);
		assert_int_equal(r[i].id, r[0].id);
	}
}

static const char *const names[] = {"storage-1", "storage-2", "storage-3"};

struct epoch {
	int rc;
};

static void epoch_one(void *arg)
{
	struct epoch *e = arg;

	e->rc = await_first_epoch(h_db, names, 3, 0);
}

static int views;

static void on_view(void *, const struct cluster_view *)
{
	views++;
}

static void await_views(int count)
{
	int64_t start = clock_now_ms();

	while (views < count) {
		assert_true(clock_now_ms() - start < H_WAIT_MS);
		assert_int_equal(await_sleep(10), 0);
	}
	assert_int_equal(views, count);
}

/* Who says something else than the row, or is retired, has to register. */
H_TEST(nodes_are_noted_together)
{
	struct node_beat beat[3] = {{.total = 7000, .used = 77}};
	struct node_announcement n[3];
	bool changed;

	for (int i = 0; i < 3; i++) {
		n[i] = notice(20 + i);
		assert_int_equal(await_node_register(h_db, &n[i], &beat[i].id, &changed), 0);
		beat[i].incarnation = n[i].incarnation;
	}
	beat[1].incarnation++;
	await_h_sql("UPDATE node SET retired_at = now() WHERE name = 'storage-22'");
	await_h_sql("UPDATE node SET seen_at = now() - interval '1 day'");
	assert_int_equal(await_nodes_seen(h_db, beat, 3), 0);
	assert_true(beat[0].known && !beat[1].known && !beat[2].known);
	assert_int_equal(await_h_int("SELECT count(*) FROM node "
				     "WHERE seen_at > now() - interval '1 hour'"),
			 1);
	assert_int_equal(await_h_int("SELECT count(*) FROM node WHERE name = 'storage-20' "
				     "AND total_bytes = 7000 AND used_bytes = 77"),
			 1);
	await_h_sql(
		"DELETE FROM node WHERE name IN ('storage-20', 'storage-21', 'storage-22')");
}

H_TEST(keepers_on_other_hosts_decide_whether_a_node_is_blocked)
{
	static const struct {
		const char *keepers; /* unreached, local_nodes, cut_off */
		int blocked;
	} cases[] = {
		{"('{1}', '{}', false), ('{}', '{1}', false)", 1},
		{"('{1}', '{}', false), ('{}', '{}', false)", 0},
		{"('{1}', '{}', false), ('{2}', '{}', true)", 0},
		{"('{1}', '{}', true), ('{}', '{1}', false)", 0},
		{"('{1}', '{}', true)", 0},
		{"('{1}', '{1}', false)", 1},
		{"('{1}', '{1}', false), ('{}', '{1}', false)", 0},
		{"('{1}', '{}', false), (NULL, NULL, false)", 1}, /* has not reported yet */
	};
	char sql[512];

	for (size_t i = 0; i < countof(cases); i++) {
		snprintf(sql, sizeof(sql),
			 "INSERT INTO keeper (incarnation, place, unreached, local_nodes, "
			 "cut_off) SELECT row_number() OVER (), '', u::int[], l::int[], c "
			 "FROM (VALUES %s) k (u, l, c)",
			 cases[i].keepers);
		await_h_sql(sql);
		assert_int_equal(await_h_int("SELECT cardinality(nodes_blocked())"),
				 cases[i].blocked);
		await_h_sql("DELETE FROM keeper");
	}
}

static bool has_address(const struct cluster_view *view, const char *bulk)
{
	for (size_t i = 0; i < view->node_count; i++)
		if (strcmp(view->node[i].bulk, bulk) == 0)
			return true;
	return false;
}

/* storage-2, in the next view after this change. */
static struct cluster_node await_node(struct map_watch *watch, const char *change)
{
	const struct cluster_node *n;
	int next = views + 1; /* the watch may see it before it is poked */

	await_h_sql(change);
	map_watch_poke(watch);
	await_views(next);
	for (n = map_watch_view(watch)->node; strcmp(n->name, "storage-2") != 0;)
		n++;
	return *n;
}

static void await_changes(struct map_watch *watch)
{
	/* A new address is seen, an unchanged one does not call again */
	await_h_sql("UPDATE node SET bulk = '127.0.0.1:9999' WHERE name = 'storage-2'");
	map_watch_poke(watch);
	await_views(2);
	map_watch_poke(watch);
	assert_int_equal(await_sleep(1000), 0);
	assert_int_equal(views, 2);
	assert_int_equal(map_watch_view(watch)->map.epoch, 1);
	assert_true(has_address(map_watch_view(watch), "127.0.0.1:9999"));
	/* A new epoch comes with the nodes that are known */
	await_h_sql("INSERT INTO cluster_map (epoch, replicas, parts, reason) "
		    "SELECT 2, replicas, parts, 'test' FROM cluster_map");
	map_watch_poke(watch);
	await_views(3);
	assert_int_equal(map_watch_view(watch)->map.epoch, 2);
	assert_int_equal(map_watch_view(watch)->node_count, 4);
	assert_true(has_address(map_watch_view(watch), "127.0.0.1:9999"));
	/* A keeper of the version before notes a daemon's start without its key */
	assert_true(await_node(watch, "UPDATE node SET key = sha256(''), state = 0 "
				      "WHERE name = 'storage-2'")
			    .key.set);
	assert_true(
		await_node(watch, "UPDATE node SET state = 1 WHERE name = 'storage-2'").counts);
	/* New nodes come with the map that is known; a beat of a daemon is nothing new */
	await_h_sql("UPDATE node SET seen_at = now(), used_bytes = used_bytes + 1");
	await_h_sql("UPDATE node SET state = 0, key = NULL, retired_at = CASE "
		    "WHEN id = (SELECT max(id) FROM node) THEN now() ELSE retired_at END");
	map_watch_poke(watch);
	await_views(6);
	assert_int_equal(map_watch_view(watch)->node_count, 3);
	assert_true(map_is_member(&map_watch_view(watch)->map, 5,
				  map_watch_view(watch)->node[0].id));
}

H_TEST(the_first_epoch_comes_once_all_are_there)
{
	struct map_watch *watch = map_watch_new(h_db, on_view, NULL);
	struct node_announcement n = notice(3);
	const struct cluster_view *v;
	struct cluster_figures figures = {};
	struct epoch e[4];
	uint16_t id;
	bool changed;
	int written = 0;

	assert_int_equal(await_first_epoch(h_db, names, 3, 0), 0);
	assert_int_equal(await_sleep(300), 0);
	assert_null(map_watch_view(watch));
	assert_int_equal(await_node_register(h_db, &n, &id, &changed), 0);
	assert_int_equal(await_first_epoch(h_db, names, 3, 4), ERR_LIMIT);
	await_h_all(epoch_one, e, sizeof(e[0]), 4);
	for (int i = 0; i < 4; i++) {
		assert_true(e[i].rc == 0 || e[i].rc == 1);
		written += e[i].rc;
	}
	assert_int_equal(written, 1);
	assert_int_equal(await_h_int("SELECT count(*) FROM node WHERE state = 1"), 3);
	assert_int_equal(await_first_epoch(h_db, names, 3, 0), 0);
	map_watch_poke(watch);
	await_views(1);
	v = map_watch_view(watch);
	assert_int_equal(v->map.epoch, 1);
	assert_int_equal(v->map.replicas, 3);
	assert_int_equal(v->node_count, 4);
	assert_string_equal(v->node[0].name, "storage-1");
	assert_string_equal(v->node[0].control, "127.0.0.1:7777");
	assert_int_equal(strlen(v->cluster_uuid), 36);
	for (unsigned p = 0; p < PARTITIONS; p += 1000)
		assert_true(map_is_member(&v->map, p, v->node[0].id));
	await_changes(watch);
	map_watch_free(watch);
	assert_int_equal(await_cluster_figures(h_db, &figures), 0);
	assert_int_equal(figures.epoch, 2);
	assert_int_equal(figures.nodes, 3);
	assert_int_equal(figures.partitions_due, 0);
}

/* What a push under load owes for a moment must not keep a daemon from being restarted. */
H_TEST(copies_are_lacking_when_they_still_are_at_the_next_look)
{
	struct cluster_figures figures = {};

	await_h_sql("SELECT nextval('partition_owes_stamp')");
	assert_int_equal(await_cluster_figures(h_db, &figures), 0);
	await_h_sql("INSERT INTO partition_owes (part, node) VALUES (7, 1), (7, 2)");
	await_h_sql("INSERT INTO partition_owes (part, node, urgent) VALUES (8, 0, false)");
	assert_int_equal(await_cluster_figures(h_db, &figures), 0);
	assert_int_equal(figures.partitions_due, 2);
	assert_int_equal(figures.partitions_under_replicated, 0);
	assert_int_equal(await_cluster_figures(h_db, &figures), 0);
	assert_int_equal(figures.partitions_under_replicated, 1);
	await_h_sql("DELETE FROM partition_owes");
	assert_int_equal(await_cluster_figures(h_db, &figures), 0);
	assert_int_equal(figures.partitions_under_replicated, 0);
}

#define SILENT "name = 'storage-2'"

static int64_t await_nodes_alive(void)
{
	struct cluster_figures figures = {};

	assert_int_equal(await_cluster_figures(h_db, &figures), 0);
	return figures.nodes_alive;
}

H_TEST(heartbeat_timeout_decides_when_a_node_is_unreachable)
{
	uint16_t id = (uint16_t)await_h_int("SELECT id FROM node WHERE " SILENT);
	int64_t alive;

	await_h_sql("UPDATE node SET seen_at = now() + interval '1 hour'");
	alive = await_nodes_alive();
	await_h_sql("UPDATE node SET state = 1, seen_at = now() - interval '1 minute' "
		    "WHERE " SILENT);
	assert_int_equal(await_nodes_alive(), alive);
	assert_int_equal(await_nodes_mark_out(h_db, &id, 1, 0), 0);
	h_set("keeper.heartbeat_timeout", "30s");
	assert_int_equal(await_nodes_alive(), alive - 1);
	assert_int_equal(await_nodes_mark_out(h_db, &id, 1, 0), 1);
	h_reset_timeouts();
	await_h_sql("UPDATE node SET state = 1, out_from = 0 WHERE " SILENT);
}

/* Several keepers count no more than one does; who was given up is back after some time. */
H_TEST(a_silent_node_is_given_up)
{
	uint16_t id = (uint16_t)await_h_int("SELECT id FROM node WHERE " SILENT);

	await_h_sql("UPDATE node SET seen_at = now() + interval '1 hour'");
	await_h_sql("UPDATE node SET state = 1, seen_at = now() - interval '1 day', "
		    "compared_incarnation = incarnation WHERE " SILENT);
	await_h_sql("UPDATE downtime_clock SET counted_at = now() - interval '1 day'");
	for (int i = 0; i < 3; i++)
		assert_int_equal(await_nodes_count_downtime(h_db, 100000, 60000), 0);
	assert_in_range(await_h_int("SELECT silent_ms FROM node WHERE " SILENT), 100000,
			199999);
	assert_int_equal(await_h_int("SELECT count(*) FROM node WHERE silent_ms > 0"), 1);
	assert_int_equal(await_nodes_mark_out(h_db, &id, 1, 200000), 0);
	assert_int_equal(await_nodes_mark_out(h_db, &id, 1, 100000), 1);
	assert_int_equal(await_h_int("SELECT state FROM node WHERE " SILENT), 3);

	await_h_sql("INSERT INTO partition_move (part, from_node, to_node, why) "
		    "SELECT 5, id, id + 1, 0 FROM node WHERE " SILENT);
	await_h_sql("UPDATE node SET seen_at = now() + interval '1 hour' WHERE " SILENT);
	await_h_sql("UPDATE downtime_clock SET counted_at = now() - interval '1 day'");
	assert_int_equal(await_nodes_count_downtime(h_db, 50000, 60000), 0);
	assert_int_equal(await_h_int("SELECT state FROM node WHERE " SILENT), 3);
	/* what it holds is compared, also if its daemon has run all the time */
	assert_int_equal(await_h_int("SELECT count(*) FROM node WHERE compared_incarnation = 0 "
				     "AND " SILENT),
			 1);
	await_h_sql("UPDATE downtime_clock SET counted_at = now() - interval '1 day'");
	assert_int_equal(await_nodes_count_downtime(h_db, 50000, 60000), 1);
	assert_int_equal(await_h_int("SELECT state FROM node WHERE " SILENT), 1);
	assert_int_equal(await_h_int("SELECT count(*) FROM partition_move"), 0);
	/* what was copied for the move is too much now */
	assert_int_equal(await_h_int("SELECT part FROM partition_owes WHERE node = 0"), 5);
	await_h_sql("DELETE FROM partition_owes");
}

static struct cluster_map copy_of(const struct layout *l)
{
	struct cluster_map next = l->map;
	size_t bytes = (size_t)PARTITIONS * (next.replicas + MAP_SPARES) * sizeof(uint16_t);

	next.table = xmalloc(bytes);
	memcpy(next.table, l->map.table, bytes);
	return next;
}

static int await_note(int64_t epoch, uint16_t part, uint16_t to, uint64_t life, bool full)
{
	struct move_progress move[] = {{part, to, life, full, false},
				       {(uint16_t)(part + 1), to, life, full, false}};
	int rc = await_moves_record_progress(h_db, epoch, move, 2);

	assert_false(move[1].recorded); /* no such move */
	return rc < 0 ? rc : move[0].recorded;
}

/* A node is admitted, and a place moves there: planned, full, in the next map. */
H_TEST(a_place_moves)
{
	struct arena *a = arena_new();
	struct node_announcement n = notice(7);
	struct plan_move move = {.part = 16000, .why = PLAN_BALANCE};
	struct partition_rows rows;
	struct cluster_map next;
	struct layout l;
	uint16_t id;
	bool changed;

	assert_int_equal(await_node_register(h_db, &n, &id, &changed), 0);
	/* Heard, however long this takes. */
	await_h_sql("UPDATE node SET seen_at = now() + interval '1 hour'");
	assert_int_equal(await_layout(h_db, a, &l), 0);
	assert_int_equal(l.node[l.nodes - 1].state, NODE_WAITING);
	assert_int_equal(
		await_nodes_change(h_db, &id, 1,
				   &(struct node_change){NODE_ACTIVE, false, true, NULL}),
		0);
	move.from = map_row(&l.map, move.part)[0];
	move.to = id;
	assert_int_equal(await_moves_begin(h_db, l.map.epoch - 1, &move, 1), 0);
	assert_int_equal(await_moves_begin(h_db, l.map.epoch, &move, 1), 1);
	/* Another keeper has planned the same, or something else for this partition. */
	assert_int_equal(await_moves_begin(h_db, l.map.epoch, &move, 1), 0);
	move.to = map_row(&l.map, move.part)[l.map.replicas];
	assert_int_equal(await_moves_begin(h_db, l.map.epoch, &move, 1), 0);
	move.to = id;
	assert_int_equal(await_partition_rows(h_db, a, &move.part, 1,
					      &(struct chunk_range){.limit = 100}, 0, true,
					      &rows),
			 0);
	assert_int_equal(rows.moves, 1);
	assert_int_equal(rows.move->part, move.part);
	assert_int_equal(rows.move->from, move.from);
	assert_int_equal(rows.move->to, id);

	/* only when it is full, and by the daemon that has it all */
	next = copy_of(&l);
	next.epoch++;
	next.table[(size_t)move.part * (next.replicas + MAP_SPARES)] = id;
	assert_int_equal(await_note(l.map.epoch, move.part, id, 1, false), 1);
	assert_int_equal(await_moves_switch(h_db, l.map.epoch, 0, &next, &move, 1, 0), 0);
	assert_int_equal(await_note(l.map.epoch, move.part, id, 99, true), 1);
	assert_int_equal(await_moves_switch(h_db, l.map.epoch, 0, &next, &move, 1, 0), 0);
	assert_int_equal(await_moves_cancel_stuck(h_db, NULL, 0), 1);
	assert_int_equal(await_h_int("SELECT count(filled_at) FROM partition_move"), 0);
	assert_int_equal(await_note(l.map.epoch, move.part, id, 1, true), 1);
	await_h_sql("DELETE FROM partition_owes");
	await_h_sql("INSERT INTO partition_owes (part, node) SELECT part, from_node "
		    "FROM partition_move");
	assert_int_equal(await_moves_switch(h_db, l.map.epoch, 0, &next, &move, 1, 0), 1);
	assert_int_equal(await_h_int("SELECT count(*) FROM partition_move"), 0);
	assert_int_equal(await_h_int("SELECT node FROM partition_owes"), 0);
	map_fini(&next);
	layout_fini(&l);
	/* Just now, however long this takes. */
	await_h_sql("UPDATE cluster_map SET created_at = created_at + interval '10 minutes'");
	assert_int_equal(await_layout(h_db, a, &l), 0);
	assert_true(map_is_member(&l.map, move.part, id) && l.recent && l.balancing);

	layout_fini(&l);
	arena_free(a);
}

static void await_look_again(struct arena *a, struct layout *l)
{
	layout_fini(l);
	assert_int_equal(await_layout(h_db, a, l), 0);
}

/* One copy more of a partition: it waits for all others, and is then compared once again. */
H_TEST(replicas_are_raised)
{
	struct arena *a = arena_new();
	struct plan_move move = {.part = 7, .why = PLAN_MISSING};
	struct plan_move both[] = {{.part = 8, .to = 2}, {.part = 8, .from = 1, .to = 2}};
	struct layout l;

	assert_int_equal(await_layout(h_db, a, &l), 0);
	assert_int_equal(l.replicas, l.map.replicas);
	assert_int_equal(await_replicas_set(h_db, NULL, l.map.replicas + 1), 1);
	move.to = l.node[l.nodes - 1].id;
	assert_int_equal(await_moves_begin(h_db, l.map.epoch, &move, 1), 1);
	await_look_again(a, &l);
	assert_int_equal(l.replicas, l.map.replicas + 1);
	assert_true(l.growth == 1 && l.busy == 1 && l.grown == 0);
	assert_int_equal(await_note(l.map.epoch, move.part, move.to, 1, true), 1);
	await_look_again(a, &l);
	assert_true(l.growth == 1 && l.busy == 0 && l.grown == 1);

	await_h_sql("UPDATE partition_move SET filled_at = now() - interval '1 day'");
	await_look_again(a, &l);
	assert_true(l.busy == 0 && l.grown == 0 && !l.last_round);
	assert_int_equal(await_replicas_grown(h_db), 1);
	assert_int_equal(await_h_int("SELECT count(DISTINCT part) FROM partition_owes"),
			 PARTITIONS);
	assert_int_equal(await_note(l.map.epoch, move.part, move.to, 1, true), 1);
	await_look_again(a, &l);
	assert_true(l.grown == 1 && l.last_round);

	/* A copy that must leave its disk goes where there is one already. */
	move.from = map_row(&l.map, move.part)[0];
	move.to = 1;
	assert_int_equal(await_moves_begin(h_db, l.map.epoch, &move, 1), 1);
	await_look_again(a, &l);
	assert_true(l.growth == 0 && !l.last_round && l.filled[0]);
	assert_int_equal(l.move[0].from, move.from);
	assert_int_equal(l.move[0].to, l.node[l.nodes - 1].id);
	/* A plan may have both for one partition. */
	assert_int_equal(await_moves_begin(h_db, l.map.epoch, both, 2), 1);
	await_h_sql("DELETE FROM partition_move");
	/* Not to a disk that fills up meanwhile. */
	assert_int_equal(await_moves_begin(h_db, l.map.epoch, both, 1), 1);
	await_h_sql("UPDATE node SET total_bytes = 1000, used_bytes = 901");
	assert_int_equal(await_moves_cancel_stuck(h_db, NULL, 0), 1);
	assert_int_equal(await_h_int("SELECT count(*) FROM partition_move"), 0);
	await_h_sql("UPDATE node SET total_bytes = 0, used_bytes = 0");
	assert_int_equal(await_replicas_set(h_db, NULL, l.map.replicas), 1);
	layout_fini(&l);
	arena_free(a);
}

/* What was left out stays on the disks for a while. */
H_TEST(replicas_are_lowered)
{
	struct arena *a = arena_new();
	uint16_t part = 7;
	struct partition_rows rows;
	struct cluster_map next;
	struct plan_input in;
	struct layout l;

	assert_int_equal(await_layout(h_db, a, &l), 0);
	layout_input(&l, a, &in);
	in.replicas = l.map.replicas - 1;
	assert_int_equal(plan_table(&in, NULL, 0, l.map.epoch + 1, &next), 0);
	await_h_sql("SELECT 0 FROM deletion_delay_report('other', '1 hour')");
	assert_int_equal(await_moves_switch(h_db, l.map.epoch, 0, &next, NULL, 0, 0), 1);
	assert_int_equal(await_partition_rows(h_db, a, &part, 1,
					      &(struct chunk_range){.limit = 100}, 0, true,
					      &rows),
			 0);
	assert_true(rows.extras_kept);
	await_look_again(a, &l);
	assert_true(l.extras_kept && !l.extras_due);
	assert_int_equal(l.map.replicas, next.replicas);
	/* One of the two spares has a copy of each partition. */
	l.node[0].used = (l.map.replicas + 1) * PARTITIONS * INT64_C(1000);
	layout_input(&l, a, &in);
	assert_int_equal(in.partition_bytes, 1000);

	/* Unless a disk needs the room. */
	await_h_sql("UPDATE node SET total_bytes = 1000, used_bytes = 901 WHERE id = 1");
	await_look_again(a, &l);
	assert_true(l.extras_kept && l.extras_due);
	await_h_sql("UPDATE node SET total_bytes = 0, used_bytes = 0 WHERE id = 1");

	await_h_sql("UPDATE cluster SET extras_kept_until = now()");
	await_h_sql("DELETE FROM partition_owes");
	await_look_again(a, &l);
	assert_true(!l.extras_kept && l.extras_due);
	assert_int_equal(await_extras_release(h_db), 1);
	assert_int_equal(await_h_int("SELECT count(*) FROM partition_owes"), PARTITIONS);
	await_look_again(a, &l);
	assert_false(l.extras_due);
	map_fini(&next);
	layout_fini(&l);
	arena_free(a);
}

H_TEST(what_has_not_left_a_disk_stays_when_the_disk_does)
{
	struct plan_move move = {.part = 16000, .to = 1, .why = PLAN_DRAIN};
	struct node_change keep = {NODE_ACTIVE, false, true, NULL};

	move.from = (uint16_t)await_h_int("SELECT id FROM node WHERE name = 'storage-7'");
	await_h_sql("DELETE FROM partition_owes");
	assert_int_equal(await_moves_begin(h_db,
					   await_h_int("SELECT max(epoch) FROM cluster_map"),
					   &move, 1),
			 1);
	assert_int_equal(await_nodes_change(h_db, &move.from, 1, &keep), 0);
	assert_int_equal(await_h_int("SELECT count(*) FROM partition_move"), 0);
	assert_int_equal(await_h_int("SELECT part FROM partition_owes"), move.part);
}

/* By the newest map, and in the life in which it had nothing left. */
H_TEST(a_node_leaves)
{
	uint16_t id = (uint16_t)await_h_int("SELECT id FROM node WHERE name = 'storage-7'");
	int64_t epoch = await_h_int("SELECT max(epoch) FROM cluster_map");

	assert_int_equal(await_node_leave(h_db, id, 1, epoch, 0), 0); /* nobody said so */
	await_h_sql("UPDATE node SET state = 2, leaves = true WHERE name = 'storage-7'");
	assert_int_equal(await_node_leave(h_db, id, 1, epoch - 1, 0), 0);
	assert_int_equal(await_node_leave(h_db, id, 2, epoch, 0), 0);
	assert_int_equal(await_node_leave(h_db, id, 1, epoch, 0), 1);
}

/* An open upload may hold a node that leaves for a day. */
H_TEST(what_a_leaving_node_has_is_not_compared_all_the_time)
{
	static const char due[] = "SELECT coalesce(max(tries), -1) FROM partition_owes "
				  "WHERE part = 9 AND node = 0";
	uint16_t part = 9;

	await_h_sql("DELETE FROM partition_owes");
	/* Just now, however long this takes. */
	await_h_sql("UPDATE partition_check SET checked_at = now() + interval '10 minutes' "
		    "WHERE part = 9");
	assert_int_equal(await_queue_leftovers(h_db, &part, 1), 0);
	assert_int_equal(await_h_int(due), -1);
	await_h_sql("UPDATE partition_check SET checked_at = now() - interval '1 hour'");
	assert_int_equal(await_queue_leftovers(h_db, &part, 1), 0);
	assert_int_equal(await_h_int(due), 0);
	await_h_sql("UPDATE partition_owes SET tries = 5");
	assert_int_equal(await_queue_leftovers(h_db, &part, 1), 0);
	assert_int_equal(await_h_int(due), 5);
	await_h_sql("DELETE FROM partition_owes");
}

/* Two daemons per host, first without zones and then all in one zone. */
H_TEST(the_first_epoch_separates_reported_hosts)
{
	static const char *const six[] = {"storage-40", "storage-41", "storage-42",
					  "storage-43", "storage-44", "storage-45"};

	for (int zoned = 0; zoned < 2; zoned++) {
		struct arena *a = arena_new();
		struct layout l;
		uint16_t id[6];
		bool changed;

		await_h_sql("DELETE FROM cluster_map");
		for (int i = 0; i < 6; i++) {
			struct node_announcement n = notice(40 + i);

			snprintf(n.zone, sizeof(n.zone), "%s", zoned ? "hall" : six[i]);
			snprintf(n.host, sizeof(n.host), "host-%d", i / 2);
			assert_int_equal(await_node_register(h_db, &n, &id[i], &changed), 0);
		}
		assert_int_equal(await_first_epoch(h_db, six, 6, 0), 1);
		assert_int_equal(await_layout(h_db, a, &l), 0);
		for (unsigned p = 0; p < PARTITIONS; p++)
			for (int i = 0; i < 6; i += 2)
				assert_true(map_is_member(&l.map, p, id[i]) !=
					    map_is_member(&l.map, p, id[i + 1]));
		layout_fini(&l);
		arena_free(a);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_node_is_its_disk),
		cmocka_unit_test(two_keepers_hear_one_new_daemon),
		cmocka_unit_test(nodes_are_noted_together),
		cmocka_unit_test(keepers_on_other_hosts_decide_whether_a_node_is_blocked),
		cmocka_unit_test(the_first_epoch_comes_once_all_are_there),
		cmocka_unit_test(copies_are_lacking_when_they_still_are_at_the_next_look),
		cmocka_unit_test(heartbeat_timeout_decides_when_a_node_is_unreachable),
		cmocka_unit_test(a_silent_node_is_given_up),
		cmocka_unit_test(a_place_moves),
		cmocka_unit_test(replicas_are_raised),
		cmocka_unit_test(replicas_are_lowered),
		cmocka_unit_test(what_has_not_left_a_disk_stays_when_the_disk_does),
		cmocka_unit_test(a_node_leaves),
		cmocka_unit_test(what_a_leaving_node_has_is_not_compared_all_the_time),
		cmocka_unit_test(the_first_epoch_separates_reported_hosts),
	};

	return cmocka_run_group_tests(tests, h_setup, h_teardown);
}
