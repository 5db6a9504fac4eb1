/*
 * Each server has its own connection, so that a silent one delays no other. A keeper also marks
 * a former primary in its database, which stops the processes that cannot see the later one.
 */
#include "metadb/pg/survey.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

constexpr int POLL_MS = 2000;
constexpr int SINGLE_MS = 5000;
constexpr int WAIT_MS = 2000; /* for the slowest server, before the others' results are used */
constexpr int DEADLINE_MS = 5000;
constexpr int FOLLOW_MS = 30000; /* Patroni redirects its standbys within two cycles of 10 s */

/*
 * A former primary can have an older schema, so new columns are read through JSON. The
 * statement must fit into one small packet, because it also runs across an MTU black hole.
 */
const char pg_identity_sql[] =
	"SELECT uuid::text, s, t, r, same AND t = adopted_timeline, "
	"same AND t IN (examined_timeline, p), adoption, seen_adoption, p, "
	"coalesce(CASE WHEN same THEN j->>'superseded_by' END, ''), "
	"CASE WHEN t > 0 OR r AND adopted_timeline > 0 "
	"THEN (pg_last_wal_receive_lsn() - '0/0')::bigint END, "
	"(extract(epoch FROM now() - pg_postmaster_start_time()) * 1000)::bigint "
	"FROM cluster c, to_jsonb(c) j, server_system() s, pg_is_in_recovery() r, "
	"LATERAL (SELECT CASE WHEN r THEN 0 ELSE server_timeline() END t, "
	"coalesce((j->>'promoted_timeline')::int, 0) p, "
	"NOT r AND s = adopted_system AND c.tableoid = adopted_table same) l";

struct probe {
	struct pg_survey *survey;
	struct pg_conn_options options;
	struct pg_conn *conn;
	struct pg_work work;
	struct pg_identity id; /* without a UUID after a failure */
	int64_t asked_ms;
	bool connected;
};

struct pg_survey {
	struct pg_servers *servers;
	struct pg_lineage *lineage;
	struct deferred *on_change;
	struct timer timer;
	struct pg_identity used; /* the pool's server */
	int64_t created_ms, timeline_since_ms;
	char rejections[1024];
	int count;
	struct probe probe[] __attribute__((counted_by(count)));
};

static void read_identity(struct pg_result *result, struct pg_identity *id)
{
	struct pg_rows rows = {.result = result}, *r = &rows;

	*id = (struct pg_identity){.server = id->server, .seen_ms = id->seen_ms};
	if (result == NULL || pg_rows_count(r) != 1)
		return;
	snprintf(id->uuid, sizeof(id->uuid), "%s", pg_text(r, 0, 0));
	id->system = pg_int(r, 0, 1);
	id->timeline = pg_int(r, 0, 2);
	id->standby = pg_bool(r, 0, 3);
	id->adopted = pg_bool(r, 0, 4);
	id->examined = pg_bool(r, 0, 5);
	id->adoption = pg_int(r, 0, 6);
	id->seen_adoption = pg_int(r, 0, 7);
	id->promoted_timeline = pg_int(r, 0, 8);
	snprintf(id->superseded_by, sizeof(id->superseded_by), "%s", pg_text(r, 0, 9));
	id->received = pg_null(r, 0, 10) ? 0 : pg_int(r, 0, 10);
	id->started_ms = clock_now_ms() - MAX(pg_int(r, 0, 11), 0);
}

static enum pg_verdict judge(const struct probe *p)
{
	return pg_lineage_judge(p->survey->lineage, &p->id, clock_now_ms());
}

static const char *successor_name(const struct probe *p)
{
	const struct pg_survey *s = p->survey;
	int latest = s->lineage->latest.server;

	if (latest >= 0 && latest != p->id.server)
		return pg_servers_name(s->servers, latest);
	return p->id.superseded_by[0] != '\0' ? p->id.superseded_by : "another server";
}

static void run(struct probe *p, const struct pg_stmt *stmt)
{
	p->asked_ms = clock_now_ms();
	p->work = (struct pg_work){.stmt = stmt,
				   .count = 1,
				   .label = stmt->sql,
				   .tentative = true,
				   .fallback = true,
				   .deadline_ms = p->asked_ms + DEADLINE_MS};
	pg_conn_run(p->conn, &p->work);
	p->work.stmt = NULL;
}

static void identify(struct probe *p)
{
	run(p, &(struct pg_stmt){.sql = pg_identity_sql});
}

static void mark_superseded(struct probe *p)
{
	struct arena *a = arena_new();
	struct pg_stmt stmt;

	pg_stmt_init(&stmt, a, "SELECT server_supersede($1, $2, $3, $4)");
	pg_bind_int8(&stmt, p->id.adoption);
	pg_bind_int8(&stmt, p->id.timeline);
	pg_bind_int8(&stmt, p->survey->lineage->latest.adoption);
	pg_bind_text(&stmt, successor_name(p));
	run(p, &stmt);
	arena_free(a);
}

static void take(struct probe *p, struct pg_result *result)
{
	struct pg_survey *s = p->survey;

	p->id.seen_ms = p->asked_ms;
	read_identity(result, &p->id);
	pg_lineage_observe(s->lineage, &p->id);
	deferred_queue(s->on_change);
	for (int i = 0; i < s->count; i++) {
		const struct probe *q = &s->probe[i];

		pg_servers_avoid(s->servers, i,
				 i != s->used.server &&
					 (!q->connected || judge(q) > PG_RESTORED));
	}
}

static void on_done(void *arg, struct pg_work *w)
{
	struct probe *p = arg;
	bool identified = w->label == pg_identity_sql && pg_conn_idle(p->conn);

	if (identified)
		take(p, w->result[0]);
	pg_work_clear(w);
	if (identified && p->options.marks_former && judge(p) == PG_FORMER &&
	    (p->id.superseded_by[0] == '\0' ||
	     p->id.seen_adoption < p->survey->lineage->latest.adoption))
		mark_superseded(p);
	else if (p->survey->count == 1 && pg_conn_idle(p->conn))
		timer_start(&p->survey->timer, 1); /* closes the connection */
}

static void on_state(void *arg, bool up, const char *)
{
	struct probe *p = arg;

	p->connected = up;
	if (up)
		identify(p);
	else
		take(p, NULL);
}

/* Keeps the last result. */
static void hang_up(struct probe *p)
{
	struct pg_identity id = p->id;

	if (!pg_conn_closed(p->conn))
		pg_conn_abort(p->conn, "no longer needed");
	p->id = id;
}

static void on_timer(void *arg)
{
	struct pg_survey *s = arg;
	bool single = s->count == 1;

	for (int i = 0; i < s->count; i++) {
		struct probe *p = &s->probe[i];

		/* A single address may lead new connections to another server. */
		if (single ? !p->options.marks_former ||
				     pg_servers_name(s->servers, 0)[0] == '/'
			   : i == s->used.server)
			continue;
		if (pg_conn_closed(p->conn)) {
			p->asked_ms = clock_now_ms();
			pg_conn_open(p->conn);
		} else if (pg_conn_idle(p->conn) && single) {
			hang_up(p);
		} else if (pg_conn_idle(p->conn)) {
			identify(p);
		}
		timer_start(&s->timer, single ? SINGLE_MS : POLL_MS);
	}
}

void pg_survey_poll_now(struct pg_survey *s)
{
	timer_start(&s->timer, 1);
}

static bool polled_since(const struct pg_survey *s, int64_t since_ms)
{
	for (int i = 0; i < s->count; i++)
		if (i != s->used.server && s->probe[i].id.seen_ms < since_ms)
			return clock_now_ms() - since_ms >= WAIT_MS;
	return true;
}

bool pg_survey_ready(const struct pg_survey *s)
{
	return polled_since(s, s->created_ms);
}

enum pg_verdict pg_survey_admit(struct pg_survey *s, struct pg_result *result,
				struct pg_identity *id)
{
	struct probe *p = &s->probe[id->server];
	enum pg_verdict verdict;

	read_identity(result, id);
	if (p->options.accepts_former)
		id->superseded_by[0] = '\0';
	verdict = pg_lineage_admit(s->lineage, id, clock_now_ms());
	if (verdict <= PG_RESTORED) {
		if (id->timeline != s->used.timeline) {
			s->timeline_since_ms = clock_now_ms();
			pg_survey_poll_now(s);
		}
		s->used = *id;
		if (s->count > 1)
			hang_up(p);
	} else if (s->used.server == id->server) {
		s->used.server = -1;
		pg_survey_poll_now(s);
	}
	p->id = *id;
	return verdict;
}

const char *pg_survey_rejections(struct pg_survey *s)
{
	s->rejections[0] = '\0';
	for (int i = 0; i < s->count; i++) {
		size_t len = strlen(s->rejections);

		if ((i != s->used.server || s->probe[i].id.timeline != s->used.timeline) &&
		    judge(&s->probe[i]) > PG_RESTORED)
			snprintf(s->rejections + len, sizeof(s->rejections) - len,
				 "%s%s is a former primary, which %s has replaced",
				 len > 0 ? "\n" : "", pg_servers_name(s->servers, i),
				 successor_name(&s->probe[i]));
	}
	return s->rejections;
}

struct pg_witnesses pg_survey_witnesses(const struct pg_survey *s)
{
	int64_t now = clock_now_ms();
	struct pg_witnesses w = {
		.timeline = polled_since(s, s->timeline_since_ms) ? s->used.timeline : 0,
		.may_change = s->count > 1 && now - s->timeline_since_ms < FOLLOW_MS};

	for (int i = 0; i < s->count; i++) {
		const struct pg_identity *id = &s->probe[i].id;
		bool ours = id->standby && id->system == s->used.system &&
			    id->adoption == s->used.adoption;
		bool follows = ours && id->promoted_timeline == s->used.timeline;

		if (i == s->used.server)
			continue;
		w.uptime_ms[w.count++] = follows ? now - id->started_ms : ours ? 0 : -1;
		if (ours && !follows)
			w.diverged = MAX(w.diverged, id->received);
	}
	return w;
}

struct pg_survey *pg_survey_new(struct loop *l, const struct pg_conn_options *o,
				struct pg_servers *servers, struct pg_lineage *lineage,
				struct deferred *on_change)
{
	static const struct pg_conn_handler handler = {.on_done = on_done,
						       .on_state = on_state};
	int count = pg_servers_count(servers);
	struct pg_survey *s = xcalloc(1, sizeof(*s) + (size_t)count * sizeof(s->probe[0]));

	s->servers = servers;
	s->lineage = lineage;
	s->on_change = on_change;
	s->count = count;
	s->created_ms = clock_now_ms();
	lineage->several = count > 1;
	s->used.server = count > 1 ? -1 : 0;
	for (int i = 0; i < count; i++) {
		struct probe *p = &s->probe[i];

		p->survey = s;
		p->id.server = i;
		p->options = *o;
		p->options.optional = true;
		p->options.only_server = i + 1;
		p->conn = pg_conn_new(l, &p->options, servers, &handler, p);
	}
	timer_init(&s->timer, l, on_timer, s);
	pg_survey_poll_now(s);
	return s;
}

void pg_survey_free(struct pg_survey *s)
{
	if (s == NULL)
		return;
	timer_fini(&s->timer);
	for (int i = 0; i < s->count; i++) {
		pg_conn_free(s->probe[i].conn);
		pg_work_clear(&s->probe[i].work);
	}
	free(s);
}
