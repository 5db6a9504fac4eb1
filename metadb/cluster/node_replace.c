/*
 * Replaces a lost disk by another one that announces itself under the same name. The new node
 * gets the places of the old one in the map, so no other data moves. All its partitions become
 * due, and the keeper's repair jobs copy the data from the other members.
 */
#include <string.h>

#include "metadb/cluster/cluster_private.h"
#include "metadb/cluster/cluster_rows.h"
#include "metadb/core/metadb_private.h"
#include "proto/base/log.h"

/* Takes the lock of epochs, and the name from the old node. Its id, 0: there is none to
 * replace. */
static int await_retire(struct pg_tx *tx, const struct node_announcement *n, int64_t silence_ms)
{
	struct pg_stmt *s;
	int rc = await_epoch_begin(tx);

	if (rc < 0)
		return rc;
	s = pg_tx_add(tx, "SELECT node_retire($1, $2::uuid, $3 * interval '1 millisecond')");
	pg_bind_text(s, n->name);
	pg_bind_text(s, n->uuid);
	pg_bind_int8(s, silence_ms);
	rc = await_pg_tx(tx);
	return rc < 0 ? rc : (int)pg_int(pg_tx_rows(tx, 0), 0, 0);
}

/* The new node's id. */
static int await_successor(struct pg_tx *tx, const struct node_announcement *n)
{
	struct pg_stmt *s;
	int rc;

	s = pg_tx_add(tx, "SELECT node_id FROM "
			  "node_register($1::uuid, $2, $3, $4, $5, $6, $7, $8) "
			  "WHERE status IN (0, 1)");
	pg_bind_text(s, n->uuid);
	pg_bind_text(s, n->name);
	pg_bind_text(s, n->zone);
	pg_bind_text(s, n->control);
	pg_bind_text(s, n->bulk);
	pg_bind_int8(s, (int64_t)n->incarnation);
	pg_bind_int8(s, n->total);
	pg_bind_int8(s, n->used);
	rc = await_pg_tx(tx);
	if (rc < 0)
		return rc;
	if (pg_rows_count(pg_tx_rows(tx, 0)) != 1)
		return ERR_CONFLICT;
	return (int)pg_int(pg_tx_rows(tx, 0), 0, 0);
}

/* The newest map; 0 when there is none yet, else 1. */
static int await_newest_map(struct pg_tx *tx, struct cluster_map *map)
{
	struct slice parts;
	int rc;

	pg_tx_add(tx, "SELECT epoch, parts FROM cluster_map ORDER BY epoch DESC LIMIT 1");
	rc = await_pg_tx(tx);
	if (rc < 0 || pg_rows_count(pg_tx_rows(tx, 0)) == 0)
		return rc;
	parts = pg_bytes(pg_tx_rows(tx, 0), 0, 1);
	rc = map_decode(parts.data, parts.len, pg_int(pg_tx_rows(tx, 0), 0, 0), map);
	return rc < 0 ? rc : 1;
}

/* Puts the new id in the places of the old one, and makes these partitions due. */
static int await_take_place(struct pg_tx *tx, struct arena *a, uint16_t old, uint16_t id,
			    int64_t heard_epoch)
{
	struct cluster_map map = {};
	struct pg_array part;
	struct pg_stmt *s;
	unsigned row;
	int rc = await_newest_map(tx, &map);

	if (rc <= 0)
		return rc;
	row = map.replicas + MAP_SPARES;
	pg_array_init(&part, a, PG_INT2, PARTITIONS);
	for (unsigned p = 0; p < PARTITIONS; p++)
		for (unsigned i = 0; i < row; i++)
			if (map.table[p * row + i] == old) {
				map.table[p * row + i] = id;
				pg_array_int2(&part, (int)p);
			}
	map.epoch = (map.epoch > heard_epoch ? map.epoch : heard_epoch) + 1;
	rc = await_epoch_store(tx, a, &map, "a new disk replaced a lost disk");
	map_fini(&map);
	if (rc < 0)
		return rc;
	s = pg_tx_add(tx, "SELECT 0 FROM partitions_due($1, $2, true)");
	pg_bind_array(s, &part);
	pg_bind_int4(s, id);
	/* Reports ignore recent entries as slow writes, but these replicas are known to be
	 * missing. */
	s = pg_tx_add(tx, "UPDATE partition_owes SET since = since - interval '15 seconds' "
			  "WHERE node = $1");
	pg_bind_int4(s, id);
	return await_pg_tx(tx);
}

int await_node_replace(struct metadb *db, const struct node_announcement *n, int64_t silence_ms,
		       int64_t heard_epoch)
{
	struct arena *a = arena_new();
	struct pg_tx *tx = pg_tx_new(db, a, PG_WRITE);
	int old = await_retire(tx, n, silence_ms);
	int id = old > 0 ? await_successor(tx, n) : 0;
	int rc = old < 0 ? old : id;

	if (rc > 0)
		rc = await_take_place(tx, a, (uint16_t)old, (uint16_t)id, heard_epoch);
	if (old == 0 || (rc >= 0 && id > 0)) /* a rollback would close the connection */
		rc = await_pg_commit(tx);
	if (rc >= 0 && id > 0) {
		log_warn("a new disk replaced a lost disk", "name=%s node=%d was=%d uuid=%s",
			 n->name, id, old, n->uuid);
		rc = 1;
	}
	arena_free(a); /* a transaction still open is rolled back */
	return rc;
}
