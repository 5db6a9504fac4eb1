/*
 * Requests wait in the buffer pool's own fair queue. Tickets are in a list in order of
 * creation, which is also the order in which they expire. Their numbers start at random, so
 * that a ticket from before a restart is not mistaken for a new one.
 */
#include "storage/daemon/reservation.h"

#include <stdlib.h>
#include <sys/random.h>

#include "proto/settings/settings.h"

constexpr int BUCKETS = 64;

struct ticket {
	uint64_t id;
	uint32_t len;
	int64_t until_ms;
	LIST_ENTRY(ticket) hash;
	TAILQ_ENTRY(ticket) link;
};

struct reservations {
	struct buf_pool *pool;
	struct timer timer;
	uint64_t next_id;
	size_t count;
	LIST_HEAD(, ticket) bucket[BUCKETS];
	TAILQ_HEAD(, ticket) tickets;
};

static void arm(struct reservations *r, int64_t now_ms)
{
	struct ticket *first = TAILQ_FIRST(&r->tickets);

	if (first == NULL)
		timer_stop(&r->timer);
	else
		timer_start(&r->timer, first->until_ms > now_ms ? first->until_ms - now_ms : 0);
}

static void on_timer(void *arg)
{
	reservations_expire(arg, clock_now_ms());
}

struct reservations *reservations_new(struct loop *l, struct buf_pool *pool)
{
	struct reservations *r = xcalloc(1, sizeof(*r));

	r->pool = pool;
	if (getrandom(&r->next_id, sizeof(r->next_id), 0) != sizeof(r->next_id))
		fatal("cannot generate random bytes");
	for (unsigned i = 0; i < BUCKETS; i++)
		LIST_INIT(&r->bucket[i]);
	TAILQ_INIT(&r->tickets);
	timer_init(&r->timer, l, on_timer, r);
	return r;
}

static void drop(struct reservations *r, struct ticket *t)
{
	LIST_REMOVE(t, hash);
	TAILQ_REMOVE(&r->tickets, t, link);
	r->count--;
	buf_unreserve(r->pool, t->len);
	free(t);
}

void reservations_free(struct reservations *r)
{
	struct ticket *t;

	if (r == NULL)
		return;
	while ((t = TAILQ_FIRST(&r->tickets)) != NULL)
		drop(r, t);
	timer_fini(&r->timer);
	free(r);
}

static void on_claim(void *arg)
{
	struct reservation_wait *w = arg;
	struct reservations *r = w->reservations;
	int64_t now = clock_now_ms();
	struct ticket *t;

	if (now >= w->deadline_ms) {
		buf_unreserve(r->pool, w->claim.bytes);
		w->done(w->arg, -ETIMEDOUT, 0);
		return;
	}
	t = xcalloc(1, sizeof(*t));
	t->id = ++r->next_id == 0 ? ++r->next_id : r->next_id;
	t->len = (uint32_t)w->claim.bytes;
	t->until_ms = now + settings()->storage_reservation_timeout;
	LIST_INSERT_HEAD(&r->bucket[t->id % BUCKETS], t, hash);
	TAILQ_INSERT_TAIL(&r->tickets, t, link);
	r->count++;
	if (TAILQ_FIRST(&r->tickets) == t)
		arm(r, now);
	w->done(w->arg, 0, t->id);
}

void reservation_request(struct reservations *r, struct reservation_wait *w, uint32_t len,
			 int64_t deadline_ms, void (*done)(void *arg, int rc, uint64_t ticket),
			 void *arg)
{
	w->reservations = r;
	w->deadline_ms = deadline_ms;
	w->done = done;
	w->arg = arg;
	buf_claim_queue(r->pool, &w->claim, len, on_claim, w);
}

static struct ticket *find(struct reservations *r, uint64_t id)
{
	struct ticket *t;

	LIST_FOREACH(t, &r->bucket[id % BUCKETS], hash)
		if (t->id == id)
			break;
	return t;
}

void reservation_release(struct reservations *r, uint64_t ticket)
{
	struct ticket *t = find(r, ticket);

	if (t != NULL)
		drop(r, t);
}

void reservations_expire(struct reservations *r, int64_t now_ms)
{
	struct ticket *t;

	while ((t = TAILQ_FIRST(&r->tickets)) != NULL && t->until_ms <= now_ms)
		drop(r, t);
	arm(r, now_ms);
}

size_t reservations_count(const struct reservations *r)
{
	return r->count;
}
