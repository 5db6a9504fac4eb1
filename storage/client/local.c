/*
 * Reads replicas directly from the files of a daemon on this machine. A replica's states are:
 *
 *   requested ──▶ located and open ──▶ closed after LOCAL_COPY_MS, or evicted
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

#define RETRY_MS  5000
#define ANSWER_MS peer_timeout_ms(3000)
/* Bytes verified per send. Whatever the socket does not accept is verified again. */
#define CHECKED_BYTES (4 * WIRE_BLOCK)

struct local_copy {
	struct wire_pair pair;
	int64_t asked_ms;
	bool open;	     /* the daemon has returned its location */
	bool absent;	     /* its data was not cached, or took too long to load */
	struct local *local; /* the list that contains it, or NULL */
	int fd;
	struct mapping mapping; /* created when data is first sent from the file */
	unsigned refs;
	struct local_answer answer;
	TAILQ_HEAD(, local_read) reads; /* waiting for the location or for their turn */
	TAILQ_ENTRY(local_copy) link;
	LIST_ENTRY(local_copy) in_bucket;
};

static void unref(struct local_copy *c)
{
	if (--c->refs == 0)
		free(c);
}

static void unlist(struct local_copy *c)
{
	struct local *l = c->local;

	if (l == NULL)
		return;
	c->local = NULL;
	TAILQ_REMOVE(&l->copies, c, link);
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
static void close_and_fail_reads(struct local_copy *c)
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
	while (!TAILQ_EMPTY(&l->copies))
		close_and_fail_reads(TAILQ_FIRST(&l->copies));
}

static struct buf *read_piece(const struct local_read *r)
{
	struct buf *b = buf_get_reserved(r->node->client->pool, r->length);
	struct iovec part = {b->data, r->length};
	off_t from = (off_t)(r->copy->answer.offset + r->offset);

	b->len = r->length;
	if (preadv2(r->copy->fd, &part, 1, from, RWF_NOWAIT) == (ssize_t)r->length &&
	    blocks_good(b->data, b->len, &r->copy->answer.crc[r->offset / WIRE_BLOCK]))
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
		r->copy->absent = true;
	}
	finish_read(r, piece, r->copy->answer.gen);
}

static bool answer_valid(const struct local_copy *c, const struct local_answer *a)
{
	return a->status == 0 && a->total == c->pair.len && a->offset <= INT64_MAX / 2;
}

static void on_answer(struct local *l, const struct local_answer *a, int fd)
{
	struct local_copy *c;
	struct local_read *r;

	TAILQ_FOREACH(c, &l->copies, link)
		if (!c->open && c->answer.id == a->id)
			break;
	if (c == NULL || fd < 0 || !answer_valid(c, a)) {
		if (fd >= 0)
			close(fd);
		if (c != NULL)
			close_and_fail_reads(c);
		return;
	}
	c->open = true;
	c->absent = false;
	c->fd = fd;
	c->answer = *a;
	TAILQ_FOREACH(r, &c->reads, link)
		deferred_queue(&r->turn);
}

static void on_readable(void *arg, int ready)
{
	struct local *l = arg;
	struct local_answer a;
	int fd, rc;

	(void)ready;
	while ((rc = local_receive(l->watch.fd, &a, sizeof(a), &fd)) == 0)
		on_answer(l, &a, fd);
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
static int send_request(struct local *l, struct local_question *q)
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

static struct local_copy *peek_replica(const struct local *l, const struct wire_pair *chunk)
{
	struct local_copy *c;

	LIST_FOREACH(c, &l->bucket[bucket_of(chunk)], in_bucket)
		if (c->pair.gen == chunk->gen &&
		    memcmp(c->pair.digest, chunk->digest, sizeof(chunk->digest)) == 0)
			break;
	return c;
}

/* Finds a replica and marks it as the most recently used. */
static struct local_copy *touch_replica(struct local *l, const struct wire_pair *chunk)
{
	struct local_copy *c = peek_replica(l, chunk);

	if (c != NULL && c != TAILQ_FIRST(&l->copies)) {
		TAILQ_REMOVE(&l->copies, c, link);
		TAILQ_INSERT_HEAD(&l->copies, c, link);
	}
	return c;
}

/* Requests a replica's location. The daemon prefetches the given range before it responds. */
static struct local_copy *request_location(struct local *l, const struct wire_pair *chunk,
					   uint32_t offset, uint32_t length)
{
	struct local_copy *c = xcalloc(1, sizeof(*c));
	struct local_question q;

	memset(&q, 0, sizeof(q)); /* the padding is sent too */

	c->pair = *chunk;
	c->fd = -1;
	c->refs = 1;
	c->asked_ms = clock_now_ms();
	c->answer.id = ++l->questions;
	TAILQ_INIT(&c->reads);
	q.id = c->answer.id;
	q.pair = *chunk;
	q.offset = offset;
	q.length = length;
	if (send_request(l, &q) < 0) {
		unref(c);
		return NULL;
	}
	c->local = l;
	TAILQ_INSERT_HEAD(&l->copies, c, link);
	LIST_INSERT_HEAD(&l->bucket[bucket_of(chunk)], c, in_bucket);
	if (++l->count > LOCAL_COPIES_MAX)
		close_and_fail_reads(TAILQ_LAST(&l->copies, local_copies));
	return c;
}

bool local_read_start(struct local_read *r, struct node *n, const struct wire_pair *chunk,
		      uint32_t offset, uint32_t length, local_read_fn *done)
{
	struct local *l = &n->local;
	struct local_copy *c;

	if (length > BUF_BLOCK || !connected(n))
		return false;
	c = touch_replica(l, chunk);
	if (c == NULL)
		c = request_location(l, chunk, 0, 0);
	if (c == NULL)
		return false;
	*r = (struct local_read){.node = n,
				 .copy = c,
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
	struct local_copy *c = r->copy;

	if (c == NULL)
		return;
	r->copy = NULL;
	deferred_cancel(&r->turn);
	TAILQ_REMOVE(&c->reads, r, link);
	unref(c);
}

void local_read_lost(struct local_read *r)
{
	if (r->copy != NULL)
		r->copy->absent = true;
	local_read_cancel(r);
}

bool local_copy_ready(const struct node *n, const struct wire_pair *chunk)
{
	const struct local_copy *c = peek_replica(&n->local, chunk);

	return c != NULL && !c->absent;
}

bool local_copy_expect(struct node *n, const struct wire_pair *chunk, uint32_t offset,
		       uint32_t length)
{
	return connected(n) && (touch_replica(&n->local, chunk) != NULL ||
				request_location(&n->local, chunk, offset, length) != NULL);
}

struct local_copy *local_copy_hold(struct node *n, const struct wire_pair *chunk)
{
	struct local_copy *c = n->local.watch.fd < 0 ? NULL : touch_replica(&n->local, chunk);

	if (c == NULL || !c->open || c->answer.gen != chunk->gen)
		return NULL;
	if (c->mapping.pages == NULL &&
	    mapping_open(&c->mapping, c->fd, c->answer.offset, c->answer.total) < 0)
		return NULL;
	c->refs++;
	return c;
}

bool local_copy_bytes(const struct local_copy *c, uint32_t offset, uint32_t end,
		      struct file_range *out)
{
	uint32_t first = offset - offset % WIRE_BLOCK, last = first + CHECKED_BYTES;

	if (last > c->answer.total)
		last = c->answer.total;
	if (end > last)
		end = last;
	if (offset >= end || c->fd < 0 ||
	    !mapping_good(&c->mapping, first, last - first, &c->answer.crc[first / WIRE_BLOCK]))
		return false;
	*out = (struct file_range){c->fd, c->answer.offset + offset, end - offset};
	return true;
}

void local_copy_release(struct local_copy *c, uint64_t bytes)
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
	TAILQ_INIT(&l->copies);
}

void local_close(struct node *n)
{
	disconnect(&n->local);
}

static struct local_copy *find_expired(const struct local *l, int64_t now_ms)
{
	struct local_copy *c;

	TAILQ_FOREACH(c, &l->copies, link)
		if (now_ms - c->asked_ms > (c->open ? LOCAL_COPY_MS : ANSWER_MS))
			break;
	return c;
}

void local_tick(struct node *n, int64_t now_ms)
{
	struct local *l = &n->local;
	struct local_question nothing;
	struct local_copy *c;

	if (l->watch.fd < 0)
		return;
	memset(&nothing, 0, sizeof(nothing));
	/* Callbacks may change the list, so each search starts at its head. */
	while ((c = find_expired(l, now_ms)) != NULL && c->open)
		close_and_fail_reads(c);
	if (c != NULL || (l->reads > 0 && send_request(l, &nothing) < 0))
		disconnect(l);
}
