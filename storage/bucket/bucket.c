/* The handle, and the calls that consist of one request. */
#include <stdlib.h>
#include <string.h>

#include "proto/settings/settings.h"
#include "storage/bucket/bucket_private.h"

struct bucket *bucket_new(struct loop *l, enum bucket_program program)
{
	const struct settings *s = settings();
	const char *prefix;
	struct bucket *b;

	if (bucket_mode() == BUCKET_NONE)
		return NULL;
	prefix = bucket_url_prefix();
	b = xcalloc(1, sizeof(*b));
	b->dialect = bucket_dialect();
	b->outgoing = outgoing_new(l);
	b->program = program;
	b->arena = arena_new();
	b->prefix = *prefix != '\0' ? arena_printf(b->arena, "%s/", prefix + 1) : "";
	b->address = b->dialect->address_of(b->arena, s->bucket_endpoint);
	b->public_address =
		*s->bucket_public_endpoint != '\0'
			? b->dialect->address_of(b->arena, s->bucket_public_endpoint)
			: b->address;
	TAILQ_INIT(&b->idle_readers);
	return b;
}

void bucket_free(struct bucket *b)
{
	if (b == NULL)
		return;
	outgoing_free(b->outgoing);
	if (b->credentials.arena != NULL)
		arena_free(b->credentials.arena);
	arena_free(b->arena);
	free(b);
}

struct bucket_health bucket_health(const struct bucket *b)
{
	return (struct bucket_health){*b->health.reason == '\0', b->health.reason};
}

bool bucket_etag_changed(const char *recorded, const char *found)
{
	return *recorded != '\0' && *found != '\0' && strcmp(recorded, found) != 0;
}

int await_bucket_put(struct bucket *b, const char *key, const struct bucket_body *body,
		     char *etag, struct bucket_error *error)
{
	struct s3_request q = {.op = S3_PUT, .key = key, .body = body};
	int rc = await_s3_request(b, &q);

	if (rc == 0 && etag != NULL)
		s3_parse_etag(outgoing_header(q.response, "ETag"), etag);
	return s3_request_end(&q, rc, error);
}

int s3_fail_response(struct s3_request *q, const char *what)
{
	q->error.status = q->response->status;
	return s3_fail(&q->error, ERR_PROTOCOL, "%.200s: the store's response has %s",
		       q->key != NULL ? q->key : bucket_dialect()->op_names[q->op], what);
}

/*
 * Stores respond to HEAD for an archived object as usual, with the same ETag, but refuse GET.
 * An S3 object in an archive class is readable if it was restored, or if the store only uses
 * the class's name, so a request for its first byte decides.
 */
static int await_check_online(struct bucket *b, struct s3_request *q)
{
	const struct outgoing_response *r = q->response;
	struct bucket_reader *reader;
	int rc;

	if (s3_is_archive_class(outgoing_header(r, "x-ms-access-tier"))) {
		q->error = (struct bucket_error){.status = 409, .code = "BlobArchived"};
		return s3_fail_archived(&q->error, q->key);
	}
	if (r->length == 0 ||
	    (!s3_is_archive_class(outgoing_header(r, "x-amz-storage-class")) &&
	     outgoing_header(r, "x-amz-archive-status") == NULL))
		return 0;
	reader = bucket_reader_start(b, q->key, (uint64_t)r->length, 0, 1);
	bucket_reader_set_timeout(reader, q->timeout_ms);
	rc = await_bucket_ready(reader);
	q->error = *bucket_reader_error(reader);
	bucket_reader_end(reader);
	return rc < 0 ? rc : 0;
}

static int await_head(struct bucket *b, struct s3_request *q, struct bucket_object *out,
		      struct bucket_error *error)
{
	int rc = await_s3_request(b, q);

	if (rc == 0 && q->response->length < 0)
		rc = s3_fail_response(q, "no Content-Length");
	if (rc == 0)
		rc = await_check_online(b, q);
	if (rc == 0) {
		*out = (struct bucket_object){.key = q->key,
					      .size = (uint64_t)q->response->length,
					      .modified = s3_parse_time(outgoing_header(
						      q->response, "Last-Modified"))};
		s3_parse_etag(outgoing_header(q->response, "ETag"), out->etag);
	}
	return s3_request_end(q, rc, error);
}

int await_bucket_head(struct bucket *b, const char *key, struct bucket_object *out,
		      struct bucket_error *error)
{
	return await_head(b, &(struct s3_request){.op = S3_HEAD, .key = key}, out, error);
}

int await_bucket_head_once(struct bucket *b, const char *key, int64_t timeout_ms,
			   struct bucket_object *out, struct bucket_error *error)
{
	struct s3_request q = {
		.op = S3_HEAD, .key = key, .once = true, .timeout_ms = timeout_ms};

	return await_head(b, &q, out, error);
}

int await_bucket_get(struct bucket *b, struct arena *a, const char *key, size_t max,
		     struct slice *out, struct bucket_error *error)
{
	struct s3_request q = {.op = S3_GET, .key = key, .max = max};
	int rc = await_s3_request(b, &q);

	if (rc == 0)
		*out = (struct slice){arena_memdup(a, q.text.data, q.text.len), q.text.len};
	return s3_request_end(&q, rc, error);
}

int await_bucket_delete(struct bucket *b, const char *key, struct bucket_error *error)
{
	struct s3_request q = {.op = S3_DELETE, .key = key};
	int rc = await_s3_request(b, &q);

	return s3_request_end(&q, rc == ERR_NOT_FOUND ? 0 : rc, error);
}

int await_bucket_list(struct bucket *b, struct arena *a, const char *prefix, const char *token,
		      struct bucket_page *out, struct bucket_error *error)
{
	struct s3_request q = {
		.op = S3_LIST,
		.query = b->dialect->list_query(a, s3_full_key(b, a, prefix), token),
		.root = b->dialect->list_root};
	bool absolute = *prefix == '/';
	int rc = await_s3_request(b, &q);

	if (rc == 0 && !b->dialect->parse_listing(a, q.xml, s3_full_key(b, a, prefix),
						  absolute ? 0 : strlen(b->prefix),
						  absolute ? "/" : "", out))
		rc = s3_fail_response(&q, "an invalid key, size or continuation token");
	if (rc == 0 && token != NULL && out->next != NULL && strcmp(token, out->next) == 0)
		rc = s3_fail_response(&q, "the continuation token of the previous page");
	return s3_request_end(&q, rc, error);
}

int await_bucket_multipart_create(struct bucket *b, const char *key,
				  char upload_id[static BUCKET_UPLOAD_ID_MAX],
				  struct bucket_error *error)
{
	struct s3_request q = {.op = S3_CREATE, .key = key};

	return s3_request_end(&q, b->dialect->await_create(b, &q, upload_id), error);
}

int await_bucket_multipart_put(struct bucket *b, const char *key, const char *upload_id,
			       unsigned number, const struct bucket_body *body,
			       char etag[static BUCKET_ETAG_MAX], struct bucket_error *error)
{
	struct s3_request q = {.op = S3_PART, .key = key, .body = body};
	int rc =
		number >= 1 && number <= BUCKET_PARTS_MAX
			? b->dialect->await_part(b, &q, upload_id, number, etag)
			: s3_fail(&q.error, ERR_LIMIT, "%.200s: an object has at most %d parts",
				  key, BUCKET_PARTS_MAX);

	return s3_request_end(&q, rc, error);
}

int await_bucket_multipart_complete(struct bucket *b, const char *key, const char *upload_id,
				    const char *const *etags, size_t count, char *etag,
				    struct bucket_error *error)
{
	struct s3_request q = {.op = S3_COMPLETE, .key = key};
	int rc = b->dialect->await_complete(b, &q, upload_id, etags, count, etag);

	return s3_request_end(&q, rc, error);
}

int await_bucket_multipart_abort(struct bucket *b, const char *key, const char *upload_id,
				 struct bucket_error *error)
{
	struct s3_request q = {.op = S3_ABORT, .key = key};
	int rc = b->dialect->await_abort(b, &q, upload_id);

	return s3_request_end(&q, rc == ERR_CONFLICT ? 0 : rc, error);
}

int await_bucket_presign(struct bucket *b, struct arena *a, const char *key, const char **url,
			 struct bucket_error *error)
{
	struct bucket_error ignored;

	error = error != NULL ? error : &ignored;
	*error = (struct bucket_error){};
	return await_s3_presign(b, a, &b->public_address, key, url, error);
}

int await_bucket_try_presigned(struct bucket *b, const char *key, struct bucket_error *error)
{
	struct s3_request q = {.op = S3_GET, .key = key, .range = "bytes=0-0", .once = true};
	struct arena *a = arena_new();
	struct bucket_error ignored;
	struct bucket_object found;
	int rc = await_s3_presign(b, a, &b->address, key, &q.url, &q.error);
	unsigned version = b->credentials.version;

	rc = s3_request_end(&q, rc < 0 ? rc : await_s3_request(b, &q), error);
	arena_free(a);
	if (rc == 0 || rc == ERR_NOT_FOUND)
		return 1;
	if ((rc != ERR_DENIED && rc != ERR_PROTOCOL) || error->status / 100 != 4)
		return rc;
	/* The HEAD also corrects for clock skew, which may have caused the rejection. */
	rc = await_s3_credentials(b, version, &ignored);
	return rc < 0 ? rc : await_bucket_head(b, key, &found, NULL);
}
