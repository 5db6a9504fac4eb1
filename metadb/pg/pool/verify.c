/*
 * Verifies that a connection does not lead to a former primary: before its first job, and
 * whenever the process has learned of a later primary.
 *
 * The same transaction ends the sessions of connections that the pool has given up. Their
 * server may never see the close, and would keep their slots and locks until its own timeouts.
 */
#include <sys/param.h>

#include "metadb/pg/pool/pool_private.h"
#include "proto/base/log.h"

/* A pooler can change its server at any time, which matters once there has been a failover. */
constexpr int POOLED_MS = 2000;

/* Returns an ID for this session. One that waits for a synchronous standby must stay; see
 * write_gate.c. */
static const char end_orphans_sql[] =
	"SELECT coalesce(max(id) FILTER (WHERE pid = pg_backend_pid()), 0), count(CASE WHEN "
	"wait_event_type = 'Client' AND id = ANY ($1) THEN pg_terminate_backend(pid) END) "
	"FROM pg_stat_get_activity(NULL), "
	"LATERAL (SELECT pid + (extract(epoch FROM backend_start) * 1e6)::bigint id) s";

static bool is_due(const struct pg_slot *slot)
{
	const struct pg_pool *p = slot->pool;

	return slot->verified_ms == 0 || slot->generation != p->lineage.generation ||
	       (p->options.pooled && p->lineage.latest.adoption > 1 &&
		clock_now_ms() - slot->verified_ms >= POOLED_MS);
}

static void on_verified(struct pg_job *job)
{
	pg_work_clear(&job->work);
}

bool pg_verify_start(struct pg_slot *slot)
{
	struct pg_pool *p = slot->pool;
	struct pg_stmt stmt[2];
	struct arena *a;

	if (p->survey == NULL || !is_due(slot))
		return false;
	a = arena_new();
	pg_stmt_init(&stmt[0], a, pg_identity_sql);
	pg_stmt_init(&stmt[1], a, end_orphans_sql);
	pg_bind_int8s(&stmt[1], p->orphan, MIN(p->orphans, PG_ORPHANS_MAX));
	slot->verification = (struct pg_job){
		.pool = p,
		.slot = slot,
		.done = on_verified,
		.work = {.stmt = stmt, .count = p->options.pooled ? 1 : 2, .tentative = true}};
	slot->orphans = p->orphans;
	pg_job_submit(&slot->verification);
	slot->verification.work.stmt = NULL;
	arena_free(a);
	return true;
}

static void take_verification(struct pg_slot *slot, struct pg_work *w)
{
	struct pg_pool *p = slot->pool;
	const struct pg_address *address = pg_conn_address(slot->conn);
	struct pg_identity id = {.server = address->server, .seen_ms = slot->job->started_ms};
	enum pg_verdict verdict;

	if (w->result[0] == NULL && w->rc == ERR_UNAVAILABLE && !w->lacks_schema) {
		slot->rejected = true;
		p->rejections += w->foreign;
		return;
	}
	if (w->result[0] == NULL && w->rc != ERR_UNAVAILABLE && slot->verified_ms == 0)
		log_warn("cannot identify the PostgreSQL server, so a former primary "
			 "would not be detected; its log has the error",
			 "server=%s", pg_pool_address(p));
	w->rc = 0;
	verdict = pg_survey_admit(p->survey, w->result[0], &id);
	/* Behind a proxy or a moved name, only a new connection reaches the later primary. */
	slot->retired = verdict == PG_RESTORED && slot->current;
	slot->current = verdict == PG_CURRENT && !id.standby && id.uuid[0] != '\0';
	slot->session = w->result[1] == NULL
				? 0
				: pg_int(&(struct pg_rows){.result = w->result[1]}, 0, 0);
	slot->generation = p->lineage.generation;
	slot->verified_ms = clock_now_ms();
	if (slot->orphans == p->orphans)
		p->orphans = 0;
	if (verdict > PG_RESTORED) {
		p->rejections++;
		w->foreign = slot->rejected = true;
		pg_servers_reject(p->servers, address);
		pg_pool_note_error(p, pg_survey_rejections(p->survey));
	}
}

void pg_verify_response(struct pg_slot *slot, struct pg_work *w)
{
	struct pg_pool *p = slot->pool;

	if (w == &slot->verification.work)
		take_verification(slot, w);
	else if (slot->current && slot->generation == p->lineage.generation &&
		 !p->options.pooled)
		p->lineage.latest.seen_ms = slot->job->started_ms;
}

void pg_verify_closed(struct pg_slot *slot)
{
	struct pg_pool *p = slot->pool;

	if (slot->session != 0 && !slot->retired && !slot->rejected)
		p->orphan[p->orphans++ % PG_ORPHANS_MAX] = slot->session;
	slot->session = slot->verified_ms = 0;
	slot->current = slot->rejected = false;
}

void pg_pool_verify_again(struct pg_pool *p)
{
	p->lineage.generation++;
	pg_survey_poll_now(p->survey);
}

struct pg_lineage *pg_pool_lineage(struct pg_pool *p)
{
	return &p->lineage;
}

struct pg_survey *pg_pool_survey(const struct pg_pool *p)
{
	return p->survey;
}

char *pg_pool_server_url(const struct pg_pool *p)
{
	for (int i = 0; i < p->count; i++)
		if (p->slot[i].verified_ms != 0)
			return pg_servers_url(p->servers, pg_conn_address(p->slot[i].conn));
	return NULL;
}
