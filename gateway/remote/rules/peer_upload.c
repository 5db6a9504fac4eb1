/*
 * Uploads a blob to the other registry.
 *
 * It first tries a mount, and then Docker's method, which has the widest support: POST, one
 * PATCH, PUT. Chunks are only a fallback, because several hosted registries mishandle them.
 *
 *   413, or ghcr.io's 416 for a large chunk   continue with smaller chunks
 *   an interruption, 5xx or an expired token  ask for the offset, and continue from there;
 * after two without progress, use smaller chunks another refusal of a PATCH start again with
 * containerd's method: POST, and a PUT with the whole blob
 *
 * The upload's URL is kept in the database, so a later run resumes it too.
 */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "gateway/registry/range.h"
#include "gateway/remote/rules/rule_private.h"
#include "gateway/transfer/blob_read.h"

constexpr uint64_t CHUNK_MIN = UINT64_C(256) << 10;
constexpr uint64_t CHUNK_MAX = UINT64_C(64) << 20;
constexpr int PROGRESS_MIN = 65536;
constexpr int TRIES = 5;	    /* without progress */
constexpr int RETRY_DELAY_MS = 125; /* before the second try; then it doubles */

struct peer_upload {
	struct rule *rule;
	const struct blob_info *blob;
	const char *digest;
	struct blob_source source;
	struct blob_reader *reader;
	struct store_bytes piece;

	/* The last request, in an arena of its own because a blob may have many chunks. */
	struct arena *arena;
	struct upstream_response *response;
	bool sent_body;

	char *url;	    /* of the next request; NULL: the upload has not started */
	uint64_t offset;    /* the bytes that the registry has */
	uint64_t chunk;	    /* the largest body to send */
	uint64_t chunk_min; /* the smallest that the registry accepts */
	bool ranged;	    /* the upload has bytes from several requests */
	bool single_put;
	bool offset_unknown;

	bool retry;	   /* a request has failed */
	int failures;	   /* since `furthest` last grew */
	uint64_t furthest; /* the highest offset so far */
};

static void release_piece(struct peer_upload *u)
{
	if (u->piece.buf != NULL)
		buf_unref(u->piece.buf);
	u->piece.buf = NULL;
}

static int await_piece(void *arg, struct slice *out)
{
	struct peer_upload *u = arg;
	int rc;

	release_piece(u);
	rc = await_blob_read(u->reader, &u->piece);
	if (rc < 0 || u->piece.len == 0)
		return rc;
	*out = (struct slice){(const char *)u->piece.buf->data + u->piece.offset, u->piece.len};
	return 1;
}

/* Sends `length` bytes from u->offset. Every status other than 2xx is ERR_UPSTREAM. */
static int await_request(struct peer_upload *u, struct upstream_request request,
			 uint64_t length)
{
	int rc;

	arena_free(u->arena);
	u->arena = arena_new();
	u->sent_body = length > 0;
	request.name = u->rule->peer_name;
	request.retry |= u->retry;
	request.ignore_pause = u->retry;
	if (request.method == METHOD_PATCH || request.method == METHOD_PUT)
		request.content_type = "application/octet-stream";
	if (length > 0) {
		u->reader = blob_read_start(&u->source, u->offset, length);
		request.await_body = await_piece;
		request.body_arg = u;
		request.body_size = (int64_t)length;
	}
	if (length > 0 && length < u->blob->size) {
		request.content_range = arena_printf(u->arena, "%" PRIu64 "-%" PRIu64,
						     u->offset, u->offset + length - 1);
		u->ranged = true;
	}
	peer_prepare(u->rule, &request);
	rc = await_upstream(u->rule->run->worker, u->arena, &request, &u->response);
	upstream_close(u->response);
	if (length > 0) {
		release_piece(u);
		blob_reader_end(u->reader);
	}
	return rc == 0 && u->response->status / 100 != 2 ? upstream_reject(u->response, NULL)
							 : rc;
}

static void set_url(struct peer_upload *u, const char *url)
{
	free(u->url);
	u->url = url != NULL ? xstrdup(url) : NULL;
}

/* Only a substantial gain counts as progress, so that the number of tries is bounded. */
static void set_offset(struct peer_upload *u, uint64_t offset)
{
	u->offset = offset;
	if (offset >= u->furthest + PROGRESS_MIN) {
		u->furthest = offset;
		u->failures = 0;
	}
}

static int await_follow_location(struct peer_upload *u)
{
	const char *url = upstream_location(u->response);

	if (url == NULL)
		return upstream_reject(u->response, "sent no valid Location for an upload");
	set_url(u, url);
	return u->blob->size <= CHUNK_MIN
		       ? 0
		       : await_rule_blob_progress(u->rule->db, &u->rule->run->job, u->digest,
						  url);
}

/* Takes the upload that a POST has started. */
static int await_begin(struct peer_upload *u)
{
	const char *text = upstream_header(u->response, "OCI-Chunk-Min-Length");
	uint64_t min = text != NULL ? strtoull(text, NULL, 10) : 0;

	u->chunk_min = MIN(MAX(min, CHUNK_MIN), CHUNK_MAX);
	u->chunk = MAX(u->chunk, u->chunk_min);
	u->offset = 0;
	u->ranged = false;
	return await_follow_location(u);
}

/*
 * Returns 1 if the blob was mounted. Otherwise the registry has started an upload or refused
 * the request, which some do instead if the login cannot read the other repository.
 */
static int await_mount(struct peer_upload *u, struct arena *a, const char *holder)
{
	const char *from = upstream_repository(a, &u->rule->run->remote, holder);
	struct upstream_request request = {
		.method = METHOD_POST,
		.path = arena_printf(a, "blobs/uploads/?mount=%s&from=%s", u->digest, from),
		.mount_from = holder,
		.retry = true};
	int rc = await_request(u, request, 0);

	if (rc == 0)
		rc = u->response->status == 201 ? 1 : await_begin(u);
	return rc == ERR_UPSTREAM && u->response->state != REMOTE_LIMITED ? 0 : rc;
}

/* Runs the upload from its current state to the end, or to the first failure. */
static int await_send_rest(struct peer_upload *u, struct arena *a)
{
	uint64_t size = u->blob->size;
	struct upstream_request request = {.method = METHOD_POST, .path = "blobs/uploads/"};
	int rc = 0;

	if (u->url == NULL && (rc = await_request(u, request, 0)) == 0)
		rc = await_begin(u);
	while (rc == 0 && u->offset < size && !u->single_put) {
		uint64_t length = MIN(u->chunk, size - u->offset);

		request = (struct upstream_request){.method = METHOD_PATCH, .url = u->url};
		rc = await_request(u, request, length);
		if (rc == 0) {
			set_offset(u, u->offset + length);
			rc = await_follow_location(u);
		}
	}
	if (rc < 0)
		return rc;
	request = (struct upstream_request){.method = METHOD_PUT,
					    .url = arena_printf(a, "%s%cdigest=%s", u->url,
								strchr(u->url, '?') ? '&' : '?',
								u->digest)};
	return await_request(u, request, size - u->offset);
}

/* The registry may refuse the DELETE, and then expires the upload itself. */
static int await_abandon(struct peer_upload *u)
{
	struct upstream_request request = {
		.method = METHOD_DELETE, .url = u->url, .retry = true};
	int rc = await_request(u, request, 0);

	set_url(u, NULL);
	u->offset = 0;
	return rc == ERR_UPSTREAM ? 0 : rc;
}

static bool is_interruption(const struct upstream_response *response)
{
	int status = response->status;

	return response->state == REMOTE_UNREACHABLE &&
	       (status == 0 || status == 408 || (status >= 500 && status != 501));
}

/*
 * Asks how much has arrived, and abandons an upload that cannot be resumed. Distribution 2
 * forgets an upload that was interrupted within a request. "0-0" may mean no byte or one.
 */
static int await_find_offset(struct peer_upload *u)
{
	int rc = await_request(u, (struct upstream_request){.url = u->url}, 0);
	const char *text = rc == 0 ? upstream_header(u->response, "Range") : NULL;
	struct byte_range range;

	if (rc < 0 && (rc != ERR_UPSTREAM || u->response->state == REMOTE_LIMITED ||
		       is_interruption(u->response)))
		return rc;
	u->offset_unknown = false;
	if (text == NULL || content_range_parse(text, strlen(text), &range) < 0 ||
	    range.first != 0 || range.last == 0 || (uint64_t)range.last >= u->blob->size)
		return await_abandon(u);
	set_offset(u, (uint64_t)range.last + 1);
	u->ranged = true;
	return upstream_header(u->response, "Location") != NULL ? await_follow_location(u) : 0;
}

/* Goes to the next lower power of two. Returns false if the chunks cannot be smaller. */
static bool shrink_chunks(struct peer_upload *u)
{
	uint64_t failed = MIN(u->chunk, u->blob->size - u->offset), chunk = CHUNK_MAX;

	if (u->single_put || failed <= u->chunk_min)
		return false;
	while (chunk >= failed)
		chunk /= 2;
	u->chunk = MAX(chunk, u->chunk_min);
	return true;
}

static bool is_too_large(const struct peer_upload *u)
{
	return u->sent_body &&
	       (u->response->status == 413 || (u->response->status == 416 && u->ranged));
}

/* Whether the registry may have refused only the way in which the blob was sent. */
static bool refuses_patch(const struct peer_upload *u)
{
	int status = u->response->status;

	return !u->single_put && (u->sent_body || u->ranged) &&
	       (status == 400 || status == 404 || status == 405 || status == 416 ||
		status == 501);
}

/* Prepares to retry a failed request. Returns ERR_UPSTREAM if it cannot be retried. */
static int await_recover(struct peer_upload *u)
{
	int status = u->response->status;

	u->retry = true;
	if (is_too_large(u) && shrink_chunks(u)) {
		u->rule->body_max = u->chunk;
		u->offset_unknown = true;
		return 0;
	}
	if (refuses_patch(u)) {
		u->single_put = true;
		return await_abandon(u);
	}
	if (++u->failures >= TRIES)
		return ERR_UPSTREAM;
	if (status == 307 || status == 308) /* the client cannot repeat a streamed body */
		return await_follow_location(u);
	if (!is_interruption(u->response) && status != 401)
		return ERR_UPSTREAM;
	if (u->sent_body && u->failures > 1)
		(void)shrink_chunks(u);
	u->offset_unknown = true;
	return await_sleep(RETRY_DELAY_MS << (u->failures - 1));
}

/* It ends because each try advances, shrinks the chunks, changes the method or is counted. */
static int await_send(struct peer_upload *u, struct arena *a)
{
	int rc;

	do {
		rc = u->offset_unknown ? await_find_offset(u) : 0;
		if (rc == 0)
			rc = await_send_rest(u, a);
	} while (rc == ERR_UPSTREAM && u->url != NULL && (rc = await_recover(u)) == 0);
	return rc;
}

int await_peer_upload(struct rule *r, struct arena *a, const struct blob_info *blob,
		      const struct rule_blob *known)
{
	struct peer_upload u = {.rule = r,
				.blob = blob,
				.digest = digest_str(a, &blob->digest),
				.source = blob_source_of(r->run->worker, a, blob),
				.arena = arena_new(),
				.chunk = r->body_max != 0 ? r->body_max : UINT64_MAX,
				.chunk_min = CHUNK_MIN,
				.offset_unknown = known->upload_url != NULL};
	int rc = 0;

	if (known->upload_url != NULL)
		set_url(&u, known->upload_url);
	else if (known->holder != NULL)
		rc = await_mount(&u, a, known->holder);
	if (rc == 0 && (rc = await_send(&u, a)) == 0)
		r->run->result.copied_size += (int64_t)blob->size;
	if (rc == ERR_UPSTREAM && u.response->status == 413)
		u.response->message = arena_printf(
			a, "%s. Raise the size limit of the target or of its proxy",
			u.response->message);
	if (rc == ERR_UPSTREAM)
		rc = rule_fail_response(r, rc, u.response);
	set_url(&u, NULL);
	arena_free(u.arena);
	return MIN(rc, 0);
}
