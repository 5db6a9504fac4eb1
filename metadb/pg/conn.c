/*
 * libpq's asynchronous calls, driven by a watch on the socket and one timer.
 *
 * A piece of work is queued in libpq as steps: each statement, preceded by a PREPARE if the
 * server does not know it by name yet; then one PQpipelineSync. libpq answers each step in
 * order with its results and a NULL, then PGRES_PIPELINE_SYNC:
 *
 *   PREPARE of 0: result NULL | statement 0: result NULL | … | SYNC  ← the work is done here
 *
 * The preamble of session.h precedes the statements.
 *
 * After an error the server skips to the Sync, and libpq answers PGRES_PIPELINE_ABORTED for the
 * rest. The Sync commits all that is not in an explicit transaction. So an error is known to be
 * a rollback only once the Sync has come; without it the outcome of a write is unknown. It is
 * also unknown if the server warns that its wait for the synchronous standby was interrupted:
 * the commit is then local only.
 *
 * A deadline closes the connection instead of cancelling the statement: the cancel could hit
 * the COMMIT. write_gate.c limits the sessions that this leaves behind.
 */
#include "metadb/pg/conn.h"

#include <libpq-fe.h>
#include <stdlib.h>
#include <string.h>

#include "metadb/pg/connect.h"
#include "metadb/pg/error.h"
#include "metadb/pg/prepared.h"
#include "metadb/pg/session.h"
#include "metadb/pg/socket.h"
#include "proto/base/log.h"

enum state { CLOSED, CONNECTING, IDLE, BUSY };

struct pg_conn {
	struct loop *loop;
	const struct pg_conn_options *options;
	const struct pg_conn_handler *handler;
	void *arg;
	enum state state;
	struct pg_connect *connect;
	char settings[512];
	PGconn *pg; /* once it is connected */
	struct watch watch;
	bool watching;
	struct timer timer;
	struct deferred kick; /* reports a failure inside pg_conn_run() or pg_conn_open() in the
				 next loop turn */
	struct pg_work *work;
	int64_t started_ms;
	struct pg_session session;
	struct pg_prepared prepared;
	bool prepared_invalid;	/* the work has failed because of a prepared statement */
	unsigned generation;	/* number of such failures */
	unsigned steps;		/* of the work */
	uint32_t prepare_steps; /* a bit for each step that is a PREPARE */
	unsigned answered;	/* steps whose results have ended: the index of the open step */
	unsigned statement;	/* index of the statement that is answered next */
	bool sent;
	bool not_replicated; /* the commit is on this server only */
	bool fatal;
	char fatal_error[256]; /* of the server or pooler; libpq reports only the lost
				  connection */
	bool shut_down;	       /* it has ended this connection because of a shutdown */
};

static void on_socket(void *arg, int ready);
static void on_timer(void *arg);
static void on_kick(void *arg);
static void on_connected(void *arg, PGconn *pg, const char *why);

struct pg_conn *pg_conn_new(struct loop *l, const struct pg_conn_options *o,
			    struct pg_servers *servers, const struct pg_conn_handler *h,
			    void *arg)
{
	struct pg_conn *c = xcalloc(1, sizeof(*c));

	c->loop = l;
	c->options = o;
	c->handler = h;
	c->arg = arg;
	c->session.endpoint = pg_servers_endpoint(servers);
	c->connect = pg_connect_new(l, servers, on_connected, c);
	timer_init(&c->timer, l, on_timer, c);
	deferred_init(&c->kick, l, on_kick, c);
	return c;
}

static void unwatch(struct pg_conn *c)
{
	if (c->watching)
		watch_fini(&c->watch);
	c->watching = false;
}

static void hang_up(struct pg_conn *c)
{
	pg_connect_stop(c->connect);
	unwatch(c);
	timer_stop(&c->timer);
	deferred_cancel(&c->kick);
	if (c->pg != NULL)
		PQfinish(c->pg);
	c->pg = NULL;
	pg_prepared_clear(&c->prepared);
	c->state = CLOSED;
}

void pg_conn_free(struct pg_conn *c)
{
	if (c == NULL)
		return;
	hang_up(c);
	pg_connect_free(c->connect);
	timer_fini(&c->timer);
	free(c);
}

const struct pg_address *pg_conn_address(const struct pg_conn *c)
{
	return pg_connect_address(c->connect);
}

bool pg_conn_idle(const struct pg_conn *c)
{
	return c->state == IDLE;
}

bool pg_conn_closed(const struct pg_conn *c)
{
	return c->state == CLOSED;
}

bool pg_conn_cut_off(const struct pg_conn *c)
{
	return c->state == BUSY && pg_socket_is_cut_off(c->pg);
}

bool pg_conn_shut_down(const struct pg_conn *c)
{
	return c->shut_down;
}

void pg_work_clear(struct pg_work *w)
{
	for (unsigned i = 0; i < w->count; i++) {
		PQclear(w->result[i]);
		w->result[i] = NULL;
	}
	w->rc = 0;
	w->retry = w->preempted = false;
	w->not_ready = w->read_only = w->foreign = w->lacks_schema = w->yielded = false;
}

/* One line, without libpq's line ends. */
static const char *reason(struct pg_conn *c, char *buf, size_t size)
{
	size_t len;

	snprintf(buf, size, "%s", c->pg == NULL ? "out of memory" : PQerrorMessage(c->pg));
	len = strlen(buf);
	while (len > 0 && buf[len - 1] == '\n')
		buf[--len] = '\0';
	for (char *p = buf; *p != '\0'; p++)
		if (*p == '\n' || *p == '\t')
			*p = ' ';
	return buf;
}

static void done(struct pg_conn *c)
{
	struct pg_work *w = c->work;

	c->work = NULL;
	c->handler->on_done(c->arg, w);
}

void pg_conn_abort(struct pg_conn *c, const char *why)
{
	struct pg_work *w = c->work;
	char text[512];

	snprintf(text, sizeof(text), "%s", why); /* it may live in the PGconn */
	hang_up(c);
	if (w != NULL) {
		if (!c->sent || w->effect == PG_READ) {
			w->retry = true;
			w->rc = ERR_UNAVAILABLE;
		} else {
			/* Inside an explicit transaction nothing is committed before its
			 * COMMIT. */
			w->rc = w->open_transaction ? ERR_UNAVAILABLE : ERR_UNKNOWN_OUTCOME;
		}
		done(c);
	}
	c->handler->on_state(c->arg, false, text);
}

static void lost(struct pg_conn *c)
{
	char text[512];

	pg_conn_abort(c, c->fatal_error[0] != '\0' ? c->fatal_error
						   : reason(c, text, sizeof(text)));
}

static void on_kick(void *arg)
{
	lost(arg);
}

static void on_timer(void *arg)
{
	struct pg_conn *c = arg;

	assert(c->state == BUSY);
	/* If this process was stalled, the answer may be waiting in the socket. */
	on_socket(c, WATCH_READ);
	if (c->state != BUSY || timer_running(&c->timer))
		return;
	log_at(c->options->optional ? LOG_DEBUG : LOG_WARN,
	       "PostgreSQL did not respond in time", "statement=\"%.60s\" server=%s",
	       c->work->label, c->session.endpoint->address);
	pg_conn_abort(c, "timed out waiting for a response");
}

/* ---- errors and warnings ---- */

static void report_error(struct pg_conn *c, const PGresult *res)
{
	const char *text = PQresultErrorField(res, PG_DIAG_MESSAGE_PRIMARY);
	const char *state = PQresultErrorField(res, PG_DIAG_SQLSTATE);
	char why[512];

	if (c->handler->on_error == NULL || text == NULL || state == NULL)
		return;
	snprintf(why, sizeof(why), "%.400s (SQLSTATE %s)", text, state);
	c->handler->on_error(c->arg, why);
}

static bool field_is(const PGresult *res, int field, const char *text)
{
	const char *value = PQresultErrorField(res, field);

	return value != NULL && strcmp(value, text) == 0;
}

/* The same SQLSTATE is sent from another function if the server's main process was killed. */
static void note_fatal(struct pg_conn *c, const PGresult *res)
{
	const char *text = PQresultErrorField(res, PG_DIAG_MESSAGE_PRIMARY);

	if (text != NULL)
		snprintf(c->fatal_error, sizeof(c->fatal_error), "%.*s",
			 (int)strcspn(text, "\n"), text);
	c->shut_down = field_is(res, PG_DIAG_SEVERITY_NONLOCALIZED, "FATAL") &&
		       field_is(res, PG_DIAG_SQLSTATE, "57P01") &&
		       field_is(res, PG_DIAG_SOURCE_FUNCTION, "ProcessInterrupts");
}

static void on_notice(void *arg, const PGresult *res)
{
	struct pg_conn *c = arg;
	const char *text = PQresultErrorField(res, PG_DIAG_MESSAGE_PRIMARY);
	char quoted[256];

	if (field_is(res, PG_DIAG_SEVERITY_NONLOCALIZED, "FATAL"))
		note_fatal(c, res);
	if (!field_is(res, PG_DIAG_SEVERITY_NONLOCALIZED, "WARNING"))
		return;
	/* The message is translated; its place in the source is not. */
	if (field_is(res, PG_DIAG_SOURCE_FILE, "syncrep.c")) {
		c->not_replicated = true;
		report_error(c, res);
	}
	log_warn("warning from PostgreSQL", "text=%s",
		 log_quote(quoted, sizeof(quoted), text == NULL ? "" : text,
			   text == NULL ? 0 : strlen(text)));
}

/* ---- connecting ---- */

static void watch_for(struct pg_conn *c, int what)
{
	if (!c->watching) {
		watch_init(&c->watch, c->loop, PQsocket(c->pg), on_socket, c);
		c->watching = true;
	}
	watch_want(&c->watch, what);
}

static void on_connected(void *arg, PGconn *pg, const char *why)
{
	struct pg_conn *c = arg;

	if (pg == NULL) {
		pg_conn_abort(c, why);
		return;
	}
	c->pg = pg;
	if (PQsetnonblocking(c->pg, 1) != 0 || PQenterPipelineMode(c->pg) != 1) {
		lost(c);
		return;
	}
	PQsetNoticeReceiver(c->pg, on_notice, c);
	c->session.checked_ms = c->session.probed_ms = 0;
	c->session.announced_pid = PQbackendPID(pg);
	c->session.direct = false;
	c->shut_down = false;
	c->fatal_error[0] = '\0';
	c->state = IDLE;
	watch_for(c, WATCH_READ);
	c->handler->on_state(c->arg, true, why);
}

void pg_conn_open(struct pg_conn *c)
{
	struct pg_connect_options o = {.name = c->options->name,
				       .known_addresses = c->options->known_addresses,
				       .standby = c->options->standby,
				       .only_server = c->options->only_server,
				       .timeout_ms = c->options->connect_timeout_ms};

	assert(c->state == CLOSED);
	if (!c->options->pooled) {
		pg_session_options(c->options, c->settings, sizeof(c->settings));
		o.settings = c->settings;
	} else if (pg_is_worker(c->options)) {
		o.name = PG_SHARED_NAME;
	}
	c->state = CONNECTING;
	c->sent = false;
	pg_connect_start(c->connect, &o);
}

/* ---- running ---- */

/*
 * PgBouncer identifies a statement by its text, and keeps it when clients disconnect. Only
 * another text replaces one whose result type a migration has changed.
 */
static bool send_prepare(struct pg_conn *c, const char *name, const struct pg_stmt *s)
{
	char *sql = c->generation == 0 ? NULL : xasprintf("%s -- %u", s->sql, c->generation);
	int rc = PQsendPrepare(c->pg, name, sql != NULL ? sql : s->sql, s->count, s->type);

	free(sql);
	c->prepare_steps |= 1U << c->steps++;
	return rc == 1;
}

static bool send_statement(struct pg_conn *c, const struct pg_stmt *s, bool named)
{
	static const int binary[PG_PARAMS_MAX] = {[0 ... PG_PARAMS_MAX - 1] = 1};
	bool is_new = false;
	int number = named ? pg_prepared_number(&c->prepared, s->sql, &is_new) : -1;
	char name[48];

	if (number < 0) {
		c->steps++;
		return PQsendQueryParams(c->pg, s->sql, s->count, s->type, s->value, s->length,
					 binary, 1) == 1;
	}
	snprintf(name, sizeof(name), "packhouse_%llx_%d", c->prepared.nonce, number);
	if (is_new && !send_prepare(c, name, s))
		return false;
	c->steps++;
	return PQsendQueryPrepared(c->pg, name, s->count, s->value, s->length, binary, 1) == 1;
}

static bool send_preamble(struct pg_conn *c)
{
	struct pg_session *s = &c->session;
	struct pg_stmt stmt;

	pg_session_begin(s, c->options, c->work, PQtransactionStatus(c->pg) != PQTRANS_IDLE);
	for (enum pg_preamble step = 0; step < PG_PREAMBLE_END; step++) {
		if ((s->preamble & (1U << step)) == 0)
			continue;
		pg_session_statement(s, c->options, step, &stmt);
		if (!send_statement(c, &stmt, s->named || step == PG_PROBE))
			return false;
	}
	return true;
}

/* False when the connection is lost. */
static bool flush(struct pg_conn *c)
{
	int rc = PQflush(c->pg);

	if (rc < 0)
		return false;
	watch_for(c, rc == 0 ? WATCH_READ : WATCH_READ | WATCH_WRITE);
	return true;
}

void pg_conn_run(struct pg_conn *c, struct pg_work *w)
{
	int64_t left = w->deadline_ms - clock_now_ms();

	assert(c->state == IDLE && c->work == NULL);
	assert(w->count > 0 && w->count <= PG_STATEMENTS_MAX);
	c->state = BUSY;
	c->work = w;
	c->started_ms = clock_now_ms();
	c->steps = c->prepare_steps = 0;
	c->prepared_invalid = false;
	c->answered = 0;
	c->statement = 0;
	c->not_replicated = false;
	c->fatal = false;
	c->fatal_error[0] = '\0';
	c->sent = false;
	timer_start(&c->timer, left > 1 ? left : 1);
	if (!send_preamble(c)) {
		deferred_queue(&c->kick);
		return;
	}
	for (unsigned i = 0; i < w->count; i++)
		if (!send_statement(c, &w->stmt[i], c->session.named)) {
			deferred_queue(&c->kick);
			return;
		}
	c->sent = true;
	if (PQpipelineSync(c->pg) != 1 || !flush(c))
		deferred_queue(&c->kick);
}

/* Returns true if a retry without prepared statements and with the settings can succeed. */
static bool can_fall_back(struct pg_conn *c, const PGresult *res, const char *state)
{
	/* With this error, PgBouncer disconnects without forwarding the Sync. */
	if (field_is(res, PG_DIAG_MESSAGE_PRIMARY, "prepared statement did not exist"))
		c->sent = false;
	if (c->fatal || c->fatal_error[0] != '\0' || !c->session.repeatable)
		return false;
	/* The statement is missing or duplicated, or its result type has changed. */
	c->prepared_invalid = strcmp(state, "26000") == 0 || strcmp(state, "42P05") == 0 ||
			      field_is(res, PG_DIAG_SOURCE_FUNCTION, "RevalidateCachedQuery");
	return c->prepared_invalid || pg_session_recover(&c->session, c->options, state);
}

static void statement_failed(struct pg_conn *c, PGresult *res)
{
	struct pg_work *w = c->work;
	const char *state = PQresultErrorField(res, PG_DIAG_SQLSTATE);

	/* Without a SQLSTATE it is an error of libpq: the connection is lost. */
	if (state == NULL || field_is(res, PG_DIAG_SEVERITY_NONLOCALIZED, "FATAL"))
		c->fatal = true;
	/* PgBouncer reports its reason for closing the connection as an ordinary error. */
	if (state != NULL && (c->fatal || strcmp(state, "08P01") == 0))
		note_fatal(c, res);
	if (w->rc != 0)
		return;
	if (state != NULL && can_fall_back(c, res, state)) {
		w->rc = ERR_UNAVAILABLE;
		w->retry = w->fallback = true;
		return;
	}
	if (state != NULL && pg_session_mismatch(&c->session, state) != NULL) {
		w->rc = ERR_UNAVAILABLE;
		w->not_ready = w->foreign = true;
		if (c->handler->on_error != NULL)
			c->handler->on_error(c->arg, pg_session_mismatch(&c->session, state));
		return;
	}
	w->read_only = !c->options->standby && field_is(res, PG_DIAG_SQLSTATE, "25006");
	w->not_ready = w->read_only || field_is(res, PG_DIAG_SQLSTATE, "57000");
	w->lacks_schema = state != NULL && strncmp(state, "42", 2) == 0;
	w->yielded = w->yields && field_is(res, PG_DIAG_SQLSTATE, "55P03");
	/* Only the time tells a cancellation from statement_timeout: the message is translated.
	 */
	w->preempted =
		w->preemptible && field_is(res, PG_DIAG_SQLSTATE, "57014") &&
		clock_now_ms() - c->started_ms < c->options->statement_timeout_ms * 99 / 100;
	w->rc = w->preempted ? ERR_STALE_RIGHTS : pg_error_code(state, &w->retry);
	if (state != NULL && !w->retry && !w->tentative && !w->yielded &&
	    pg_error_unexpected(w->rc)) {
		const char *text = PQresultErrorField(res, PG_DIAG_MESSAGE_PRIMARY);
		char quoted[512];

		if (text == NULL)
			text = "";
		log_at(c->options->optional ? LOG_DEBUG : LOG_ERROR, "statement failed",
		       "sqlstate=%s text=%s statement=\"%.80s\"", state,
		       log_quote(quoted, sizeof(quoted), text, strlen(text)), w->label);
		report_error(c, res);
	} else if (w->read_only) {
		report_error(c, res);
	}
}

static void synced(struct pg_conn *c)
{
	struct pg_work *w = c->work;

	timer_stop(&c->timer);
	if (c->prepared_invalid) {
		c->generation++;
		c->session.probed_ms = 0;
		if (PQtransactionStatus(c->pg) != PQTRANS_IDLE) { /* a dry run's ROLLBACK */
			c->sent = false;
			pg_conn_abort(c, "the pooler lost a prepared statement");
			return;
		}
	}
	/* PgBouncer keeps a name even if the server has skipped or rejected its PREPARE. */
	if (c->prepared_invalid || c->session.cannot_prepare ||
	    (c->session.direct && (c->session.preamble & (1U << PG_DEALLOCATE)) != 0))
		pg_prepared_clear(&c->prepared);
	else if (!c->options->pooled || c->session.direct)
		pg_prepared_drop_unconfirmed(&c->prepared);
	if (w->rc == 0 && c->not_replicated && w->effect == PG_WRITE && !w->open_transaction)
		w->rc = ERR_UNKNOWN_OUTCOME;
	c->state = IDLE;
	done(c);
}

/* Assigns the result to the statement of the open step; false: it belongs to none. */
static bool step_done(struct pg_conn *c, PGresult *res)
{
	struct pg_work *w = c->work;

	if (c->answered >= c->steps)
		return false;
	if ((c->prepare_steps & (1U << c->answered)) != 0) {
		pg_prepared_confirm(&c->prepared);
		return false;
	}
	if (c->session.pending != 0) {
		pg_session_take(&c->session, res);
		return false;
	}
	if (c->statement >= w->count)
		return false;
	w->result[c->statement++] = res;
	return true;
}

/* Takes one result from libpq; false: more bytes must come first. */
static bool take_result(struct pg_conn *c)
{
	PGresult *res;

	if (PQisBusy(c->pg))
		return false;
	res = PQgetResult(c->pg);
	if (res == NULL) {
		/* End of a step's results. An error of the Sync itself has one, too. */
		return c->answered++ < c->steps + 1;
	}
	switch (PQresultStatus(res)) {
	case PGRES_PIPELINE_SYNC:
		PQclear(res);
		synced(c);
		return true;
	case PGRES_TUPLES_OK:
	case PGRES_COMMAND_OK:
		if (step_done(c, res))
			return true;
		break;
	case PGRES_PIPELINE_ABORTED:
		break;
	default:
		statement_failed(c, res);
	}
	PQclear(res);
	return true;
}

/* Reads until the socket and OpenSSL have no more; false: the connection is closed. */
static bool take_input(struct pg_conn *c)
{
	bool lives;

	do {
		lives = PQconsumeInput(c->pg) == 1;
		/* The server's last error message may still be in the buffer. While nothing
		 * runs, PQisBusy() passes it to on_notice(). */
		if (c->work == NULL)
			(void)PQisBusy(c->pg);
		while (c->work != NULL && take_result(c))
			;
		if (c->state == CLOSED)
			return false;
	} while (lives && pg_socket_holds_data(c->pg));
	if (!lives)
		lost(c);
	return lives;
}

static void on_socket(void *arg, int ready)
{
	struct pg_conn *c = arg;

	if ((ready & WATCH_READ) != 0 && !take_input(c))
		return;
	if ((ready & WATCH_WRITE) != 0 && !flush(c)) {
		lost(c);
		return;
	}
	/* PQflush() reads, too, when the server does not take more. */
	while (c->work != NULL && take_result(c))
		;
	if (c->state == CLOSED)
		return;
	if (PQstatus(c->pg) == CONNECTION_BAD || (c->state == BUSY && c->fatal))
		lost(c);
}
