/*
 * A queue of waiting lookups and at most one statement in flight:
 *
 *   await_batch ──▶ waiting ──next turn, nothing in flight──▶ one statement ──▶ waiter_done
 * each
 *
 * A statement is sent in the loop turn after its first lookup came, so that lookups of the same
 * turn share it. When a task is cancelled, its item is taken out of the statement in flight
 * (its place becomes NULL) and the answer for it is skipped.
 */
#include "metadb/pg/batch.h"

#include <stdlib.h>

#include "proto/base/log.h"
#include "proto/base/metrics.h"

constexpr int READ_STANDBY_TIMEOUT_MS = 200;

struct batch_query {
	struct batch *batch;
	struct arena *arena;
	struct pg_stmt stmt[2]; /* a read standby's check precedes the lookup; the other
				   standby's lag follows it */
	unsigned lookup;	/* its index in stmt */
	int64_t primary_epoch;
	struct pg_job *job;
	const struct batch_single
		*single; /* not NULL: it was sent in the form for one lookup */
	int *ord;	 /* the number of each item's row; equal lookups share one */
	size_t count;
	struct batch_item *item[] __attribute__((counted_by(count)));
};

struct batch {
	const struct batch_kind *kind;
	struct pg_router *router; /* NULL in a standby's batch */
	struct pg_pool *pool;
	struct batch *standby; /* the same for the standby's pool, or NULL */
	struct batch *on_reader[READ_STANDBYS_MAX]; /* the same for each read standby */
	struct read_standby *reader;		    /* set in those batches */
	struct deferred start;
	TAILQ_HEAD(, batch_item) waiting;
	size_t waiting_count;
	struct batch_query *in_flight;
	uint64_t queries_sent;
};

static void on_start(void *arg);

static struct batch *batch_for_pool(struct loop *l, struct pg_pool *p,
				    const struct batch_kind *kind)
{
	struct batch *b = xcalloc(1, sizeof(*b));

	b->kind = kind;
	b->pool = p;
	TAILQ_INIT(&b->waiting);
	deferred_init(&b->start, l, on_start, b);
	return b;
}

struct batch *batch_new(struct loop *l, struct pg_router *r, const struct batch_kind *kind)
{
	struct batch *b = batch_for_pool(l, r->primary, kind);

	b->router = r;
	if (r->standby != NULL)
		b->standby = batch_for_pool(l, r->standby, kind);
	for (int i = 0; i < r->reader_count; i++) {
		b->on_reader[i] = batch_for_pool(l, read_standby_pool(r->reader[i]), kind);
		b->on_reader[i]->reader = r->reader[i];
	}
	return b;
}

static void query_free(struct batch_query *f)
{
	if (f == NULL)
		return;
	pg_job_end(f->job);
	arena_free(f->arena);
	free(f);
}

void batch_free(struct batch *b)
{
	if (b == NULL)
		return;
	assert(TAILQ_EMPTY(&b->waiting));
	deferred_cancel(&b->start);
	query_free(b->in_flight);
	batch_free(b->standby);
	for (int i = 0; i < READ_STANDBYS_MAX; i++)
		batch_free(b->on_reader[i]);
	free(b);
}

static void take_rows(struct batch_query *f)
{
	struct pg_rows rows = {.result = f->job->work.result[f->lookup]};
	int count = pg_rows_count(&rows);

	for (int row = 0; row < count; row++) {
		int64_t ord = f->single != NULL ? 1 : pg_int(&rows, row, 0);

		if (ord < 1 || ord > (int64_t)f->count) {
			log_error("batched lookup returned a row number that is out of range",
				  "what=\"%s\"", f->batch->kind->what);
			continue;
		}
		for (size_t i = (size_t)ord - 1; i < f->count; i++) {
			struct batch_item *item = f->item[i];

			if (f->ord[i] != ord || item == NULL)
				continue;
			item->rc = f->single != NULL ? f->single->take(item, &rows)
						     : f->batch->kind->take(item, &rows, row);
			if (rows.error != 0)
				item->rc = rows.error;
			rows.error = 0;
		}
	}
}

/* Returns the lookups to the router, so that they do not wait for another timeout. */
static void fail_waiting(struct batch *b)
{
	struct batch_item *item;

	while ((item = TAILQ_FIRST(&b->waiting)) != NULL) {
		TAILQ_REMOVE(&b->waiting, item, link);
		item->outage = true;
		waiter_done(&item->waiter, ERR_UNAVAILABLE);
	}
	b->waiting_count = 0;
}

static void on_answer(struct pg_job *job)
{
	struct batch_query *f = job->arg;
	struct batch *b = f->batch;
	int64_t lag_ms = -1;

	if (b->reader != NULL) {
		job->outage = !read_standby_passed(b->reader, &job->work);
		if (job->outage)
			job->work.rc = ERR_UNAVAILABLE;
	} else if (job->work.rc == 0 && job->work.count > 1) {
		struct pg_rows rows = {.result = job->work.result[1]};

		lag_ms = pg_int(&rows, 0, 0);
		job->work.rc = rows.error;
	}
	if (job->work.rc == 0)
		take_rows(f);
	for (size_t i = 0; i < f->count; i++) {
		struct batch_item *item = f->item[i];

		if (item == NULL)
			continue;
		item->query = NULL;
		item->outage = job->outage;
		item->standby_lag_ms = lag_ms;
		item->primary_epoch = job->work.rc == 0 ? f->primary_epoch : 0;
		if (job->work.rc == 0)
			metric_inc(b->router != NULL ? M_LOOKUPS_PRIMARY : M_LOOKUPS_STANDBY);
		waiter_done(&item->waiter, job->work.rc == 0 ? item->rc : job->work.rc);
	}
	if (job->outage && (b->reader != NULL || pg_pool_unreachable(b->pool)))
		fail_waiting(b);
	b->in_flight = NULL;
	query_free(f);
	if (!TAILQ_EMPTY(&b->waiting))
		deferred_queue(&b->start);
}

static void send_query(struct batch_query *f)
{
	const struct batch_kind *kind = f->batch->kind;
	struct pg_stmt *stmt = &f->stmt[f->lookup];
	struct batch_item **distinct = arena_alloc(f->arena, f->count * sizeof(*distinct));
	size_t count = 0;

	f->ord = arena_alloc(f->arena, f->count * sizeof(*f->ord));
	for (size_t i = 0; i < f->count; i++) {
		size_t n = kind->equal != NULL ? 0 : count;

		while (n < count && !kind->equal(distinct[n], f->item[i]))
			n++;
		if (n == count)
			distinct[count++] = f->item[i];
		f->ord[i] = (int)n + 1;
	}
	f->single = count == 1 ? kind->single : NULL;
	if (f->single != NULL) {
		pg_stmt_init(stmt, f->arena, f->single->sql);
		f->single->bind(stmt, f->item[0]);
	} else {
		pg_stmt_init(stmt, f->arena, kind->sql);
		kind->bind(stmt, distinct, count);
	}
}

static void on_start(void *arg)
{
	struct batch *b = arg;
	size_t count = b->waiting_count;
	struct batch_query *f;

	if (b->in_flight != NULL || count == 0)
		return;
	if (count > b->kind->max)
		count = b->kind->max;
	f = xcalloc(1, sizeof(*f) + count * sizeof(f->item[0]));
	f->batch = b;
	f->arena = arena_new();
	f->count = count;
	for (size_t i = 0; i < count; i++) {
		struct batch_item *item = TAILQ_FIRST(&b->waiting);

		TAILQ_REMOVE(&b->waiting, item, link);
		item->query = f;
		item->index = i;
		f->item[i] = item;
	}
	b->waiting_count -= count;
	b->in_flight = f;
	b->queries_sent++;
	if (b->reader != NULL)
		f->primary_epoch =
			read_standby_bind_check(b->reader, &f->stmt[f->lookup++], f->arena);
	send_query(f);
	f->job = pg_job_new(b->pool);
	f->job->done = on_answer;
	f->job->arg = f;
	f->job->work.stmt = f->stmt;
	f->job->work.count = f->lookup + 1;
	if (b->router == NULL && b->reader == NULL)
		pg_stmt_init(&f->stmt[f->job->work.count++], f->arena, PG_STANDBY_LAG_SQL);
	f->job->work.effect = PG_READ;
	f->job->work.lookup = true;
	pg_job_submit(f->job);
}

uint64_t batch_queries_sent(const struct batch *b)
{
	return b->queries_sent;
}

struct lookup {
	struct batch *batch;
	struct batch_item *item;
};

static int await_item(struct batch *b, struct batch_item *item, int64_t timeout_ms)
{
	int rc;

	item->rc = ERR_NOT_FOUND;
	item->outage = false;
	item->query = NULL;
	waiter_init(&item->waiter);
	TAILQ_INSERT_TAIL(&b->waiting, item, link);
	b->waiting_count++;
	deferred_queue(&b->start);
	rc = task_wait(&item->waiter, b->kind->what, timeout_ms);
	if (item->waiter.done)
		return rc;
	if (item->query != NULL) {
		item->query->item[item->index] = NULL;
	} else {
		TAILQ_REMOVE(&b->waiting, item, link);
		b->waiting_count--;
	}
	return rc;
}

static int await_lookup(void *arg, struct pg_pool *pool, bool *outage)
{
	const struct lookup *l = arg;
	struct batch *b = pool == l->batch->pool ? l->batch : l->batch->standby;
	int rc = await_item(b, l->item, TASK_NO_TIMEOUT);

	*outage = l->item->outage;
	if (b != l->batch && l->item->standby_lag_ms < l->batch->router->standby_lag_ms)
		l->item->standby_lag_ms = l->batch->router->standby_lag_ms;
	return rc;
}

static int await_sandboxed(struct batch *b, struct batch_item *item)
{
	struct batch_query *f = xcalloc(1, sizeof(*f) + sizeof(f->item[0]));
	int rc;

	f->batch = b;
	f->arena = arena_new();
	f->count = 1;
	f->item[0] = item;
	f->job = pg_job_new(b->pool);
	f->job->work = (struct pg_work){.stmt = f->stmt, .count = 1, .effect = PG_READ};
	item->rc = ERR_NOT_FOUND;
	item->standby_lag_ms = -1;
	send_query(f);
	rc = await_pg_sandbox_run(&f->job->work);
	if (rc == 0)
		take_rows(f);
	query_free(f);
	return rc < 0 ? rc : item->rc;
}

int await_batch(struct batch *b, struct batch_item *item)
{
	struct lookup l = {b, item};
	int reader;

	item->outage = false;
	item->primary_epoch = 0;
	if (task_caller()->sandbox != NULL)
		return await_sandboxed(b, item);
	if ((reader = await_read_standby(b->router)) >= 0) {
		int rc = await_item(b->on_reader[reader], item, READ_STANDBY_TIMEOUT_MS);

		if (rc == -ECANCELED || (item->waiter.done && !item->outage))
			return rc;
		if (!item->waiter.done)
			read_standby_suspend(b->router->reader[reader], NULL);
	}
	return await_pg_routed(b->router, PG_READ, true, await_lookup, &l);
}
