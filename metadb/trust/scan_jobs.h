/*
 * The jobs of scanners (trust/scan_jobs.sql and scan_results.sql). JSON
 * arguments must have been validated by gateway/api/scanner/result.h.
 */
#pragma once

#include "metadb/core/metadb.h"
#include "proto/model/digest.h"

#define SCAN_COMPONENTS_MAX 20000 /* in one result */

/*
 * Queues the images of a version and returns their number. Returns ERR_NOT_FOUND if the package
 * has no such version, and ERR_CONFLICT if no scanner is registered.
 */
int await_scan_request(struct metadb *db, int64_t package_id, int64_t manifest_id) MUST_CHECK;

/* A scanner's claim to a job. The functions that take one renew the lease, and return
 * ERR_CONFLICT if the scanner does not hold the job. */
struct scan_lease {
	int64_t scanner_id;
	const char *job; /* its ID in the protocol */
	int64_t duration_ms;
};

/*
 * Leases the next job; lease->job is not used. `built_at` is NULL for a scanner without a
 * database. *json receives the job, or NULL if none is waiting. Returns 0 or ERR_NOT_ADOPTED.
 */
int await_scan_job_take(struct metadb *db, struct arena *a, const struct scan_lease *lease,
			const int64_t *built_at, const char *programs,
			const char **json) MUST_CHECK;

enum scan_job_type { SCAN_READ = 0, SCAN_MATCH = 1, SCAN_VERIFY = 2 };

/* Returns the job's enum scan_job_type. */
int await_scan_job_renew(struct metadb *db, const struct scan_lease *lease) MUST_CHECK;
/* Returns the job to the queue without counting a try. */
int await_scan_job_release(struct metadb *db, const struct scan_lease *lease) MUST_CHECK;
int await_scan_job_fail(struct metadb *db, const struct scan_lease *lease,
			const char *error) MUST_CHECK;

struct scan_content {
	int64_t package_id;
	const char *package_name;
	int64_t remote_id; /* of the cache that the package belongs to, or 0 */
	bool private;
	struct slice manifest; /* unless a blob was requested */
};

/* Returns ERR_NOT_FOUND unless the digest is the job's manifest, or one of its blobs. */
int await_scan_job_content(struct metadb *db, struct arena *a, const struct scan_lease *lease,
			   bool blob, const struct digest *digest,
			   struct scan_content *out) MUST_CHECK;

/* In these two, *problem receives the reason why the result is rejected, or "". */
int await_scan_part_put(struct metadb *db, struct arena *a, const struct scan_lease *lease,
			int32_t number, const char *json, const char **problem) MUST_CHECK;
/* Stores the findings in several transactions. An interrupted call can be repeated. */
int await_scan_job_finish(struct metadb *db, struct arena *a, const struct scan_lease *lease,
			  const char *json, const char **problem) MUST_CHECK;
