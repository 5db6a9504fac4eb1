/*
 * The keeper's tasks for figures: how often versions are pulled, how much storage packages and
 * accounts use, and what counts against their quotas. Gateways only append rows; these tasks
 * add them up, in independent batches, and delete daily sums that are too old. They run also
 * while the registry is read-only or in maintenance, because they change nothing that users
 * have made.
 */
#include "metadb/keeper/jobs/job.h"
#include "metadb/packages/downloads.h"
#include "metadb/packages/usage.h"
#include "metadb/registry/quotas.h"
#include "proto/async/task.h"
#include "proto/base/metrics.h"
#include "proto/settings/settings.h"

#define OLD_MS 600000 /* how often days are looked for that are too old */

static int await_fold(struct keeper *k)
{
	int rows = DOWNLOADS_BATCH;

	while (rows == DOWNLOADS_BATCH && !k->stopping) {
		rows = await_downloads_aggregate(k->db);
		if (rows > 0)
			metric_add(M_KEEPER_COUNTED, rows);
	}
	return rows;
}

static int await_forget(struct keeper *k, int64_t *next)
{
	int rows = DOWNLOADS_BATCH;

	if (clock_now_ms() < *next)
		return 0;
	while (rows == DOWNLOADS_BATCH && !k->stopping)
		rows = await_downloads_expire(k->db, (int)settings()->keeper_downloads_days);
	if (rows >= 0)
		*next = clock_now_ms() + OLD_MS;
	return rows;
}

int await_download_totals_job(struct job *job)
{
	int64_t *next_expiry = job_state(job, sizeof(*next_expiry));
	int rc = await_fold(job->keeper);

	if (rc >= 0)
		rc = await_forget(job->keeper, next_expiry);
	return rc < 0 ? rc : 0;
}

/* Half of the time at most: after an upgrade all packages are counted, and standbys and pushes
 * have to keep up. */
int await_usage_totals_job(struct job *job)
{
	struct keeper *k = job->keeper;
	struct usage whole;
	int64_t began;
	int rc = 1;

	while (rc == 1 && !k->stopping) {
		began = clock_now_ms();
		rc = await_usage_aggregate(k->db);
		if (rc == 1 && await_sleep(clock_now_ms() - began) == -ECANCELED)
			rc = -ECANCELED;
	}
	if (rc >= 0)
		rc = await_usage(k->db, USAGE_REGISTRY, 0, 0, &whole);
	if (rc >= 0) {
		metric_set(M_KEEPER_USED_LIVE, whole.live);
		metric_set(M_KEEPER_USED_GONE, whole.gone);
	}
	return rc;
}

/* Separate from the usage job, whose rounds can be long: quota lookups have to read every row
 * that is not aggregated yet. */
int await_quota_totals_job(struct job *job)
{
	return await_quota_fold(job->keeper->db);
}
