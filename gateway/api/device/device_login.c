/* The device authorization grant (RFC 8628) at GitHub's paths, and the route of its approval
 * page. */
#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "gateway/api/object.h"
#include "gateway/auth/auth.h"
#include "gateway/auth/session.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "metadb/credentials/device_logins.h"
#include "metadb/credentials/token_text.h"
#include "proto/json/strict_json.h"

constexpr int FORM_MAX = 4096;
constexpr int DEVICE_CODE_LEN = 40;
constexpr int SUFFIX_LEN = 7;
constexpr int USER_CODE_LEN = 8;
#define GRANT_TYPE "urn:ietf:params:oauth:grant-type:device_code"

static int reply_oauth_error(struct request *rq, int status, const char *error,
			     const char *description)
{
	return api_json_reply(
		rq, status,
		json_pack("{ss ss}", "error", error, "error_description", description));
}

static int refuse_login(struct request *rq, int rc)
{
	static const char *const errors[DEVICE_STATUSES][2] = {
		[DEVICE_DISABLED] = {"device_flow_disabled",
				     "a site administrator has turned device login off"},
		[DEVICE_THROTTLED] = {"slow_down",
				      "too many logins from this address: wait a minute"},
		[DEVICE_EXPIRED] = {"expired_token",
				    "the code has expired or was used: log in again"},
		[DEVICE_PENDING] = {"authorization_pending", "the login is not approved yet"},
		[DEVICE_SLOW_DOWN] = {"slow_down", "add 5 seconds to the polling interval"},
		[DEVICE_DENIED] = {"access_denied", "the login was denied in the browser"},
		[DEVICE_SESSION_ENDED] =
			{"access_denied",
			 "the approving browser session has ended: log in again"},
		[DEVICE_TOO_MANY_TOKENS] =
			{"access_denied",
			 "you have too many tokens: revoke one and log in again"},
	};

	if (rc < 0)
		return reply_failure(rq, rc, "processing a device login");
	if (rc == DEVICE_THROTTLED)
		reply_header(rq, "Retry-After", "60");
	return reply_oauth_error(rq, rc == DEVICE_THROTTLED ? 429 : 400, errors[rc][0],
				 errors[rc][1]);
}

/* Like GitHub, this also accepts a JSON object, which Octokit sends. */
static int parse_form(struct arena *a, struct slice body, struct uri_query *form)
{
	const char *name, *why;
	json_t *object, *value;

	if (strict_json_object(a, body.data, body.len, URI_QUERY_MAX, &object, &why) < 0)
		return uri_query_parse(a, body, form);
	form->count = 0;
	form->pairs = arena_alloc(a, json_object_size(object) * sizeof(*form->pairs));
	json_object_foreach(object, name, value)
		if (json_is_string(value))
			form->pairs[form->count++] =
				(struct uri_pair){name, json_string_value(value)};
	return 0;
}

/* The end of a device code, which binds the code to the client that has requested it. */
static const char *client_suffix(struct arena *a, const char *client_id)
{
	unsigned char hash[TOKEN_HASH_BYTES];

	token_hash(client_id, strlen(client_id), hash);
	return arena_printf(a, "-%02x%02x%02x", hash[0], hash[1], hash[2]);
}

/* Reads a form that must have the parameter `required`. Returns 0, or the status of an error
 * response. */
static int await_form(struct request *rq, const char *required, struct uri_query *form)
{
	struct slice body;
	int rc, status = await_session_admit_form(rq);

	if (status != 0)
		return status;
	rc = await_body_all(rq, FORM_MAX, &body);
	if (rc < 0 && rc != ERR_LIMIT)
		return reply_failure(rq, rc, "reading the form");
	if (rc == 0 && parse_form(rq->arena, body, form) == 0 &&
	    uri_query_get(form, required, 0) != NULL)
		return 0;
	return reply_oauth_error(
		rq, 400, "invalid_request",
		arena_printf(rq->arena,
			     "the body must be a form or JSON of at most %d bytes with %s",
			     FORM_MAX, required));
}

/* An unknown name sets all bits. `workflow` and `gist` are dropped, because they allow nothing.
 */
static unsigned requested_scopes(const char *text)
{
	unsigned scopes = 0, bit;

	while (text != NULL && *(text += strspn(text, " ,")) != '\0') {
		size_t len = strcspn(text, " ,");

		scopes |= scope_parse(text, len, &bit) == 0 ? bit : ~0U;
		text += len;
	}
	return scopes & ~(unsigned)(SCOPE_WORKFLOW | SCOPE_GIST);
}

/* The alphabet of RFC 8628, section 6.1, which forms no words. */
static void make_user_code(char code[USER_CODE_LEN + 1])
{
	static const char letters[] = "BCDFGHJKLMNPQRSTVWXZ";
	char digits[17];
	uint64_t number;

	session_random(digits, sizeof(digits) - 1);
	number = strtoull(digits, NULL, 16);
	for (int i = 0; i < USER_CODE_LEN; i++, number /= strlen(letters))
		code[i] = letters[number % strlen(letters)];
	code[USER_CODE_LEN] = '\0';
}

/* Returns the text without the characters in `separators`. */
static char *without(struct arena *a, const char *text, const char *separators)
{
	char *copy = arena_alloc(a, strlen(text) + 1);

	for (char *end = copy; *text != '\0'; text++)
		if (strchr(separators, *text) == NULL)
			*end++ = *text;
	return copy;
}

int login_device_code(struct request *rq)
{
	char device[DEVICE_CODE_LEN + 1], user[USER_CODE_LEN + 1], names[SCOPE_NAMES_MAX];
	struct session_new session = session_wanted(rq);
	struct uri_query form;
	unsigned scopes;
	int rc, status = await_form(rq, "client_id", &form);

	if (status != 0)
		return status;
	scopes = requested_scopes(uri_query_get(&form, "scope", 0));
	if ((scopes & ~scope_closure(session.scopes)) != 0)
		return reply_oauth_error(
			rq, 400, "invalid_scope",
			arena_printf(rq->arena,
				     "a device login grants only the scopes %s "
				     "and those that they include",
				     scope_names(session.scopes, names, sizeof(names))));
	session_random(device, DEVICE_CODE_LEN);
	memcpy(device + DEVICE_CODE_LEN - SUFFIX_LEN,
	       client_suffix(rq->arena, uri_query_get(&form, "client_id", 0)), SUFFIX_LEN);
	make_user_code(user);
	rc = await_device_login_start(rq->worker->metadb, rq->arena, device, user, scopes,
				      session.address);
	if (rc != DEVICE_OK)
		return refuse_login(rq, rc);
	return api_json_reply(rq, 200,
			      json_pack("{ss ss ss+ si si}", "device_code", device, "user_code",
					arena_printf(rq->arena, "%.4s-%s", user, user + 4),
					"verification_uri", request_base_url(rq),
					"/login/device", "expires_in", DEVICE_CODE_SECONDS,
					"interval", DEVICE_POLL_SECONDS));
}

int login_device_token(struct request *rq)
{
	char token[TOKEN_TEXT_LEN + 1], names[SCOPE_NAMES_MAX];
	struct actor who = {.remote = rq->client.remote};
	struct uri_query form;
	const char *grant, *code, *client, *suffix;
	json_t *row;
	int rc, status = await_form(rq, "device_code", &form);

	if (status != 0)
		return status;
	grant = uri_query_get(&form, "grant_type", 0);
	if (grant == NULL || strcmp(grant, GRANT_TYPE) != 0)
		return reply_oauth_error(rq, 400, "unsupported_grant_type",
					 "grant_type must be " GRANT_TYPE);
	code = uri_query_get(&form, "device_code", 0);
	client = uri_query_get(&form, "client_id", 0);
	suffix = strchr(code, '-');
	/* Release 0.5.0 neither requires client_id here nor adds the suffix. */
	if (client != NULL && suffix != NULL &&
	    strcmp(suffix, client_suffix(rq->arena, client)) != 0)
		return reply_oauth_error(rq, 400, "invalid_grant",
					 "the code was requested with another client_id");
	rc = await_device_login_redeem(rq->worker->metadb, rq->arena, &who, code, token, &row);
	if (rc != DEVICE_OK)
		return refuse_login(rq, rc);
	scope_names((unsigned)row_int(row, "scopes"), names, sizeof(names));
	return api_json_reply(rq, 200,
			      json_pack("{ss ss ss si}", "access_token", token, "token_type",
					"bearer", "scope", without(rq->arena, names, ","),
					"expires_in", (int)row_int(row, "lifetime")));
}

int login_device_revoke(struct request *rq)
{
	struct actor who = {.remote = rq->client.remote};
	struct uri_query form;
	int rc, status = await_form(rq, "token", &form);

	if (status != 0)
		return status;
	rc = await_device_logout(rq->worker->metadb, rq->arena, &who,
				 uri_query_get(&form, "token", 0));
	return rc < 0 ? refuse_login(rq, rc) : api_json_reply(rq, 200, json_object());
}

int api_device_login_review(struct request *rq)
{
	struct actor who = auth_actor(rq);
	const char *typed;
	char *code;
	json_t *body, *row;
	int rc, status = await_api_json(rq, &body);

	if (status != 0)
		return status;
	if (rq->caller->kind != TOKEN_SESSION)
		return reply_api_error(rq, 403,
				       "[device_needs_session] "
				       "Only a browser session can review a device login");
	typed = api_json_text(rq, body, "DeviceLogin", "user_code", true, &status);
	if (status != 0)
		return status;
	code = without(rq->arena, typed, "- ");
	for (char *c = code; *c != '\0'; c++)
		*c = (char)toupper((unsigned char)*c);
	rc = await_device_login_review(rq->worker->metadb, rq->arena, &who, code,
				       strict_json_text(body, "decision"), &row);
	if (rc < 0)
		return refuse_login(rq, rc);
	if (rc == DEVICE_THROTTLED) {
		reply_header(rq, "Retry-After", "900");
		return reply_api_error(rq, 429,
				       "[device_code_guesses] Too many incorrect codes");
	}
	if (rc != DEVICE_OK)
		return reply_api_error(
			rq, 404,
			"[device_code_unknown] "
			"The code is incorrect, has expired or was already used");
	return api_json_reply(rq, 200, api_object(rq, row));
}
