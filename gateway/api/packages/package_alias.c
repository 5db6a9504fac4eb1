/*
 * Former names of packages lead to them until somebody ends that: an admin of the package, or
 * an owner of the namespace of the name, even when the package belongs to somebody else by
 * now.
 */
#include <string.h>

#include "gateway/auth/auth.h"
#include "gateway/http/uri.h"
#include "gateway/request/handlers.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "metadb/packages/package_settings.h"

/* Ends {alias} in that namespace; package_id as in await_package_alias_end(). */
static int await_alias_end(struct request *rq, int64_t namespace_id, int64_t package_id)
{
	struct actor who = auth_actor(rq);
	int rc = await_package_alias_end(rq->worker->metadb, &who, namespace_id,
					 uri_unescape(rq->arena, request_param(rq, "alias")),
					 package_id);

	if (rc == ERR_NOT_FOUND)
		return reply_api_error(rq, 404, "Not Found");
	if (rc == ERR_FIXED_TAG)
		return reply_api_error(rq, 403,
				       "[alias_immutable] This alias cannot be removed "
				       "because immutable tags can be pulled through it. "
				       "First remove the fixed_tags pattern that makes them "
				       "immutable.");
	return rc < 0 ? reply_failure(rq, rc, "removing a package alias") : reply(rq, 204);
}

static int await_namespace(struct request *rq, const char *param, struct account *out)
{
	const char *login = request_param(rq, param);
	int rc = await_account_by_login(rq->worker->metadb, rq->arena,
					login_fold(rq->arena, login, strlen(login)), out);

	if (rc == ERR_NOT_FOUND)
		return reply_api_error(rq, 404, "Not Found");
	return rc < 0 ? reply_failure(rq, rc, "looking up an account") : 0;
}

int api_package_alias_delete(struct request *rq)
{
	struct account owner;
	int status = await_namespace(rq, "owner", &owner);

	return status != 0 ? status : await_alias_end(rq, owner.id, rq->package_id);
}

int api_org_alias_delete(struct request *rq)
{
	struct account org;
	int status = await_namespace(rq, "org", &org);

	return status != 0 ? status : await_alias_end(rq, org.id, 0);
}

int api_user_alias_delete(struct request *rq)
{
	int64_t self = rq->caller->account_id;
	enum token_restriction restriction;
	int rc;

	if (!(rq->caller->scopes & SCOPE_WRITE_PACKAGES))
		return reply_api_error(rq, 403,
				       "You need at least write:packages scope to change a "
				       "package.");
	rc = await_token_restriction(rq->worker->metadb, rq->caller->token_id, self,
				     &restriction);
	if (rc < 0)
		return reply_failure(rq, rc, "looking up the limits of the token");
	if (restriction != RESTRICTION_NONE)
		return auth_refuse_restricted(rq, restriction, rq->caller->login);
	return await_alias_end(rq, self, 0);
}
