/* Requests a blob from upstream, checks each response, and resumes interrupted ones. */
#include "gateway/remote/blob_download.h"

#include <string.h>
#include <sys/param.h>

#include "gateway/registry/range.h"
#include "gateway/remote/manifest_store.h"
#include "gateway/request/worker.h"

constexpr int TRIES = 5;	 /* without progress */
constexpr int OUTAGE_MS = 20000; /* for which an unavailable upstream gets further tries */
constexpr int SMALL_MAX = 1 << 20;
constexpr int RETRY_DELAY_MS = 125; /* before the second try; then it doubles */
constexpr int RETRY_DOUBLINGS = 4;

static int PRINTF_LIKE(2, 3) reject_content(struct blob_download *d, const char *fmt, ...)
{
	const char *problem;
	va_list args;

	va_start(args, fmt);
	problem = arena_vprintf(d->arena, fmt, args);
	va_end(args);
	d->failure = (struct fill_outcome){
		FILL_BAD_CONTENT, REMOTE_UNREACHABLE, 1,
		arena_printf(d->arena, "%s sent an invalid response for blob %s: %s",
			     upstream_host(d->arena, d->spec->remote),
			     digest_str(d->arena, &d->spec->digest), problem)};
	return ERR_UPSTREAM;
}

/* Passes on a result of the upstream client, and keeps the reason for ERR_UPSTREAM. */
static int note_result(struct blob_download *d, int rc)
{
	const struct upstream_response *r = d->response;

	if (rc == ERR_UPSTREAM)
		d->failure =
			(struct fill_outcome){FILL_UPSTREAM_FAILED, r->state, r->retry_after,
					      arena_strdup(d->arena, r->message)};
	return rc;
}

/* For a status that the upstream client has accepted, and that does not provide the blob. */
static int reject_status(struct blob_download *d)
{
	int rc = note_result(d, upstream_reject(d->response, NULL));

	if (upstream_hides(d->response))
		d->failure.status = FILL_NOT_FOUND;
	return rc;
}

static void end_attempt(void *download)
{
	struct blob_download *d = download;

	if (d->attempt != NULL)
		arena_free(d->attempt);
	d->attempt = NULL;
	d->response = NULL;
}

/* The offset after the last byte to read, or -1. */
static int64_t end_of(const struct blob_download *d)
{
	return d->end >= 0 ? d->end : d->size;
}

static struct upstream_request blob_request(struct arena *a, const struct fill_spec *spec)
{
	return (struct upstream_request){
		.remote = spec->remote,
		.name = spec->name,
		.path = arena_printf(a, "blobs/%s", digest_str(a, &spec->digest)),
		.job = spec->job,
		.may_probe = !spec->job};
}

int await_blob_probe(struct worker *w, struct arena *a, const struct fill_spec *spec,
		     struct upstream_response **out)
{
	struct upstream_request request = blob_request(a, spec);
	int rc;

	request.method = METHOD_HEAD;
	request.anonymous = spec->anonymous;
	request.small = true;
	rc = await_upstream(w, a, &request, out);
	/* ECR Public responds with 401 to every HEAD of a blob. */
	if (upstream_rejects_head(rc, *out) || (rc == 0 && (*out)->status == 401)) {
		upstream_close(*out);
		request.method = METHOD_GET;
		rc = await_upstream(w, a, &request, out);
	}
	upstream_close(*out);
	return rc;
}

/* Each request has its own arena, because the number of requests is not bounded. */
static struct arena *begin_attempt(struct blob_download *d)
{
	end_attempt(d);
	return d->attempt = arena_new();
}

static int check_size(struct blob_download *d, int64_t size)
{
	int64_t max = d->worker->set->gateway_blob_max;

	if (size > max)
		return reject_content(d, "it has more than %lld bytes (gateway.blob_max)",
				      (long long)max);
	return 0;
}

/* Takes the blob's size from a 200 response. */
static int accept_length(struct blob_download *d)
{
	int64_t length = d->response->length;

	if (length >= 0 && (d->size >= 0 ? length != d->size : length < d->offset))
		return reject_content(d, "it has %lld bytes instead of %lld", (long long)length,
				      (long long)MAX(d->size, d->offset));
	d->size = MAX(d->size, length);
	return check_size(d, d->size);
}

int await_blob_download_head(struct blob_download *d)
{
	int rc = await_blob_probe(d->worker, begin_attempt(d), d->spec, &d->response);

	if (rc < 0)
		rc = note_result(d, rc);
	else
		rc = d->response->status == 200 ? accept_length(d) : reject_status(d);
	d->confirmed = rc == 0;
	end_attempt(d);
	return rc;
}

static int accept_range(struct blob_download *d)
{
	const char *text = upstream_header(d->response, "Content-Range");
	struct byte_range range;

	if (text == NULL || content_range_parse(text, strlen(text), &range) < 0 ||
	    range.first > d->offset)
		return reject_content(d, "Content-Range does not include byte %lld",
				      (long long)d->offset);
	d->skip = d->offset - range.first;
	return 0;
}

/* Requests the bytes from `offset` on. */
static int await_get(struct blob_download *d)
{
	struct arena *a = begin_attempt(d);
	struct upstream_request request = blob_request(a, d->spec);
	int rc;

	if (d->end >= 0)
		request.range = arena_printf(a, "bytes=%lld-%lld", (long long)d->offset,
					     (long long)d->end - 1);
	else if (d->offset > 0)
		request.range = arena_printf(a, "bytes=%lld-", (long long)d->offset);
	request.small = end_of(d) >= 0 && end_of(d) - d->offset <= SMALL_MAX;
	request.ignore_pause = d->progressed; /* await_resume() backs off instead */
	request.retry = d->progressed || d->tries > 0;
	d->tries++;
	rc = await_upstream(d->worker, a, &request, &d->response);
	d->unavailable = rc == ERR_UPSTREAM && d->response->state == REMOTE_UNREACHABLE;
	if (rc < 0)
		return note_result(d, rc);
	if (d->response->status == 206)
		return accept_range(d);
	if (d->response->status == 200) {
		d->skip = d->offset;
		return accept_length(d);
	}
	if (d->response->status != 416 || d->size >= 0)
		return reject_status(d);
	/* A response of unknown length was interrupted after its last byte. */
	d->size = d->offset;
	end_attempt(d);
	return 0;
}

/* Repeats the request after `rc`, unless another try cannot help. */
static int await_resume(struct blob_download *d, int rc)
{
	int64_t deadline_ms = clock_now_ms() + OUTAGE_MS;

	while (rc == ERR_UPSTREAM && d->failure.status != FILL_BAD_CONTENT &&
	       (d->tries < TRIES || (d->unavailable && clock_now_ms() < deadline_ms))) {
		end_attempt(d);
		if (d->tries > 0 &&
		    await_sleep(RETRY_DELAY_MS << MIN(d->tries - 1, RETRY_DOUBLINGS)) < 0)
			return -ECANCELED;
		rc = await_get(d);
	}
	if (rc == 0)
		d->failure = (struct fill_outcome){};
	return rc;
}

int await_blob_download_open(struct blob_download *d)
{
	int rc = check_size(d, d->size);

	arena_defer(d->arena, end_attempt, d);
	if (rc == 0 && d->spec->anonymous && d->spec->remote->username[0] != '\0' &&
	    !d->confirmed)
		rc = await_blob_download_head(d);
	if (rc < 0 || (d->offset > 0 && d->offset == d->size))
		return rc;
	rc = await_get(d);
	/* A client that has no bytes yet gets the error at once, and retries by itself. */
	if (d->offset == 0 || d->end >= 0 || d->failure.status == FILL_NOT_FOUND)
		return rc;
	return await_resume(d, rc);
}

/* Discards the bytes before `offset`. Then as await_upstream_ready(). */
static int await_new_bytes(struct blob_download *d)
{
	char discarded[16384];
	uint64_t remaining;
	int rc;

	while ((rc = await_upstream_ready(d->response, &remaining)) > 0 && d->skip > 0) {
		int64_t n = await_upstream_read(d->response, discarded,
						MIN(sizeof(discarded), (uint64_t)d->skip));

		if (n <= 0)
			return (int)n;
		d->skip -= n;
	}
	return rc;
}

/* All requested bytes have been read. A response without a length may still have more. */
static int await_finish(struct blob_download *d)
{
	int rc = d->response != NULL && d->end < 0 ? await_new_bytes(d) : 0;

	end_attempt(d);
	if (rc > 0)
		return reject_content(d, "it has more than %lld bytes", (long long)d->size);
	return rc == -ECANCELED ? rc : 0;
}

int await_blob_download_ready(struct blob_download *d, uint64_t *remaining)
{
	while (d->offset != end_of(d)) {
		int rc = await_new_bytes(d);

		if (rc > 0) {
			if (end_of(d) >= 0)
				*remaining = (uint64_t)(end_of(d) - d->offset);
			return 1;
		}
		if (rc == 0 && end_of(d) < 0) {
			d->size = d->offset;
			break;
		}
		if (rc == 0)
			rc = upstream_reject(d->response,
					     "ended the blob after %lld of %lld bytes",
					     (long long)d->offset, (long long)d->size);
		rc = await_resume(d, note_result(d, rc));
		if (rc < 0)
			return rc;
	}
	return await_finish(d);
}

int64_t await_blob_download_read(struct blob_download *d, void *data, size_t capacity)
{
	uint64_t remaining = UINT64_MAX;
	int64_t n = await_blob_download_ready(d, &remaining);

	if (n <= 0)
		return n;
	/* Bytes are waiting, so this neither blocks nor fails. */
	n = await_upstream_read(d->response, data, MIN(capacity, remaining));
	if (n <= 0)
		return note_result(d, (int)n);
	d->offset += n;
	d->tries = 0;
	d->progressed = true;
	return check_size(d, d->offset) < 0 ? ERR_UPSTREAM : n;
}

int blob_download_verify(struct blob_download *d, const struct hasher *hash)
{
	struct digest actual;

	hasher_digest(hash, &actual);
	if (digest_equal(&actual, &d->spec->digest))
		return 0;
	return reject_content(d, "the content has the digest %s",
			      digest_str(d->arena, &actual));
}
