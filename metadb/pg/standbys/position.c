/*
 * A worker with pending requests takes a lease, queries the primary, publishes the result in
 * shared memory, and wakes the other workers. There is no lock that a killed or stopped worker
 * could hold: the lease expires, and a checksum reveals an incomplete or concurrent write.
 *
 * While requests overlap, queries are INTERVAL_US apart. A lone client has nobody to share a
 * query with, so it does not wait for the interval.
 */
#include "metadb/pg/standbys/position.h"

#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/param.h>
#include <unistd.h>

#include "proto/base/metrics.h"
#include "proto/base/siphash.h"

constexpr int INTERVAL_US = 5000;
constexpr int LEASE_US = 50000;
constexpr int BUSY_US = 100000; /* how long the interval applies after an overlap */
constexpr int TIMEOUT_US = 200000;
#define WORDS (sizeof(struct position) / sizeof(uint64_t))

static struct {
	_Atomic uint64_t word[WORDS], checksum;
	_Atomic int64_t next_query_us, last_request_us, busy_until_us;
} *shared;
static int published_fd; /* an eventfd that is written for each result, and never read */

struct position_source {
	struct pg_pool *primary;
	struct position latest;
	TAILQ_HEAD(, position_request) pending; /* oldest first */
	struct deferred start;
	struct timer timer;
	struct watch published; /* an epoll instance that makes published_fd edge-triggered */
	struct pg_stmt stmt;
	struct pg_job *job;
	int64_t sent_us, failed_us;
};

int read_standbys_setup(void)
{
	shared = shared_memory_new(sizeof(*shared));
	published_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	if (published_fd < 0)
		fatal("cannot create an eventfd for database.read_urls");
	return published_fd;
}

static uint64_t checksum(const uint64_t *word)
{
	return siphash((const uint64_t[2]){}, word, WORDS);
}

static void load_shared(struct position_source *s)
{
	uint64_t word[WORDS];
	struct position p;

	for (size_t i = 0; i < WORDS; i++)
		word[i] = shared->word[i];
	memcpy(&p, word, sizeof(p));
	if (p.sent_us > s->latest.sent_us && checksum(word) == shared->checksum)
		s->latest = p;
}

static void publish(const struct position *p)
{
	uint64_t word[WORDS];

	memcpy(word, p, sizeof(word));
	for (size_t i = 0; i < WORDS; i++)
		shared->word[i] = word[i];
	shared->checksum = checksum(word);
}

static void on_result(struct pg_job *job)
{
	struct position_source *s = job->arg;
	struct pg_rows rows = {.result = job->work.result[0], .error = job->work.rc};
	struct pg_record record;
	struct pg_rows r = pg_record_open(&rows, 0, 0, &record);
	struct position p = {s->sent_us,       pg_int(&r, 0, 0), pg_int(&r, 0, 1),
			     pg_int(&r, 0, 2), pg_int(&r, 0, 3), pg_int(&r, 0, 4)};
	int64_t lease = s->sent_us + LEASE_US;

	pg_job_end(job);
	s->job = NULL;
	load_shared(s);
	if (r.error != 0)
		s->failed_us = clock_now_us();
	else if (p.sent_us > s->latest.sent_us)
		publish(&p);
	atomic_compare_exchange_strong(
		&shared->next_query_us, &lease,
		p.sent_us + (p.sent_us < shared->busy_until_us ? INTERVAL_US : 0));
	(void)eventfd_write(published_fd, 1);
}

static void send_query(struct position_source *s, int64_t now)
{
	metric_inc(M_POSITION_QUERIES);
	s->sent_us = now;
	s->job = pg_job_new(s->primary);
	s->job->work = (struct pg_work){
		.stmt = &s->stmt, .count = 1, .effect = PG_READ, .lookup = true};
	s->job->done = on_result;
	s->job->arg = s;
	pg_job_submit(s->job);
}

/* Completes the requests that have a result or have timed out, and arranges a query for the
 * others. */
static void advance(void *arg)
{
	struct position_source *s = arg;
	int64_t next = shared->next_query_us, now = clock_now_us();
	struct position_request *r;

	load_shared(s);
	while ((r = TAILQ_FIRST(&s->pending)) != NULL &&
	       r->since_us < MAX(s->latest.sent_us, MAX(s->failed_us, now - TIMEOUT_US))) {
		TAILQ_REMOVE(&s->pending, r, link);
		r->done(r->arg, r->since_us < s->latest.sent_us ? 0 : ERR_UNAVAILABLE);
	}
	watch_want(&s->published, r != NULL ? WATCH_READ : 0);
	if (r == NULL) {
		timer_stop(&s->timer);
		return;
	}
	if (s->job == NULL && now >= next &&
	    atomic_compare_exchange_strong(&shared->next_query_us, &next, now + LEASE_US))
		send_query(s, now);
	timer_start(&s->timer, (s->job != NULL ? LEASE_US : MAX(next - now, 0)) / 1000 + 1);
}

static void on_published(void *arg, int)
{
	struct position_source *s = arg;
	struct epoll_event event;

	(void)epoll_wait(s->published.fd, &event, 1, 0);
	advance(s);
}

void position_request(struct position_source *s, struct position_request *r)
{
	load_shared(s);
	r->since_us = clock_now_us();
	if (atomic_exchange(&shared->last_request_us, r->since_us) > s->latest.sent_us)
		shared->busy_until_us = r->since_us + BUSY_US;
	TAILQ_INSERT_TAIL(&s->pending, r, link);
	deferred_queue(&s->start);
}

static void wake_task(void *waiter, int rc)
{
	waiter_done(waiter, rc);
}

int await_position(struct position_source *s)
{
	struct waiter waiter;
	struct position_request r = {.done = wake_task, .arg = &waiter};
	int rc;

	waiter_init(&waiter);
	position_request(s, &r);
	rc = task_wait(&waiter, "the primary's WAL position", TASK_NO_TIMEOUT);
	if (!waiter.done)
		TAILQ_REMOVE(&s->pending, &r, link);
	return rc;
}

const struct position *position_latest(const struct position_source *s)
{
	return &s->latest;
}

struct position_source *position_source_new(struct loop *l, struct pg_pool *primary)
{
	struct position_source *s = xcalloc(1, sizeof(*s));
	struct epoll_event event = {.events = EPOLLIN | EPOLLET};
	int fd = epoll_create1(EPOLL_CLOEXEC);

	assert(shared != NULL);
	if (fd < 0 || epoll_ctl(fd, EPOLL_CTL_ADD, published_fd, &event) < 0)
		fatal("cannot create an epoll instance for database.read_urls");
	s->primary = primary;
	TAILQ_INIT(&s->pending);
	deferred_init(&s->start, l, advance, s);
	timer_init(&s->timer, l, advance, s);
	watch_init(&s->published, l, fd, on_published, s);
	pg_stmt_init(&s->stmt, NULL, "SELECT primary_position()");
	return s;
}

void position_source_free(struct position_source *s)
{
	pg_job_end(s->job);
	deferred_cancel(&s->start);
	timer_fini(&s->timer);
	watch_fini(&s->published);
	close(s->published.fd);
	free(s);
}
