/*
 * Reads replicas directly from files on this machine. A replica's states are:
 *
 *   requested ──▶ located and open ──▶ closed after LOCAL_REPLICA_MS, or evicted
 *
 * A replica is closed when it leaves the source's list. Its struct is reference-counted.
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

#define RESPONSE_MS peer_timeout_ms(3000)
/* Most blocks verified per send. Whatever the socket does not accept is verified again. */
constexpr int CHECKED_BLOCKS = 16;

struct local_replica {
	struct wire_pair pair;
	int64_t requested_ms;
	bool open;	     /* the source has returned its location */
	bool absent;	     /* its data was not cached, or took too long to load */
	struct local *local; /* the list that contains it, or NULL */
	int fd;
	struct mapping mapping; /* created when data is first sent from the file */
	unsigned refs;
	struct local_response response;
	struct buf *piece[LOCAL_PIECES]; /* only until it is open */
	TAILQ_HEAD(, local_read) reads;	 /* waiting for the location or for their turn */
	TAILQ_ENTRY(local_replica) link;
	LIST_ENTRY(local_replica) in_bucket;
};

static void unref(struct local_replica *c)
{
	if (--c->refs == 0)
		free(c);
}

static void drop_pieces(struct local_replica *c)
{
	for (unsigned i = 0; i < LOCAL_PIECES; i++) {
		buf_unref(c->piece[i]);
		c->piece[i] = NULL;
	}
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
	drop_pieces(c);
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

void local_close(struct local *l)
{
	while (!TAILQ_EMPTY(&l->replicas))
		close_and_fail_reads(TAILQ_FIRST(&l->replicas));
}

static bool is_cache(const struct local *l)
{
	return l->source->on_damaged != NULL;
}

static bool ensure_mapped(struct local_replica *c)
{
	return c->mapping.pages != NULL ||
	       mapping_open(&c->mapping, c->fd, c->response.offset, c->response.total) == 0;
}

/* Returns 0, ERR_CORRUPT, or -EAGAIN if the data is not in the page cache. */
static int read_file(struct local_replica *c, uint32_t offset, struct buf *b)
{
	struct iovec part = {b->data, b->len};
	off_t from = (off_t)(c->response.offset + offset);
	ssize_t n = preadv2(c->fd, &part, 1, from, RWF_NOWAIT);

	/* A cache may be on tmpfs or overlayfs, which lack RWF_NOWAIT. */
	if (n < 0 && errno == EOPNOTSUPP && is_cache(c->local) && ensure_mapped(c) &&
	    mapping_in_memory(&c->mapping, offset, b->len))
		n = preadv(c->fd, &part, 1, from);
	if (n != (ssize_t)b->len)
		return -EAGAIN;
	return blocks_good(b->data, b->len, &c->response.crc[offset / WIRE_BLOCK])
		       ? 0
		       : ERR_CORRUPT;
}

static void release_piece(void *piece)
{
	buf_unref(piece);
}

static void on_turn(void *arg)
{
	struct local_read *r = arg;
	struct local_replica *c = r->replica;
	struct local *l = c->local;
	struct buf *b = c->piece[r->offset / WIRE_PIECE_MAX];
	int rc;

	if (b != NULL) {
		finish_read(r,
			    buf_wrap(l->client->pool, b->data + r->offset % WIRE_PIECE_MAX,
				     r->length, release_piece, buf_ref(b)),
			    c->pair.gen);
		return;
	}
	b = buf_get_reserved(l->client->pool, r->length);
	b->len = r->length;
	rc = read_file(c, r->offset, b);
	if (rc == 0) {
		l->reads++;
		l->bytes += r->length;
		finish_read(r, b, c->response.gen);
		return;
	}
	buf_unref(b);
	c->absent = true;
	if (!is_cache(l)) {
		finish_read(r, NULL, 0);
		return;
	}
	if (rc == ERR_CORRUPT)
		l->source->on_damaged(l, &c->pair);
	close_and_fail_reads(c); /* opening it again loads it again */
}

static bool response_valid(const struct local_replica *c, const struct local_response *a)
{
	return a->status == 0 && a->total == c->pair.len && a->offset <= INT64_MAX / 2;
}

void local_respond(struct local *l, const struct local_response *a, int fd)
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
	drop_pieces(c);
	c->response = *a;
	TAILQ_FOREACH(r, &c->reads, link)
		deferred_queue(&r->turn);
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

void local_add_piece(struct local *l, const struct wire_pair *chunk, unsigned i,
		     struct buf *piece)
{
	struct local_replica *c = peek_replica(l, chunk);
	struct local_read *r;

	if (c == NULL || c->open || c->piece[i] != NULL)
		return;
	c->piece[i] = buf_ref(piece);
	TAILQ_FOREACH(r, &c->reads, link)
		if (r->offset / WIRE_PIECE_MAX == i)
			deferred_queue(&r->turn);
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

/* Requests a replica's location. The source prefetches the given range before it responds. */
static struct local_replica *request_location(struct local *l, const struct wire_pair *chunk,
					      uint32_t offset, uint32_t length)
{
	struct local_replica *c;
	struct local_request q;

	memset(&q, 0, sizeof(q)); /* the padding is sent too */
	q.id = ++l->last_request_id;
	q.pair = *chunk;
	q.offset = offset;
	q.length = length;
	if (!l->source->locate(l, &q))
		return NULL;
	c = xcalloc(1, sizeof(*c));
	c->pair = *chunk;
	c->fd = -1;
	c->refs = 1;
	c->requested_ms = clock_now_ms();
	c->response.id = q.id;
	TAILQ_INIT(&c->reads);
	c->local = l;
	TAILQ_INSERT_HEAD(&l->replicas, c, link);
	LIST_INSERT_HEAD(&l->bucket[bucket_of(chunk)], c, in_bucket);
	if (++l->count > LOCAL_REPLICAS_MAX)
		close_and_fail_reads(TAILQ_LAST(&l->replicas, local_replicas));
	return c;
}

bool local_read_start(struct local_read *r, struct local *l, const struct wire_pair *chunk,
		      uint32_t offset, uint32_t length, local_read_fn *done)
{
	struct local_replica *c;

	if (length > BUF_BLOCK || offset % WIRE_PIECE_MAX + length > WIRE_PIECE_MAX)
		return false;
	c = touch_replica(l, chunk);
	if (c == NULL)
		c = request_location(l, chunk, 0, 0);
	if (c == NULL)
		return false;
	*r = (struct local_read){.replica = c,
				 .offset = offset,
				 .length = length,
				 .started_us = clock_now_us(),
				 .done = done};
	deferred_init(&r->turn, l->client->loop, on_turn, r);
	c->refs++;
	TAILQ_INSERT_TAIL(&c->reads, r, link);
	if (c->open || c->piece[offset / WIRE_PIECE_MAX] != NULL)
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

bool local_replica_prefetched(const struct local *l, const struct wire_pair *chunk)
{
	const struct local_replica *c = peek_replica(l, chunk);

	return c != NULL && !c->absent;
}

bool local_replica_prefetch(struct local *l, const struct wire_pair *chunk, uint32_t offset,
			    uint32_t length)
{
	return touch_replica(l, chunk) != NULL ||
	       request_location(l, chunk, offset, length) != NULL;
}

struct local_replica *local_replica_hold(struct local *l, const struct wire_pair *chunk)
{
	struct local_replica *c = touch_replica(l, chunk);

	if (c == NULL || !c->open || c->response.gen != chunk->gen || !ensure_mapped(c))
		return NULL;
	c->refs++;
	return c;
}

bool local_replica_verify_range(const struct local_replica *c, uint32_t offset, uint32_t end,
				size_t wanted, struct file_range *out)
{
	uint32_t blocks = (uint32_t)MIN(wanted / WIRE_BLOCK + 1, CHECKED_BLOCKS);
	uint32_t first = offset - offset % WIRE_BLOCK, last = first + blocks * WIRE_BLOCK;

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
	if (c->local != NULL && !is_cache(c->local) && bytes > 0) {
		metric_inc(M_STORE_GET_LOCAL);
		c->local->reads++;
		c->local->bytes += bytes;
	}
	unref(c);
}

void local_init(struct local *l, struct store_client *client, const struct local_source *source)
{
	l->client = client;
	l->source = source;
	TAILQ_INIT(&l->replicas);
}

static struct local_replica *find_older(const struct local *l, bool open, int64_t before_ms)
{
	struct local_replica *c;

	TAILQ_FOREACH(c, &l->replicas, link)
		if (c->open == open && c->requested_ms < before_ms)
			break;
	return c;
}

bool local_expire(struct local *l, int64_t now_ms)
{
	struct local_replica *c;

	/* Callbacks may change the list, so each search starts at its head. */
	while ((c = find_older(l, true, now_ms - LOCAL_REPLICA_MS)) != NULL)
		close_and_fail_reads(c);
	return find_older(l, false, now_ms - RESPONSE_MS) != NULL;
}
