/*
 * Authentication and authorization: the step between route and handler.
 *
 * PostgreSQL is asked for the caller's rights at every request, or whether cached ones still
 * hold (gateway/auth/auth_cached.h), so that whatever is taken from somebody is gone at their
 * next one.
 */
#pragma once

#include "gateway/auth/bearer.h"
#include "gateway/request/request.h"
#include "metadb/accounts/accounts.h"
#include "metadb/accounts/teams.h"
#include "metadb/registry/lookups.h"
#include "metadb/registry/packages.h"

/* The audience of our own bearer tokens: this registry, by whatever name it is reached. */
#define AUTH_AUDIENCE "packhouse"

/* What the Authorization header presents. */
struct presented_credential {
	struct credential credential;
	bool scoped; /* by a bearer token of ours, to the grants in claims */
	struct bearer_claims claims;
};

/* The caller's role in the organization {org}, for routes with NEED_ORG_…: rq->org. */
struct org_access {
	struct account account;
	enum membership role; /* MEMBERSHIP_OWNER for site admins and auditors, too */
	bool site;	      /* auth_reads_site() */
};

/*
 * The first step, also for paths that match no route: checks the registry's mode and the rate
 * limits of anonymous requests. 0, or the status of an error answer.
 */
int await_request_admit(struct request *rq) MUST_CHECK;

/*
 * Authenticates the caller, looks up what the route needs, and decides. 0: the handler may
 * run, and rq->caller, rq->permissions and so on are set. Otherwise the status of an error
 * answer, with a challenge where there is one.
 */
int await_request_authorize(struct request *rq, const struct route_access *access) MUST_CHECK;

/*
 * If the authorized request is an administrative change, gives its task a guard
 * (metadb/core/change_guard.h) for the accounts in its path, and for the organization,
 * repository and package of its route.
 */
void auth_guard_changes(struct request *rq);
/* Sets task_caller()->id: to the account once that is known, otherwise to the address. */
void auth_set_share(const struct request *rq);
/* Adds a repository on which the handler itself has found that the caller has `role`. */
void auth_guard_repository(const struct repository *r, enum repository_role role);
/*
 * Handlers read their response after the commit, when the next change may already have run.
 * Replaces the 404 of a request that has made its change with 202.
 */
void await_auth_guard_confirm(struct request *rq);

/*
 * Refuses a path under /v2 whose {name} is no OWNER/NAME. People who push as to a registry
 * without owners are told the name that would work.
 */
int await_request_refuse_name(struct request *rq, const char *name);

/*
 * The credential of the request, verified as far as that needs no lookup. ERR_DENIED: it is
 * malformed or not signed by us; codes of await_imported_secret_login().
 */
int await_auth_credential(struct request *rq, struct presented_credential *out) MUST_CHECK;

/* Anonymous, or an active account with a valid token: everything else is 401. */
bool auth_caller_valid(const struct caller *c);

/*
 * REST: 403 for a token that is restricted to other places or not authorized for single
 * sign-on.
 */
int auth_refuse_restricted(struct request *rq, enum token_restriction restriction,
			   const char *organization);

/* Under /v2: the response for a private package that the caller may not read. */
int auth_refuse_private(struct request *rq);

/*
 * Whether the client is containerd. Its errors, and so a pod's events, contain no response
 * body, but they do contain the parameter `error` of a repeated challenge.
 */
bool auth_client_reports_only_challenges(struct request *rq);

/* 401 of /token, which takes the credential by Basic. */
int auth_refuse_basic(struct request *rq, enum caller_state state);

/*
 * 0, or the status of an error answer: in read-only or maintenance mode the request may not go
 * on. In gateway/auth/modes.c.
 */
int await_request_mode(struct request *rq, enum registry_mode mode) MUST_CHECK;

/* With NEED_PACKAGE: do role and credential of the caller allow this action as well? */
bool auth_may(const struct request *rq, enum action action);

/*
 * Why the caller would be refused, as the refusal says it; NULL: they would not. For a known
 * caller: an action on the request's package; something that needs these scopes; what owners of
 * an organization do, with these scopes; a new package, where `s` are the permissions for the
 * empty name.
 */
const char *auth_denial_reason(struct request *rq, enum action action);
const char *auth_scope_denial_reason(struct request *rq, unsigned scopes);
const char *auth_owner_denial_reason(struct request *rq, const char *organization,
				     enum membership role, enum token_restriction restriction,
				     unsigned scopes);
const char *auth_create_denial_reason(struct request *rq, const char *owner,
				      const struct permissions *s);
/* Likewise *why the registry's mode stops every change. Codes of metadb/core/metadb.h. */
int await_auth_changes_stopped(struct request *rq, const char **why) MUST_CHECK;
/* Why a second site rejects changes. */
const char *auth_site_message(struct request *rq);

/*
 * May the caller pull from that other package? 0, its id and the caller's role, unless `role`
 * is NULL; ERR_NOT_FOUND: no, or it does not exist; codes of await_auth_credential().
 */
int await_auth_readable(struct request *rq, const struct repository_name *repo,
			int64_t *package_id, enum role *role) MUST_CHECK;

/*
 * May the caller read that source repository, as for NEED_REPOSITORY? 0; ERR_NOT_FOUND: no;
 * codes of metadb/core/metadb.h.
 */
int await_auth_repository_readable(struct request *rq, const char *owner,
				   const char *name) MUST_CHECK;

/* With NEED_PACKAGE: the package that a push changes. */
struct package_target auth_target(const struct request *rq);

/* Does the credential have all these scopes, implied ones included? For a known caller. */
bool auth_has_scopes(const struct request *rq, unsigned scopes);
/* Does the caller have a role on the request's package, and the scope to use it? A token
 * without that scope can still read a public package, but only as an anonymous caller would.
 * auth_audits() counts as a role. */
bool auth_has_package_role(const struct request *rq);

/* REST: returns 0 if it has, or if auth_site_admin() holds; otherwise responds with 403. */
int auth_require_scopes(struct request *rq, unsigned scopes) MUST_CHECK;

/* REST: 0, or the status of an error answer: the caller's token may not be used for that
 * account. */
int await_auth_check_restriction(struct request *rq, int64_t account,
				 const char *login) MUST_CHECK;
/*
 * Is the caller a site admin, with an unrestricted token that has the scope site_admin? For a
 * known caller.
 */
bool auth_site_admin(const struct request *rq);

/* The caller, for the audit log. */
struct actor auth_actor(const struct request *rq);

/*
 * Does the route admit auditors, and is the caller one, with a session or an unrestricted token
 * that has the scope read:site_config? rq->permissions still holds only the caller's own role.
 */
bool auth_audits(const struct request *rq);
/* May the response cover the whole site, as for a site admin or an auditor? */
bool auth_reads_site(const struct request *rq);
