/*
 * Sends one request to the store: signs it, retries it, corrects for clock skew, and records
 * metrics and health. Each attempt has its own arena, so retries do not accumulate memory.
 */
#include <openssl/evp.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "proto/async/task.h"
#include "proto/base/log.h"
#include "proto/base/metrics.h"
#include "proto/settings/settings.h"
#include "storage/bucket/bucket_private.h"
#include "storage/bucket/config.h"

constexpr int BACKOFF_MIN_MS = 100;
constexpr int BACKOFF_MAX_MS = 5000;
constexpr int FAIL_FAST_MS = 400; /* the backoff after which a `fail_fast` request gives up */
constexpr size_t ERROR_BYTES_MAX = 64 * 1024;
constexpr size_t INLINE_BYTES_MAX = 64 * 1024; /* libcurl sends these with the headers */
constexpr size_t PIECE_BYTES = 4 * 1024 * 1024;
constexpr int STATUS_CLASSES = 5; /* none, 2xx, 3xx, 4xx, 5xx */

static const struct {
	const char *method;
	const char *content_type;
	bool writes;
} OPS[] = {
	[S3_GET] = {"GET", NULL, false},
	[S3_HEAD] = {"HEAD", NULL, false},
	[S3_LIST] = {"GET", NULL, false},
	[S3_PUT] = {"PUT", "application/octet-stream", true},
	[S3_DELETE] = {"DELETE", NULL, true},
	[S3_CREATE] = {"POST", "application/octet-stream", true},
	[S3_PART] = {"PUT", NULL, true},
	[S3_COMPLETE] = {"POST", "application/xml", true},
	[S3_ABORT] = {"DELETE", NULL, true},
};

static_assert(M_KEEPER_BUCKET_ABORT_5XX - M_KEEPER_BUCKET_GET_NONE ==
		      (S3_ABORT + 1) * STATUS_CLASSES - 1,
	      "the metrics must have one row for each operation and status class");

static void count_request(const struct bucket *b, enum s3_op op, int status)
{
	int first = b->program == BUCKET_IN_GATEWAY ? M_GATEWAY_BUCKET_GET_NONE
						    : M_KEEPER_BUCKET_GET_NONE;
	int class = status < 200 ? 0 : status >= 500 ? STATUS_CLASSES - 1 : status / 100 - 1;

	metric_inc((enum metric)(first + (int)op * STATUS_CLASSES + class));
}

const char *s3_full_key(const struct bucket *b, struct arena *a, const char *key)
{
	return *key == '/' ? key + 1 : arena_printf(a, "%s%s", b->prefix, key);
}

/* Sets everything but the method and the query. A `key` of NULL addresses the bucket. */
static int prepare_signing(const struct bucket *b, struct arena *a,
			   const struct s3_address *address, const char *key,
			   struct s3_signing *out, struct bucket_error *error)
{
	*out = (struct s3_signing){.keys = &b->credentials.keys,
				   .region = settings()->bucket_region,
				   .time = time(NULL) + b->clock_offset,
				   .host = address->host,
				   .path = *address->path != '\0' ? address->path : "/"};
	if (key != NULL) {
		const char *full = s3_full_key(b, a, key);
		const char *segments = arena_printf(a, "/%s/", full);

		/* libcurl and proxies would resolve dot segments, and address another object.
		 */
		if (*key == '\0' || *full == '\0' || strlen(full) > BUCKET_KEY_MAX ||
		    strstr(segments, "/./") != NULL || strstr(segments, "/../") != NULL)
			return s3_fail(
				error, ERR_SYNTAX,
				"invalid key \"%.200s\": expected 1 to %d bytes, with no "
				"\".\" or \"..\" path segment",
				key, BUCKET_KEY_MAX);
		out->name = full;
		out->path = arena_printf(a, "%s/%s", address->path, uri_escape(a, full, "/"));
	}
	return 0;
}

uint64_t s3_body_length(const struct bucket_body *body)
{
	return body->await_next != NULL ? body->length : body->bytes.len;
}

static const char *name_of(const struct s3_request *q)
{
	return bucket_dialect()->op_names[q->op] ?: OPS[q->op].method;
}

static const char *label_of(const struct s3_request *q)
{
	return q->key != NULL ? arena_printf(q->arena, "%s %s", name_of(q), q->key)
			      : name_of(q);
}

static int fail_source(struct s3_request *q, int rc)
{
	return s3_fail(&q->error, rc, "%.200s: cannot read the data: %s", label_of(q),
		       err_text(rc));
}

/* Bytes that an earlier attempt has already sent are not progress. */
static int await_next_piece(void *request, struct slice *piece)
{
	struct s3_request *q = request;
	const struct bucket_body *body = q->body;
	uint64_t rest = s3_body_length(body) - q->sent;

	if (body->await_next != NULL)
		q->source_result = body->await_next(body->arg, q->sent, piece);
	else
		*piece = (struct slice){body->bytes.data + q->sent,
					rest < PIECE_BYTES ? (size_t)rest : PIECE_BYTES};
	if (q->source_result == 0 && (piece->len == 0 || piece->len > rest))
		q->source_result = ERR_PROTOCOL;
	if (q->source_result < 0)
		return q->source_result;
	q->sent += piece->len;
	if (q->sent > q->most_sent) {
		q->most_sent = q->sent;
		q->progress_ms = clock_now_ms();
	}
	return 0;
}

/* A header precedes the body, so this reads the body one more time. */
static int await_body_md5(struct s3_request *q)
{
	EVP_MD_CTX *context = EVP_MD_CTX_new();
	bool ok = context != NULL && EVP_DigestInit_ex(context, EVP_md5(), NULL);
	unsigned char md5[16];
	struct slice piece;
	int rc = 0;

	for (q->sent = q->most_sent = 0; ok && rc == 0 && q->sent < s3_body_length(q->body);)
		if ((rc = await_next_piece(q, &piece)) == 0) {
			ok = EVP_DigestUpdate(context, piece.data, piece.len);
			rc = await_turn();
		}
	q->most_sent = 0;
	ok = ok && EVP_DigestFinal_ex(context, md5, NULL);
	EVP_MD_CTX_free(context);
	if (rc < 0)
		return fail_source(q, rc);
	if (!ok)
		return s3_fail(&q->error, ERR_DENIED,
			       "%.200s: the store requires Content-MD5, but OpenSSL's "
			       "configuration disables MD5",
			       label_of(q));
	EVP_EncodeBlock((unsigned char *)q->md5, md5, sizeof(md5));
	return 0;
}

static int sign_request(struct bucket *b, struct s3_request *q, struct outgoing_request *http)
{
	struct s3_signing s;
	int rc = prepare_signing(b, q->arena, &b->address, q->key, &s, &q->error);

	if (rc < 0)
		return rc;
	s.method = http->method;
	s.md5 = *q->md5 != '\0' ? q->md5 : NULL;
	s.query = q->query != NULL ? q->query : "";
	s.content_type = OPS[q->op].content_type;
	b->dialect->sign(q, &s, http);
	http->method = s.method;
	http->url = arena_printf(q->arena, "%s%s%s%s%s", b->address.scheme, s.host, s.path,
				 *s.query != '\0' ? "?" : "", s.query);
	return 0;
}

static int fail_transfer(struct s3_request *q, int rc)
{
	if (q->source_result < 0)
		return fail_source(q, q->source_result);
	if (rc == ERR_LIMIT)
		rc = q->op == S3_GET ? ERR_LIMIT : ERR_PROTOCOL;
	else if (q->response->failure == OUTGOING_INVALID)
		rc = ERR_PROTOCOL;
	return s3_fail(&q->error, rc, "%.200s: %s", label_of(q), q->response->reason);
}

/* Reads the response body, unless it is a range that the caller streams. */
static int await_response(struct bucket *b, struct s3_request *q)
{
	struct outgoing_response *r = q->response;
	bool ok = r->status / 100 == 2;
	size_t max = !ok ? ERROR_BYTES_MAX : q->op == S3_GET ? q->max : XML_BYTES_MAX;
	bool is_error;
	int rc;

	if (ok && q->range != NULL)
		return 0;
	rc = await_outgoing_body(r, max, &q->text);
	/* The meaning of a 400 or 404 depends on the error code in its body. */
	if (rc == -ECANCELED || (rc < 0 && ok) ||
	    (rc == ERR_UNAVAILABLE && (r->status == 400 || r->status == 404)))
		return fail_transfer(q, rc);
	if (ok && q->op == S3_GET)
		return 0;
	q->xml = xml_parse(q->arena, q->text);
	is_error = q->xml != NULL && strcmp(q->xml->name, "Error") == 0;
	if (!ok || is_error) {
		s3_describe(&q->error, label_of(q), r, is_error ? q->xml : NULL,
			    b->credentials.keys.token);
		if (q->op == S3_GET && bucket_error_archived(&q->error))
			return s3_fail_archived(&q->error, q->key);
		if (r->status == 403 && q->url == NULL && azure_sas_expired(b))
			s3_fail(&q->error, 0,
				"%s; write a new one to bucket.credentials_file (%s)",
				bucket_sas_warning(b), q->error.reason);
		return b->dialect->classify(q->op, &q->error);
	}
	if (q->root == NULL || (q->xml != NULL && strcmp(q->xml->name, q->root) == 0))
		return 0;
	/* A store that fails while it completes an upload may end the response early. */
	q->error.status = r->status;
	return s3_fail(&q->error, q->op == S3_COMPLETE ? ERR_UNAVAILABLE : ERR_PROTOCOL,
		       "%.200s: the response is not a valid %s document", label_of(q), q->root);
}

static int await_attempt(struct bucket *b, struct s3_request *q)
{
	const struct settings *s = settings();
	struct outgoing_request http = {
		.method = OPS[q->op].method,
		.url = q->url,
		.networks = OUTGOING_ANY_NETWORK,
		.proxy = OUTGOING_PROXY_TRUSTED,
		.ca_file = *s->bucket_ca != '\0' ? s->bucket_ca : NULL,
		.connect_ms = q->timeout_ms < CONNECT_TIMEOUT_MS ? q->timeout_ms : 0,
		.idle_ms = q->timeout_ms,
	};
	const char *range[2] = {};
	int rc = q->url == NULL ? sign_request(b, q, &http) : 0;

	if (rc < 0)
		return rc;
	if (q->url != NULL && q->range != NULL) {
		range[0] = arena_printf(q->arena, "Range: %s", q->range);
		http.headers = range;
	}
	q->sent = 0;
	if (q->body != NULL && q->body->await_next == NULL &&
	    q->body->bytes.len <= INLINE_BYTES_MAX)
		http.body = q->body->bytes;
	else if (q->body != NULL)
		http.source =
			(struct outgoing_source){await_next_piece, q, s3_body_length(q->body)};
	if (http.body.data == NULL)
		http.body.data = "";
	rc = await_outgoing(b->outgoing, q->arena, &http, &q->response);
	count_request(b, q->op, q->response->status);
	return rc < 0 ? fail_transfer(q, rc) : await_response(b, q);
}

/* Adopts the store's clock if the rejected request was signed with a wrong time. */
static bool correct_clock(struct bucket *b, const struct s3_request *q, int64_t offset_used)
{
	int64_t date = s3_parse_time(outgoing_header(q->response, "Date"));
	int64_t offset = date - time(NULL);

	if (date == 0 || llabs(offset - offset_used) <= SKEW_TOLERANCE_S)
		return false;
	if (llabs(offset - b->clock_offset) > SKEW_TOLERANCE_S)
		log_warn("clock skew detected; signing bucket requests with the store's time",
			 "store_ahead_seconds=%lld", (long long)offset);
	b->clock_offset = offset;
	return true;
}

int await_s3_backoff(struct bucket *b, struct s3_request *q)
{
	int64_t left = q->progress_ms + q->timeout_ms - clock_now_ms(), delay;

	q->backoff_ms = q->backoff_ms == 0		     ? BACKOFF_MIN_MS
			: q->backoff_ms > BACKOFF_MAX_MS / 2 ? BACKOFF_MAX_MS
							     : 2 * q->backoff_ms;
	if (left <= 0 || q->once ||
	    (q->fail_fast && q->error.status == 0 && !b->credentials.source_busy &&
	     q->backoff_ms > FAIL_FAST_MS)) {
		b->health = q->error;
		return ERR_UNAVAILABLE;
	}
	/* The microseconds of the clock are random enough to spread the retries. */
	delay = q->backoff_ms - clock_now_us() % (q->backoff_ms / 2);
	return await_sleep(delay < left ? delay : left);
}

/* A throttled attempt changes nothing: only a request that runs out of time does. */
static void record_health(struct bucket *b, const struct s3_request *q, int rc)
{
	if (q->source_result < 0 || rc == -ECANCELED || rc == ERR_SYNTAX || q->url != NULL)
		return;
	if ((rc == ERR_DENIED && !bucket_error_archived(&q->error)) || rc == ERR_PROTOCOL ||
	    (rc == ERR_UNAVAILABLE && q->error.status == 0))
		b->health = q->error;
	else if (rc != ERR_UNAVAILABLE)
		*b->health.reason = '\0';
}

static bool lacks_md5(const struct s3_request *q)
{
	return (q->op == S3_PUT || q->op == S3_PART) && *q->md5 == '\0';
}

static void begin_attempt(struct s3_request *q)
{
	s3_request_end(q, 0, NULL);
	q->arena = arena_new();
	q->error = (struct bucket_error){};
}

int s3_check_writable(struct s3_request *q)
{
	if (!OPS[q->op].writes || bucket_writable())
		return 0;
	return s3_fail(&q->error, ERR_DENIED, "%s %.200s: bucket.read_only is set", name_of(q),
		       q->key);
}

int await_s3_request(struct bucket *b, struct s3_request *q)
{
	bool clock_corrected = false, keys_renewed = false;
	unsigned rejected = 0;
	int rc = s3_check_writable(q);

	if (rc < 0)
		return rc;
	if (q->timeout_ms <= 0)
		q->timeout_ms = settings()->bucket_timeout;
	if (q->progress_ms == 0)
		q->progress_ms = clock_now_ms();
	while (rc == 0) {
		int64_t offset;
		unsigned version;

		begin_attempt(q);
		if (b->requires_md5 && lacks_md5(q) && (rc = await_body_md5(q)) < 0)
			break;
		rc = await_s3_credentials(b, rejected, &q->error);
		offset = b->clock_offset;
		version = b->credentials.version;
		rejected = 0;
		if (rc == 0)
			rc = await_attempt(b, q);
		if ((rc == ERR_DENIED || rc == ERR_PROTOCOL) && q->error.status / 100 == 4 &&
		    q->url == NULL) {
			if (lacks_md5(q) && s3_md5_missing(&q->error)) {
				b->requires_md5 = true;
				rc = 0;
				continue;
			}
			if (!clock_corrected && correct_clock(b, q, offset)) {
				clock_corrected = true;
				rc = 0;
				continue;
			}
			/* A response to HEAD has no error code. */
			if (!keys_renewed &&
			    (s3_keys_rejected(&q->error) || q->op == S3_HEAD)) {
				keys_renewed = true;
				rejected = version;
				rc = 0;
				continue;
			}
		}
		record_health(b, q, rc);
		if (rc != ERR_UNAVAILABLE || q->source_result < 0)
			break;
		rc = await_s3_backoff(b, q);
	}
	return rc;
}

int s3_request_end(struct s3_request *q, int rc, struct bucket_error *error)
{
	if (q->arena != NULL)
		arena_free(q->arena);
	q->arena = NULL;
	q->response = NULL;
	q->xml = NULL;
	if (error != NULL)
		*error = q->error;
	return rc;
}

int await_s3_presign(struct bucket *b, struct arena *a, const struct s3_address *address,
		     const char *key, const char **url, struct bucket_error *error)
{
	int64_t ttl = settings()->bucket_redirect_ttl, left;
	struct s3_signing s;
	int rc = await_s3_credentials(b, 0, error);

	if (rc == 0)
		rc = prepare_signing(b, a, address, key, &s, error);
	if (rc < 0)
		return rc;
	if (s.keys->cannot_presign != NULL)
		return s3_fail(error, ERR_DENIED, "%s", s.keys->cannot_presign);
	left = b->credentials.expires_ms - clock_now_ms();
	ttl = (left < ttl ? left : ttl) / 1000;
	s.method = "GET";
	*url = arena_printf(a, "%s%s%s?%s", address->scheme, s.host, s.path,
			    b->dialect->sign_query(a, &s, ttl > 0 ? ttl : 1));
	return 0;
}
