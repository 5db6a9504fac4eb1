/*
 * Records the heartbeats of all storage daemons in one statement. With a thousand daemons, one
 * statement each would mean hundreds per second.
 */
#include "metadb/cluster/cluster_rows.h"

#include <stdlib.h>

#include "metadb/core/metadb_private.h"

static void bind_beats(struct pg_stmt *s, struct arena *a, const struct node_beat *beat,
		       size_t count)
{
	struct pg_array id, incarnation, total, used;

	pg_array_init(&id, a, PG_INT4, count);
	pg_array_init(&incarnation, a, PG_INT8, count);
	pg_array_init(&total, a, PG_INT8, count);
	pg_array_init(&used, a, PG_INT8, count);
	for (size_t i = 0; i < count; i++) {
		pg_array_int4(&id, beat[i].id);
		pg_array_int8(&incarnation, (int64_t)beat[i].incarnation);
		pg_array_int8(&total, beat[i].total);
		pg_array_int8(&used, beat[i].used);
	}
	pg_bind_array(s, &id);
	pg_bind_array(s, &incarnation);
	pg_bind_array(s, &total);
	pg_bind_array(s, &used);
}

int await_nodes_seen(struct metadb *db, struct node_beat *beat, size_t count)
{
	struct arena *a = arena_new();
	struct pg_tx *tx = pg_tx_new(db, a, PG_WRITE);
	bool *known = xcalloc(UINT16_MAX + 1, sizeof(*known)); /* by id */
	struct pg_rows *r;
	int rc;

	bind_beats(pg_tx_add(tx, "SELECT nodes_seen($1, $2, $3, $4)"), a, beat, count);
	rc = await_pg_tx(tx);
	if (rc == 0) {
		r = pg_tx_rows(tx, 0);
		for (int i = 0; i < pg_rows_count(r); i++)
			known[(uint16_t)pg_int(r, i, 0)] = true;
		rc = pg_tx_error(tx);
	}
	for (size_t i = 0; i < count && rc == 0; i++)
		beat[i].known = known[beat[i].id];
	free(known);
	arena_free(a);
	return rc;
}
