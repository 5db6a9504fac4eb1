/*
 * Makes each kind of request that the registry needs, and turns failures into findings with a
 * hint. Object names are random, so that concurrent probes do not interfere.
 */
#include "storage/bucket/probe.h"

#include <string.h>
#include <sys/param.h>
#include <sys/random.h>

#include "proto/async/task.h"
#include "proto/base/hex.h"
#include "proto/model/digest.h"
#include "proto/settings/settings.h"
#include "storage/bucket/bucket_private.h"

constexpr int CONTENT_BYTES = 1000;
constexpr int RANGE_OFFSET = 300;
constexpr int RANGE_BYTES = 200;
constexpr size_t MARKER_BYTES_MAX = 64 * 1024;
constexpr size_t PIECE_BYTES = 256 * 1024;
constexpr int VISIBLE_MS = 10000; /* how long a new object may be missing */
constexpr int POLL_MS = 250;

#define UNSUITABLE "Packhouse cannot use this store. "
#define RENEW_SAS  "Write a new SAS to bucket.credentials_file. No restart is needed."

struct probe {
	struct bucket *bucket;
	struct arena *arena;
	struct bucket_probe *out;
	struct bucket_error error;
	const char *key;
	char content[CONTENT_BYTES];
	unsigned char sha256[SHA256_BYTES];
	struct bucket_body body;
	struct bucket_body part; /* zeros, as many as in the largest request of real traffic */
	const char *zeros;
	bool stopped; /* further requests would fail for the same reason */
	bool canceled;
	bool readable; /* the test object was read back */
};

static void add_finding(struct probe *p, const char *name, const char *request,
			const char *hint)
{
	if (p->out->count < BUCKET_FINDINGS_MAX)
		p->out->findings[p->out->count++] = (struct bucket_finding){
			.name = name,
			.request = request,
			.code = arena_strdup(p->arena, p->error.code),
			.message = arena_strdup(p->arena, p->error.reason),
			.hint = hint};
}

/* For a request that succeeded although it should not have, or with a wrong result. */
static void add_violation(struct probe *p, const char *name, const char *request,
			  const char *message, const char *hint)
{
	p->error = (struct bucket_error){};
	s3_fail(&p->error, 0, "%s", message);
	add_finding(p, name, request, hint);
}

/* Recognizes a setting of an Azure account or container by the error that it causes. */
static const char *setting_hint(const struct bucket_error *e)
{
	static const struct {
		const char *codes, *hint;
	} hints[] = {
		{"BlobImmutableDueToPolicy BlobImmutableDueToLegalHold",
		 "Use a container without an immutability policy or a legal hold. Packhouse "
		 "must overwrite its marker and delete layers."},
		{"KeyBasedAuthenticationNotPermitted",
		 "The storage account does not allow Shared Key access. Allow it, or set "
		 "bucket.credentials to web_identity or instance."},
		{"AccountRequiresHttps",
		 "The storage account requires secure transfer. Use an https:// endpoint."},
		{"AuthorizationProtocolMismatch",
		 "The SAS allows only HTTPS. Use an https:// endpoint."},
		{"BlobTypeNotSupported", "Use a storage account that supports block blobs."},
		{"BlobArchived",
		 "Rehydrate the blobs, and exclude the prefix from rules that move "
		 "blobs to the archive tier."},
	};

	for (size_t i = 0; i < countof(hints); i++)
		if (s3_code_in(e, hints[i].codes))
			return hints[i].hint;
	return NULL;
}

/* Findings that apply to all requests. Returns false if the error is not one of them. */
static bool diagnose_setup(struct probe *p, const char *request, int rc)
{
	const struct s3_credentials *c = &p->bucket->credentials;
	const struct bucket_error *e = &p->error;

	if (e->status == 0 && c->source_busy && strcmp(e->reason, c->error.reason) == 0) {
		add_finding(p, "no_credentials", request,
			    "The source of the credentials reports a temporary failure. Try "
			    "again later, or raise bucket.timeout.");
	} else if (e->status == 0 && strcmp(e->reason, c->error.reason) == 0) {
		add_finding(p, "no_credentials", request,
			    "Check bucket.credentials. If it is `file`, check "
			    "bucket.credentials_file. Otherwise, check bucket.credentials_url, "
			    "bucket.token_file and bucket.role.");
	} else if (e->status == 0 && rc == ERR_UNAVAILABLE) {
		p->out->unreachable = p->out->checks == 0 && p->out->count == 0;
		add_finding(p, "unreachable", request,
			    "Check bucket.endpoint and the network. For a private CA, set "
			    "bucket.ca. To bypass a proxy, set gateway.outgoing_no_proxy.");
	} else if (e->status == 403 && azure_sas_expired(p->bucket)) {
		add_finding(p, "wrong_credentials", request, RENEW_SAS);
	} else if (strstr(e->reason, "Policy violated") != NULL) {
		add_finding(
			p, "unsupported_setting", request,
			"The storage account has a SAS expiration policy. For redirects, it "
			"must allow bucket.redirect_ttl plus 15 minutes. A SAS in "
			"bucket.credentials_file needs a start time.");
	} else if (s3_keys_rejected(e)) {
		add_finding(p, "wrong_credentials", request, p->bucket->dialect->keys_hint);
	} else if (s3_code_in(e, "NoSuchBucket InvalidBucketName ContainerNotFound")) {
		add_finding(p, "missing_bucket", request,
			    "Create the bucket, or correct its name in bucket.url.");
	} else if (s3_wrong_region(e)) {
		add_finding(p, "wrong_region", request,
			    "Set bucket.region to the bucket's region.");
	} else if (setting_hint(e) != NULL) {
		add_finding(p, "unsupported_setting", request, setting_hint(e));
	} else {
		return false;
	}
	return true;
}

/* Stores report a quota as 400, 403 or 507, and some have no error code for it. */
static bool is_full(const struct bucket_error *e)
{
	return e->status == 507 || strstr(e->code, "Quota") != NULL ||
	       strcasestr(e->reason, " quota") != NULL;
}

static void add_too_large(struct probe *p, const char *request)
{
	const char *slow = " If the store or the network is slow, raise bucket.timeout.";

	add_finding(
		p, "request_too_large", request,
		arena_printf(p->arena,
			     "Layers are sent in requests of up to %llu MiB. Allow that "
			     "size in the store and in each proxy in front of it (in nginx, "
			     "set client_max_body_size).%s",
			     (unsigned long long)p->part.length >> 20,
			     p->error.status == 0 ? slow : ""));
}

/* Records the result of a request that needs `permission`. Returns true if it succeeded. */
static bool check(struct probe *p, const char *request, const char *permission, int rc)
{
	if (rc == 0)
		p->out->checks++;
	else if (rc == -ECANCELED)
		p->stopped = p->canceled = true;
	else if (diagnose_setup(p, request, rc))
		p->stopped = true;
	else if (is_full(&p->error))
		add_finding(p, "quota_exceeded", request,
			    "The bucket or the store is full. Raise its quota, or free space.");
	else if (p->error.status == 413 || s3_code_in(&p->error, "EntityTooLarge"))
		add_too_large(p, request);
	else if (strcasestr(p->error.reason, " kms") != NULL)
		add_finding(p, "missing_permission", request,
			    "Check that the bucket's KMS key is enabled, and grant these "
			    "credentials kms:GenerateDataKey and kms:Decrypt on it.");
	else if (p->error.status == 403 && strcmp(request, "presign") == 0)
		add_finding(p, "missing_permission", request,
			    "Allow signed URLs in the policies of the bucket, or set "
			    "bucket.redirect=never.");
	else if (rc == ERR_DENIED && p->error.status == 403)
		add_finding(p, "missing_permission", request,
			    arena_printf(p->arena, "Grant these credentials %s on %s.",
					 p->bucket->dialect->permissions ?: permission,
					 settings()->bucket_url));
	else if (p->error.status >= 500) /* SeaweedFS reports an exceeded quota in this way */
		add_finding(p, "request_failed", request,
			    "Check the store's log, its free space and the bucket's quota.");
	else if (p->bucket->dialect == &azure_dialect)
		add_finding(p, "request_failed", request,
			    "Check that bucket.url starts with the storage account's name, "
			    "and that bucket.endpoint is its Blob service.");
	else
		add_finding(p, "request_failed", request,
			    "Check that bucket.endpoint is the store's API and not its web "
			    "console, and check the store's log.");
	p->stopped = p->stopped || rc == ERR_UNAVAILABLE;
	return rc == 0;
}

static bool check_content(struct probe *p, const char *request, struct slice got, size_t offset,
			  size_t len)
{
	if (got.len == len && memcmp(got.data, p->content + offset, len) == 0)
		return true;
	add_violation(p, "wrong_content", request,
		      "the data read from the store differs from the data written",
		      UNSUITABLE "Check for a proxy that compresses or rewrites the data.");
	return false;
}

static void await_check_list(struct probe *p)
{
	const struct bucket_dialect *dialect = p->bucket->dialect;
	struct s3_request q = {
		.op = S3_LIST,
		.query = dialect->list_query(p->arena,
					     s3_full_key(p->bucket, p->arena, "test/"), NULL),
		.root = dialect->list_root,
		.fail_fast = true};
	int rc = s3_request_end(&q, await_s3_request(p->bucket, &q), &p->error);

	check(p, "list", "s3:ListBucket", rc);
	p->stopped = p->stopped || rc == ERR_PROTOCOL;
}

/* The registry tolerates a store on which a new object appears after a delay. */
static bool await_check_get(struct probe *p, const char *key)
{
	int64_t deadline = clock_now_ms() + VISIBLE_MS;
	struct slice got;
	int rc;

	do {
		rc = await_bucket_get(p->bucket, p->arena, key, (size_t)2 * CONTENT_BYTES, &got,
				      &p->error);
	} while (rc == ERR_NOT_FOUND && clock_now_ms() < deadline &&
		 (rc = await_sleep(POLL_MS)) == 0);
	return check(p, "get", "s3:GetObject", rc) &&
	       check_content(p, "get", got, 0, CONTENT_BYTES);
}

static void await_check_head(struct probe *p)
{
	struct s3_request q = {.op = S3_HEAD, .key = p->key};
	int rc = await_s3_request(p->bucket, &q);
	int64_t size = rc == 0 ? q.response->length : 0;
	/* Azure sends this header only for an account with a hierarchical namespace. */
	bool hierarchical =
		rc == 0 && outgoing_header(q.response, "x-ms-resource-type") != NULL;

	if (!check(p, "head", "s3:GetObject", s3_request_end(&q, rc, &p->error)))
		return;
	if (hierarchical)
		add_violation(p, "unsupported_setting", "head",
			      "the storage account has a hierarchical namespace",
			      "Use an account without one (without Data Lake Storage). Its "
			      "listings contain directories, and have another order.");
	if (size != CONTENT_BYTES)
		add_violation(
			p, "wrong_content", "head", "the store reported a wrong object size",
			UNSUITABLE "Check for a proxy that compresses or rewrites the data.");
}

static bool await_check_range(struct probe *p, size_t offset, size_t length)
{
	struct bucket_reader *r =
		bucket_reader_start(p->bucket, p->key, CONTENT_BYTES, offset, length);
	char data[CONTENT_BYTES];
	size_t len = 0;
	int64_t rc = 0;

	while (len < length && (rc = await_bucket_read(r, data + len, length - len)) > 0)
		len += (size_t)rc;
	p->error = *bucket_reader_error(r);
	bucket_reader_end(r);
	if (rc == ERR_PROTOCOL || rc == ERR_CORRUPT)
		add_finding(p, "ranges_ignored", "range",
			    UNSUITABLE
			    "It must respond to a range request with 206 and that "
			    "range. Check for a proxy that removes the Range header.");
	else if (check(p, "range", "s3:GetObject", rc < 0 ? (int)rc : 0))
		return check_content(p, "range", (struct slice){data, len}, offset, length);
	return false;
}

static int await_unsigned_get(struct probe *p, const char *url, struct slice *out)
{
	struct s3_request q = {
		.op = S3_GET, .key = p->key, .url = url, .max = MARKER_BYTES_MAX};
	int rc = await_s3_request(p->bucket, &q);

	if (rc == 0)
		*out = (struct slice){arena_memdup(p->arena, q.text.data, q.text.len),
				      q.text.len};
	return s3_request_end(&q, rc, &p->error);
}

/* It uses bucket.endpoint, because the public endpoint may be unreachable from this machine. */
static void await_check_presign(struct probe *p)
{
	struct slice got = {"", 0};
	const char *url;
	int rc = await_s3_presign(p->bucket, p->arena, &p->bucket->address, p->key, &url,
				  &p->error);

	if (rc == ERR_DENIED && p->bucket->credentials.keys.cannot_presign != NULL)
		add_finding(p, "cannot_redirect", "presign",
			    "Use an account key, or an identity that has the role Storage Blob "
			    "Delegator on the storage account. Otherwise, set "
			    "bucket.redirect=never.");
	else if (check(p, "presign", "s3:GetObject",
		       rc < 0 ? rc : await_unsigned_get(p, url, &got)))
		check_content(p, "presign", got, 0, CONTENT_BYTES);
}

static void await_check_urls(struct probe *p)
{
	const struct s3_address *at = &p->bucket->address;
	struct slice got = {"", 0};
	int rc;

	if (bucket_redirect() != BUCKET_REDIRECT_NEVER)
		await_check_presign(p);
	rc = await_unsigned_get(p,
				arena_printf(p->arena, "%s%s%s/%s", at->scheme, at->host,
					     at->path,
					     s3_full_key(p->bucket, p->arena, p->key)),
				&got);
	if (rc == 0 && got.len == CONTENT_BYTES)
		add_violation(
			p, "public_read", "anonymous_get",
			"the test object can be read without credentials",
			"Remove public access from the bucket. Public access exposes private "
			"layers and backups.");
	else
		check(p, "anonymous_get", "",
		      rc == -ECANCELED || rc == ERR_UNAVAILABLE ? rc : 0);
}

/* Overwrites the test object with bytes that do not match the hash that is sent. */
static void await_check_payload_hash(struct probe *p)
{
	struct bucket_body body = {.bytes = {p->content, CONTENT_BYTES - 1},
				   .sha256 = p->sha256};
	int rc = await_bucket_put(p->bucket, p->key, &body, NULL, &p->error);

	/* Where the protocol has no hash, TLS must protect the data. */
	if (rc == 0 && (p->bucket->dialect->verifies_sha256 ||
			strcmp(p->bucket->address.scheme, "https://") != 0))
		p->out->warning = (struct bucket_finding){
			"payload_hash_ignored", "put_wrong_hash", "",
			p->bucket->dialect->verifies_sha256
				? "the store accepted data that does not match "
				  "its SHA-256 hash"
				: "the endpoint uses HTTP, and Azure verifies no hash",
			"It does not detect data that is corrupted in transit. Use an https:// "
			"endpoint. `packhouse bucket check --read` verifies the objects."};
	else
		check(p, "put_wrong_hash", "s3:PutObject",
		      p->error.status / 100 == 4 && setting_hint(&p->error) == NULL ? 0 : rc);
}

static bool await_check_create(struct probe *p, const char *key,
			       char id[static BUCKET_UPLOAD_ID_MAX])
{
	return !p->stopped &&
	       check(p, "multipart_create", "s3:PutObject",
		     await_bucket_multipart_create(p->bucket, key, id, &p->error));
}

static int await_next_zeros(void *probe, uint64_t offset, struct slice *piece)
{
	struct probe *p = probe;

	*piece = (struct slice){p->zeros, MIN(p->part.length - offset, PIECE_BYTES)};
	return 0;
}

static void await_check_large_part(struct probe *p, const char *key, const char *id)
{
	char etag[BUCKET_ETAG_MAX];
	int rc = await_bucket_multipart_put(p->bucket, key, id, 1, &p->part, etag, &p->error);

	/* Smaller requests have succeeded. Some proxies close the connection without a 413. */
	if (rc == ERR_UNAVAILABLE && p->error.status == 0)
		add_too_large(p, "multipart_put_large");
	else
		check(p, "multipart_put_large", "s3:PutObject", rc);
}

/*
 * Completes one upload and aborts another. The large part belongs to the second, because
 * versioning or Object Lock would retain it in an object. Returns true if the object may exist.
 */
static bool await_check_multipart(struct probe *p, const char *key)
{
	struct bucket_body body = {.bytes = p->body.bytes}; /* parts have unsigned payloads */
	char id[BUCKET_UPLOAD_ID_MAX], etag[BUCKET_ETAG_MAX];
	const char *etags[] = {etag};
	bool complete = false;
	int rc;

	if (!await_check_create(p, key, id))
		return false;
	rc = await_bucket_multipart_put(p->bucket, key, id, 1, &body, etag, &p->error);
	if (check(p, "multipart_put", "s3:PutObject", rc)) {
		rc = await_bucket_multipart_complete(p->bucket, key, id, etags, 1, NULL,
						     &p->error);
		/* After a lost response, the retry fails, but the object exists. */
		complete = check(p, "multipart_complete", "s3:PutObject",
				 rc == ERR_CONFLICT && p->error.status == 404 ? 0 : rc);
	}
	if (complete && p->readable)
		await_check_get(p, key);
	if (complete && !await_check_create(p, key, id))
		return true;
	if (complete)
		await_check_large_part(p, key, id);
	if (!p->stopped)
		check(p, "multipart_abort", "s3:AbortMultipartUpload",
		      await_bucket_multipart_abort(p->bucket, key, id, &p->error));
	return complete;
}

static bool await_check_delete(struct probe *p, const char *key)
{
	return !p->stopped && check(p, "delete", "s3:DeleteObject",
				    await_bucket_delete(p->bucket, key, &p->error));
}

static void await_check_writes(struct probe *p)
{
	const char *multipart_key = arena_printf(p->arena, "%s-multipart", p->key);
	bool has_multipart;

	if (!check(p, "put", "s3:PutObject",
		   await_bucket_put(p->bucket, p->key, &p->body, NULL, &p->error)))
		return;
	p->readable = await_check_get(p, p->key);
	if (p->readable)
		await_check_head(p);
	if (p->readable && !p->stopped && await_check_range(p, RANGE_OFFSET, RANGE_BYTES))
		await_check_range(p, 0, CONTENT_BYTES);
	if (p->readable && !p->stopped)
		await_check_urls(p);
	if (!p->stopped)
		await_check_payload_hash(p);
	has_multipart = await_check_multipart(p, multipart_key);
	if (await_check_delete(p, p->key) && has_multipart)
		await_check_delete(p, multipart_key);
}

/* The keeper reports a missing marker, because only the database shows whether one is due. */
static void await_check_marker(struct probe *p)
{
	struct s3_request q = {.op = S3_GET,
			       .key = BUCKET_MARKER_KEY,
			       .max = MARKER_BYTES_MAX,
			       .fail_fast = true};
	int rc = s3_request_end(&q, await_s3_request(p->bucket, &q), &p->error);

	check(p, "get", "s3:GetObject and s3:ListBucket", rc == ERR_NOT_FOUND ? 0 : rc);
}

int await_bucket_probe(struct bucket *b, struct arena *a, uint64_t part_bytes,
		       struct bucket_probe *out)
{
	struct probe p = {.bucket = b, .arena = a, .out = out};
	char name[2 * SHA256_BYTES + 1];

	*out = (struct bucket_probe){};
	if (getrandom(p.sha256, sizeof(p.sha256), 0) != sizeof(p.sha256))
		fatal("getrandom failed");
	hex_encode(p.sha256, sizeof(p.sha256), name);
	p.key = arena_printf(a, "test/%.16s", name);
	for (size_t i = 0; i < CONTENT_BYTES; i++) /* no two ranges have the same content */
		p.content[i] = (char)(p.sha256[i % SHA256_BYTES] + i / SHA256_BYTES);
	sha256_of(p.content, CONTENT_BYTES, p.sha256);
	p.body = (struct bucket_body){.bytes = {p.content, CONTENT_BYTES}, .sha256 = p.sha256};
	p.part = (struct bucket_body){
		.await_next = await_next_zeros, .arg = &p, .length = part_bytes};
	p.zeros = arena_alloc(a, PIECE_BYTES);
	if (!bucket_writable()) {
		await_check_marker(&p);
	} else {
		await_check_list(&p);
		if (!p.stopped)
			await_check_writes(&p);
	}
	if (out->count == 0 && bucket_sas_warning(b) != NULL)
		out->warning = (struct bucket_finding){"sas_expiring", "get", "",
						       arena_strdup(a, bucket_sas_warning(b)),
						       RENEW_SAS};
	return p.canceled ? -ECANCELED : 0;
}
