/* Handlers of /api/v3/manage/v1/problems and …/status. */
#include "gateway/auth/auth.h"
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

int api_problem_fix(struct request *rq)
{
	struct actor who = auth_actor(rq);
	json_t *result;
	int rc = await_problem_fix(rq->worker->metadb, rq->arena, &who,
				   request_param(rq, "code"), &result);

	if (rc == ERR_NOT_FOUND)
		return api_json_refuse(rq, "Problem", "code", "invalid",
				       "[problem_needs_remedy] this problem cannot be "
				       "fixed on request. Most problems end with "
				       "their cause, so follow their remedy");
	return rc < 0 ? reply_failure(rq, rc, "fixing the problem")
		      : api_json_reply(rq, 200, json_incref(result));
}

static int await_set_dismissed(struct request *rq, bool dismiss)
{
	struct actor who = auth_actor(rq);
	int rc = await_problem_dismiss(rq->worker->metadb, &who, request_param(rq, "code"),
				       dismiss);

	if (rc == ERR_DENIED)
		return api_json_refuse(rq, "Problem", "code", "invalid",
				       "[problem_critical] critical problems cannot be "
				       "dismissed, so follow their remedy");
	if (rc == ERR_NOT_FOUND)
		return reply_api_error(rq, 404,
				       "[problem_absent] The registry has no problem with this "
				       "code now. The checks that `status` makes on a host "
				       "cannot be dismissed");
	return rc < 0 ? reply_failure(rq, rc, "changing the dismissal") : reply(rq, 204);
}

int api_problem_dismiss(struct request *rq)
{
	return await_set_dismissed(rq, true);
}

int api_problem_undismiss(struct request *rq)
{
	return await_set_dismissed(rq, false);
}
