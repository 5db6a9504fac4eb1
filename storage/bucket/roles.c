/*
 * Obtains temporary credentials from STS (web identity), a container agent or the EC2 instance
 * metadata service (IMDSv2). Only the source in bucket.credentials is ever contacted.
 */
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "proto/base/plain_text.h"
#include "proto/json/json_arena.h"
#include "proto/settings/settings.h"
#include "storage/bucket/bucket_private.h"

#define CONTAINER_AGENT "http://169.254.170.2"
#define IMDS		"http://169.254.169.254"
#define RESPONSE_MAX	((size_t)64 * 1024)
#define VALUE_MAX	((size_t)32 * 1024) /* a key or a token */
#define REQUEST_MS	CONNECT_TIMEOUT_MS
#define LIFETIME_MAX_S	(7 * 86400)
#define EXPIRED_MS	10000

struct role_fetch {
	struct bucket *bucket;
	struct arena *arena;
	struct s3_role_source source;
	struct bucket_error *error;
	const char *what;  /* the source, for messages */
	const char *token; /* that the request presents, or NULL */
	struct slice body; /* of the last response */
	int64_t now;	   /* the issuer's time of the last response */
};

static bool source_is(const char *name)
{
	return strcmp(settings()->bucket_credentials, name) == 0;
}

/* The setting if it is not empty, otherwise the environment variable or "". */
static const char *setting_or_variable(const char *setting, const char *variable)
{
	const char *value = *setting != '\0' ? setting : getenv(variable);

	return value != NULL ? value : "";
}

const char *s3_role_source(struct arena *a, struct s3_role_source *out)
{
	const struct settings *s = settings();
	const char *relative =
		setting_or_variable("", "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI");

	*out = (struct s3_role_source){s->bucket_credentials_url, "", ""};
	if (source_is("instance")) {
		out->url = *out->url != '\0' ? out->url : IMDS;
		return NULL;
	}
	if (source_is("container")) {
		out->token_file = setting_or_variable(s->bucket_token_file,
						      "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE");
		out->url = *out->url == '\0' && *relative == '/'
				   ? arena_printf(a, CONTAINER_AGENT "%s", relative)
				   : setting_or_variable(out->url,
							 "AWS_CONTAINER_CREDENTIALS_FULL_URI");
		return *out->url != '\0'
			       ? NULL
			       : "set bucket.credentials_url, because the environment has "
				 "neither AWS_CONTAINER_CREDENTIALS_RELATIVE_URI nor "
				 "AWS_CONTAINER_CREDENTIALS_FULL_URI";
	}
	out->token_file =
		setting_or_variable(s->bucket_token_file, "AWS_WEB_IDENTITY_TOKEN_FILE");
	out->role = setting_or_variable(s->bucket_role, "AWS_ROLE_ARN");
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
static int read_token(struct role_fetch *f)
{
	const char *why = "the file does not contain a token";
	struct slice text;

	if (plain_text_file(f->arena, f->source.token_file, VALUE_MAX, &text, &why) == 0) {
		f->token = first_line(f->arena, text.data);
		if (s3_printable(f->token, VALUE_MAX))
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

static int await_exchange(struct role_fetch *f, struct outgoing_request *request)
{
	const struct settings *s = settings();
	struct outgoing_response *r;
	const struct xml *document;
	int rc;

	request->networks = OUTGOING_ANY_NETWORK;
	request->total_ms = s->bucket_timeout < REQUEST_MS ? s->bucket_timeout : REQUEST_MS;
	/* A proxy would reach its own metadata service, and would see the credentials. */
	request->proxy =
		source_is("web_identity") ? OUTGOING_PROXY_TRUSTED : OUTGOING_PROXY_NONE;
	if (*s->bucket_ca != '\0' && *s->bucket_credentials_url != '\0')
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
	document = xml_child(xml_parse(f->arena, f->body), "Error");
	s3_describe(f->error, f->what, r, document, f->token);
	return r->status >= 500 || r->status == 429 ||
			       s3_code_in(f->error, "Throttling IDPCommunicationError")
		       ? ERR_UNAVAILABLE
		       : ERR_DENIED;
}

/*
 * The lifetime is measured against the response's Date, so a wrong local clock does not affect
 * it. During an outage, IMDS returns expired credentials that AWS still accepts.
 */
static int accept_keys(struct role_fetch *f, struct s3_keys keys, const char *expiration,
		       struct s3_keys *out)
{
	int64_t expires = s3_parse_time(expiration);
	int64_t seconds = expires - f->now - 1; /* both times are rounded down */

	if (!s3_printable(keys.id, VALUE_MAX) || !s3_printable(keys.secret, VALUE_MAX) ||
	    (*keys.token != '\0' && !s3_printable(keys.token, VALUE_MAX)) || expires == 0)
		return s3_fail(f->error, ERR_UNAVAILABLE,
			       "%s: the response does not contain valid credentials", f->what);
	*out = keys;
	out->token = *keys.token != '\0' ? keys.token : NULL;
	out->lifetime_ms = seconds < 0		      ? EXPIRED_MS
			   : seconds == 0	      ? 1000
			   : seconds > LIFETIME_MAX_S ? LIFETIME_MAX_S * 1000LL
						      : seconds * 1000;
	return 0;
}

static const char *json_member(const json_t *object, const char *name)
{
	const char *value = json_string_value(json_object_get(object, name));

	return value != NULL ? value : "";
}

static int accept_json(struct role_fetch *f, struct s3_keys *out)
{
	const json_t *json =
		arena_own_json(f->arena, json_loadb(f->body.data, f->body.len, 0, NULL));
	struct s3_keys keys = {.id = json_member(json, "AccessKeyId"),
			       .secret = json_member(json, "SecretAccessKey"),
			       .token = json_member(json, "Token")};

	return accept_keys(f, keys, json_member(json, "Expiration"), out);
}

static int await_web_identity(struct role_fetch *f, struct s3_keys *out)
{
	const char *const headers[] = {"Content-Type: application/x-www-form-urlencoded", NULL};
	struct outgoing_request request = {
		.method = "POST", .url = f->source.url, .headers = headers};
	const struct xml *result;
	int rc = read_token(f);

	if (rc < 0)
		return rc;
	request.body.data = arena_printf(
		f->arena,
		"Action=AssumeRoleWithWebIdentity&Version=2011-06-15&RoleSessionName=packhouse"
		"%s%s&WebIdentityToken=%s",
		*f->source.role != '\0' ? "&RoleArn=" : "",
		outgoing_url_escape(f->arena, f->source.role),
		outgoing_url_escape(f->arena, f->token));
	request.body.len = strlen(request.body.data);
	rc = await_exchange(f, &request);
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
		rc = read_token(f);
	if (rc < 0)
		return rc;
	if (f->token != NULL && *f->token != '\0')
		headers[0] = arena_printf(f->arena, "Authorization: %s", f->token);
	rc = await_exchange(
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
	rc = await_exchange(f, &request);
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
	rc = await_exchange(f, &request);
	if (rc < 0 && f->error->status == 404)
		return s3_fail(f->error, rc, "%s: the instance has no IAM role", f->what);
	if (rc < 0)
		return rc;
	request.url =
		arena_printf(f->arena, "%s%s", request.url,
			     outgoing_url_escape(f->arena, first_line(f->arena, f->body.data)));
	rc = await_exchange(f, &request);
	return rc < 0 ? rc : accept_json(f, out);
}

int await_s3_role_keys(struct bucket *b, struct arena *a, struct s3_keys *out,
		       struct bucket_error *error)
{
	struct role_fetch f = {.bucket = b, .arena = a, .error = error};
	const char *why = s3_role_source(a, &f.source);

	f.what =
		arena_printf(a, "cannot obtain %s credentials", settings()->bucket_credentials);
	if (why != NULL)
		return s3_fail(error, ERR_DENIED, "%s: %s", f.what, why);
	if (source_is("web_identity"))
		return await_web_identity(&f, out);
	return source_is("container") ? await_container(&f, out) : await_instance(&f, out);
}
