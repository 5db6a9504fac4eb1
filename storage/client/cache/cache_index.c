/*
 * A hash table, three LRU lists and a request history in one anonymous shared mapping. It has
 * the same address in all workers, so it can contain pointers. If a worker dies while it holds
 * the lock, the next one empties the index, and the next sweep deletes the files.
 */
#include "storage/client/cache/cache_index.h"

#include <pthread.h>
#include <stdatomic.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/queue.h>
#include <sys/random.h>
#include <time.h>

#include "proto/base/err.h"

/* Entries that are claimed before a thread has evicted others for them. */
constexpr int SPARE_SLOTS = 1024;
/* An ID is a serial number, followed by the slot's number. */
constexpr int SLOT_BITS = 25;
constexpr int LOCK_SECONDS = 1;
/* Time for the first client of a rollout to reach its next layer. */
constexpr int ROLLOUT_MS = 5000;
/* The history is set-associative. Two records per slot cover 32 times the cache's size. */
constexpr int HISTORY_WAYS = 16;
constexpr int SLOTS_PER_SET = 8;

enum slot_state { SLOT_FREE, SLOT_FILLING, SLOT_READY, SLOT_DISCARDED };
/* UNREAD has the pushed chunks that nobody has pulled, and at its end the discarded entries. */
enum { UNREAD, PROBATION, PROTECTED, SEGMENTS };

struct slot {
	struct cache_entry entry;
	enum slot_state state;
	unsigned segment;
	uint64_t reused; /* number of its last request, or 0 if only one pull has used it */
	int64_t claimed_ms, used_ms;
	TAILQ_ENTRY(slot) link;	    /* in its segment, or in the free list */
	LIST_ENTRY(slot) in_bucket; /* while it is filling or ready */
};

/* The requests for a chunk, cached or not. A blob's record uses only `window_end`. */
struct history {
	uint32_t tag;		     /* 0: unused */
	uint32_t start, other_start; /* hashed: of the last counted read, and of a later one */
	uint64_t last, previous;     /* numbers of the last two counted requests, or 0 */
	uint64_t since; /* it displaces entries that were last reused before this request */
	uint64_t window_end; /* requests are concurrent until `traffic` reaches this */
};

TAILQ_HEAD(slots, slot);
LIST_HEAD(bucket, slot);

struct cache_index {
	pthread_mutex_t lock;
	struct cache_index_limits limits;
	size_t mapped;
	uint32_t capacity;
	uint32_t touched; /* later slots have never been used, and need no memory */
	uint64_t serial;
	uint64_t requests;
	uint64_t traffic;     /* bytes requested; concurrent requests for a chunk count once */
	uint64_t rollout_end; /* new chunks are admitted until `traffic` reaches this, */
	int64_t rollout_end_ms; /* or until this time */
	_Atomic int64_t sweep_ms;
	_Atomic uint64_t bytes[SEGMENTS], ready_bytes;
	struct slots segment[SEGMENTS]; /* most recently used first */
	struct slots free;
	struct bucket *buckets;			 /* `capacity` of them, after the slots */
	struct history (*history)[HISTORY_WAYS]; /* after the buckets */
	struct slot slot[];
};

static void reset(struct cache_index *x)
{
	for (unsigned i = 0; i < SEGMENTS; i++) {
		TAILQ_INIT(&x->segment[i]);
		x->bytes[i] = 0;
	}
	TAILQ_INIT(&x->free);
	x->touched = 0;
	x->ready_bytes = 0;
}

struct cache_index *cache_index_new(const struct cache_index_limits *limits)
{
	uint64_t capacity = limits->size / CACHE_ENTRY_MIN + SPARE_SLOTS;
	size_t mapped = sizeof(struct cache_index) +
			capacity * (sizeof(struct slot) + sizeof(struct bucket)) +
			capacity / SLOTS_PER_SET * HISTORY_WAYS * sizeof(struct history);
	struct cache_index *x = mmap(NULL, mapped, PROT_READ | PROT_WRITE,
				     MAP_SHARED | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
	pthread_mutexattr_t shared;

	assert(capacity < 1U << SLOT_BITS);
	if (x == MAP_FAILED)
		fatal("cannot allocate the chunk cache's index: %s; lower gateway.cache_size",
		      err_text(-errno));
	/* A random start keeps the file names apart from those of the previous gateway. */
	if (getrandom(&x->serial, sizeof(x->serial), 0) != sizeof(x->serial))
		fatal("cannot get random bytes: %s", err_text(-errno));
	x->serial >>= SLOT_BITS + 1;
	pthread_mutexattr_init(&shared);
	pthread_mutexattr_setpshared(&shared, PTHREAD_PROCESS_SHARED);
	pthread_mutexattr_setrobust(&shared, PTHREAD_MUTEX_ROBUST);
	pthread_mutex_init(&x->lock, &shared);
	pthread_mutexattr_destroy(&shared);
	x->limits = *limits;
	x->mapped = mapped;
	x->capacity = (uint32_t)capacity;
	x->buckets = (struct bucket *)&x->slot[capacity];
	x->history = (void *)&x->buckets[capacity];
	reset(x);
	return x;
}

void cache_index_free(struct cache_index *x)
{
	if (x != NULL)
		munmap(x, x->mapped);
}

/* Fails if a stopped worker holds the lock. The cache then behaves as if it were empty. */
static bool lock(struct cache_index *x)
{
	struct timespec until;
	int rc;

	clock_gettime(CLOCK_REALTIME, &until);
	until.tv_sec += LOCK_SECONDS;
	rc = pthread_mutex_timedlock(&x->lock, &until);
	if (rc != EOWNERDEAD)
		return rc == 0;
	memset(x->buckets, 0, x->capacity * sizeof(*x->buckets));
	reset(x);
	pthread_mutex_consistent(&x->lock);
	return true;
}

static void unlock(struct cache_index *x)
{
	pthread_mutex_unlock(&x->lock);
}

static uint32_t cost_of(const struct wire_pair *chunk)
{
	return chunk->len > CACHE_ENTRY_MIN ? chunk->len : CACHE_ENTRY_MIN;
}

static void leave_segment(struct cache_index *x, struct slot *s)
{
	TAILQ_REMOVE(&x->segment[s->segment], s, link);
	x->bytes[s->segment] -= cost_of(&s->entry.chunk);
}

static void join_segment(struct cache_index *x, struct slot *s, unsigned segment)
{
	s->segment = segment;
	x->bytes[segment] += cost_of(&s->entry.chunk);
	if (s->state == SLOT_DISCARDED)
		TAILQ_INSERT_TAIL(&x->segment[segment], s, link);
	else
		TAILQ_INSERT_HEAD(&x->segment[segment], s, link);
}

static void move(struct cache_index *x, struct slot *s, unsigned segment)
{
	leave_segment(x, s);
	join_segment(x, s, segment);
}

/* A quarter stays available for new chunks. */
static uint64_t protected_max(const struct cache_index *x)
{
	return x->limits.size / 4 * 3;
}

static void protect(struct cache_index *x, struct slot *s)
{
	s->reused = x->requests;
	move(x, s, PROTECTED);
	while (x->bytes[PROTECTED] > protected_max(x))
		move(x, TAILQ_LAST(&x->segment[PROTECTED], slots), PROBATION);
}

static bool is_idle(const struct slot *s, int64_t at_ms)
{
	return s != NULL && at_ms - s->used_ms >= CACHE_IDLE_MS;
}

/* An unread chunk outlasts only the chunks that were already idle when it was pushed. */
static struct slot *next_victim(const struct cache_index *x)
{
	struct slot *unread = TAILQ_LAST(&x->segment[UNREAD], slots);
	struct slot *s = TAILQ_LAST(&x->segment[PROBATION], slots);

	if (unread != NULL && (unread->state == SLOT_DISCARDED || !is_idle(s, unread->used_ms)))
		return unread;
	return s != NULL ? s : TAILQ_LAST(&x->segment[PROTECTED], slots);
}

static void discard(struct cache_index *x, struct slot *s)
{
	if (s->state == SLOT_DISCARDED)
		return;
	if (s->state == SLOT_READY)
		x->ready_bytes -= cost_of(&s->entry.chunk);
	LIST_REMOVE(s, in_bucket);
	s->state = SLOT_DISCARDED;
	s->reused = 0;
	move(x, s, UNREAD);
}

/* Fibonacci hashing. */
static uint32_t hash_of(uint64_t key)
{
	return (uint32_t)(key * 0x9e3779b97f4a7c15 >> 32);
}

static uint64_t key_of(const struct wire_pair *chunk)
{
	uint64_t key;

	memcpy(&key, chunk->digest, sizeof(key));
	return key ^ chunk->gen;
}

static struct bucket *bucket_of(const struct cache_index *x, const struct wire_pair *chunk)
{
	return &x->buckets[key_of(chunk) % x->capacity];
}

/* Finds or adds a record. Replacement is random, because LRU would forget all of a long loop.
 */
static struct history *history_of(struct cache_index *x, uint64_t key)
{
	struct history *set = x->history[key % (x->capacity / SLOTS_PER_SET)];
	uint32_t tag = hash_of(key) | 1, i = 0;

	while (i < HISTORY_WAYS && set[i].tag != tag && set[i].tag != 0)
		i++;
	if (i == HISTORY_WAYS)
		i = hash_of(key + x->requests) % HISTORY_WAYS;
	if (set[i].tag != tag)
		set[i] = (struct history){.tag = tag};
	return &set[i];
}

static struct slot *slot_of_chunk(const struct cache_index *x, const struct wire_pair *chunk)
{
	struct slot *s;

	LIST_FOREACH(s, bucket_of(x, chunk), in_bucket)
		if (s->entry.chunk.gen == chunk->gen &&
		    memcmp(s->entry.chunk.digest, chunk->digest, sizeof(chunk->digest)) == 0)
			break;
	return s;
}

static struct slot *slot_of_id(struct cache_index *x, uint64_t id)
{
	uint32_t i = id & ((1U << SLOT_BITS) - 1);

	if (i >= x->touched || x->slot[i].state == SLOT_FREE || x->slot[i].entry.id != id)
		return NULL;
	return &x->slot[i];
}

/* The admission test: the chunk's recent requests all came after the victim's last reuse. */
static bool displaces(const struct history *h, const struct slot *victim)
{
	return victim != NULL && victim->reused < h->since;
}

/* Returns NULL if all slots are in use. */
static struct slot *claim_slot(struct cache_index *x, struct cache_entry *entry,
			       unsigned segment, int64_t now_ms)
{
	struct slot *s = TAILQ_FIRST(&x->free);

	if (s != NULL)
		TAILQ_REMOVE(&x->free, s, link);
	else if (x->touched < x->capacity)
		s = &x->slot[x->touched++];
	else
		return NULL;
	entry->id = ++x->serial << SLOT_BITS | (uint64_t)(s - x->slot);
	*s = (struct slot){.entry = *entry,
			   .state = SLOT_FILLING,
			   .claimed_ms = now_ms,
			   .used_ms = now_ms};
	LIST_INSERT_HEAD(bucket_of(x, &entry->chunk), s, in_bucket);
	join_segment(x, s, segment);
	return s;
}

static enum cache_state claim_for_pull(struct cache_index *x, struct cache_entry *entry,
				       int64_t now_ms)
{
	const struct history *h = history_of(x, key_of(&entry->chunk));
	struct slot *s = claim_slot(x, entry, PROBATION, now_ms);

	if (s == NULL)
		return CACHE_ABSENT;
	if (h->since == 0)
		return CACHE_CLAIMED;
	s->reused = x->requests;
	if (x->bytes[PROTECTED] + cost_of(&entry->chunk) <= protected_max(x) ||
	    displaces(h, TAILQ_LAST(&x->segment[PROTECTED], slots)))
		protect(x, s);
	return CACHE_CLAIMED;
}

enum cache_state cache_index_find(struct cache_index *x, struct cache_entry *entry, bool claim,
				  int64_t now_ms)
{
	enum cache_state state = CACHE_ABSENT;
	struct slot *s;

	if (!lock(x))
		return state;
	s = slot_of_chunk(x, &entry->chunk);
	if (s != NULL && s->state == SLOT_READY) {
		*entry = s->entry;
		state = CACHE_READY;
	} else if (s != NULL && now_ms - s->claimed_ms <= x->limits.wait_ms) {
		state = CACHE_FILLING;
	} else if (claim && (s == NULL || now_ms - s->claimed_ms > x->limits.takeover_ms)) {
		if (s != NULL)
			discard(x, s);
		state = claim_for_pull(x, entry, now_ms);
	}
	unlock(x);
	return state;
}

/* A layer must not displace its own beginning, because a pull would then evict the rest. */
static bool has_room_for_push(const struct cache_index *x, const struct wire_pair *chunk)
{
	const struct slot *s = TAILQ_LAST(&x->segment[UNREAD], slots);
	uint64_t bytes = cache_index_bytes(x) + cost_of(chunk);

	for (; bytes > x->limits.size && s != NULL && s->entry.chunk.gen != chunk->gen;
	     s = TAILQ_PREV(s, slots, link))
		bytes -= cost_of(&s->entry.chunk);
	return bytes <= x->limits.size;
}

bool cache_index_offer(struct cache_index *x, struct cache_entry *entry, int64_t now_ms)
{
	bool claimed;

	if (!lock(x))
		return false;
	claimed = (has_room_for_push(x, &entry->chunk) ||
		   is_idle(TAILQ_LAST(&x->segment[PROBATION], slots), now_ms)) &&
		  slot_of_chunk(x, &entry->chunk) == NULL &&
		  claim_slot(x, entry, UNREAD, now_ms) != NULL;
	unlock(x);
	return claimed;
}

/* The ranges and resumed reads of one pull can overlap, but they start at different offsets. */
static bool is_new_pull(struct history *h, const struct cache_read *read)
{
	uint32_t start = hash_of(read->start);
	bool is_new = h->last == 0 || start == h->start || start == h->other_start;

	h->other_start = start;
	if (is_new)
		h->start = start;
	return is_new;
}

/* Updates the history, and decides on admission. `s` is the chunk's entry, or NULL. */
static bool admit(struct cache_index *x, const struct cache_read *read,
		  const struct wire_pair *chunk, struct slot *s, bool counts, int64_t now_ms)
{
	/* Small blobs share a record, because a reader finishes one before the next reader
	 * starts. */
	struct history *blob = history_of(x, read->large ? chunk->gen : 0);
	struct history *h = history_of(x, key_of(chunk));
	uint64_t window = x->limits.size / 4;
	bool shared;

	if (counts && is_new_pull(h, read)) {
		if (x->traffic >= h->window_end) {
			x->traffic += cost_of(chunk);
			h->window_end = x->traffic + window;
			if (read->large &&
			    x->traffic < blob->window_end) { /* other readers follow */
				x->rollout_end = blob->window_end;
				x->rollout_end_ms = now_ms + ROLLOUT_MS;
			}
		} else if (s == NULL || s->reused == 0 || read->large) {
			blob->window_end = x->traffic + window;
		}
		h->since = h->previous != 0 ? h->previous : h->last;
		h->previous = h->last;
		h->last = x->requests;
		if (s != NULL && h->since != 0)
			protect(x, s);
	}
	shared = x->traffic < blob->window_end;
	if (h->since == 0 && !read->large)
		return true;
	if (h->since == 0) {
		if (!shared && (x->traffic >= x->rollout_end || now_ms >= x->rollout_end_ms))
			return false;
		h->since = h->last; /* the chunk must last until the other readers arrive */
	}
	return shared || cache_index_bytes(x) + cost_of(chunk) <= x->limits.size ||
	       displaces(h, next_victim(x));
}

bool cache_index_request(struct cache_index *x, const struct cache_read *read,
			 const struct wire_pair *chunk, uint32_t offset, uint32_t length,
			 int64_t now_ms)
{
	uint32_t half = chunk->len / 2;
	struct slot *s;
	bool admitted;

	if (!lock(x))
		return false;
	x->requests++;
	s = slot_of_chunk(x, chunk);
	if (s != NULL) {
		s->used_ms = now_ms;
		if (s->reused != 0)
			protect(x, s);
		else
			move(x, s, PROBATION);
	}
	/* Of two exact halves, only the second counts. */
	admitted = length >= half && admit(x, read, chunk, s, offset + length > half, now_ms);
	unlock(x);
	return admitted;
}

bool cache_index_commit(struct cache_index *x, const struct cache_entry *entry)
{
	struct slot *s;
	bool claimed;

	if (!lock(x))
		return false;
	s = slot_of_id(x, entry->id);
	claimed = s != NULL && s->state == SLOT_FILLING;
	if (claimed) {
		s->entry = *entry;
		s->state = SLOT_READY;
		x->ready_bytes += cost_of(&s->entry.chunk);
	}
	unlock(x);
	return claimed;
}

void cache_index_discard(struct cache_index *x, uint64_t id)
{
	struct slot *s;

	if (!lock(x))
		return;
	s = slot_of_id(x, id);
	if (s != NULL)
		discard(x, s);
	unlock(x);
}

void cache_index_expire(struct cache_index *x, int64_t before_ms)
{
	if (!lock(x))
		return;
	for (struct slot *s = x->slot; s < x->slot + x->touched; s++)
		if (s->state != SLOT_FREE && s->used_ms < before_ms)
			discard(x, s);
	unlock(x);
}

uint64_t cache_index_evict(struct cache_index *x, uint64_t max_bytes)
{
	uint64_t id = 0;
	struct slot *s;

	if (!lock(x))
		return 0;
	s = next_victim(x);
	if (s != NULL && (s->state == SLOT_DISCARDED || cache_index_bytes(x) > max_bytes)) {
		discard(x, s);
		leave_segment(x, s);
		s->state = SLOT_FREE;
		TAILQ_INSERT_HEAD(&x->free, s, link);
		id = s->entry.id;
	}
	unlock(x);
	return id;
}

bool cache_index_has(struct cache_index *x, uint64_t id)
{
	bool found;

	if (!lock(x))
		return true;
	found = slot_of_id(x, id) != NULL;
	unlock(x);
	return found;
}

uint64_t cache_index_bytes(const struct cache_index *x)
{
	return x->bytes[UNREAD] + x->bytes[PROBATION] + x->bytes[PROTECTED];
}

uint64_t cache_index_ready_bytes(const struct cache_index *x)
{
	return x->ready_bytes;
}

bool cache_index_sweep_due(struct cache_index *x, int64_t now_ms, int64_t interval_ms)
{
	int64_t due = x->sweep_ms;

	return now_ms >= due &&
	       atomic_compare_exchange_strong(&x->sweep_ms, &due, now_ms + interval_ms);
}
