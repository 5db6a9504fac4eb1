/*
 * Loads the cluster layout and converts it to the planner's input. The four statements share
 * one round trip, and are repeated if the map changed between them. Code that acts on a layout
 * must check that its epoch is still current.
 */
#include "metadb/cluster/layout.h"

#include <stdlib.h>
#include <string.h>

#include "metadb/cluster/cluster_private.h"
#include "metadb/core/metadb_private.h"

/*
 * The minimum time between two rebalancing epochs, and how long completed moves wait for
 * others.
 */
#define EPOCH_PAUSE "interval '5 seconds'"
#define FILLED_WAIT "interval '1 minute'"

const char *node_state_name(enum node_state s)
{
	static const char *const names[] = {"waiting", "active", "draining", "out"};

	return names[s];
}

static void read_nodes(struct layout *l, struct arena *a, struct pg_rows *r)
{
	l->nodes = (size_t)pg_rows_count(r);
	l->node = arena_alloc(a, l->nodes * sizeof(l->node[0]) + 1);
	for (int i = 0; i < (int)l->nodes; i++)
		l->node[i] = (struct layout_node){
			.id = (uint16_t)pg_int(r, i, 0),
			.state = (enum node_state)pg_int(r, i, 1),
			.remove_when_empty = pg_bool(r, i, 2),
			.reachable = pg_bool(r, i, 3),
			.name = arena_strdup(a, pg_text(r, i, 4)),
			.host = arena_strdup(a, pg_text(r, i, 5)),
			.zone = arena_strdup(a, pg_text(r, i, 6)),
			.bytes = pg_int(r, i, 7),
			.used = pg_int(r, i, 8),
			.weight = (unsigned)pg_int(r, i, 9),
			.uuid = arena_strdup(a, pg_text(r, i, 10)),
			.since_heartbeat_ms = pg_int(r, i, 11),
			.downtime_ms = pg_int(r, i, 12),
			.max_bytes = pg_int(r, i, 13),
			.filesystem = pg_int(r, i, 14),
			.capacity = pg_int(r, i, 15),
			.shares_filesystem = pg_bool(r, i, 16),
			.enlarged = pg_bool(r, i, 17),
			.reports_host = pg_bool(r, i, 18),
			.host_is_zone = pg_bool(r, i, 19),
			.host_group = (uint16_t)pg_int(r, i, 20),
			.on_host_us = pg_int(r, i, 21),
			.disk_error =
				pg_null(r, i, 22) ? NULL : arena_strdup(a, pg_text(r, i, 22)),
		};
}

static void read_moves(struct layout *l, struct arena *a, struct pg_rows *r)
{
	l->moves = (size_t)pg_rows_count(r);
	l->move = arena_alloc(a, l->moves * sizeof(l->move[0]) + 1);
	l->filled = arena_alloc(a, l->moves * sizeof(l->filled[0]) + 1);
	for (int i = 0; i < (int)l->moves; i++) {
		l->move[i] = (struct plan_move){.part = (uint16_t)pg_int(r, i, 0),
						.from = (uint16_t)pg_int(r, i, 1),
						.to = (uint16_t)pg_int(r, i, 2),
						.why = (enum plan_why)pg_int(r, i, 3)};
		l->filled[i] = pg_bool(r, i, 4);
		l->busy += l->move[i].from != 0 || !l->filled[i];
		l->growth += l->move[i].from == 0;
		l->grown += l->move[i].from == 0 && l->filled[i] && !pg_null(r, i, 6) &&
			    pg_bool(r, i, 6);
		l->waited =
			l->waited || (l->move[i].from != 0 && l->filled[i] && pg_bool(r, i, 5));
		l->balancing = l->balancing || l->move[i].why == PLAN_BALANCE;
	}
}

static void read_cluster(struct layout *l, struct arena *a, struct pg_rows *r)
{
	l->zone_replicas = (unsigned)pg_int(r, 0, 0);
	l->paused = pg_bool(r, 0, 1);
	l->lost = pg_int(r, 0, 2);
	l->lost_hot = pg_int(r, 0, 12);
	l->heartbeats_stale = !pg_bool(r, 0, 13);
	l->replicas = pg_int(r, 0, 3) == 0 ? l->map.replicas : (unsigned)pg_int(r, 0, 3);
	l->extras_kept = pg_bool(r, 0, 4);
	l->extras_due = pg_bool(r, 0, 5);
	l->last_round = pg_bool(r, 0, 6);
	l->out_paused = pg_bool(r, 0, 7);
	l->mode = (unsigned)pg_int(r, 0, 8);
	l->extras = l->extras_kept ? (unsigned)pg_int(r, 0, 9) : 0;
	l->stuck_writer = pg_null(r, 0, 10) ? NULL : arena_strdup(a, pg_text(r, 0, 10));
}

static int read_map(struct layout *l, struct pg_rows *r)
{
	struct slice parts;

	if (pg_rows_count(r) == 0)
		return 0;
	parts = pg_bytes(r, 0, 1);
	l->recent = pg_bool(r, 0, 2);
	l->balancing = strcmp(pg_text(r, 0, 3), EVENING) == 0;
	return map_decode(parts.data, parts.len, pg_int(r, 0, 0), &l->map);
}

/* Returns 1 if the map changed during the read. */
static int await_read(struct metadb *db, struct arena *a, struct layout *out)
{
	struct pg_tx *tx = pg_tx_new(db, a, PG_READ);
	struct pg_stmt *s;
	int rc;

	*out = (struct layout){};
	pg_tx_add(tx, "SELECT epoch, parts, created_at > now() - " EPOCH_PAUSE
		      ", reason FROM cluster_map ORDER BY epoch DESC LIMIT 1");
	s = pg_tx_add(
		tx,
		"SELECT id, state, leaves, seen_at > now() - " HEARTBEAT_TIMEOUT_SQL ", name, "
		"node_host(node), zone, "
		"coalesce(nullif(counted_bytes, 0), total_bytes) / 100 * weight, "
		"used_bytes, weight, uuid::text, "
		"(extract(epoch FROM now() - seen_at) * 1000)::bigint, silent_ms, "
		"total_bytes, filesystem, " NODE_CAPACITY_SQL ", " NODE_SHARERS_SQL " > 1, "
		"state = 1 AND counted_bytes > 0 AND total_bytes > counted_bytes / 4 * 5, "
		"reported_host <> '', node_host_is_zone(node), host_group, "
		"(extract(epoch FROM now() - host_since) * 1000000)::bigint,"
		" " NODE_DISK_ERROR_SQL " "
		"FROM node WHERE retired_at IS NULL ORDER BY id");
	pg_bind_int8(s, heartbeat_timeout_ms());
	pg_tx_add(tx,
		  "SELECT m.part, m.from_node, m.to_node, m.why, m.filled_at IS NOT NULL "
		  "AND m.to_incarnation = n.incarnation, "
		  "coalesce(m.filled_at < now() - " FILLED_WAIT ", false), "
		  "m.filled_at > least(c.grown_at, now() - " FILLED_WAIT ") FROM cluster c, "
		  "partition_move m JOIN node n ON n.id = m.to_node ORDER BY m.part");
	s = pg_tx_add(
		tx,
		"SELECT zone_copies, coalesce(moves_paused_until > now(), false), "
		"(SELECT count(*) FROM blob WHERE lost_at IS NOT NULL), replicas, "
		"coalesce(extras_kept_until > deletion_time(), false), "
		"coalesce(extras_kept_until <= deletion_time() OR EXISTS (SELECT FROM node n "
		"WHERE retired_at IS NULL AND fills_up(n)), false), "
		"grown_at IS NOT NULL, "
		"coalesce(out_paused_until > now(), false), (SELECT mode FROM registry_mode), "
		"extras, stuck_writer(), (SELECT coalesce(max(epoch), 0) FROM cluster_map), "
		"(SELECT count(*) FROM blob WHERE lost_at IS NOT NULL AND NOT cold), "
		"keeper_running(" HEARTBEAT_TIMEOUT_SQL ") FROM cluster");
	pg_bind_int8(s, heartbeat_timeout_ms());
	rc = await_pg_tx(tx);
	if (rc < 0)
		return rc;
	rc = read_map(out, pg_tx_rows(tx, 0));
	read_nodes(out, a, pg_tx_rows(tx, 1));
	read_moves(out, a, pg_tx_rows(tx, 2));
	read_cluster(out, a, pg_tx_rows(tx, 3));
	rc = rc < 0 ? rc : pg_tx_error(tx);
	if (rc == 0)
		rc = pg_int(pg_tx_rows(tx, 3), 0, 11) != out->map.epoch;
	if (rc != 0)
		layout_fini(out);
	return rc;
}

int await_layout(struct metadb *db, struct arena *a, struct layout *out)
{
	int rc;

	do
		rc = await_read(db, a, out);
	while (rc == 1);
	return rc;
}

void layout_fini(struct layout *l)
{
	map_fini(&l->map);
}

bool layout_has_place(const struct layout *l, uint16_t node)
{
	for (size_t i = 0; i < (size_t)PARTITIONS * (l->map.replicas + MAP_SPARES); i++)
		if (l->map.table[i] == node)
			return true;
	return false;
}

unsigned layout_places(const struct layout *l, uint16_t node)
{
	unsigned places = 0;

	for (unsigned p = 0; p < PARTITIONS; p++)
		places += map_is_member(&l->map, p, node);
	return places;
}

static struct plan_node plan_node(const struct layout *l, const struct layout_node *n,
				  struct arena *a)
{
	struct plan_node out = {.id = n->id,
				.host = n->host,
				.zone = n->zone,
				.bytes = (uint64_t)n->bytes,
				.max_bytes = (uint64_t)n->max_bytes,
				.used = (uint64_t)n->used,
				.filesystem = n->filesystem,
				.capacity = (uint64_t)n->capacity,
				.unreachable = layout_node_down(n)};

	if (n->host_group != 0) {
		out.host = arena_printf(a, "group %u", n->host_group);
		out.zone = n->host_is_zone ? out.host : n->zone;
	}
	out.state = n->state == NODE_OUT	? PLAN_OUT
		    : n->state == NODE_DRAINING ? PLAN_DRAINING
						: PLAN_ACTIVE;
	for (size_t i = 0; i < l->moves; i++)
		out.incoming += l->move[i].to == n->id && !l->filled[i];
	return out;
}

/*
 * Counts, by node ID, the replicas that the map does not list: completed move targets, and
 * replicas that are kept after a reduction. Returns their total.
 */
static size_t count_extras(const struct layout *l, uint32_t *extras)
{
	size_t sum = 0;
	size_t at = 0;

	for (unsigned p = 0; p < PARTITIONS; p++) {
		const uint16_t *spare = map_row(&l->map, p) + l->map.replicas;
		uint16_t to = MAP_NODE_NONE;

		if (at < l->moves && l->move[at].part == p) {
			to = l->filled[at] ? l->move[at].to : to;
			at++;
		}
		extras[to]++;
		sum += to != MAP_NODE_NONE;
		for (unsigned i = 0; i < l->extras && i < MAP_SPARES; i++)
			if (spare[i] != MAP_NODE_NONE && spare[i] != to) {
				extras[spare[i]]++;
				sum++;
			}
	}
	return sum;
}

/*
 * Subtracts those replicas from `used`. They will be deleted, or the planner already counts
 * them as moves.
 */
static void subtract_extras(const struct layout *l, struct plan_input *in,
			    struct plan_node *node, uint64_t used)
{
	uint32_t *extras = xcalloc(UINT16_MAX + 1, sizeof(*extras));
	size_t copies = (size_t)l->map.replicas * PARTITIONS + count_extras(l, extras);

	in->partition_bytes = used / copies;
	for (size_t i = 0; i < in->node_count; i++) {
		uint64_t bytes = extras[node[i].id] * in->partition_bytes;

		node[i].used -= bytes < node[i].used ? bytes : node[i].used;
	}
	free(extras);
}

void layout_input(const struct layout *l, struct arena *a, struct plan_input *out)
{
	struct plan_node *node = arena_alloc(a, l->nodes * sizeof(*node) + 1);
	uint64_t used = 0;

	*out = (struct plan_input){.table = &l->map,
				   .nodes = node,
				   .pending = l->move,
				   .pending_count = l->moves,
				   .replicas = l->replicas,
				   .slots = PARTITIONS,
				   .spares_hold = l->extras_kept,
				   .zone_replicas = l->zone_replicas,
				   .balancing = l->balancing};
	for (size_t i = 0; i < l->nodes; i++) {
		used += (uint64_t)l->node[i].used;
		if (l->node[i].state != NODE_WAITING)
			node[out->node_count++] = plan_node(l, &l->node[i], a);
	}
	subtract_extras(l, out, node, used);
}
