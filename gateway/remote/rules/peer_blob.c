/* Pushes a blob as Docker does, which every registry supports: HEAD, POST, one PATCH, PUT. */
#include "gateway/remote/rules/rule_private.h"
#include "gateway/transfer/blob_read.h"

struct blob_body {
	struct blob_reader *reader;
	struct store_bytes piece;
};

static void release_piece(struct blob_body *body)
{
	if (body->piece.buf != NULL)
		buf_unref(body->piece.buf);
	body->piece.buf = NULL;
}

static int await_piece(void *arg, struct slice *out)
{
	struct blob_body *body = arg;
	int rc;

	release_piece(body);
	rc = await_blob_read(body->reader, &body->piece);
	if (rc < 0 || body->piece.len == 0)
		return rc;
	*out = (struct slice){(const char *)body->piece.buf->data + body->piece.offset,
			      body->piece.len};
	return 1;
}

/* Sends one request of an upload. *location receives the next one's URL, with `query`. */
static int await_step(struct rule *r, struct arena *a, struct upstream_request *request,
		      const char *query, const char **location)
{
	struct upstream_response *response;
	int rc;

	request->name = r->peer_name;
	rc = await_peer(r, a, request, &response);
	if (rc < 0)
		return rc;
	if (response->status / 100 != 2)
		return rule_fail_response(r, rc, response);
	if (location != NULL && (*location = upstream_location(response, query)) == NULL)
		return rule_fail_response(
			r, upstream_reject(response, "sent no valid Location for an upload"),
			response);
	upstream_close(response);
	return 0;
}

static int await_upload(struct rule *r, struct arena *a, const struct blob_info *blob)
{
	const char *query = arena_printf(a, "digest=%s", digest_str(a, &blob->digest));
	struct blob_source source = blob_source_of(r->run->worker, a, blob);
	struct blob_body body = {0};
	const char *url = NULL;
	int rc = await_step(
		r, a,
		&(struct upstream_request){.method = METHOD_POST, .path = "blobs/uploads/"},
		blob->size == 0 ? query : NULL, &url);

	if (rc == 0 && blob->size > 0) {
		body.reader = blob_read_start(&source, 0, blob->size);
		rc = await_step(
			r, a,
			&(struct upstream_request){.method = METHOD_PATCH,
						   .url = url,
						   .content_type = "application/octet-stream",
						   .await_body = await_piece,
						   .body_arg = &body,
						   .body_size = (int64_t)blob->size},
			query, &url);
		release_piece(&body);
		blob_reader_end(body.reader);
	}
	if (rc == 0)
		rc = await_step(
			r, a,
			&(struct upstream_request){.method = METHOD_PUT,
						   .url = url,
						   .content_type = "application/octet-stream"},
			NULL, NULL);
	if (rc == 0)
		r->run->result.copied_size += (int64_t)blob->size;
	return rc;
}

int await_peer_push_blob(struct rule *r, struct arena *a, const struct manifest_ref *blob)
{
	const char *digest = digest_str(a, &blob->digest);
	struct upstream_request head = {.method = METHOD_HEAD,
					.name = r->peer_name,
					.path = arena_printf(a, "blobs/%s", digest)};
	struct upstream_response *response;
	struct blob_info info;
	int rc = await_peer(r, a, &head, &response);

	upstream_close(response);
	if (rc < 0 || response->status == 200)
		return rc;
	if (response->status != 404)
		return rule_fail_response(r, rc, response);
	rc = await_blob_find(r->db, a, r->package_id, &blob->digest, true, &info);
	if (rc == 0)
		rc = info.lost ? ERR_CORRUPT : await_upload(r, a, &info);
	return rc < 0 ? rule_fail(r, rc, "cannot read the blob %s from storage: %s", digest,
				  err_text(rc))
		      : 0;
}
