/*
 * Predicts whether an action would be denied, without attempting it. Returns the same messages
 * as an actual denial (auth_refusal.c).
 */
#include "gateway/auth/auth_private.h"
#include "gateway/request/reply.h"

const char *auth_denial_reason(struct request *rq, enum action action)
{
	const struct permissions *s = &rq->permissions;
	bool for_repository = rq->caller->repository_id != 0;
	enum verdict verdict = access_decide(s, action, false);

	if (verdict == VERDICT_UNAUTHENTICATED)
		return "Requires authentication";
	if (action == ACTION_PUSH && rq->remote_id != 0)
		return auth_cache_push_message(rq);
	if (action == ACTION_SETTINGS && for_repository)
		return "Resource not accessible by integration";
	if (verdict == VERDICT_ALLOWED)
		return NULL;
	if (verdict == VERDICT_SCOPE)
		return auth_missing_action_scopes(rq, action);
	if (s->restriction != RESTRICTION_NONE)
		return auth_restriction_words(s->restriction);
	return auth_missing_role(rq, action, for_repository);
}

const char *auth_scope_denial_reason(struct request *rq, unsigned scopes)
{
	return auth_site_admin(rq) || auth_has_scopes(rq, scopes)
		       ? NULL
		       : auth_missing_scopes(rq, scopes);
}

const char *auth_owner_denial_reason(struct request *rq, const char *organization,
				     enum membership role, enum token_restriction restriction,
				     unsigned scopes)
{
	if (auth_site_admin(rq))
		return NULL;
	if (role != MEMBERSHIP_OWNER)
		return reply_message(
			rq,
			"[owner_required owner] You must be an owner of the organization %s",
			organization);
	if (!auth_has_scopes(rq, scopes))
		return auth_missing_scopes(rq, scopes);
	return restriction == RESTRICTION_NONE ? NULL : auth_restriction_words(restriction);
}

const char *auth_create_denial_reason(struct request *rq, const char *owner,
				      const struct permissions *s)
{
	if (s->restriction != RESTRICTION_NONE)
		return auth_restriction_words(s->restriction);
	if (!s->may_create)
		return arena_printf(rq->arena,
				    "You do not have permission to create packages in %s. "
				    "If it is an organization, an owner can allow it.",
				    owner);
	return auth_has_scopes(rq, SCOPE_WRITE_PACKAGES)
		       ? NULL
		       : auth_missing_scopes(rq, SCOPE_WRITE_PACKAGES);
}
