/*
 * Two-factor sign-in: the check of codes, /api/v3/session/two-factor-secret, …/user/two-factor
 * and …/admin/users/{username}/two-factor. README.md has the rules.
 *
 * No step keeps state for the next one. The client repeats its request with the code, and sends
 * a new secret back together with a code that proves that the authenticator has it.
 */
#include "gateway/api/sign_in/two_factor.h"

#include <ctype.h>
#include <qrencode.h>
#include <string.h>

#include "gateway/api/object.h"
#include "gateway/api/owner.h"
#include "gateway/api/sign_in/directory_sign_in.h"
#include "gateway/api/tokens/token.h"
#include "gateway/auth/auth.h"
#include "gateway/auth/session.h"
#include "gateway/http/uri.h"
#include "gateway/identity/totp.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "metadb/credentials/two_factor.h"
#include "metadb/secrets/secrets.h"
#include "proto/base/hex.h"
#include "proto/json/json_arena.h"
#include "proto/json/strict_json.h"

#define RESOURCE "TwoFactor"
constexpr int RECOVERY_CODES = 10;
constexpr int RECOVERY_DIGITS = 20; /* 80 bits, which need no slow hash */

int two_factor_refuse_unenrolled(struct request *rq)
{
	return reply_api_error(rq, 403,
			       "[two_factor_enrollment_required] This site requires two-factor "
			       "sign-in. Set it up by signing in with a browser");
}

static int refuse_without_code(struct request *rq)
{
	return reply_api_error(
		rq, 403,
		"[two_factor_required] This account uses two-factor sign-in. Repeat "
		"the request with a code from your authenticator app, or a "
		"recovery code");
}

static int refuse_not_enrolled(struct request *rq)
{
	return reply_api_error(rq, 409,
			       "[two_factor_off] The account does not use two-factor sign-in");
}

/* A member in lower case, without spaces and hyphens; "" if it is absent. */
static const char *typed_code(struct arena *a, const json_t *body, const char *field)
{
	const char *text = strict_json_text(body, field);
	char *code = arena_strdup(a, text != NULL ? text : ""), *end = code;

	for (const char *c = code; *c != '\0'; c++)
		if (*c != ' ' && *c != '-')
			*end++ = (char)tolower((unsigned char)*c);
	*end = '\0';
	return code;
}

static const char *recovery_hash(struct arena *a, const char *code)
{
	unsigned char hash[TOKEN_HASH_BYTES];
	char *hex = arena_alloc(a, 2 * sizeof(hash) + 1);

	token_hash(code, RECOVERY_DIGITS, hash);
	hex_encode(hash, sizeof(hash), hex);
	return hex;
}

static void add_recovery_codes(struct arena *a, struct second_factor *f)
{
	json_t *hashes = json_array();

	f->recovery_codes = arena_own_json(a, json_array());
	for (int i = 0; i < RECOVERY_CODES; i++) {
		char c[RECOVERY_DIGITS + 1];

		session_random(c, RECOVERY_DIGITS);
		json_array_append_new(hashes, json_string(recovery_hash(a, c)));
		json_array_append_new(f->recovery_codes, json_sprintf("%.5s-%.5s-%.5s-%.5s", c,
								      c + 5, c + 10, c + 15));
	}
	json_object_set_new(f->proof, "recovery_hashes", hashes);
}

static int await_state(struct request *rq, int64_t account_id, json_t **state)
{
	int rc = await_two_factor_get(rq->worker->metadb, rq->arena, account_id, state);

	return rc < 0 ? reply_failure(rq, rc, "looking up a second factor") : 0;
}

static int await_new_secret(struct request *rq, const json_t *body, int64_t now,
			    struct second_factor *f)
{
	const char *secret = strict_json_text(body, "new_secret");
	int64_t step;
	int rc;

	if (secret == NULL)
		return 0;
	step = totp_find_step(secret, typed_code(rq->arena, body, "new_code"), now);
	if (step == 0)
		return api_json_wrong(
			rq, RESOURCE, "new_code",
			"[two_factor_new_code time] must be the current code of the "
			"new secret; check that your device's clock agrees with "
			"the registry's, %s",
			api_json_time(rq->arena, now));
	rc = await_secret_encrypt(rq->worker->metadb, rq->arena, SECRET_TWO_FACTOR, &secret);
	if (rc < 0)
		return reply_failure(rq, rc, "encrypting a two-factor secret");
	json_object_set_new(f->proof, "secret", json_string(secret));
	json_object_set_new(f->proof, "step", json_integer(step));
	add_recovery_codes(rq->arena, f);
	return 0;
}

static int await_use_code(struct request *rq, int64_t account_id, const json_t *state,
			  const char *code)
{
	struct actor who = {.remote = rq->client.remote};
	const char *secret = row_text(state, "_secret"), *hash = NULL;
	int64_t step = 0;
	int rc;

	if (*code == '\0')
		return refuse_without_code(rq);
	if (strlen(code) == RECOVERY_DIGITS)
		hash = recovery_hash(rq->arena, code);
	else if (secret_decrypt(rq->arena, SECRET_TWO_FACTOR, &secret) == 0)
		step = totp_find_step(secret, code, row_int(state, "_now"));
	else
		return reply_api_error(
			rq, 403,
			"[two_factor_unreadable] This gateway cannot decrypt your "
			"two-factor secret. Use a recovery code, or ask the "
			"operator to restore cluster.secrets_key_file");
	rc = await_two_factor_use(rq->worker->metadb, rq->arena, &who, account_id, step, hash);
	if (rc == ERR_DENIED)
		return reply_api_error(
			rq, 403,
			"[two_factor_wrong] The code is incorrect or was already "
			"used. Wait for the next code, or use a recovery code");
	if (rc <= 0)
		return rc == 0 ? 0 : reply_failure(rq, rc, "checking a two-factor code");
	reply_header(rq, "Retry-After", "%d", rc);
	return reply_api_error(
		rq, 429,
		"[two_factor_throttled] Too many incorrect codes. Wait before you try again, "
		"or use a recovery code. If you did not enter them, change your password");
}

int await_second_factor(struct request *rq, const json_t *body, int64_t account_id,
			struct second_factor *out)
{
	json_t *state;
	int status = await_state(rq, account_id, &state);

	*out = (struct second_factor){.proof = arena_own_json(rq->arena, json_object())};
	/* The new secret comes first, so that a mistake there costs no recovery code. */
	if (status == 0)
		status = await_new_secret(rq, body, row_int(state, "_now"), out);
	if (status != 0 || !row_bool(state, "enabled"))
		return status;
	status = await_use_code(rq, account_id, state, typed_code(rq->arena, body, "code"));
	if (status == 0)
		json_object_set_new(out->proof, "account", json_integer(account_id));
	return status;
}

static int await_own_password(struct request *rq, const json_t *body)
{
	struct password_attempt attempt = {.login = rq->caller->login,
					   .signed_in = true,
					   .password = strict_json_text(body, "password")};
	int status;

	if (attempt.password == NULL)
		return api_json_invalid(rq, RESOURCE, "password", "missing_field");
	status = await_password_verify(rq, &attempt);
	if (status == 0 && !attempt.correct)
		status = await_directory_confirm(rq, &attempt);
	if (status != 0 || attempt.correct)
		return status;
	return await_refuse_password(rq, "[password_wrong] Incorrect password");
}

int await_reauthenticate(struct request *rq, const json_t *body, struct second_factor *out)
{
	int status = await_own_password(rq, body);

	return status != 0 ? status
			   : await_second_factor(rq, body, rq->caller->account_id, out);
}

/* One string per row, with 1 for a dark module. */
static json_t *qr_rows(const char *text)
{
	QRcode *qr = QRcode_encodeString8bit(text, 0, QR_ECLEVEL_M);
	json_t *rows = json_array();
	size_t width = qr != NULL ? (size_t)qr->width : 0;

	for (size_t y = 0; y < width; y++) {
		char *row = (char *)qr->data + y * width;

		for (size_t x = 0; x < width; x++)
			row[x] = row[x] & 1 ? '1' : '0';
		json_array_append_new(rows, json_stringn(row, width));
	}
	QRcode_free(qr);
	return rows;
}

int api_two_factor_secret_create(struct request *rq)
{
	char secret[TOTP_SECRET_LEN + 1], *label;
	const char *login = NULL, *uri;
	json_t *body;
	int status = await_session_admit_form(rq);

	if (status == 0)
		status = await_api_json(rq, &body);
	if (status == 0)
		login = api_json_text(rq, body, RESOURCE, "login", true, &status);
	if (status != 0)
		return status;
	totp_secret_make(secret);
	/* A short label bounds the work of the QR code. */
	label = arena_printf(rq->arena, "%.39s@%.64s", login, request_host(rq));
	/* The URI format reserves the colon, even if escaped, for the end of the issuer. */
	for (char *colon = strchr(label, ':'); colon != NULL; colon = strchr(colon, ':'))
		*colon = '_';
	uri = arena_printf(rq->arena, "otpauth://totp/Packhouse:%s?secret=%s&issuer=Packhouse",
			   uri_escape(rq->arena, label, "@"), secret);
	return api_json_reply(rq, 200,
			      json_pack("{s:s, s:s, s:o}", "secret", secret, "uri", uri,
					"qr_code", qr_rows(uri)));
}

static int await_own_state(struct request *rq, json_t **state)
{
	int rc, status = await_state(rq, rq->caller->account_id, state);

	if (status != 0)
		return status;
	rc = await_two_factor_replaceable(rq->worker->metadb, auth_actor(rq).token_id);
	if (rc > 0)
		json_object_set_new(*state, "replaceable", json_true());
	return rc < 0 ? reply_failure(rq, rc, "looking up the session") : 0;
}

int api_two_factor_get(struct request *rq)
{
	json_t *state;
	int status = api_token_manager(rq);

	if (status == 0)
		status = await_own_state(rq, &state);
	return status != 0 ? status : api_json_reply(rq, 200, api_object(rq, state));
}

/* Reads the body and the state for a change of the caller's own second factor. */
static int await_change(struct request *rq, json_t **body, json_t **state)
{
	int status = api_token_manager(rq);

	if (status == 0)
		status = await_api_json(rq, body);
	return status != 0 ? status : await_own_state(rq, state);
}

/* Like await_reauthenticate(), but the code of the sign-in may count for a new secret. */
static int await_store_proof(struct request *rq, const json_t *body, const json_t *state,
			     struct second_factor *out)
{
	int status;

	if (json_object_get(state, "replaceable") == NULL ||
	    strict_json_text(body, "new_secret") == NULL)
		return await_reauthenticate(rq, body, out);
	status = await_own_password(rq, body);
	if (status != 0)
		return status;
	out->proof = arena_own_json(
		rq->arena, json_pack("{s:I}", "account", (json_int_t)rq->caller->account_id));
	return await_new_secret(rq, body, row_int(state, "_now"), out);
}

static int await_store(struct request *rq, const json_t *body, const json_t *state)
{
	struct actor who = auth_actor(rq);
	struct second_factor f = {};
	int rc, status = await_store_proof(rq, body, state, &f);

	if (status != 0)
		return status;
	if (f.recovery_codes == NULL)
		add_recovery_codes(rq->arena, &f);
	rc = await_two_factor_store(rq->worker->metadb, &who, f.proof);
	if (rc == ERR_DENIED)
		return refuse_without_code(rq);
	if (rc < 0)
		return reply_failure(rq, rc, "storing a second factor");
	return api_json_reply(rq, 200, json_pack("{s:O}", "recovery_codes", f.recovery_codes));
}

int api_two_factor_put(struct request *rq)
{
	json_t *body, *state;
	int status = await_change(rq, &body, &state);

	if (status == 0)
		api_json_text(rq, body, RESOURCE, "new_secret", true, &status);
	return status != 0 ? status : await_store(rq, body, state);
}

int api_two_factor_codes_create(struct request *rq)
{
	json_t *body, *state;
	int status = await_change(rq, &body, &state);

	if (status != 0)
		return status;
	return row_bool(state, "enabled") ? await_store(rq, body, state)
					  : refuse_not_enrolled(rq);
}

static int await_remove(struct request *rq, int64_t account_id)
{
	struct actor who = auth_actor(rq);
	int rc = await_two_factor_remove(rq->worker->metadb, &who, account_id);

	if (rc == ERR_NOT_FOUND)
		return refuse_not_enrolled(rq);
	return rc < 0 ? reply_failure(rq, rc, "removing a second factor") : reply(rq, 204);
}

int api_two_factor_delete(struct request *rq)
{
	struct second_factor f;
	json_t *body, *state;
	int status = await_change(rq, &body, &state);

	if (status != 0)
		return status;
	if (!row_bool(state, "enabled"))
		return refuse_not_enrolled(rq);
	if (row_bool(state, "required"))
		return reply_api_error(
			rq, 409,
			"[two_factor_mandatory] This site requires two-factor sign-in. "
			"You can replace your authenticator, but not remove it");
	status = await_reauthenticate(rq, body, &f);
	return status != 0 ? status : await_remove(rq, rq->caller->account_id);
}

int api_admin_two_factor_delete(struct request *rq)
{
	struct account user;
	int status = await_api_account(rq, "username", ACCOUNT_USER, &user);

	if (status != 0)
		return status;
	if (user.id == rq->caller->account_id)
		return reply_api_error(
			rq, 403,
			"[two_factor_own login] You cannot reset your own second "
			"factor. Ask another site administrator, or run "
			"`packhouse-metadb reset-two-factor --config FILE --login %s` "
			"on the server",
			user.login);
	return await_remove(rq, user.id);
}
