/*
 * Records the heartbeats of all storage daemons in one statement. With a thousand daemons, one
 * statement each would mean hundreds per second.
 */
#include "metadb/cluster/cluster_rows.h"

#include <stdlib.h>

#include "metadb/core/metadb_private.h"

int await_nodes_seen(struct metadb *db, struct node_beat *beat, size_t count)
{
	struct arena *a = arena_new();
	bool *known = xcalloc(UINT16_MAX + 1, sizeof(*known)); /* by id */
	struct pg_array id, incarnation, total, used;
	const int64_t *seen;
	int rc;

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
	seen = await_db_rows(
		db, a,
		DB_WRITE("SELECT nodes_seen($1, $2, $3, $4)", &id, &incarnation, &total, &used),
		db_read_int64, sizeof(*seen), &rc);
	for (int i = 0; i < rc; i++)
		known[(uint16_t)seen[i]] = true;
	for (size_t i = 0; i < count && rc >= 0; i++)
		beat[i].known = known[beat[i].id];
	free(known);
	arena_free(a);
	return rc < 0 ? rc : 0;
}
