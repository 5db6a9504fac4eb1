/*
 * Holds writes back while commits are stuck on the server.
 *
 * A commit that waits for a synchronous standby or a hung disk ignores statement_timeout, and
 * its session outlives the connection. Each further write would leave another session behind.
 * Canceling the wait is no remedy: other clients would then see a change that a failover can
 * lose.
 *
 * The gate therefore looks for such sessions before the first write of a process, and whenever
 * a write is slow. It sees those of all processes with the same role, also through a pooler.
 * While there are any, writes stay in the queue and use no connection.
 */
#include "metadb/pg/pool/pool_private.h"
#include "proto/base/log.h"

constexpr int PROBE_INTERVAL_MS = 250;

/* NULL: no commit is stuck. Otherwise, whether a standby is the cause. */
static const char probe_sql[] =
	"SELECT bool_or(wait_event = 'SyncRep') FROM pg_stat_get_activity(NULL) "
	"WHERE backend_type = 'client backend' "
	"AND (wait_event = 'SyncRep' OR wait_event ILIKE 'wal%') "
	"AND query_start < now() - interval '1 second'";

static void on_probe_done(struct pg_job *job)
{
	struct pg_write_gate *g = &job->pool->gate;
	struct pg_rows rows = {.result = job->work.result[0]};

	if (job->work.rc == ERR_UNAVAILABLE) {
		g->state = GATE_CHECKING;
	} else if (job->work.rc < 0 || pg_null(&rows, 0, 0)) {
		/* A server that denies the query must still get writes. */
		if (g->state == GATE_CLOSED)
			log_info("database writes resumed", NULL);
		g->state = GATE_OPEN;
		g->abandoned = 0;
	} else {
		const char *why =
			pg_bool(&rows, 0, 0)
				? "commits are waiting for a synchronous standby"
				: "commits are waiting for the disk of the write-ahead log";

		if (g->state != GATE_CLOSED) {
			log_info("database writes paused", "why=\"%s\"", why);
			g->closed_ms = clock_now_ms();
		}
		g->state = GATE_CLOSED;
		pg_pool_note_error(job->pool, why);
	}
	g->next_probe_ms = g->state == GATE_OPEN ? 0 : clock_now_ms() + PROBE_INTERVAL_MS;
	pg_work_clear(&job->work);
}

void pg_gate_poll(struct pg_pool *p)
{
	struct pg_write_gate *g = &p->gate;

	if (g->state == GATE_UNUSED || g->state == GATE_OPEN || g->probe.state != PG_JOB_IDLE ||
	    slots_up(p) == 0 || p->foreign || clock_now_ms() < g->next_probe_ms)
		return;
	pg_stmt_init(&g->stmt, NULL, probe_sql);
	g->probe = (struct pg_job){.pool = p,
				   .done = on_probe_done,
				   .work = {.stmt = &g->stmt, .count = 1, .effect = PG_READ}};
	pg_job_submit(&g->probe);
}

void pg_gate_suspect(struct pg_pool *p)
{
	if (p->gate.state != GATE_CLOSED)
		p->gate.state = GATE_CHECKING;
	deferred_queue(&p->look);
}

bool pg_gate_admits(struct pg_pool *p)
{
	if (p->gate.state == GATE_UNUSED)
		pg_gate_suspect(p);
	return p->gate.state == GATE_OPEN;
}

bool pg_pool_writes_stuck(const struct pg_pool *p)
{
	return p->gate.state == GATE_CLOSED &&
	       (p->gate.abandoned > 0 || clock_now_ms() - p->gate.closed_ms >= p->timeout_ms);
}
