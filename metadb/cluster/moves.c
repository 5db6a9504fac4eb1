/* Writes node changes and rebalancing moves through storage/moves.sql. */
#include "metadb/cluster/moves.h"

#include "metadb/cluster/cluster_private.h"

static struct pg_array *parts_of(struct arena *a, const struct plan_move *move, size_t count)
{
	struct pg_array *parts = arena_alloc(a, sizeof(*parts));

	pg_array_init(parts, a, PG_INT2, count);
	for (size_t i = 0; i < count; i++)
		pg_array_int2(parts, move[i].part);
	return parts;
}

int await_nodes_admit(struct metadb *db, const char *const *name, size_t names,
		      const uint16_t *placed, size_t count)
{
	return await_db_bool(db, DB_WRITE("SELECT true FROM nodes_admit($1, $2)",
					  db_texts(name, names), db_int4s(placed, count)));
}

int await_nodes_change(struct metadb *db, const uint16_t *node, size_t count,
		       const struct node_change *change)
{
	return await_db_yes(db,
			    DB_WRITE("SELECT nodes_change(" ACTOR_SQL ", $5, $6, $7, $8)",
				     change->who, db_int4s(node, count), db_int2(change->state),
				     change->remove_when_empty, change->measure),
			    ERR_NOT_FOUND);
}

int await_node_set(struct metadb *db, const struct actor *who, uint16_t node, unsigned weight,
		   const char *host)
{
	return await_db_bool(db,
			     DB_WRITE("SELECT true FROM node_set(" ACTOR_SQL ", $5, $6, $7)",
				      who, (int32_t)node, (int32_t)weight, host));
}

int await_replicas_set(struct metadb *db, const struct actor *who, unsigned replicas)
{
	return await_db_bool(db, DB_WRITE("SELECT true FROM replicas_set(" ACTOR_SQL ", $5)",
					  who, db_int2((int)replicas)));
}

int await_zone_replicas_set(struct metadb *db, const struct actor *who, unsigned copies)
{
	return await_db_bool(db, DB_WRITE("SELECT true FROM zone_copies_set(" ACTOR_SQL ", $5)",
					  who, db_int2((int)copies)));
}

int await_extras_release(struct metadb *db)
{
	return await_db_bool(db, DB_WRITE("SELECT true FROM extras_release()"));
}

int await_replicas_grown(struct metadb *db)
{
	return await_db_bool(db, DB_WRITE("SELECT true FROM replicas_grown()"));
}

int await_moves_pause(struct metadb *db, const struct actor *who, int64_t ms)
{
	return await_db_bool(
		db, DB_WRITE("SELECT true FROM moves_pause(" ACTOR_SQL ", $5)", who, ms));
}

int await_moves_cancel_stuck(struct metadb *db, const uint16_t *wrong, size_t count)
{
	return await_db_bool(
		db, DB_WRITE("SELECT true FROM moves_tend($1)", db_int2s(wrong, count)));
}

int await_moves_requeue(struct metadb *db, const uint16_t *part, size_t count)
{
	return await_db_exec(db,
			     DB_WRITE("SELECT true FROM partitions_due(ARRAY("
				      "SELECT part FROM partition_move WHERE filled_at IS NULL "
				      "INTERSECT SELECT unnest($1::smallint[])), 0, false)",
				      db_int2s(part, count)));
}

int await_moves_begin(struct metadb *db, int64_t epoch, const struct plan_move *move,
		      size_t count)
{
	struct arena *a = arena_new();
	struct pg_array from, to, why;
	int rc;

	pg_array_init(&from, a, PG_INT4, count);
	pg_array_init(&to, a, PG_INT4, count);
	pg_array_init(&why, a, PG_INT2, count);
	for (size_t i = 0; i < count; i++) {
		pg_array_int4(&from, move[i].from);
		pg_array_int4(&to, move[i].to);
		pg_array_int2(&why, move[i].why);
	}
	rc = await_db_bool(db, DB_WRITE("SELECT moves_begin($1, $2, $3, $4, $5)", epoch,
					parts_of(a, move, count), &from, &to, &why));
	arena_free(a);
	return rc;
}

int await_moves_record_progress(struct metadb *db, int64_t epoch, struct move_progress *move,
				size_t count)
{
	struct arena *a = arena_new();
	struct pg_array part, to, incarnation, full;
	const int64_t *recorded;
	int rc;

	pg_array_init(&part, a, PG_INT2, count);
	pg_array_init(&to, a, PG_INT4, count);
	pg_array_init(&incarnation, a, PG_INT8, count);
	pg_array_init(&full, a, PG_BOOL, count);
	for (size_t i = 0; i < count; i++) {
		pg_array_int2(&part, move[i].part);
		pg_array_int4(&to, move[i].to);
		pg_array_int8(&incarnation, (int64_t)move[i].incarnation);
		pg_array_bool(&full, move[i].full);
	}
	recorded = await_db_rows(db, a,
				 DB_WRITE("SELECT moves_note($1, $2, $3, $4, $5)", epoch, &part,
					  &to, &incarnation, &full),
				 db_read_int64, sizeof(*recorded), &rc);
	for (int row = 0; row < rc; row++)
		for (size_t i = 0; i < count; i++)
			move[i].recorded = move[i].recorded || move[i].part == recorded[row];
	arena_free(a);
	return rc < 0 ? rc : 0;
}

int await_claims_renew(struct metadb *db, struct arena *a, int64_t keeper, const uint16_t *part,
		       size_t count, const int64_t **lost)
{
	int rc;

	*lost = await_db_rows(
		db, a, DB_WRITE("SELECT claims_renew($1, $2)", keeper, db_int2s(part, count)),
		db_read_int64, sizeof(**lost), &rc);
	return rc;
}

int await_other_claimants(struct metadb *db, int64_t keeper)
{
	return await_db_count(db,
			      DB_READ("SELECT count(DISTINCT claimed_by) FROM partition_owes "
				      "WHERE claimed_by <> $1 AND not_before > now()",
				      keeper));
}

int await_moves_switch(struct metadb *db, int64_t epoch, int64_t heard_epoch,
		       const struct cluster_map *next, const struct plan_move *move,
		       size_t count, int64_t kept_ms)
{
	struct arena *a = arena_new();
	size_t size = map_encoded_size(next->replicas);
	unsigned char *table = arena_alloc(a, size);
	bool evening = false;
	int rc;

	for (size_t i = 0; i < count; i++)
		evening = evening || move[i].why == PLAN_BALANCE;
	map_encode(next, table);
	rc = await_db_bool(db, DB_WRITE("SELECT moves_switch($1, $2, $3, $4, $5, $6, "
					"$7 * interval '1 millisecond') IS NOT NULL",
					epoch, heard_epoch, db_int2((int)next->replicas),
					db_bytes(table, size), parts_of(a, move, count),
					evening ? EVENING : "places move", kept_ms));
	arena_free(a);
	return rc;
}

int await_queue_leftovers(struct metadb *db, const uint16_t *part, size_t count)
{
	return await_db_exec(db,
			     DB_WRITE("SELECT true FROM rest_due($1)", db_int2s(part, count)));
}

int await_node_leave(struct metadb *db, uint16_t node, uint64_t incarnation, int64_t epoch,
		     int64_t lose)
{
	return await_db_bool(db, DB_WRITE("SELECT node_leave($1, $2, $3, $4)", (int32_t)node,
					  (int64_t)incarnation, epoch, lose));
}
