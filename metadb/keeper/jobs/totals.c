/*
 * The keeper's tasks for figures: how often versions are pulled, how much storage packages and
 * accounts use, and what counts against their quotas. Gateways only append rows; these tasks
 * add them up, in independent batches, and delete daily sums that are too old. They run also
 * while the registry is read-only or in maintenance, because they change nothing that users
 * have made.
 */
#include "metadb/keeper/keeper.h"
#include "metadb/packages/downloads.h"
#include "metadb/packages/usage.h"
#include "metadb/registry/quotas.h"
#include "proto/async/task.h"
#include "proto/base/log.h"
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

static int await_downloads_round(struct keeper *k, int64_t *next)
{
	int rc = await_fold(k);

	return rc < 0 ? rc : await_forget(k, next);
}

/* Half of the time at most: after an upgrade all packages are counted, and standbys and pushes
 * have to keep up. */
static int await_usage_round(struct keeper *k, int64_t *next)
{
	struct usage whole;
	int64_t began;
	int rc = 1;

	(void)next;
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

/* Calls this every keeper.downloads_interval until the keeper stops. */
static void await_totals(struct keeper *k, int (*await_round)(struct keeper *, int64_t *),
			 const char *trouble)
{
	int64_t next = 0;
	int rc = 0;

	while (rc != -ECANCELED && !k->stopping) {
		if (k->reachable) {
			rc = await_round(k, &next);
			if (rc < 0 && rc != -ECANCELED)
				log_warn(trouble, "err=\"%s\"", err_text(rc));
		}
		if (rc != -ECANCELED)
			rc = await_sleep(settings()->keeper_downloads_interval);
	}
}

void TASK_ENTRY keeper_download_totals(void *keeper)
{
	struct keeper *k = keeper;

	await_totals(k, await_downloads_round, "downloads were not added up");
	k->download_totals = NULL;
}

void TASK_ENTRY keeper_usage_totals(void *keeper)
{
	struct keeper *k = keeper;

	await_totals(k, await_usage_round, "used storage was not added up");
	k->usage_totals = NULL;
}

static int await_quota_round(struct keeper *k)
{
	return await_quota_fold(k->db);
}

/* Not one after the other with storage used, which may take long: lookups read what is not
 * added up yet. */
void TASK_ENTRY keeper_quota_totals(void *keeper)
{
	struct keeper *k = keeper;

	await_rounds(k, await_quota_round, "quotas were not added up");
	k->quota_totals = NULL;
}
