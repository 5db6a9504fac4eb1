/*
 * Records the authenticated caller in the request, and checks its scopes and token
 * restrictions.
 */
#include "gateway/auth/auth_private.h"
#include "gateway/auth/plain_http.h"
#include "gateway/auth/rate_limit.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "proto/async/task.h"

/* No account ID has these bits. */
constexpr uint64_t SHARE_OF_ADDRESS = UINT64_C(1) << 63;
constexpr uint64_t SHARE_OF_REVOCATIONS = UINT64_C(1) << 62;

bool auth_caller_valid(const struct caller *c)
{
	return c->state == CALLER_ANONYMOUS || c->state == CALLER_ACTIVE;
}

struct actor auth_actor(const struct request *rq)
{
	return (struct actor){
		.account_id = rq->caller == NULL ? 0 : rq->caller->account_id,
		.token_id = rq->caller == NULL ? 0 : rq->caller->token_id,
		.remote = rq->client.remote,
	};
}

struct package_target auth_target(const struct request *rq)
{
	return (struct package_target){
		.namespace_id = rq->namespace_id,
		.name = rq->repo.name,
		.package_id = rq->package_id,
		.published = rq->permissions.published,
		.snapshot = rq->cached_auth,
	};
}

bool auth_may(const struct request *rq, enum action action)
{
	if (action == ACTION_PUSH && rq->remote_id != 0)
		return false;
	return access_decide(&rq->permissions, action, true) == VERDICT_ALLOWED;
}

/*
 * Adds the scopes for a request that inspects the configuration. Roles and token limits still
 * apply. In a dry run, a site_admin token gets them too, because it could create a token that
 * has them.
 */
static void lend_scopes(struct request *rq)
{
	unsigned scopes = SCOPE_ADMIN_ORG | SCOPE_REPO | SCOPE_READ_PACKAGES |
			  route_scopes(&rq->match.route->access);

	if (!auth_has_scopes(rq, SCOPE_READ_CONFIG) &&
	    !(auth_site_admin(rq) && (rq->dry_run || rq->in_sequence)))
		return;
	if (rq->in_sequence)
		scopes |= SCOPE_WRITE_PACKAGES | SCOPE_DELETE_PACKAGES;
	scopes &= ~(unsigned)SCOPE_SITE_ADMIN;
	if (auth_has_scopes(rq, SCOPE_READ_SITE_CONFIG))
		scopes |= SCOPE_SITE_ADMIN;
	rq->lent_scopes = scopes & ~rq->caller->scopes;
	rq->caller->scopes |= scopes;
}

void auth_set_share(const struct request *rq)
{
	uint64_t id = rq->caller != NULL ? (uint64_t)rq->caller->account_id : 0;

	/* The revocation of a stolen token must not queue behind that token's requests. */
	if (id != 0 && auth_revokes(rq))
		id |= SHARE_OF_REVOCATIONS;
	else if (id == 0 && rq->client.net_count > 0)
		id = (rq->client.net[0].word[0] ^ rq->client.net[0].word[1]) | SHARE_OF_ADDRESS;
	task_caller()->id = id != 0 ? id : SHARE_OF_ADDRESS;
}

int auth_set_caller(struct request *rq, const struct caller *c)
{
	int status;

	if (c->state != CALLER_ACTIVE)
		return rate_limit(rq, 0);
	/* These responses include private data without a lookup of each package. */
	if (c->stale && (rq->api_kind != API_REGISTRY || rq->match.route->access.catalog))
		return reply_failure(rq, ERR_STANDBY_LAG, "looking up the caller");
	rq->caller = arena_alloc(rq->arena, sizeof(*rq->caller));
	*rq->caller = *c;
	rq->caller_name = rq->caller->login;
	rq->token_id = rq->caller->token_id;
	auth_set_share(rq);
	status = plain_http_check(rq, c);
	if (status != 0)
		return status;
	if (rq->match.route->access.free_when_authenticated)
		rq->rate_counted = true; /* exempt from rate limits */
	status = rate_limit(rq, c->account_id);
	if (rq->inspects_config || auth_audits(rq))
		lend_scopes(rq);
	/* A few changes need no scope, such as accepting an invitation. */
	else if (status == 0 && (c->scopes & SCOPES_READ_ONLY) != 0 &&
		 rq->api_kind == API_REST && route_changes(rq->match.route, rq->head->method))
		return reply_api_error(rq, 403, "This token is read-only");
	return status;
}

bool auth_set_anonymous(struct request *rq)
{
	if (!rq->match.route->access.allow_anonymous || !rq->worker->set->gateway_public_reads)
		return false;
	rq->caller = arena_alloc(rq->arena, sizeof(*rq->caller));
	rq->caller->state = CALLER_ANONYMOUS;
	rq->caller->scopes = SCOPE_READ_PACKAGES;
	return true;
}

bool auth_ignores_ended_session(struct request *rq, const struct route_access *access)
{
	return access->allow_anonymous && request_header(rq, "Authorization") == NULL;
}

bool auth_has_scopes(const struct request *rq, unsigned scopes)
{
	return (scope_closure(rq->caller->scopes) & scopes) == scopes;
}

bool auth_has_package_role(const struct request *rq)
{
	return auth_audits(rq) ||
	       (rq->permissions.role != ROLE_NONE && auth_has_scopes(rq, SCOPE_READ_PACKAGES));
}

bool auth_site_admin(const struct request *rq)
{
	return rq->caller->site_admin && auth_has_scopes(rq, SCOPE_SITE_ADMIN) &&
	       !rq->caller->limited;
}

bool auth_audits(const struct request *rq)
{
	const struct caller *c = rq->caller;

	return c != NULL && c->auditor && !c->limited &&
	       (rq->match.route->flags & AUDITORS) != 0 &&
	       rq->match.route->methods == METHOD_GET &&
	       (c->kind == TOKEN_SESSION || auth_has_scopes(rq, SCOPE_READ_SITE_CONFIG));
}

bool auth_reads_site(const struct request *rq)
{
	return auth_site_admin(rq) || auth_audits(rq);
}

int auth_require_scopes(struct request *rq, unsigned scopes)
{
	return auth_scope_denial_reason(rq, scopes) == NULL ? 0
							    : auth_refuse_scopes(rq, scopes);
}

int await_auth_check_restriction(struct request *rq, int64_t account, const char *login)
{
	enum token_restriction restriction;
	int rc = await_token_restriction(rq->worker->metadb, rq->caller->token_id, account,
					 &restriction);

	if (rc < 0)
		return reply_failure(rq, rc, "looking up the limits of the token");
	return restriction == RESTRICTION_NONE ? 0
					       : auth_refuse_restricted(rq, restriction, login);
}
