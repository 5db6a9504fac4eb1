/*
 * Rights on source repositories: the caller's role, as far as their credential allows it.
 *
 * Anybody with an account may read public ones and, with the scope repo, internal ones.
 * Private ones need a role, and that scope. A repository that the caller may not know about is
 * 404; what they may see and not do is 403.
 */
#include <string.h>

#include "gateway/auth/auth_private.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "metadb/accounts/repositories.h"

static int refuse_absent(struct request *rq)
{
	if (rq->caller->account_id == 0)
		return auth_refuse_401(rq, &rq->match.route->access, false);
	return reply_api_error(rq, 404, "Not Found");
}

/* Finds the repository of the path: 0, or the status of an error answer. */
static int await_find(struct request *rq, struct repository *out)
{
	const char *owner = request_param(rq, "owner"), *name = request_param(rq, "repo");
	int rc;

	owner = login_fold(rq->arena, owner, strlen(owner));
	if (!organization_name_valid(owner, strlen(owner)) ||
	    !source_repository_valid(name, strlen(name)))
		return refuse_absent(rq);
	rc = await_repository_find(rq->worker->metadb, rq->arena, rq->caller->account_id, owner,
				   name, out);
	if (rc == ERR_NOT_FOUND)
		return refuse_absent(rq);
	return rc < 0 ? reply_failure(rq, rc, "looking up the repository") : 0;
}

static int refuse_role(struct request *rq, enum repository_role needed)
{
	return reply_api_error(rq, 403,
			       "[repository_role_required role owner repository] You must "
			       "have the %s role on the repository %s/%s",
			       repository_role_name(needed), rq->repository->owner.login,
			       rq->repository->name);
}

/* A token that acts for one repository may read this one, and public ones as anybody. */
static int acts_for(struct request *rq, struct repository *r)
{
	r->role = r->id == rq->caller->repository_id ? REPOSITORY_READ : REPOSITORY_NONE;
	rq->repository = r;
	return r->role != REPOSITORY_NONE || r->visibility == VISIBILITY_PUBLIC
		       ? 0
		       : refuse_absent(rq);
}

int await_auth_repository(struct request *rq, const struct route_access *access)
{
	struct repository *r = arena_alloc(rq->arena, sizeof(*r));
	bool scoped = auth_has_scopes(rq, SCOPE_REPO), public, read;
	enum token_restriction restriction;
	enum repository_role role;
	int rc = await_find(rq, r);

	if (rc != 0)
		return rc;
	if (rq->caller->repository_id != 0 || rq->caller->account_id == 0)
		return acts_for(rq, r);
	rc = await_token_restriction(rq->worker->metadb, rq->caller->token_id, r->owner.id,
				     &restriction);
	if (rc < 0)
		return reply_failure(rq, rc, "looking up the limits of the token");
	role = r->role;
	public = r->visibility == VISIBILITY_PUBLIC;
	read = access->repository_role <= REPOSITORY_READ;
	rq->repository = r;
	r->role = scoped && restriction == RESTRICTION_NONE ? role : REPOSITORY_NONE;
	if ((public && read) || auth_audits(rq))
		return 0;
	if (r->visibility == VISIBILITY_PRIVATE && role == REPOSITORY_NONE)
		return refuse_absent(rq);
	if (restriction != RESTRICTION_NONE)
		return auth_refuse_restricted(rq, restriction, r->owner.login);
	if (!scoped)
		return auth_refuse_scopes(rq, SCOPE_REPO);
	return read || role >= access->repository_role
		       ? 0
		       : refuse_role(rq, access->repository_role);
}

int await_auth_repository_readable(struct request *rq, const char *owner, const char *name)
{
	const struct caller *c = rq->caller;
	enum token_restriction restriction;
	struct repository r;
	int rc = await_repository_find(rq->worker->metadb, rq->arena, c->account_id, owner,
				       name, &r);

	if (rc < 0 || r.visibility == VISIBILITY_PUBLIC)
		return rc;
	if (c->repository_id != 0)
		return r.id == c->repository_id ? 0 : ERR_NOT_FOUND;
	if (c->account_id == 0 || !auth_has_scopes(rq, SCOPE_REPO) ||
	    (r.visibility == VISIBILITY_PRIVATE && r.role == REPOSITORY_NONE))
		return ERR_NOT_FOUND;
	rc = await_token_restriction(rq->worker->metadb, c->token_id, r.owner.id, &restriction);
	return rc < 0 || restriction == RESTRICTION_NONE ? rc : ERR_NOT_FOUND;
}
