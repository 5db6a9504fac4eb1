/*
 * A get tries members and spares of the chunk's partition in order, and all other nodes when
 * these do not help. The next one is asked after each failed answer and after each hedging
 * delay, at most GET_TRIES at the same time. The first good answer ends the get; the other
 * requests are cancelled and their answers ignored.
 *
 * ERR_NOT_FOUND is returned only when every node of the map was up and answered that it has no
 * copy.
 */
#include "storage/client/get.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/crc32c.h"
#include "proto/base/metrics.h"
#include "storage/client/cache.h"
#include "storage/client/client_private.h"

constexpr int GET_TRIES = 3;

struct
try {
	struct rpc rpc;
	struct local_read local; /* one of the two is busy, or none */
	struct store_get *get;
	uint16_t node;
};

struct store_get {
	struct store_client *client;
	struct wire_pair chunk;
	uint32_t offset;
	uint32_t length;
	char rq[LOG_RQ_MAX];
	int64_t deadline_ms;
	struct read_source near[COPIES_MAX]; /* members and spares that are up, in order */
	struct read_source *others;	     /* NULL: not needed until now */
	size_t near_count, others_count;
	size_t next;	 /* of `near`, then of `others` */
	bool incomplete; /* a node could not be asked */
	bool finished;
	bool here;		  /* read from a disk of this machine */
	struct local_read cached; /* before any try */
	struct try tries[GET_TRIES];
	struct timer hedge;
	struct timer deadline;
	struct deferred give_up; /* no candidate is left: report it in the next turn */
	store_get_fn *done;
	void *arg;
};

static void advance(struct store_get *g);

static bool is_idle(const struct try *t)
{
	return t->rpc.state == RPC_IDLE && t->local.replica == NULL;
}

/* The node did not answer for so long. */
static void note_slow(struct node *n, int64_t since_us)
{
	int64_t us = clock_now_us() - since_us;

	if (n != NULL && us > n->latency_us)
		node_note_latency(n, us);
}

/* Another node was faster. What we know of this one: it takes at least this long. */
static void give_up(struct try *t)
{
	if (t->rpc.state == RPC_SENT)
		note_slow(t->rpc.node, t->rpc.sent_us);
	if (t->local.replica != NULL)
		note_slow(client_node(t->get->client, t->node), t->local.started_us);
	rpc_cancel(&t->rpc);
	local_read_cancel_slow(&t->local);
}

static void finish(struct store_get *g, int rc, struct buf *piece)
{
	assert(!g->finished);
	g->finished = true;
	timer_stop(&g->hedge);
	timer_stop(&g->deadline);
	local_read_cancel(&g->cached);
	for (unsigned i = 0; i < GET_TRIES; i++)
		give_up(&g->tries[i]);
	g->done(g->arg, rc, piece);
}

static bool is_member(const struct store_get *g, uint16_t node)
{
	return g->client->map.table != NULL &&
	       map_is_member(&g->client->map, partition_of(g->chunk.digest), node);
}

bool blocks_good(const unsigned char *data, size_t len, const uint32_t *crc)
{
	for (size_t at = 0; at < len; at += WIRE_BLOCK) {
		size_t n = len - at < WIRE_BLOCK ? len - at : WIRE_BLOCK;

		if (crc32c_add(0, data + at, n) != *crc++)
			return false;
	}
	return true;
}

/* Is the payload complete, and do its checksums match? */
static int check_piece(const struct store_get *g, const struct wire_got *got,
		       const struct zmsg *msg)
{
	uint32_t blocks = (g->length + WIRE_BLOCK - 1) / WIRE_BLOCK;
	const struct buf *b;

	if (msg->parts != 1 || got->crcs != blocks || got->total != g->chunk.len)
		return ERR_CORRUPT;
	b = msg->part[0];
	if (b->len != g->length)
		return ERR_CORRUPT;
	return blocks_good(b->data, b->len, got->crc) ? 0 : ERR_CORRUPT;
}

/* Tell the daemon to verify a bad copy; the answer is ignored. */
static void on_verified(struct rpc *a, int, const struct wire_reply *, struct zmsg *)
{
	free(a);
}

constexpr int VERIFY_TIMEOUT_MS = 10000;

static void notify_bad(struct store_get *g, struct node *n)
{
	struct rpc *a = xcalloc(1, sizeof(*a));

	client_request(g->client, WIRE_VERIFY, &a->req);
	a->req.verify.pair = g->chunk;
	if (rpc_start(a, n, NULL, 0, clock_now_ms() + VERIFY_TIMEOUT_MS, on_verified) < 0)
		free(a);
}

/* found_here: the daemon itself found its copy good. */
static void note_failure(struct store_get *g, uint16_t node, int rc, bool found_here)
{
	struct node *n = client_node(g->client, node);

	if (rc != ERR_NOT_FOUND)
		g->incomplete = true;
	if (n == NULL || (rc != ERR_NOT_FOUND && rc != ERR_CORRUPT))
		return;
	if (rc == ERR_CORRUPT)
		client_report_copy(g->client, STORE_COPY_BAD, n, &g->chunk);
	else if (is_member(g, node))
		client_report_copy(g->client, STORE_COPY_MISSING, n, &g->chunk);
	if (found_here)
		notify_bad(g, n);
}

/* A good piece has come, which was asked for at started_us. */
static void note_success(struct store_get *g, const struct try *t, int64_t started_us,
			 uint64_t gen)
{
	struct node *n = client_node(g->client, t->node);

	if (n == NULL)
		return;
	node_note_latency(n, clock_now_us() - started_us);
	/* The bytes are good, but of another generation: the requested copy is missing there.
	 */
	if (gen != g->chunk.gen && is_member(g, t->node))
		client_report_copy(g->client, STORE_COPY_MISSING, n, &g->chunk);
}

static bool ask_daemon(struct store_get *g, struct try *t, bool verified);

static void on_answer(struct rpc *a, int rc, const struct wire_reply *reply, struct zmsg *msg)
{
	struct try *t = (struct try *)((char *)a - offsetof(struct try, rpc));
	struct store_get *g = t->get;
	struct buf *piece;
	bool answered;

	if (rc == 0)
		rc = reply->status;
	answered = rc == 0;
	if (answered)
		rc = check_piece(g, &reply->got, msg);
	/* Once more, so that the daemon verifies its copy, and looks for another. */
	if (rc < 0 && rc != ERR_NOT_FOUND && a->streamed && ask_daemon(g, t, true))
		return;
	if (rc < 0) {
		metric_inc(M_STORE_GET_NEXT);
		note_failure(g, t->node, rc, answered);
		advance(g);
		return;
	}
	if (a->streamed)
		metric_inc(M_STORE_GET_STREAMED);
	note_success(g, t, a->sent_us, reply->got.gen);
	piece = msg->part[0];
	msg->part[0] = NULL;
	finish(g, 0, piece);
}

/* Send the request to the try's node. */
static bool ask_daemon(struct store_get *g, struct try *t, bool verified)
{
	struct node *n = client_node(g->client, t->node);

	if (n == NULL || !n->up)
		return false;
	client_request(g->client, WIRE_GET, &t->rpc.req);
	memcpy(t->rpc.req.rq, g->rq, sizeof(g->rq));
	t->rpc.req.get.pair = g->chunk;
	t->rpc.req.get.offset = g->offset;
	t->rpc.req.get.length = g->length;
	t->rpc.verified = verified;
	return rpc_start(&t->rpc, n, NULL, 0, g->deadline_ms, on_answer) == 0;
}

static void on_local(struct local_read *r, struct buf *piece, uint64_t gen)
{
	struct try *t = (struct try *)((char *)r - offsetof(struct try, local));
	struct store_get *g = t->get;

	g->client->reads_here = piece != NULL;
	if (piece == NULL) {
		if (!ask_daemon(g, t, false)) {
			g->incomplete = true;
			advance(g);
		}
		return;
	}
	g->here = true;
	metric_inc(M_STORE_GET_LOCAL);
	note_success(g, t, r->started_us, gen);
	finish(g, 0, piece);
}

static struct try *idle_try(struct store_get *g)
{
	for (unsigned i = 0; i < GET_TRIES; i++)
		if (is_idle(&g->tries[i]))
			return &g->tries[i];
	return NULL;
}

static bool is_busy(const struct store_get *g)
{
	for (unsigned i = 0; i < GET_TRIES; i++)
		if (!is_idle(&g->tries[i]))
			return true;
	return false;
}

static struct read_source source_of(const struct node *n, int64_t now)
{
	return (struct read_source){.id = n->self.id,
				    .latency_us = node_latency_us(n, now),
				    .in_flight = n->pieces};
}

/* Is another piece of the chunk in flight? The daemon's kernel then reads ahead into this one.
 */
static bool is_reading(const struct node *n, const struct wire_pair *chunk)
{
	const struct rpc *a;

	TAILQ_FOREACH(a, &n->rpcs, link)
		if (a->req.op == WIRE_GET &&
		    memcmp(a->req.get.pair.digest, chunk->digest, sizeof(chunk->digest)) == 0)
			return true;
	return false;
}

/* One that has read the chunk into memory comes before all others, which would have to. */
static void ready_first(const struct store_client *c, const struct wire_pair *chunk,
			struct read_source *nodes, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		struct read_source ready = nodes[i];
		struct node *n = client_node(c, ready.id);

		if (!local_replica_prefetched(&n->local.files, chunk) && !is_reading(n, chunk))
			continue;
		memmove(nodes + 1, nodes, i * sizeof(*nodes));
		nodes[0] = ready;
		return;
	}
}

size_t near_sources(const struct store_client *c, const struct wire_pair *chunk,
		    struct read_source out[COPIES_MAX])
{
	const uint16_t *row = client_row(c, chunk);
	int64_t now = clock_now_ms();
	size_t count = 0;

	for (unsigned i = 0; row != NULL && i < c->map.replicas + MAP_SPARES; i++) {
		const struct node *n = client_node(c, row[i]);

		if (n != NULL && n->up)
			out[count++] = source_of(n, now);
	}
	placement_read_order(row, c->map.replicas, out, count);
	ready_first(c, chunk, out, count);
	return count;
}

static bool is_near(const struct store_get *g, uint16_t id)
{
	for (size_t i = 0; i < g->near_count; i++)
		if (g->near[i].id == id)
			return true;
	return false;
}

/* All that are up and not among the near ones. */
static void find_others(struct store_get *g)
{
	const struct store_client *c = g->client;
	int64_t now = clock_now_ms();
	const struct node *n;

	g->others = xcalloc(c->node_count + 1, sizeof(*g->others));
	if (c->node_count == 0)
		g->incomplete = true;
	TAILQ_FOREACH(n, &c->nodes, link) {
		if (!n->up)
			g->incomplete = true;
		else if (!is_near(g, n->self.id))
			g->others[g->others_count++] = source_of(n, now);
	}
	placement_read_order(NULL, 0, g->others, g->others_count);
}

/* False: all were asked. */
static bool next_candidate(struct store_get *g, uint16_t *id)
{
	if (g->next >= g->near_count && g->others == NULL)
		find_others(g);
	if (g->next >= g->near_count + g->others_count)
		return false;
	*id = g->next < g->near_count ? g->near[g->next].id
				      : g->others[g->next - g->near_count].id;
	g->next++;
	return true;
}

/* False: no candidate is left, or too many requests are in flight. */
static bool ask_next(struct store_get *g)
{
	struct try *t = idle_try(g);
	uint16_t id;

	while (t != NULL && next_candidate(g, &id)) {
		struct node *n = client_node(g->client, id);

		if (n == NULL || !n->up) {
			g->incomplete = true;
			continue;
		}
		t->get = g;
		t->node = id;
		if (local_read_start(&t->local, &n->local.files, &g->chunk, g->offset,
				     g->length, on_local) ||
		    ask_daemon(g, t, false)) {
			timer_start(&g->hedge, node_hedge_ms(n));
			return true;
		}
		g->incomplete = true;
	}
	return false;
}

static void advance(struct store_get *g)
{
	if (!ask_next(g) && !is_busy(g))
		deferred_queue(&g->give_up);
}

static void on_give_up(void *arg)
{
	struct store_get *g = arg;

	if (!g->finished)
		finish(g, g->incomplete ? ERR_UNAVAILABLE : ERR_NOT_FOUND, NULL);
}

static void on_hedge(void *arg)
{
	struct store_get *g = arg;

	if (ask_next(g))
		metric_inc(M_STORE_GET_HEDGED);
}

static void on_deadline(void *arg)
{
	struct store_get *g = arg;

	finish(g, -ETIMEDOUT, NULL);
}

static struct store_get *get_new(struct store_client *c, const struct wire_pair *chunk,
				 uint32_t offset, uint32_t length, int64_t timeout_ms,
				 store_get_fn *done, void *arg)
{
	struct store_get *g = xcalloc(1, sizeof(*g));

	assert(offset % WIRE_BLOCK == 0 && length >= 1 && length <= WIRE_PIECE_MAX);
	assert(offset < chunk->len && length <= chunk->len - offset);
	assert(length % WIRE_BLOCK == 0 || offset + length == chunk->len);
	assert(timeout_ms > 0);
	g->client = c;
	g->chunk = *chunk;
	g->offset = offset;
	g->length = length;
	g->deadline_ms = clock_now_ms() + timeout_ms;
	g->done = done;
	g->arg = arg;
	snprintf(g->rq, sizeof(g->rq), "%s", log_rq());
	timer_init(&g->hedge, c->loop, on_hedge, g);
	timer_init(&g->deadline, c->loop, on_deadline, g);
	deferred_init(&g->give_up, c->loop, on_give_up, g);
	timer_start(&g->deadline, timeout_ms);
	c->operations++;
	return g;
}

static struct store_get *ask_daemons(struct store_get *g)
{
	g->near_count = near_sources(g->client, &g->chunk, g->near);
	advance(g);
	return g;
}

static void on_cached(struct local_read *r, struct buf *piece, uint64_t)
{
	struct store_get *g =
		(struct store_get *)((char *)r - offsetof(struct store_get, cached));

	g->here = piece != NULL;
	if (piece != NULL)
		finish(g, 0, piece);
	else
		ask_daemons(g);
}

struct store_get *store_get_start(struct store_client *c, const struct wire_pair *chunk,
				  uint32_t offset, uint32_t length, int64_t timeout_ms,
				  store_get_fn *done, void *arg)
{
	struct store_get *g = get_new(c, chunk, offset, length, timeout_ms, done, arg);

	if (c->cache != NULL && local_read_start(&g->cached, chunk_cache_files(c->cache), chunk,
						 offset, length, on_cached))
		return g;
	return ask_daemons(g);
}

struct store_get *store_get_uncached(struct store_client *c, const struct wire_pair *chunk,
				     uint32_t offset, uint32_t length, int64_t timeout_ms,
				     store_get_fn *done, void *arg)
{
	return ask_daemons(get_new(c, chunk, offset, length, timeout_ms, done, arg));
}

bool store_get_was_here(const struct store_get *g)
{
	return g->here;
}

void store_get_end(struct store_get *g)
{
	if (g == NULL)
		return;
	for (unsigned i = 0; i < GET_TRIES; i++) {
		rpc_cancel(&g->tries[i].rpc);
		local_read_cancel(&g->tries[i].local);
	}
	local_read_cancel(&g->cached);
	timer_fini(&g->hedge);
	timer_fini(&g->deadline);
	deferred_cancel(&g->give_up);
	g->client->operations--;
	free(g->others);
	free(g);
}
