/*
 * A put has a state for each copy of the map's row. After every event advance() starts the
 * copies that placement_next_copy() names, then checks whether the quorum is decided.
 *
 *   copy:  IDLE ──start──▶ BUSY ──reply 0──▶ ACKED
 *            ▲               │ └──anything else──▶ FAILED
 *            └─the node is silent
 *   put:   open ──W acked──▶ 0          ──▶ rest: no copy is BUSY any more
 *             └──W impossible──▶ error
 *
 * If daemons refuse because of an old epoch and the quorum cannot be reached, the put waits for
 * the new map and goes on under it, as often as there are newer ones until its deadline. A node
 * that has acknowledged before still has its copy, which counts if the node is in the new row.
 *
 * If the quorum cannot be reached because nodes have fallen silent some seconds ago, they may
 * only stand still: the put goes on when they answer, unless others need its memory. If there
 * is a newer map by then, it goes on under that instead, where others may have their places.
 *
 * A large chunk is encrypted once for all daemons with a write link. The put then keeps
 * only the ciphertext, and decrypts it again if a replica must use the bulk link after all.
 * A write link over loopback carries plaintext.
 *
 * A put lives until its owner has ended it and no copy is in flight. After store_put_end()
 * nothing is reported through the handle.
 */
#include "storage/client/put.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/metrics.h"
#include "proto/settings/settings.h"
#include "storage/client/cache.h"
#include "storage/client/client_private.h"
#include "storage/client/placement.h"

/* If the quorum is not reached after this time, spares are used for copies in flight. */
constexpr int PUT_SLOW_MS = 1000;
/* How long a put waits for the new map after a refusal. */
#define PUT_MAP_WAIT_MS peer_timeout_ms(5000)
/* Over loopback, a write link's round trip costs less than CURVE does for more bytes than this.
 */
constexpr int PUT_LOOPBACK_MIN = 64 << 10;

struct listener {
	void (*fn)(void *arg, int rc);
	void *arg;
};

struct target {
	struct rpc rpc;
	struct store_put *put;
};

/* The chunk's bytes, as plaintext or as ciphertext. */
struct blocks {
	struct buf *buf[ZMSG_PARTS];
	unsigned count; /* 0: the put does not hold this form */
};

struct store_put {
	struct store_client *client;
	struct wire_pair chunk;
	struct wire_block_sums sums;
	unsigned crc_count; /* 0: there are no sums, and all daemons hash the chunk */
	bool unhashed;	    /* the copy that need not be was sent */
	char rq[LOG_RQ_MAX];
	struct blocks plaintext, ciphertext;
	struct chunk_cipher cipher;
	bool sent_plaintext; /* so the put keeps it */
	int64_t epoch;
	int64_t deadline_ms;
	unsigned replicas;
	unsigned count;
	struct copy copies[COPIES_MAX];
	struct target targets[COPIES_MAX];
	int result; /* 1: open */
	int failure;
	bool settled; /* no copy is in flight, and none will be */
	bool stale, waits_for_map;
	bool use_spares;
	bool ended;
	bool told_quorum, told_rest;
	struct listener on_quorum, on_rest;
	struct timer timer;
	struct deferred tell;
	TAILQ_ENTRY(store_put) link;
};

static void advance(struct store_put *p);
static void start_copy(struct store_put *p, int i, bool may_use_write_link);

static void release_blocks(struct blocks *b)
{
	while (b->count > 0)
		buf_unref(b->buf[--b->count]);
}

static void drop_blocks(struct store_put *p)
{
	release_blocks(&p->plaintext);
	release_blocks(&p->ciphertext);
}

/* Returns the chunk in one form, which it creates from the other if necessary. */
static const struct blocks *get_blocks(struct store_put *p, bool encrypted)
{
	struct blocks *to = encrypted ? &p->ciphertext : &p->plaintext;
	const struct blocks *from = encrypted ? &p->plaintext : &p->ciphertext;

	if (to->count > 0 || from->count == 0)
		return to;
	for (; to->count < from->count; to->count++) {
		size_t len = from->buf[to->count]->len;

		to->buf[to->count] = buf_get_reserved(p->client->pool, len);
		to->buf[to->count]->len = len;
	}
	if (encrypted)
		chunk_encrypt(&p->chunk, from->buf, to->buf, to->count, &p->cipher);
	else /* the daemon verifies the result */
		(void)chunk_decrypt(&p->chunk, from->buf, to->buf, to->count, &p->cipher);
	return to;
}

static void put_free(struct store_put *p)
{
	TAILQ_REMOVE(&p->client->puts, p, link);
	p->client->operations--;
	timer_fini(&p->timer);
	deferred_cancel(&p->tell);
	drop_blocks(p);
	free(p);
}

/* Callbacks run from the loop, never inside store_put_start(). An ended put is freed here once
 * it is settled. */
static void on_tell(void *arg)
{
	struct store_put *p = arg;

	if (p->settled)
		drop_blocks(p);
	if (!p->ended && p->result != 1 && !p->told_quorum && p->on_quorum.fn != NULL) {
		p->told_quorum = true;
		p->on_quorum.fn(p->on_quorum.arg, p->result);
	}
	if (!p->ended && p->settled && !p->told_rest && p->on_rest.fn != NULL) {
		p->told_rest = true;
		p->on_rest.fn(p->on_rest.arg, 0);
	}
	if (p->ended && p->settled)
		put_free(p);
}

static bool is_busy(const struct store_put *p)
{
	for (unsigned i = 0; i < p->count; i++)
		if (p->copies[i].state == COPY_BUSY)
			return true;
	return false;
}

static void note_failure(struct store_put *p, int rc)
{
	if (rc == ERR_STALE_EPOCH)
		p->stale = true;
	/* Keep the most informative error. */
	if (p->failure != ERR_BAD_DIGEST)
		p->failure = rc;
}

static bool fell_silent(const struct store_put *p, const struct copy *c)
{
	const struct node *n = client_node(p->client, c->node);

	return n != NULL && node_awaited(n, clock_now_ms());
}

static void on_copy(struct rpc *a, int rc, const struct wire_reply *reply, struct zmsg *)
{
	struct target *t = (struct target *)((char *)a - offsetof(struct target, rpc));
	struct store_put *p = t->put;
	struct copy *c = &p->copies[t - p->targets];

	if (rc == 0)
		rc = reply->status;
	if (rc == 0) {
		c->state = COPY_ACKED;
		if (a->req.put.encrypted)
			metric_inc(M_STORE_PUT_ENCRYPTED);
	} else if (wire_put_uses_write_port(&a->req.put) &&
		   (rc == -ECONNRESET || rc == ERR_CORRUPT)) {
		if (rc == ERR_CORRUPT)
			log_warn("a chunk was damaged on its way to a write port; sending it "
				 "again through the bulk port",
				 "rq=%s node=%u", p->rq, c->node);
		start_copy(p, (int)(t - p->targets), false);
	} else {
		c->state = fell_silent(p, c) ? COPY_IDLE : COPY_FAILED;
		note_failure(p, rc);
		if (rc == ERR_FULL)
			node_note_full(client_node(p->client, c->node));
		metric_inc(M_STORE_PUT_FAILED);
		if (rc != ERR_STALE_EPOCH && rc != ERR_PEER_GONE)
			log_warn("cannot write a replica",
				 "rq=%s node=%u err=\"%s\" text=\"%s\"", p->rq, c->node,
				 err_text(rc), reply == NULL ? "" : reply->text);
	}
	advance(p);
}

static void start_copy(struct store_put *p, int i, bool may_use_write_link)
{
	struct node *n = client_node(p->client, p->copies[i].node);
	struct rpc *a = &p->targets[i].rpc;
	bool large = p->chunk.len > WIRE_INLINE_MAX;
	bool linked = may_use_write_link &&
		      (large || (p->chunk.len > PUT_LOOPBACK_MIN &&
				 address_is_loopback(n->self.bulk))) &&
		      write_link_usable(n);
	bool loopback = linked && n->write_link.loopback;
	bool encrypted = linked && large && !loopback;
	const struct blocks *blocks = get_blocks(p, encrypted);
	/* The other replicas know the key, and could forge data with the same tag and CRCs. */
	bool by_crcs = !encrypted && !p->unhashed && map_write_quorum(p->replicas) > 1;

	client_request(p->client, WIRE_PUT, &a->req);
	memcpy(a->req.rq, p->rq, sizeof(p->rq));
	a->req.epoch = p->epoch;
	a->req.put.pair = p->chunk;
	a->req.put.encrypted = encrypted;
	a->req.put.loopback = loopback;
	a->req.put.cipher = p->cipher;
	p->sent_plaintext = p->sent_plaintext || !encrypted;
	a->req.put.crcs = by_crcs ? p->crc_count : 0;
	a->req.put.midstates = !by_crcs && p->crc_count > 0 ? p->sums.midstate : NULL;
	p->unhashed = p->unhashed || by_crcs;
	memcpy(a->req.put.crc, p->sums.crc, p->crc_count * sizeof(p->sums.crc[0]));
	p->copies[i].state = COPY_BUSY;
	p->copies[i].stands_in = (unsigned)i >= p->replicas;
	if (rpc_start(a, n, blocks->buf, blocks->count, p->deadline_ms, on_copy) < 0)
		p->copies[i].state = COPY_FAILED;
}

/* Take the row of the current map. Copies acknowledged under an older map are kept. A timer of
 * PUT_SLOW_MS goes with it. */
static void take_row(struct store_put *p)
{
	const uint16_t *row = client_row(p->client, &p->chunk);
	struct copy old[COPIES_MAX];
	unsigned old_count = p->count;

	memcpy(old, p->copies, sizeof(old));
	p->epoch = p->client->map.epoch;
	p->replicas = p->client->map.replicas;
	p->use_spares = false;
	p->count = 0;
	for (unsigned i = 0; i < p->replicas + MAP_SPARES; i++) {
		struct copy *c = &p->copies[p->count];

		if (row[i] == MAP_NODE_NONE) {
			assert(i >= p->replicas);
			continue;
		}
		*c = (struct copy){.node = row[i]};
		p->targets[p->count].put = p;
		for (unsigned k = 0; k < old_count; k++)
			if (old[k].node == row[i] && old[k].state == COPY_ACKED)
				c->state = COPY_ACKED;
		c->stands_in = i >= p->replicas && c->state == COPY_ACKED;
		p->count++;
	}
}

/* The timer at `ms` from now, but not after the deadline. */
static void set_timer(struct store_put *p, int64_t ms)
{
	int64_t left = p->deadline_ms - clock_now_ms();

	if (ms > left)
		ms = left;
	timer_start(&p->timer, ms > 0 ? ms : 0);
}

static void decide(struct store_put *p, int result)
{
	p->result = result;
	p->waits_for_map = false;
	set_timer(p, INT64_MAX);
	deferred_queue(&p->tell);
}

static int failure_of(const struct store_put *p)
{
	return p->failure == ERR_BAD_DIGEST ? ERR_BAD_DIGEST : ERR_UNAVAILABLE;
}

/* Try again under the new map, as soon as there is one. */
static void retry(struct store_put *p)
{
	p->stale = false;
	p->waits_for_map = p->client->map.epoch <= p->epoch;
	set_timer(p, p->waits_for_map ? PUT_MAP_WAIT_MS : PUT_SLOW_MS);
	if (!p->waits_for_map)
		take_row(p);
}

static void start_copies(struct store_put *p)
{
	bool patient = !buf_contended(p->client->pool);
	int64_t now = clock_now_ms();
	int i;

	for (unsigned k = 0; k < p->count; k++) {
		struct node *n = client_node(p->client, p->copies[k].node);

		p->copies[k].usable = n != NULL && node_writable(n);
		p->copies[k].awaited = n != NULL && patient && node_awaited(n, now);
	}
	/* Spares replace failed copies only until the owner has ended the put. */
	while ((i = placement_next_copy(p->copies, p->count, p->replicas, p->use_spares)) >=
		       0 &&
	       !(p->ended && (unsigned)i >= p->replicas))
		start_copy(p, i, true);
	if (p->ciphertext.count > 0 && !p->sent_plaintext)
		release_blocks(&p->plaintext);
}

/*
 * After the quorum, and if memory is scarce, cancels the copies that still wait for a slow
 * node. They count as missing and are repaired later. Returns whether there were any.
 */
static bool drop_lagging_copies(struct store_put *p)
{
	const struct buf_pool *pool = p->client->pool;
	bool dropped = false;

	if (!buf_contended(pool) && buf_used(pool) <= buf_budget(pool) / 4 * 3)
		return false;
	for (unsigned i = 0; i < p->count; i++) {
		struct rpc *a = &p->targets[i].rpc;

		if (p->copies[i].state != COPY_BUSY || !rpc_unsent(a) || !node_lagging(a->node))
			continue;
		rpc_cancel(a);
		p->copies[i].state = COPY_FAILED;
		dropped = true;
	}
	return dropped;
}

static void advance(struct store_put *p)
{
	if (p->settled || p->waits_for_map)
		return;
	if (p->result == 1 || p->result == 0)
		start_copies(p);
	if (p->result == 1) {
		int outcome =
			placement_outcome(p->copies, p->count, map_write_quorum(p->replicas));
		bool newer = p->client->map.epoch > p->epoch;
		bool again = outcome < 0 && (p->stale || newer);

		/* With nothing in flight only silent nodes can make the quorum possible. */
		if (!is_busy(p) && (again || (outcome == 1 && newer))) {
			retry(p);
			advance(p);
			return;
		}
		if (outcome <= 0 && !again)
			decide(p, outcome == 0 ? 0 : failure_of(p));
	}
	if (p->result == 0)
		drop_lagging_copies(p);
	if (p->result != 1 && !is_busy(p)) {
		p->settled = true;
		timer_stop(&p->timer);
		deferred_queue(&p->tell);
	}
}

/* Cancel copies in flight; acknowledged copies stay. */
static void give_up(struct store_put *p, bool unsent_only)
{
	for (unsigned i = 0; i < p->count; i++) {
		struct rpc *a = &p->targets[i].rpc;

		if (p->copies[i].state != COPY_BUSY || (unsent_only && !rpc_unsent(a)))
			continue;
		rpc_cancel(a);
		p->copies[i].state = COPY_FAILED;
	}
}

static void on_timer(void *arg)
{
	struct store_put *p = arg;

	if (!p->waits_for_map && !p->use_spares && p->result == 1 &&
	    clock_now_ms() < p->deadline_ms) {
		p->use_spares = true;
		set_timer(p, INT64_MAX);
		advance(p);
		return;
	}
	/* No new map came, or the deadline passed. */
	give_up(p, false);
	if (p->result == 1)
		decide(p, p->waits_for_map ? failure_of(p) : -ETIMEDOUT);
	p->settled = true;
	timer_stop(&p->timer);
	deferred_queue(&p->tell);
}

struct store_put *store_put_start(struct store_client *c, const struct wire_pair *chunk,
				  const struct wire_block_sums *sums, struct buf *const *blocks,
				  unsigned count, int64_t timeout_ms)
{
	struct store_put *p = xcalloc(1, sizeof(*p));
	size_t len = 0;

	assert(count <= ZMSG_PARTS && timeout_ms > 0);
	p->client = c;
	p->chunk = *chunk;
	snprintf(p->rq, sizeof(p->rq), "%s", log_rq());
	for (unsigned i = 0; i < count; i++) {
		assert(blocks[i]->len > 0 && (i + 1 == count || blocks[i]->len == BUF_BLOCK));
		p->plaintext.buf[i] = buf_ref(blocks[i]);
		len += blocks[i]->len;
	}
	assert(len == chunk->len);
	if (sums != NULL) {
		p->crc_count = (chunk->len + WIRE_BLOCK - 1) / WIRE_BLOCK;
		p->sums = *sums;
	}
	p->plaintext.count = count;
	p->deadline_ms = clock_now_ms() + timeout_ms;
	p->result = 1;
	c->operations++;
	TAILQ_INSERT_TAIL(&c->puts, p, link);
	timer_init(&p->timer, c->loop, on_timer, p);
	deferred_init(&p->tell, c->loop, on_tell, p);
	if (client_row(c, chunk) != NULL) {
		take_row(p);
		set_timer(p, PUT_SLOW_MS);
	} else {
		decide(p, ERR_UNAVAILABLE);
	}
	chunk_cache_offer(c->cache, chunk, blocks, count);
	advance(p);
	return p;
}

void store_put_on_quorum(struct store_put *p, void (*fn)(void *arg, int rc), void *arg)
{
	p->on_quorum = (struct listener){fn, arg};
	p->told_quorum = false;
	deferred_queue(&p->tell);
}

void store_put_on_rest(struct store_put *p, void (*fn)(void *arg, int rc), void *arg)
{
	p->on_rest = (struct listener){fn, arg};
	p->told_rest = false;
	deferred_queue(&p->tell);
}

int store_put_result(const struct store_put *p)
{
	return p->result;
}

bool store_put_settled(const struct store_put *p)
{
	return p->settled;
}

int64_t store_put_epoch(const struct store_put *p)
{
	return p->epoch;
}

unsigned store_put_acked(const struct store_put *p)
{
	unsigned bits = 0;

	for (unsigned i = 0; i < p->replicas; i++)
		bits |= (unsigned)(p->copies[i].state == COPY_ACKED) << i;
	return bits;
}

unsigned store_put_missing(const struct store_put *p, uint16_t nodes[MAP_REPLICAS_MAX])
{
	unsigned n = 0;

	for (unsigned i = 0; i < p->replicas; i++)
		if (p->copies[i].state != COPY_ACKED)
			nodes[n++] = p->copies[i].node;
	for (unsigned i = p->replicas; n == 0 && i < p->count; i++)
		if (p->copies[i].stands_in)
			nodes[n++] = p->copies[i].node;
	return n;
}

void store_put_end(struct store_put *p)
{
	if (p == NULL)
		return;
	assert(!p->ended);
	p->ended = true;
	p->on_quorum.fn = NULL;
	p->on_rest.fn = NULL;
	if (p->result == 1) {
		/* No quorum yet, so nobody will record this chunk. */
		give_up(p, false);
		p->result = -ECANCELED;
		p->waits_for_map = false;
		p->settled = true;
	}
	if (p->settled)
		put_free(p);
}

void put_on_map(struct store_client *c)
{
	struct store_put *p, *next;

	for (p = TAILQ_FIRST(&c->puts); p != NULL; p = next) {
		next = TAILQ_NEXT(p, link);
		if (!p->waits_for_map || c->map.epoch <= p->epoch)
			continue;
		p->waits_for_map = false;
		take_row(p);
		set_timer(p, PUT_SLOW_MS);
		advance(p);
	}
}

void put_on_tick(struct store_client *c)
{
	struct store_put *p, *next;

	/* An awaited node may have returned or timed out, and another may have fallen behind.
	 */
	for (p = TAILQ_FIRST(&c->puts); p != NULL; p = next) {
		next = TAILQ_NEXT(p, link);
		if (p->result == 1 || (p->result == 0 && drop_lagging_copies(p)))
			advance(p);
	}
}

void put_drop_all(struct store_client *c)
{
	struct store_put *p;

	while ((p = TAILQ_FIRST(&c->puts)) != NULL) {
		assert(p->ended);
		give_up(p, false);
		put_free(p);
	}
}
