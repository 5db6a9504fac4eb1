/*
 * AWS Signature Version 4 for S3, in headers and in URLs. libcurl can sign only headers, and
 * only with the local clock.
 */
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <string.h>
#include <time.h>

#include "proto/base/hex.h"
#include "proto/model/digest.h"
#include "storage/bucket/bucket_private.h"

#define ALGORITHM "AWS4-HMAC-SHA256"
constexpr int DATE_BYTES = 8; /* a timestamp starts with YYYYMMDD */

static const char *timestamp_of(struct arena *a, const struct s3_signing *s)
{
	time_t time = (time_t)s->time;
	char text[32];
	struct tm tm;

	strftime(text, sizeof(text), "%Y%m%dT%H%M%SZ", gmtime_r(&time, &tm));
	return arena_strdup(a, text);
}

static const char *scope_of(struct arena *a, const struct s3_signing *s, const char *timestamp)
{
	return arena_printf(a, "%.*s/%s/s3/aws4_request", DATE_BYTES, timestamp, s->region);
}

void s3_hmac(const void *key, size_t key_len, const char *text, unsigned char *out)
{
	unsigned char result[SHA256_BYTES];

	if (HMAC(EVP_sha256(), key, (int)key_len, (const unsigned char *)text, strlen(text),
		 result, NULL) == NULL)
		fatal("cannot compute an HMAC");
	memcpy(out, result, sizeof(result));
}

static const char *signature_of(struct arena *a, const struct s3_signing *s,
				const char *timestamp, const char *canonical_request)
{
	const char *secret = arena_printf(a, "AWS4%s", s->keys->secret);
	char *hex = arena_alloc(a, 2 * SHA256_BYTES + 1);
	unsigned char bytes[SHA256_BYTES];

	sha256_of(canonical_request, strlen(canonical_request), bytes);
	hex_encode(bytes, sizeof(bytes), hex);
	s3_hmac(secret, strlen(secret), arena_memdup(a, timestamp, DATE_BYTES), bytes);
	s3_hmac(bytes, sizeof(bytes), s->region, bytes);
	s3_hmac(bytes, sizeof(bytes), "s3", bytes);
	s3_hmac(bytes, sizeof(bytes), "aws4_request", bytes);
	s3_hmac(bytes, sizeof(bytes),
		arena_printf(a, ALGORITHM "\n%s\n%s\n%s", timestamp, scope_of(a, s, timestamp),
			     hex),
		bytes);
	hex_encode(bytes, sizeof(bytes), hex);
	return hex;
}

const char *const *s3_sign_headers(struct arena *a, const struct s3_signing *s,
				   const char *range, const char *payload_hash)
{
	const char *timestamp = timestamp_of(a, s);
	const char *const sorted[][2] = {
		{"content-md5", s->md5},
		{"content-type", s->content_type},
		{"host", s->host},
		{"range", range},
		{"x-amz-content-sha256", payload_hash},
		{"x-amz-date", timestamp},
		{"x-amz-security-token", s->keys->token},
	};
	size_t most = countof(sorted), count = 0;
	const char **lines = arena_alloc(a, (most + 2) * sizeof(*lines));
	const char *headers = "", *names = "", *request;

	for (size_t i = 0; i < most; i++) {
		const char *name = sorted[i][0], *value = sorted[i][1];

		if (value == NULL)
			continue;
		headers = arena_printf(a, "%s%s:%s\n", headers, name, value);
		names = arena_printf(a, "%s%s%s", names, count > 0 ? ";" : "", name);
		lines[count++] = arena_printf(a, "%s: %s", name, value);
	}
	request = arena_printf(a, "%s\n%s\n%s\n%s\n%s\n%s", s->method, s->path, s->query,
			       headers, names, payload_hash);
	lines[count] = arena_printf(a,
				    "Authorization: " ALGORITHM
				    " Credential=%s/%s, SignedHeaders=%s, Signature=%s",
				    s->keys->id, scope_of(a, s, timestamp), names,
				    signature_of(a, s, timestamp, request));
	return lines;
}

const char *s3_sign_query(struct arena *a, const struct s3_signing *s, int64_t ttl_seconds)
{
	const char *timestamp = timestamp_of(a, s), *token = s->keys->token;
	const char *credential =
		arena_printf(a, "%s/%s", s->keys->id, scope_of(a, s, timestamp));
	const char *query =
		arena_printf(a,
			     "X-Amz-Algorithm=" ALGORITHM "&X-Amz-Credential=%s&X-Amz-Date=%s"
			     "&X-Amz-Expires=%lld%s%s&X-Amz-SignedHeaders=host",
			     uri_escape(a, credential, ""), timestamp, (long long)ttl_seconds,
			     token != NULL ? "&X-Amz-Security-Token=" : "",
			     token != NULL ? uri_escape(a, token, "") : "");
	const char *request = arena_printf(a, "%s\n%s\n%s\nhost:%s\n\nhost\nUNSIGNED-PAYLOAD",
					   s->method, s->path, query, s->host);

	return arena_printf(a, "%s&X-Amz-Signature=%s", query,
			    signature_of(a, s, timestamp, request));
}
