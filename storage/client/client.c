/*
 * The client's copy of the map and its nodes, one timer, and what all operations share.
 *
 * A node that is in the new list with the same identity and addresses keeps its connections and
 * its requests in flight.
 */
#include "storage/client/client.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/metrics.h"
#include "storage/client/cache.h"
#include "storage/client/client_private.h"

constexpr int PROBLEM_LOG_MS = 1000;
constexpr int TICK_MS = 250;
constexpr int STALE_TELL_MS = 1000;
constexpr int FEW_NODES = 4;

/* After a key rotation, one node reconnects in each tick, which spreads out the handshakes. */
static void renew_one(struct store_client *c, int64_t now)
{
	struct node *n;

	TAILQ_FOREACH(n, &c->nodes, link)
		if (node_renew(n, now)) {
			client_wake(c);
			return;
		}
}

/* Pings the idle nodes, in turn unless they are few, so that their number hardly affects the
 * cost. A gateway with a fault asks all of them for a healthy one. */
static void ping_idle_nodes(struct store_client *c, int64_t now, bool all)
{
	struct node *n, *oldest = NULL;

	if (!all && now < c->idle_ping_ms)
		return;
	c->idle_ping_ms = now + NODE_IDLE_PING_MS - TICK_MS / 2; /* the nearest tick */
	TAILQ_FOREACH(n, &c->nodes, link) {
		if (!n->idle)
			continue;
		if (all || !c->healthy || c->node_count <= FEW_NODES ||
		    now - n->ping_ms >= NODE_IDLE_PING_MAX_MS)
			node_ping(n, now);
		else if (oldest == NULL || n->ping_ms < oldest->ping_ms)
			oldest = n;
	}
	if (oldest != NULL)
		node_ping(oldest, now);
}

static void schedule_tick(struct store_client *c)
{
	int64_t us = timer_start_aligned(&c->tick, c->resting ? NODE_REST_MS : TICK_MS);

	c->tick_due_ms = clock_now_ms() + us / 1000;
}

void client_wake(struct store_client *c)
{
	if (!c->resting)
		return;
	c->resting = false;
	schedule_tick(c);
}

static bool may_rest(const struct store_client *c, int64_t now)
{
	const struct node *n;

	TAILQ_FOREACH(n, &c->nodes, link)
		if (!node_may_rest(n, now))
			return false;
	return c->node_count > 0 && c->operations == 0 && !c->fallback;
}

static void on_tick(void *arg)
{
	struct store_client *c = arg;
	int64_t now = clock_now_ms();
	int64_t late = now - c->tick_due_ms;
	bool lost_node = false;
	struct node *n;

	c->resting = may_rest(c, now);
	/* If this process itself was not running, the nodes were not silent. */
	TAILQ_FOREACH(n, &c->nodes, link) {
		bool was_up = n->up;

		if (!n->idle)
			node_tick(n, now, late > TICK_MS ? late : 0);
		lost_node |= was_up && !n->up;
	}
	/* The cause of a timeout, such as a network failure or a revoked key, may affect all
	 * nodes. */
	ping_idle_nodes(c, now, lost_node || c->fallback);
	c->tick_ms = now;
	renew_one(c, now);
	metric_set(M_STORE_NODES, store_client_nodes_up(c));
	put_on_tick(c);
	if (c->cache != NULL)
		chunk_cache_tick(c->cache, now);
	if (c->newest_epoch > c->map.epoch)
		deferred_queue(&c->stale);
	schedule_tick(c);
}

static void on_stale(void *arg)
{
	struct store_client *c = arg;
	int64_t now = clock_now_ms();

	if (c->newest_epoch <= c->map.epoch || now - c->stale_told_ms < STALE_TELL_MS)
		return;
	c->stale_told_ms = now;
	c->hooks.on_stale(c->hooks.arg, c->newest_epoch);
}

struct store_client *store_client_new(struct loop *l, struct buf_pool *pool, const char *name,
				      const struct store_hooks *hooks)
{
	struct store_client *c = xcalloc(1, sizeof(*c));

	assert(hooks->on_stale != NULL);
	c->loop = l;
	c->pool = pool;
	c->hooks = *hooks;
	c->stale_told_ms = INT64_MIN / 2;
	c->problem_log_ms = INT64_MIN / 2;
	snprintf(c->name, sizeof(c->name), "%s", name);
	TAILQ_INIT(&c->nodes);
	c->node_by_id = xcalloc(UINT16_MAX + 1, sizeof(struct node *));
	c->gains = xcalloc(UINT16_MAX + 1, sizeof(*c->gains));
	TAILQ_INIT(&c->puts);
	deferred_init(&c->stale, l, on_stale, c);
	timer_init(&c->tick, l, on_tick, c);
	schedule_tick(c);
	c->tick_ms = clock_now_ms();
	return c;
}

void store_client_allow_idle(struct store_client *c)
{
	c->allows_idle = true;
}

bool store_client_resting(const struct store_client *c)
{
	return c->resting;
}

static void drop_node(struct store_client *c, struct node *n)
{
	TAILQ_REMOVE(&c->nodes, n, link);
	c->node_by_id[n->self.id] = NULL;
	c->node_count--;
	node_close(n);
}

void store_client_free(struct store_client *c)
{
	struct node *n;

	if (c == NULL)
		return;
	put_drop_all(c);
	chunk_cache_free(c->cache);
	while ((n = TAILQ_FIRST(&c->nodes)) != NULL)
		drop_node(c, n);
	assert(c->operations == 0);
	deferred_cancel(&c->stale);
	timer_fini(&c->tick);
	map_fini(&c->map);
	free(c->node_by_id);
	free(c->gains);
	free(c);
}

static bool same_node(const struct cluster_node *a, const struct cluster_node *b)
{
	return a->id == b->id && strcmp(a->uuid, b->uuid) == 0 &&
	       strcmp(a->control, b->control) == 0 && strcmp(a->bulk, b->bulk) == 0 &&
	       peer_key_same(&a->key, &b->key);
}

static void close_absent(struct store_client *c, const struct cluster_node *nodes, size_t count)
{
	struct node *n, *next;

	for (n = TAILQ_FIRST(&c->nodes); n != NULL; n = next) {
		size_t i = 0;

		next = TAILQ_NEXT(n, link);
		while (i < count && !same_node(&n->self, &nodes[i]) &&
		       !same_node(&n->locator.registered, &nodes[i]))
			i++;
		if (i == count)
			drop_node(c, n);
		else
			n->locator.registered = nodes[i];
	}
}

static void open_new(struct store_client *c, const struct cluster_node *nodes, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		struct node *n;
		int rc;

		if (client_node(c, nodes[i].id) != NULL)
			continue;
		rc = node_open(c, &nodes[i], &n);
		if (rc == ERR_DENIED) {
			log_error("storage daemon requires a cluster key; set cluster.key_file",
				  "node=%u control=%s", nodes[i].id, nodes[i].control);
			continue;
		}
		if (rc < 0) {
			log_error("storage daemon has no usable address",
				  "node=%u control=%s bulk=%s err=\"%s\"", nodes[i].id,
				  nodes[i].control, nodes[i].bulk, err_text(rc));
			continue;
		}
		TAILQ_INSERT_TAIL(&c->nodes, n, link);
		c->node_by_id[n->self.id] = n;
		c->node_count++;
		client_wake(c);
	}
}

static void mark_nodes_in_map(struct store_client *c)
{
	struct node *n;

	TAILQ_FOREACH(n, &c->nodes, link)
		n->in_map = false;
	for (unsigned part = 0; c->map.table != NULL && part < PARTITIONS; part++) {
		const uint16_t *row = map_row(&c->map, part);

		for (unsigned i = 0; i < c->map.replicas + MAP_SPARES; i++)
			if ((n = client_node(c, row[i])) != NULL)
				n->in_map = true;
	}
}

void store_client_set_map(struct store_client *c, const char *cluster_uuid,
			  const struct cluster_map *map, const struct cluster_node *nodes,
			  size_t count)
{
	bool newer = map != NULL && map->epoch > c->map.epoch;

	if (map != NULL && map->epoch < c->map.epoch)
		return;
	snprintf(c->cluster_uuid, sizeof(c->cluster_uuid), "%s", cluster_uuid);
	if (newer) {
		map_fini(&c->map);
		map_copy(map, &c->map);
	}
	close_absent(c, nodes, count);
	open_new(c, nodes, count);
	mark_nodes_in_map(c);
	c->reach_known = false;
	if (newer) {
		log_info("storage client switched to a new cluster map",
			 "epoch=%lld replicas=%u nodes=%zu", (long long)map->epoch,
			 map->replicas, count);
		put_on_map(c);
	}
}

void store_client_set_fallback(struct store_client *c, bool fallback)
{
	c->fallback = fallback;
	if (fallback)
		client_wake(c);
}

void store_client_set_healthy(struct store_client *c, bool healthy)
{
	c->healthy = healthy;
}

bool store_client_knows_healthy_gateway(const struct store_client *c)
{
	return clock_now_ms() < c->healthy_gateway_ms;
}

const struct wire_pg_position *store_client_pg_position(const struct store_client *c)
{
	return &c->pg_position;
}

bool store_node_up(const struct store_client *c, uint16_t node)
{
	const struct node *n = client_node(c, node);

	return n != NULL && n->up;
}

uint64_t store_node_gains(const struct store_client *c, uint16_t node)
{
	return c->gains[node];
}

static bool is_quorum(const struct store_client *c, unsigned nodes)
{
	return c->map.table != NULL && nodes >= map_write_quorum(c->map.replicas);
}

static enum store_reach compute_reach(const struct store_client *c)
{
	enum store_reach reach = STORE_REACH_WRITES;

	for (unsigned part = 0; part < PARTITIONS; part++) {
		const uint16_t *row = map_row(&c->map, part);
		unsigned up = 0;

		for (unsigned i = 0; i < c->map.replicas; i++)
			up += store_node_up(c, row[i]);
		if (up == 0)
			return STORE_REACH_NONE;
		for (unsigned i = 0; i < MAP_SPARES; i++)
			up += store_node_up(c, row[c->map.replicas + i]);
		if (!is_quorum(c, up))
			reach = STORE_REACH_READS;
	}
	return reach;
}

enum store_reach store_client_reach(struct store_client *c)
{
	if (!c->reach_known && c->map.table != NULL)
		c->reach = compute_reach(c);
	c->reach_known = true;
	return c->reach;
}

bool store_client_writable(const struct store_client *c)
{
	int64_t now = clock_now_ms();
	unsigned writable = 0;
	struct node *n;

	TAILQ_FOREACH(n, &c->nodes, link)
		writable += n->in_map && (node_writable(n) || node_awaited(n, now));
	return is_quorum(c, writable);
}

bool store_client_awaits_key(const struct store_client *c)
{
	struct node *n;

	TAILQ_FOREACH(n, &c->nodes, link)
		if (n->up && n->read_only)
			return true;
	return false;
}

bool store_client_full(const struct store_client *c)
{
	unsigned sound = 0;
	struct node *n;

	TAILQ_FOREACH(n, &c->nodes, link)
		sound += n->in_map && n->up && !(n->state & WIRE_POISONED);
	return is_quorum(c, sound) && !store_client_writable(c);
}

bool store_client_quorum_up(const struct store_client *c)
{
	return is_quorum(c, store_client_map_nodes_up(c));
}

unsigned store_client_map_nodes_up(const struct store_client *c)
{
	unsigned up = 0;
	struct node *n;

	TAILQ_FOREACH(n, &c->nodes, link)
		up += n->up && n->in_map;
	return up;
}

unsigned store_client_nodes_up(const struct store_client *c)
{
	unsigned up = 0;
	struct node *n;

	TAILQ_FOREACH(n, &c->nodes, link)
		up += n->up;
	return up;
}

struct node *client_node(const struct store_client *c, uint16_t id)
{
	return c->node_by_id[id];
}

const uint16_t *client_row(const struct store_client *c, const struct wire_pair *chunk)
{
	if (c->map.table == NULL)
		return NULL;
	return map_row(&c->map, partition_of(chunk->digest));
}

void client_note_epoch(struct store_client *c, int64_t epoch)
{
	if (epoch <= c->newest_epoch)
		return;
	c->newest_epoch = epoch;
	if (epoch > c->map.epoch)
		deferred_queue(&c->stale);
}

void client_report_copy(struct store_client *c, enum store_copy_problem what,
			const struct node *n, const struct wire_pair *chunk)
{
	int64_t now = clock_now_ms();
	char hex[17];

	metric_inc(what == STORE_COPY_BAD ? M_STORE_BAD : M_STORE_MISSING);
	if (c->hooks.on_copy_problem != NULL)
		c->hooks.on_copy_problem(c->hooks.arg, what, n->self.id, chunk);
	/* With a lost disk every read reports a problem: one log line a second is enough. */
	c->problems++;
	if (now - c->problem_log_ms < PROBLEM_LOG_MS)
		return;
	for (unsigned i = 0; i < 8; i++)
		snprintf(hex + (size_t)2 * i, 3, "%02x", chunk->digest[i]);
	log_warn(what == STORE_COPY_BAD ? "a replica is corrupt" : "a replica is missing",
		 "node=%u digest=%s… gen=%llu reports=%u", n->self.id, hex,
		 (unsigned long long)chunk->gen, c->problems);
	c->problem_log_ms = now;
	c->problems = 0;
}

void client_request(const struct store_client *c, enum wire_op op, struct wire_request *out)
{
	memset(out, 0, sizeof(*out));
	out->op = op;
	out->epoch = c->map.epoch;
	snprintf(out->rq, sizeof(out->rq), "%s", log_rq());
}
