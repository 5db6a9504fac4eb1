/*
 * Authorizes requests to Azure Blob Storage with the account key (Shared Key), a shared access
 * signature (SAS) or an access token, and signs a SAS for reading one blob.
 */
#include <string.h>
#include <sys/param.h>
#include <time.h>

#include "proto/model/base64.h"
#include "proto/model/digest.h"
#include "proto/settings/settings.h"
#include "storage/bucket/bucket_private.h"

constexpr int HEADERS_MAX = 8;

const char *azure_account(struct arena *a)
{
	const char *name = settings()->bucket_url + strlen("azure://");

	return arena_memdup(a, name, strcspn(name, "/"));
}

const char *azure_container(struct arena *a)
{
	const char *name = strchr(settings()->bucket_url + strlen("azure://"), '/') + 1;

	return arena_memdup(a, name, strcspn(name, "/"));
}

const char *azure_time(struct arena *a, int64_t time)
{
	char text[40];
	struct tm tm;

	strftime(text, sizeof(text), "%Y-%m-%dT%H:%M:%SZ", gmtime_r(&(time_t){time}, &tm));
	return arena_strdup(a, text);
}

static const char *http_date(struct arena *a, int64_t time)
{
	char text[40];
	struct tm tm;

	strftime(text, sizeof(text), "%a, %d %b %Y %H:%M:%S GMT",
		 gmtime_r(&(time_t){time}, &tm));
	return arena_strdup(a, text);
}

static const char *signature_of(struct arena *a, const char *key, const char *text)
{
	unsigned char mac[SHA256_BYTES];
	struct slice bytes;

	if (base64_decode(a, BASE64_STANDARD, key, strlen(key), &bytes) < 0)
		fatal("an Azure key was not validated");
	s3_hmac(bytes.data, bytes.len, text, mac);
	return base64_encode(a, BASE64_STANDARD, mac, sizeof(mac));
}

/* `ms_headers` has a line for each x-ms- header, sorted by name. */
static const char *shared_key(const struct s3_request *q, const struct s3_signing *s,
			      const char *ms_headers)
{
	struct arena *a = q->arena;
	const char *account = azure_account(a);
	unsigned long long length = q->body != NULL ? s3_body_length(q->body) : 0;
	const char *text = arena_printf(
		a, "%s\n\n\n%s\n%s\n%s\n\n\n\n\n\n%s\n%s/%s%s", s->method,
		length > 0 ? arena_printf(a, "%llu", length) : "", s->md5 ?: "",
		s->content_type ?: "", q->range ?: "", ms_headers, account, s->path);

	for (char *rest = arena_strdup(a, s->query); rest != NULL && *rest != '\0';) {
		char *value = strsep(&rest, "&");
		const char *name = strsep(&value, "=");

		text = arena_printf(a, "%s\n%s:%s", text, name, s3_decode(a, value));
	}
	return arena_printf(a, "SharedKey %s:%s", account,
			    signature_of(a, s->keys->secret, text));
}

void azure_sign(struct s3_request *q, struct s3_signing *s, struct outgoing_request *http)
{
	struct arena *a = q->arena;
	const char *const sorted[HEADERS_MAX - 1][2] = {
		{"content-md5", s->md5},
		{"content-type", s->content_type},
		{"range", q->range},
		{"x-ms-blob-type", q->op == S3_PUT ? "BlockBlob" : NULL},
		{"x-ms-date", http_date(a, s->time)},
		/* Otherwise, Azure refuses to delete a blob that has snapshots. */
		{"x-ms-delete-snapshots", q->op == S3_DELETE ? "include" : NULL},
		{"x-ms-version", AZURE_VERSION},
	};
	const char **line = arena_alloc(a, (HEADERS_MAX + 1) * sizeof(*line)), *ms_headers = "";

	http->headers = line;
	if (q->op == S3_COMPLETE)
		s->method = "PUT";
	for (size_t i = 0; i < HEADERS_MAX - 1; i++) {
		const char *name = sorted[i][0], *value = sorted[i][1];

		if (value != NULL)
			*line++ = arena_printf(a, "%s: %s", name, value);
		if (value != NULL && *name == 'x')
			ms_headers = arena_printf(a, "%s%s:%s\n", ms_headers, name, value);
	}
	if (s->keys->bearer)
		*line = arena_printf(a, "Authorization: Bearer %s", s->keys->token);
	else if (s->keys->token == NULL)
		*line = arena_printf(a, "Authorization: %s", shared_key(q, s, ms_headers));
	else
		s->query = arena_printf(a, "%s%s%s", s->query, *s->query != '\0' ? "&" : "",
					s->keys->token);
}

/* An account with a SAS expiration policy requires the start time. */
const char *azure_sign_query(struct arena *a, const struct s3_signing *s, int64_t ttl_seconds)
{
	const struct azure_signer *signer = &s->keys->signer;
	const char *start = azure_time(a, MAX(s->time - AZURE_SKEW_S, signer->start));
	const char *expiry = azure_time(a, s->time + ttl_seconds);
	const char *text = arena_printf(
		a, "r\n%s\n%s\n/blob/%s/%s/%s\n%s\n\n" AZURE_VERSION "\nb\n\n\n\n\n\n\n", start,
		expiry, azure_account(a), azure_container(a), s->name, signer->fields);

	return arena_printf(a, "%sst=%s&se=%s&sp=r&sr=b&sv=" AZURE_VERSION "&sig=%s",
			    signer->query, uri_escape(a, start, ""), uri_escape(a, expiry, ""),
			    uri_escape(a, signature_of(a, signer->key, text), ""));
}
