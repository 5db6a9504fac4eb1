/*
 * Obtains an access token for Azure Blob Storage from Entra ID (workload identity) or from the
 * instance metadata service (managed identity). A token cannot sign URLs, so with redirects,
 * each renewal also asks the store for a user delegation key that outlives the token.
 */
#include <string.h>
#include <sys/param.h>

#include "proto/async/log_ratelimit.h"
#include "proto/base/log.h"
#include "proto/json/json_arena.h"
#include "proto/model/base64.h"
#include "proto/settings/settings.h"
#include "storage/bucket/bucket_private.h"

#define RESOURCE "https%3A%2F%2Fstorage.azure.com%2F" /* the same in all Azure clouds */
/* a delegation key must expire within a week */
constexpr long long LIFETIME_MAX_MS = 86400 * 1000LL;
constexpr int FIELD_MAX = 256;

static const char *join_path(struct arena *a, const char *url, const char *path)
{
	size_t len = strlen(url);

	return arena_printf(a, "%.*s/%s", (int)(len - (url[len - 1] == '/')), url, path);
}

const char *azure_role_source(struct arena *a, struct s3_role_source *out)
{
	const struct settings *s = settings();
	const char *authority = role_setting("", "AZURE_AUTHORITY_HOST");
	const char *tenant = role_setting("", "AZURE_TENANT_ID");

	*out = (struct s3_role_source){
		s->bucket_credentials_url,
		role_setting(s->bucket_token_file, "AZURE_FEDERATED_TOKEN_FILE"),
		role_setting(s->bucket_role, "AZURE_CLIENT_ID")};
	if (role_source_is("container"))
		return "for Azure, use file, web_identity (workload identity) "
		       "or instance (managed identity)";
	if (role_source_is("instance")) {
		out->url = *out->url != '\0' ? out->url : IMDS;
		return NULL;
	}
	if (*out->token_file == '\0')
		return "set bucket.token_file, because the environment has no "
		       "AZURE_FEDERATED_TOKEN_FILE";
	if (*out->role == '\0')
		return "set bucket.role to the client ID, because the environment has no "
		       "AZURE_CLIENT_ID";
	if (*out->url != '\0')
		return NULL;
	if (*authority == '\0' || *tenant == '\0')
		return "set bucket.credentials_url to the tenant's token endpoint, because "
		       "the environment lacks AZURE_AUTHORITY_HOST or AZURE_TENANT_ID";
	out->url =
		join_path(a, authority,
			  arena_printf(a, "%s/oauth2/v2.0/token", uri_escape(a, tenant, "")));
	return NULL;
}

/* Entra ID sends numbers, and the metadata service sends them as strings. */
static bool parse_seconds(const json_t *json, const char *name, uint64_t *out)
{
	const char *text = role_json_text(json, name);

	*out = (uint64_t)json_integer_value(json_object_get(json, name));
	return (*out > 0 || s3_parse_number(&text, '\0', out)) && *out <= UINT32_MAX;
}

/* The metadata service caches its tokens, so `expires_in` may count from an earlier time. */
const char *azure_parse_token(struct arena *a, struct slice body, int64_t now, int64_t *expires)
{
	const json_t *json = arena_own_json(a, json_loadb(body.data, body.len, 0, NULL));
	const char *token = role_json_text(json, "access_token");
	uint64_t seconds;

	if (parse_seconds(json, "expires_on", &seconds))
		*expires = (int64_t)seconds;
	else if (parse_seconds(json, "expires_in", &seconds))
		*expires = now + (int64_t)seconds;
	else
		return NULL;
	return s3_printable(token, ROLE_VALUE_MAX) ? token : NULL;
}

bool azure_parse_delegation(struct arena *a, const struct xml *root, struct azure_signer *out)
{
	static const char *const fields[][2] = {
		{"SignedOid", "skoid"},	 {"SignedTid", "sktid"},   {"SignedStart", "skt"},
		{"SignedExpiry", "ske"}, {"SignedService", "sks"}, {"SignedVersion", "skv"},
	};
	struct azure_signer signer = {
		.key = xml_text(root, "Value"), .fields = "", .query = ""};
	struct slice bytes;

	if (!s3_printable(signer.key, FIELD_MAX) ||
	    base64_decode(a, BASE64_STANDARD, signer.key, strlen(signer.key), &bytes) < 0)
		return false;
	for (size_t i = 0; i < countof(fields); i++) {
		const char *value = xml_text(root, fields[i][0]);

		if (!s3_printable(value, FIELD_MAX))
			return false;
		signer.fields = arena_printf(a, "%s%s\n", signer.fields, value);
		signer.query = arena_printf(a, "%s%s=%s&", signer.query, fields[i][1],
					    uri_escape(a, value, ""));
	}
	signer.fields = arena_printf(a, "%s\n\n\n", signer.fields); /* saoid, suoid and scid */
	signer.start = s3_parse_time(xml_text(root, "SignedStart"));
	*out = signer;
	return true;
}

/* Adds the explanation from an OAuth error response. */
static int await_token_request(struct role_fetch *f, struct outgoing_request *request)
{
	int rc = await_role_exchange(f, request);
	const char *text;

	if (rc == 0 || f->error->status == 0)
		return rc;
	text = role_json_text(
		arena_own_json(f->arena, json_loadb(f->body.data, f->body.len, 0, NULL)),
		"error_description");
	if (*text == '\0' || (f->token != NULL && strstr(text, f->token) != NULL))
		return rc;
	return s3_fail(f->error, rc, "%s: %.*s", f->error->reason, (int)strcspn(text, "\r\n"),
		       text);
}

static int await_workload_identity(struct role_fetch *f)
{
	const char *const headers[] = {"Content-Type: application/x-www-form-urlencoded", NULL};
	struct outgoing_request request = {
		.method = "POST", .url = f->source.url, .headers = headers};
	int rc = role_read_token(f);

	if (rc < 0)
		return rc;
	request.body.data = arena_printf(
		f->arena,
		"grant_type=client_credentials&scope=%s.default&client_id=%s"
		"&client_assertion=%s"
		"&client_assertion_type=%s",
		RESOURCE, uri_escape(f->arena, f->source.role, ""),
		uri_escape(f->arena, f->token, ""),
		uri_escape(f->arena, "urn:ietf:params:oauth:client-assertion-type:jwt-bearer",
			   ""));
	request.body.len = strlen(request.body.data);
	return await_token_request(f, &request);
}

static int await_managed_identity(struct role_fetch *f)
{
	const char *const headers[] = {"Metadata: true", NULL};
	const char *path = arena_printf(
		f->arena,
		"metadata/identity/oauth2/token?api-version=2018-02-01&resource=%s%s%s",
		RESOURCE, *f->source.role != '\0' ? "&client_id=" : "",
		uri_escape(f->arena, f->source.role, ""));
	struct outgoing_request request = {.url = join_path(f->arena, f->source.url, path),
					   .headers = headers};
	int rc = await_token_request(f, &request);

	/* The service responds with 404 or 410 while it is being updated. */
	return rc < 0 && (f->error->status == 404 || f->error->status == 410) ? ERR_UNAVAILABLE
									      : rc;
}

static int await_delegation_key(struct role_fetch *f, struct s3_keys *keys)
{
	struct arena *a = f->arena;
	const struct s3_address *at = &f->bucket->address;
	const char *const headers[] = {arena_printf(a, "Authorization: Bearer %s", keys->token),
				       "Content-Type: application/xml",
				       "x-ms-version: " AZURE_VERSION, NULL};
	struct outgoing_request request = {.method = "POST", .headers = headers};
	int rc;

	request.url =
		arena_printf(a, "%s%s%.*s/?comp=userdelegationkey&restype=service", at->scheme,
			     at->host, (int)(strrchr(at->path, '/') - at->path), at->path);
	request.body.data = arena_printf(
		a,
		"<?xml version=\"1.0\" "
		"encoding=\"utf-8\"?><KeyInfo><Start>%s</Start><Expiry>%s</Expiry></KeyInfo>",
		azure_time(a, f->now - AZURE_SKEW_S),
		azure_time(a, f->now + keys->lifetime_ms / 1000 + AZURE_SKEW_S));
	request.body.len = strlen(request.body.data);
	f->what = "cannot obtain a user delegation key";
	f->token = keys->token;
	f->to_store = true;
	rc = await_role_exchange(f, &request);
	if (rc == 0 && !azure_parse_delegation(a, xml_parse(a, f->body), &keys->signer))
		return s3_fail(f->error, ERR_PROTOCOL, "%s: the response has no valid key",
			       f->what);
	return rc;
}

/* Without a delegation key the token still works, and gateways serve the layers themselves. */
static int await_signer(struct role_fetch *f, struct s3_keys *keys)
{
	static struct log_ratelimit limit;
	char quoted[2 * sizeof(f->error->reason)];
	unsigned suppressed;
	int rc = await_delegation_key(f, keys);

	if (rc == 0 || rc == -ECANCELED)
		return rc;
	keys->cannot_presign = arena_strdup(f->arena, f->error->reason);
	if (log_ratelimit_allow(&limit, &suppressed))
		log_warn("cannot redirect pulls to the bucket", "error=%s",
			 log_quote(quoted, sizeof(quoted), f->error->reason,
				   strlen(f->error->reason)));
	return 0;
}

int await_azure_keys(struct role_fetch *f, struct s3_keys *out)
{
	int rc = role_source_is("instance") ? await_managed_identity(f)
					    : await_workload_identity(f);
	int64_t expires;

	if (rc < 0)
		return rc;
	*out = (struct s3_keys){.id = "", .secret = "", .bearer = true};
	out->token = azure_parse_token(f->arena, f->body, f->now, &expires);
	if (out->token == NULL)
		return s3_fail(f->error, ERR_UNAVAILABLE,
			       "%s: the response does not contain a valid access token",
			       f->what);
	out->lifetime_ms = MIN(role_lifetime_ms(f, expires), LIFETIME_MAX_MS);
	if (bucket_redirect() != BUCKET_REDIRECT_NEVER)
		return await_signer(f, out);
	out->cannot_presign = "bucket.redirect is never";
	return 0;
}
