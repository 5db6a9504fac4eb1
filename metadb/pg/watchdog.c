/*
 * One timer while jobs run. Jobs do not restart it: when it fires, it checks when the last
 * answer came and sleeps for the rest.
 */
#include "metadb/pg/watchdog.h"

#include <stdlib.h>

#include "metadb/pg/timeout.h"
#include "proto/settings/settings.h"

#define QUIET_MS  (settings()->database_stall_timeout / 5)
#define ANSWER_MS (settings()->database_stall_timeout - QUIET_MS)
/* For connecting and for the probe. It must not expire first, which would count as a response.
 */
#define DEADLINE_MS (12 * settings()->database_stall_timeout)

struct pg_watchdog {
	struct pg_conn_options options;
	struct pg_conn *conn; /* for the probe; open only while it is needed */
	struct pg_stmt probe;
	struct pg_work work;
	struct timer timer;	   /* until the next probe */
	struct pg_timeout timeout; /* of the probe */
	bool probing;
	void (*on_silent)(void *arg);
	void *arg;
	int jobs_running;
	int64_t answered_ms; /* the last answer, or the first job after a pause */
	bool silent;	     /* no answer since the probe began */
};

static void send_probe(struct pg_watchdog *s)
{
	s->work = (struct pg_work){
		.stmt = &s->probe,
		.count = 1,
		.label = s->probe.sql,
		.effect = PG_READ,
		.deadline_ms = clock_now_ms() + DEADLINE_MS,
	};
	pg_conn_run(s->conn, &s->work);
}

static void note_answer(struct pg_watchdog *s)
{
	s->answered_ms = clock_now_ms();
	s->silent = false;
}

static void on_done(void *arg, struct pg_work *w)
{
	pg_work_clear(w);
	note_answer(arg);
}

/* A refused connection is an answer, too. */
static void on_state(void *arg, bool up, const char *)
{
	struct pg_watchdog *s = arg;

	if (up)
		send_probe(s);
	else
		note_answer(s);
}

static void hang_up(struct pg_watchdog *s)
{
	if (!pg_conn_closed(s->conn))
		pg_conn_abort(s->conn, "health check finished");
}

static void on_timer(void *arg)
{
	struct pg_watchdog *s = arg;
	int64_t now = clock_now_ms();

	if (s->jobs_running == 0) {
		hang_up(s);
		return;
	}
	if (now - s->answered_ms < QUIET_MS) {
		timer_start(&s->timer, s->answered_ms + QUIET_MS - now);
		return;
	}
	s->probing = true;
	s->silent = true;
	if (pg_conn_closed(s->conn))
		pg_conn_open(s->conn);
	else if (pg_conn_idle(s->conn))
		send_probe(s);
	pg_timeout_start(&s->timeout, ANSWER_MS);
}

static void on_timeout(void *arg)
{
	struct pg_watchdog *s = arg;
	bool silent = s->silent;

	s->probing = false;
	if (silent)
		hang_up(s);
	timer_start(&s->timer, QUIET_MS);
	if (silent)
		s->on_silent(s->arg);
}

void pg_watchdog_begin(struct pg_watchdog *s)
{
	if (s->jobs_running++ > 0 || s->probing)
		return;
	note_answer(s);
	if (!timer_running(&s->timer))
		timer_start(&s->timer, QUIET_MS);
}

void pg_watchdog_end(struct pg_watchdog *s, bool answered)
{
	assert(s->jobs_running > 0);
	s->jobs_running--;
	if (answered)
		note_answer(s);
}

bool pg_watchdog_suspects(const struct pg_watchdog *s)
{
	return s->silent;
}

struct pg_watchdog *pg_watchdog_new(struct loop *l, const struct pg_conn_options *o,
				    struct pg_servers *servers, void (*on_silent)(void *arg),
				    void *arg)
{
	static const struct pg_conn_handler handler = {.on_done = on_done,
						       .on_state = on_state};
	struct pg_watchdog *s = xcalloc(1, sizeof(*s));

	s->probe.sql = "SELECT 1";
	s->on_silent = on_silent;
	s->arg = arg;
	s->options = *o;
	s->options.known_addresses = true; /* a slow DNS is no silence of the server */
	s->options.connect_timeout_ms = DEADLINE_MS;
	s->conn = pg_conn_new(l, &s->options, servers, &handler, s);
	timer_init(&s->timer, l, on_timer, s);
	pg_timeout_init(&s->timeout, l, on_timeout, s);
	return s;
}

void pg_watchdog_free(struct pg_watchdog *s)
{
	if (s == NULL)
		return;
	timer_fini(&s->timer);
	pg_timeout_fini(&s->timeout);
	pg_conn_free(s->conn);
	free(s);
}
