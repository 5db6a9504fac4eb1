/*
 * Tracks which read standbys are usable. Any failure suspends a standby until it passes a probe
 * in the background, so requests never wait to find out whether it has recovered.
 */
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "metadb/pg/servers.h"
#include "metadb/pg/standbys/position.h"
#include "proto/base/log.h"

constexpr int CONNECTIONS = 4; /* a batch uses one at a time */
constexpr int PROBE_INTERVAL_MS = 5000;
constexpr int PROBE_LIMIT_MS = 50;
constexpr int RETRY_MIN_MS = 10;
constexpr int RETRY_MAX_MS = 2000;
constexpr int REPORT_AFTER_MS = 5000;

struct read_standby {
	struct pg_router *router;
	struct pg_pool *pool;
	char *url;
	bool usable;
	enum { LOGGED_NOTHING, LOGGED_IN_USE, LOGGED_UNUSED } logged;
	char error[256];
	int64_t first_failure_ms, last_failure_ms; /* of the current series; 0: none */
	/* The probe: */
	bool probing;
	struct timer timer;
	struct position_request request;
	struct arena *arena;
	struct pg_stmt stmt;
	struct pg_job *job;
	int64_t sent_ms;
};

void read_standby_suspend(struct read_standby *s, const char *why)
{
	char quoted[512];

	s->last_failure_ms = clock_now_ms();
	if (s->first_failure_ms == 0)
		s->first_failure_ms = s->last_failure_ms;
	s->usable = false;
	snprintf(s->error, sizeof(s->error), "%s",
		 why != NULL ? why : "it does not respond in time");
	timer_start(&s->timer,
		    MIN(RETRY_MIN_MS + (s->last_failure_ms - s->first_failure_ms) / 2,
			RETRY_MAX_MS));
	if (s->logged != LOGGED_UNUSED && read_standby_error(s) != NULL) {
		log_warn("read standby is not in use", "server=%s why=%s",
			 pg_pool_address(s->pool),
			 log_quote(quoted, sizeof(quoted), s->error, strlen(s->error)));
		s->logged = LOGGED_UNUSED;
	}
}

int64_t read_standby_bind_check(const struct read_standby *s, struct pg_stmt *stmt,
				struct arena *a)
{
	const struct position *p = position_latest(s->router->position);

	pg_stmt_init(stmt, a, "SELECT standby_check($1, $2, $3, $4)");
	pg_bind_int8(stmt, p->lsn);
	pg_bind_int8(stmt, p->time_us);
	pg_bind_int8(stmt, p->audit_id);
	pg_bind_int8(stmt, p->history);
	return p->epoch;
}

bool read_standby_passed(struct read_standby *s, const struct pg_work *w)
{
	struct pg_rows rows = {.result = w->result[0], .error = w->rc};
	const char *why = pg_text(&rows, 0, 0);

	if (rows.error != 0 || *why != '\0') {
		read_standby_suspend(s, rows.error != 0 ? pg_pool_last_error(s->pool) : why);
		return false;
	}
	/* The probe that ends a suspension does not end the series, because lookups may still
	 * fail. */
	if (s->usable) {
		s->first_failure_ms = s->last_failure_ms = 0;
		if (s->logged != LOGGED_IN_USE)
			log_info("read standby is in use", "server=%s",
				 pg_pool_address(s->pool));
		s->logged = LOGGED_IN_USE;
	}
	return true;
}

static void end_probe(struct read_standby *s)
{
	pg_job_end(s->job);
	arena_free(s->arena);
	s->job = NULL;
	s->arena = NULL;
	s->probing = false;
	if (!timer_running(&s->timer))
		timer_start(&s->timer,
			    s->first_failure_ms != 0 ? RETRY_MAX_MS : PROBE_INTERVAL_MS);
}

static void on_probe_result(struct pg_job *job)
{
	struct read_standby *s = job->arg;

	if (read_standby_passed(s, &job->work)) {
		s->usable = true;
		if (clock_now_ms() - s->sent_ms > PROBE_LIMIT_MS)
			read_standby_suspend(s, NULL);
	}
	end_probe(s);
}

static void on_probe_position(void *arg, int rc)
{
	struct read_standby *s = arg;

	if (rc < 0) {
		read_standby_suspend(s, "the primary does not report its WAL position in time");
		end_probe(s);
		return;
	}
	s->arena = arena_new();
	read_standby_bind_check(s, &s->stmt, s->arena);
	s->sent_ms = clock_now_ms();
	s->job = pg_job_new(s->pool);
	s->job->work = (struct pg_work){.stmt = &s->stmt, .count = 1, .effect = PG_READ};
	s->job->done = on_probe_result;
	s->job->arg = s;
	pg_job_submit(s->job);
}

static void start_probe(void *arg)
{
	struct read_standby *s = arg;

	if (s->probing)
		return;
	if (!pg_pool_up(s->pool, NULL)) {
		read_standby_suspend(s, pg_pool_last_error(s->pool));
	} else if (pg_pool_unreachable(s->router->primary)) {
		end_probe(s);
	} else {
		s->probing = true;
		position_request(s->router->position, &s->request);
	}
}

/* Lookups that share a position get the same standby, so that they also share a batch. */
static int choose(const struct pg_router *r)
{
	int usable[READ_STANDBYS_MAX], count = 0;

	for (int i = 0; i < r->reader_count; i++)
		if (r->reader[i]->usable && pg_pool_up(r->reader[i]->pool, NULL))
			usable[count++] = i;
	return count == 0 ? ERR_UNAVAILABLE
			  : usable[position_latest(r->position)->sent_us % count];
}

int await_read_standby(struct pg_router *r)
{
	const struct task_caller *caller = task_caller();
	int rc;

	if (choose(r) < 0 || !caller->may_use_standby || caller->used_standby ||
	    pg_pool_unreachable(r->primary))
		return ERR_UNAVAILABLE;
	rc = await_position(r->position);
	return rc < 0 ? rc : choose(r);
}

struct pg_pool *read_standby_pool(const struct read_standby *s)
{
	return s->pool;
}

const char *read_standby_error(const struct read_standby *s)
{
	return s->last_failure_ms - s->first_failure_ms >= REPORT_AFTER_MS ? s->error : NULL;
}

void read_standby_add(struct pg_router *r, struct loop *l, struct pg_conn_options o, char *url,
		      int connections, int64_t timeout_ms)
{
	struct read_standby *s = xcalloc(1, sizeof(*s));

	assert(r->reader_count < READ_STANDBYS_MAX);
	if (r->position == NULL)
		r->position = position_source_new(l, r->primary);
	r->reader[r->reader_count++] = s;
	o.url = s->url = url;
	o.standby = o.optional = o.has_alternative = true;
	s->router = r;
	s->pool = pg_pool_new(l, &o, MIN(connections, CONNECTIONS), timeout_ms);
	s->request = (struct position_request){.done = on_probe_position, .arg = s};
	timer_init(&s->timer, l, start_probe, s);
	timer_start(&s->timer, RETRY_MIN_MS);
}

void read_standbys_free(struct pg_router *r)
{
	if (r->position != NULL)
		position_source_free(r->position);
	for (int i = 0; i < r->reader_count; i++) {
		struct read_standby *s = r->reader[i];

		end_probe(s);
		timer_fini(&s->timer);
		pg_pool_free(s->pool);
		free(s->url);
		free(s);
	}
}
