/* Collects storage statistics for site administrators. No decision depends on them. */
#include "metadb/cluster/storage_state.h"

#include <string.h>

#include "metadb/cluster/cluster_private.h"
#include "metadb/cluster/layout.h"
#include "metadb/core/metadb_private.h"

static void read_nodes(struct pg_rows *r, struct arena *a, struct storage_state *out)
{
	out->nodes = (size_t)pg_rows_count(r);
	out->node = arena_alloc(a, (out->nodes + 1) * sizeof(*out->node));
	for (int i = 0; i < (int)out->nodes; i++)
		out->node[i] = (struct storage_node){
			.id = (uint16_t)pg_int(r, i, 0),
			.uuid = arena_strdup(a, pg_text(r, i, 1)),
			.name = arena_strdup(a, pg_text(r, i, 2)),
			.zone = arena_strdup(a, pg_text(r, i, 3)),
			.weight = (unsigned)pg_int(r, i, 4),
			.reachable = pg_bool(r, i, 5),
			.since_heartbeat_s = pg_int(r, i, 6),
			.bytes = pg_int(r, i, 7),
			.used_bytes = pg_int(r, i, 8),
			.host = arena_strdup(a, pg_text(r, i, 9)),
			.state = node_state_name((enum node_state)pg_int(r, i, 10)),
			.remove_when_empty = pg_bool(r, i, 11),
			.filesystem = pg_int(r, i, 12),
			.disk_error =
				pg_null(r, i, 13) ? NULL : arena_strdup(a, pg_text(r, i, 13)),
		};
}

static void read_repair_queue(struct pg_rows *r, struct arena *a, struct storage_state *out)
{
	out->repairs = (size_t)pg_rows_count(r);
	out->repair = arena_alloc(a, (out->repairs + 1) * sizeof(*out->repair));
	for (int i = 0; i < (int)out->repairs; i++)
		out->repair[i] = (struct storage_repair){(uint16_t)pg_int(r, i, 0),
							 (uint16_t)pg_int(r, i, 1)};
}

int await_storage_state(struct metadb *db, struct arena *a, struct storage_state *out)
{
	struct pg_tx *tx = pg_tx_new(db, a, PG_READ);
	struct pg_stmt *s;
	int rc;

	memset(out, 0, sizeof(*out));
	s = pg_tx_add(
		tx,
		"SELECT id, uuid::text, name, zone, weight, "
		"seen_at > now() - " HEARTBEAT_TIMEOUT_SQL
		", greatest(extract(epoch FROM now() - seen_at), 0)::bigint, " NODE_CAPACITY_SQL
		", used_bytes, node_host(node), state, leaves, filesystem, " NODE_DISK_ERROR_SQL
		" FROM node "
		"WHERE retired_at IS NULL ORDER BY name");
	pg_bind_int8(s, heartbeat_timeout_ms());
	pg_tx_add(tx, "SELECT part, node FROM partition_owes WHERE urgent AND node <> 0 "
		      "AND since < now() - interval '15 seconds'");
	pg_tx_add(tx, "SELECT coalesce(extract(epoch FROM moves_paused_until), 0)::bigint, "
		      "coalesce(extract(epoch FROM out_paused_until), 0)::bigint, zone_copies "
		      "FROM cluster");
	rc = await_pg_tx(tx);
	if (rc < 0)
		return rc;
	out->paused_until = pg_int(pg_tx_rows(tx, 2), 0, 0);
	out->out_paused_until = pg_int(pg_tx_rows(tx, 2), 0, 1);
	out->zone_replicas = (unsigned)pg_int(pg_tx_rows(tx, 2), 0, 2);
	read_nodes(pg_tx_rows(tx, 0), a, out);
	read_repair_queue(pg_tx_rows(tx, 1), a, out);
	return pg_tx_error(tx);
}

int await_storage_days(struct metadb *db, struct arena *a, unsigned replicas, json_t **rows)
{
	return await_db_objects(
		db, a,
		DB_READ("SELECT to_char(day, 'YYYY-MM-DD') AS day, "
			"used_bytes / nullif($2, 0) AS used_bytes FROM storage_day "
			"WHERE $2 > 0 AND day > (now() AT TIME ZONE 'UTC')::date - $1 "
			"ORDER BY day",
			STORAGE_DAYS, (int32_t)replicas),
		rows);
}

int await_storage_day_record(struct metadb *db)
{
	return await_db_exec(db, DB_WRITE("SELECT storage_day_note()"));
}

int await_rebuild_record(struct metadb *db, struct arena *a, const char *missing,
			 int64_t chunk_bytes, int64_t chunks, int64_t bytes, bool resumed,
			 json_t **row)
{
	return await_db_object(
		db, a,
		DB_WRITE("SELECT rebuild_record($1::jsonb, $2, $3, $4, $5) AS status", missing,
			 chunk_bytes, chunks, bytes, resumed),
		row);
}

/* Returns the node with this ID if it is reachable, or else NULL. */
static struct storage_node *reachable_node(struct storage_node *const *by_id, uint16_t id)
{
	return by_id[id] != NULL && by_id[id]->reachable ? by_id[id] : NULL;
}

static void count_bytes(struct storage_state *s, struct arena *a, const struct cluster_map *map)
{
	struct disk_space *space = arena_alloc(a, (s->nodes + 1) * sizeof(*space));
	double used = 0;

	for (size_t i = 0; i < s->nodes; i++) {
		const struct storage_node *n = &s->node[i];
		int percent;

		space[i] = (struct disk_space){n->filesystem, (uint64_t)n->bytes, n->places};
		if (n->places == 0 || n->bytes <= 0)
			continue;
		used += (double)n->used_bytes;
		percent = (int)(100.0 * (double)n->used_bytes / (double)n->bytes);
		if (percent > s->fullest_percent)
			s->fullest_percent = percent;
	}
	s->usable_bytes = (int64_t)plan_usable_bytes(space, s->nodes);
	s->used_bytes = (int64_t)(used / map->replicas);
}

void storage_state_count(struct storage_state *s, struct arena *a,
			 const struct cluster_map *map)
{
	struct storage_node **by_id = arena_alloc(a, (MAP_NODE_NONE + 1) * sizeof(*by_id));
	unsigned char *copies = arena_alloc(a, PARTITIONS);

	for (size_t i = 0; i < s->nodes; i++)
		by_id[s->node[i].id] = &s->node[i];
	for (unsigned part = 0; part < PARTITIONS; part++)
		for (unsigned i = 0; i < map->replicas; i++) {
			uint16_t id = map_row(map, part)[i];

			if (by_id[id] != NULL)
				by_id[id]->places++;
			copies[part] += reachable_node(by_id, id) != NULL;
		}
	for (size_t i = 0; i < s->repairs; i++) {
		const struct storage_repair *d = &s->repair[i];

		if (d->part < PARTITIONS && reachable_node(by_id, d->node) != NULL &&
		    map_is_member(map, d->part, d->node))
			copies[d->part]--;
	}
	for (unsigned part = 0; part < PARTITIONS; part++)
		if (copies[part] < map->replicas)
			s->under_replicated[copies[part]]++;
	count_bytes(s, a, map);
}
