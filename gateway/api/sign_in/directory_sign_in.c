/*
 * Sign-in by search and bind. The directories are searched in order, and the first that knows
 * the name decides, so no other one receives the password.
 */
#include "gateway/api/sign_in/directory_sign_in.h"

#include <errno.h>
#include <string.h>
#include <time.h>

#include "gateway/api/sign_in/two_factor.h"
#include "gateway/api/slots.h"
#include "gateway/auth/session.h"
#include "gateway/identity/username.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "metadb/credentials/directories.h"
#include "metadb/credentials/identities.h"
#include "metadb/credentials/sign_in_policy.h"
#include "metadb/credentials/two_factor.h"
#include "proto/base/log.h"
#include "proto/json/json_arena.h"

constexpr int TEXT_MAX = 254; /* of a typed name, a display name and an email address */

/* One attempt against the directories. */
struct login {
	struct request *rq;
	const struct password_attempt *attempt;
	const char *address;
	int64_t issuer_id; /* of the directory that knows the user */
	json_t *user;
	const struct directory_refusal *refusal;
	int wait_seconds; /* after too many attempts */
};

int await_directory_slot(struct request *rq)
{
	static struct api_slots slots = {.what = "requests to a directory",
					 .total = 8,
					 .per_caller = 4,
					 .wait_ms = 5000};

	return await_api_slot(rq, &slots);
}

int directory_open(struct request *rq, struct arena *a, const json_t *config,
		   struct directory **out)
{
	const char *password;
	int rc = directory_password(a, config, &password);

	if (rc == 0)
		*out = directory_new(a, rq->worker->loop, config, password,
				     DIRECTORY_FOR_ONE_USER);
	return rc;
}

const char *directory_login(struct arena *a, const json_t *user)
{
	const char *name = row_text(user, "username");
	const char *login = login_from_outside(a, name, strlen(name));

	return login_valid(login, strlen(login)) && !login_reserved(login) ? login : NULL;
}

bool directory_user_blocked(const json_t *user)
{
	const char *status = row_text(user, "status");

	return strcmp(status, "disabled") == 0 || strcmp(status, "expired") == 0;
}

/* Counts an attempt. ERR_LIMIT: there were too many. */
static int await_count(struct login *l, const char *counter)
{
	int rc = await_sign_in_try(l->rq->worker->metadb, counter, l->address);

	l->wait_seconds = rc;
	return rc > 0 ? ERR_LIMIT : rc;
}

/* Uncounts an attempt that was not a wrong directory password, unless it was also a wrong local
 * password.
 */
static void await_uncount(const struct login *l)
{
	const struct password_attempt *at = l->attempt;

	if (at->row.secret == NULL)
		await_sign_in_try_cancel(l->rq->worker->metadb,
					 arena_printf(l->rq->arena, "%s%s", at->login,
						      at->signed_in ? " signed in" : ""),
					 l->address);
}

/* Many spellings find the same entry, so attempts are also counted by entry. */
static int await_check_password(struct login *l, struct directory *d)
{
	const char *counter = arena_printf(l->rq->arena, "%lld/%s%s", (long long)l->issuer_id,
					   row_text(l->user, "subject"),
					   l->attempt->signed_in ? " signed in" : "");
	int rc = await_count(l, counter);

	if (rc < 0)
		return rc;
	rc = await_directory_authenticate(d, l->attempt->password);
	l->refusal = directory_refusal(d);
	if (rc == ERR_UNAVAILABLE)
		await_sign_in_try_cancel(l->rq->worker->metadb, counter, l->address);
	if (rc == 0)
		rc = await_sign_in_try_refund(l->rq->worker->metadb, counter, l->address);
	return rc == 0 && !l->attempt->signed_in ? await_directory_find_groups(d) : rc;
}

static int await_try_directory(struct login *l, const json_t *config)
{
	struct arena *a = arena_new();
	struct directory *d = NULL;
	char reason[512];
	json_t *user;
	int rc = directory_open(l->rq, a, config, &d);

	if (rc == 0)
		rc = await_directory_find(d, l->attempt->signed_in ? NULL : l->attempt->login,
					  row_text(config, "subject"), &user);
	if (rc == 0) {
		l->issuer_id = row_int(config, "issuer_id");
		l->user = arena_own_json(l->rq->arena, json_incref(user));
		rc = await_check_password(l, d);
	}
	if (d == NULL || (rc == ERR_UNAVAILABLE && directory_error(d) != NULL)) {
		const char *why =
			d != NULL ? directory_error(d) : "cannot decrypt bind_password";

		log_quote(reason, sizeof(reason), why, strlen(why));
		log_warn("cannot use a directory for a sign-in", "directory=%lld why=%s",
			 (long long)row_int(config, "issuer_id"), reason);
		rc = -EHOSTUNREACH;
	}
	arena_free(a);
	return rc;
}

/* Returns 0 with *rc set to 0, ERR_DENIED or ERR_NOT_FOUND, or else the status of an error
 * response. */
static int await_try_all(struct login *l, int64_t account_id, int *rc)
{
	struct request *rq = l->rq;
	const char *name = l->attempt->login;
	bool counted = login_valid(name, strlen(name)); /* with the local password */
	bool unreachable = false;
	json_t *configs;
	int status;

	*rc = await_directory_configs(rq->worker->metadb, rq->arena, account_id, &configs);
	if (*rc < 0)
		return reply_failure(rq, *rc, "listing directories");
	*rc = ERR_NOT_FOUND;
	if (json_array_size(configs) == 0 || strlen(name) > TEXT_MAX ||
	    strlen(l->attempt->password) > PASSWORD_MAX)
		return 0;
	l->address = session_wanted(rq).address;
	status = await_directory_slot(rq);
	if (status != 0 && counted)
		await_uncount(l);
	if (status != 0)
		return status;
	*rc = counted ? 0 : await_count(l, name);
	if (*rc == 0)
		*rc = ERR_NOT_FOUND;
	for (size_t i = 0; *rc == ERR_NOT_FOUND && i < json_array_size(configs); i++) {
		*rc = await_try_directory(l, json_array_get(configs, i));
		unreachable |= *rc == -EHOSTUNREACH;
		if (*rc == ERR_CONFLICT || (*rc == -EHOSTUNREACH && l->user == NULL))
			*rc = ERR_NOT_FOUND;
	}
	if (*rc == ERR_LIMIT)
		return password_refuse_throttled(rq, l->wait_seconds);
	if (*rc == -EHOSTUNREACH || (*rc == ERR_NOT_FOUND && unreachable)) {
		await_uncount(l);
		reply_header(rq, "Retry-After", "10");
		return reply_api_error(rq, 503,
				       "[directory_unavailable] Cannot check the password, "
				       "because the LDAP directory is unavailable. If you "
				       "have a local account, the password is incorrect");
	}
	return *rc == 0 || *rc == ERR_DENIED || *rc == ERR_NOT_FOUND
		       ? 0
		       : reply_failure(rq, *rc, "checking a password");
}

static const char *short_text(const json_t *user, const char *key)
{
	return strlen(row_text(user, key)) <= TEXT_MAX ? row_text(user, key) : "";
}

static struct identity_claims claims_of(const struct login *l)
{
	struct arena *a = l->rq->arena;
	const json_t *groups = json_object_get(l->user, "groups");
	const char *login = directory_login(a, l->user), *name = row_text(l->user, "username");
	struct identity_claims c = {
		.issuer_id = l->issuer_id,
		.subject = row_text(l->user, "subject"),
		.subject_login = login,
		.login = username_derive(a, name, row_text(l->user, "email")),
		.new_account = l->attempt->new_account,
		.outside = login_fold(a, name, strlen(name)),
		.name = short_text(l->user, "name"),
		.email = short_text(l->user, "email"),
		.auth_time = (int64_t)time(NULL),
		.group_count = json_array_size(groups),
	};

	if (json_is_array(groups))
		c.groups = (const char **)arena_alloc(a, (c.group_count + 1) * sizeof(char *));
	for (size_t i = 0; c.groups != NULL && i < c.group_count; i++)
		c.groups[i] = json_string_value(json_array_get(groups, i));
	return c;
}

static void await_audit(const struct login *l, const char *reason)
{
	struct actor who = {.remote = l->rq->client.remote};

	await_provider_failed(l->rq->worker->metadb, &who, l->issuer_id,
			      row_text(l->user, "subject"), reason);
}

/* Refuses a user whose password was correct. `result` is an enum identity_signed_in. */
static int await_refuse_entry(const struct login *l, int result,
			      const struct identity_entered *e)
{
	const char *subject = row_text(l->user, "subject");
	bool reused = await_directory_login_reused(l->rq->worker->metadb, l->issuer_id, subject,
						   e->login) > 0;
	const char *holder =
		reused ? "the account of a removed or disabled entry. Ask a site "
			 "administrator to release the username"
		       : arena_printf(
				 l->rq->arena,
				 "another account. If it is yours, a site administrator can "
				 "link it to your identity: directory %lld, subject %s",
				 (long long)l->issuer_id, subject);
	const char *message = reply_message(
		l->rq,
		"[username_conflict login] The directory accepted your password, but the "
		"username %s belongs to %s",
		e->login, holder);

	await_audit(l, result == IDENTITY_SUSPENDED && !reused ? "suspended" : "not_linked");
	if (*e->offer != '\0')
		return reply_api_errors(l->rq, 403,
					"[{\"resource\":\"Session\",\"field\":\"new_account\","
					"\"code\":\"missing_field\"}]",
					"[username_offered _ login] %s. Otherwise you can "
					"create the account %s",
					message, e->offer);
	if (result == IDENTITY_SUSPENDED && !reused)
		return reply_api_error(l->rq, 403,
				       "[account_blocked] Your account is suspended or "
				       "blocked. If you are new, ask a site administrator to "
				       "release the username");
	if (result == IDENTITY_ISSUER_ENDED)
		return reply_api_error(l->rq, 403,
				       "[directory_disabled] The directory is not enabled");
	return reply_api_error(l->rq, 403, "%s", message);
}

/* Comes before the sign-in, which would also link, resume or unblock the account. */
static int await_check_code(const struct login *l, const struct identity_claims *claims,
			    struct second_factor *factor)
{
	int64_t id;
	int status, rc = await_two_factor_account(l->rq->worker->metadb, l->issuer_id,
						  claims->subject, claims->subject_login,
						  claims->outside, &id);

	status = rc < 0 ? reply_failure(l->rq, rc, "looking up an identity")
			: await_second_factor(l->rq, l->attempt->body, id, factor);
	if (status != 0)
		await_uncount(l);
	return status;
}

static int await_open(const struct login *l)
{
	struct request *rq = l->rq;
	struct actor who = {.remote = rq->client.remote};
	struct session_new wanted = session_wanted(rq);
	struct identity_claims claims = claims_of(l);
	unsigned char hash[TOKEN_HASH_BYTES];
	char text[SESSION_TEXT_LEN + 1];
	struct identity_entered entered;
	struct second_factor factor = {};
	int rc, status = await_check_code(l, &claims, &factor);

	if (status != 0)
		return status;
	wanted.proof = factor.proof;
	session_text_make(text);
	token_hash(text, SESSION_TEXT_LEN, hash);
	rc = await_directory_authenticated(rq->worker->metadb, l->issuer_id, claims.subject);
	if (rc == 0)
		rc = await_identity_sign_in(rq->worker->metadb, rq->arena, &who, &claims,
					    &wanted, hash, &entered);
	if (rc == ERR_DENIED) {
		await_uncount(l);
		return two_factor_refuse_unenrolled(rq);
	}
	if (rc > 0)
		return await_refuse_entry(l, rc, &entered);
	/* The failed attempts on a local namesake's password are not this user's to clear. */
	if (rc == 0 &&
	    (l->attempt->row.secret == NULL || strcmp(entered.login, l->attempt->login) == 0))
		rc = await_sign_in_try_refund(rq->worker->metadb, l->attempt->login,
					      l->address);
	if (rc < 0)
		return reply_failure(rq, rc, "opening a session");
	session_cookie(rq, text);
	return api_json_reply(rq, 201,
			      json_pack("{s:s, s:O*}", "login", entered.login, "recovery_codes",
					factor.recovery_codes));
}

int await_directory_sign_in(struct request *rq, struct password_attempt *attempt)
{
	struct login l = {.rq = rq, .attempt = attempt};
	struct actor who = {.remote = rq->client.remote};
	int rc, status = await_try_all(&l, 0, &rc);

	if (status == 0 && rc == ERR_NOT_FOUND)
		return 0;
	if (status == 0 && rc == 0 && !directory_user_blocked(l.user))
		return await_open(&l);
	if (attempt->row.secret != NULL) /* it was also a wrong local password */
		await_password_failed(rq->worker->metadb, &who, attempt->login);
	if (status != 0)
		return status;
	await_audit(&l, l.refusal != NULL		 ? l.refusal->reason
			: directory_user_blocked(l.user) ? "suspended"
							 : "wrong_password");
	attempt->audited = true;
	if (l.refusal != NULL && l.refusal->message != NULL)
		return reply_api_error(rq, 403, "[directory_account_refused] %s",
				       l.refusal->message);
	return rc < 0 ? 0
		      : reply_api_error(
				rq, 403,
				"[directory_account_refused] Your directory account is %s",
				row_text(l.user, "status"));
}

int await_directory_confirm(struct request *rq, struct password_attempt *attempt)
{
	struct login l = {.rq = rq, .attempt = attempt};
	int rc, status = await_try_all(&l, rq->caller->account_id, &rc);

	if (status != 0 || rc < 0 || directory_user_blocked(l.user))
		return status;
	attempt->correct = true;
	rc = await_sign_in_try_refund(rq->worker->metadb,
				      arena_printf(rq->arena, "%s signed in", attempt->login),
				      l.address);
	return rc < 0 ? reply_failure(rq, rc, "checking a password") : 0;
}
