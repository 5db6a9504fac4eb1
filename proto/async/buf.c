/*
 * Full blocks are kept in a free list, smaller ones come from malloc. When the last reference
 * is dropped on the loop's thread, the buf is freed at once; on another thread it is sent to
 * the loop through the mailbox, so budget and free list need no lock.
 *
 * Freed memory stays for the next bufs, in the free list and in malloc's heap. It goes back to
 * the system when much of it was not needed for some seconds.
 *
 * Aligned bufs have their own memory (buf_slots.h), which malloc cannot reuse. They therefore
 * get only the part of the budget that has not been needed recently.
 *
 * Claims for memory wait in one fair queue: the first one blocks all later ones, also smaller
 * ones, so that a large claim does not starve.
 */
#include "proto/async/buf.h"

#include <malloc.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "proto/async/mailbox.h"
#include "proto/base/sanitizer.h"

constexpr int KEEP_BLOCKS = 64;
constexpr int LOOK_MS = 5000;
/* Connections close after their last use, and free their own buffers only then. */
constexpr int LATE_TRIM_MS = 30000;

struct buf_pool {
	struct loop *loop;
	struct mailbox *returns;
	pthread_t thread;
	size_t budget;
	size_t used;
	size_t live;
	TAILQ_HEAD(, buf_claim) claims;
	size_t claimed; /* their sum */
	struct deferred grant;
	void *kept[KEEP_BLOCKS];
	size_t kept_count;
	struct buf_slots slots;
	size_t held; /* most that was used since memory was given back last */
	size_t most; /* likewise since the last look */
	struct timer look, late_trim;
	bool looks;  /* the timer runs */
	bool shrunk; /* for an aligned buf, since the last look */
};

static void *block_get(struct buf_pool *p)
{
	return p->kept_count > 0 ? p->kept[--p->kept_count] : xmalloc(BUF_BLOCK);
}

static void block_put(struct buf_pool *p, void *block)
{
	/* The free list would hide a use after free from AddressSanitizer. */
	if (!WITH_ASAN && p->kept_count < KEEP_BLOCKS)
		p->kept[p->kept_count++] = block;
	else
		free(block);
}

static bool fits(const struct buf_pool *p, size_t bytes)
{
	/* A claim larger than the whole budget is granted when nothing else is in use. */
	return p->used + bytes <= p->budget || p->used == 0;
}

static size_t slots_limit(const struct buf_pool *p)
{
	return p->held < p->budget ? p->budget - p->held : 0;
}

static void shrink_to(struct buf_pool *p, size_t bytes)
{
	p->held = bytes;
	while (p->kept_count > 0 && p->kept_count * BUF_BLOCK > p->held)
		free(p->kept[--p->kept_count]);
	buf_slots_trim(&p->slots, p->held);
	malloc_trim(0);
}

static void on_late_trim(void *arg)
{
	const struct buf_pool *p = arg;

	if (!p->looks)
		malloc_trim(0);
}

/* Give back what was not needed for a while, once that is at least half of what is held. */
static void on_look(void *arg)
{
	struct buf_pool *p = arg;

	if (p->most <= p->held / 2)
		shrink_to(p, p->most);
	p->shrunk = false;
	p->most = p->used;
	p->looks = p->held > 0;
	if (p->looks)
		timer_start(&p->look, LOOK_MS);
	else
		timer_start(&p->late_trim, LATE_TRIM_MS);
}

static void take(struct buf_pool *p, size_t bytes)
{
	p->used += bytes;
	/* Free blocks count too, or other sizes would take the whole budget in addition. */
	while (p->kept_count > 1 && p->used + (p->kept_count - 1) * BUF_BLOCK > p->budget)
		free(p->kept[--p->kept_count]);
	if (p->used > p->most)
		p->most = p->used;
	if (p->used > p->held)
		p->held = p->used;
	buf_slots_trim(&p->slots, slots_limit(p));
	if (!p->looks)
		timer_start(&p->look, LOOK_MS);
	p->looks = true;
}

static void on_grant(void *arg)
{
	struct buf_pool *p = arg;
	struct buf_claim *c;

	while ((c = TAILQ_FIRST(&p->claims)) != NULL && fits(p, c->bytes)) {
		TAILQ_REMOVE(&p->claims, c, link);
		c->queued = false;
		p->claimed -= c->bytes;
		take(p, c->bytes);
		c->fn(c->arg);
	}
}

static void give_back(struct buf_pool *p, size_t bytes)
{
	assert(p->used >= bytes);
	p->used -= bytes;
	if (!TAILQ_EMPTY(&p->claims))
		deferred_queue(&p->grant);
}

static void destroy(struct buf *b)
{
	struct buf_pool *p = b->pool;

	if (b->release != NULL)
		b->release(b->hint);
	else if (b->in_slot)
		buf_slots_put(&p->slots, b->data);
	else if (b->capacity == BUF_BLOCK)
		block_put(p, b->data);
	else
		free(b->data);
	p->live--;
	give_back(p, b->charge);
	free(b);
}

static void on_return(void *, struct mailbox_message *message)
{
	destroy((struct buf *)((char *)message - offsetof(struct buf, message)));
}

struct buf_pool *buf_pool_new(struct loop *l, size_t budget)
{
	struct buf_pool *p = xcalloc(1, sizeof(*p));

	p->loop = l;
	p->budget = budget;
	p->thread = pthread_self();
	p->returns = mailbox_new(l, on_return, p);
	TAILQ_INIT(&p->claims);
	deferred_init(&p->grant, l, on_grant, p);
	timer_init(&p->look, l, on_look, p);
	timer_init(&p->late_trim, l, on_late_trim, p);
	return p;
}

void buf_pool_free(struct buf_pool *p)
{
	if (p == NULL)
		return;
	mailbox_free(p->returns);
	assert(p->live == 0 && TAILQ_EMPTY(&p->claims));
	deferred_cancel(&p->grant);
	timer_fini(&p->look);
	timer_fini(&p->late_trim);
	while (p->kept_count > 0)
		free(p->kept[--p->kept_count]);
	buf_slots_fini(&p->slots);
	free(p);
}

static struct buf *buf_new(struct buf_pool *p, void *data, size_t capacity)
{
	struct buf *b = xcalloc(1, sizeof(*b));

	b->data = data;
	b->capacity = capacity;
	b->charge = capacity;
	b->pool = p;
	atomic_init(&b->refs, 1);
	p->live++;
	return b;
}

/* The bytes are charged to the budget already. */
static struct buf *buf_of_capacity(struct buf_pool *p, size_t capacity)
{
	return buf_new(p, capacity == BUF_BLOCK ? block_get(p) : xmalloc(capacity), capacity);
}

struct buf *buf_get(struct buf_pool *p, size_t capacity)
{
	assert(capacity > 0 && capacity <= BUF_BLOCK);
	if (!buf_reserve(p, capacity))
		return NULL;
	return buf_of_capacity(p, capacity);
}

struct buf *buf_get_reserved(struct buf_pool *p, size_t capacity)
{
	assert(capacity > 0 && capacity <= BUF_BLOCK);
	take(p, capacity);
	return buf_of_capacity(p, capacity);
}

struct buf *buf_get_aligned(struct buf_pool *p, size_t capacity)
{
	struct buf *b;
	void *slot;

	assert(capacity > 0 && capacity <= BUF_SLOT);
	if (!buf_reserve(p, capacity))
		return NULL;
	slot = buf_slots_get(&p->slots, slots_limit(p));
	/* A past burst, such as a push, may have left much unused memory with malloc. */
	if (slot == NULL && !p->shrunk && p->used <= p->held / 2) {
		p->shrunk = true;
		p->most = p->used;
		shrink_to(p, p->used);
		slot = buf_slots_get(&p->slots, slots_limit(p));
	}
	if (slot == NULL) {
		give_back(p, capacity);
		return NULL;
	}
	b = buf_new(p, slot, capacity);
	b->in_slot = true;
	return b;
}

int await_buf(struct buf_pool *p, size_t capacity, int64_t timeout_ms, struct buf **out)
{
	int rc;

	assert(capacity > 0 && capacity <= BUF_BLOCK);
	rc = await_reserve(p, capacity, timeout_ms);
	if (rc == 0)
		*out = buf_of_capacity(p, capacity);
	return rc;
}

struct buf *buf_wrap(struct buf_pool *p, void *data, size_t len, void (*release)(void *),
		     void *hint)
{
	struct buf *b = buf_new(p, data, len);

	b->len = len;
	b->release = release;
	b->hint = hint;
	take(p, len);
	return b;
}

struct buf *buf_ref(struct buf *b)
{
	unsigned before = atomic_fetch_add_explicit(&b->refs, 1, memory_order_relaxed);

	assert(before > 0);
	(void)before;
	return b;
}

void buf_unref(struct buf *b)
{
	if (b == NULL || atomic_fetch_sub_explicit(&b->refs, 1, memory_order_acq_rel) > 1)
		return;
	if (pthread_equal(pthread_self(), b->pool->thread))
		destroy(b);
	else
		mailbox_post(b->pool->returns, &b->message);
}

bool buf_reserve(struct buf_pool *p, size_t bytes)
{
	/* Never take memory that a queued claim needs. */
	if (TAILQ_EMPTY(&p->claims) ? !fits(p, bytes)
				    : p->used + p->claimed + bytes > p->budget)
		return false;
	take(p, bytes);
	return true;
}

void buf_unreserve(struct buf_pool *p, size_t bytes)
{
	give_back(p, bytes);
}

void buf_claim_queue(struct buf_pool *p, struct buf_claim *c, size_t bytes, void (*fn)(void *),
		     void *arg)
{
	*c = (struct buf_claim){.fn = fn, .arg = arg, .bytes = bytes, .queued = true};
	TAILQ_INSERT_TAIL(&p->claims, c, link);
	p->claimed += bytes;
	deferred_queue(&p->grant);
}

void buf_claim_cancel(struct buf_pool *p, struct buf_claim *c)
{
	if (!c->queued)
		return;
	c->queued = false;
	TAILQ_REMOVE(&p->claims, c, link);
	p->claimed -= c->bytes;
	/* It may have blocked smaller ones. */
	deferred_queue(&p->grant);
}

static void on_claim_granted(void *arg)
{
	waiter_done(arg, 0);
}

int await_reserve(struct buf_pool *p, size_t bytes, int64_t timeout_ms)
{
	struct buf_claim claim;
	struct waiter w;
	int rc;

	if (buf_reserve(p, bytes))
		return 0;
	waiter_init(&w);
	buf_claim_queue(p, &claim, bytes, on_claim_granted, &w);
	rc = task_wait(&w, "memory in the buffer budget", timeout_ms);
	buf_claim_cancel(p, &claim);
	return rc;
}

size_t buf_used(const struct buf_pool *p)
{
	return p->used;
}

size_t buf_budget(const struct buf_pool *p)
{
	return p->budget;
}

bool buf_contended(const struct buf_pool *p)
{
	/* A claim that fits is queued too, until the next turn of the loop. */
	return !TAILQ_EMPTY(&p->claims) && p->used + p->claimed > p->budget;
}
