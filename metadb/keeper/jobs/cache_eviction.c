/* The job that evicts images from pull-through caches. A round visits each cache once. */
#include "metadb/core/modes.h"
#include "metadb/keeper/jobs/job.h"
#include "metadb/remotes/eviction.h"
#include "proto/base/log.h"
#include "proto/base/metrics.h"
#include "proto/settings/settings.h"

int await_cache_eviction_job(struct job *job)
{
	struct keeper *k = job->keeper;
	struct eviction_result result = {};
	int error = 0;

	if (mode_seen(k->db) != MODE_NORMAL || !await_job_has_work(job, WORK_CACHES))
		return 0;
	do {
		int rc = await_cache_evict_next(k->db, k->lease.incarnation, result.remote_id,
						settings()->keeper_downloads_interval, &result);

		if (rc < 0) /* the other caches are still visited */
			error = rc;
		metric_add(M_KEEPER_EVICTED, result.images);
		if (result.images > 0)
			log_info("evicted images from a cache",
				 "remote_id=%lld images=%lld versions=%lld bytes=%lld",
				 (long long)result.remote_id, (long long)result.images,
				 (long long)result.versions, (long long)result.bytes);
	} while (result.remote_id != 0 && !k->stopping);
	return error;
}
