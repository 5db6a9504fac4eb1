/*
 * Memberships of organizations, and outside collaborators.
 *
 * GitHub's roles are "member" and "admin" (an owner). Memberships are effective at once:
 * nobody has to accept them.
 */
#include <string.h>

#include "gateway/api/accounts/account_json.h"
#include "gateway/api/accounts/org.h"
#include "gateway/api/owner.h"
#include "gateway/api/query.h"
#include "gateway/auth/auth.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "metadb/accounts/group_mappings.h"
#include "proto/json/strict_json.h"

json_t *api_membership_json(struct request *rq, const struct account *org,
			    const struct account *user, int role)
{
	const char *url =
		arena_printf(rq->arena, "%s/api/v3/orgs/%s", request_base_url(rq), org->login);

	return json_pack("{s:s, s:s, s:s, s:s, s:o, s:o}", "url",
			 arena_printf(rq->arena, "%s/memberships/%s", url, user->login),
			 "state", "active", "role",
			 role == MEMBERSHIP_OWNER ? "admin" : "member", "organization_url", url,
			 "organization", api_org_brief(rq, org), "user",
			 api_account_brief(rq, user));
}

/* Changes the membership: 0, or the status of an error answer. */
static int await_set(struct request *rq, const struct account *user, enum membership role)
{
	struct team_actor who = api_org_actor(rq);
	int64_t org = rq->org->account.id;
	bool direct = false;
	int rc, status = api_query_flag(rq, "OrganizationMembership", "direct", &direct);

	if (status != 0)
		return status;
	rc = direct ? await_direct_role_set(rq->worker->metadb, &who, org, 0, user->id, role)
		    : await_membership_set(rq->worker->metadb, &who.actor, org, user->id, role);
	if (rc == ERR_CONFLICT)
		return reply_api_error(rq, 403,
				       "[last_owner] Cannot remove or demote the last owner "
				       "of the organization");
	return rc < 0 ? api_org_refused(rq, rc, "changing a membership") : 0;
}

/* The role of {username} in {org}: 0, or the status of an error answer, 404 without a role. */
static int await_find(struct request *rq, struct account *user, enum membership *role)
{
	int rc, status = await_api_account(rq, "username", ACCOUNT_USER, user);

	if (status != 0)
		return status;
	rc = await_membership_get(rq->worker->metadb, rq->org->account.id, user->id, role);
	if (rc < 0)
		return reply_failure(rq, rc, "looking up the membership");
	return *role == MEMBERSHIP_NONE ? reply_api_error(rq, 404, "Not Found") : 0;
}

int api_membership_get(struct request *rq)
{
	enum membership role;
	struct account user;
	int status = await_find(rq, &user, &role);

	if (status != 0)
		return status;
	return api_json_reply(rq, 200, api_membership_json(rq, &rq->org->account, &user, role));
}

int api_membership_put(struct request *rq)
{
	const char *text = strict_json_text(rq->said, "role");
	enum membership role = text != NULL && strcmp(text, "admin") == 0 ? MEMBERSHIP_OWNER
									  : MEMBERSHIP_MEMBER;
	struct account user;
	int status;

	status = await_api_account(rq, "username", ACCOUNT_USER, &user);
	if (status == 0)
		status = await_set(rq, &user, role);
	if (status != 0)
		return status;
	return api_json_reply(rq, 200, api_membership_json(rq, &rq->org->account, &user, role));
}

int api_membership_delete(struct request *rq)
{
	struct actor who = auth_actor(rq);
	enum membership role;
	struct account user;
	int status = await_api_account(rq, "username", ACCOUNT_USER, &user);

	/* Only a former member has dormant grants. A member's removal is one transaction,
	 * because each may have to preempt other changes. */
	if (status == 0 && rq->org->role == MEMBERSHIP_OWNER) {
		struct metadb *db = rq->worker->metadb;
		int rc = await_membership_get(db, rq->org->account.id, user.id, &role);

		if (rc == 0 && role != MEMBERSHIP_NONE)
			rc = ERR_NOT_FOUND;
		else if (rc == 0)
			rc = await_dormant_grants_delete(db, &who, rq->org->account.id, 0,
							 user.id);
		if (rc != ERR_NOT_FOUND)
			return rc < 0 ? api_org_refused(rq, rc, "removing a member")
				      : reply(rq, 204);
	}
	if (status == 0)
		status = await_find(rq, &user, &role);
	/* The database accepts any site admin, whatever the scopes of the credential. */
	if (status == 0 && rq->org->role != MEMBERSHIP_OWNER &&
	    user.id != rq->caller->account_id)
		status = api_org_refused(rq, ERR_DENIED, "removing a member");
	if (status == 0)
		status = await_set(rq, &user, MEMBERSHIP_NONE);
	return status != 0 ? status : reply(rq, 204);
}

/* GitHub answers 204 when it is done, and 202 when it is done later. Here it is done. */
int api_outsider_put(struct request *rq)
{
	struct actor who = auth_actor(rq);
	struct account user;
	int rc, status = await_api_account(rq, "username", ACCOUNT_USER, &user);

	if (status != 0)
		return status;
	rc = await_outside_collaborator_convert(rq->worker->metadb, &who, rq->org->account.id,
						user.id);
	if (rc == ERR_CONFLICT)
		return reply_api_error(rq, 403,
				       "[last_owner] Cannot convert the last owner to an "
				       "outside collaborator");
	if (rc == ERR_NOT_FOUND)
		return reply_api_error(rq, 403,
				       "[not_member login organization] %s is not a member "
				       "of the %s organization.",
				       user.login, rq->org->account.login);
	return rc < 0 ? api_org_refused(rq, rc,
					"converting a member to an outside collaborator")
		      : reply(rq, 204);
}

/* Removing somebody without any role there is no error. */
int api_outsider_delete(struct request *rq)
{
	struct actor who = auth_actor(rq);
	struct account user;
	int rc, status = await_api_account(rq, "username", ACCOUNT_USER, &user);

	if (status != 0)
		return status;
	rc = await_outside_collaborator_remove(rq->worker->metadb, &who, rq->org->account.id,
					       user.id);
	if (rc == ERR_CONFLICT)
		return reply_api_errors(rq, 422,
					"[{\"resource\":\"OrganizationMembership\",\"field\":"
					"\"username\",\"code\":\"invalid\"}]",
					"[collaborator_is_member] You cannot specify an "
					"organization member to remove as an outside "
					"collaborator.");
	if (rc < 0 && rc != ERR_NOT_FOUND)
		return api_org_refused(rq, rc, "removing an outside collaborator");
	return reply(rq, 204);
}

int api_member_get(struct request *rq)
{
	enum membership role;
	struct account user;
	int status = await_find(rq, &user, &role);

	return status != 0 ? status : reply(rq, 204);
}

/* The caller's own membership of {org}: 0, or the status of an error answer. */
static int await_own(struct request *rq, struct account *me, enum membership *role)
{
	int rc = await_account_by_id(rq->worker->metadb, rq->arena, rq->caller->account_id, me);

	if (rc == 0)
		rc = await_membership_get(rq->worker->metadb, rq->org->account.id, me->id,
					  role);
	if (rc < 0)
		return reply_failure(rq, rc, "looking up the membership");
	return *role == MEMBERSHIP_NONE ? reply_api_error(rq, 404, "Not Found") : 0;
}

int api_user_membership_get(struct request *rq)
{
	enum membership role;
	struct account me;
	int status = await_own(rq, &me, &role);

	if (status != 0)
		return status;
	return api_json_reply(rq, 200, api_membership_json(rq, &rq->org->account, &me, role));
}

/* At GitHub this accepts an invitation; here the membership is effective already. */
int api_user_membership_patch(struct request *rq)
{
	enum membership role;
	const char *state;
	struct account me;
	json_t *body;
	int status = await_own(rq, &me, &role);

	if (status == 0)
		status = await_api_json(rq, &body);
	if (status != 0)
		return status;
	state = api_json_text(rq, body, "OrganizationMembership", "state", true, &status);
	if (status != 0)
		return status;
	if (strcmp(state, "active") != 0)
		return api_json_invalid(rq, "OrganizationMembership", "state", "invalid");
	return api_json_reply(rq, 200, api_membership_json(rq, &rq->org->account, &me, role));
}
