/* See owner.h. One handler serves the addresses below orgs/, users/ and user/. */
#include "gateway/api/retention/owner.h"

#include <string.h>

#include "gateway/api/accounts/account.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "metadb/retention/stored.h"

/* The route says so: an address may have any word in its query, or in a package's name. */
static bool about_registry(const struct request *rq)
{
	static const char admin[] = "/api/v3/admin/";

	return strncmp(rq->match.route->pattern, admin, sizeof(admin) - 1) == 0;
}

int await_api_retention_owner(struct request *rq, struct retention_owner *out)
{
	struct account a;
	int status;

	*out = (struct retention_owner){rq->namespace_id, rq->package_id};
	if (rq->package_id != 0 || about_registry(rq))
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

int await_api_retention_fill(struct request *rq, const struct retention_owner *of,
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
