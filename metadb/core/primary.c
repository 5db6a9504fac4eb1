/* Passes these calls to the primary's pool. */
#include "metadb/core/primary.h"

#include "metadb/core/metadb_private.h"
#include "metadb/pg/survey.h"
#include "proto/problems/problems.h"

const char *metadb_former_primaries(const struct metadb *db)
{
	return pg_survey_rejections(pg_pool_survey(db->pool));
}

void metadb_track_primary(struct metadb *db, int64_t adoption, int64_t wal_end)
{
	pg_lineage_hear(pg_pool_lineage(db->pool), db->cluster_uuid, adoption, wal_end,
			clock_now_ms());
	problem_set(PROBLEM_DATABASE_FORMER_PRIMARY, metadb_former_primaries(db));
}

void metadb_verify_primary(struct metadb *db)
{
	pg_pool_verify_again(db->pool);
}

static void on_answered(struct pg_job *job)
{
	*(bool *)job->arg = true;
}

char *metadb_find_primary(struct metadb *db)
{
	static const struct pg_stmt stmt = {.sql = "SELECT 1"};
	bool answered = false;
	struct pg_job *job;
	char *url;

	if (!pg_pool_lineage(db->pool)->several)
		return NULL;
	job = pg_job_new(db->pool);
	job->work = (struct pg_work){.stmt = &stmt, .count = 1};
	job->done = on_answered;
	job->arg = &answered;
	pg_job_submit(job);
	while (!answered)
		loop_turn(db->loop, 1000);
	url = job->work.rc == 0 ? pg_pool_server_url(db->pool) : NULL;
	pg_job_end(job);
	return url;
}
