/*
 * A ring of pieces. Pieces are planned in order; each goes through
 *
 *   PLANNED ──memory reserved──▶ ASKED ──bytes──▶ READY ──taken──▶ free
 *
 * Memory is reserved for one piece at a time and in order, so the piece that the owner waits
 * for is never behind a later one. Pieces grow: the first bytes arrive soon, and a long read
 * needs fewer messages. The plan extends the range to whole 64 KiB blocks, which have the
 * checksums, and the extra bytes are cut off when a piece is taken.
 *
 * If the owner stalls while half of the pool is in use, the reader discards its ring and reads
 * only on demand for a while. Otherwise a few paused clients could hold the whole pool.
 *
 * Bytes that are sent out of a file are no piece of the ring: they come when it is empty, up to
 * the end of a chunk, and the plan goes on behind those that were sent.
 */
#include "storage/client/reader.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

#include "storage/client/cache.h"
#include "storage/client/client_private.h"
#include "storage/client/get.h"
#include "storage/client/local.h"
#include "storage/client/reader_private.h"

/* A reader's first piece, and every one while the pool is contended; then they double. */
constexpr uint32_t PIECE_FIRST = 256 * 1024;
/* For fewer bytes neither a file nor looking ahead is worth it. */
constexpr uint64_t LARGE = 256 * 1024;
/* From this size on, a blob enters the chunk cache only when a second client pulls it. */
constexpr uint64_t LARGE_BLOB = 64 * 1024 * 1024;
/* From this length on, a read looks further ahead. */
constexpr uint64_t LONG_READ = 32 * 1024 * 1024;
/* The window grows by one piece for each chunk that has been read, up to this size. */
constexpr int WINDOW_MAX = 12;
constexpr int STALL_MS = 500;
/* Pieces without read-ahead after a stall. They exceed what a slow client's socket buffers. */
constexpr int ON_DEMAND_PIECES = 32;
/* A rewind adds this many single blocks before them, so that the next one discards little. */
constexpr int SINGLE_BLOCK_PIECES = 16;

enum piece_state { PIECE_PLANNED, PIECE_ASKED, PIECE_READY };

struct piece {
	struct store_reader *reader;
	enum piece_state state;
	const struct wire_pair *chunk;
	uint32_t offset; /* in the chunk, and how much, in whole blocks */
	uint32_t length;
	uint32_t trim; /* of it, before the range */
	uint32_t want; /* bytes of the range in it */
	struct store_get *get;
	struct buf *buf;
	int rc;
};

struct store_reader {
	struct store_client *client;
	const struct wire_pair *chunks;
	size_t chunk_count;
	size_t chunk;	 /* of the next piece to plan */
	uint32_t offset; /* in that chunk: of the next byte wanted */
	uint32_t most;	 /* bytes of the next piece */
	uint64_t left;	 /* bytes not yet planned */
	size_t expected; /* chunks before this one were looked ahead for */
	int64_t timeout_ms;
	char rq[LOG_RQ_MAX];
	struct piece ring[WINDOW_MAX];
	unsigned first, count;
	unsigned asked; /* of those, from the first: not PLANNED */
	unsigned window;
	unsigned on_demand; /* pieces until read-ahead resumes */
	struct timer stall; /* runs while the owner is busy with a piece */
	struct buf_claim claim;
	bool claiming;
	bool rewound; /* at least once */
	bool use_files;
	struct cache_read cache_read;
	bool fills_cache, long_read;
	bool here;		    /* the last piece was read from a disk of this machine */
	bool buf_next;		    /* the next piece must not come out of a file */
	struct local_replica *file; /* out of which the current bytes are sent; or NULL */
	uint32_t file_end;	    /* of these bytes in the chunk; they begin at `offset` */
	int failure;
	const struct wire_pair *failed;
	void (*notify)(void *arg);
	void *arg;
};

static void fill(struct store_reader *r);

static struct piece *at(struct store_reader *r, unsigned i)
{
	return &r->ring[(r->first + i) % WINDOW_MAX];
}

static void notify(struct store_reader *r)
{
	if (r->notify != NULL)
		r->notify(r->arg);
}

static void on_piece(void *arg, int rc, struct buf *buf)
{
	struct piece *p = arg;
	struct store_reader *r = p->reader;

	buf_unreserve(r->client->pool, p->length);
	p->state = PIECE_READY;
	p->rc = rc;
	p->buf = buf;
	if (p == at(r, 0))
		notify(r);
}

static void on_reserved(void *arg)
{
	struct store_reader *r = arg;
	struct piece *p = at(r, r->asked);
	const char *running = log_rq();

	r->claiming = false;
	p->state = PIECE_ASKED;
	r->asked++;
	/* This runs on the loop, but for the request that reads. */
	log_set_rq(r->rq);
	p->get = store_get_start(r->client, p->chunk, p->offset, p->length, r->timeout_ms,
				 on_piece, p);
	log_set_rq(running);
	fill(r);
}

/* The chunk with the next byte. */
static const struct wire_pair *next_chunk(struct store_reader *r)
{
	while (r->offset >= r->chunks[r->chunk].len) {
		r->offset = 0;
		r->chunk++;
		r->window = MIN(r->window + 1, WINDOW_MAX);
		assert(r->chunk < r->chunk_count);
	}
	return &r->chunks[r->chunk];
}

static void plan(struct store_reader *r)
{
	struct piece *p = at(r, r->count);
	const struct wire_pair *chunk = next_chunk(r);
	struct chunk_cache *cache = r->client->cache;
	uint32_t end, limit;

	/* Pieces of this machine's disks cost no messages, but a larger one has to come from
	 * the daemon. Another worker may have cached the chunk since the look-ahead. */
	if (r->here || r->client->reads_here ||
	    (r->fills_cache && local_replica_prefetch(chunk_cache_files(cache), chunk, 0, 0)))
		r->most = PIECE_FIRST;
	*p = (struct piece){.reader = r, .chunk = chunk};
	p->offset = r->offset - r->offset % WIRE_BLOCK;
	p->trim = r->offset - p->offset;

	/* The last byte wanted of this piece, then rounded up to its block. */
	limit = p->offset + (r->on_demand > ON_DEMAND_PIECES ? WIRE_BLOCK : r->most);
	if (r->most ==
	    PIECE_FIRST) /* so that it lies within one piece that the cache fetches */
		limit = MIN(limit, roundup(p->offset + 1, WIRE_PIECE_MAX));
	limit = MIN(limit, chunk->len);
	end = r->left < limit - r->offset ? r->offset + (uint32_t)r->left : limit;
	p->want = end - r->offset;
	end = (end + WIRE_BLOCK - 1) / WIRE_BLOCK * WIRE_BLOCK;
	p->length = (end < chunk->len ? end : chunk->len) - p->offset;

	r->offset += p->want;
	r->left -= p->want;
	r->most = 2 * r->most < WIRE_PIECE_MAX ? 2 * r->most : WIRE_PIECE_MAX;
	r->count++;
}

static struct local_link *link_of(const struct store_reader *r,
				  const struct read_source *source)
{
	return &client_node(r->client, source->id)->local;
}

/* Will the next bytes be sent out of a file? */
static bool begin_file(struct store_reader *r)
{
	struct read_source near[COPIES_MAX];
	const struct wire_pair *chunk = next_chunk(r);
	uint64_t len = chunk->len - r->offset;
	size_t count;

	if (len > r->left)
		len = r->left;
	if (len < LARGE)
		return false;
	if (r->client->cache != NULL)
		r->file = local_replica_hold(chunk_cache_files(r->client->cache), chunk);
	count = r->file == NULL ? near_sources(r->client, chunk, near) : 0;
	for (size_t i = 0; i < count && r->file == NULL; i++)
		r->file = local_replica_hold(&link_of(r, &near[i])->files, chunk);
	if (r->file == NULL)
		return false;
	r->file_end = r->offset + (uint32_t)len;
	return true;
}

/* `large`: enough is left to read that a local daemon should prefetch it. */
static void expect(const struct store_reader *r, const struct wire_pair *chunk, uint32_t offset,
		   uint32_t length, bool large)
{
	struct read_source near[COPIES_MAX];
	size_t count = near_sources(r->client, chunk, near);

	for (size_t i = 0; i < count; i++) {
		struct local_link *link = link_of(r, &near[i]);

		if (map_is_member(&r->client->map, partition_of(chunk->digest), near[i].id) &&
		    local_link_up(link) &&
		    (!large || local_replica_prefetch(&link->files, chunk, offset, length)))
			return;
	}
	if (r->fills_cache)
		chunk_cache_prefetch(r->client->cache, &r->cache_read, chunk, offset, length);
}

/* A daemon of this machine, or else the chunk cache, loads what comes next, up to the end of
 * the next chunk. A long read adds another chunk, which keeps up to three daemons busy. */
static void look_ahead(struct store_reader *r)
{
	const struct wire_pair *chunk = next_chunk(r);
	uint32_t offset = r->offset;
	uint64_t left = r->left, least = r->fills_cache ? 1 : LARGE;
	size_t last =
		r->chunk + (r->long_read && chunk_cache_has_room(r->client->cache) ? 2 : 1);

	for (size_t i = r->chunk; i <= last && left >= least; i++, chunk++) {
		uint64_t len = chunk->len - offset < left ? chunk->len - offset : left;

		if (i >= r->expected) {
			expect(r, chunk, offset, (uint32_t)len, left >= LARGE);
			r->expected = i + 1;
		}
		left -= len;
		offset = 0;
	}
}

/* Plan and request more pieces, within the window. */
static void fill(struct store_reader *r)
{
	const struct buf_pool *pool = r->client->pool;
	size_t quarter = buf_budget(pool) / 4;
	bool minimal = buf_contended(pool) || r->on_demand > 0;
	bool files = r->use_files && r->here;
	unsigned window = buf_used(pool) < quarter ? r->window : STORE_READER_WINDOW;

	if (minimal || r->here)
		window = 1;
	if (r->left > 0)
		look_ahead(r);
	if (files && r->count == 0 && r->left > 0 && !r->buf_next && begin_file(r))
		return;
	while (r->failure == 0 && r->left > 0 && r->count < window) {
		if (minimal || buf_used(pool) > 3 * quarter)
			r->most = PIECE_FIRST;
		look_ahead(r);
		plan(r);
	}
	if (r->claiming || r->failure != 0 || r->asked == r->count)
		return;
	r->claiming = true;
	buf_claim_queue(r->client->pool, &r->claim, at(r, r->asked)->length, on_reserved, r);
}

/* Releases all pieces, and rewinds the plan to the first one. */
static void discard_ring(struct store_reader *r)
{
	buf_claim_cancel(r->client->pool, &r->claim);
	r->claiming = false;
	r->asked = 0;
	while (r->count > 0) {
		struct piece *p = at(r, --r->count);

		store_get_end(p->get);
		if (p->state == PIECE_ASKED)
			buf_unreserve(r->client->pool, p->length);
		if (p->state == PIECE_READY)
			buf_unref(p->buf);
		r->chunk = (size_t)(p->chunk - r->chunks);
		r->offset = p->offset + p->trim;
		r->left += p->want;
	}
}

static void stop_read_ahead(struct store_reader *r)
{
	discard_ring(r);
	r->window = STORE_READER_WINDOW;
	r->on_demand = ON_DEMAND_PIECES + (r->rewound ? SINGLE_BLOCK_PIECES : 0);
}

static void on_stall(void *arg)
{
	struct store_reader *r = arg;

	if (r->on_demand == 0 && buf_used(r->client->pool) < buf_budget(r->client->pool) / 2)
		timer_start(&r->stall, STALL_MS);
	else
		stop_read_ahead(r);
}

void store_reader_rewind(struct store_reader *r, size_t bytes)
{
	r->rewound = true;
	stop_read_ahead(r);
	if (r->file != NULL)
		local_replica_release(r->file, 0);
	r->file = NULL;
	if (bytes > r->offset) /* the piece was the last one of its chunk */
		r->offset = r->chunks[--r->chunk].len;
	r->offset -= (uint32_t)bytes;
	r->left += bytes;
}

struct store_reader *store_reader_start(struct store_client *c, const struct wire_pair *chunks,
					size_t count, uint64_t offset, uint64_t length,
					int64_t timeout_ms)
{
	struct store_reader *r = xcalloc(1, sizeof(*r));
	uint64_t size = 0;

	for (size_t i = 0; i < count && size < LARGE_BLOB; i++)
		size += chunks[i].len;
	r->cache_read = (struct cache_read){.start = offset, .large = size >= LARGE_BLOB};
	r->client = c;
	r->chunks = chunks;
	r->chunk_count = count;
	r->left = length;
	r->window = STORE_READER_WINDOW;
	r->most = PIECE_FIRST;
	r->timeout_ms = timeout_ms;
	timer_init(&r->stall, c->loop, on_stall, r);
	snprintf(r->rq, sizeof(r->rq), "%s", log_rq());
	while (r->chunk < count && offset >= chunks[r->chunk].len)
		offset -= chunks[r->chunk++].len;
	r->offset = (uint32_t)offset;
	r->buf_next = true;
	r->here = c->reads_here;
	r->fills_cache = c->cache != NULL && length > CACHE_SHORT_READ;
	r->long_read = r->fills_cache && length >= LONG_READ;
	assert(length == 0 || r->chunk < count);
	return r;
}

void store_reader_use_files(struct store_reader *r)
{
	r->use_files = true;
}

bool store_reader_file(void *reader, uint64_t at, size_t wanted, struct file_range *out)
{
	const struct store_reader *r = reader;

	assert(r->file != NULL);
	return local_replica_verify_range(r->file, r->offset + (uint32_t)at, r->file_end,
					  wanted, out);
}

void store_reader_used(struct store_reader *r, uint64_t bytes)
{
	assert(r->file != NULL && bytes <= r->file_end - r->offset);
	r->offset += (uint32_t)bytes;
	r->left -= bytes;
	r->buf_next = r->offset < r->file_end;
	local_replica_release(r->file, bytes);
	r->file = NULL;
	fill(r);
}

void reader_on_change(struct store_reader *r, void (*fn)(void *arg), void *arg)
{
	r->notify = fn;
	r->arg = arg;
}

bool reader_ready(struct store_reader *r)
{
	timer_stop(&r->stall);
	if (r->failure == 0 && r->count == 0 && r->left > 0 && r->file == NULL)
		fill(r); /* the first read, or one on demand */
	return r->failure != 0 || r->file != NULL || r->count == 0 ||
	       at(r, 0)->state == PIECE_READY;
}

int reader_take(struct store_reader *r, struct store_bytes *out)
{
	struct piece *p = at(r, 0);

	if (r->failure != 0)
		return r->failure;
	if (r->file != NULL) {
		out->len = r->file_end - r->offset;
		return 0;
	}
	if (r->count == 0) {
		assert(r->left == 0);
		return 0;
	}
	r->here = store_get_was_here(p->get);
	store_get_end(p->get);
	p->get = NULL;
	if (p->rc < 0) {
		r->failure = p->rc;
		r->failed = p->chunk;
		return p->rc;
	}
	*out = (struct store_bytes){.buf = p->buf, .offset = p->trim, .len = p->want};
	r->first = (r->first + 1) % WINDOW_MAX;
	r->count--;
	r->asked--;
	r->buf_next = false;
	if (r->count > 0 || r->left > 0)
		timer_start(&r->stall, STALL_MS);
	if (r->on_demand > 0)
		r->on_demand--;
	else
		fill(r);
	return 0;
}

int64_t reader_wait_max_ms(const struct store_reader *r)
{
	return 2 * r->timeout_ms;
}

const struct wire_pair *store_reader_failed(const struct store_reader *r)
{
	return r->failed;
}

void store_reader_end(struct store_reader *r)
{
	if (r == NULL)
		return;
	timer_fini(&r->stall);
	discard_ring(r);
	if (r->file != NULL)
		local_replica_release(r->file, 0);
	free(r);
}
