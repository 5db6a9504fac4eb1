/*
 * Connection slots and a queue of jobs.
 *
 *   job: IDLE ──submit──▶ QUEUED ──slot idle──▶ RUNS ──▶ IDLE (done) | QUEUED (retry)
 *
 * While jobs wait or nothing is connected, a tick of 50 ms opens connections whose back-off is
 * over and fails jobs that have waited too long. An outage is measured in ticks, because
 * nothing can connect while this process is stalled. A submission is handled in the next loop
 * turn (deferred), so that done() is never called inside pg_job_submit().
 */
#include "metadb/pg/pool.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "metadb/pg/pool/pool_private.h"
#include "metadb/pg/servers.h"
#include "metadb/pg/watchdog.h"
#include "proto/base/log.h"
#include "proto/base/metrics.h"
#include "proto/settings/settings.h"

constexpr int TICK_MS = 50;
constexpr int BACKOFF_MIN_MS = 50;
constexpr int BACKOFF_MAX_MS = 1000;
constexpr int TRIES_MAX = 4;
constexpr int YIELD_TICKS = 2; /* after a deadlock */
/* a job's wait in the queue once the server is known to be down */
constexpr int DOWN_TICKS = 3;
/* README.md explains when connections are opened and closed. */
constexpr int READY_MAX = 4;
constexpr int LATE_TICKS = 2;
constexpr int QUIET_TICKS = 10; /* replaces LATE_TICKS in a quiet pool */
constexpr int STARTUP_MS = 1000;
constexpr int STARVED_MS = 50;	  /* in one second */
constexpr int SPARE_BUSY_MS = 25; /* in one period of spare_period_ms() */
constexpr int CHECK_MS = 450;	  /* between checks for dead connections while jobs run */
constexpr int SLOW_WRITE_MS = 1000;
constexpr int CUT_PAUSE_MS = 5000;

static void dispatch(struct pg_pool *p);

static int64_t spare_period_ms(const struct pg_pool *p)
{
	return pg_is_worker(&p->options) ? 5000 : p->quiet ? 30000 : 600000;
}

static void job_free(struct pg_job *job)
{
	pg_work_clear(&job->work);
	free(job);
}

/* Has the server stopped responding? Behind a pooler, only the other jobs can tell. */
static bool is_silent(const struct pg_pool *p, const struct pg_job *job)
{
	if (p->watchdog != NULL)
		return pg_watchdog_suspects(p->watchdog);
	return p->answered_ms < job->queued_us / 1000 ||
	       clock_now_ms() - p->answered_ms >= p->timeout_ms / 2;
}

static void finish(struct pg_job *job, int rc)
{
	struct pg_pool *p = job->pool;

	job->state = PG_JOB_IDLE;
	job->work.rc = rc;
	job->outage =
		(rc == ERR_UNAVAILABLE || rc == ERR_UNKNOWN_OUTCOME) && !p->closing &&
		(job->outage || slots_up(p) == 0 || p->unusable_ms != 0 || is_silent(p, job));
	if (p->options.pooled && job->outage && job->work.effect == PG_READ &&
	    !job->work.not_ready && p->unusable_ms == 0)
		p->unusable_ms = clock_now_ms();
	metric_observe_us(M_DATABASE_SECONDS, clock_now_us() - job->queued_us);
	/* A caller that exhausts its own share is no failure of the database. */
	if ((rc == ERR_UNAVAILABLE || rc == ERR_UNKNOWN_OUTCOME) && !p->options.optional &&
	    (!job->throttled || slots_up(p) == 0))
		metric_inc(M_DATABASE_FAILED);
	if (job->slot != NULL && (!job->hold || !job->slot->up)) {
		job->slot->job = NULL;
		job->slot = NULL;
	}
	if (!job->abandoned) {
		job->done(job);
		return;
	}
	if (job->slot != NULL) {
		/* It left a transaction open, which nobody would end. */
		struct pg_slot *slot = job->slot;

		slot->job = NULL;
		pg_conn_abort(slot->conn, "transaction abandoned");
	}
	job_free(job);
}

static bool is_verification(const struct pg_job *job)
{
	return job->slot != NULL && job == &job->slot->verification;
}

static bool may_retry(struct pg_pool *p, struct pg_job *job)
{
	return job->work.retry && !job->hold && !is_verification(job) && !job->abandoned &&
	       !p->closing && ++job->tries < TRIES_MAX &&
	       clock_now_ms() < job->work.deadline_ms;
}

static void set_up(struct pg_slot *slot, bool up)
{
	/* A new connection may lead to another server, while the old ones still seem to
	 * work. */
	if (slot->up != up)
		slot->pool->reconnects++;
	if (slot->up && !up && slots_up(slot->pool) == 1) {
		slot->pool->down_since = slot->pool->ticks;
		slot->pool->down_ms = clock_now_ms();
	}
	slot->up = up;
}

/* The job's statements have ended: queues it again, or finishes it. */
static void conclude(struct pg_pool *p, struct pg_job *job, int64_t due_tick)
{
	if (!may_retry(p, job)) {
		finish(job, job->work.rc);
		return;
	}
	metric_inc(M_DATABASE_AGAIN);
	pg_work_clear(&job->work);
	if (job->slot != NULL)
		job->slot->job = NULL;
	job->slot = NULL;
	job->state = PG_JOB_QUEUED;
	job->group = PG_GROUP_NONE;
	job->due_tick = due_tick;
	TAILQ_INSERT_HEAD(&p->queue, job, link);
}

/* Read standbys log their own state, and only its lasting changes. */
static void log_connected(struct pg_pool *p)
{
	if (!p->was_up && !p->options.optional)
		log_info(p->options.standby ? "connected to the standby"
					    : "connected to PostgreSQL",
			 "server=%s", pg_pool_address(p));
	p->was_up = true;
	p->logged_down = false;
}

static void on_done(void *arg, struct pg_work *w)
{
	struct pg_slot *slot = arg;
	struct pg_pool *p = slot->pool;
	struct pg_job *job = slot->job;
	bool closed = pg_conn_closed(slot->conn), outage;
	int64_t now = clock_now_ms();

	assert(job != NULL && job->state == PG_JOB_RUNS);
	slot->busy_ms += now - job->started_ms;
	if (p->watchdog != NULL)
		pg_watchdog_end(p->watchdog, !closed);
	if (!closed)
		pg_verify_response(slot, w);
	if (closed) {
		set_up(slot, false);
		if (w->rc == ERR_UNKNOWN_OUTCOME && now >= w->deadline_ms) {
			p->gate.abandoned++;
			pg_gate_suspect(p);
		}
	} else if (w->foreign) {
		p->foreign = true;
		if (p->unusable_ms == 0)
			p->unusable_ms = now;
	} else {
		p->foreign = false;
		p->rejections = 0;
		log_connected(p);
		p->answered_ms = now;
		p->unusable_ms = 0;
	}
	slot->unsuitable |= w->read_only || w->foreign;
	/* A pull does not wait for a read-only server to accept writes. Behind a pooler, a read
	 * may have timed out in the pooler's queue. A lookup may lack a timeout on the server,
	 * so is_silent() decides. */
	if (closed)
		outage = now < w->deadline_ms ||
			 (p->options.pooled && w->effect == PG_READ && !w->lookup &&
			  now - job->started_ms >= p->options.statement_timeout_ms);
	else
		outage = w->not_ready && !(w->read_only && job->caller.may_use_standby);
	for (unsigned i = 0; i < slot->group.count; i++)
		slot->group.member[i]->outage = outage;
	if (w == &job->work) {
		/* Sent at once it would lock the same rows before the other gets them. */
		conclude(p, job, closed ? 0 : p->ticks + YIELD_TICKS);
	} else {
		pg_group_distribute(&slot->group);
		/* Last to first, so that retried members keep their order in the queue. */
		while (slot->group.count > 0)
			conclude(p, slot->group.member[--slot->group.count], 0);
	}
	deferred_queue(&p->look);
}

/* Grows with each attempt that fails, not when a connection is lost. */
static void back_off(struct pg_pool *p, bool was_up)
{
	p->next_attempt_ms =
		clock_now_ms() +
		(p->rejections > (unsigned)p->count ? BACKOFF_MAX_MS : p->backoff_ms);
	if (!was_up)
		p->backoff_ms *= 2;
	if (p->backoff_ms > BACKOFF_MAX_MS)
		p->backoff_ms = BACKOFF_MAX_MS;
}

static void count_connections(const struct pg_pool *p)
{
	if (!p->options.standby && !p->options.optional)
		metric_set(M_DATABASE_UP, slots_up(p));
}

static void on_state(void *arg, bool up, const char *why)
{
	struct pg_slot *slot = arg;
	struct pg_pool *p = slot->pool;
	bool was_up = slot->established;

	/* A rejection is logged even during an outage, because it needs a different remedy. */
	if (!up && slot->unsuitable && strcmp(p->why, why) != 0)
		p->logged_down = false;
	slot->unsuitable = false;
	if (!up)
		pg_verify_closed(slot);
	if (slot->retired) {
		slot->retired = slot->established = slot->up = false;
		count_connections(p);
		return;
	}
	p->tried = true;
	slot->established = up;
	set_up(slot, up);
	if (up || !was_up)
		p->unreachable = slots_up(p) == 0;
	if (up) {
		slot->busy_ms = SPARE_BUSY_MS;
		p->starved_ms = 0;
		if (p->startup_end_ms == 0)
			p->startup_end_ms = clock_now_ms() + MIN(STARTUP_MS, p->timeout_ms / 4);
		if (!timer_running(&p->idle))
			timer_start(&p->idle, spare_period_ms(p));
		p->backoff_ms = BACKOFF_MIN_MS;
		/* A pooler accepts connections without its server. */
		if (!p->options.pooled && p->rejections == 0)
			log_connected(p);
	} else {
		char quoted[512];

		snprintf(p->why, sizeof(p->why), "%s", why);
		if (p->gate.state != GATE_CLOSED) /* which is the better explanation */
			pg_pool_note_error(p, why);
		/* The job that holds the connection gets the error when it submits again. */
		if (slot->job != NULL && slot->job->state == PG_JOB_IDLE) {
			slot->job->slot = NULL;
			slot->job = NULL;
		}
		if (!p->closing && !p->options.optional && (p->was_up || !p->logged_down) &&
		    (was_up || slots_up(p) == 0 || !p->options.standby))
			log_warn(p->options.standby ? "standby connection lost"
						    : "PostgreSQL connection lost",
				 "server=%s left=%d why=%s", pg_pool_address(p), slots_up(p),
				 log_quote(quoted, sizeof(quoted), why, strlen(why)));
		p->logged_down = true;
		p->was_up = p->was_up && slots_up(p) > 0;
		if (was_up)
			p->shut_down = pg_conn_shut_down(slot->conn);
		back_off(p, was_up);
	}
	count_connections(p);
	deferred_queue(&p->look);
}

static void on_error(void *arg, const char *why)
{
	const struct pg_slot *slot = arg;

	pg_pool_note_error(slot->pool, why);
}

static const struct pg_conn_handler handler = {
	.on_done = on_done, .on_state = on_state, .on_error = on_error};

static void add_member(struct pg_slot *slot, struct pg_job *job)
{
	slot->group.member[slot->group.count++] = job;
	job->state = PG_JOB_RUNS;
	job->started_ms = clock_now_ms();
	if (job->throttled)
		job->work.deadline_ms = clock_now_ms() + slot->pool->timeout_ms;
	job->throttled = false;
}

/* Runs the job, together with the queued jobs that may share its transaction. */
static void run(struct pg_slot *slot, struct pg_job *job)
{
	struct pg_job *other, *next;

	job->slot = slot;
	slot->job = job;
	slot->group.count = 0;
	/* The last connection always has a timeout on the server: none is left for a probe. */
	job->work.lookup &= slot != &slot->pool->slot[slot->pool->count - 1];
	add_member(slot, job);
	other = job->group == PG_GROUP_NONE ? NULL : TAILQ_FIRST(&slot->pool->queue);
	for (; other != NULL && slot->group.count < PG_GROUP_MAX; other = next) {
		next = TAILQ_NEXT(other, link);
		if (!may_share(job, other))
			continue;
		TAILQ_REMOVE(&slot->pool->queue, other, link);
		add_member(slot, other);
	}
	if (slot->pool->watchdog != NULL)
		pg_watchdog_begin(slot->pool->watchdog);
	if (!timer_running(&slot->pool->check))
		timer_start(&slot->pool->check, CHECK_MS);
	if (job->work.preemptible)
		pg_preempt_watch(slot->pool);
	if (slot->group.count > 1)
		pg_group_run(&slot->group, slot->conn);
	else
		pg_conn_run(slot->conn, &job->work);
}

static struct pg_slot *idle_slot(struct pg_pool *p)
{
	for (int i = 0; i < p->count; i++)
		if (p->slot[i].job == NULL && pg_conn_idle(p->slot[i].conn))
			return &p->slot[i];
	return NULL;
}

/* One at a time, so as not to flood a server that has just come back. */
static void open_one(struct pg_pool *p)
{
	struct pg_slot *closed = NULL;

	for (int i = p->count - 1; i >= 0; i--) {
		if (pg_conn_closed(p->slot[i].conn))
			closed = &p->slot[i];
		else if (!p->slot[i].up || p->slot[i].job == &p->slot[i].verification)
			return; /* connecting */
	}
	if (closed == NULL || clock_now_ms() < p->next_attempt_ms ||
	    (p->survey != NULL && !pg_survey_ready(p->survey)))
		return;
	if (slots_up(p) + p->gate.abandoned >= p->count && slots_up(p) > 0 &&
	    slots_up(p) >= p->options.reserved_for_reads)
		return;
	pg_conn_open(closed->conn);
}

/*
 * A new connection may find a better server. The last one stays until its replacement is up,
 * because a read-only primary still serves pulls.
 */
static void replace_unsuitable(struct pg_pool *p)
{
	for (int i = 0; i < p->count; i++) {
		struct pg_slot *slot = &p->slot[i];
		bool at_once = slot->rejected || slot->retired;

		if (!(slot->unsuitable || at_once) || slot->job != NULL)
			continue;
		if (at_once || slots_up(p) > 1 || p->count == 1 || p->foreign)
			pg_conn_abort(slot->conn, p->last_error);
		else
			open_one(p);
	}
}

void pg_pool_reconnect(struct pg_pool *p, const char *why)
{
	pg_pool_note_error(p, why);
	for (int i = 0; i < p->count; i++)
		if (p->slot[i].up) {
			p->slot[i].unsuitable = true;
			pg_servers_reject(p->servers, pg_conn_address(p->slot[i].conn));
		}
	deferred_queue(&p->look);
}

/* Sums up how long jobs have lacked a connection in the current second. */
static void note_starvation(struct pg_pool *p, bool starved)
{
	int64_t now = clock_now_ms();

	if (now / 1000 != p->dispatched_ms / 1000)
		p->starved_ms = 0;
	if (p->starved && p->dispatched_ms >= p->startup_end_ms)
		p->starved_ms += now - p->dispatched_ms;
	p->starved = starved;
	p->dispatched_ms = now;
}

/* Does `first`, the job that is next to start (or NULL), need one more connection? */
static bool is_short(const struct pg_pool *p, const struct pg_job *first)
{
	if (first == NULL && p->gate.state != GATE_OPEN)
		return slots_up(p) == 0;
	if (p->quiet && slots_up(p) > 0)
		return first != NULL && p->ticks - first->queued_tick >= QUIET_TICKS;
	if (pg_is_worker(&p->options) &&
	    (first == NULL || slots_up(p) == 0 || clock_now_ms() < p->startup_end_ms))
		return slots_up(p) == 0;
	return (slots_up(p) < READY_MAX &&
		(!pg_is_worker(&p->options) || p->starved_ms >= STARVED_MS)) ||
	       (first != NULL && p->ticks - first->queued_tick >= LATE_TICKS);
}

/* How long a job waits in the queue while nothing is connected: shorter once the server is
 * known to be down. */
static int64_t queue_limit_ticks(const struct pg_pool *p)
{
	int64_t limit = settings()->database_reconnect_timeout / TICK_MS;

	if (slots_up(p) > 0 || !p->tried)
		return INT64_MAX;
	if (p->unreachable && p->options.has_alternative)
		return 0;
	return p->ticks - p->down_since >= limit ? DOWN_TICKS : limit;
}

/* A pull waits neither for stuck commits, nor for a server whose alternative may work. */
static bool delays_pull(const struct pg_pool *p, const struct pg_job *job)
{
	return job->caller.may_use_standby &&
	       ((p->unusable_ms != 0 && p->options.has_alternative) ||
		(job->work.effect == PG_WRITE && pg_pool_writes_stuck(p)));
}

static void fail_expired(struct pg_pool *p)
{
	int64_t now = clock_now_ms();
	int64_t limit = queue_limit_ticks(p);
	struct pg_job *job;
	struct pg_job *next;

	for (job = TAILQ_FIRST(&p->queue); job != NULL; job = next) {
		next = TAILQ_NEXT(job, link);
		if (now < job->work.deadline_ms && !p->closing &&
		    p->ticks - job->queued_tick < limit && !delays_pull(p, job))
			continue;
		TAILQ_REMOVE(&p->queue, job, link);
		if (!job->throttled && pg_pool_last_error(p) == NULL)
			pg_pool_note_error(p, "timed out waiting for a connection");
		finish(job, ERR_UNAVAILABLE);
		/* done() may have ended other jobs: start again. */
		next = TAILQ_FIRST(&p->queue);
	}
}

static void dispatch(struct pg_pool *p)
{
	struct pg_slot *slot;
	struct pg_job *job;

	replace_unsuitable(p);
	/* Requests wait in the router meanwhile, so no job would find the later primary. */
	if (p->rejections > 0 && (slot = idle_slot(p)) != NULL)
		(void)pg_verify_start(slot);
	while ((job = pg_schedule_next(p)) != NULL && (slot = idle_slot(p)) != NULL) {
		if (pg_verify_start(slot))
			continue;
		TAILQ_REMOVE(&p->queue, job, link);
		run(slot, job);
	}
	note_starvation(p, job != NULL);
	fail_expired(p);
	if (p->closing)
		return;
	if (!TAILQ_EMPTY(&p->queue) || slots_up(p) == 0) {
		if (is_short(p, pg_schedule_next(p)))
			open_one(p);
		if (!timer_running(&p->tick))
			timer_start(&p->tick, TICK_MS);
	}
	pg_gate_poll(p);
}

static void on_look(void *arg)
{
	dispatch(arg);
}

static void on_tick(void *arg)
{
	struct pg_pool *p = arg;

	p->ticks++;
	dispatch(p);
}

void pg_pool_close_spare(struct pg_pool *p, int64_t busy_ms)
{
	for (int i = 0; i < p->count; i++) {
		struct pg_slot *slot = &p->slot[i];
		bool needed = slot->busy_ms >= busy_ms || slot == idle_slot(p);

		slot->busy_ms = 0;
		if (needed || slot->job != NULL || !pg_conn_idle(slot->conn))
			continue;
		slot->retired = true;
		pg_conn_abort(slot->conn, "idle");
	}
}

static void on_idle(void *arg)
{
	struct pg_pool *p = arg;

	pg_pool_close_spare(p, p->quiet ? INT64_MAX : SPARE_BUSY_MS);
	if (slots_up(p) > 1)
		timer_start(&p->idle, spare_period_ms(p));
}

void pg_pool_set_quiet(struct pg_pool *p, bool quiet)
{
	p->quiet = quiet;
	if (quiet)
		on_idle(p);
	else
		timer_start(&p->idle, spare_period_ms(p));
}

/*
 * A firewall or load balancer that has dropped a connection from its table discards the packets
 * without a reply. Idle connections are as old and are replaced as well, before another job
 * fails on them.
 */
static void on_check(void *arg)
{
	struct pg_pool *p = arg;
	bool runs = false, found = false, unknown = false;

	for (int i = 0; i < p->count; i++)
		if (pg_conn_cut_off(p->slot[i].conn)) {
			found = true;
			unknown |= p->slot[i].session == 0;
			pg_conn_abort(p->slot[i].conn,
				      "the server stopped acknowledging TCP packets");
		}
	for (int i = 0; i < p->count; i++) {
		const struct pg_job *job = p->slot[i].job;

		if (found && job == NULL && pg_conn_idle(p->slot[i].conn))
			pg_conn_abort(
				p->slot[i].conn,
				"closed as a precaution after another connection was dropped");
		if (job == NULL || job->state != PG_JOB_RUNS)
			continue;
		runs = true;
		/* For a lookup, the response to the gate's probe shows that the server is only
		 * busy. */
		if ((job->work.effect == PG_WRITE || (p->options.pooled && job->work.lookup)) &&
		    clock_now_ms() - job->started_ms >= SLOW_WRITE_MS)
			pg_gate_suspect(p);
	}
	/* verify.c cannot end an unknown session, so a lasting fault must not leave many. */
	if (unknown && p->cut_ms != 0 && clock_now_ms() - p->cut_ms < 3L * CUT_PAUSE_MS)
		p->next_attempt_ms = clock_now_ms() + CUT_PAUSE_MS;
	if (unknown)
		p->cut_ms = clock_now_ms();
	if (runs)
		timer_start(&p->check, CHECK_MS);
}

/* Closes all connections, as if the server had died: writes that were sent have an unknown
 * outcome, the rest waits for a new connection. */
static void on_silent(void *arg)
{
	struct pg_pool *p = arg;

	for (int i = 0; i < p->count; i++)
		if (p->slot[i].up)
			pg_conn_abort(p->slot[i].conn, "the server stopped responding");
	p->unreachable = true;
}

struct pg_pool *pg_pool_new(struct loop *l, const struct pg_conn_options *o, int connections,
			    int64_t timeout_ms)
{
	struct pg_pool *p = xcalloc(1, sizeof(*p) + (size_t)connections * sizeof(p->slot[0]));

	assert(connections > 0);
	p->loop = l;
	p->options = *o;
	p->timeout_ms = timeout_ms;
	p->backoff_ms = BACKOFF_MIN_MS;
	p->down_ms = clock_now_ms();
	p->count = connections;
	TAILQ_INIT(&p->queue);
	timer_init(&p->tick, l, on_tick, p);
	timer_init(&p->gather, l, on_look, p);
	timer_init(&p->check, l, on_check, p);
	timer_init(&p->idle, l, on_idle, p);
	pg_preempt_init(p);
	deferred_init(&p->look, l, on_look, p);
	snprintf(p->why, sizeof(p->why), "not connected yet");
	p->servers = pg_servers_new(l, o->url);
	if (!o->standby)
		p->survey = pg_survey_new(l, o, p->servers, &p->lineage, &p->look);
	if (!o->pooled)
		p->watchdog = pg_watchdog_new(l, &p->options, p->servers, on_silent, p);
	for (int i = 0; i < connections; i++) {
		p->slot[i].pool = p;
		p->slot[i].conn =
			pg_conn_new(l, &p->options, p->servers, &handler, &p->slot[i]);
	}
	deferred_queue(&p->look);
	return p;
}

void pg_pool_free(struct pg_pool *p)
{
	if (p == NULL)
		return;
	p->closing = true;
	for (int i = 0; i < p->count; i++)
		if (!pg_conn_closed(p->slot[i].conn))
			pg_conn_abort(p->slot[i].conn, "closing");
	fail_expired(p);
	timer_fini(&p->tick);
	timer_fini(&p->gather);
	timer_fini(&p->check);
	timer_fini(&p->idle);
	timer_fini(&p->preemption.timer);
	deferred_cancel(&p->look);
	pg_watchdog_free(p->watchdog);
	pg_survey_free(p->survey);
	for (int i = 0; i < p->count; i++)
		pg_conn_free(p->slot[i].conn);
	pg_servers_free(p->servers);
	free(p);
}

const char *pg_pool_address(const struct pg_pool *p)
{
	return pg_servers_endpoint(p->servers)->address;
}

void pg_pool_require_cluster(struct pg_pool *p, const char *uuid)
{
	p->options.cluster_uuid = uuid;
}

struct pg_job *pg_job_new(struct pg_pool *p)
{
	struct pg_job *job = xcalloc(1, sizeof(*job));

	job->pool = p;
	return job;
}

void pg_job_submit(struct pg_job *job)
{
	struct pg_pool *p = job->pool;

	assert(job->state == PG_JOB_IDLE && job->done != NULL);
	job->queued_us = clock_now_us();
	job->queued_tick = p->ticks;
	job->due_tick = 0;
	job->work.deadline_ms = clock_now_ms() + p->timeout_ms;
	job->work.label = job->work.stmt[job->work.yields ? 1 : 0].sql; /* after the guard */
	job->tries = 0;
	job->throttled = job->outage = false;
	job->work.fallback = is_verification(job); /* which cannot be retried */
	job->state = PG_JOB_QUEUED;
	if (job->slot != NULL) {
		run(job->slot, job);
		return;
	}
	TAILQ_INSERT_TAIL(&p->queue, job, link);
	deferred_queue(&p->look);
}

void pg_job_end(struct pg_job *job)
{
	struct pg_slot *slot;

	if (job == NULL)
		return;
	if (job->state == PG_JOB_RUNS) {
		job->abandoned = true;
		return;
	}
	if (job->state == PG_JOB_QUEUED)
		TAILQ_REMOVE(&job->pool->queue, job, link);
	slot = job->slot;
	if (slot != NULL) {
		slot->job = NULL;
		if (job->work.open_transaction)
			pg_conn_abort(slot->conn, "transaction canceled");
		deferred_queue(&job->pool->look);
	}
	job_free(job);
}
