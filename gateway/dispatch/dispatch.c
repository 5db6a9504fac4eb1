/*
 * run() is the body of a request's task; await_serve() is the only place that knows the order
 * of the steps. However they end, await_finish() sends the prepared answer, or cuts the
 * connection when the answer is incomplete, and log_access() writes the access line.
 */
#include "gateway/dispatch/dispatch.h"

#include <string.h>

#include "gateway/auth/auth.h"
#include "gateway/auth/auth_cached.h"
#include "gateway/auth/moved.h"
#include "gateway/dispatch/symptoms.h"
#include "gateway/probe/prober.h"
#include "gateway/probe/serve.h"
#include "gateway/registry/handlers.h"
#include "gateway/remote/cache/cache.h"
#include "gateway/remote/mirror.h"
#include "gateway/request/cors.h"
#include "gateway/request/params.h"
#include "gateway/request/reply.h"
#include "gateway/request/secret_words.h"
#include "gateway/request/worker.h"
#include "gateway/text/traceparent.h"
#include "gateway/web/message.h"
#include "metadb/core/change_guard.h"
#include "metadb/core/standby.h"
#include "metadb/registry/lookups.h"
#include "proto/async/log_ratelimit.h"
#include "proto/async/task.h"
#include "proto/base/log.h"
#include "proto/base/metrics.h"
#include "proto/base/utf8.h"

constexpr int LOGGED_PATH = 1024;
constexpr int LOGGED_AGENT = 200;
constexpr int LOGGED_WHY = 400;
constexpr int RESTARTS_MAX = 3;

static enum api_kind api_kind_of(struct slice path)
{
	static const struct {
		const char *prefix;
		enum api_kind api_kind;
	} rows[] = {
		{"/v2", API_REGISTRY},
		{"/token", API_REGISTRY},
		{"/api/v3", API_REST},
		{"/api/graphql", API_REST},
	};
	static const char harbor_token[] = "/service/token";

	/* Longer paths are pages of an account named "service". */
	if (path.len == strlen(harbor_token) && memcmp(path.data, harbor_token, path.len) == 0)
		return API_REGISTRY;
	for (unsigned i = 0; i < countof(rows); i++) {
		size_t len = strlen(rows[i].prefix);

		if (path.len >= len && memcmp(path.data, rows[i].prefix, len) == 0 &&
		    (path.len == len || path.data[len] == '/'))
			return rows[i].api_kind;
	}
	return API_WEB;
}

#define ALLOWED_WORDS "method not allowed: this path supports only %s"

/* Add the header Allow; returns its value: the methods that the path has. */
static const char *say_allowed(struct request *rq)
{
	const char *allowed = NULL;

	for (unsigned bit = METHOD_GET; bit < METHOD_OTHER; bit <<= 1)
		if ((rq->match.allowed & bit) != 0)
			allowed = arena_printf(
				rq->arena, "%s%s%s", allowed != NULL ? allowed : "",
				allowed != NULL ? ", " : "", method_name((enum method)bit));
	if (allowed != NULL)
		reply_header(rq, "Allow", "%s", allowed);
	return allowed;
}

/* Docker shows the message, and does not retry, only when there is a detail. */
static int refuse_method(struct request *rq)
{
	const char *allowed = say_allowed(rq);

	if (rq->api_kind != API_REGISTRY)
		return reply_error_by_kind(rq, UNSUPPORTED, ALLOWED_WORDS, allowed);
	return reply_error_with(rq, 405, UNSUPPORTED,
				arena_printf(rq->arena, "{\"allow\":\"%s\"}", allowed),
				ALLOWED_WORDS, allowed);
}

/* REST and pages pass texts of paths and queries to PostgreSQL, which takes UTF-8 only.
 */
static bool is_text(const struct uri_path *parts, const struct uri_query *query)
{
	for (unsigned i = 0; i < parts->count; i++)
		if (!utf8_valid(parts->segment[i].data))
			return false;
	for (unsigned i = 0; i < query->count; i++)
		if (!utf8_valid(query->pairs[i].value))
			return false;
	return true;
}

/*
 * Turns /api/v3/WORD/PATH into /api/v3/PATH, or returns false. The marker is part of the
 * path because a gateway that does not know it then responds with 404. It would ignore a header
 * or a parameter, and make the change.
 */
static bool strip_marker(struct uri_path *path, const char *word)
{
	enum { MARKER_AT = 2 };
	struct slice *marker = &path->segment[MARKER_AT];

	if (path->count <= MARKER_AT || strcmp(path->segment[1].data, "v3") != 0 ||
	    strcmp(marker->data, word) != 0)
		return false;
	path->count--;
	memmove(marker, marker + 1, (path->count - MARKER_AT) * sizeof(*marker));
	return true;
}

/* Finds the route and its parameters. Returns NULL, or what is wrong with path or query. */
static const char *find_route(struct request *rq)
{
	static const char malformed[] = "the path or the query is not properly escaped";
	struct uri_path parts; /* its texts are in the arena */
	struct slice path, query;
	int rc;

	uri_split(rq->head->target, &path, &query);
	rq->api_kind = api_kind_of(path);
	rc = uri_path_parse(rq->arena, path, &parts);
	if (rc == ERR_LIMIT)
		return arena_printf(rq->arena, "the path has more than %d segments",
				    URI_SEGMENTS_MAX);
	if (rc == 0)
		rc = uri_query_parse(rq->arena, query, &rq->query);
	if (rc == ERR_LIMIT)
		return arena_printf(rq->arena,
				    "the query has more than %d parameters; split the request",
				    URI_QUERY_MAX);
	if (rc < 0)
		return malformed;
	rq->reports_effect = rq->api_kind == API_REST && strip_marker(&parts, "effect");
	rq->dry_run = rq->reports_effect ||
		      (rq->api_kind == API_REST && strip_marker(&parts, "dry-run"));
	route_find(route_table, rq->arena, rq->head->method, &parts, &rq->match);
	if (rq->match.allowed == 0 && rq->api_kind == API_WEB &&
	    (rq->head->method & (METHOD_GET | METHOD_HEAD)) != 0)
		route_find(route_fallback, rq->arena, rq->head->method, &parts, &rq->match);
	return rq->api_kind == API_REGISTRY || is_text(&parts, &rq->query) ? NULL : malformed;
}

/* Is there a route, and is its {name} a valid one? 0, or the status of an error answer. */
static int await_check_route(struct request *rq, const char *fault)
{
	const char *name = NULL;

	if (fault != NULL)
		return reply_error_by_kind(rq, REQUEST_INVALID, "%s", fault);
	if (rq->match.route == NULL)
		return rq->match.allowed != 0 ? refuse_method(rq)
					      : reply_error_by_kind(rq, NOT_FOUND, NULL);
	for (unsigned i = 0; i < rq->match.count && rq->api_kind == API_REGISTRY; i++)
		if (rq->match.param[i].name.len == 4 &&
		    memcmp(rq->match.param[i].name.data, "name", 4) == 0)
			name = rq->match.param[i].value;
	if (name != NULL && repository_parse(rq->arena, name, strlen(name), &rq->repo) < 0)
		return await_request_refuse_name(rq, name);
	return 0;
}

static bool is_hot_path(const struct request *rq)
{
	return rq->api_kind == API_REGISTRY && !request_is(rq, METHOD_DELETE) &&
	       (strstr(rq->match.route->pattern, "/manifests/") != NULL ||
		strstr(rq->match.route->pattern, "/blobs/") != NULL);
}

/* A scanner's credential is not subject to the standby's lag limit, so it needs the primary. */
static bool may_use_standby(const struct request *rq)
{
	const struct route *r = rq->match.route;

	return r == NULL || (!route_changes(r, rq->head->method) && !r->access.upload_session &&
			     r->access.need != NEED_SCANNER);
}

static bool has_flag(const struct request *rq, enum route_flag flag)
{
	return rq->match.route != NULL && (rq->match.route->flags & flag) != 0;
}

static int await_dry_run(struct request *rq)
{
	if (rq->inspects_config)
		return rq->match.route->handler(rq);
	if (!has_flag(rq, rq->reports_effect ? HAS_EFFECT : HAS_DRY_RUN))
		return reply_api_error(rq, 400, "This operation %s. Nothing was changed",
				       rq->reports_effect ? "reports no effect"
							  : "has no dry run");
	if (rq->reports_effect)
		return await_dispatch_effect(rq);
	task_caller()->dry_run = true;
	return rq->match.route->handler(rq);
}

static void await_serve(struct request *rq)
{
	const char *fault = find_route(rq);
	int rc;

	auth_set_share(rq);
	task_caller()->hot_path = true; /* the statements of authorization are short, too */
	task_caller()->waits_for_database = true;
	task_caller()->may_use_standby = may_use_standby(rq);
	rq->inspects_config =
		rq->api_kind == API_REST && has_flag(rq, READS_CONFIG) && !rq->reports_effect;
	if (cors_preflight(rq)) {
		say_allowed(rq);
		return;
	}
	prober_note_request(rq);
	rc = has_flag(rq, PROBED) ? await_probe_recognize(rq) : 0;
	if (rc == 0)
		rc = await_request_admit(rq);
	if (rc == 0)
		rc = await_mirror_resolve(rq);
	if (rc == 0)
		rc = await_check_route(rq, fault);
	if (rc == 0) {
		rq->content = v2_content_lookup(rq);
		rc = await_request_authorize(rq, &rq->match.route->access);
	}
	if (rc == 0) {
		task_caller()->hot_path = is_hot_path(rq);
		auth_guard_changes(rq);
		rc = await_request_params(rq);
	}
	if (rc == 0 && rq->dry_run)
		rc = await_dry_run(rq);
	else if (rc == 0)
		rc = rq->remote_id != 0 ? await_cache_serve(rq) : rq->match.route->handler(rq);
	if (rq->cached_auth != NULL)
		await_auth_cached_recheck(rq);
	await_auth_guard_confirm(rq);
	if (rq->api_kind == API_REST && rq->answer.status == 404 && rq->match.route != NULL)
		await_moved_reply(rq);
	if (rq->answer.status == 0 && !rq->answer.none && rc < 0)
		reply_failure(rq, rc, "serving the request");
	if (rq->answer.status == 0 && !rq->answer.none) {
		log_error("handler sent no response", "route=%s", rq->match.route->pattern);
		reply_error_by_kind(rq, UNKNOWN, NULL);
	}
	if (rq->api_kind == API_WEB)
		web_translate_message(rq);
}

void await_dispatch_step(struct request *rq)
{
	int rc = await_check_route(rq, find_route(rq));

	rq->inspects_config = true;
	if (rc == 0 && (rq->dry_run || !has_flag(rq, CHANGES_CONFIG)))
		rc = reply_api_error(rq, 400, "This operation cannot be part of a dry run");
	if (rc == 0)
		rc = await_request_authorize(rq, &rq->match.route->access);
	if (rc == 0)
		rc = await_request_params(rq);
	if (rc == 0)
		rc = rq->match.route->handler(rq);
	if (rc < 0)
		reply_failure(rq, rc, "trying a request");
}

/* Could the response be wrong because the standby lacks a new token, permission or image? */
static bool may_be_outdated(struct request *rq)
{
	int status = rq->answer.status;

	if (!task_caller()->used_standby || rq->answer.head_sent || rq->answer.none ||
	    (rq->stream->bytes_in > 0 && rq->body.len == 0))
		return false;
	/* Clients begin a pull with an anonymous request, which must not wait. */
	if (status == 401)
		return rq->body.len > 0 || request_header(rq, "Authorization") != NULL;
	return status == 403 || status == 404 || status == 503;
}

/* Did the request fail because a concurrent change has overtaken its authorization? */
static bool was_overtaken(const struct request *rq)
{
	const struct change_guard *guard = task_caller()->guard;

	return guard != NULL && guard->failed && rq->answer.status >= 400 &&
	       !rq->answer.head_sent && !rq->answer.none;
}

static void await_serve_again(struct request *rq, struct request fresh)
{
	fresh.body = rq->body;
	fresh.rate_counted = rq->rate_counted;
	*rq = fresh;
	task_caller()->guard = NULL;
	await_serve(rq);
}

/*
 * During a short outage, a standby must not fail a request that would succeed without it. An
 * overtaken request gets the response that it would have got after the other change.
 */
static void await_serve_confirmed(struct request *rq)
{
	struct request fresh = *rq;

	await_serve(rq);
	if (may_be_outdated(rq) && await_metadb_primary(rq->worker->metadb))
		await_serve_again(rq, fresh);
	for (int i = 0; i < RESTARTS_MAX && was_overtaken(rq); i++)
		await_serve_again(rq, fresh);
}

static void await_finish(struct request *rq)
{
	int rc = await_reply_flush(rq);
	bool whole = rq->answer.sent == rq->answer.length || rq->answer.ended ||
		     request_is(rq, METHOD_HEAD) || rq->answer.status == 204 ||
		     rq->answer.status == 304;

	if (rq->answer.none || rc < 0 || !whole)
		rq->stream->ops->cut(rq->stream);
	else
		rq->stream->ops->await_end(rq->stream);
}

static void count(const struct request *rq, int64_t us)
{
	static const enum metric classes[] = {M_HTTP_2XX, M_HTTP_3XX, M_HTTP_4XX, M_HTTP_5XX};
	int class = rq->answer.status / 100 - 2;

	metric_inc(rq->answer.none || class < 0 ? M_HTTP_GONE : classes[class]);
	metric_inc(rq->head->minor == 2 ? M_HTTP_OVER_2 : M_HTTP_OVER_1);
	if (task_caller()->used_standby)
		metric_inc(M_STANDBY_REQUESTS);
	metric_observe_us(M_HTTP_SECONDS, us);
	metric_add(M_HTTP_BYTES_IN, rq->stream->bytes_in);
	metric_add(M_HTTP_BYTES_OUT, rq->stream->bytes_out);
}

/* For the access line: an error's code and reason, or the mark of a policy in audit mode. */
static const char *refusal(const struct request *rq)
{
	const char *why = rq->answer.why != NULL ? rq->answer.why : "";
	char quoted[LOGGED_WHY];

	if (!rq->answer.none && rq->answer.status < 400)
		return rq->policy_audited ? " policy=audit" : "";
	log_quote(quoted, sizeof(quoted), why, strlen(why));
	return arena_printf(rq->arena, " code=%s why=%s", reply_error_code(rq), quoted);
}

/* For the access line of a request that belongs to a trace. */
static const char *trace(struct request *rq)
{
	struct traceparent t;

	if (!traceparent_parse(request_header(rq, "traceparent"), &t))
		return "";
	return arena_printf(rq->arena, " trace_id=%s parent_id=%s", t.trace_id, t.parent_id);
}

static void log_access(struct request *rq, int64_t us)
{
	static const char *const protocols[] = {"1.0", "1.1", "2"}; /* by struct http_head */
	const char *agent = request_header(rq, "User-Agent");
	char path[LOGGED_PATH], quoted[LOGGED_AGENT];
	struct slice method = rq->head->method_text;
	struct slice target;

	if (!log_enabled(LOG_INFO))
		return;
	target = secret_hidden(rq->arena, rq->head->target);
	log_quote(path, sizeof(path), target.data, target.len);
	log_line(LOG_INFO, "request",
		 "method=%.*s path=%s http=%s status=%d in=%lld out=%lld us=%lld caller=%s "
		 "remote=%s client=%s agent=%s token_id=%lld token_last_eight=%s%s%s%s%s",
		 (int)method.len, method.data, path, protocols[rq->head->minor],
		 rq->answer.none ? STATUS_GONE : rq->answer.status,
		 (long long)rq->stream->bytes_in, (long long)rq->stream->bytes_out,
		 (long long)us, rq->caller_name[0] != '\0' ? rq->caller_name : "-",
		 rq->stream->remote, rq->client.address,
		 log_quote(quoted, sizeof(quoted), agent != NULL ? agent : "",
			   agent != NULL ? strlen(agent) : 0),
		 (long long)rq->token_id, rq->token_hint[0] != '\0' ? rq->token_hint : "-",
		 rq->subject != NULL ? " subject=" : "", rq->subject != NULL ? rq->subject : "",
		 trace(rq), refusal(rq));
}

static void TASK_ENTRY run(void *arg)
{
	struct request *rq = arg;
	struct http_stream *stream = rq->stream;
	int64_t us;

	request_identify_client(rq);
	await_serve_confirmed(rq);
	await_finish(rq);
	us = clock_now_us() - rq->started_us;
	if (!rq->from_probe) {
		count(rq, us);
		symptoms_record(rq);
		log_access(rq, us);
	}
	metric_set(M_HTTP_RUNNING, --rq->worker->requests);
	arena_free(rq->arena);
	stream->ops->done(stream);
}

/* gateway.requests are running. */
static bool refuse_unread(struct request *rq)
{
	static struct log_ratelimit pace;
	unsigned held;

	if (log_ratelimit_allow(&pace, &held))
		log_warn("too many concurrent requests", "running=%u held_back=%u",
			 rq->worker->requests, held);
	(void)find_route(rq);
	rq->answer.status = 503;
	rq->answer.why = "too many concurrent requests (gateway.requests)";
	symptoms_record(rq);
	return false;
}

/* A new request id: 32 hex digits and NUL. */
static void make_id(struct worker *w, char id[REQUEST_ID_MAX])
{
	snprintf(id, REQUEST_ID_MAX, "%016llx%016llx", (unsigned long long)w->id_seed[0],
		 (unsigned long long)(w->id_seed[1] + w->id_next++));
}

bool dispatch_request(void *worker, struct http_stream *s, struct arena *a,
		      const struct http_head *head)
{
	struct request *rq = arena_alloc(a, sizeof(*rq));
	struct worker *w = worker;

	rq->worker = w;
	rq->stream = s;
	rq->arena = a;
	rq->started_us = clock_now_us();
	rq->head = head;
	rq->caller_name = "";
	rq->token_hint = "";
	rq->await_authorize = await_auth_refresh;
	make_id(rq->worker, rq->id);
	if (w->requests >= (unsigned)w->set->gateway_requests)
		return refuse_unread(rq);
	s->task = task_spawn(w->loop, "request", rq->id, run, rq);
	if (s->task == NULL)
		return refuse_unread(rq);
	metric_set(M_HTTP_RUNNING, ++w->requests);
	return true;
}
