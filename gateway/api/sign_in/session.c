/*
 * Signing in and out, and passwords: /api/v3/session, /api/v3/user/sessions, …/user/password,
 * /api/v3/password (with a setup token of a site admin),
 * …/admin/users/{username}/password-setup. And /api/v3/session/elevation, with which site
 * admins act as such in a browser.
 *
 * An unknown login, an account without a password and a wrong password get the same answer
 * after the same time.
 */
#include <string.h>
#include <time.h>

#include "gateway/api/owner.h"
#include "gateway/api/sign_in/directory_sign_in.h"
#include "gateway/api/sign_in/password_work.h"
#include "gateway/api/sign_in/two_factor.h"
#include "gateway/api/tokens/token.h"
#include "gateway/auth/auth.h"
#include "gateway/auth/plain_http.h"
#include "gateway/auth/session.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "metadb/credentials/sign_in.h"
#include "metadb/credentials/sign_in_policy.h"
#include "proto/json/strict_json.h"

#define RESOURCE     "Session"
constexpr long long ELEVATION_MS = 15 * 60 * 1000LL;

/* The response depends on the site's policy, but not on the account. A NULL login is not
 * audited. */
static int await_refuse_sign_in(struct request *rq, const char *login)
{
	struct actor who = {.remote = rq->client.remote};

	if (login != NULL)
		await_password_failed(rq->worker->metadb, &who, login);
	reply_challenge_basic(rq);
	if (await_password_allowed(rq->worker->metadb, 0) != 0)
		return reply_api_error(rq, 401,
				       "[sign_in_failed] Incorrect username or password");
	return reply_api_error(rq, 401,
			       "[emergency_accounts_only] Incorrect username or password. "
			       "Only emergency accounts can sign in with a local password; "
			       "use your identity provider");
}

/* Only the correct password reveals a suspension. */
static int await_refuse_suspended(struct request *rq, const struct password_attempt *attempt)
{
	struct actor who = {.remote = rq->client.remote};

	if (!attempt->audited)
		await_password_failed(rq->worker->metadb, &who, attempt->login);
	reply_challenge_basic(rq);
	return reply_api_error(rq, 401,
			       "[sign_in_suspended] This account is suspended. Ask a site "
			       "administrator to resume it");
}

/* The session would be refused as well, but only after it has used up a second factor. */
static int await_check_transport(struct request *rq, int64_t account_id)
{
	struct account a;
	int rc;

	if (!plain_http_exposes(rq))
		return 0;
	rc = await_account_by_id(rq->worker->metadb, rq->arena, account_id, &a);
	if (rc < 0)
		return reply_failure(rq, rc, "looking up the account");
	return a.site_admin ? plain_http_refuse(rq) : 0;
}

static int await_open(struct request *rq, const struct password_attempt *attempt)
{
	const struct password_row *row = &attempt->row;
	const char *login = attempt->login;
	struct second_factor factor = {};
	struct actor who = {.account_id = row->account_id, .remote = rq->client.remote};
	struct session_new wanted = session_wanted(rq);
	unsigned char hash[TOKEN_HASH_BYTES];
	char text[SESSION_TEXT_LEN + 1];
	int status, rc = await_sign_in_expired(rq->worker->metadb, row->account_id);

	if (rc < 0)
		return reply_failure(rq, rc, "looking up the last sign-in");
	if (rc > 0)
		return reply_api_error(
			rq, 403,
			"[sign_in_expired] Your last sign-in through your "
			"identity provider has expired, or the provider has "
			"refused you. Sign in there instead of with your password");
	wanted.account_id = row->account_id;
	wanted.login = login;
	session_text_make(text);
	token_hash(text, SESSION_TEXT_LEN, hash);
	status = await_check_transport(rq, row->account_id);
	if (status == 0)
		status = await_second_factor(rq, attempt->body, row->account_id, &factor);
	wanted.proof = factor.proof;
	if (status == 0)
		rc = await_session_open(rq->worker->metadb, &who, &wanted, row->secret, hash);
	if (rc == ERR_DENIED)
		status = two_factor_refuse_unenrolled(rq);
	if (status != 0) {
		await_sign_in_try_cancel(rq->worker->metadb, login, wanted.address);
		return status;
	}
	if (rc == ERR_NOT_FOUND)
		return await_refuse_sign_in(rq, login);
	if (rc < 0)
		return reply_failure(rq, rc, "opening a session");
	session_cookie(rq, text);
	return api_json_reply(rq, 201,
			      json_pack("{s:s, s:O*}", "login", login, "recovery_codes",
					factor.recovery_codes));
}

int api_session_create(struct request *rq)
{
	struct password_attempt attempt = {};
	const char *login;
	json_t *body;
	int status = await_session_admit_form(rq);

	if (status == 0)
		status = await_api_json(rq, &body);
	if (status != 0)
		return status;
	login = api_json_text(rq, body, RESOURCE, "login", true, &status);
	attempt.password = api_json_text(rq, body, RESOURCE, "password", true, &status);
	if (status != 0)
		return status;
	attempt.body = body;
	attempt.new_account = json_is_true(json_object_get(body, "new_account"));
	attempt.login = login = login_fold(rq->arena, login, strlen(login));
	if (login_valid(login, strlen(login)))
		status = await_password_verify(rq, &attempt);
	if (status == 0 && !attempt.correct)
		status = await_directory_sign_in(rq, &attempt);
	if (status != 0)
		return status;
	if (attempt.suspended)
		return await_refuse_suspended(rq, &attempt);
	if (attempt.audited)
		return await_refuse_sign_in(rq, NULL);
	return attempt.correct ? await_open(rq, &attempt) : await_refuse_sign_in(rq, login);
}

int api_session_delete(struct request *rq)
{
	struct actor who = auth_actor(rq);
	int rc;

	if (rq->caller->kind != TOKEN_SESSION)
		return reply_api_error(rq, 403,
				       "Cannot sign out because the request was not "
				       "authenticated with a session");
	rc = await_token_revoke_valid(rq->worker->metadb, &who, rq->caller->account_id,
				      TOKEN_SESSION, rq->caller->token_id);
	if (rc < 0 && rc != ERR_NOT_FOUND)
		return reply_failure(rq, rc, "ending a session");
	session_cookie(rq, NULL);
	return reply(rq, 204);
}

/* Explains why the session cannot be elevated without a password. */
static int await_refuse_elevation(struct request *rq)
{
	struct session_elevation e;
	int rc = await_session_elevation(rq->worker->metadb, rq->arena, rq->caller->token_id,
					 SESSION_LATELY_MS, &e);

	if (rc < 0)
		return reply_failure(rq, rc, "looking up a session");
	if (!e.auth_time_missing)
		return reply_api_error(rq, 403,
				       "[reauthentication_required] Enter your password or "
				       "sign in again. To sign in again through an identity "
				       "provider, open /login/oidc/ID?prompt=login on this "
				       "registry.");
	return reply_api_error(
		rq, 403,
		"[auth_time_missing login] Your identity provider did not "
		"report when you authenticated (auth_time). Sign in again at "
		"/login/oidc/ID?prompt=login on this registry, or enter your "
		"password, which a GitHub user always needs. If you have no password, the "
		"operator can run `packhouse user password %s`",
		rq->caller->login);
}

int api_session_elevate(struct request *rq)
{
	struct actor who = auth_actor(rq);
	const char *password;
	struct second_factor factor = {};
	int64_t until;
	json_t *body;
	int rc, status = await_api_json(rq, &body);

	if (status != 0)
		return status;
	if (rq->caller->kind != TOKEN_SESSION || !rq->caller->site_admin)
		return reply_api_error(rq, 403,
				       "[site_admin_required] This endpoint requires a site "
				       "administrator's browser session");
	password = strict_json_text(body, "password");
	if (password != NULL)
		status = await_reauthenticate(rq, body, &factor);
	if (status != 0)
		return status;
	rc = await_session_elevate(rq->worker->metadb, &who, ELEVATION_MS,
				   password == NULL ? SESSION_LATELY_MS : 0, factor.proof,
				   &until);
	if (rc == ERR_DENIED && password != NULL)
		return reply_api_error(
			rq, 403,
			"[two_factor_elevation] A password alone cannot elevate this "
			"session. Set up two-factor sign-in at /settings/security, or "
			"sign in again through your identity provider");
	if (rc == ERR_DENIED)
		return await_refuse_elevation(rq);
	if (rc < 0)
		return reply_failure(rq, rc, "elevating a session");
	return api_json_reply(
		rq, 201, json_pack("{s:s}", "expires_at", api_json_time(rq->arena, until)));
}

int api_user_session_list(struct request *rq)
{
	struct api_page page;
	struct db_page found;
	int rc, status = api_token_manager(rq);

	if (status == 0)
		status = api_page_read(rq, &page);
	if (status != 0)
		return status;
	rc = await_session_list(rq->worker->metadb, rq->arena, rq->caller->account_id,
				rq->caller->token_id, page.offset, page.size, &found);
	return rc < 0 ? reply_failure(rq, rc, "listing tokens")
		      : api_objects_reply(rq, &page, &found);
}

int api_user_session_delete(struct request *rq)
{
	struct actor who = auth_actor(rq);
	int64_t id;
	int rc, status = api_token_manager(rq);

	if (status == 0)
		status = api_token_id(rq, "id", &id);
	if (status != 0)
		return status;
	rc = await_token_revoke_valid(rq->worker->metadb, &who, rq->caller->account_id,
				      TOKEN_SESSION, id);
	return rc < 0 ? api_failure(rq, rc, "ending a session") : reply(rq, 204);
}

static int await_sign_out_everywhere(struct request *rq, int64_t account_id)
{
	struct actor who = auth_actor(rq);
	int rc = await_sessions_revoke(rq->worker->metadb, &who, account_id);

	if (rc < 0)
		return reply_failure(rq, rc, "ending sessions");
	if (rq->caller->kind == TOKEN_SESSION && rq->caller->account_id == account_id)
		session_cookie(rq, NULL);
	return reply(rq, 204);
}

int api_user_sessions_delete(struct request *rq)
{
	int status = api_token_manager(rq);

	return status != 0 ? status : await_sign_out_everywhere(rq, rq->caller->account_id);
}

int api_admin_sessions_delete(struct request *rq)
{
	struct account user;
	int status = await_api_account(rq, "username", ACCOUNT_USER, &user);

	return status != 0 ? status : await_sign_out_everywhere(rq, user.id);
}

int api_user_password_put(struct request *rq)
{
	struct password_change change = {.account_id = rq->caller->account_id};
	struct actor who = auth_actor(rq);
	struct password_attempt old = {.login = rq->caller->login, .signed_in = true};
	char secret[PASSWORD_SECRET_MAX];
	struct account user;
	json_t *body;
	int rc, status = api_token_manager(rq);

	if (status == 0)
		status = await_api_json(rq, &body);
	if (status != 0)
		return status;
	old.password = api_json_text(rq, body, RESOURCE, "old_password", true, &status);
	if (status == 0)
		status = await_password_verify(rq, &old);
	if (status != 0)
		return status;
	if (!old.correct)
		return await_refuse_password(rq, "[old_password_wrong] The old password is "
						 "incorrect, or the account has no password");
	rc = await_account_by_id(rq->worker->metadb, rq->arena, change.account_id, &user);
	if (rc < 0)
		return reply_failure(rq, rc, "looking up the account");
	status = await_password_new(rq, body, RESOURCE, old.login, row_text(user.row, "email"),
				    secret);
	if (status != 0)
		return status;
	change.secret = secret;
	change.before = old.row.secret;
	rc = await_password_store(rq->worker->metadb, &who, &change);
	if (rc == ERR_CONFLICT)
		return reply_api_error(rq, 403,
				       "[old_password_wrong] The old password is incorrect, "
				       "or the account has no password");
	return rc < 0 ? reply_failure(rq, rc, "setting a password") : reply(rq, 204);
}

static int refuse_setup_token(struct request *rq)
{
	return reply_api_error(rq, 403,
			       "[setup_link_invalid] The setup_token is invalid, has expired "
			       "or was already used");
}

/* Reads the request body, and finds the account of its setup_token. */
static int await_setup_token(struct request *rq, json_t **body,
			     unsigned char hash[TOKEN_HASH_BYTES], struct account *user)
{
	const char *text;
	int64_t id;
	int rc, status = await_session_admit_form(rq);

	if (status == 0)
		status = await_api_json(rq, body);
	if (status != 0)
		return status;
	text = api_json_text(rq, *body, RESOURCE, "setup_token", true, &status);
	if (status != 0)
		return status;
	token_hash(text, strlen(text), hash);
	rc = await_password_setup_find(rq->worker->metadb, hash, &id);
	if (rc >= 0)
		rc = await_account_by_id(rq->worker->metadb, rq->arena, id, user);
	if (rc == ERR_NOT_FOUND)
		return refuse_setup_token(rq);
	if (rc < 0)
		return reply_failure(rq, rc, "looking up a password setup token");
	return user->site_admin && plain_http_exposes(rq) ? plain_http_refuse(rq) : 0;
}

int api_password_check(struct request *rq)
{
	unsigned char hash[TOKEN_HASH_BYTES];
	struct account user = {};
	json_t *body = NULL;
	int status = await_setup_token(rq, &body, hash, &user);

	if (status != 0)
		return status;
	return api_json_reply(rq, 200, json_pack("{s:s}", "login", user.login));
}

int api_password_put(struct request *rq)
{
	struct actor nobody = {.remote = rq->client.remote};
	unsigned char hash[TOKEN_HASH_BYTES];
	struct password_change change = {.setup = hash};
	char secret[PASSWORD_SECRET_MAX];
	json_t *body = NULL;
	struct account user = {};
	int rc, status = await_setup_token(rq, &body, hash, &user);

	if (status == 0)
		status = await_password_new(rq, body, RESOURCE, user.login,
					    row_text(user.row, "email"), secret);
	if (status != 0)
		return status;
	change.account_id = user.id;
	change.secret = secret;
	rc = await_password_store(rq->worker->metadb, &nobody, &change);
	if (rc == ERR_CONFLICT)
		return refuse_setup_token(rq);
	return rc < 0 ? reply_failure(rq, rc, "setting a password") : reply(rq, 204);
}

int api_admin_password_setup(struct request *rq)
{
	int64_t now = (int64_t)time(NULL);
	struct actor who = auth_actor(rq);
	unsigned char hash[TOKEN_HASH_BYTES];
	char text[SESSION_TEXT_LEN + 1];
	struct account user;
	int rc, status = await_api_account(rq, "username", ACCOUNT_USER, &user);

	if (status != 0)
		return status;
	if (user.suspended)
		return reply_api_error(rq, 404,
				       "[account_suspended login] The account %s is "
				       "suspended: resume it before you issue a password link",
				       user.login);
	rc = await_password_allowed(rq->worker->metadb, user.id);
	if (rc < 0)
		return reply_failure(rq, rc, "looking up the sign-in policy");
	if (rc == 0)
		return reply_api_error(rq, 409,
				       "[passwords_off login] Password sign-in is turned "
				       "off. To give %s a password, make it an emergency "
				       "account in the sign-in policy first",
				       user.login);
	session_text_make(text);
	token_hash(text, SESSION_TEXT_LEN, hash);
	rc = await_password_setup_make(rq->worker->metadb, &who, user.id, hash,
				       PASSWORD_SETUP_LIFE_MS);
	if (rc < 0)
		return api_failure(rq, rc, "creating a password setup token");
	return api_json_reply(
		rq, 201,
		json_pack(
			"{s:s, s:s, s:I}", "login", user.login, "setup_token", text,
			"expires_in",
			(json_int_t)(api_token_expiry(rq, now + PASSWORD_SETUP_LIFE_MS / 1000) -
				     now)));
}
