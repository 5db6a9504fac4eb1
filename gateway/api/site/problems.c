/* Handler of GET /api/v3/manage/v1/problems. */
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "metadb/problems/list.h"

int api_problem_list(struct request *rq)
{
	json_t *list;
	int rc = await_problem_list(rq->worker->metadb, &list);

	if (rc == 0)
		return api_json_reply(rq, 200, list);
	json_decref(list);
	return reply_failure(rq, rc, "looking up the problems");
}
