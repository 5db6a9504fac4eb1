/* Handlers of GET /api/v3/manage/v1/problems and …/status. */
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "metadb/problems/list.h"

static int await_reply(struct request *rq, int (*await_load)(struct metadb *, json_t **))
{
	json_t *list;
	int rc = await_load(rq->worker->metadb, &list);

	if (rc == 0)
		return api_json_reply(rq, 200, list);
	json_decref(list);
	return reply_failure(rq, rc, "looking up the problems");
}

int api_problem_list(struct request *rq)
{
	return await_reply(rq, await_problem_list);
}

int api_status_get(struct request *rq)
{
	return await_reply(rq, await_registry_status);
}
