/* /api/v3/admin/sign-in-policy: the site's rules for passwords, sign-in age and invitations. */
#include "metadb/credentials/sign_in_policy.h"

#include "gateway/api/object.h"
#include "gateway/auth/auth.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"

#define RESOURCE "SignInPolicy"

int api_sign_in_policy_get(struct request *rq)
{
	json_t *row;
	int rc = await_sign_in_policy_get(rq->worker->metadb, rq->arena, &row);

	return rc < 0 ? reply_failure(rq, rc, "looking up the sign-in policy")
		      : api_json_reply(rq, 200, api_object(rq, row));
}

int api_sign_in_policy_patch(struct request *rq)
{
	static const char *const limits[] = {"max_sign_in_age", "max_token_lifetime"};
	struct actor who = auth_actor(rq);
	const char *unknown;
	json_t *body, *changes;
	int rc, status = await_api_json(rq, &body);

	if (status != 0)
		return status;
	changes = api_fields(rq, body);
	for (size_t i = 0; i < countof(limits); i++)
		if (json_is_null(json_object_get(body, limits[i])))
			json_object_set_new(changes, limits[i], json_null());
	rc = await_sign_in_policy_set(rq->worker->metadb, rq->arena, &who, changes, &unknown);
	if (rc == SIGN_IN_POLICY_NO_USER)
		return api_json_wrong(rq, RESOURCE, "emergency_accounts",
				      "[user_not_found login] must be the usernames of "
				      "existing users; there is no user \"%s\"",
				      unknown);
	if (rc == SIGN_IN_POLICY_LOCKOUT)
		return reply_api_error(rq, 409,
				       "[admin_lockout] No site administrator could sign in "
				       "after this change. Make a site administrator who has "
				       "a password an emergency account, or have one sign in "
				       "through an identity provider that reports auth_time "
				       "first");
	return rc < 0 ? reply_failure(rq, rc, "changing the sign-in policy")
		      : api_sign_in_policy_get(rq);
}
