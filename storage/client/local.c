/*
 * Reads replicas directly from the files of a daemon on this machine. A replica's states are:
 *
 *   requested ──▶ located and open ──▶ closed after LOCAL_REPLICA_MS, or evicted
 *
 * A replica is closed when it leaves the node's list. Its struct is reference-counted.
 */
#include "storage/client/local.h"

#include <stdlib.h>
#include <string.h>
#include <sys/uio.h>
#include <unistd.h>

#include "proto/base/metrics.h"
#include "proto/settings/settings.h"
#include "storage/client/client_private.h"
#include "storage/client/mapping.h"

#define RETRY_MS    5000
#define RESPONSE_MS peer_timeout_ms(3000)
/* Bytes verified per send. Whatever the socket does not accept is verified again. */
#define CHECKED_BYTES (4 * WIRE_BLOCK)

struct local_replica {
	struct wire_pair pair;
	int64_t requested_ms;
	bool open;	     /* the daemon has returned its location */
	bool absent;	     /* its data was not cached, or took too long to load */
	struct local *local; /* the list that contains it, or NULL */
	int fd;
	struct mapping mapping; /* created when data is first sent from the file */
	unsigned refs;
	struct local_response response;
	TAILQ_HEAD(, local_read) reads; /* waiting for the location or for their turn */
	TAILQ_ENTRY(local_replica) link;
	LIST_ENTRY(local_replica) in_bucket;
};

static void unref(struct local_replica *c)
{
	if (--c->refs == 0)
		free(c);
}

static void unlist(struct local_replica *c)
{
	struct local *l = c->local;

	if (l == NULL)
		return;
	c->local = NULL;
	TAILQ_REMOVE(&l->replicas, c, link);
	LIST_REMOVE(c, in_bucket);
	l->count--;
	mapping_close(&c->mapping);
	if (c->fd >= 0)
		close(c->fd);
	c->fd = -1;
	unref(c);
}

/* Completes a read, after which its owner may reuse it. */
static void finish_read(struct local_read *r, struct buf *piece, uint64_t gen)
{
	local_read_cancel(r);
	r->done(r, piece, gen);
}

/* Closes a replica and fails all reads that are waiting for it. */
static void close_and_fail_reads(struct local_replica *c)
{
	struct local_read *r;

	c->refs++;
	unlist(c);
	while ((r = TAILQ_FIRST(&c->reads)) != NULL)
		finish_read(r, NULL, 0);
	unref(c);
}

static void disconnect(struct local *l)
{
	int fd = l->watch.fd;

	if (fd < 0)
		return;
	watch_fini(&l->watch);
	l->watch.fd = -1;
	close(fd);
	l->retry_ms = clock_now_ms() + RETRY_MS;
	while (!TAILQ_EMPTY(&l->replicas))
		close_and_fail_reads(TAILQ_FIRST(&l->replicas));
}

static struct buf *read_piece(const struct local_read *r)
{
	struct buf *b = buf_get_reserved(r->node->client->pool, r->length);
	struct iovec part = {b->data, r->length};
	off_t from = (off_t)(r->replica->response.offset + r->offset);

	b->len = r->length;
	if (preadv2(r->replica->fd, &part, 1, from, RWF_NOWAIT) == (ssize_t)r->length &&
	    blocks_good(b->data, b->len, &r->replica->response.crc[r->offset / WIRE_BLOCK]))
		return b;
	buf_unref(b);
	return NULL;
}

static void on_turn(void *arg)
{
	struct local_read *r = arg;
	struct local *l = &r->node->local;
	struct buf *piece = read_piece(r);

	if (piece != NULL) {
		l->reads++;
		l->bytes += r->length;
	} else {
		r->replica->absent = true;
	}
	finish_read(r, piece, r->replica->response.gen);
}

static bool response_valid(const struct local_replica *c, const struct local_response *a)
{
	return a->status == 0 && a->total == c->pair.len && a->offset <= INT64_MAX / 2;
}

static void on_response(struct local *l, const struct local_response *a, int fd)
{
	struct local_replica *c;
	struct local_read *r;

	TAILQ_FOREACH(c, &l->replicas, link)
		if (!c->open && c->response.id == a->id)
			break;
	if (c == NULL || fd < 0 || !response_valid(c, a)) {
		if (fd >= 0)
			close(fd);
		if (c != NULL)
			close_and_fail_reads(c);
		return;
	}
	c->open = true;
	c->absent = false;
	c->fd = fd;
	c->response = *a;
	TAILQ_FOREACH(r, &c->reads, link)
		deferred_queue(&r->turn);
}

static void on_readable(void *arg, int ready)
{
	struct local *l = arg;
	struct local_response a;
	int fd, rc;

	(void)ready;
	while ((rc = local_receive(l->watch.fd, &a, sizeof(a), &fd)) == 0)
		on_response(l, &a, fd);
	if (rc != -EAGAIN)
		disconnect(l);
}

static bool connected(struct node *n)
{
	struct local *l = &n->local;
	int64_t now = clock_now_ms();
	int fd;

	if (l->watch.fd >= 0)
		return true;
	if (now < l->retry_ms)
		return false;
	fd = local_connect(n->self.uuid);
	if (fd < 0) {
		l->retry_ms = now + RETRY_MS;
		return false;
	}
	watch_init(&l->watch, n->client->loop, fd, on_readable, l);
	watch_want(&l->watch, WATCH_READ);
	return true;
}

/* Every request also reports the reads since the previous one. */
static int send_request(struct local *l, struct local_request *q)
{
	int rc;

	q->reads = l->reads;
	q->bytes = l->bytes;
	rc = local_send(l->watch.fd, q, sizeof(*q), -1);
	if (rc == 0)
		l->reads = l->bytes = 0;
	return rc;
}

static unsigned bucket_of(const struct wire_pair *chunk)
{
	return chunk->digest[0] % LOCAL_BUCKETS;
}

static struct local_replica *peek_replica(const struct local *l, const struct wire_pair *chunk)
{
	struct local_replica *c;

	LIST_FOREACH(c, &l->bucket[bucket_of(chunk)], in_bucket)
		if (c->pair.gen == chunk->gen &&
		    memcmp(c->pair.digest, chunk->digest, sizeof(chunk->digest)) == 0)
			break;
	return c;
}

/* Finds a replica and marks it as the most recently used. */
static struct local_replica *touch_replica(struct local *l, const struct wire_pair *chunk)
{
	struct local_replica *c = peek_replica(l, chunk);

	if (c != NULL && c != TAILQ_FIRST(&l->replicas)) {
		TAILQ_REMOVE(&l->replicas, c, link);
		TAILQ_INSERT_HEAD(&l->replicas, c, link);
	}
	return c;
}

/* Requests a replica's location. The daemon prefetches the given range before it responds. */
static struct local_replica *request_location(struct local *l, const struct wire_pair *chunk,
					      uint32_t offset, uint32_t length)
{
	struct local_replica *c = xcalloc(1, sizeof(*c));
	struct local_request q;

	memset(&q, 0, sizeof(q)); /* the padding is sent too */

	c->pair = *chunk;
	c->fd = -1;
	c->refs = 1;
	c->requested_ms = clock_now_ms();
	c->response.id = ++l->last_request_id;
	TAILQ_INIT(&c->reads);
	q.id = c->response.id;
	q.pair = *chunk;
	q.offset = offset;
	q.length = length;
	if (send_request(l, &q) < 0) {
		unref(c);
		return NULL;
	}
	c->local = l;
	TAILQ_INSERT_HEAD(&l->replicas, c, link);
	LIST_INSERT_HEAD(&l->bucket[bucket_of(chunk)], c, in_bucket);
	if (++l->count > LOCAL_REPLICAS_MAX)
		close_and_fail_reads(TAILQ_LAST(&l->replicas, local_replicas));
	return c;
}

bool local_read_start(struct local_read *r, struct node *n, const struct wire_pair *chunk,
		      uint32_t offset, uint32_t length, local_read_fn *done)
{
	struct local *l = &n->local;
	struct local_replica *c;

	if (length > BUF_BLOCK || !connected(n))
		return false;
	c = touch_replica(l, chunk);
	if (c == NULL)
		c = request_location(l, chunk, 0, 0);
	if (c == NULL)
		return false;
	*r = (struct local_read){.node = n,
				 .replica = c,
				 .offset = offset,
				 .length = length,
				 .started_us = clock_now_us(),
				 .done = done};
	deferred_init(&r->turn, n->client->loop, on_turn, r);
	c->refs++;
	TAILQ_INSERT_TAIL(&c->reads, r, link);
	if (c->open)
		deferred_queue(&r->turn);
	return true;
}

void local_read_cancel(struct local_read *r)
{
	struct local_replica *c = r->replica;

	if (c == NULL)
		return;
	r->replica = NULL;
	deferred_cancel(&r->turn);
	TAILQ_REMOVE(&c->reads, r, link);
	unref(c);
}

void local_read_cancel_slow(struct local_read *r)
{
	if (r->replica != NULL)
		r->replica->absent = true;
	local_read_cancel(r);
}

bool local_replica_prefetched(const struct node *n, const struct wire_pair *chunk)
{
	const struct local_replica *c = peek_replica(&n->local, chunk);

	return c != NULL && !c->absent;
}

bool local_replica_prefetch(struct node *n, const struct wire_pair *chunk, uint32_t offset,
			    uint32_t length)
{
	return connected(n) && (touch_replica(&n->local, chunk) != NULL ||
				request_location(&n->local, chunk, offset, length) != NULL);
}

struct local_replica *local_replica_hold(struct node *n, const struct wire_pair *chunk)
{
	struct local_replica *c =
		n->local.watch.fd < 0 ? NULL : touch_replica(&n->local, chunk);

	if (c == NULL || !c->open || c->response.gen != chunk->gen)
		return NULL;
	if (c->mapping.pages == NULL &&
	    mapping_open(&c->mapping, c->fd, c->response.offset, c->response.total) < 0)
		return NULL;
	c->refs++;
	return c;
}

bool local_replica_verify_range(const struct local_replica *c, uint32_t offset, uint32_t end,
				struct file_range *out)
{
	uint32_t first = offset - offset % WIRE_BLOCK, last = first + CHECKED_BYTES;

	if (last > c->response.total)
		last = c->response.total;
	if (end > last)
		end = last;
	if (offset >= end || c->fd < 0 ||
	    !mapping_verify(&c->mapping, first, last - first,
			    &c->response.crc[first / WIRE_BLOCK]))
		return false;
	*out = (struct file_range){c->fd, c->response.offset + offset, end - offset};
	return true;
}

void local_replica_release(struct local_replica *c, uint64_t bytes)
{
	if (c->local != NULL && bytes > 0) {
		metric_inc(M_STORE_GET_LOCAL);
		c->local->reads++;
		c->local->bytes += bytes;
	}
	unref(c);
}

void local_init(struct local *l)
{
	l->watch.fd = -1;
	TAILQ_INIT(&l->replicas);
}

void local_close(struct node *n)
{
	disconnect(&n->local);
}

static struct local_replica *find_expired(const struct local *l, int64_t now_ms)
{
	struct local_replica *c;

	TAILQ_FOREACH(c, &l->replicas, link)
		if (now_ms - c->requested_ms > (c->open ? LOCAL_REPLICA_MS : RESPONSE_MS))
			break;
	return c;
}

void local_tick(struct node *n, int64_t now_ms)
{
	struct local *l = &n->local;
	struct local_request report;
	struct local_replica *c;

	if (l->watch.fd < 0)
		return;
	memset(&report, 0, sizeof(report));
	/* Callbacks may change the list, so each search starts at its head. */
	while ((c = find_expired(l, now_ms)) != NULL && c->open)
		close_and_fail_reads(c);
	if (c != NULL || (l->reads > 0 && send_request(l, &report) < 0))
		disconnect(l);
}
