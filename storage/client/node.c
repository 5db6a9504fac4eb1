/*
 * A node's state follows its heartbeat. When a link comes up, it is pinged at once, and the
 * answer makes the node up. When a link breaks, the node is down at once. When a node is silent
 * it goes down too, although its links still exist: that happens with a stopped process or a
 * pulled cable.
 *
 * The hedging delay is mean + 4 × mean deviation of the answer times, about the 95th percentile
 * of usual ones, within fixed bounds.
 */
#include "storage/client/node.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>

#include "proto/async/log_ratelimit.h"
#include "proto/async/zkeys.h"
#include "proto/base/address.h"
#include "storage/client/client_private.h"

constexpr int HEDGE_MIN_MS = 20;
constexpr int HEDGE_MAX_MS = 1000;
constexpr int HEDGE_UNKNOWN_MS = 100;
constexpr int LATENCY_OLD_MS = 5000;
constexpr int NODE_RENEW_MS = 30000;
constexpr int NODE_AGAIN_MS = 5000;
#define PADDED_PING_MS	   peer_timeout_ms(15000)
#define HEALTHY_GATEWAY_MS peer_timeout_ms(9000)

static int64_t ping_interval_ms(const struct node *n)
{
	int64_t ms = (int64_t)n->client->node_count * 1000 / NODE_PINGS_MAX;

	return ms > NODE_PING_MS ? ms : NODE_PING_MS;
}

/* An idle node was not asked anything, so its timeouts start now. */
static void end_idle(struct node *n)
{
	if (!n->idle)
		return;
	n->idle = false;
	n->pong_ms = clock_now_ms();
	n->locator.next_ms = n->pong_ms + NODE_SILENCE_MS;
}

void node_mark_used(struct node *n)
{
	end_idle(n);
	n->used_ms = n->client->tick_ms;
	client_wake(n->client);
}

static void set_up(struct node *n, bool up, const char *why)
{
	if (n->up == up)
		return;
	end_idle(n);
	n->up = up;
	n->rekeying = false;
	n->client->reach_known = false;
	client_wake(n->client);
	/* What it answers later counts only when it is up again: it may be another daemon. */
	n->awaited_ms = !up && clock_now_ms() - n->pong_ms > 2 * ping_interval_ms(n)
				? n->pong_ms + NODE_PATIENCE_MS
				: 0;
	log_info(up ? "storage daemon is up" : "storage daemon is down",
		 "node=%u address=%s why=\"%s\"", n->self.id, n->self.control, why);
	if (up) {
		rpc_pump(n);
		return;
	}
	rpc_fail_all(n, ERR_PEER_GONE);
	local_link_close(&n->local);
	read_link_close(n);
}

static bool known_daemon(const struct node *n, const struct wire_pong *pong)
{
	const char *cluster = n->client->cluster_uuid;

	return strcmp(pong->uuid, n->self.uuid) == 0 &&
	       (cluster[0] == '\0' || strcmp(pong->cluster_uuid, cluster) == 0);
}

static bool is_connected(const struct node *n)
{
	return n->control != NULL && (link_up(n->control) || n->rekeying) &&
	       (n->bulk == NULL || link_up(n->bulk) || n->bulk_late_ms > 0);
}

static void count_gain(struct node *n)
{
	bool writable = node_writable(n);

	n->client->gains[n->self.id] += writable && !n->counted;
	n->counted = writable;
}

static void update_state(struct node *n, int64_t now_ms)
{
	int64_t silence = ping_interval_ms(n) - NODE_PING_MS + NODE_SILENCE_MS;

	if (now_ms < n->again_ms)
		set_up(n, false, "cannot create a socket");
	else if (!is_connected(n))
		set_up(n, false, "not connected");
	else if (now_ms - n->pong_ms > silence)
		set_up(n, false, "no response to pings");
	else if (n->wrong_daemon)
		set_up(n, false, "a different daemon responds at this address");
	else if (!(n->state & WIRE_READY))
		set_up(n, false, "not ready");
	else
		set_up(n, true, "responds to pings");
	count_gain(n);
}

static void on_pong(struct call *call, int rc, const struct wire_reply *reply, struct zmsg *)
{
	struct node *n = (struct node *)((char *)call - offsetof(struct node, ping));
	int64_t now = clock_now_ms();
	bool wrong_daemon;

	if (rc < 0 || reply->status < 0)
		return;
	wrong_daemon = !known_daemon(n, &reply->pong);
	if (wrong_daemon && !n->wrong_daemon)
		log_warn("a different storage daemon responds at this address",
			 "node=%u address=%s expected=%s found=%s cluster=%s", n->self.id,
			 n->self.control, n->self.uuid, reply->pong.uuid,
			 reply->pong.cluster_uuid);
	n->wrong_daemon = wrong_daemon;
	n->responded = true;
	if (n->padded) {
		n->padding_lost = false;
		n->padding_due_ms = now + PADDED_PING_MS;
	}
	if (n->up || !n->padding_lost)
		n->pong_ms = now;
	else
		n->ping_ms = 0; /* the next tick sends the padded ping that decides */
	n->state = reply->pong.state;
	if (!wrong_daemon) {
		client_note_epoch(n->client, reply->epoch);
		(void)wire_pg_position_raise(&n->client->pg_position, &reply->pong.pg_position);
		if (reply->pong.healthy_gateway)
			n->client->healthy_gateway_ms = now + HEALTHY_GATEWAY_MS;
		read_link_set_offer(n, &reply->pong.reads);
		write_link_connect(n, &reply->pong.writes);
	}
	update_state(n, now);
}

void node_ping(struct node *n, int64_t now_ms)
{
	struct wire_request req;

	if (n->ping.waiting || n->control == NULL || !link_up(n->control))
		return;
	end_idle(n);
	n->padded = n->responded && now_ms >= n->padding_due_ms;
	n->padding_lost |= n->padded;
	n->responded = false;
	client_request(n->client, WIRE_PING, &req);
	memcpy(req.ping.name, n->client->name, sizeof(req.ping.name));
	memcpy(req.ping.cluster_uuid, n->client->cluster_uuid, sizeof(req.ping.cluster_uuid));
	req.ping.wants_write_offer = n->write_link.wants_offer;
	req.ping.fallback = n->client->fallback;
	req.ping.healthy = n->client->healthy;
	req.ping.padded = n->padded;
	/* Not the same for each, so that they do not all come at once. */
	n->ping_ms = now_ms - ping_interval_ms(n) * (n->self.id % 16) / 64;
	if (link_call(n->control, &n->ping, &req, NULL, 0, NODE_SILENCE_MS, on_pong) < 0)
		return; /* the pipe is full: try again at the next tick */
}

static void on_change(void *arg, bool up)
{
	struct node *n = arg;
	int64_t now = clock_now_ms();

	if (up)
		node_ping(n, now);
	if (n->control != NULL && link_up(n->control))
		n->rekeying = false;
	if (n->bulk != NULL && link_up(n->bulk))
		n->bulk_late_ms = 0;
	/* Whether it is silent only a tick can tell, which knows if this process stood still.
	 */
	if (!n->up || !is_connected(n))
		update_state(n, now);
	else
		rpc_pump(n);
}

static void on_writable(void *arg)
{
	rpc_pump(arg);
}

static void on_released(struct rpc *a, int, const struct wire_reply *, struct zmsg *)
{
	free(a);
}

void node_release_ticket(struct node *n, uint64_t ticket)
{
	struct rpc *a = xcalloc(1, sizeof(*a));

	client_request(n->client, WIRE_RELEASE, &a->req);
	a->req.release.ticket = ticket;
	if (rpc_start(a, n, NULL, 0, clock_now_ms() + NODE_SILENCE_MS, on_released) < 0)
		free(a);
}

/* A reservation was granted to a PUT that has been cancelled meanwhile: release it at once. */
static void on_late(void *arg, const struct wire_reply *reply)
{
	if ((reply->op == WIRE_RESERVE || reply->op == WIRE_PUT) && reply->reserved.ticket != 0)
		node_release_ticket(arg, reply->reserved.ticket);
}

static const struct peer_key *key_of_daemon(void *arg, unsigned)
{
	const struct node *n = arg;

	return &n->self.key;
}

static int open_link(struct node *n, const char *address, struct link **out)
{
	struct link_options options = {.max_frame = WIRE_PIECE_MAX,
				       .hwm = NODE_HWM,
				       .no_heartbeats = out == &n->control,
				       .on_change = on_change,
				       .on_late = on_late,
				       .on_writable = on_writable,
				       .arg = n};

	if (n->self.key.set)
		options.server_key = key_of_daemon;
	return link_open(n->client->loop, n->client->pool, address, &options, out);
}

/* It is tried again; until then the node is down. False: that would not help. */
static bool is_short_of_files(struct node *n, int rc)
{
	static struct log_ratelimit limit;
	struct rlimit files = {};
	unsigned suppressed;

	if (rc != -EMFILE && rc != -ENFILE)
		return false;
	n->again_ms = clock_now_ms() + NODE_AGAIN_MS;
	(void)getrlimit(RLIMIT_NOFILE, &files);
	if (log_ratelimit_allow(&limit, &suppressed))
		log_error("cannot connect to a storage daemon: too many open files; raise the "
			  "limit with ulimit -n or systemd's LimitNOFILE=",
			  "node=%u limit=%llu err=\"%s\" suppressed=%u", n->self.id,
			  (unsigned long long)files.rlim_cur, err_text(rc), suppressed);
	return true;
}

static int open_links(struct node *n, bool bulk)
{
	int rc;

	if (n->self.key.set) {
		if (zkeys_own() == NULL)
			return ERR_DENIED;
		n->own = zkeys_own()->public;
		n->read_only = zkeys_own_is_read_only();
	}
	rc = open_link(n, n->self.control, &n->control);
	if (rc == 0 && bulk)
		rc = open_link(n, n->self.bulk, &n->bulk);
	return rc;
}

bool node_bulk_up(struct node *n)
{
	int rc;

	if (n->bulk != NULL)
		return link_up(n->bulk);
	if (clock_now_ms() < n->again_ms)
		return false; /* the next tick says that it is down */
	rc = open_link(n, n->self.bulk, &n->bulk);
	if (rc == 0)
		n->bulk_late_ms = clock_now_ms() + NODE_CONNECT_MS;
	else if (!is_short_of_files(n, rc))
		fatal("cannot connect to %s: %s", n->self.bulk, err_text(rc));
	return false;
}

static void close_payload_links(struct node *n)
{
	link_close(n->bulk);
	n->bulk = NULL;
	n->bulk_late_ms = 0;
	read_link_close(n);
	write_link_close(n);
}

static void close_links(struct node *n)
{
	if (n->control != NULL)
		link_cancel(n->control, &n->ping);
	link_close(n->control);
	n->control = NULL;
	close_payload_links(n);
}

int node_open(struct store_client *c, const struct cluster_node *self, struct node **out)
{
	struct address bulk;
	struct node *n;
	int rc = address_parse(self->bulk, &bulk);

	if (rc < 0)
		return rc;
	n = xcalloc(1, sizeof(*n));
	n->client = c;
	n->self = *self;
	n->pong_ms = INT64_MIN / 2;
	n->used_ms = clock_now_ms();
	n->lane[LANE_CONTROL].limit = SIZE_MAX;
	n->lane[LANE_SMALL].limit = LANE_SMALL_BYTES;
	n->lane[LANE_CHUNK].limit = LANE_CHUNK_BYTES;
	n->lane[LANE_PIECE].limit = LANE_PIECE_BYTES;
	for (unsigned i = 0; i < LANES; i++)
		TAILQ_INIT(&n->lane[i].queue);
	TAILQ_INIT(&n->rpcs);
	locator_init(n);
	local_link_init(n);
	read_link_init(n);
	rc = open_links(n, false);
	if (rc < 0 && !is_short_of_files(n, rc)) {
		close_links(n);
		read_link_fini(n);
		free(n);
		return rc;
	}
	*out = n;
	return 0;
}

void node_close(struct node *n)
{
	n->up = false;
	rpc_fail_all(n, ERR_PEER_GONE);
	local_link_close(&n->local);
	close_links(n);
	read_link_fini(n);
	locator_fini(n);
	free(n);
}

/*
 * The node is silent although its connections exist: open new ones, so that ZeroMQ frees the
 * bytes that are queued in the old ones. Not from a callback of a link.
 */
static void renew_links(struct node *n)
{
	bool bulk = n->bulk != NULL;
	int rc;

	close_links(n);
	rc = open_links(n, bulk);
	if (rc < 0 && !is_short_of_files(n, rc))
		fatal("cannot reconnect to %s: %s", n->self.control, err_text(rc));
}

bool node_renew(struct node *n, int64_t now_ms)
{
	if (!n->self.key.set || peer_key_same(&n->own, &zkeys_own()->public))
		return false;
	if (n->outdated_ms == 0)
		n->outdated_ms = now_ms;
	if (!TAILQ_EMPTY(&n->rpcs) && now_ms - n->outdated_ms < NODE_RENEW_MS)
		return false;
	n->outdated_ms = 0;
	n->rekeying = n->up;
	n->read_link.port = 0; /* the offer was for the old key */
	end_idle(n);
	rpc_requeue_all(n);
	if (n->up)
		close_payload_links(n);
	renew_links(n);
	update_state(n, now_ms);
	rpc_pump(n);
	return true;
}

bool node_may_rest(const struct node *n, int64_t now_ms)
{
	if (n->idle)
		return NODE_PING_MS == NODE_REST_MS;
	return ping_interval_ms(n) == NODE_REST_MS && n->up && n->responded &&
	       TAILQ_EMPTY(&n->rpcs) && now_ms - n->used_ms > 2 * NODE_REST_MS;
}

/* A node that is down keeps its bulk link, whose failure may be the reason. */
static void release_if_unused(struct node *n, int64_t now_ms)
{
	if (!n->up || !TAILQ_EMPTY(&n->rpcs) || n->local.files.count > 0)
		n->used_ms = now_ms;
	if (now_ms - n->used_ms < NODE_UNUSED_MS)
		return;
	close_payload_links(n);
	local_link_close(&n->local);
	n->local.retry_ms = 0;
	n->idle = n->client->allows_idle && !n->client->fallback && n->responded &&
		  node_writable(n);
}

void node_tick(struct node *n, int64_t now_ms, int64_t paused_ms)
{
	bool was_up = n->up;
	/* A padded ping that has timed out may block its connection. */
	bool blocked = n->padded && n->padding_lost && !n->ping.waiting;

	n->pong_ms += paused_ms;
	n->bulk_late_ms += n->bulk_late_ms > 0 ? paused_ms : 0;
	if (now_ms >= n->bulk_late_ms)
		n->bulk_late_ms = 0;
	update_state(n, now_ms);
	if (now_ms >= n->again_ms && (locator_tick(n, now_ms) || n->control == NULL ||
				      ((was_up || blocked) && !n->up && link_up(n->control))))
		renew_links(n);
	local_link_tick(&n->local, now_ms);
	read_link_tick(n, now_ms, paused_ms);
	write_link_tick(n, now_ms, paused_ms);
	rpc_pump(n);
	release_if_unused(n, now_ms);
	if (!n->idle && (n->client->resting || now_ms - n->ping_ms >= ping_interval_ms(n)))
		node_ping(n, now_ms);
}

static bool has_room(const struct node *n)
{
	return !(n->state & (WIRE_FULL | WIRE_POISONED));
}

bool node_writable(const struct node *n)
{
	return n->up && has_room(n);
}

void node_note_full(struct node *n)
{
	n->state |= WIRE_FULL;
	count_gain(n);
}

bool node_awaited(const struct node *n, int64_t now_ms)
{
	return now_ms < n->awaited_ms && has_room(n);
}

bool node_lagging(const struct node *n)
{
	const struct rpc *a;

	TAILQ_FOREACH(a, &n->rpcs, link)
		if (a->req.op == WIRE_PUT)
			return clock_now_us() - a->sent_us > NODE_LAG_US;
	return false;
}

void node_note_latency(struct node *n, int64_t us)
{
	int64_t error;

	n->latency_ms = clock_now_ms();
	if (n->latency_us == 0) {
		n->latency_us = us;
		n->deviation_us = us / 2;
		return;
	}
	error = us - n->latency_us;
	n->latency_us += error / 8;
	n->deviation_us += ((error < 0 ? -error : error) - n->deviation_us) / 4;
}

int64_t node_latency_us(const struct node *n, int64_t now_ms)
{
	return now_ms - n->latency_ms < LATENCY_OLD_MS ? n->latency_us : 0;
}

int64_t node_hedge_ms(const struct node *n)
{
	int64_t ms = (n->latency_us + 4 * n->deviation_us) / 1000;

	if (n->latency_us == 0)
		return HEDGE_UNKNOWN_MS;
	return ms < HEDGE_MIN_MS ? HEDGE_MIN_MS : ms > HEDGE_MAX_MS ? HEDGE_MAX_MS : ms;
}
