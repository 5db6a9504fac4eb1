/*
 * Each poll is one statement, which reads no row that heartbeats rewrite. The map (160 KB) is
 * sent only when its epoch has changed, and the nodes when their stamp has. A new view is built
 * completely before it replaces the old one.
 *
 * That statement needs the current schema, so at startup and after a failure the watch first
 * polls only the schema version.
 */
#include "metadb/cluster/map_watch.h"

#include <stdlib.h>
#include <string.h>

#include "metadb/core/metadb_private.h"
#include "metadb/pg/poller.h"
#include "proto/base/log.h"

constexpr int PAUSE_MS = 2000;

/* The columns of a poll. It returns one row per node, or one row without a node. */
enum { SCHEMA, UUID, ADOPTED, MODE, MIRROR_STAMP, JOBS_DUE, EPOCH, PARTS, NODES_STAMP, NODE };

struct map_watch {
	struct metadb *db;
	struct poller *poller;
	void (*on_change)(void *arg, const struct cluster_view *view);
	void *arg;
	struct cluster_view *view;
	int64_t nodes_stamp; /* of the nodes in the view */
	unsigned seed;	     /* of the jitter */
	enum { SCHEMA_UNKNOWN, SCHEMA_FOUND, POLLING } phase;
	unsigned job_skips; /* see map_watch_skip_job_checks() */
	unsigned job_skips_left;
};

static void view_free(struct cluster_view *v)
{
	if (v == NULL)
		return;
	map_fini(&v->map);
	free(v->node);
	free(v);
}

static void bind(void *arg, struct arena *a, struct pg_stmt *stmt)
{
	struct map_watch *w = arg;

	if (w->phase == SCHEMA_UNKNOWN) {
		pg_stmt_init(stmt, a, SCHEMA_VERSION_SQL);
		return;
	}
	w->phase = POLLING;
	/* A standby, which is read until a primary is found, cannot evaluate adopted(). */
	pg_stmt_init(
		stmt, a,
		"SELECT (" SCHEMA_VERSION_SQL "), (SELECT uuid::text FROM cluster), "
		"CASE WHEN pg_is_in_recovery() THEN true ELSE adopted() END, "
		"r.mode, r.mirror_stamp, CASE WHEN $2 THEN remote_jobs_due() END, m.epoch, "
		"CASE WHEN m.epoch <> $1 AND coalesce(n.ordinality, 1) = 1 THEN m.parts END, "
		"s.stamp, n.* "
		"FROM (SELECT coalesce(bit_xor(stamp), 0) AS stamp FROM node_stamp) s "
		"JOIN registry_mode r ON r.one LEFT JOIN "
		"(SELECT epoch, parts FROM cluster_map ORDER BY epoch DESC LIMIT 1) m ON true "
		"LEFT JOIN nodes_listed(nullif(s.stamp, $3)) WITH ORDINALITY n ON true "
		"ORDER BY n.ordinality");
	pg_bind_int8(stmt, w->view == NULL ? 0 : w->view->map.epoch);
	pg_bind_bool(stmt, w->db->on_job_due != NULL && w->job_skips_left == 0);
	if (w->view == NULL)
		pg_bind_null(stmt, PG_INT8);
	else
		pg_bind_int8(stmt, w->nodes_stamp);
}

static void copy_text(char *out, size_t size, const char *text)
{
	snprintf(out, size, "%s", text);
}

static void read_nodes(struct cluster_view *v, struct pg_rows *r)
{
	int count = pg_rows_count(r);

	v->node = xcalloc((size_t)count + 1, sizeof(*v->node));
	for (int i = 0; i < count; i++) {
		struct cluster_node *n = &v->node[v->node_count];

		if (pg_null(r, i, NODE))
			continue; /* there is none */
		n->id = (uint16_t)pg_int(r, i, NODE);
		copy_text(n->uuid, sizeof(n->uuid), pg_text(r, i, NODE + 1));
		copy_text(n->name, sizeof(n->name), pg_text(r, i, NODE + 2));
		copy_text(n->zone, sizeof(n->zone), pg_text(r, i, NODE + 3));
		copy_text(n->control, sizeof(n->control), pg_text(r, i, NODE + 4));
		copy_text(n->bulk, sizeof(n->bulk), pg_text(r, i, NODE + 5));
		if (!pg_null(r, i, NODE + 6) &&
		    peer_key_parse(pg_text(r, i, NODE + 6), &n->key) < 0)
			log_error("cannot parse a storage daemon's public key", "node=%u",
				  n->id);
		n->counts = pg_bool(r, i, NODE + 7);
		v->node_count++;
	}
}

static int read_map(struct cluster_view *v, struct pg_rows *r)
{
	struct slice parts = pg_bytes(r, 0, PARTS);
	int64_t epoch = pg_int(r, 0, EPOCH);
	int rc = map_decode(parts.data, parts.len, epoch, &v->map);

	if (rc < 0)
		log_error("cannot load the cluster map", "epoch=%lld", (long long)epoch);
	else
		log_info("cluster map loaded", "epoch=%lld replicas=%u nodes=%zu",
			 (long long)epoch, v->map.replicas, v->node_count);
	return rc;
}

static void copy_nodes(struct cluster_view *v, const struct cluster_view *old)
{
	v->node_count = old->node_count;
	v->node = xcalloc(old->node_count + 1, sizeof(*v->node));
	memcpy(v->node, old->node, old->node_count * sizeof(*v->node));
}

static int update_view(struct map_watch *w, struct pg_rows *rows)
{
	struct cluster_view *old = w->view;
	int64_t stamp = pg_int(rows, 0, NODES_STAMP);
	bool same_map, same_nodes;
	struct cluster_view *v;
	int rc = 0;

	copy_text(w->db->cluster_uuid, sizeof(w->db->cluster_uuid), pg_text(rows, 0, UUID));
	same_map = old != NULL && pg_int(rows, 0, EPOCH) == old->map.epoch;
	same_nodes = old != NULL && stamp == w->nodes_stamp;
	if (same_map && same_nodes)
		return 0;
	v = xcalloc(1, sizeof(*v));
	copy_text(v->cluster_uuid, sizeof(v->cluster_uuid), pg_text(rows, 0, UUID));
	if (same_nodes)
		copy_nodes(v, old);
	else
		read_nodes(v, rows);
	if (same_map)
		map_copy(&old->map, &v->map);
	else
		rc = read_map(v, rows);
	if (rc == 0)
		rc = rows->error;
	if (rc < 0) {
		view_free(v);
		return rc;
	}
	w->view = v;
	w->nodes_stamp = stamp;
	w->on_change(w->arg, v);
	view_free(old);
	return 0;
}

static int take(void *arg, struct pg_rows *rows)
{
	struct map_watch *w = arg;
	int schema = (int)pg_int(rows, 0, SCHEMA);

	if (w->phase == SCHEMA_UNKNOWN && schema >= w->db->schema_needed) {
		w->phase = SCHEMA_FOUND;
		return 0;
	}
	w->db->schema_seen = schema;
	if (w->phase == SCHEMA_UNKNOWN)
		return 0;
	(void)mode_from_row(w->db, rows, 0, MODE);
	w->db->mirror_stamp = pg_int(rows, 0, MIRROR_STAMP);
	if (w->db->adopted != pg_bool(rows, 0, ADOPTED))
		pg_pool_verify_again(w->db->pool);
	w->db->adopted = pg_bool(rows, 0, ADOPTED);
	if (w->db->on_job_due != NULL && pg_bool(rows, 0, JOBS_DUE))
		w->db->on_job_due(w->db->job_arg);
	else
		w->job_skips_left =
			w->job_skips_left > 0 ? w->job_skips_left - 1 : w->job_skips;
	return pg_null(rows, 0, EPOCH) ? 0 : update_view(w, rows);
}

/* Twice a second until there is a map, then every two seconds. The jitter only shortens the
 * pause, because changes of mirrors must take effect within that time. */
static int64_t pause_ms(void *arg)
{
	struct map_watch *w = arg;
	int64_t base = w->view == NULL ? PAUSE_MS / 4 : PAUSE_MS;

	if (poller_failed(w->poller))
		w->phase = SCHEMA_UNKNOWN;
	if (w->phase == SCHEMA_FOUND)
		return 0;
	w->seed = w->seed * 1103515245 + 12345;
	return base - base / 40 - (int64_t)(w->seed >> 16) % (base / 10);
}

static const struct poller_kind kind = {
	.what = "the cluster map",
	.server = POLL_EITHER,
	.count = 1,
	.bind = bind,
	.take = take,
	.pause = pause_ms,
};

struct map_watch *map_watch_new(struct metadb *db,
				void (*on_change)(void *arg, const struct cluster_view *view),
				void *arg)
{
	struct map_watch *w = xcalloc(1, sizeof(*w));

	w->db = db;
	w->on_change = on_change;
	w->arg = arg;
	w->seed = (unsigned)clock_now_us();
	w->poller = poller_new(db->loop, &db->router, &kind, w);
	return w;
}

void map_watch_free(struct map_watch *w)
{
	if (w == NULL)
		return;
	poller_free(w->poller);
	view_free(w->view);
	free(w);
}

const struct cluster_view *map_watch_view(const struct map_watch *w)
{
	return w->view;
}

void map_watch_poke(struct map_watch *w)
{
	poller_now(w->poller);
}

void map_watch_skip_job_checks(struct map_watch *w, unsigned polls)
{
	w->job_skips = polls;
}
