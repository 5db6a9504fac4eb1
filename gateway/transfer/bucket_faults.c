/* The state belongs to the process. Workers learn of each other's failures from the database.
 */
#include "gateway/transfer/bucket_faults.h"

#include <string.h>
#include <sys/param.h>

#include "metadb/objects/pushes.h"
#include "metadb/objects/state.h"
#include "metadb/transfer/copy.h"
#include "proto/base/log.h"
#include "proto/problems/problems.h"
#include "storage/bucket/probe.h"

constexpr int PROBLEM_MS = 300000; /* this worker may not receive another push */
constexpr int INTERVAL_MS = 2000;  /* between two statements of the same kind */

static uint64_t failed_size;

int await_bucket_write_failed(struct worker *w, uint64_t size, const struct bucket_error *error)
{
	static int64_t next_test_ms;
	char quoted[1024];

	log_warn("cannot copy an upload to the bucket", "why=%s",
		 log_quote(quoted, sizeof(quoted), error->reason, strlen(error->reason)));
	if (!bucket_writable()) /* that is a problem of its own */
		return -EREMOTEIO;
	if (problem_details(PROBLEM_BUCKET_WRITE_FAILED) == NULL)
		failed_size = 0;
	failed_size = MAX(failed_size, MIN(size, OBJECT_PART_SIZE));
	problem_set_for(PROBLEM_BUCKET_WRITE_FAILED, error->reason, PROBLEM_MS);
	if (clock_now_ms() < next_test_ms)
		return -EREMOTEIO;
	/* A keeper tests the bucket, and reports a general failure until it has ended. */
	next_test_ms = clock_now_ms() + INTERVAL_MS;
	return await_bucket_marker_request(w->metadb) == -ECANCELED ? -ECANCELED : -EREMOTEIO;
}

void bucket_write_succeeded(uint64_t size)
{
	if (size >= failed_size)
		problem_set(PROBLEM_BUCKET_WRITE_FAILED, NULL);
}

int await_bucket_outage(struct worker *w)
{
	static int64_t next_query_ms;
	static int reported;
	struct bucket_object marker;
	int rc;

	if (clock_now_ms() >= next_query_ms) {
		next_query_ms = clock_now_ms() + INTERVAL_MS;
		reported = await_bucket_failure_reported(w->metadb);
		if (reported == -ECANCELED)
			return -ECANCELED;
	}
	if (reported <= 0 && problem_details(PROBLEM_BUCKET_WRITE_FAILED) == NULL)
		return 0;
	rc = await_bucket_head_once(w->bucket, BUCKET_MARKER_KEY, w->set->bucket_timeout,
				    &marker, NULL);
	return rc == ERR_UNAVAILABLE ? -EREMOTEIO : rc == -ECANCELED ? rc : 0;
}
