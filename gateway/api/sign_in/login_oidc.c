/*
 * Signing in through an issuer, for browsers: /login/oidc/{id}, …/callback, /orgs/{org}/sso.
 *
 * The first route redirects the browser to the issuer; the callback checks what the browser
 * returns with and opens the same session as a password does. The account is the one that
 * (issuer, subject) is linked to. At the first sign-in, the issuer's settings may link an
 * existing account or create one (await_open()). Each issuer has a callback of its own,
 * so that an answer of one cannot pass for another's. Errors are plain text, which
 * gateway/web/message.c turns into a page for browsers.
 */
#include "gateway/api/sign_in/login_oidc.h"

#include <errno.h>
#include <string.h>
#include <time.h>

#include "gateway/api/sign_in/login_github.h"
#include "gateway/auth/session.h"
#include "gateway/http/uri.h"
#include "gateway/identity/github.h"
#include "gateway/identity/oidc_accounts.h"
#include "gateway/identity/oidc_rules.h"
#include "gateway/request/handlers.h"
#include "gateway/request/reply.h"
#include "metadb/accounts/accounts.h"
#include "metadb/accounts/forges.h"
#include "metadb/credentials/identity_requests.h"
#include "metadb/credentials/sign_in_policy.h"
#include "metadb/credentials/sso.h"
#include "metadb/directory/syntax.h"
#include "proto/base/log.h"
#include "proto/json/json_arena.h"
#include "proto/json/strict_json.h"
#include "proto/oidc/groups.h"

constexpr int SALT_DIGITS = 32;
constexpr int ID_DIGITS = 18;
#define JOIN_PAGE     "/join"
constexpr int ERROR_MAX = 64;
constexpr int DETAIL_MAX = 400;
constexpr int LINKED_READ_S = 30; /* to read on the page which account was linked */

/* The query in the return path of a sign-in with account=new or account=link. The state carries
 * it to the callback. */
#define NEW_ACCOUNT  "?account=new"
#define LINK_ACCOUNT "?account=link"

static int refuse_begun(struct request *rq, const char *why)
{
	return reply_error_by_kind(rq, REQUEST_INVALID, "%s; start the sign-in again",
				   reply_constant(rq, why));
}

/* The issuer {id}, if people may sign in through it: 0, or the status of an error answer. */
static int await_issuer(struct request *rq, struct issuer *issuer, struct issuer_sign_in *s)
{
	const char *text = request_param(rq, "id");
	size_t len = strspn(text, "0123456789");
	int64_t id = 0;
	int rc = ERR_NOT_FOUND;

	for (size_t i = 0; i < len && len <= ID_DIGITS; i++)
		id = id * 10 + (text[i] - '0');
	if ((id > 0 && text[len] == '\0') || strcmp(text, "github") == 0)
		rc = await_issuer_sign_in_find(rq->worker->metadb, rq->arena, id, issuer, s);
	if (rc == ERR_NOT_FOUND || (rc == 0 && !issuer->enabled))
		return reply_error_by_kind(rq, NOT_FOUND,
					   "[oidc_disabled] "
					   "single sign-on is not enabled for this issuer");
	return rc < 0 ? reply_failure(rq, rc, "looking up the issuer") : 0;
}

/* A parameter that may occur once; NULL: it is missing. */
static const char *parameter(struct request *rq, const char *name, int *status)
{
	if (*status == 0 && uri_query_get(&rq->query, name, 1) != NULL)
		*status = reply_error_by_kind(rq, REQUEST_INVALID,
					      "[oidc_parameter_invalid] "
					      "the parameter %s is repeated",
					      name);
	return request_query(rq, name);
}

static const char *cookie_name(struct request *rq)
{
	return session_over_https(rq) ? "__Host-packhouse-sign-in" : "packhouse-sign-in";
}

/* The key in the browser's cookie; NULL: there is none. */
static const char *key_of(struct request *rq)
{
	size_t len;
	const char *text = session_find_cookie(rq, cookie_name(rq), &len);

	return text == NULL || !sign_in_key_fine(text, len)
		       ? NULL
		       : arena_memdup(rq->arena, text, len);
}

bool login_oidc_browser(struct request *rq, unsigned char hash[TOKEN_HASH_BYTES])
{
	const char *key = key_of(rq);

	if (key != NULL)
		token_hash(key, SIGN_IN_KEY_LEN, hash);
	return key != NULL;
}

static void give_key(struct request *rq, const char *key)
{
	reply_header(rq, "Set-Cookie", "%s=%s; Path=/; Max-Age=%d; HttpOnly; SameSite=Lax%s",
		     cookie_name(rq), key, SIGN_IN_LIFE_S,
		     session_over_https(rq) ? "; Secure" : "");
}

static const char *callback_url(struct request *rq, int64_t issuer_id,
				const struct issuer_sign_in *s)
{
	if (s->github)
		return login_github_callback_url(rq);
	return arena_printf(rq->arena, "%s/login/oidc/%lld/callback", request_base_url(rq),
			    (long long)issuer_id);
}

static int refuse_issuer(struct request *rq, const struct issuer *i, int rc)
{
	if (rc != ERR_UNAVAILABLE)
		return reply_failure(rq, rc, "contacting an identity provider");
	return reply_error_by_kind(
		rq, UNAVAILABLE,
		"[oidc_unreachable issuer] "
		"the identity provider %s is unreachable or returned an invalid response; "
		"try again",
		i->url);
}

static int read_return(struct request *rq, const char **out)
{
	int status = 0;
	const char *account = parameter(rq, "account", &status);

	*out = parameter(rq, "return_to", &status);
	if (*out == NULL)
		*out = "/";
	if (account != NULL && (strcmp(account, "new") == 0 || strcmp(account, "link") == 0))
		*out = arena_printf(rq->arena, "%.*s?account=%s", (int)strcspn(*out, "?#"),
				    *out, account);
	if (status == 0 && !sign_in_return_allowed(*out))
		return reply_error_by_kind(
			rq, REQUEST_INVALID,
			"[oidc_parameter_invalid] "
			"return_to must be a path on this registry of at most %d bytes",
			SIGN_IN_RETURN_MAX);
	return status;
}

/* Whether the request has prompt=login. */
static bool read_prompt(struct request *rq, int *status)
{
	const char *prompt = parameter(rq, "prompt", status);

	if (*status == 0 && prompt != NULL && strcmp(prompt, "login") != 0)
		*status = reply_error_by_kind(rq, REQUEST_INVALID,
					      "[oidc_parameter_invalid] "
					      "prompt must be \"login\" or absent");
	return prompt != NULL;
}

/*
 * The parameters that make the provider authenticate the user again and report auth_time
 * (OpenID Connect Core, 3.1.2.1), and that ask for consent to a refresh token (11). access_type
 * is Google's replacement for the scope offline_access.
 */
static const char *prompt_parameters(bool login, const struct issuer_sign_in *s)
{
	if (s->github) /* It has no way to authenticate a user again. */
		return "";
	if (!s->renewal || !s->renewal_consent)
		return login ? "&prompt=login&max_age=0" : "";
	return login ? "&prompt=login%20consent&max_age=0&access_type=offline"
		     : "&prompt=consent&access_type=offline";
}

static int send_to(struct request *rq, const char *url)
{
	reply_header(rq, "Referrer-Policy", "no-referrer");
	reply_header(rq, "Location", "%s", url);
	return reply(rq, 303);
}

int login_oidc_begin(struct request *rq)
{
	char salt[SALT_DIGITS + 1], made[SIGN_IN_KEY_LEN + 1];
	struct issuer_endpoints e;
	struct issuer_sign_in s;
	struct sign_in_flow flow;
	const char *key, *return_to, *url;
	bool login;
	struct issuer i;
	int rc, status = await_session_admit(rq);

	if (status == 0)
		status = read_return(rq, &return_to);
	login = read_prompt(rq, &status);
	if (status == 0)
		status = await_issuer(rq, &i, &s);
	if (status != 0)
		return status;
	rc = await_issuer_endpoints(rq->worker, rq->arena, &i, &s, &e);
	if (rc < 0)
		return refuse_issuer(rq, &i, rc);
	key = key_of(rq);
	if (key == NULL) {
		session_random(made, SIGN_IN_KEY_LEN);
		key = made;
	}
	session_random(salt, SALT_DIGITS);
	sign_in_begin(rq->arena, key, i.id, return_to, salt, (int64_t)time(NULL), &flow);
	give_key(rq, key);
	url = oidc_client_url(rq->arena, &e, &s, &flow, callback_url(rq, i.id, &s));
	return send_to(rq, arena_printf(rq->arena, "%s%s", url, prompt_parameters(login, &s)));
}

int login_org_sso(struct request *rq)
{
	const char *login = request_param(rq, "org"), *return_to;
	json_t *issuer;
	struct account org;
	int rc, status = await_session_admit(rq);

	if (status == 0)
		status = read_return(rq, &return_to);
	if (status != 0)
		return status;
	rc = await_account_by_login(rq->worker->metadb, rq->arena,
				    login_fold(rq->arena, login, strlen(login)), &org);
	if (rc == 0)
		rc = await_sso_issuer(rq->worker->metadb, rq->arena, org.id, &issuer);
	if (rc == ERR_NOT_FOUND)
		return reply_error_by_kind(
			rq, NOT_FOUND,
			"[oidc_organization_unknown] "
			"the organization does not exist or does not use single sign-on");
	if (rc < 0)
		return reply_failure(rq, rc, "looking up an organization's issuer");
	if (is_directory_url(row_text(issuer, "issuer")))
		return send_to(rq, arena_printf(rq->arena, "%s/login?return_to=%s",
						request_origin(rq),
						uri_escape(rq->arena, return_to, "/")));
	return send_to(rq, arena_printf(rq->arena, "%s/login/oidc/%lld?return_to=%s",
					request_origin(rq), (long long)row_int(issuer, "_id"),
					uri_escape(rq->arena, return_to, "/")));
}

/*
 * Checks that the state belongs to this browser and this issuer, and is used for the first
 * time.
 */
static int await_resumed(struct request *rq, const struct issuer *i, const char *state,
			 struct sign_in_flow *flow)
{
	const char *key = key_of(rq);
	unsigned char hash[TOKEN_HASH_BYTES];
	int rc = ERR_DENIED;

	if (key != NULL && state != NULL)
		rc = sign_in_resume(rq->arena, key, i->id, state, (int64_t)time(NULL), flow);
	if (rc == -ETIMEDOUT)
		return refuse_begun(rq, "[oidc_expired] "
					"the sign-in request has expired");
	if (rc < 0)
		return refuse_begun(rq, "[oidc_other_browser] "
					"this sign-in was not started in this browser");
	token_hash(state, strlen(state), hash);
	rc = await_sign_in_state_use(rq->worker->metadb, hash, (SIGN_IN_LIFE_S + 120) * 1000LL);
	if (rc == ERR_CONFLICT)
		return refuse_begun(rq, "[oidc_expired] "
					"the identity provider's response was already used");
	return rc < 0 ? reply_failure(rq, rc, "recording a sign-in") : 0;
}

static void await_audit_failure(struct request *rq, const struct issuer *i, const char *subject,
				const char *reason)
{
	struct actor who = {.remote = rq->client.remote};

	await_provider_failed(rq->worker->metadb, &who, i->id, subject, reason);
}

/* The start of error_description, up to the first character that is not printable ASCII. */
static const char *error_detail(struct request *rq)
{
	const char *text = request_query(rq, "error_description");
	int len = 0;

	while (text != NULL && len < DETAIL_MAX && text[len] >= ' ' && text[len] <= '~')
		len++;
	return len == 0 ? "" : arena_printf(rq->arena, " (%.*s)", len, text);
}

/* Reads the callback's parameters: 0, or the status of an error answer. */
static int read_answer(struct request *rq, const struct issuer *i, struct oidc_answer *out)
{
	int status = 0;
	const char *error = parameter(rq, "error", &status);
	const char *iss = parameter(rq, "iss", &status);
	size_t len;

	out->code = parameter(rq, "code", &status);
	if (status != 0)
		return status;
	/* RFC 9207 */
	if (iss != NULL && strcmp(iss, i->url) != 0)
		return refuse_begun(rq, "[oidc_response_invalid] "
					"the response came from a different identity provider");
	if (error != NULL) {
		len = strspn(error, "abcdefghijklmnopqrstuvwxyz_");
		if (error[len] != '\0' || len > ERROR_MAX)
			error = "unspecified error";
		return reply_error_by_kind(
			rq, DENIED,
			"[oidc_rejected issuer error detail] "
			"the identity provider %s rejected the sign-in: %s%s",
			i->url, error, error_detail(rq));
	}
	if (out->code == NULL || *out->code == '\0' || strlen(out->code) > OIDC_CODE_MAX)
		return refuse_begun(
			rq, "[oidc_response_invalid] "
			    "the identity provider's response has no authorization code");
	return 0;
}

/* The claim `email`, if the issuer has verified it (OpenID Connect Core, 5.1). */
static const char *verified_address(struct arena *a, const json_t *claims)
{
	const char *verified = oidc_claim_text(a, claims, "email_verified");

	if (verified == NULL || strcmp(verified, "true") != 0)
		return NULL;
	return oidc_claim_text(a, claims, "email");
}

/* The subject of the token, and the account to create for it, if any. */
static int read_claims(struct request *rq, const struct issuer *i,
		       const struct issuer_sign_in *s, const struct jwt *t,
		       struct identity_claims *out, const char **why)
{
	json_t *creates =
		json_loads(s->github ? GITHUB_CREATES : s->creates, JSON_DECODE_ANY, NULL);
	struct oidc_groups groups = oidc_groups_read(rq->arena, t->claims, s->groups_claim);
	struct oidc_person person;

	if (creates == NULL)
		return reply_failure(rq, ERR_CORRUPT,
				     "reading an issuer's account creation rules");
	arena_own_json(rq->arena, creates);
	*out = (struct identity_claims){.issuer_id = i->id};
	out->subject = oidc_claim_text(rq->arena, t->claims, s->subject_claim);
	if (out->subject == NULL || *out->subject == '\0' ||
	    strlen(out->subject) > IDENTITY_SUBJECT_MAX)
		return reply_error_by_kind(
			rq, DENIED,
			"[oidc_subject_invalid claim limit issuer] "
			"the claim %s, which identifies users, must be a string of 1 to %d "
			"bytes in the ID token from %s",
			s->subject_claim, IDENTITY_SUBJECT_MAX, i->url);
	/* An address is never used as a login: ada@elsewhere need not be ada here. */
	if (strchr(out->subject, '@') == NULL)
		out->subject_login =
			login_from_outside(rq->arena, out->subject, strlen(out->subject));
	out->address = verified_address(rq->arena, t->claims);
	out->username = oidc_claim_text(rq->arena, t->claims, "preferred_username");
	out->groups = groups.known ? groups.names : NULL;
	out->group_count = groups.count;
	/* The default claim is often absent, but another one may have been mistyped. */
	if (groups.known && groups.count == 0 && strcmp(s->groups_claim, "groups") != 0)
		log_warn("ID token has no groups; if the user has some, check groups_claim",
			 "issuer=\"%s\"", i->url);
	out->auth_time = jwt_auth_time(t, (int64_t)time(NULL));
	if (oidc_accounts_apply(rq->arena, creates, t->claims, &person, why) == 0) {
		out->login = person.login;
		out->outside = person.outside;
		out->name = person.name;
		out->email = person.email;
	} else if (!groups.known && json_is_object(creates)) {
		*why = arena_printf(
			rq->arena,
			"%s. The provider left your groups out of the ID token because "
			"there are too many (a groups overage); its administrator can "
			"send only the groups that are assigned to this application",
			*why);
	}
	return 0;
}

/* Why the user gets no account. `result` is an enum identity_signed_in from
 * IDENTITY_LOGIN_TAKEN on. */
static const char *describe_conflict(struct arena *a, int result, const char *name,
				     const char *holder)
{
	if (result == IDENTITY_SITE_ADMIN)
		return "the matching account belongs to a site administrator or auditor, "
		       "or uses two-factor sign-in, and such accounts are never linked "
		       "automatically";
	if (result != IDENTITY_LOGIN_TAKEN)
		return "the matching account is already linked to another user of this "
		       "identity provider";
	if (strcmp(name, holder) == 0)
		return arena_printf(a, "the username %s is already taken", holder);
	return arena_printf(a,
			    "your provider username %s maps to the existing account %s, "
			    "which is not linked to your identity",
			    name, holder);
}

static int refuse_unknown(struct request *rq, int result, const struct issuer *i,
			  const struct identity_claims *c, const char *why, const char *offer,
			  const char *return_to)
{
	const char *back = strcmp(return_to, "/") == 0
				   ? ""
				   : arena_printf(rq->arena, "&return_to=%s",
						  uri_escape(rq->arena, return_to, "/"));

	reply_message(rq,
		      result == IDENTITY_UNKNOWN     ? "[oidc_no_account issuer subject] %s%s"
		      : result == IDENTITY_SUSPENDED ? "[oidc_suspended issuer subject] %s%s"
		      : result == IDENTITY_LOGIN_TAKEN
			      ? "[oidc_username_taken issuer subject] %s%s"
			      : "[oidc_not_linkable issuer subject] %s%s",
		      i->url, c->subject);
	if (*offer != '\0') {
		const char *url = arena_printf(rq->arena, "%s/login/oidc/%lld?account=new%s",
					       request_base_url(rq), (long long)i->id, back);

		reply_message(rq, "[oidc_username_offered issuer subject url login] %s%s%s%s",
			      i->url, c->subject, url, offer);
		why = arena_printf(
			rq->arena,
			"%s. If that account is not yours, open %s to create the account %s",
			why, url, offer);
	}
	return reply_error_by_kind(rq, DENIED,
				   "the identity provider %s authenticated you, but %s. A site "
				   "administrator can release the username of a former user, "
				   "or link an account to your identity: issuer %s, subject %s",
				   i->url, why, i->url, c->subject);
}

/*
 * Refuses an unconfirmed match of `address`, and sends the browser to the confirmation page.
 * With an empty address, it returns to the page of an invitation, which can create an account,
 * or else the owner of any account can confirm, as the browser asked.
 */
static int await_request_link(struct request *rq, const struct issuer *i,
			      const struct identity_claims *c, const char *address,
			      const char *return_to)
{
	struct actor who = {.remote = rq->client.remote};
	unsigned char browser[TOKEN_HASH_BYTES];
	const char *page =
		arena_printf(rq->arena, "%s/login/link?return_to=%s", request_base_url(rq),
			     uri_escape(rq->arena, return_to, "/"));
	int rc = ERR_DENIED;

	if (login_oidc_browser(rq, browser))
		rc = await_identity_request_create(rq->worker->metadb, &who, browser, c,
						   address, SIGN_IN_LIFE_S);
	if (rc < 0)
		return reply_failure(rq, rc, "storing an identity request");
	give_key(rq, key_of(rq)); /* the cookie must last as long as the request */
	if (*address == '\0' && strcmp(return_to, JOIN_PAGE) == 0)
		return send_to(rq, arena_printf(rq->arena, "%s" JOIN_PAGE, request_origin(rq)));
	if (*address == '\0')
		return send_to(rq, page);
	reply_header(rq, "Referrer-Policy", "no-referrer");
	reply_header(rq, "Refresh", "0; url=%s", page);
	return reply_error_by_kind(
		rq, DENIED,
		"[oidc_confirm_link url minutes issuer subject] "
		"An account with your email address already exists, and its owner must "
		"confirm the link. Sign in to that account by another method in this "
		"browser, and confirm at %s within %d minutes. Alternatively, ask a site "
		"administrator to link it: issuer %s, subject %s",
		page, SIGN_IN_LIFE_S / 60, i->url, c->subject);
}

/* The page says which account was linked, and goes on by itself after a while. */
static int reply_linked(struct request *rq, const struct issuer *i,
			const struct identity_claims *c, const struct identity_entered *e,
			const char *return_to)
{
	bool by_email = strcmp(e->linked, "email") == 0;
	const char *text = reply_message(
		rq,
		"[oidc_linked login issuer _ match _ subject origin path] "
		"You are signed in as %s. This existing account is now linked to your "
		"identity at %s, because the %s matches: %s.\n\n"
		"If this is not your account, sign out and contact a site administrator: "
		"issuer %s, subject %s.\n\n"
		"Continue to %s%s\n",
		e->login, i->url, by_email ? "email address" : "username",
		by_email ? c->address : c->subject, i->url, c->subject, request_origin(rq),
		return_to);

	reply_header(rq, "Referrer-Policy", "no-referrer");
	reply_header(rq, "Refresh", "%d; url=%s%s", LINKED_READ_S, request_origin(rq),
		     return_to);
	return reply_bytes(rq, 200, "text/plain; charset=utf-8", text, strlen(text));
}

static int await_open(struct request *rq, const struct issuer *i,
		      const struct github_user *github, const struct identity_claims *c,
		      const char *why, const char *return_to)
{
	struct identity_entered entered;
	struct actor who = {.remote = rq->client.remote};
	struct session_new wanted = session_wanted(rq);
	unsigned char hash[TOKEN_HASH_BYTES];
	char text[SESSION_TEXT_LEN + 1];
	int rc;

	session_text_make(text);
	token_hash(text, SESSION_TEXT_LEN, hash);
	rc = await_identity_sign_in(rq->worker->metadb, rq->arena, &who, c, &wanted, hash,
				    &entered);
	if (rc > 0 && *entered.linked == '\0')
		await_audit_failure(rq, i, c->subject,
				    rc == IDENTITY_SUSPENDED ? "suspended" : "not_linked");
	if ((rc == IDENTITY_UNKNOWN || rc == IDENTITY_LOGIN_TAKEN) && *entered.linked == '\0' &&
	    strcmp(return_to, JOIN_PAGE) == 0)
		return await_request_link(rq, i, c, "", return_to);
	if (rc == IDENTITY_LOGIN_TAKEN && github != NULL && *entered.offer != '\0')
		return login_github_refuse_name(rq, &entered, return_to);
	switch (rc) {
	case IDENTITY_SIGNED_IN:
		break;
	case IDENTITY_ISSUER_ENDED:
		return reply_error_by_kind(rq, NOT_FOUND,
					   "[oidc_disabled] "
					   "single sign-on is not enabled for this issuer");
	case IDENTITY_UNKNOWN:
		return *entered.linked != '\0'
			       ? await_request_link(rq, i, c, c->address, return_to)
			       : refuse_unknown(rq, rc, i, c, why, "", return_to);
	case IDENTITY_LOGIN_TAKEN:
	case IDENTITY_SITE_ADMIN:
	case IDENTITY_OTHER_SUBJECT:
	case IDENTITY_SUSPENDED:
		why = rc == IDENTITY_SUSPENDED && *entered.offer == '\0'
			      ? "your account is suspended or blocked"
			      : describe_conflict(rq->arena, rc, c->outside, entered.login);
		return refuse_unknown(rq, rc, i, c, why, entered.offer, return_to);
	default:
		return reply_failure(rq, rc, "opening a session");
	}
	session_cookie(rq, text);
	if (github != NULL &&
	    await_github_roles_grant(rq->worker->metadb, i->id, c->subject,
				     github->organizations, github->teams) < 0)
		log_warn("cannot grant a GitHub user's roles before the next sync",
			 "login=\"%s\"", entered.login);
	if (*entered.linked != '\0')
		return reply_linked(rq, i, c, &entered, return_to);
	return send_to(rq, arena_printf(rq->arena, "%s%s", request_origin(rq), return_to));
}

int login_oidc_callback(struct request *rq)
{
	struct identity_claims claims;
	struct renewal_grant renewal = {};
	struct oidc_answer answer = {};
	struct issuer_sign_in s;
	struct sign_in_flow flow;
	const char *state, *why = "";
	struct issuer i;
	struct github_user user = {};
	struct jwt t = {};
	int rc, status = await_session_admit(rq);

	state = parameter(rq, "state", &status);
	if (status == 0)
		status = await_issuer(rq, &i, &s);
	if (status == 0)
		status = await_resumed(rq, &i, state, &flow);
	if (status == 0 && request_query(rq, "error") != NULL)
		await_audit_failure(rq, &i, NULL, "provider_refused");
	if (status == 0)
		status = read_answer(rq, &i, &answer);
	if (status != 0)
		return status;
	answer.redirect_uri = callback_url(rq, i.id, &s);
	answer.flow = &flow;
	rc = s.github ? await_github_user(rq->worker, rq->arena, &i, &s, &answer, &user, &why)
		      : await_oidc_client_token(rq->worker, rq->arena, &i, &s, &answer, &t,
						&renewal, &why);
	if (s.github)
		t.claims = user.claims;
	if (rc == ERR_NOT_FOUND && s.github) {
		await_audit_failure(rq, &i, strict_json_text(t.claims, "sub"), "not_member");
		return login_github_refuse_stranger(rq, t.claims, user.message);
	}
	if (rc == -EAGAIN || (rc == ERR_UNAVAILABLE && user.message != NULL))
		return reply_error_by_kind(rq, UNAVAILABLE,
					   "[oidc_unavailable issuer detail] "
					   "%s responds: \"%s\"; try again later",
					   s.github ? "GitHub" : i.url, user.message ?: why);
	if (rc == ERR_DENIED)
		await_audit_failure(rq, &i, NULL, "invalid_token");
	if (rc == ERR_DENIED)
		return reply_error_by_kind(rq, DENIED,
					   "[oidc_token_invalid issuer detail] "
					   "cannot verify your identity with %s: %s",
					   i.url, why);
	if (rc < 0)
		return refuse_issuer(rq, &i, rc);
	status = read_claims(rq, &i, &s, &t, &claims, &why);
	claims.renewal = renewal;
	claims.new_account = strcmp(strchrnul(flow.return_to, '?'), NEW_ACCOUNT) == 0;
	if (status == 0 && s.github &&
	    strcmp(strchrnul(flow.return_to, '?'), LINK_ACCOUNT) == 0) {
		/* A GitHub user who has no account gets none, but is offered for linking. */
		const char *path =
			arena_memdup(rq->arena, flow.return_to, strcspn(flow.return_to, "?"));

		status = await_login_github_unlinked(rq, &i, &claims);
		return status != 0 ? status : await_request_link(rq, &i, &claims, "", path);
	}
	return status != 0 ? status
			   : await_open(rq, &i, s.github ? &user : NULL, &claims, why,
					flow.return_to);
}
