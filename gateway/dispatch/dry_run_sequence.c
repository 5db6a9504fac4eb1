/*
 * POST /api/v3/dry-runs: tries a sequence of requests in one database transaction, which is
 * rolled back. Each passes through the dispatcher with the caller's credential, and sees the
 * changes of the earlier ones. Only statuses and errors are returned, because a successful
 * response could have data that only those changes made readable.
 */
#include <stdlib.h>
#include <string.h>

#include "gateway/api/slots.h"
#include "gateway/dispatch/dispatch.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "gateway/text/json_print.h"
#include "metadb/core/pg_tx.h"
#include "metadb/pg/pool.h"
#include "proto/json/json_arena.h"
#include "proto/json/strict_json.h"

constexpr int BODY_SCALE = 4; /* times the limits of other requests */
constexpr int DURATION_MS = 30000;

struct sequence {
	struct request *rq;
	json_t *results;
	json_int_t *ids; /* from the response to each request, or 0 */
};

/* Replaces {N} with the ID that request N has returned. */
static const char *target_of(const struct sequence *s, struct arena *a, const char *path)
{
	const char *brace = strchr(path, '{');
	char *end = NULL;
	size_t n = brace != NULL ? strtoul(brace + 1, &end, 10) : 0;

	if (end != NULL && *end == '}' && n < json_array_size(s->results))
		path = arena_printf(a, "%.*s%lld%s", (int)(brace - path), path,
				    (long long)s->ids[n], end + 1);
	return arena_printf(a, "/api/v3/%s", path + (*path == '/'));
}

/* Adds the request's result. Returns NULL, or the reason why it has none. */
static const char *await_try(struct sequence *s, struct arena *a, const json_t *request)
{
	const char *method = strict_json_text(request, "method");
	const char *target = target_of(s, a, strict_json_text(request, "path"));
	json_t *body = json_object_get(request, "body"), *response;
	struct http_head *head = arena_alloc(a, sizeof(*head));
	struct request *step = arena_alloc(a, sizeof(*step));

	*step = (struct request){
		.worker = s->rq->worker,
		.stream = s->rq->stream,
		.arena = a,
		.head = head,
		.client = s->rq->client,
		.presented = s->rq->presented,
		.rate_counted = true,
		.caller_name = "",
		.token_hint = "",
		.in_sequence = true,
		.body.data = json_is_object(body) ? json_print(a, body) : "",
	};
	if (step->body.data == NULL)
		return "a body cannot be encoded";
	step->body.len = strlen(step->body.data);
	*head = *s->rq->head;
	head->method = METHOD_GET;
	while (head->method < METHOD_OTHER && strcmp(method_name(head->method), method) != 0)
		head->method <<= 1;
	head->method_text = (struct slice){method, strlen(method)};
	head->target = (struct slice){target, strlen(target)};
	head->chunked = false;
	head->content_length = (int64_t)step->body.len;
	await_dispatch_step(step);
	if (step->answer.none || step->answer.status >= 500)
		return arena_strdup(s->rq->arena, step->answer.why != NULL ? step->answer.why
									   : "a server error");
	response = arena_own_json(
		a, json_loadb(step->answer.body, (size_t)step->answer.length, 0, NULL));
	s->ids[json_array_size(s->results)] =
		json_integer_value(json_object_get(response, "id"));
	json_array_append_new(s->results,
			      json_pack("{si sO*}", "status", step->answer.status, "error",
					step->answer.status >= 400 ? response : NULL));
	return NULL;
}

static const char *await_try_all(struct sequence *s, const json_t *requests)
{
	int64_t end_ms = clock_now_ms() + DURATION_MS;
	const char *why = NULL;

	s->ids = arena_alloc(s->rq->arena, (json_array_size(requests) + 1) * sizeof(*s->ids));
	for (size_t i = 0; why == NULL && i < json_array_size(requests); i++) {
		struct arena *a;

		if (await_turn() < 0 || clock_now_ms() > end_ms)
			return "the time limit was reached";
		if (await_pg_sandbox_must_yield())
			return "other requests were waiting for the database";
		a = arena_new();
		why = await_try(s, a, json_array_get(requests, i));
		arena_free(a);
	}
	return why;
}

int await_dry_run_begin(struct request *rq)
{
	static struct api_slots slots = {
		.what = "dry runs", .total = 2, .per_caller = 1, .wait_ms = 15000};
	int rc = await_api_slot(rq, &slots);

	if (rc == 0 && (rc = await_metadb_sandbox(rq->worker->metadb, rq->arena)) < 0)
		return reply_failure(rq, rc, "starting a dry run");
	return rc;
}

int api_dry_run_sequence(struct request *rq)
{
	struct sequence s = {.rq = rq, .results = arena_own_json(rq->arena, json_array())};
	json_t *body, *requests, *one;
	const char *why;
	size_t i;
	int status = await_api_json_scaled(rq, BODY_SCALE, &body);

	rq->dry_run = true; /* its success does not show that writes work */
	if (status != 0)
		return status;
	if (!json_is_array(requests = json_object_get(body, "requests")))
		return api_json_invalid(rq, "Request", "requests", "missing_field");
	json_array_foreach(requests, i, one)
		if (strict_json_text(one, "method") == NULL ||
		    strict_json_text(one, "path") == NULL)
			return api_json_wrong(rq, "Request",
					      arena_printf(rq->arena, "requests[%zu]", i),
					      "must have a method and a path");
	if ((status = await_dry_run_begin(rq)) != 0)
		return status;
	why = await_try_all(&s, requests);
	await_pg_sandbox_end();
	return await_api_json_reply(
		rq, 200, json_pack("{sO ss?}", "results", s.results, "incomplete", why));
}
