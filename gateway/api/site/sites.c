/* Handlers of /api/v3/admin/sites, which list and remove the registered second sites. */
#include "metadb/retention/sites.h"

#include "gateway/api/object.h"
#include "gateway/auth/auth.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"

int api_site_list(struct request *rq)
{
	json_t *rows;
	int rc = await_site_list(rq->worker->metadb, rq->arena, &rows);

	return rc < 0 ? reply_failure(rq, rc, "listing sites")
		      : api_json_reply(rq, 200, json_pack("{s:O}", "sites", rows));
}

int api_site_delete(struct request *rq)
{
	struct actor who = auth_actor(rq);
	int rc = await_site_delete(rq->worker->metadb, &who, request_param(rq, "name"));

	return rc < 0 ? api_failure(rq, rc, "removing the site") : reply(rq, 204);
}
