/* The S3 dialect: addresses, listing requests and multipart uploads. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/hex.h"
#include "proto/model/digest.h"
#include "proto/settings/settings.h"
#include "storage/bucket/bucket_private.h"

constexpr int DNS_LABEL_MAX = 63;
#define KEY_LINES    "the lines AWS_ACCESS_KEY_ID=... and AWS_SECRET_ACCESS_KEY=..."
#define EMPTY_SHA256 "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"

const char *s3_aws_url(struct arena *a, const char *service)
{
	static const struct {
		const char *prefix, *domain;
	} partitions[] = {
		{"cn-", "amazonaws.com.cn"},	{"eusc-", "amazonaws.eu"},
		{"us-iso-", "c2s.ic.gov"},	{"us-isob-", "sc2s.sgov.gov"},
		{"us-isof-", "csp.hci.ic.gov"}, {"eu-isoe-", "cloud.adc-e.uk"},
		{"", "amazonaws.com"},
	};
	const char *region = settings()->bucket_region;
	size_t i = 0;

	while (strncmp(region, partitions[i].prefix, strlen(partitions[i].prefix)) != 0)
		i++;
	return arena_printf(a, "https://%s.%s.%s", service, region, partitions[i].domain);
}

static struct s3_address address_of(struct arena *a, const char *endpoint)
{
	const char *addressing = settings()->bucket_addressing;
	const char *url = settings()->bucket_url + strlen("s3://");
	const char *name = arena_memdup(a, url, strcspn(url, "/"));
	const char *origin = *endpoint != '\0' ? endpoint : s3_aws_url(a, "s3");
	const char *host = strstr(origin, "://") + 3;
	const char *scheme = arena_memdup(a, origin, (size_t)(host - origin));
	/* Amazon's wildcard certificate does not cover a name with a dot. */
	bool dns_label = name[strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789-")] == '\0' &&
			 strlen(name) <= DNS_LABEL_MAX;

	if (strcmp(addressing, "host") == 0 ||
	    (strcmp(addressing, "auto") == 0 && *endpoint == '\0' && dns_label))
		return (struct s3_address){scheme, arena_printf(a, "%s.%s", name, host), ""};
	return (struct s3_address){scheme, host, arena_printf(a, "/%s", name)};
}

static void check_host_addressing(const char *key, const char *endpoint)
{
	const char *host = *endpoint != '\0' ? strstr(endpoint, "://") + 3 : "name";

	if (s3_host_is_address(host))
		settings_wrong("bucket.addressing",
			       "cannot be `host` when %s has an IP address instead of a host "
			       "name; use `path` addressing",
			       key);
}

static void check_settings(void)
{
	const struct settings *s = settings();

	if (strcmp(s->bucket_addressing, "host") == 0) {
		check_host_addressing("bucket.endpoint", s->bucket_endpoint);
		check_host_addressing("bucket.public_endpoint", s->bucket_public_endpoint);
	}
}

static const char *check_keys(struct arena *a, struct s3_keys *keys)
{
	if (keys->id != NULL && keys->secret != NULL)
		return NULL;
	return arena_printf(a, "%s is missing or empty; expected " KEY_LINES,
			    keys->id == NULL ? "AWS_ACCESS_KEY_ID" : "AWS_SECRET_ACCESS_KEY");
}

static void sign(struct s3_request *q, struct s3_signing *s, struct outgoing_request *http)
{
	char hash[2 * SHA256_BYTES + 1] = EMPTY_SHA256;
	const char *payload = hash;

	if (q->body != NULL && q->body->sha256 != NULL)
		hex_encode(q->body->sha256, SHA256_BYTES, hash);
	else if (q->body != NULL)
		payload = "UNSIGNED-PAYLOAD";
	http->headers = s3_sign_headers(q->arena, s, q->range, payload);
}

static const char *list_query(struct arena *a, const char *prefix, const char *token)
{
	/* Without encoding-type, a key with a control character makes the XML invalid. */
	return arena_printf(a, "%s%s%sencoding-type=url&list-type=2&prefix=%s",
			    token != NULL ? "continuation-token=" : "",
			    token != NULL ? uri_escape(a, token, "") : "",
			    token != NULL ? "&" : "", uri_escape(a, prefix, ""));
}

/* Copies an upload ID or an ETag, which callers store and send again. */
static int copy_value(struct s3_request *q, const char *value, char *out, size_t size,
		      const char *problem)
{
	if (value == NULL || !s3_printable(value, size))
		return s3_fail_response(q, problem);
	memcpy(out, value, strlen(value) + 1);
	return 0;
}

static int await_create(struct bucket *b, struct s3_request *q, char *upload_id)
{
	int rc;

	q->query = "uploads=";
	q->root = "InitiateMultipartUploadResult";
	rc = await_s3_request(b, q);
	return rc < 0 ? rc
		      : copy_value(q, xml_text(q->xml, "UploadId"), upload_id,
				   BUCKET_UPLOAD_ID_MAX, "no valid UploadId");
}

/* Sends a request for a multipart upload, or for one of its parts if `part` is not 0. */
static int await_upload_request(struct bucket *b, struct s3_request *q, const char *upload_id,
				unsigned part)
{
	struct arena *a = arena_new();
	int rc;

	q->query = arena_printf(a, "%suploadId=%s",
				part > 0 ? arena_printf(a, "partNumber=%u&", part) : "",
				uri_escape(a, upload_id, ""));
	rc = await_s3_request(b, q);
	arena_free(a);
	return rc;
}

static int await_part(struct bucket *b, struct s3_request *q, const char *upload_id,
		      unsigned number, char *etag)
{
	int rc = await_upload_request(b, q, upload_id, number);

	return rc < 0 ? rc
		      : copy_value(q, outgoing_header(q->response, "ETag"), etag,
				   BUCKET_ETAG_MAX, "no valid ETag");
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

static int await_complete(struct bucket *b, struct s3_request *q, const char *upload_id,
			  const char *const *etags, size_t count, char *etag)
{
	unsigned char sha256[SHA256_BYTES];
	struct bucket_body body = {.sha256 = sha256};
	char *text = part_list(etags, count, &body.bytes.len);
	int rc;

	body.bytes.data = text;
	sha256_of(text, body.bytes.len, sha256);
	q->body = &body;
	q->root = "CompleteMultipartUploadResult";
	rc = await_upload_request(b, q, upload_id, 0);
	q->body = NULL;
	free(text);
	if (rc == 0 && etag != NULL)
		s3_parse_etag(xml_text(q->xml, "ETag"), etag);
	return rc;
}

static int await_abort(struct bucket *b, struct s3_request *q, const char *upload_id)
{
	return await_upload_request(b, q, upload_id, 0);
}

const struct bucket_dialect s3_dialect = {
	.url_names = 1,
	.suffix_ranges = true,
	.address_of = address_of,
	.check_settings = check_settings,
	.key_names = {"AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN"},
	.required_keys = 2,
	.key_lines = KEY_LINES,
	.check_keys = check_keys,
	.role_source = s3_role_source,
	.await_role_keys = await_aws_keys,
	.op_names = {[S3_LIST] = "ListObjectsV2",
		     [S3_CREATE] = "CreateMultipartUpload",
		     [S3_PART] = "UploadPart",
		     [S3_COMPLETE] = "CompleteMultipartUpload",
		     [S3_ABORT] = "AbortMultipartUpload"},
	.sign = sign,
	.sign_query = s3_sign_query,
	.classify = s3_classify,
	.list_query = list_query,
	.list_root = "ListBucketResult",
	.parse_listing = s3_parse_listing,
	.await_create = await_create,
	.await_part = await_part,
	.await_complete = await_complete,
	.await_abort = await_abort,
	.verifies_sha256 = true,
	.keys_hint = "Check the access key ID and the secret access key, and that they "
		     "belong to this store and have not expired.",
};
