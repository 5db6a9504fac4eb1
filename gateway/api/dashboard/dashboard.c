/* GET /dashboard: the recent activity of the caller's packages, and what needs attention. */
#include "gateway/api/object.h"
#include "gateway/api/slots.h"
#include "gateway/api/trust/security.h"
#include "gateway/auth/auth.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "metadb/packages/package_list.h"
#include "proto/settings/settings.h"

static struct api_slots dashboards = {
	.what = "dashboards", .total = 4, .per_caller = 2, .wait_ms = 10000};

/* Whether the token could also read quotas, remotes and tokens through their own routes. */
static bool may_read_settings(const struct request *rq)
{
	const struct caller *caller = rq->caller;

	return (caller->kind == TOKEN_PERSONAL || caller->kind == TOKEN_SESSION) &&
	       !caller->limited &&
	       auth_has_scopes(rq, SCOPE_ADMIN_ORG | SCOPE_WRITE_PACKAGES | SCOPE_USER);
}

int api_dashboard_get(struct request *rq)
{
	struct security_scope scope;
	json_t *found;
	int rc, status = await_api_security_scope(rq, &scope);

	if (status == 0)
		status = await_api_slot(rq, &dashboards);
	if (status != 0)
		return status;
	rc = await_dashboard(rq->worker->metadb, rq->arena, &scope.reader, scope.namespace_id,
			     may_read_settings(rq), &found);
	if (rc == 0)
		rc = await_statuses_add(
			rq->worker->metadb, rq->arena, &scope.reader,
			&(struct package_query){
				.namespace_id = scope.namespace_id,
				.public_reports = rq->worker->set->gateway_public_reports},
			json_object_get(found, "recent_pushes"), "version_id");
	if (rc < 0)
		return reply_failure(rq, rc, "reading the dashboard");
	api_matches_add_urls(rq, json_object_get(found, "recent_pushes"));
	return api_json_reply(rq, 200, api_object(rq, found));
}
