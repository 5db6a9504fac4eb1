/*
 * The jobs that aggregate download counts, storage usage and quota usage. Gateways only append
 * rows. These jobs sum them in independent batches and delete expired daily totals. The
 * download and usage jobs also run in read-only and maintenance mode, because they change no
 * user data.
 */
#include "metadb/keeper/jobs/job.h"
#include "metadb/packages/downloads.h"
#include "metadb/packages/usage.h"
#include "metadb/registry/quotas.h"
#include "metadb/retention/sites.h"
#include "proto/async/task.h"
#include "proto/base/metrics.h"
#include "proto/settings/settings.h"

#define OLD_MS 600000 /* interval between deletions of expired daily totals */

static int await_aggregate_downloads(struct keeper *k)
{
	int rows = DOWNLOADS_BATCH;

	while (rows == DOWNLOADS_BATCH && !k->stopping) {
		rows = await_downloads_aggregate(k->db);
		if (rows > 0)
			metric_add(M_KEEPER_COUNTED, rows);
	}
	return rows;
}

static int await_expire_downloads(struct keeper *k, int64_t *next)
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
	int rc = await_aggregate_downloads(job->keeper);

	if (rc >= 0)
		rc = await_expire_downloads(job->keeper, next_expiry);
	if (rc >= 0)
		rc = await_pull_reporters_check(job->keeper->db);
	return rc < 0 ? rc : 0;
}

/*
 * Runs at most half of the time, so that standbys and pushes can keep up while all packages are
 * counted after an upgrade.
 */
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
		metric_set(M_KEEPER_USED_GONE, whole.deleted);
	}
	return rc;
}

/* Separate from the usage job, whose rounds can be long: quota lookups have to read every row
 * that is not aggregated yet. */
int await_quota_totals_job(struct job *job)
{
	return await_job_has_work(job, WORK_QUOTAS) ? await_quota_fold(job->keeper->db) : 0;
}
