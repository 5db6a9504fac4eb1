/*
 * Refusals of authorization: challenges, codes and messages, for the registry and for REST.
 *
 * The message must not tell what the caller may not know: whoever may neither read a package
 * nor create it gets the same answer whether it exists or not. Whoever may know is told what
 * is missing and who can grant it.
 */
#include <string.h>

#include "gateway/auth/auth_private.h"
#include "gateway/auth/rate_limit.h"
#include "gateway/auth/redirect.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"

/*
 * What a challenge asks for: the important action first, because some clients read only up to
 * the comma.
 */
static const struct {
	const char *scope;
	const char *last; /* the important one, for the error's detail */
} token_actions[] = {
	[ACTION_PULL] = {"pull", "pull"},	   [ACTION_PUSH] = {"push,pull", "push"},
	[ACTION_DELETE] = {"delete", "delete"},	   [ACTION_RESTORE] = {"push,pull", "push"},
	[ACTION_SETTINGS] = {"push,pull", "push"},
};

/*
 * The detail repeats what was asked for and tells nothing about what exists. It must be there:
 * without one Docker retries, and does not show the message.
 */
static const char *access_detail(struct request *rq, const struct route_access *access)
{
	if (access->need != NEED_PACKAGE)
		return "[]";
	return arena_printf(rq->arena,
			    "[{\"Type\":\"repository\",\"Class\":\"\",\"Name\":\"%s\","
			    "\"Action\":\"%s\"}]",
			    rq->repo.full, token_actions[access->action].last);
}

/* The source of a mount, if the request names one. */
static bool names_source(struct request *rq, const struct route_access *access,
			 struct repository_name *out)
{
	const char *from = access->allow_mount ? request_query(rq, "from") : NULL;

	return from != NULL && request_query(rq, "mount") != NULL &&
	       repository_parse(rq->arena, from, strlen(from), out) == 0;
}

/*
 * The Bearer challenge: the scope to ask /token for, and what is wrong with the present token.
 */
static void challenge(struct request *rq, const struct route_access *access, const char *error)
{
	const char *scope = "", *why = "", *more = "";
	struct repository_name source;

	if (access->catalog)
		scope = ",scope=\"" BEARER_CATALOG ":*\"";
	if (names_source(rq, access, &source))
		more = arena_printf(rq->arena, " repository:%s:pull", source.full);
	if (access->need == NEED_PACKAGE)
		scope = arena_printf(rq->arena, ",scope=\"repository:%s:%s%s\"", rq->repo.full,
				     token_actions[access->action].scope, more);
	if (error != NULL)
		why = arena_printf(rq->arena, ",error=\"%s\"", error);
	reply_header(rq, "WWW-Authenticate", "Bearer realm=\"%s/token\",service=\"%s\"%s%s",
		     request_base_url(rq), AUTH_AUDIENCE, scope, why);
}

bool auth_client_reports_only_challenges(struct request *rq)
{
	const char *agent = request_header(rq, "User-Agent");

	return agent != NULL && strncmp(agent, "containerd/", strlen("containerd/")) == 0;
}

static int refuse_401(struct request *rq, const struct route_access *access, const char *error,
		      const char *words)
{
	bool sent = request_header(rq, "Authorization") != NULL;
	int status = rate_limit(rq, 0);

	if (status != 0)
		return status;
	if (rq->mirror.anonymous)
		return reply_error(
			rq, NAME_UNKNOWN,
			"no such public image: this mirror serves only public images and "
			"does not accept credentials");
	if (rq->login_error != NULL) {
		words = rq->login_error;
		if (auth_client_reports_only_challenges(rq))
			error = words;
	}
	if (rq->api_kind == API_REGISTRY) {
		challenge(rq, access, error);
		return reply_error_with(rq, 401, UNAUTHORIZED, access_detail(rq, access), "%s",
					words);
	}
	reply_challenge_basic(rq);
	return reply_api_error(rq, 401, "%s",
			       sent ? "Bad credentials" : "Requires authentication");
}

int auth_refuse_401(struct request *rq, const struct route_access *access, bool insufficient)
{
	if (!insufficient)
		return refuse_401(rq, access, NULL, "authentication required");
	return refuse_401(rq, access, "insufficient_scope",
			  "the bearer token does not cover this request: request a new one "
			  "from /token with the scope in the WWW-Authenticate header");
}

const char *auth_wrong_state(struct request *rq, enum caller_state state)
{
	switch (state) {
	case CALLER_EXPIRED:
		return "the token provided has expired: create a new token and log in again, "
		       "or run `packhouse login`";
	case CALLER_REVOKED:
		return "the token provided was revoked: create a new token and log in again, "
		       "or run `packhouse login`";
	case CALLER_SUSPENDED:
		return "the account that owns this token is suspended: ask a site "
		       "administrator to resume it";
	case CALLER_DISABLED:
		return "the token is disabled because its creator no longer has "
		       "permission to issue it. Use another token, or ask a namespace owner or "
		       "site administrator to re-enable this one with "
		       "`packhouse delegation takeover`";
	case CALLER_SIGN_IN_REQUIRED:
		return arena_printf(
			rq->arena,
			"your last sign-in has expired, or your identity provider has "
			"refused you, for example because you are no longer a member of "
			"its organization: sign in with your identity "
			"provider at %s/login and try again with the same token",
			request_base_url(rq));
	default:
		return arena_printf(
			rq->arena,
			"authentication required: log in with a valid token, not with a "
			"password. Run `packhouse login %s`, or create a token at "
			"%s/settings/tokens",
			request_base_url(rq), request_base_url(rq));
	}
}

int auth_refuse_invalid(struct request *rq, const struct route_access *access,
			enum caller_state state)
{
	/* GitHub's bare "Bad credentials" would suggest that a new token helps. */
	bool explain = state == CALLER_SIGN_IN_REQUIRED ||
		       ((state == CALLER_SUSPENDED || state == CALLER_EXPIRED) &&
			request_header(rq, "Authorization") != NULL);
	int status;

	if (rq->api_kind == API_REGISTRY || !explain)
		return refuse_401(rq, access, "invalid_token", auth_wrong_state(rq, state));
	status = rate_limit(rq, 0);
	if (status != 0)
		return status;
	reply_challenge_basic(rq);
	if (state == CALLER_EXPIRED) /* clients compare the message */
		return reply_api_errors(
			rq, 401,
			arena_printf(rq->arena,
				     "[{\"resource\":\"Token\",\"field\":\"token\","
				     "\"code\":\"custom\",\"message\":\"%s\"}]",
				     auth_wrong_state(rq, state)),
			"Bad credentials");
	return reply_api_error(rq, 401,
			       state == CALLER_SUSPENDED
				       ? "[token_suspended] Bad credentials: %s"
				       : "[sign_in_expired] Bad credentials: %s",
			       auth_wrong_state(rq, state));
}

/* After a 401, containerd sends a new token in addition to the header from its hosts.toml. */
int auth_refuse_ambiguous(struct request *rq, const struct route_access *access)
{
	if (rq->api_kind != API_REGISTRY)
		return reply_api_error(rq, 400,
				       "The request has more than one Authorization header");
	return refuse_401(
		rq, access, "invalid_token",
		"the request has more than one Authorization header; containerd adds a "
		"second one when the token in its hosts.toml is rejected. Check whether that "
		"token is mistyped, expired or revoked");
}

int auth_refuse_basic(struct request *rq, enum caller_state state)
{
	int status = rate_limit(rq, 0);

	if (status != 0)
		return status;
	reply_header(rq, "WWW-Authenticate", "Basic realm=\"packhouse\"");
	return reply_error_with(rq, 401, UNAUTHORIZED, "[]", "%s",
				rq->login_error != NULL ? rq->login_error
							: auth_wrong_state(rq, state));
}

/*
 * For callers who may know that the package exists: they can read it, or could find out by
 * creating it.
 */
const char *auth_missing_role(struct request *rq, enum action action, bool for_repository)
{
	const char *role = role_name(action_role(action));
	const char *who = "a package admin can grant it";

	if (for_repository)
		who = "a package admin can grant it to this token's repository in the "
		      "package's settings (Manage Actions access)";
	return reply_message(rq,
			     "[package_role_required role package] you need the %s role on "
			     "the package %s: %s",
			     role, rq->repo.full, who);
}

/* For RESTRICTION_SIGN_IN and RESTRICTION_LIFETIME. */
static const char *time_limit_words(struct request *rq, enum token_restriction restriction,
				    const char *organization)
{
	const char *base = request_base_url(rq);

	if (restriction == RESTRICTION_LIFETIME)
		return arena_printf(
			rq->arena,
			"%s limits the lifetime of personal tokens, and this one is too "
			"old: create a new token at %s/settings/tokens or run "
			"`packhouse login`",
			organization, base);
	return reply_message(rq,
			     "[sso_expired organization] %s requires a recent single sign-on: "
			     "sign in at %s/orgs/%s/sso and try again with the same token",
			     organization, base, organization);
}

/*
 * The same message for a private package and for a missing one. Accounts are no secret to
 * anybody who has one.
 */
static const char *denial(struct request *rq, enum verdict verdict,
			  const struct package_check *c)
{
	const struct permissions *s = &c->found.permissions;

	if (s->restriction == RESTRICTION_LIMITS)
		return "the token provided is limited to other packages";
	if (s->restriction > RESTRICTION_SSO)
		return time_limit_words(rq, s->restriction, rq->repo.namespace);
	if (s->restriction == RESTRICTION_SSO && c->found.caller.kind != TOKEN_PERSONAL)
		return arena_printf(
			rq->arena,
			"%s requires single sign-on: use an authorized personal access token, "
			"or a token of one of the organization's own robots or repositories. "
			"An owner can also give a role to another organization's robot",
			rq->repo.namespace);
	if (s->restriction == RESTRICTION_SSO)
		return arena_printf(
			rq->arena,
			"the token provided is not authorized for single sign-on to %s: the "
			"token's owner can authorize it",
			rq->repo.namespace);
	if (verdict == VERDICT_FORBIDDEN || (s->package_exists && s->may_create))
		return auth_missing_role(rq, c->access->action,
					 c->found.caller.repository_id != 0);
	if (c->found.namespace_id == 0)
		return arena_printf(rq->arena,
				    "requested access to the resource is denied: no user or "
				    "organization named %s exists",
				    rq->repo.namespace);
	if (c->found.caller.kind == TOKEN_WORKFLOW && c->access->action == ACTION_PUSH &&
	    c->found.caller.account_id == c->found.namespace_id && !s->may_create)
		return arena_printf(
			rq->arena,
			"requested access to the resource is denied: workflows cannot create "
			"packages in %s, because its setting Package creation is Owners "
			"only. An owner can push the first version and give this repository "
			"the write role (Manage Actions access), or run "
			"`packhouse org set %s --members-create on`",
			rq->repo.namespace, rq->repo.namespace);
	if (c->found.caller.kind == TOKEN_ROBOT && c->access->action == ACTION_PUSH)
		return arena_printf(
			rq->arena,
			"requested access to the resource is denied: this robot needs the "
			"write role on %s. An owner of %s can grant it with `packhouse access "
			"grant`, or for an organization's new packages with `packhouse role "
			"grant`",
			rq->repo.full, rq->repo.namespace);
	return "requested access to the resource is denied";
}

/* See deny_head_as_missing in gateway/request/route.h. */
static bool hides_denial(const struct request *rq)
{
	return request_is(rq, METHOD_HEAD) && rq->match.route->access.deny_head_as_missing;
}

static int refuse_registry(struct request *rq, enum verdict verdict,
			   const struct package_check *c)
{
	const char *detail = access_detail(rq, c->access);
	char needed[128];

	if (verdict == VERDICT_UNAUTHENTICATED)
		return auth_refuse_401(rq, c->access, false);
	if (hides_denial(rq))
		return reply_error(rq, BLOB_UNKNOWN, NULL);
	if (verdict == VERDICT_DENIED && c->access->action == ACTION_PULL &&
	    rq->subject != NULL && c->found.caller.repository_id == 0 &&
	    auth_client_reports_only_challenges(rq)) {
		rq->login_error = arena_printf(
			rq->arena,
			"%s does not exist or the robot %s may not read it; an owner of the "
			"package can grant it the read role",
			rq->repo.full, rq->caller_name);
		return auth_refuse_401(rq, c->access, false);
	}
	if (c->explanation != NULL)
		return verdict == VERDICT_ABSENT
			       ? reply_error_with(rq, 404, NAME_UNKNOWN, detail, "%s",
						  c->explanation)
			       : reply_error_with(rq, 403, DENIED, detail, "%s",
						  c->explanation);
	switch (verdict) {
	case VERDICT_ABSENT:
		return reply_error_with(rq, 404, NAME_UNKNOWN, detail, NULL);
	case VERDICT_SCOPE:
		if (rq->subject != NULL && c->found.caller.repository_id != 0)
			return reply_error_with(
				rq, 403, DENIED, detail,
				"a login with the job's OIDC token can only pull: exchange the "
				"token at %s/api/v3/oidc/token, and log in with the result",
				request_base_url(rq));
		return reply_error_with(
			rq, 403, DENIED, detail,
			"the token provided does not have the scope %s",
			scope_names(action_scopes(c->access->action), needed, sizeof(needed)));
	default:
		return reply_error_with(rq, 403, DENIED, detail, "%s", denial(rq, verdict, c));
	}
}

const char *auth_missing_scopes(struct request *rq, unsigned scopes)
{
	unsigned missing = scopes & ~scope_closure(rq->caller->scopes);
	char names[SCOPE_NAMES_MAX];

	return arena_printf(rq->arena, "The token provided does not have the scope %s",
			    scope_names(missing != 0 ? missing : scopes, names, sizeof(names)));
}

int auth_refuse_scopes(struct request *rq, unsigned scopes)
{
	return reply_api_error(rq, 403, "%s", auth_missing_scopes(rq, scopes));
}

const char *auth_restriction_words(enum token_restriction restriction)
{
	if (restriction == RESTRICTION_LIMITS)
		return "The token provided is limited to certain packages";
	if (restriction == RESTRICTION_SIGN_IN)
		return "The organization requires a recent single sign-on: sign in again";
	if (restriction == RESTRICTION_LIFETIME)
		return "The token is older than the organization allows: create a new token, "
		       "or run `packhouse login`";
	return "Resource protected by organization SAML enforcement. You must grant your "
	       "Personal Access token access to this organization.";
}

int auth_refuse_restricted(struct request *rq, enum token_restriction restriction,
			   const char *organization)
{
	if (restriction == RESTRICTION_SSO || restriction == RESTRICTION_SIGN_IN)
		reply_header(rq, "X-GitHub-SSO", "required; url=%s/orgs/%s/sso",
			     request_base_url(rq), organization);
	if (restriction == RESTRICTION_SSO)
		reply_constant(rq, "[sso_required] ");
	return reply_api_error(rq, 403, "%s",
			       restriction > RESTRICTION_SSO
				       ? time_limit_words(rq, restriction, organization)
				       : auth_restriction_words(restriction));
}

/* GitHub's words for the actions: its clients search messages for them. */
static const char *const github_actions[] = {
	[ACTION_PULL] = "get a package",	[ACTION_PUSH] = "publish a package",
	[ACTION_DELETE] = "delete a package",	[ACTION_RESTORE] = "restore a package",
	[ACTION_SETTINGS] = "change a package",
};

static const char *missing_scopes_for(struct request *rq, enum action action,
				      const char *purpose)
{
	char needed[SCOPE_NAMES_MAX];

	return arena_printf(rq->arena, "You need at least %s scope to %s.",
			    scope_names(action_scopes(action), needed, sizeof(needed)),
			    purpose);
}

const char *auth_missing_action_scopes(struct request *rq, enum action action)
{
	return missing_scopes_for(rq, action, github_actions[action]);
}

/* GitHub's words would misdescribe some of the routes that GitHub does not have. */
static const char *request_purpose(const struct request *rq, enum action action)
{
	if (action == ACTION_SETTINGS &&
	    (request_is(rq, METHOD_GET) || rq->match.route->access.changes_nothing))
		return "read the settings of a package";
	if (action == ACTION_DELETE && request_param_maybe(rq, "tag") != NULL)
		return "delete a tag";
	return github_actions[action];
}

static int refuse_rest(struct request *rq, enum verdict verdict, const struct package_check *c)
{
	enum token_restriction restriction = c->found.permissions.restriction;

	if (verdict == VERDICT_UNAUTHENTICATED)
		return auth_refuse_401(rq, c->access, false);
	if (verdict == VERDICT_SCOPE)
		return reply_api_error(
			rq, 403, "%s",
			missing_scopes_for(rq, c->access->action,
					   request_purpose(rq, c->access->action)));
	if (restriction >= RESTRICTION_SSO)
		return auth_refuse_restricted(rq, restriction, rq->repo.namespace);
	if (verdict == VERDICT_FORBIDDEN)
		return reply_api_error(rq, 403, "%s",
				       auth_missing_role(rq, c->access->action,
							 c->found.caller.repository_id != 0));
	return reply_package_not_found(rq);
}

int auth_refuse_package(struct request *rq, enum verdict verdict, const struct package_check *c)
{
	if (rq->api_kind == API_REGISTRY)
		return refuse_registry(rq, verdict, c);
	return refuse_rest(rq, verdict, c);
}

const char *auth_cache_push_message(struct request *rq)
{
	return reply_message(rq,
			     "[cache_read_only owner] %s is a pull-through cache and accepts "
			     "no pushes or tag changes: push to its upstream registry or to "
			     "another namespace",
			     rq->repo.namespace);
}

int auth_refuse_cache_push(struct request *rq)
{
	if (rq->api_kind == API_REST)
		return reply_api_error(rq, 403, "%s", auth_cache_push_message(rq));
	return reply_error_with(rq, 403, DENIED, access_detail(rq, &rq->match.route->access),
				"%s", auth_cache_push_message(rq));
}

int auth_refuse_private(struct request *rq)
{
	struct package_check c = {.access = &rq->match.route->access};

	c.found.namespace_id = rq->namespace_id;
	c.found.permissions.restriction = rq->permissions.restriction;
	if (rq->caller != NULL)
		c.found.caller = *rq->caller;
	return refuse_registry(
		rq, rq->permissions.signed_in ? VERDICT_DENIED : VERDICT_UNAUTHENTICATED, &c);
}

int auth_refuse_moved(struct request *rq, const struct package_check *c)
{
	const char *now = c->found.moved_to;

	if (rq->api_kind == API_REST)
		return redirect_to_package(rq, now, c->found.namespace_kind);
	return reply_error_with(rq, 403, DENIED, access_detail(rq, c->access),
				"the package %s has moved to %s: use the new name",
				rq->repo.full, now);
}
