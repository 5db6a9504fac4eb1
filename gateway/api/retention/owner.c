/*
 * Resolves the owner that a request refers to, so that one handler can serve the routes below
 * orgs/, users/ and user/.
 */
#include "gateway/api/retention/owner.h"

#include <string.h>

#include "gateway/api/accounts/account.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "metadb/retention/stored.h"

/* Checks the route pattern, because a URL can contain any word in a query or package name. */
static bool is_admin_route(const struct request *rq)
{
	static const char admin[] = "/api/v3/admin/";

	return strncmp(rq->match.route->pattern, admin, sizeof(admin) - 1) == 0;
}

int await_api_retention_owner(struct request *rq, struct retention_owner *out)
{
	struct account a;
	int status;

	*out = (struct retention_owner){rq->namespace_id, rq->package_id};
	if (rq->package_id != 0 || is_admin_route(rq))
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

int await_api_retention_fill_omitted(struct request *rq, const struct retention_owner *of,
				     json_t *document)
{
	const char *text;
	json_t *stored;
	int rc = await_retention(rq->worker->metadb, rq->arena, of, &text);

	if (rc < 0)
		return reply_failure(rq, rc, "looking up retention rules");
	stored = json_loads(text, 0, NULL);
	json_object_update_missing(document, stored);
	json_decref(stored);
	return 0;
}
