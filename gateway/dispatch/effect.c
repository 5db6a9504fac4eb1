/*
 * METHOD /api/v3/effect/PATH: runs the handler of an authorized request in a sandbox, and
 * responds with the difference that it made there. If the handler refuses the request, its
 * error is the response.
 */
#include "metadb/packages/effect.h"

#include <string.h>

#include "gateway/auth/auth.h"
#include "gateway/dispatch/dispatch.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "metadb/accounts/audit_log.h"
#include "metadb/pg/pool.h"
#include "proto/json/json_arena.h"

static json_t *path_parameters(struct request *rq)
{
	json_t *names = arena_own_json(rq->arena, json_object());

	for (unsigned i = 0; i < rq->match.count; i++) {
		const struct route_param *p = &rq->match.param[i];

		json_object_setn_new(names, p->name.data, p->name.len, json_string(p->value));
	}
	return names;
}

/* A handler responds with 404 if its change has removed the caller's own access. */
static bool await_was_accepted(struct request *rq)
{
	return rq->answer.status == 404
		       ? await_audit_has_request(rq->worker->metadb, rq->caller->account_id,
						 rq->id) == 1
		       : rq->answer.status > 0 && rq->answer.status < 400;
}

/* Returns 0, the status of the handler's error response, or an error code. */
static int await_observe(struct request *rq, struct effect *e)
{
	int rc = await_effect_before(e);

	if (rc < 0)
		return rc;
	rc = rq->match.route->handler(rq);
	if (await_was_accepted(rq))
		rc = await_effect_after(e);
	return pg_sandbox_was_preempted() ? 0 : rc;
}

int await_dispatch_effect(struct request *rq)
{
	struct effect e = {
		.db = rq->worker->metadb,
		.arena = rq->arena,
		.caller_id = rq->caller->account_id,
		.token_id = rq->caller->token_id,
		.site_admin = auth_site_admin(rq),
		.reads_packages =
			auth_site_admin(rq) || auth_has_scopes(rq, SCOPE_READ_PACKAGES),
		.package_id = rq->package_id,
		.route = rq->match.route->pattern,
		.names = path_parameters(rq),
	};
	const char *json;
	json_t *body = NULL;
	/* A sandbox must not wait for the client. */
	int rc = request_body_length(rq) != 0 ? await_api_json(rq, &body) : 0;

	if (rc != 0 || (rc = await_dry_run_begin(rq)) != 0)
		return rc;
	e.body = body;
	rc = await_observe(rq, &e);
	await_pg_sandbox_end();
	if (rc > 0)
		return rc;
	rq->answer = (typeof(rq->answer)){};
	if (rc < 0 || (rc = await_effect_compare(&e, &json)) < 0)
		return reply_failure(rq, rc, "computing an effect");
	return api_json_reply_text(rq, 200, json, strlen(json));
}
