/* Handlers of /api/v3/manage/v1/checks, syncs, jobs and settings. Keepers do the work. */
#include "metadb/problems/operations.h"

#include <string.h>

#include "gateway/api/object.h"
#include "gateway/api/tokens/token.h"
#include "gateway/auth/auth.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "proto/async/task.h"

/* A standby cannot read the reports, and its lag would make a lease look expired. */
static struct metadb *primary(struct request *rq)
{
	task_caller()->may_use_standby = false;
	return rq->worker->metadb;
}

static const char *operation_kind(const struct request *rq)
{
	return strstr(rq->match.route->pattern, "/checks") != NULL ? "check" : "sync";
}

static int await_reply(struct request *rq, int rc, int status, const char *json)
{
	if (rc < 0)
		return api_failure(rq, rc, "managing operations");
	return await_api_json_reply_text(rq, status,
					 (struct slice){(const void *)json, strlen(json)});
}

int api_operation_start(struct request *rq)
{
	const char *kind = operation_kind(rq), *json = NULL;
	struct actor who = auth_actor(rq);
	json_t *body;
	int rc = await_api_json(rq, &body);

	if (rc != 0)
		return rc;
	rc = await_operation_start(primary(rq), rq->arena, &who, kind, api_fields(rq, body),
				   &json);
	if (rc == 0 && *json == '\0')
		return reply_api_error(rq, 409,
				       "[operation_in_progress] Another %s is in progress; "
				       "try again when it has finished",
				       kind);
	return await_reply(rq, rc, 202, json);
}

int api_operation_get(struct request *rq)
{
	const char *json = NULL;
	int64_t id;
	int rc = api_token_id(rq, "id", &id);

	if (rc != 0)
		return rc;
	rc = await_operation_get(primary(rq), rq->arena, operation_kind(rq), id, &json);
	return await_reply(rq, rc, 200, json);
}

int api_operation_list(struct request *rq)
{
	const char *json = NULL;
	int rc = await_operation_list(primary(rq), rq->arena, operation_kind(rq), &json);

	return await_reply(rq, rc, 200, json);
}

int api_job_list(struct request *rq)
{
	const char *json = NULL;
	int rc = await_job_list(primary(rq), rq->arena, &json);

	return await_reply(rq, rc, 200, json);
}

int api_settings_list(struct request *rq)
{
	const char *json = NULL;
	int rc = await_settings_list(primary(rq), rq->arena, &json);

	return await_reply(rq, rc, 200, json);
}
