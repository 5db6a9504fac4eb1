/*
 * A client repeats its request headers at the redirect's target. The gateway therefore
 * redirects only requests that the bucket handles as it would, and that do not carry the
 * client's credentials there.
 *
 * A store can reject signed URLs while it accepts the gateway's own requests, and only clients
 * would notice. Each worker therefore tries a URL in the background, and does not redirect
 * after a rejection until another try has succeeded.
 */
#include "gateway/registry/redirect.h"

#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "gateway/text/host.h"
#include "gateway/transfer/blob_read.h"
#include "gateway/transfer/object_check.h"
#include "gateway/transfer/object_read.h"
#include "metadb/objects/reads.h"
#include "proto/async/task.h"
#include "proto/base/metrics.h"
#include "proto/outgoing/outgoing.h"
#include "proto/problems/problems.h"
#include "storage/bucket/bucket.h"
#include "storage/bucket/probe.h"

constexpr int CHECK_MS = 10000;
constexpr int CHECK_SLOTS = 1024;
constexpr int TRIAL_INTERVAL_MS = 60000;
constexpr int TRIAL_RETRY_MS = 2000; /* after a rejection; it doubles up to the interval */

static struct {
	struct task *task;
	int64_t due_ms;
	int64_t retry_ms; /* 0: the store accepts signed URLs */
	/* Of the last redirect, because a policy may cover only some keys. */
	char key[BUCKET_KEY_MAX + 2];
} trial = {.key = BUCKET_MARKER_KEY};

static void TASK_ENTRY trial_main(void *bucket)
{
	char key[sizeof(trial.key)]; /* redirects change the original */
	struct bucket_error error;
	int rc;

	memcpy(key, trial.key, sizeof(key));
	rc = await_bucket_try_presigned(bucket, key, &error);
	if (rc < 0 && strcmp(key, BUCKET_MARKER_KEY) != 0) /* it may be gone or archived */
		rc = await_bucket_try_presigned(bucket, BUCKET_MARKER_KEY, &error);
	if (rc >= 0)
		problem_set(PROBLEM_BUCKET_REDIRECTS_REJECTED, rc == 0 ? error.reason : NULL);
	if (rc > 0)
		trial.retry_ms = 0;
	else if (rc == 0 || trial.retry_ms > 0)
		trial.retry_ms =
			MIN(MAX(2 * trial.retry_ms, TRIAL_RETRY_MS), TRIAL_INTERVAL_MS);
	trial.due_ms = clock_now_ms() + (trial.retry_ms ?: TRIAL_INTERVAL_MS);
	trial.task = NULL;
}

void redirect_trial_tick(struct worker *w)
{
	if (w->bucket != NULL && bucket_redirect() != BUCKET_REDIRECT_NEVER &&
	    trial.task == NULL && clock_now_ms() >= trial.due_ms)
		trial.task = task_spawn(w->loop, "redirect-trial", NULL, trial_main, w->bucket);
}

void redirect_trial_stop(struct worker *w)
{
	if (trial.task != NULL)
		task_cancel(trial.task);
	while (trial.task != NULL)
		loop_turn(w->loop, 10);
}

/*
 * A browser would need CORS headers from the bucket. The object has another ETag than the blob,
 * and stores support only one range.
 */
static bool bucket_can_serve(struct request *rq, enum range_kind kind)
{
	const char *range = request_header(rq, "Range");

	if (request_header(rq, "Origin") != NULL || request_header(rq, "If-Range") != NULL ||
	    request_header(rq, "If-Match") != NULL)
		return false;
	if (range == NULL)
		return true;
	return kind == RANGE_PART && strchr(range, ',') == NULL &&
	       (bucket_serves_suffix_ranges() ||
		strcspn(range, "0123456789") < strcspn(range, "-"));
}

/* Whether `host` is the normalized HOST[:PORT] `own` or a subdomain of it, on any port. */
static bool is_within(const char *host, const char *own)
{
	size_t len = strlen(host), own_len;

	if (own == NULL || *own == '\0')
		return false;
	own_len = *own == '[' ? strcspn(own, "]") + 1 : strcspn(own, ":");
	return len >= own_len && memcmp(host + len - own_len, own, own_len) == 0 &&
	       (len == own_len || host[len - own_len - 1] == '.');
}

/* Clients keep their Authorization header for such a target, and stores reject it. */
static bool receives_credentials(struct request *rq, const char *url)
{
	struct outgoing_url target;
	const char *host;

	if (!outgoing_url_parse(rq->arena, url, &target) ||
	    (host = host_normalize(rq->arena, target.host)) == NULL)
		return true;
	return is_within(host, request_host(rq)) || is_within(host, request_public_host(rq)) ||
	       is_within(host, host_normalize(rq->arena, rq->head->host.data));
}

/*
 * With bucket.redirect=all, no gateway or keeper would notice that an object is gone. A worker
 * therefore checks each object every CHECK_MS, and serves the blob itself after a failure.
 * A second site always checks, because the database does not describe its bucket.
 */
static bool await_recently_confirmed(struct worker *w, const struct blob_info *blob,
				     const char *key)
{
	static struct check {
		uint64_t hash;
		int64_t until_ms;
		bool confirmed;
	} checks[CHECK_SLOTS];
	struct check *c;
	uint64_t hash;
	bool confirmed;

	memcpy(&hash, blob->digest.bytes, sizeof(hash));
	c = &checks[hash % CHECK_SLOTS];
	if (c->hash == hash && clock_now_ms() < c->until_ms)
		return c->confirmed;
	confirmed = await_object_confirmed(w, blob, key);
	*c = (struct check){hash, clock_now_ms() + CHECK_MS, confirmed};
	return confirmed;
}

int await_blob_redirect(struct request *rq, const struct blob_info *blob, enum range_kind range)
{
	enum bucket_redirect mode = bucket_redirect();
	struct blob_object object;
	const char *url;

	if (mode == BUCKET_REDIRECT_NEVER ||
	    (mode == BUCKET_REDIRECT_COLD && !blob_is_cold(rq->worker, blob)) ||
	    trial.retry_ms > 0 || blob->size <= OBJECT_VERIFIED_MAX ||
	    !bucket_can_serve(rq, range))
		return 0;
	/* During an outage, hot blobs come from the disks and cold ones get a 503 from us. */
	if (await_blob_object(rq->worker->metadb, rq->arena, &blob->digest, &object) < 0 ||
	    !object.stored || !object.reachable ||
	    await_bucket_presign(rq->worker->bucket, rq->arena, object.key, &url, NULL) < 0 ||
	    receives_credentials(rq, url) ||
	    ((mode == BUCKET_REDIRECT_ALL || at_second_site(rq->worker)) &&
	     !await_recently_confirmed(rq->worker, blob, object.key)))
		return 0;
	snprintf(trial.key, sizeof(trial.key), "%s", object.key);
	metric_inc(M_BLOB_READS_REDIRECT);
	reply_header(rq, "Location", "%s", url);
	reply_header(rq, "Docker-Content-Digest", "%s", digest_str(rq->arena, &blob->digest));
	return reply(rq, 307);
}
