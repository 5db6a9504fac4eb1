/*
 * Obtains temporary credentials from STS (web identity), a container agent or the EC2 instance
 * metadata service (IMDSv2). Only the source in bucket.credentials is ever contacted.
 * azure_roles.c shares the `role_` functions.
 */
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "proto/base/plain_text.h"
#include "proto/json/json_arena.h"
#include "proto/settings/settings.h"
#include "storage/bucket/bucket_private.h"

#define CONTAINER_AGENT "http://169.254.170.2"
constexpr size_t RESPONSE_MAX = 64 * 1024;
constexpr long REQUEST_MS = CONNECT_TIMEOUT_MS;
constexpr int LIFETIME_MAX_S = 7 * 86400;
constexpr int EXPIRED_MS = 10000;

bool role_source_is(const char *name)
{
	return strcmp(settings()->bucket_credentials, name) == 0;
}

const char *role_setting(const char *setting, const char *variable)
{
	const char *value = *setting != '\0' ? setting : getenv(variable);

	return value != NULL ? value : "";
}

const char *s3_role_source(struct arena *a, struct s3_role_source *out)
{
	const struct settings *s = settings();
	const char *relative = role_setting("", "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI");

	*out = (struct s3_role_source){s->bucket_credentials_url, "", ""};
	if (role_source_is("instance")) {
		out->url = *out->url != '\0' ? out->url : IMDS;
		return NULL;
	}
	if (role_source_is("container")) {
		out->token_file = role_setting(s->bucket_token_file,
					       "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE");
		out->url =
			*out->url == '\0' && *relative == '/'
				? arena_printf(a, CONTAINER_AGENT "%s", relative)
				: role_setting(out->url, "AWS_CONTAINER_CREDENTIALS_FULL_URI");
		return *out->url != '\0'
			       ? NULL
			       : "set bucket.credentials_url, because the environment has "
				 "neither AWS_CONTAINER_CREDENTIALS_RELATIVE_URI nor "
				 "AWS_CONTAINER_CREDENTIALS_FULL_URI";
	}
	out->token_file = role_setting(s->bucket_token_file, "AWS_WEB_IDENTITY_TOKEN_FILE");
	out->role = role_setting(s->bucket_role, "AWS_ROLE_ARN");
	if (*out->token_file == '\0')
		return "set bucket.token_file, because the environment has no "
		       "AWS_WEB_IDENTITY_TOKEN_FILE";
	if (*out->url !=
	    '\0') /* MinIO's STS can take the policy from the token, without a role */
		return NULL;
	out->url = s3_aws_url(a, "sts");
	return *out->role != '\0'
		       ? NULL
		       : "set bucket.role, because the environment has no AWS_ROLE_ARN";
}

static const char *first_line(struct arena *a, const char *text)
{
	text += strspn(text, " \t\r\n");
	for (size_t len = strcspn(text, "\r\n");; len--)
		if (len == 0 || (text[len - 1] != ' ' && text[len - 1] != '\t'))
			return arena_memdup(a, text, len);
}

/* The file is read for each renewal, because Kubernetes replaces the token. */
int role_read_token(struct role_fetch *f)
{
	const char *why = "the file does not contain a token";
	struct slice text;

	if (plain_text_file(f->arena, f->source.token_file, ROLE_VALUE_MAX, &text, &why) == 0) {
		f->token = first_line(f->arena, text.data);
		if (s3_printable(f->token, ROLE_VALUE_MAX))
			return 0;
	}
	return s3_fail(f->error, ERR_DENIED, "%s: token file %s: %s", f->what,
		       f->source.token_file, why);
}

/* An agent on this machine shares its clock, and so needs the same correction. */
static int64_t time_of_response(const struct role_fetch *f, const struct outgoing_response *r)
{
	int64_t date = s3_parse_time(outgoing_header(r, "Date")), local = time(NULL);

	if (date == 0)
		date = local;
	return llabs(date - local) <= SKEW_TOLERANCE_S ? date + f->bucket->clock_offset : date;
}

int await_role_exchange(struct role_fetch *f, struct outgoing_request *request)
{
	const struct settings *s = settings();
	struct outgoing_response *r;
	const struct xml *document;
	int rc;

	request->networks = OUTGOING_ANY_NETWORK;
	request->total_ms = s->bucket_timeout < REQUEST_MS ? s->bucket_timeout : REQUEST_MS;
	/* A proxy would reach its own metadata service, and would see the credentials. */
	request->proxy = f->to_store || role_source_is("web_identity") ? OUTGOING_PROXY_TRUSTED
								       : OUTGOING_PROXY_NONE;
	if (*s->bucket_ca != '\0' && (f->to_store || *s->bucket_credentials_url != '\0'))
		request->ca_file = s->bucket_ca;
	rc = await_outgoing(f->bucket->outgoing, f->arena, request, &r);
	if (rc == 0)
		rc = await_outgoing_body(r, RESPONSE_MAX, &f->body);
	if (rc < 0)
		return s3_fail(f->error, rc == -ECANCELED ? rc : ERR_UNAVAILABLE, "%s: %s",
			       f->what, r->reason);
	f->now = time_of_response(f, r);
	if (r->status == 200)
		return 0;
	document = xml_parse(f->arena, f->body);
	s3_describe(f->error, f->what, r, f->to_store ? document : xml_child(document, "Error"),
		    f->token);
	return r->status >= 500 || r->status == 429 ||
			       s3_code_in(f->error, "Throttling IDPCommunicationError")
		       ? ERR_UNAVAILABLE
		       : ERR_DENIED;
}

/*
 * The lifetime is measured against the response's Date, so a wrong local clock does not affect
 * it. During an outage, IMDS returns expired credentials that AWS still accepts.
 */
int64_t role_lifetime_ms(const struct role_fetch *f, int64_t expires)
{
	int64_t seconds = expires - f->now - 1; /* both times are rounded down */

	return seconds < 0		  ? EXPIRED_MS
	       : seconds == 0		  ? 1000
	       : seconds > LIFETIME_MAX_S ? LIFETIME_MAX_S * 1000LL
					  : seconds * 1000;
}

static int accept_keys(struct role_fetch *f, struct s3_keys keys, const char *expiration,
		       struct s3_keys *out)
{
	int64_t expires = s3_parse_time(expiration);

	if (!s3_printable(keys.id, ROLE_VALUE_MAX) ||
	    !s3_printable(keys.secret, ROLE_VALUE_MAX) ||
	    (*keys.token != '\0' && !s3_printable(keys.token, ROLE_VALUE_MAX)) || expires == 0)
		return s3_fail(f->error, ERR_UNAVAILABLE,
			       "%s: the response does not contain valid credentials", f->what);
	*out = keys;
	out->token = *keys.token != '\0' ? keys.token : NULL;
	out->lifetime_ms = role_lifetime_ms(f, expires);
	return 0;
}

const char *role_json_text(const json_t *object, const char *name)
{
	const char *value = json_string_value(json_object_get(object, name));

	return value != NULL ? value : "";
}

static int accept_json(struct role_fetch *f, struct s3_keys *out)
{
	const json_t *json =
		arena_own_json(f->arena, json_loadb(f->body.data, f->body.len, 0, NULL));
	struct s3_keys keys = {.id = role_json_text(json, "AccessKeyId"),
			       .secret = role_json_text(json, "SecretAccessKey"),
			       .token = role_json_text(json, "Token")};

	return accept_keys(f, keys, role_json_text(json, "Expiration"), out);
}

static int await_web_identity(struct role_fetch *f, struct s3_keys *out)
{
	const char *const headers[] = {"Content-Type: application/x-www-form-urlencoded", NULL};
	struct outgoing_request request = {
		.method = "POST", .url = f->source.url, .headers = headers};
	const struct xml *result;
	int rc = role_read_token(f);

	if (rc < 0)
		return rc;
	request.body.data = arena_printf(
		f->arena,
		"Action=AssumeRoleWithWebIdentity&Version=2011-06-15&RoleSessionName=packhouse"
		"%s%s&WebIdentityToken=%s",
		*f->source.role != '\0' ? "&RoleArn=" : "",
		uri_escape(f->arena, f->source.role, ""), uri_escape(f->arena, f->token, ""));
	request.body.len = strlen(request.body.data);
	rc = await_role_exchange(f, &request);
	if (rc < 0)
		return rc;
	result = xml_child(xml_parse(f->arena, f->body), "AssumeRoleWithWebIdentityResult");
	result = xml_child(result, "Credentials");
	return accept_keys(f,
			   (struct s3_keys){.id = xml_text(result, "AccessKeyId"),
					    .secret = xml_text(result, "SecretAccessKey"),
					    .token = xml_text(result, "SessionToken")},
			   xml_text(result, "Expiration"), out);
}

static int await_container(struct role_fetch *f, struct s3_keys *out)
{
	const char *headers[2] = {NULL};
	int rc = 0;

	f->token = getenv("AWS_CONTAINER_AUTHORIZATION_TOKEN");
	if (*f->source.token_file != '\0')
		rc = role_read_token(f);
	if (rc < 0)
		return rc;
	if (f->token != NULL && *f->token != '\0')
		headers[0] = arena_printf(f->arena, "Authorization: %s", f->token);
	rc = await_role_exchange(
		f, &(struct outgoing_request){.url = f->source.url, .headers = headers});
	return rc < 0 ? rc : accept_json(f, out);
}

static int await_instance(struct role_fetch *f, struct s3_keys *out)
{
	const char *headers[2] = {"X-aws-ec2-metadata-token-ttl-seconds: 60"};
	struct outgoing_request request = {.method = "PUT", .headers = headers};
	int len = (int)strlen(f->source.url);
	int rc;

	len -= f->source.url[len - 1] == '/';
	request.url = arena_printf(f->arena, "%.*s/latest/api/token", len, f->source.url);
	rc = await_role_exchange(f, &request);
	if (rc == ERR_UNAVAILABLE && f->error->status == 0)
		return s3_fail(f->error, rc,
			       "%s (in a container, the instance's metadata options need a "
			       "response hop limit of 2)",
			       f->error->reason);
	if (rc < 0)
		return rc;
	f->token = first_line(f->arena, f->body.data);
	headers[0] = arena_printf(f->arena, "X-aws-ec2-metadata-token: %s", f->token);
	request.method = "GET";
	request.url = arena_printf(f->arena, "%.*s/latest/meta-data/iam/security-credentials/",
				   len, f->source.url);
	rc = await_role_exchange(f, &request);
	if (rc < 0 && f->error->status == 404)
		return s3_fail(f->error, rc, "%s: the instance has no IAM role", f->what);
	if (rc < 0)
		return rc;
	request.url =
		arena_printf(f->arena, "%s%s", request.url,
			     uri_escape(f->arena, first_line(f->arena, f->body.data), ""));
	rc = await_role_exchange(f, &request);
	return rc < 0 ? rc : accept_json(f, out);
}

int await_aws_keys(struct role_fetch *f, struct s3_keys *out)
{
	if (role_source_is("web_identity"))
		return await_web_identity(f, out);
	return role_source_is("container") ? await_container(f, out) : await_instance(f, out);
}

int await_s3_role_keys(struct bucket *b, struct arena *a, struct s3_keys *out,
		       struct bucket_error *error)
{
	struct role_fetch f = {.bucket = b, .arena = a, .error = error};
	const char *why = b->dialect->role_source(a, &f.source);

	f.what =
		arena_printf(a, "cannot obtain %s credentials", settings()->bucket_credentials);
	if (why != NULL)
		return s3_fail(error, ERR_DENIED, "%s: %s", f.what, why);
	return b->dialect->await_role_keys(&f, out);
}
