/* Writes node changes and rebalancing moves through schema/functions/moves.sql. */
#include "metadb/cluster/moves.h"

#include "metadb/cluster/cluster_private.h"

static void bind_parts(struct pg_stmt *s, const struct plan_move *move, size_t count)
{
	struct pg_array parts;

	pg_array_init(&parts, s->arena, PG_INT2, count);
	for (size_t i = 0; i < count; i++)
		pg_array_int2(&parts, move[i].part);
	pg_bind_array(s, &parts);
}

int await_nodes_admit(struct metadb *db, const char *const *name, size_t names,
		      const uint16_t *placed, size_t count)
{
	struct arena *a = arena_new();
	struct pg_tx *tx = pg_tx_new(db, a, PG_WRITE);
	struct pg_stmt *s = pg_tx_add(tx, "SELECT true FROM nodes_admit($1, $2)");
	struct pg_array list, ids;

	pg_array_init(&list, a, PG_TEXT, names);
	for (size_t i = 0; i < names; i++)
		pg_array_text(&list, name[i]);
	pg_array_init(&ids, a, PG_INT4, count);
	for (size_t i = 0; i < count; i++)
		pg_array_int4(&ids, placed[i]);
	pg_bind_array(s, &list);
	pg_bind_array(s, &ids);
	return await_bool(tx, a);
}

int await_nodes_change(struct metadb *db, const uint16_t *node, size_t count,
		       const struct node_change *change)
{
	struct arena *a = arena_new();
	struct pg_tx *tx = pg_tx_new(db, a, PG_WRITE);
	struct pg_stmt *s = pg_tx_add(tx, "SELECT nodes_change(" ACTOR_SQL ", $5, $6, $7, $8)");
	struct pg_array ids;
	int rc;

	pg_bind_actor(s, change->who);
	pg_array_init(&ids, a, PG_INT4, count);
	for (size_t i = 0; i < count; i++)
		pg_array_int4(&ids, node[i]);
	pg_bind_array(s, &ids);
	pg_bind_int2(s, change->state);
	pg_bind_bool(s, change->remove_when_empty);
	pg_bind_bool(s, change->measure);
	rc = await_bool(tx, a);
	return rc == 0 ? ERR_NOT_FOUND : rc < 0 ? rc : 0;
}

int await_node_set(struct metadb *db, const struct actor *who, uint16_t node, unsigned weight,
		   const char *host)
{
	struct arena *a = arena_new();
	struct pg_tx *tx = pg_tx_new(db, a, PG_WRITE);
	struct pg_stmt *s =
		pg_tx_add(tx, "SELECT true FROM node_set(" ACTOR_SQL ", $5, $6, $7)");

	pg_bind_actor(s, who);
	pg_bind_int4(s, node);
	pg_bind_int4(s, (int32_t)weight);
	pg_bind_text(s, host);
	return await_bool(tx, a);
}

int await_replicas_set(struct metadb *db, const struct actor *who, unsigned replicas)
{
	struct arena *a = arena_new();
	struct pg_tx *tx = pg_tx_new(db, a, PG_WRITE);
	struct pg_stmt *s = pg_tx_add(tx, "SELECT true FROM replicas_set(" ACTOR_SQL ", $5)");

	pg_bind_actor(s, who);
	pg_bind_int2(s, (int)replicas);
	return await_bool(tx, a);
}

int await_zone_replicas_set(struct metadb *db, const struct actor *who, unsigned copies)
{
	struct arena *a = arena_new();
	struct pg_tx *tx = pg_tx_new(db, a, PG_WRITE);
	struct pg_stmt *s =
		pg_tx_add(tx, "SELECT true FROM zone_copies_set(" ACTOR_SQL ", $5)");

	pg_bind_actor(s, who);
	pg_bind_int2(s, (int)copies);
	return await_bool(tx, a);
}

int await_extras_release(struct metadb *db)
{
	struct arena *a = arena_new();
	struct pg_tx *tx = pg_tx_new(db, a, PG_WRITE);

	pg_tx_add(tx, "SELECT true FROM extras_release()");
	return await_bool(tx, a);
}

int await_replicas_grown(struct metadb *db)
{
	struct arena *a = arena_new();
	struct pg_tx *tx = pg_tx_new(db, a, PG_WRITE);

	pg_tx_add(tx, "SELECT true FROM replicas_grown()");
	return await_bool(tx, a);
}

int await_moves_pause(struct metadb *db, const struct actor *who, int64_t ms)
{
	struct arena *a = arena_new();
	struct pg_tx *tx = pg_tx_new(db, a, PG_WRITE);
	struct pg_stmt *s = pg_tx_add(tx, "SELECT true FROM moves_pause(" ACTOR_SQL ", $5)");

	pg_bind_actor(s, who);
	pg_bind_int8(s, ms);
	return await_bool(tx, a);
}

int await_moves_cancel_stuck(struct metadb *db, const uint16_t *wrong, size_t count)
{
	struct arena *a = arena_new();
	struct pg_tx *tx = pg_tx_new(db, a, PG_WRITE);
	struct pg_stmt *s = pg_tx_add(tx, "SELECT true FROM moves_tend($1)");

	pg_bind_int2s(s, wrong, count);
	return await_bool(tx, a);
}

int await_moves_begin(struct metadb *db, int64_t epoch, const struct plan_move *move,
		      size_t count)
{
	struct arena *a = arena_new();
	struct pg_tx *tx = pg_tx_new(db, a, PG_WRITE);
	struct pg_stmt *s = pg_tx_add(tx, "SELECT moves_begin($1, $2, $3, $4, $5)");
	struct pg_array from, to, why;

	pg_bind_int8(s, epoch);
	bind_parts(s, move, count);
	pg_array_init(&from, a, PG_INT4, count);
	pg_array_init(&to, a, PG_INT4, count);
	pg_array_init(&why, a, PG_INT2, count);
	for (size_t i = 0; i < count; i++) {
		pg_array_int4(&from, move[i].from);
		pg_array_int4(&to, move[i].to);
		pg_array_int2(&why, move[i].why);
	}
	pg_bind_array(s, &from);
	pg_bind_array(s, &to);
	pg_bind_array(s, &why);
	return await_bool(tx, a);
}

static void bind_progress(struct pg_stmt *s, const struct move_progress *move, size_t count)
{
	struct pg_array part, to, incarnation, full;

	pg_array_init(&part, s->arena, PG_INT2, count);
	pg_array_init(&to, s->arena, PG_INT4, count);
	pg_array_init(&incarnation, s->arena, PG_INT8, count);
	pg_array_init(&full, s->arena, PG_BOOL, count);
	for (size_t i = 0; i < count; i++) {
		pg_array_int2(&part, move[i].part);
		pg_array_int4(&to, move[i].to);
		pg_array_int8(&incarnation, (int64_t)move[i].incarnation);
		pg_array_bool(&full, move[i].full);
	}
	pg_bind_array(s, &part);
	pg_bind_array(s, &to);
	pg_bind_array(s, &incarnation);
	pg_bind_array(s, &full);
}

int await_moves_record_progress(struct metadb *db, int64_t epoch, struct move_progress *move,
				size_t count)
{
	struct arena *a = arena_new();
	struct pg_tx *tx = pg_tx_new(db, a, PG_WRITE);
	struct pg_stmt *s = pg_tx_add(tx, "SELECT moves_note($1, $2, $3, $4, $5)");
	struct pg_rows *r;
	int rc;

	pg_bind_int8(s, epoch);
	bind_progress(s, move, count);
	rc = await_pg_tx(tx);
	r = rc < 0 ? NULL : pg_tx_rows(tx, 0);
	for (int row = 0; rc == 0 && row < pg_rows_count(r); row++)
		for (size_t i = 0; i < count; i++)
			move[i].recorded =
				move[i].recorded || move[i].part == pg_int(r, row, 0);
	rc = rc < 0 ? rc : pg_tx_error(tx);
	arena_free(a);
	return rc;
}

int await_moves_switch(struct metadb *db, int64_t epoch, int64_t heard_epoch,
		       const struct cluster_map *next, const struct plan_move *move,
		       size_t count, int64_t kept_ms)
{
	struct arena *a = arena_new();
	struct pg_tx *tx = pg_tx_new(db, a, PG_WRITE);
	struct pg_stmt *s;
	size_t size = map_encoded_size(next->replicas);
	unsigned char *table = arena_alloc(a, size);
	bool evening = false;

	for (size_t i = 0; i < count; i++)
		evening = evening || move[i].why == PLAN_BALANCE;
	map_encode(next, table);
	s = pg_tx_add(tx, "SELECT moves_switch($1, $2, $3, $4, $5, $6, "
			  "$7 * interval '1 millisecond') IS NOT NULL");
	pg_bind_int8(s, epoch);
	pg_bind_int8(s, heard_epoch);
	pg_bind_int2(s, (int)next->replicas);
	pg_bind_bytes(s, table, size);
	bind_parts(s, move, count);
	pg_bind_text(s, evening ? EVENING : "places move");
	pg_bind_int8(s, kept_ms);
	return await_bool(tx, a);
}

int await_queue_leftovers(struct metadb *db, const uint16_t *part, size_t count)
{
	struct arena *a = arena_new();
	struct pg_tx *tx = pg_tx_new(db, a, PG_WRITE);
	struct pg_stmt *s = pg_tx_add(tx, "SELECT true FROM rest_due($1)");
	int rc;

	pg_bind_int2s(s, part, count);
	rc = await_bool(tx, a);
	return rc < 0 ? rc : 0;
}

int await_node_leave(struct metadb *db, uint16_t node, uint64_t incarnation, int64_t epoch,
		     int64_t lose)
{
	struct arena *a = arena_new();
	struct pg_tx *tx = pg_tx_new(db, a, PG_WRITE);
	struct pg_stmt *s = pg_tx_add(tx, "SELECT node_leave($1, $2, $3, $4)");

	pg_bind_int4(s, node);
	pg_bind_int8(s, (int64_t)incarnation);
	pg_bind_int8(s, epoch);
	pg_bind_int8(s, lose);
	return await_bool(tx, a);
}
