/*
 * The jobs that aggregate storage usage and quota usage. Gateways only append rows, which these
 * jobs sum in batches. The usage job also runs in read-only and maintenance mode.
 */
#include "metadb/core/query.h"
#include "metadb/keeper/jobs/shared_queue.h"
#include "metadb/packages/usage.h"
#include "proto/async/task.h"
#include "proto/base/metrics.h"

constexpr int ROUND_MS = 5000; /* between updates of quotas and metrics during a backlog */

/* The batches are small, so that their row locks are brief. */
static const struct shared_queue usage = {"SELECT unnest(usage_accounts($1, $2))",
					  "SELECT usage_step($1, 100)", 32};
static const struct shared_queue quota_recounts = {"SELECT unnest(quota_keys($1, $2, true))",
						   "SELECT quota_step($1, true)", 32};
static const struct shared_queue quota_changes = {"SELECT unnest(quota_keys($1, $2, false))",
						  "SELECT quota_step($1, false)", 32};

int await_usage_totals_job(struct job *job)
{
	int64_t deadline_ms = clock_now_ms() + ROUND_MS;
	struct usage whole;
	int rc = await_db_bool(job->keeper->db, DB_READ("SELECT usage_accounts(-2, 1) || "
							"quota_keys(0, 1, true) <> '{}'"));
	int more = rc;

	if (rc > 0) {
		do {
			more = await_shared_queue(job, &usage);
		} while (more > 0 && clock_now_ms() < deadline_ms);
		rc = more < 0 ? more : await_shared_queue(job, &quota_recounts);
	}
	if (rc >= 0)
		rc = await_usage(job->keeper->db, USAGE_REGISTRY, 0, 0, &whole);
	if (rc < 0)
		return rc;
	metric_set(M_KEEPER_USED_LIVE, whole.live);
	metric_set(M_KEEPER_USED_GONE, whole.deleted);
	return more;
}

/* Separate from the usage job, whose rounds can be long: quota lookups have to read every row
 * that is not aggregated yet. */
int await_quota_totals_job(struct job *job)
{
	return await_job_has_work(job, WORK_QUOTAS) ? await_shared_queue(job, &quota_changes)
						    : 0;
}
