/*
 * The jobs behind pull policies. "verdicts" evaluates new and changed versions, "scans"
 * maintains the scanners' queue and results, and "security summaries" adds up both for each
 * package. All pause unless the registry is writable.
 */
#include "metadb/core/modes.h"
#include "metadb/keeper/jobs/shared_queue.h"
#include "metadb/trust/verdicts.h"

/* With the pause after each round, a backlog uses at most 90% of one PostgreSQL backend. */
constexpr int ROUND_MS = 400;
/* Every fourth step prefers background work, so that constant pushes cannot starve it. */
constexpr int BACKGROUND_PERIOD = 4;

int await_verdicts_job(struct job *job)
{
	struct keeper *k = job->keeper;
	unsigned *steps = job_state(job, sizeof(*steps));
	int64_t deadline_ms = clock_now_ms() + ROUND_MS;
	int rc;

	if (mode_seen(k->db) != MODE_NORMAL || !await_job_has_work(job, WORK_VERDICTS))
		return 0;
	do {
		struct arena *a = arena_new();
		const char *error = "";

		rc = await_verdicts_step(k->db, a, ++*steps % BACKGROUND_PERIOD == 0, &error);
		if (*error != '\0')
			job_record_postponed(job, error);
		arena_free(a);
	} while (rc > 0 && clock_now_ms() < deadline_ms && !k->stopping);
	return rc == -EBUSY ? 1 : rc;
}

static const struct shared_queue vulnerability_events = {
	"SELECT package_id FROM (SELECT package_id FROM vulnerability_event "
	"WHERE due_at <= now() ORDER BY due_at LIMIT 1000) e "
	"WHERE package_id > $1 ORDER BY 1 LIMIT $2",
	"SELECT vulnerability_events_write($1) > 0", 100};

int await_scans_job(struct job *job)
{
	struct metadb *db = job->keeper->db;
	int maintained, sent;

	if (mode_seen(db) != MODE_NORMAL || !await_job_has_work(job, WORK_SCANS))
		return 0;
	maintained = await_scans_maintain(db);
	if (maintained == -ECANCELED)
		return maintained;
	sent = await_shared_queue(job, &vulnerability_events);
	if (maintained < 0 || sent < 0)
		return maintained < 0 ? maintained : sent;
	return maintained > 0 || sent > 0;
}

int await_security_summaries_job(struct job *job)
{
	struct keeper *k = job->keeper;
	int64_t deadline_ms = clock_now_ms() + ROUND_MS;
	int rc;

	if (mode_seen(k->db) != MODE_NORMAL || !await_job_has_work(job, WORK_SCANS))
		return 0;
	do {
		rc = await_security_summarize(k->db);
	} while (rc > 0 && clock_now_ms() < deadline_ms && !k->stopping);
	return rc;
}
