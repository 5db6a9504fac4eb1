/*
 * A worker's side of the chunk cache. Each request for a chunk's file is a job:
 *
 *   cached ───────────────────────────────▶ thread: open ───▶ response
 *   being fetched elsewhere ──▶ poll the index ──▲
 *   absent ──▶ fetch from the daemons ──▶ thread: write ────▶ response
 *
 * Readers in the fetching worker get the pieces from memory until the file is written, so a
 * slow disk does not delay them. A fetch continues if its reader disconnects.
 *
 * A pushed chunk is written from the push's own buffers, and nobody waits for that write.
 */
#include "storage/client/cache.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "proto/async/failpoint.h"
#include "proto/async/thread_pool.h"
#include "proto/base/metrics.h"
#include "proto/problems/problems.h"
#include "storage/client/client_private.h"
#include "storage/client/get.h"

constexpr int POLL_MS = 2;
#define WAIT_MS	 peer_timeout_ms(5000) /* for another worker's fetch */
#define FETCH_MS peer_timeout_ms(15000)
#define SLOW_MS	 peer_timeout_ms(2000) /* for a file operation, including its queue */
constexpr int PAUSE_MS = 30000;	       /* after a slow or failed one */
constexpr int FAILING_MS = 300000;     /* how long M_CACHE_FAILING reports it */
constexpr int SWEEP_MAX_MS = 600000;
constexpr int OPEN_THREADS = 2;

struct fetch {
	struct job *job;
	struct store_get *get; /* NULL once it has ended */
	struct buf *buf;
};

struct job {
	struct work work; /* first */
	struct chunk_cache *cache;
	uint64_t request_id;
	struct cache_entry entry;
	struct fetch piece[LOCAL_PIECES];
	unsigned pieces, missing;
	int64_t submitted_ms;
	int fd;		/* or an error */
	bool announced; /* by chunk_cache_prefetch() */
	char why[CACHE_WHY_MAX];
	TAILQ_ENTRY(job) link;
};

TAILQ_HEAD(jobs, job);

struct chunk_cache {
	struct local files; /* first */
	const struct cache_dir *dir;
	/* Separate threads, so that slow writes do not delay hits. */
	struct thread_pool *openers, *writer;
	struct jobs polling, fetching, on_threads;
	unsigned jobs;
	size_t fill_bytes; /* memory of the chunks that are being fetched or written */
	struct timer poll;
	int64_t no_fills_until_ms, no_hits_until_ms, failing_until_ms;
	struct work sweep;
	bool sweeping;
	bool admitted;	      /* the chunk that is being announced may be fetched */
	struct job **claimed; /* if set, receives a job that the caller fetches itself */
};

void chunk_cache_create(struct cache_dir *d)
{
	if (d->path[0] != '\0')
		d->index = cache_index_new(
			&(struct cache_index_limits){d->size, WAIT_MS, 2 * (int64_t)FETCH_MS});
}

void chunk_cache_destroy(struct cache_dir *d)
{
	if (d->index != NULL)
		cache_dir_trim(d, 0);
	cache_index_free(d->index);
}

/* A failure to write stops only fills, or the daemons would also get the load of all hits. */
static void pause_cache(struct chunk_cache *k, bool hits_too, const char *why)
{
	int64_t now = clock_now_ms();

	if (now >= (hits_too ? k->no_hits_until_ms : k->no_fills_until_ms)) {
		metric_inc(M_CACHE_PAUSES);
		log_warn("cannot use gateway.cache_dir for 30 s",
			 "paused=%s path=\"%s\" why=\"%s\"",
			 hits_too ? "reads,writes" : "writes", k->dir->path, why);
	}
	metric_set(M_CACHE_FAILING, 1);
	problem_set_for(PROBLEM_CHUNK_CACHE_FAILING,
			"could not use its chunk cache in the last five minutes", FAILING_MS);
	k->failing_until_ms = now + FAILING_MS;
	k->no_fills_until_ms = now + PAUSE_MS;
	if (hits_too)
		k->no_hits_until_ms = now + PAUSE_MS;
}

static uint32_t piece_length(const struct job *j, unsigned i)
{
	return MIN(WIRE_PIECE_MAX, j->entry.chunk.len - i * WIRE_PIECE_MAX);
}

static void end_fetch(struct job *j, unsigned i)
{
	if (j->piece[i].get == NULL)
		return;
	store_get_end(j->piece[i].get);
	j->piece[i].get = NULL;
	buf_unreserve(j->cache->files.client->pool, piece_length(j, i));
}

/* A cached file is still intact if the process only lacked a descriptor to open it. */
static bool entry_is_unusable(const struct job *j)
{
	return j->fd < 0 && (j->pieces > 0 || (j->fd != -EMFILE && j->fd != -ENFILE));
}

/* Responds with j->fd and frees the job. */
static void finish(struct job *j, struct jobs *list)
{
	struct chunk_cache *k = j->cache;
	struct local_response response = {
		.id = j->request_id, .gen = j->entry.chunk.gen, .total = j->entry.chunk.len};
	int fd = j->fd;

	TAILQ_REMOVE(list, j, link);
	k->jobs--;
	for (unsigned i = 0; i < j->pieces; i++) {
		end_fetch(j, i);
		buf_unref(j->piece[i].buf);
		k->fill_bytes -= piece_length(j, i);
	}
	if (j->announced && j->pieces == 0)
		metric_inc(fd < 0 ? M_CACHE_BYPASSES : M_CACHE_HITS);
	if (entry_is_unusable(j))
		cache_index_discard(k->dir->index, j->entry.id);
	memcpy(response.crc, j->entry.crc, sizeof(response.crc));
	free(j);
	local_respond(&k->files, &response, fd);
}

static void run_open(struct work *work)
{
	struct job *j = (struct job *)work;

	failpoint(FP_CACHE_OPEN);
	j->fd = cache_dir_open(j->cache->dir, &j->entry);
}

static void run_write(struct work *work)
{
	struct job *j = (struct job *)work;
	struct iovec parts[LOCAL_PIECES];

	for (unsigned i = 0; i < j->pieces; i++)
		parts[i] = (struct iovec){j->piece[i].buf->data, j->piece[i].buf->len};
	failpoint(FP_CACHE_WRITE);
	j->fd = cache_dir_write(j->cache->dir, &j->entry, parts, (int)j->pieces, j->why);
}

static void on_file_done(struct work *work)
{
	struct job *j = (struct job *)work;

	if (entry_is_unusable(j) && j->pieces == 0)
		metric_inc(M_CACHE_DAMAGED);
	else if (j->fd < 0)
		pause_cache(j->cache, false, j->pieces > 0 ? j->why : err_text(j->fd));
	finish(j, &j->cache->on_threads);
}

static void submit(struct job *j, struct thread_pool *threads, void (*run)(struct work *))
{
	j->work = (struct work){.run = run, .done = on_file_done};
	j->submitted_ms = clock_now_ms();
	TAILQ_INSERT_TAIL(&j->cache->on_threads, j, link);
	thread_pool_submit(threads, &j->work);
}

static void on_piece(void *arg, int rc, struct buf *buf)
{
	struct fetch *f = arg;
	struct job *j = f->job;
	struct chunk_cache *k = j->cache;
	unsigned i = (unsigned)(f - j->piece);

	if (rc < 0) {
		finish(j, &k->fetching);
		return;
	}
	end_fetch(j, i);
	f->buf = buf;
	local_add_piece(&k->files, &j->entry.chunk, i, buf);
	if (--j->missing > 0)
		return;
	TAILQ_REMOVE(&k->fetching, j, link);
	submit(j, k->writer, run_write);
}

/* The chunk's memory is reserved. */
static void start_fetch(struct job *j)
{
	struct chunk_cache *k = j->cache;

	metric_inc(M_CACHE_FILLS);
	k->fill_bytes += j->entry.chunk.len;
	j->missing = j->pieces = howmany(j->entry.chunk.len, WIRE_PIECE_MAX);
	TAILQ_INSERT_TAIL(&k->fetching, j, link);
	if (k->claimed != NULL) {
		*k->claimed = j;
		return;
	}
	for (unsigned i = 0; i < j->pieces; i++) {
		j->piece[i].job = j;
		j->piece[i].get = store_get_uncached(k->files.client, &j->entry.chunk,
						     i * WIRE_PIECE_MAX, piece_length(j, i),
						     FETCH_MS, on_piece, &j->piece[i]);
	}
}

static void on_poll(void *arg)
{
	struct chunk_cache *k = arg;
	struct job *j, *next;

	for (j = TAILQ_FIRST(&k->polling); j != NULL; j = next) {
		enum cache_state state =
			cache_index_find(k->dir->index, &j->entry, false, clock_now_ms());

		next = TAILQ_NEXT(j, link);
		if (state == CACHE_ABSENT) {
			finish(j, &k->polling);
		} else if (state == CACHE_READY) {
			TAILQ_REMOVE(&k->polling, j, link);
			submit(j, k->openers, run_open);
		}
	}
	if (!TAILQ_EMPTY(&k->polling))
		timer_start(&k->poll, POLL_MS);
}

/* Fetches use at most half of the worker's memory. */
static size_t fill_limit(const struct chunk_cache *k)
{
	return buf_budget(k->files.client->pool) / 2;
}

/* Fails while requests wait for memory. */
static bool reserve_fill(const struct chunk_cache *k, uint32_t len)
{
	return k->fill_bytes + len <= fill_limit(k) && buf_reserve(k->files.client->pool, len);
}

/* An early fetch leaves a quarter of the limit, and of the pool, to others. */
bool chunk_cache_has_room(const struct chunk_cache *k)
{
	const struct buf_pool *pool = k->files.client->pool;

	return k->fill_bytes + WIRE_CHUNK_MAX <= fill_limit(k) / 4 * 3 &&
	       buf_used(pool) <= buf_budget(pool) / 4 * 3;
}

static bool locate(struct local *files, struct local_request *q)
{
	struct chunk_cache *k = (struct chunk_cache *)files;
	struct cache_entry entry = {.chunk = q->pair};
	int64_t now = clock_now_ms();
	enum cache_state state;
	struct job *j;
	bool fill;

	if (now < k->no_hits_until_ms || k->jobs >= LOCAL_REPLICAS_MAX ||
	    MAX(q->pair.len, CACHE_ENTRY_MIN) > k->dir->size)
		return false;
	fill = now >= k->no_fills_until_ms && q->length > 0 && k->admitted &&
	       reserve_fill(k, q->pair.len);
	state = cache_index_find(k->dir->index, &entry, fill, now);
	if (fill && state != CACHE_CLAIMED)
		buf_unreserve(files->client->pool, q->pair.len);
	if (state == CACHE_ABSENT)
		return false;
	j = xmalloc(sizeof(*j));
	*j = (struct job){.cache = k, .request_id = q->id, .entry = entry, .fd = ERR_NOT_FOUND};
	j->announced = q->length > 0;
	k->jobs++;
	if (state == CACHE_CLAIMED) {
		start_fetch(j);
	} else if (state == CACHE_READY) {
		submit(j, k->openers, run_open);
	} else {
		TAILQ_INSERT_TAIL(&k->polling, j, link);
		if (!timer_running(&k->poll))
			timer_start(&k->poll, POLL_MS);
	}
	return true;
}

static void on_damaged(struct local *files, const struct wire_pair *chunk)
{
	struct chunk_cache *k = (struct chunk_cache *)files;
	struct cache_entry entry = {.chunk = *chunk};

	metric_inc(M_CACHE_DAMAGED);
	if (cache_index_find(k->dir->index, &entry, false, clock_now_ms()) == CACHE_READY)
		cache_index_discard(k->dir->index, entry.id);
}

void chunk_cache_prefetch(struct chunk_cache *k, const struct cache_read *read,
			  const struct wire_pair *chunk, uint32_t offset, uint32_t length)
{
	unsigned jobs = k->jobs;

	k->admitted =
		cache_index_request(k->dir->index, read, chunk, offset, length, clock_now_ms());
	if (!local_replica_prefetch(&k->files, chunk, 0, length))
		metric_inc(M_CACHE_BYPASSES);
	else if (k->jobs == jobs) /* a new job counts its own result */
		metric_inc(M_CACHE_HITS);
}

/* True if pulls read the chunk from the files of a daemon on this machine. */
static bool has_local_member(struct store_client *c, const struct wire_pair *chunk)
{
	const uint16_t *row = client_row(c, chunk);

	for (unsigned i = 0; row != NULL && i < c->map.replicas; i++) {
		struct node *n = client_node(c, row[i]);

		if (n != NULL && local_link_up(&n->local))
			return true;
	}
	return false;
}

struct offer {
	struct work work; /* first */
	struct chunk_cache *cache;
	struct cache_entry entry;
	struct buf *block[ZMSG_PARTS];
	unsigned count;
	char why[CACHE_WHY_MAX]; /* empty unless the write has failed */
};

static void run_offer(struct work *work)
{
	struct offer *o = (struct offer *)work;
	struct iovec parts[ZMSG_PARTS];
	int fd;

	for (unsigned i = 0; i < o->count; i++)
		parts[i] = (struct iovec){o->block[i]->data, o->block[i]->len};
	failpoint(FP_CACHE_WRITE);
	fd = cache_dir_write(o->cache->dir, &o->entry, parts, (int)o->count, o->why);
	if (fd >= 0)
		close(fd);
}

static void on_offer_done(struct work *work)
{
	struct offer *o = (struct offer *)work;

	if (o->why[0] == '\0') {
		metric_inc(M_CACHE_PUSHED);
	} else {
		cache_index_discard(o->cache->dir->index, o->entry.id);
		pause_cache(o->cache, false, o->why);
	}
	o->cache->fill_bytes -= o->entry.chunk.len;
	while (o->count > 0)
		buf_unref(o->block[--o->count]);
	free(o);
}

void chunk_cache_offer(struct chunk_cache *k, const struct wire_pair *chunk,
		       struct buf *const *blocks, unsigned count)
{
	struct cache_entry entry = {.chunk = *chunk};
	int64_t now = clock_now_ms();
	struct offer *o;

	if (k == NULL || !k->dir->keeps_pushes || chunk->len <= CACHE_SHORT_READ ||
	    now < k->no_fills_until_ms || !chunk_cache_has_room(k) ||
	    has_local_member(k->files.client, chunk) ||
	    !cache_index_offer(k->dir->index, &entry, now))
		return;
	o = xmalloc(sizeof(*o));
	*o = (struct offer){.work = {.run = run_offer, .done = on_offer_done},
			    .cache = k,
			    .entry = entry,
			    .count = count};
	for (unsigned i = 0; i < count; i++)
		o->block[i] = buf_ref(blocks[i]);
	k->fill_bytes += chunk->len;
	thread_pool_submit(k->writer, &o->work);
}

int await_chunk_cache_load(struct store_client *c, const struct wire_pair *chunk,
			   uint32_t length, chunk_source_fn *await_source, void *arg)
{
	struct job *j = NULL;
	int rc = 0;

	if (c->cache == NULL)
		return 0;
	c->cache->claimed = &j;
	/* A second read from a bucket costs more than a wasted write, so no blob is large. */
	chunk_cache_prefetch(c->cache, &(struct cache_read){.large = false}, chunk, 0, length);
	c->cache->claimed = NULL;
	if (j == NULL)
		return 0;
	for (unsigned i = 0; i < j->pieces; i++) {
		void *data = xmalloc(piece_length(j, i));

		j->piece[i].job = j;
		j->piece[i].buf = buf_wrap(c->pool, data, piece_length(j, i), free, data);
	}
	buf_unreserve(c->pool, chunk->len);
	for (unsigned i = 0, count = j->pieces; i < count && rc == 0; i++) {
		rc = await_source(arg, i * WIRE_PIECE_MAX, j->piece[i].buf);
		on_piece(&j->piece[i], rc, j->piece[i].buf); /* an error frees the job */
	}
	return rc;
}

struct read_wait {
	struct local_read read; /* first */
	struct waiter waiter;
	struct buf *piece;
};

static void on_read(struct local_read *read, struct buf *piece, uint64_t)
{
	struct read_wait *w = (struct read_wait *)read;

	w->piece = piece;
	waiter_done(&w->waiter, piece != NULL ? 0 : ERR_NOT_FOUND);
}

int await_chunk_cache_read(struct store_client *c, const struct wire_pair *chunk,
			   uint32_t offset, uint32_t length, struct buf **out)
{
	struct read_wait w = {.piece = NULL};
	int rc = c->cache != NULL ? await_reserve(c->pool, length, WAIT_MS) : ERR_NOT_FOUND;

	if (rc < 0)
		return rc;
	waiter_init(&w.waiter);
	rc = local_read_start(&w.read, &c->cache->files, chunk, offset, length, on_read)
		     ? task_wait(&w.waiter, "the chunk cache", WAIT_MS)
		     : ERR_NOT_FOUND;
	local_read_cancel(&w.read);
	buf_unreserve(c->pool, length);
	if (rc == 0)
		*out = w.piece;
	else
		buf_unref(w.piece);
	return rc;
}

void chunk_cache_discard(struct store_client *c, const struct wire_pair *chunk)
{
	if (c->cache == NULL)
		return;
	on_damaged(&c->cache->files, chunk);
	local_close(&c->cache->files);
}

struct local *chunk_cache_files(struct chunk_cache *k)
{
	return &k->files;
}

static struct chunk_cache *cache_of_sweep(struct work *work)
{
	return (struct chunk_cache *)((char *)work - offsetof(struct chunk_cache, sweep));
}

static void run_sweep(struct work *work)
{
	cache_dir_sweep(cache_of_sweep(work)->dir, clock_now_ms());
}

static void on_swept(struct work *work)
{
	cache_of_sweep(work)->sweeping = false;
}

void chunk_cache_tick(struct chunk_cache *k, int64_t now_ms)
{
	bool slow = false, slow_open = false;
	const struct job *j;

	(void)local_expire(&k->files, now_ms); /* every job responds, or is overdue below */
	metric_set(M_CACHE_FAILING, now_ms < k->failing_until_ms);
	TAILQ_FOREACH(j, &k->on_threads, link) {
		if (now_ms - j->submitted_ms <= SLOW_MS)
			break;
		slow = true;
		slow_open |= j->pieces == 0;
	}
	if (slow)
		pause_cache(k, slow_open, "its disk is too slow");
	if (slow_open)
		local_close(&k->files);
	if (k->sweeping ||
	    !cache_index_sweep_due(k->dir->index, now_ms, MIN(k->dir->ttl_ms, SWEEP_MAX_MS)))
		return;
	k->sweeping = true;
	k->sweep = (struct work){.run = run_sweep, .done = on_swept};
	thread_pool_submit(k->openers, &k->sweep);
}

void store_client_use_cache(struct store_client *c, const struct cache_dir *d)
{
	static const struct local_source source = {.locate = locate, .on_damaged = on_damaged};
	struct chunk_cache *k;

	if (d->index == NULL)
		return;
	c->cache = k = xcalloc(1, sizeof(*k));
	local_init(&k->files, c, &source);
	k->dir = d;
	k->openers = thread_pool_new(c->loop, "cache-open", OPEN_THREADS);
	k->writer = thread_pool_new(c->loop, "cache-write", 1);
	TAILQ_INIT(&k->polling);
	TAILQ_INIT(&k->fetching);
	TAILQ_INIT(&k->on_threads);
	timer_init(&k->poll, c->loop, on_poll, k);
}

void chunk_cache_free(struct chunk_cache *k)
{
	if (k == NULL)
		return;
	while (!TAILQ_EMPTY(&k->fetching))
		finish(TAILQ_FIRST(&k->fetching), &k->fetching);
	while (!TAILQ_EMPTY(&k->polling))
		finish(TAILQ_FIRST(&k->polling), &k->polling);
	thread_pool_free(k->openers);
	thread_pool_free(k->writer);
	local_close(&k->files);
	timer_fini(&k->poll);
	free(k);
}
