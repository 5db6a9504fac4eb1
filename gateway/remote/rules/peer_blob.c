/*
 * Ensures that the other registry has a blob. One run of a rule at a time sends a given blob,
 * so that the runs for other packages can mount it afterward. It also tells a blob that
 * the other registry has lost from an outage.
 */
#include <sys/param.h>

#include "gateway/remote/rules/rule_private.h"

constexpr int CLAIM_WAIT_MS = 900000; /* then the run sends its own copy */
constexpr int CLAIM_POLL_MIN_MS = 25;
constexpr int CLAIM_POLL_MAX_MS = 2000;

/*
 * Returns 1 or 0. ECR Public refuses HEAD for every blob, and a redirect may be signed only for
 * GET. A refused GET counts as absent, because the upload then reports a missing permission.
 */
static int await_has_blob(struct rule *r, struct arena *a, const char *digest)
{
	struct upstream_request request = {.method = METHOD_HEAD,
					   .name = r->peer_name,
					   .path = arena_printf(a, "blobs/%s", digest),
					   .small = true};
	struct upstream_response *response;
	int rc;

	peer_prepare(r, &request);
	rc = await_upstream(r->run->worker, a, &request, &response);
	if (upstream_rejects_head(rc, response) ||
	    (rc == 0 && response->status != 200 && response->status != 404)) {
		upstream_close(response);
		request.method = METHOD_GET;
		rc = await_upstream(r->run->worker, a, &request, &response);
	}
	upstream_close(response);
	if (rc == 0 && (response->status == 200 || upstream_hides(response)))
		return response->status == 200;
	return rule_fail_response(r, rc, response);
}

static int await_claim(struct rule *r, struct arena *a, const char *digest,
		       struct rule_blob *out)
{
	int64_t end_ms = clock_now_ms() + CLAIM_WAIT_MS, delay_ms = CLAIM_POLL_MIN_MS;
	int rc = 0;

	while (rc == 0 && clock_now_ms() < end_ms) {
		rc = await_rule_blob_claim(r->db, a, &r->run->job, r->run->remote.url, digest,
					   out);
		if (rc != ERR_NOT_FOUND)
			break;
		rc = await_sleep(delay_ms);
		delay_ms = MIN(2 * delay_ms, CLAIM_POLL_MAX_MS);
	}
	return rc;
}

static int await_send_blob(struct rule *r, struct arena *a, const struct digest *d,
			   const struct rule_blob *known)
{
	struct blob_info info;
	int rc = await_blob_find(r->db, a, r->package_id, d, true, &info);

	if (rc == 0)
		rc = info.lost ? ERR_CORRUPT : await_peer_upload(r, a, &info, known);
	return rc < 0 ? rule_fail(r, rc, "cannot read the blob %s from storage: %s",
				  digest_str(a, d), err_text(rc))
		      : 0;
}

int await_peer_push_blob(struct rule *r, struct arena *a, const struct manifest_ref *blob)
{
	const char *digest = digest_str(a, &blob->digest);
	struct rule_blob known = {};
	int released, rc = await_has_blob(r, a, digest);

	if (rc != 0)
		return MIN(rc, 0);
	rc = await_claim(r, a, digest, &known);
	if (rc < 0)
		return rc;
	rc = await_send_blob(r, a, &blob->digest, &known);
	if (rc == -ECANCELED)
		return rc;
	released = await_rule_blob_release(r->db, &r->run->job, digest, rc == 0);
	return rc < 0 ? rc : released;
}

/* Requests a blob's first byte. Returns 0 if it arrives, and otherwise the status or an error.
 */
static int await_first_byte(struct rule *r, const struct digest *d)
{
	struct arena *a = arena_new();
	struct upstream_request request = {
		.name = r->peer_name,
		.path = arena_printf(a, "blobs/%s", digest_str(a, d)),
		.range = "bytes=0-0",
		.small = true,
		.ignore_pause = true,
		.retry = true};
	struct upstream_response *response;
	uint64_t remaining;
	int rc;

	peer_prepare(r, &request);
	rc = await_upstream(r->run->worker, a, &request, &response);
	if (rc == 0 && response->status / 100 == 2)
		rc = await_upstream_ready(response, &remaining);
	if (rc > 0)
		rc = 0;
	else if (rc != -ECANCELED && response->status != 0)
		rc = response->status;
	arena_free(a);
	return rc;
}

/*
 * A registry that has cached the size of a lost blob announces it and then sends nothing, which
 * a proxy in front of it reports as 500 or 502.
 */
int await_peer_check_storage(struct rule *r, const struct digest *other)
{
	struct arena *a = r->run->arena;
	int rc = await_first_byte(r, other);

	if (rc != 0)
		return rc == -ECANCELED ? rc : ERR_UPSTREAM;
	rc = await_first_byte(r, &r->failure.blob);
	if (rc / 100 == 2 || rc == 500 || rc == 502)
		r->failure = (struct rule_failure){
			.source_lacks = true,
			.message = arena_printf(
				a,
				"%s. The source serves other blobs, so this one is "
				"probably missing from its storage",
				r->failure.message)};
	return rc == -ECANCELED ? rc : ERR_UPSTREAM;
}
