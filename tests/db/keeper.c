/* Takes the place of the keeper's scheduler (job.c), so that a test decides when a job runs. */
#include "tests/db/keeper.h"

#include <jansson.h>

#include "metadb/keeper/jobs/job.h"
#include "tests/db/harness.h"

bool await_job_has_work(struct job *, enum work_kind)
{
	return true;
}

void job_record_failure(struct job *, int rc)
{
	assert_int_equal(rc, 0);
}

static void await_rounds(int (*await_round)(struct job *))
{
	struct keeper keeper = {.db = h_db};
	struct job job = {.keeper = &keeper};
	int rc = 1;

	while (rc > 0)
		rc = await_round(&job);
	json_decref(job.retry_ms);
	assert_int_equal(rc, 0);
}

void await_h_usage_totals(void)
{
	await_rounds(await_usage_totals_job);
}

void await_h_quota_totals(void)
{
	await_rounds(await_quota_totals_job);
}
