/*
 * Resolves the owner that a request refers to, so that one handler can serve the routes below
 * orgs/, users/ and user/.
 */
#include "gateway/api/owner.h"

#include <string.h>

#include "gateway/auth/auth.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"

int await_api_account(struct request *rq, const char *param, enum account_kind kind,
		      struct account *out)
{
	const char *login = request_param(rq, param);
	int rc;

	rc = await_account_by_login(rq->worker->metadb, rq->arena,
				    login_fold(rq->arena, login, strlen(login)), out);
	if (rc == ERR_NOT_FOUND || (rc == 0 && kind != 0 && out->kind != kind))
		return reply_api_error(rq, 404, "Not Found");
	return rc < 0 ? reply_failure(rq, rc, "looking up an account") : 0;
}

int await_api_self(struct request *rq, struct account *out)
{
	int rc =
		await_account_by_id(rq->worker->metadb, rq->arena, rq->caller->account_id, out);

	if (rc == ERR_NOT_FOUND)
		return reply_api_error(rq, 404, "Not Found");
	return rc < 0 ? reply_failure(rq, rc, "looking up the caller") : 0;
}

/* Checks the route pattern, because a URL can contain any word in a query or package name. */
bool api_is_admin_route(const struct request *rq)
{
	static const char admin[] = "/api/v3/admin/";

	return strncmp(rq->match.route->pattern, admin, sizeof(admin) - 1) == 0;
}

int await_api_owner(struct request *rq, struct retention_owner *out)
{
	struct account a;
	int status;

	*out = (struct retention_owner){rq->namespace_id, rq->package_id};
	if (rq->package_id != 0 || api_is_admin_route(rq))
		return 0;
	if (request_param_maybe(rq, "org") != NULL)
		status = await_api_account(rq, "org", ACCOUNT_ORGANIZATION, &a);
	else if (request_param_maybe(rq, "username") != NULL)
		status = await_api_account(rq, "username", ACCOUNT_USER, &a);
	else
		status = await_api_self(rq, &a);
	out->account_id = a.id;
	return status;
}
