/* The handle, and the calls that consist of one request. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/model/digest.h"
#include "proto/settings/settings.h"
#include "storage/bucket/bucket_private.h"

struct bucket *bucket_new(struct loop *l, enum bucket_program program)
{
	const struct settings *s = settings();
	const char *prefix;
	struct bucket *b;

	if (bucket_mode() == BUCKET_NONE)
		return NULL;
	prefix = strchr(s->bucket_url + strlen("s3://"), '/');
	b = xcalloc(1, sizeof(*b));
	b->outgoing = outgoing_new(l);
	b->program = program;
	b->arena = arena_new();
	b->prefix = prefix != NULL ? arena_printf(b->arena, "%s/", prefix + 1) : "";
	b->address = s3_address_of(b->arena, s->bucket_endpoint);
	b->public_address = *s->bucket_public_endpoint != '\0'
				    ? s3_address_of(b->arena, s->bucket_public_endpoint)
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

static int fail_response(struct s3_request *q, const char *what)
{
	q->error.status = q->response->status;
	return s3_fail(&q->error, ERR_PROTOCOL, "%.200s: the store's response has %s",
		       q->key != NULL ? q->key : "ListObjectsV2", what);
}

static int await_head(struct bucket *b, struct s3_request *q, struct bucket_object *out,
		      struct bucket_error *error)
{
	int rc = await_s3_request(b, q);

	if (rc == 0 && q->response->length < 0)
		rc = fail_response(q, "no Content-Length");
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

const char *s3_list_query(const struct bucket *b, struct arena *a, const char *prefix,
			  const char *token)
{
	/* Without encoding-type, a key with a control character makes the XML invalid. */
	return arena_printf(a, "%s%s%sencoding-type=url&list-type=2&prefix=%s",
			    token != NULL ? "continuation-token=" : "",
			    token != NULL ? outgoing_url_escape(a, token) : "",
			    token != NULL ? "&" : "",
			    outgoing_url_escape(a, s3_full_key(b, a, prefix)));
}

int await_bucket_list(struct bucket *b, struct arena *a, const char *prefix, const char *token,
		      struct bucket_page *out, struct bucket_error *error)
{
	struct s3_request q = {.op = S3_LIST,
			       .query = s3_list_query(b, a, prefix, token),
			       .root = "ListBucketResult"};
	bool absolute = *prefix == '/';
	int rc = await_s3_request(b, &q);

	if (rc == 0 &&
	    !s3_parse_listing(a, q.xml, s3_full_key(b, a, prefix),
			      absolute ? 0 : strlen(b->prefix), absolute ? "/" : "", out))
		rc = fail_response(&q, "an invalid key, size or continuation token");
	if (rc == 0 && token != NULL && out->next != NULL && strcmp(token, out->next) == 0)
		rc = fail_response(&q, "the continuation token of the previous page");
	return s3_request_end(&q, rc, error);
}

/* Copies an upload ID or an ETag, which callers store and send again. */
static int copy_value(struct s3_request *q, const char *value, char *out, size_t size,
		      const char *problem)
{
	if (value == NULL || !s3_printable(value, size))
		return fail_response(q, problem);
	memcpy(out, value, strlen(value) + 1);
	return 0;
}

int await_bucket_multipart_create(struct bucket *b, const char *key,
				  char upload_id[static BUCKET_UPLOAD_ID_MAX],
				  struct bucket_error *error)
{
	struct s3_request q = {.op = S3_CREATE,
			       .key = key,
			       .query = "uploads=",
			       .root = "InitiateMultipartUploadResult"};
	int rc = await_s3_request(b, &q);

	if (rc == 0)
		rc = copy_value(&q, xml_text(q.xml, "UploadId"), upload_id,
				BUCKET_UPLOAD_ID_MAX, "no valid UploadId");
	return s3_request_end(&q, rc, error);
}

/* Sends a request for a multipart upload, or for one of its parts if `part` is not 0. */
static int await_upload_request(struct bucket *b, struct s3_request *q, const char *upload_id,
				unsigned part)
{
	struct arena *a = arena_new();
	int rc;

	q->query = arena_printf(a, "%suploadId=%s",
				part > 0 ? arena_printf(a, "partNumber=%u&", part) : "",
				outgoing_url_escape(a, upload_id));
	rc = await_s3_request(b, q);
	arena_free(a);
	return rc;
}

int await_bucket_multipart_put(struct bucket *b, const char *key, const char *upload_id,
			       unsigned number, const struct bucket_body *body,
			       char etag[static BUCKET_ETAG_MAX], struct bucket_error *error)
{
	struct s3_request q = {.op = S3_PART, .key = key, .body = body};
	int rc =
		number >= 1 && number <= BUCKET_PARTS_MAX
			? await_upload_request(b, &q, upload_id, number)
			: s3_fail(&q.error, ERR_LIMIT, "%.200s: an object has at most %d parts",
				  key, BUCKET_PARTS_MAX);

	if (rc == 0)
		rc = copy_value(&q, outgoing_header(q.response, "ETag"), etag, BUCKET_ETAG_MAX,
				"no valid ETag");
	return s3_request_end(&q, rc, error);
}

/* The caller frees the text. */
static char *part_list(const char *const *etags, size_t count, size_t *len)
{
	char *text = NULL;
	FILE *out = open_memstream(&text, len);

	if (out == NULL)
		fatal("out of memory");
	fputs("<CompleteMultipartUpload xmlns=\"http://s3.amazonaws.com/doc/2006-03-01/\">",
	      out);
	for (size_t i = 0; i < count; i++) {
		fprintf(out, "<Part><PartNumber>%zu</PartNumber><ETag>", i + 1);
		for (const char *c = etags[i]; *c != '\0'; c++)
			fprintf(out, strchr("<>&", *c) != NULL ? "&#%d;" : "%c", *c);
		fputs("</ETag></Part>", out);
	}
	fputs("</CompleteMultipartUpload>", out);
	if (fclose(out) != 0)
		fatal("out of memory");
	return text;
}

int await_bucket_multipart_complete(struct bucket *b, const char *key, const char *upload_id,
				    const char *const *etags, size_t count, char *etag,
				    struct bucket_error *error)
{
	unsigned char sha256[SHA256_BYTES];
	struct bucket_body body = {.sha256 = sha256};
	struct s3_request q = {.op = S3_COMPLETE,
			       .key = key,
			       .body = &body,
			       .root = "CompleteMultipartUploadResult"};
	char *text = part_list(etags, count, &body.bytes.len);
	int rc;

	body.bytes.data = text;
	sha256_of(text, body.bytes.len, sha256);
	rc = await_upload_request(b, &q, upload_id, 0);
	free(text);
	if (rc == 0 && etag != NULL)
		s3_parse_etag(xml_text(q.xml, "ETag"), etag);
	return s3_request_end(&q, rc, error);
}

int await_bucket_multipart_abort(struct bucket *b, const char *key, const char *upload_id,
				 struct bucket_error *error)
{
	struct s3_request q = {.op = S3_ABORT, .key = key};
	int rc = await_upload_request(b, &q, upload_id, 0);

	return s3_request_end(&q, rc == ERR_CONFLICT ? 0 : rc, error);
}

int await_bucket_presign(struct bucket *b, struct arena *a, const char *key, const char **url,
			 struct bucket_error *error)
{
	struct bucket_error ignored;

	error = error != NULL ? error : &ignored;
	*error = (struct bucket_error){0};
	return await_s3_presign(b, a, &b->public_address, key, url, error);
}
