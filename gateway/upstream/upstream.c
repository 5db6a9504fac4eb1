/* Runs a request to another registry: admission, authentication, and the response's body. */
#include <string.h>
#include <strings.h>
#include <sys/param.h>

#include "gateway/request/reply.h"
#include "gateway/upstream/call.h"
#include "proto/base/metrics.h"
#include "proto/base/prefix.h"

constexpr int ATTEMPTS_MAX = 4;
constexpr int SHORT_TIMEOUT_MS = 120000;
/* a registry may copy the whole blob before it responds */
constexpr int COMMIT_IDLE_MS = 300000;

static struct call *call_of(void *response)
{
	return response;
}

void upstream_close(struct upstream_response *r)
{
	if (r == NULL)
		return;
	outgoing_close(call_of(r)->http);
	slot_release(&call_of(r)->slot);
}

static void release_slot(void *slot)
{
	slot_release(slot);
}

static int await_next_piece(void *arg, struct slice *piece)
{
	struct call *c = arg;
	int rc = c->request.await_body(c->request.body_arg, piece);

	if (rc <= 0)
		return rc < 0 ? rc : ERR_CORRUPT; /* it is shorter than body_size */
	metric_add(M_REMOTE_BYTES_OUT, (int64_t)piece->len);
	return 0;
}

/*
 * Harbor 2.7 and older have no referrers API, and respond to an unknown path with 401, whoever
 * asks. A missing permission has a challenge or another message.
 */
static bool lacks_referrers_api(struct call *c)
{
	const char *challenge;

	if (c->response.status != 401 || c->request.url != NULL ||
	    !has_prefix(c->request.path, "referrers/"))
		return false;
	challenge = upstream_header(&c->response, "WWW-Authenticate");
	return (challenge == NULL || *challenge == '\0') &&
	       strstr(c->response.message, ": un-recognized request") != NULL;
}

static int await_send_request(struct call *c)
{
	const struct upstream_request *in = &c->request;
	/* Tells another Packhouse registry that a rule's check is no use of the image. */
	const bool check = in->method == METHOD_HEAD && c->remote->mode != REMOTE_CACHE;
	const char *const fields[][2] = {{"Accept", in->accept},
					 {"X-Packhouse-Replication", check ? "check" : NULL},
					 {"Range", in->range},
					 {"Content-Type", in->content_type},
					 {"Content-Range", in->content_range}};
	const char *headers[6] = {}, **header = headers;
	int rc;
	struct outgoing_request out = {
		.method = method_name(in->method),
		.url = in->url,
		.headers = headers,
		.body = in->body,
		.idle_ms = c->blob && in->method == METHOD_PUT ? COMMIT_IDLE_MS : 0,
		.total_ms = c->blob ? 0 : SHORT_TIMEOUT_MS,
	};

	for (size_t i = 0; i < countof(fields); i++)
		if (fields[i][1] != NULL)
			*header++ =
				arena_printf(c->arena, "%s: %s", fields[i][0], fields[i][1]);
	if (out.url == NULL)
		out.url = arena_printf(c->arena, "%s%s/v2/%s%s%s", c->origin,
				       c->remote->api_prefix, c->repository,
				       *c->repository ? "/" : "", in->path);
	if (in->await_body != NULL)
		out.source =
			(struct outgoing_source){await_next_piece, c, (uint64_t)in->body_size};
	metric_add(M_REMOTE_BYTES_OUT, (int64_t)in->body.len);
	rc = await_exchange(c, out, c->origin, c->authorization);
	if (rc == ERR_UPSTREAM && c->foreign && c->response.status == 401 &&
	    (in->method == METHOD_GET || in->method == METHOD_HEAD))
		rc = await_redirect_challenge(c, out);
	if (rc == 0 && lacks_referrers_api(c))
		c->response.status = 404;
	return rc;
}

/*
 * Some registries serve anonymous requests without a challenge and omit what is private, so a
 * request with a login first asks /v2/ how to authenticate.
 */
static int await_discover_challenge(struct call *c)
{
	int rc = await_registry_ping(c, NULL);

	if (rc == ERR_UPSTREAM && c->foreign && c->response.status == 401)
		rc = 0; /* the challenge of a redirect's target is not for the login */
	if (rc == 0 && (c->foreign || c->response.status != 401 || !call_learn_challenge(c)))
		c->challenge.scheme = c->session->scheme = SCHEME_NONE;
	return rc;
}

static int await_authenticated_request(struct call *c)
{
	const struct remote_session *s = c->session;
	int rc = 0;

	c->challenge = (struct challenge){c->test ? SCHEME_UNKNOWN : s->scheme,
					  arena_strdup(c->arena, s->realm),
					  arena_strdup(c->arena, s->service), NULL};
	if (c->request.actions & UPSTREAM_DELETE && c->challenge.scheme == SCHEME_BEARER)
		c->challenge.scheme = SCHEME_NONE; /* only the challenge names the action */
	else if (c->challenge.scheme == SCHEME_UNKNOWN && c->login &&
		 (c->request.actions & UPSTREAM_DELETE) == 0)
		rc = await_discover_challenge(c);

	for (int attempt = 1; rc == 0; attempt++) {
		if ((rc = await_call_authorize(c)) < 0 || (rc = await_send_request(c)) < 0 ||
		    c->foreign)
			break;
		if (c->response.status == 401 && call_learn_challenge(c)) {
			token_cache_forget(c, c->authorization);
			rc = c->login || c->challenge.scheme == SCHEME_BEARER;
		} else if (c->authorization != NULL) {
			rc = await_call_reauthorize(c);
		} else if (c->challenge.scheme == SCHEME_UNKNOWN &&
			   (c->response.status == 401 || c->response.status == 403)) {
			/* Some registries send their challenge only for /v2/. */
			rc = await_discover_challenge(c);
			rc = rc < 0 ? rc : 1;
		}
		if (rc <= 0 || attempt == ATTEMPTS_MAX || c->request.await_body != NULL)
			return MIN(rc, 0);
		rc = 0;
	}
	return rc == ERR_DENIED ? 0 : rc;
}

static int await_admission(struct call *c)
{
	int rc = call_check_pause(c);

	if (rc == 0 && (rc = await_slot(&c->slot)) == 0)
		rc = call_check_pause(c); /* a pause may have begun during the wait */
	if (rc == ERR_UPSTREAM)
		metric_inc(M_UPSTREAM_SKIPPED);
	if (rc != -ETIMEDOUT)
		return rc;
	metric_inc(M_UPSTREAM_BUSY);
	return call_fail(c, REMOTE_UNREACHABLE, FAILURE_NONE,
			 call_message(c, "was not contacted, because the limit on concurrent "
					 "transfers was reached (gateway.remote_transfers)"));
}

static void await_record_outcome(struct call *c, int rc)
{
	struct upstream_response *r = &c->response;

	metric_inc(r->state == REMOTE_OK	? M_UPSTREAM_OK
		   : r->state == REMOTE_LIMITED ? M_UPSTREAM_LIMITED
		   : r->state == REMOTE_REFUSED ? M_UPSTREAM_REFUSED
						: M_UPSTREAM_UNREACHABLE);
	r->anonymous = !c->login;
	r->token_service = c->token_service;
	if (rc == 0 && c->login_problem != NULL && (r->status == 401 || r->status == 403))
		r->message = c->login_problem;
	if (rc == 0 || c->failure != FAILURE_NONE)
		await_report_outcome(c);
}

static struct call *call_new(struct worker *w, struct arena *a,
			     const struct upstream_request *request)
{
	const struct remote *remote = request->remote;
	enum method method = request->method ? request->method : METHOD_GET;
	struct call *c = arena_alloc(a, sizeof(*c));

	*c = (struct call){
		.response.length = -1,
		.worker = w,
		.arena = a,
		.request = *request,
		.remote = remote,
		.origin = upstream_origin(a, remote),
		.repository =
			request->name ? upstream_repository(a, remote, request->name) : "",
		.blob = request->url ? method != METHOD_GET
				     : strncmp(request->path, "blobs/", 6) == 0,
		.login = *remote->username != '\0' && !request->anonymous,
		.slot = {.account_id = remote->account_id,
			 .remote_id = remote->id,
			 .job = request->job},
	};
	c->request.method = method;
	c->slot.layer = c->blob && !request->small &&
			(method == METHOD_GET || request->await_body != NULL);
	arena_defer(a, release_slot, &c->slot);
	return c;
}

/* Sends the request, and repeats it after a brief rate limit or a transient failure. */
static int await_attempts(struct call *c)
{
	int64_t waited_ms = 0;

	for (unsigned retries = 0;; retries++) {
		int rc = await_admission(c);
		bool sent = rc == 0;
		int64_t delay_ms;

		if (sent) {
			c->started_us = clock_now_us();
			rc = await_authenticated_request(c);
		}
		if (rc == 0)
			rc = await_confirm_registry(c);
		if (rc != 0 && rc != ERR_UPSTREAM)
			return rc;
		delay_ms = call_retry_delay(c, retries, waited_ms);
		if (delay_ms < 0) {
			if (sent)
				await_record_outcome(c, rc);
			return rc;
		}
		upstream_close(&c->response);
		c->response = (struct upstream_response){.length = -1};
		waited_ms += delay_ms;
		if (await_sleep(delay_ms) < 0)
			return -ECANCELED;
	}
}

int await_call(struct worker *w, struct arena *a, const struct upstream_request *request,
	       bool test, struct call **out)
{
	struct call *c = *out = call_new(w, a, request);
	struct upstream_response *r = &c->response;
	int rc;

	c->test = test;
	c->session = session_acquire(c->remote);
	rc = await_attempts(c);
	if (r->state == REMOTE_LIMITED && call_avoids_login(c))
		r->message = arena_printf(
			a,
			"%s. The limit is that of anonymous requests, with which Packhouse "
			"checks that an image is public; share_private turns the check off",
			r->message);
	if (rc < 0 || r->status >= 400 || r->length == 0 || c->request.method == METHOD_HEAD)
		upstream_close(r);
	call_release_session(c);
	return rc;
}

int await_upstream(struct worker *w, struct arena *a, const struct upstream_request *request,
		   struct upstream_response **out)
{
	struct call *c;
	int rc = await_call(w, a, request, false, &c);

	*out = &c->response;
	return rc;
}

const char *upstream_header(struct upstream_response *r, const char *name)
{
	return call_of(r)->http != NULL ? outgoing_header(call_of(r)->http, name) : NULL;
}

bool upstream_digest(struct upstream_response *r, struct digest *out)
{
	const char *text = call_of(r)->digest;

	return text != NULL && digest_parse(text, strlen(text), out) == 0;
}

const char *upstream_location(struct upstream_response *r)
{
	const char *why;

	return call_resolve(call_of(r), call_of(r)->url, upstream_header(r, "Location"), &why);
}

const char *upstream_next_page(struct upstream_response *r)
{
	struct call *c = call_of(r);
	const char *name, *value, *why, *target = NULL;

	for (size_t i = 0; !target && c->http && outgoing_header_at(c->http, i, &name, &value);
	     i++)
		if (strcasecmp(name, "Link") == 0)
			target = link_parse_next(c->arena, value);
	if (target == NULL)
		return NULL;
	/* Requesting "" fails, so an invalid link is not mistaken for the end of the list. */
	target = call_resolve(c, c->url, target, &why);
	return target != NULL ? target : "";
}

/* Closes the response at the end of the body or after an error. */
static int end_body(struct call *c, int rc)
{
	upstream_close(&c->response);
	c->body_result = call_fail_transfer(c, rc);
	return c->body_result;
}

int await_upstream_ready(void *response, uint64_t *remaining)
{
	struct call *c = call_of(response);
	int rc;

	if (!c->slot.running)
		return c->body_result;
	rc = await_outgoing_ready(c->http, remaining);
	return rc > 0 ? rc : end_body(c, rc);
}

int64_t await_upstream_read(void *response, void *data, size_t capacity)
{
	struct call *c = call_of(response);
	int64_t count;

	if (!c->slot.running)
		return c->body_result;
	count = await_outgoing_read(c->http, data, capacity);
	if (count <= 0)
		return end_body(c, (int)count);
	metric_add(M_REMOTE_BYTES_IN, count);
	return count;
}

int await_upstream_read_all(struct upstream_response *r, size_t max, struct slice *out)
{
	struct call *c = call_of(r);
	int rc;

	*out = (struct slice){"", 0};
	if (!c->slot.running)
		return c->body_result;
	rc = await_outgoing_body(c->http, max, out);
	metric_add(M_REMOTE_BYTES_IN, (int64_t)out->len);
	if (rc == ERR_LIMIT)
		return upstream_reject(r, "sent a response of more than %zu bytes", max);
	return end_body(c, rc);
}

int upstream_reject(struct upstream_response *r, const char *fmt, ...)
{
	struct call *c = call_of(r);
	const char *message = r->message;
	va_list args;

	if (fmt != NULL) {
		va_start(args, fmt);
		message = call_message(c, "%s", arena_vprintf(c->arena, fmt, args));
		va_end(args);
	} else if (message == NULL) {
		message = call_message(c, "responded with the unexpected status %d", r->status);
	}
	upstream_close(r);
	c->body_result = ERR_UPSTREAM;
	if (fmt == NULL && r->state != REMOTE_OK)
		return ERR_UPSTREAM;
	return call_fail(c,
			 r->status == 401 || r->status == 403 ? REMOTE_UNAUTHORIZED
							      : REMOTE_UNREACHABLE,
			 FAILURE_NONE, message);
}

int reply_upstream_state(struct request *rq, enum remote_state state, int retry_after,
			 const char *message)
{
	request_excuse(rq);
	reply_header(rq, "Retry-After", "%d", MAX(retry_after, 1));
	return reply_error(rq, state == REMOTE_LIMITED ? TOOMANYREQUESTS : UNAVAILABLE, "%s",
			   message != NULL ? message : err_text(ERR_UPSTREAM));
}
