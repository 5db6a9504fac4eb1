/* Authenticates the client to a token endpoint, and parses the response. */
#include "proto/oidc/token_endpoint.h"

#include <string.h>

#include "proto/base/log.h"
#include "proto/base/utf8.h"
#include "proto/json/strict_json.h"
#include "proto/oidc/jwt.h"

constexpr int RESPONSE_MAX = 4 * JWT_ID_MAX; /* the other tokens may list the groups too */
constexpr int RESPONSE_VALUES = 1000;
constexpr int ERROR_MAX = 64;

static const char *read_token(const json_t *json, const char *name, size_t max)
{
	const char *text = strict_json_text(json, name);

	return text != NULL && *text != '\0' && strlen(text) <= max ? text : NULL;
}

struct endpoint_response endpoint_response_parse(struct arena *a, int status, struct slice body)
{
	struct endpoint_response r = {.status = status, .error = "", .limited = status == 429};
	const char *why, *error, *text;
	json_int_t seconds;
	json_t *json;

	if (strict_json_object(a, body.data, body.len, RESPONSE_VALUES, &json, &why) < 0)
		return r;
	error = read_token(json, "error", ERROR_MAX);
	if (error != NULL && error[strspn(error, "abcdefghijklmnopqrstuvwxyz_")] == '\0')
		r.error = error;
	text = strict_json_text(json, "error_description");
	text = text ?: strict_json_text(json, "message") ?: "";
	escape_line(r.description, sizeof(r.description), text, strcspn(text, "\r\n"));
	r.limited |= status == 403 && strstr(text, "rate limit") != NULL;
	if (status != 200 || error != NULL)
		return r;
	r.id_token = read_token(json, "id_token", RESPONSE_MAX);
	r.refresh_token = read_token(json, "refresh_token", REFRESH_TOKEN_MAX);
	r.access_token = read_token(json, "access_token", RESPONSE_MAX);
	r.granted = r.id_token != NULL || r.access_token != NULL;
	seconds = json_integer_value(json_object_get(json, "refresh_expires_in"));
	r.refresh_expires_in = seconds > 0 && seconds <= INT32_MAX ? (int32_t)seconds : 0;
	return r;
}

bool endpoint_refused_grant(const struct endpoint_response *r)
{
	/* Only the first is standard here. Entra ID also sends the next two. */
	static const char *const refusals[] = {"invalid_grant", "interaction_required",
					       "consent_required", "access_denied"};

	for (size_t i = 0; i < countof(refusals); i++)
		if (strcmp(r->error, refusals[i]) == 0)
			return !r->limited;
	return false;
}

int await_token_endpoint(struct outgoing *client, struct arena *a,
			 const struct token_endpoint *endpoint, const char *grant,
			 struct endpoint_response *out)
{
	const char *id = uri_escape(a, endpoint->client_id, "");
	const char *secret = uri_escape(a, endpoint->client_secret, "");
	struct fetch_form form = {.body = grant, .timeout_ms = endpoint->timeout_ms};
	struct slice body;
	int64_t retry_after = -1;
	int status;

	if (*secret == '\0') {
		form.body = arena_printf(a, "%s&client_id=%s", grant, id);
	} else if (endpoint->secret_in_form) {
		form.body =
			arena_printf(a, "%s&client_id=%s&client_secret=%s", grant, id, secret);
	} else {
		form.user = id;
		form.password = secret;
	}
	status = await_fetch_form(client, a, endpoint->url, &form, RESPONSE_MAX, &body,
				  &retry_after);
	*out = status < 0 ? (struct endpoint_response){.error = ""}
			  : endpoint_response_parse(a, status, body);
	out->retry_after = retry_after;
	out->limited |= status == 403 && retry_after >= 0;
	if (status < 500)
		return status < 0 ? status : 0;
	log_warn("outgoing request failed", "url=\"%s\" status=%d", endpoint->url, status);
	return ERR_UNAVAILABLE;
}
