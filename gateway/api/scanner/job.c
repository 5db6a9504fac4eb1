/* The scanner protocol: leases jobs, serves their content and accepts their results. */
#include <string.h>
#include <time.h>

#include "gateway/api/scanner/result.h"
#include "gateway/remote/cache/cache.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/worker.h"
#include "gateway/text/json_print.h"
#include "gateway/transfer/blob_read.h"
#include "proto/compute/compute.h"
#include "proto/json/json_arena.h"
#include "proto/json/strict_json.h"

#define RESOURCE "ScanJob"
constexpr int PROGRAMS_MAX = 16;
constexpr int PROGRAM_TEXT_MAX = 100;
#define OCTETS "application/octet-stream"

/* Findings are only replaced by newer ones, so a time far ahead would freeze them. */
constexpr int DATABASE_AHEAD_SECONDS = 86400;

static struct scan_lease lease_of(const struct request *rq)
{
	return (struct scan_lease){.scanner_id = rq->scanner_id,
				   .job = request_param_maybe(rq, "job_id"),
				   .duration_ms = rq->worker->set->gateway_scan_lease};
}

static int reply_job_failure(struct request *rq, int rc, const char *doing)
{
	if (rc == ERR_CONFLICT)
		return reply_api_error(
			rq, 409,
			"This scanner does not hold the job: the job has ended, or the lease "
			"has expired. Discard the job and take the next one");
	return reply_failure(rq, rc, doing);
}

/* Returns `programs` as escaped JSON, or NULL if it is invalid. */
static const char *read_programs(struct request *rq, const json_t *body)
{
	json_t *programs = json_object_get(body, "programs"), *version;
	json_t *escaped = arena_own_json(rq->arena, json_object());
	const char *name;

	if (json_object_size(programs) > PROGRAMS_MAX)
		return NULL;
	json_object_foreach(programs, name, version) {
		const char *text = json_string_value(version);

		if (text == NULL || strlen(name) > PROGRAM_TEXT_MAX ||
		    strlen(text) > PROGRAM_TEXT_MAX)
			return NULL;
		json_object_set_new(escaped, scan_text_escape(rq->arena, name),
				    json_string(scan_text_escape(rq->arena, text)));
	}
	return json_print(rq->arena, escaped);
}

int api_scan_job_take(struct request *rq)
{
	struct scan_lease lease = lease_of(rq);
	const char *built, *programs, *job;
	int64_t built_at = 0;
	json_t *body;
	int rc = await_api_json(rq, &body);

	if (rc != 0)
		return rc;
	built = strict_json_text(body, "database_built_at");
	if (built != NULL && rfc3339_parse(built, &built_at) < 0)
		return api_json_invalid(rq, RESOURCE, "database_built_at", "invalid");
	if (built_at > (int64_t)time(NULL) + DATABASE_AHEAD_SECONDS)
		return api_json_wrong(rq, RESOURCE, "database_built_at",
				      "is more than a day in the future. Check the scanner's "
				      "database and the registry's clock");
	programs = read_programs(rq, body);
	if (programs == NULL)
		return api_json_invalid(rq, RESOURCE, "programs", "invalid");
	rc = await_scan_job_take(rq->worker->metadb, rq->arena, &lease,
				 built != NULL ? &built_at : NULL, programs, &job);
	if (rc < 0)
		return reply_failure(rq, rc, "taking a job");
	if (job == NULL)
		return reply(rq, 204);
	return await_api_json_reply_text(rq, 201, (struct slice){job, strlen(job)});
}

int api_scan_job_renew(struct request *rq)
{
	struct scan_lease lease = lease_of(rq);
	int rc = await_scan_job_renew(rq->worker->metadb, &lease);

	return rc < 0 ? reply_job_failure(rq, rc, "renewing the lease") : reply(rq, 204);
}

int api_scan_job_release(struct request *rq)
{
	struct scan_lease lease = lease_of(rq);
	int rc = await_scan_job_release(rq->worker->metadb, &lease);

	return rc < 0 ? reply_job_failure(rq, rc, "releasing the job") : reply(rq, 204);
}

/* Checks that {digest} belongs to the job. Returns 0, or the status of an error response. */
static int await_content(struct request *rq, bool blob, struct digest *digest,
			 struct scan_content *out)
{
	const char *text = request_param(rq, "digest");
	struct scan_lease lease = lease_of(rq);
	int rc = ERR_NOT_FOUND;

	*out = (struct scan_content){};
	if (digest_parse(text, strlen(text), digest) == 0)
		rc = await_scan_job_content(rq->worker->metadb, rq->arena, &lease, blob, digest,
					    out);
	if (rc == ERR_NOT_FOUND)
		return reply_api_error(rq, 404, "The job has no %s with this digest",
				       blob ? "blob" : "manifest");
	return rc < 0 ? reply_job_failure(rq, rc, "looking up the job's content") : 0;
}

int api_scan_job_manifest(struct request *rq)
{
	struct scan_content content;
	struct digest digest;
	int status = await_content(rq, false, &digest, &content);

	if (status != 0)
		return status;
	return reply_bytes(rq, 200, OCTETS, content.manifest.data, content.manifest.len);
}

/*
 * Fetches a blob like a pull from the cache. Clients only fetch the layers that they lack, and
 * none while a policy refuses the unscanned image, so the scan cannot wait for them.
 */
static int await_send_upstream_blob(struct request *rq, const struct scan_content *content)
{
	rq->package_id = content->package_id;
	rq->remote_id = content->remote_id;
	rq->cache.name = content->package_name;
	rq->permissions.published = true;
	rq->permissions.visibility = content->private ? VISIBILITY_PRIVATE : VISIBILITY_PUBLIC;
	return cache_blob_get(rq);
}

int api_scan_job_blob(struct request *rq)
{
	struct scan_content content;
	struct blob_info blob;
	struct digest digest;
	int rc = await_content(rq, true, &digest, &content);

	if (rc != 0)
		return rc;
	rc = await_blob_find(rq->worker->metadb, rq->arena, content.package_id, &digest, true,
			     &blob);
	if (content.remote_id != 0 && (rc == ERR_NOT_FOUND || (rc == 0 && blob.lost)))
		return await_send_upstream_blob(rq, &content);
	if (rc == ERR_NOT_FOUND)
		return reply_api_error(rq, 404, "The blob is not stored in the job's package");
	if (rc < 0)
		return reply_failure(rq, rc, "looking up the blob");
	if (blob.lost)
		return reply_api_error(rq, 503, "The registry lost all replicas of this blob");
	reply_start(rq, 200, OCTETS, (int64_t)blob.size);
	return await_reply_blob(rq, &blob);
}

struct parse_job {
	struct scan_body (*parse)(struct arena *a, enum scan_job_type type, struct slice text);
	struct arena *arena;
	enum scan_job_type type;
	struct slice text;
	struct scan_body body;
};

static void run_parse(void *arg)
{
	struct parse_job *job = arg;

	job->body = job->parse(job->arena, job->type, job->text);
}

static int reply_rejected(struct request *rq, const char *problem)
{
	return api_json_wrong(rq, RESOURCE, "result", "%s", problem);
}

/* Reads the body into job->body. Returns 0, or the status of an error response. */
static int await_read_result(struct request *rq, struct parse_job *job)
{
	struct scan_lease lease = lease_of(rq);
	int rc = await_body_all(rq, SCAN_BODY_MAX, &job->text);

	if (rc == ERR_LIMIT)
		return reply_api_error(rq, 413, "The request body must not exceed %zu MiB",
				       SCAN_BODY_MAX >> 20);
	if (rc == 0 && (rc = await_body_authorize(rq)) != 0)
		return rc;
	if (rc == 0)
		rc = await_scan_job_renew(rq->worker->metadb, &lease);
	if (rc >= 0) {
		job->type = (enum scan_job_type)rc;
		job->arena = compute_arena(rq->arena, job->text.len);
		rc = await_compute(job->text.len, run_parse, job);
	}
	if (rc == 0 && job->body.status == SCAN_BODY_OVER_LIMIT)
		rc = await_scan_job_fail(rq->worker->metadb, &lease, job->body.text);
	if (rc < 0)
		return reply_job_failure(rq, rc, "reading the result");
	if (job->body.status == SCAN_BODY_SYNTAX || job->body.status == SCAN_BODY_TOO_LARGE)
		return reply_api_error(rq, job->body.status == SCAN_BODY_SYNTAX ? 400 : 413,
				       "Problems parsing JSON: %s", job->body.text);
	return job->body.status == SCAN_BODY_VALID ? 0 : reply_rejected(rq, job->body.text);
}

int api_scan_job_part(struct request *rq)
{
	struct parse_job job = {.parse = scan_part_parse};
	struct scan_lease lease = lease_of(rq);
	const char *problem;
	int64_t number = 0;
	int rc;

	if (strcmp(request_param(rq, "part"), "0") != 0 &&
	    (!request_param_number(rq, "part", &number) || number >= SCAN_PARTS_MAX))
		return api_json_wrong(rq, RESOURCE, "part", "must be an integer from 0 to %d",
				      SCAN_PARTS_MAX - 1);
	rc = await_read_result(rq, &job);
	if (rc != 0)
		return rc;
	rc = await_scan_part_put(rq->worker->metadb, rq->arena, &lease, (int32_t)number,
				 job.body.text, &problem);
	if (rc < 0)
		return reply_job_failure(rq, rc, "storing the part");
	return *problem != '\0' ? reply_rejected(rq, problem) : reply(rq, 204);
}

int api_scan_job_finish(struct request *rq)
{
	struct parse_job job = {.parse = scan_finish_parse};
	struct scan_lease lease = lease_of(rq);
	const char *problem;
	int rc = await_read_result(rq, &job);

	if (rc != 0)
		return rc;
	rc = await_scan_job_finish(rq->worker->metadb, rq->arena, &lease, job.body.text,
				   &problem);
	if (rc < 0)
		return reply_job_failure(rq, rc, "finishing the job");
	return *problem != '\0' ? reply_rejected(rq, problem) : reply(rq, 204);
}
