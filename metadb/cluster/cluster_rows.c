/*
 * Nodes and epochs as rows. The first epoch needs a transaction of several
 * statements: under an advisory lock it reads the nodes, the map is computed here, and then
 * stored.
 */
#include "metadb/cluster/cluster_rows.h"

#include <stdlib.h>
#include <string.h>

#include "metadb/cluster/cluster_private.h"
#include "metadb/core/metadb_private.h"
#include "metadb/schema/lock_keys.h"
#include "proto/base/log.h"
#include "proto/base/uuid.h"

static void read_uuid(void *out, struct pg_rows *r, int row)
{
	snprintf(out, 37, "%s", pg_text(r, row, 0));
}

int await_cluster_uuid(struct metadb *db, char uuid[37])
{
	return await_db_value(db, DB_READ("SELECT uuid::text FROM cluster"), read_uuid, uuid);
}

static void bind_key(struct pg_stmt *s, const struct peer_key *key)
{
	if (key->set)
		pg_bind_bytes(s, key->bytes, sizeof(key->bytes));
	else
		pg_bind_null(s, PG_BYTEA);
}

int await_node_register(struct metadb *db, const struct node_announcement *n, uint16_t *id,
			bool *changed)
{
	struct arena *a;
	struct pg_tx *tx;
	struct pg_stmt *s;
	int rc;

	if (!uuid_valid(n->uuid))
		return ERR_SYNTAX;
	a = arena_new();
	tx = pg_tx_new(db, a, PG_WRITE);
	s = pg_tx_add(tx,
		      "SELECT status, node_id FROM "
		      "node_enroll($1::uuid, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12)");
	pg_bind_text(s, n->uuid);
	pg_bind_text(s, n->name);
	pg_bind_text(s, n->zone);
	pg_bind_text(s, n->control);
	pg_bind_text(s, n->bulk);
	pg_bind_int8(s, (int64_t)n->incarnation);
	pg_bind_int8(s, n->total);
	pg_bind_int8(s, n->used);
	pg_bind_bool(s, true); /* unused */
	bind_key(s, &n->key);
	bind_key(s, &n->next_key);
	pg_bind_bool(s, !n->lacks_token);
	s = pg_tx_add(tx, "UPDATE node SET filesystem = $3, reported_host = $4, host_since = "
			  "CASE reported_host WHEN $4 THEN host_since ELSE now() END, "
			  "disk_error = $5 "
			  "WHERE uuid = $1::uuid AND incarnation = $2 "
			  "AND (filesystem, reported_host, disk_error) <> ($3, $4, $5)");
	pg_bind_text(s, n->uuid);
	pg_bind_int8(s, (int64_t)n->incarnation);
	pg_bind_int8(s, n->filesystem);
	pg_bind_text(s, n->host);
	pg_bind_text(s, n->disk_error);
	rc = await_pg_tx(tx);
	if (rc == 0) {
		int64_t status = pg_int(pg_tx_rows(tx, 0), 0, 0);

		*id = (uint16_t)pg_int(pg_tx_rows(tx, 0), 0, 1);
		*changed = status == 1;
		rc = pg_tx_error(tx);
		if (rc == 0 && status == 2)
			rc = ERR_CONFLICT;
		if (rc == 0 && status == 3)
			rc = ERR_DENIED;
		if (rc == 0 && status == 4)
			rc = -EKEYREJECTED;
	}
	arena_free(a);
	return rc;
}

/* 1: the first epoch can be written. A quick check without locks. */
static int await_epoch_is_due(struct metadb *db, const char *const *name, size_t count)
{
	return await_db_bool(
		db,
		DB_READ("SELECT NOT EXISTS (SELECT FROM cluster_map) AND $2 = (SELECT count(*) "
			"FROM node WHERE name = ANY ($1) AND retired_at IS NULL)",
			db_texts(name, count), (int64_t)count));
}

int await_epoch_begin(struct pg_tx *tx)
{
	struct pg_stmt *s;
	int rc = await_pg_begin(tx);

	if (rc < 0)
		return rc;
	s = pg_tx_add(tx, "SELECT pg_advisory_xact_lock($1, $2)::text");
	pg_bind_int4(s, LOCK_CLASS_SITE);
	pg_bind_int4(s, LOCK_EPOCHS);
	return await_pg_tx(tx);
}

/* 1: this transaction holds the lock, and there is no epoch yet. */
static int await_epoch_is_missing(struct pg_tx *tx)
{
	int rc = await_epoch_begin(tx);

	if (rc < 0)
		return rc;
	/* A statement of its own after the lock, so that it sees what the last holder has
	 * written. */
	pg_tx_add(tx, "SELECT count(*) FROM cluster_map");
	rc = await_pg_tx(tx);
	return rc < 0 ? rc : pg_int(pg_tx_rows(tx, 0), 0, 0) == 0;
}

static void take_named(void *element, struct pg_rows *r, int i)
{
	struct map_node *n = element;

	*n = (struct map_node){.id = (uint16_t)pg_int(r, i, 0),
			       .weight = (unsigned)pg_int(r, i, 1),
			       .host = (uint16_t)pg_int(r, i, 4)};
	snprintf(n->uuid, sizeof(n->uuid), "%s", pg_text(r, i, 2));
	snprintf(n->zone, sizeof(n->zone), "%s", pg_text(r, i, 3));
}

/* The registered nodes among the names: fewer than `count` if some are missing. */
static int await_named_nodes(struct pg_tx *tx, struct arena *a, const char *const *name,
			     size_t count, struct map_node **out)
{
	struct pg_stmt *s = pg_tx_add(
		tx, "SELECT id, weight, uuid::text, CASE WHEN node_host_is_zone(n) "
		    "THEN min(zone) OVER same_host ELSE zone END, "
		    "CASE reported_host WHEN '' THEN 0 ELSE min(id) OVER same_host END "
		    "FROM node n WHERE name = ANY ($1) AND retired_at IS NULL "
		    "WINDOW same_host AS (PARTITION BY node_host(n)) ORDER BY id");
	struct pg_array names;
	int rc;

	pg_array_init(&names, a, PG_TEXT, count);
	for (size_t i = 0; i < count; i++)
		pg_array_text(&names, name[i]);
	pg_bind_array(s, &names);
	*out = await_pg_list(tx, sizeof(**out), take_named, &rc);
	return rc;
}

int await_epoch_store(struct pg_tx *tx, struct arena *a, const struct cluster_map *map,
		      const char *reason)
{
	size_t size = map_encoded_size(map->replicas);
	unsigned char *parts = arena_alloc(a, size);
	struct pg_stmt *s;

	map_encode(map, parts);
	s = pg_tx_add(tx, "INSERT INTO cluster_map (epoch, replicas, parts, reason) "
			  "VALUES ($1, $2, $3, $4)");
	pg_bind_int8(s, map->epoch);
	pg_bind_int2(s, (int)map->replicas);
	pg_bind_bytes(s, parts, size);
	pg_bind_text(s, reason);
	s = pg_tx_add(tx, "SELECT record(NULL, 'cluster.epoch', NULL, NULL, "
			  "jsonb_build_object('epoch', $1, 'replicas', $2))::text");
	pg_bind_int8(s, map->epoch);
	pg_bind_int2(s, (int)map->replicas);
	return await_pg_tx(tx);
}

/*
 * Does what background jobs would do a moment after the registry became ready. The nodes of the
 * first map become active. In an empty registry node_resume() has nothing to compare; if the
 * first push preceded the restart check, all partitions would be compared.
 */
static int await_start_first_nodes(struct pg_tx *tx, struct arena *a, const char *const *name,
				   size_t count)
{
	struct pg_array names;

	pg_array_init(&names, a, PG_TEXT, count);
	for (size_t i = 0; i < count; i++)
		pg_array_text(&names, name[i]);
	pg_tx_add(tx, "UPDATE node SET compared_incarnation = incarnation WHERE id = ANY "
		      "(ARRAY(SELECT id FROM node WHERE NOT EXISTS (SELECT FROM instance) "
		      "ORDER BY id FOR NO KEY UPDATE))");
	pg_bind_array(pg_tx_add(tx, "SELECT true FROM nodes_admit($1, '{}')"), &names);
	return await_pg_tx(tx);
}

int await_first_epoch(struct metadb *db, const char *const *name, size_t count,
		      unsigned replicas)
{
	struct arena *a = arena_new();
	struct pg_tx *tx = pg_tx_new(db, a, PG_WRITE);
	struct cluster_map map = {};
	struct map_node *node = NULL;
	int rc;

	rc = await_epoch_is_due(db, name, count);
	if (rc > 0)
		rc = await_epoch_is_missing(tx);
	if (rc > 0)
		rc = await_named_nodes(tx, a, name, count, &node);
	if (rc <= 0 || (size_t)rc < count) {
		rc = rc < 0 ? rc : 0;
		goto out;
	}
	if (replicas == 0)
		replicas = map_default_replicas((unsigned)count);
	rc = map_compute(node, count, replicas, 1, &map);
	if (rc == 0)
		rc = await_start_first_nodes(tx, a, name, count);
	if (rc == 0)
		rc = await_epoch_store(tx, a, &map, "first");
	if (rc == 0)
		rc = await_pg_commit(tx);
	if (rc == 0)
		rc = 1;
out:
	map_fini(&map);
	arena_free(a); /* a transaction still open is rolled back */
	return rc;
}

int await_epoch_pass(struct metadb *db, int64_t heard)
{
	return await_db_bool(db, DB_WRITE("SELECT epoch_pass($1)", heard));
}

static void read_figures(void *element, struct pg_rows *r, int row)
{
	struct cluster_figures *out = element;

	out->epoch = pg_int(r, row, 0);
	out->nodes = pg_int(r, row, 1);
	out->nodes_alive = pg_int(r, row, 2);
	out->partitions_due = pg_int(r, row, 3);
	out->partitions_under_replicated = pg_int(r, row, 4);
	out->newest_stamp = pg_int(r, row, 5);
	out->uploads_open = pg_int(r, row, 6);
	out->keepers = pg_int(r, row, 7);
	out->any_remote = pg_bool(r, row, 8);
	out->any_scanner = pg_bool(r, row, 9);
}

int await_cluster_figures(struct metadb *db, struct cluster_figures *out)
{
	return await_db_value(
		db,
		DB_READ("SELECT (SELECT coalesce(max(epoch), 0) FROM cluster_map), "
			"wanted, alive, "
			"(SELECT count(DISTINCT part) FROM partition_owes), "
			"(SELECT count(DISTINCT part) FROM partition_owes WHERE urgent "
			"AND ($2 = 0 OR stamp <= $2)), "
			"(SELECT last_value FROM partition_owes_stamp), "
			"(SELECT count(*) FROM upload), "
			"(SELECT coalesce(bit_xor(incarnation), 0) FROM keeper), "
			"EXISTS (SELECT FROM remote), EXISTS (SELECT FROM scanner) "
			"FROM (SELECT count(*) AS wanted, count(*) FILTER "
			"(WHERE seen_at > now() - " HEARTBEAT_TIMEOUT_SQL ") AS alive "
			"FROM node WHERE retired_at IS NULL AND NOT (state = 3 AND leaves)) n",
			heartbeat_timeout_ms(), out->newest_stamp),
		read_figures, out);
}
