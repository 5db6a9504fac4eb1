/*
 * The jobs that aggregate download counts and pull records, and delete the expired ones. They
 * also run in read-only and maintenance mode, because they change no user data.
 */
#include "metadb/packages/downloads.h"

#include <sys/param.h>
#include <time.h>

#include "metadb/core/query.h"
#include "metadb/keeper/jobs/job.h"
#include "metadb/packages/pull_records.h"
#include "metadb/retention/sites.h"
#include "proto/base/metrics.h"
#include "proto/settings/settings.h"

constexpr int OLD_MS = 600000; /* interval between deletions of expired daily totals */
constexpr int BATCH_ROWS = 5000;
constexpr int MAX_HALVINGS = 6;

struct download_job {
	int64_t next_expiry_ms;
	int halvings; /* of the batch, which may time out if the totals are not cached */
};

/* Leaves rows that arrive meanwhile for the next round, in which more of them are combined. */
static int await_aggregate_downloads(struct job *job, struct download_job *state)
{
	struct timespec now;
	int64_t upto = 0;
	int rc = 1;

	while (rc > 0 && !job->keeper->stopping) {
		struct arena *a = arena_new();
		json_t *row;

		rc = await_downloads_aggregate(job->keeper->db, a,
					       BATCH_ROWS >> state->halvings, upto, &row);
		if (rc == 0) {
			upto = row_int(row, "upto");
			rc = row_bool(row, "more");
			metric_add(M_KEEPER_COUNTED, row_int(row, "counted"));
			if (*row_text(row, "error") != '\0')
				job_record_postponed(job, row_text(row, "error"));
		}
		arena_free(a);
	}
	state->halvings =
		rc < 0 ? MIN(state->halvings + 1, MAX_HALVINGS) : MAX(state->halvings - 1, 0);
	/* Busy keepers start together. Otherwise each would update every total in each
	 * interval. */
	if (upto != 0 && clock_gettime(CLOCK_REALTIME, &now) == 0)
		job->delay_ms -= (now.tv_sec * 1000LL + now.tv_nsec / 1000000) % job->delay_ms;
	return rc;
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
	struct download_job *state = job_state(job, sizeof(*state));
	int rc = await_aggregate_downloads(job, state);

	if (rc >= 0)
		rc = await_expire_downloads(job->keeper, &state->next_expiry_ms);
	if (rc >= 0)
		rc = await_pull_reporters_check(job->keeper->db);
	return rc < 0 ? rc : 0;
}

int await_pull_records_job(struct job *job)
{
	int64_t *next_expiry_ms = job_state(job, sizeof(*next_expiry_ms));
	int more = await_pull_records_aggregate(job->keeper->db), rc;

	if (more < 0 || clock_now_ms() < *next_expiry_ms)
		return more;
	rc = await_pull_records_expire(job->keeper->db,
				       (int)settings()->keeper_pull_record_days);
	if (rc == 0)
		*next_expiry_ms = clock_now_ms() + OLD_MS;
	return rc != 0 ? rc : more;
}
