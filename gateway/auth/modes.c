/*
 * Read-only and maintenance mode: may the request go on?
 *
 * It is checked twice: before any lookup, with the mode that this worker saw last, so that a
 * client is not first asked for a token; and after the lookup of the caller, which also
 * returns the current mode. Before a refusal, the mode is read from PostgreSQL, with the site
 * admin's message for users.
 *
 * A second site rejects every change, whatever the mode. /token still grants a push scope,
 * because some clients hide the message of a failed token request.
 */
#include <string.h>

#include "gateway/auth/auth.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "proto/async/task.h"
#include "proto/base/metrics.h"

#define RETRY_AFTER "60"

/* Does the mode keep the request from going on? */
static bool stops(const struct request *rq, enum registry_mode mode)
{
	const struct route *r = rq->match.route;

	if (r != NULL && r->access.allow_in_any_mode)
		return false;
	if (mode == MODE_READ_ONLY)
		return r != NULL && route_changes(r, rq->head->method);
	return mode == MODE_MAINTENANCE;
}

static const char *mode_words(struct request *rq, const struct registry_modes *m)
{
	const char *what = "the registry is read-only: pulls are allowed, but changes are "
			   "rejected";
	const char *message = m->read_only.message;

	if (m->maintenance.on) {
		what = "the registry is down for maintenance";
		message = m->maintenance.message;
	}
	return reply_message(rq,
			     m->maintenance.on ? "[maintenance _ _ notice] %s%s%s"
					       : "[read_only _ _ notice] %s%s%s",
			     what, message[0] != '\0' ? ": " : "; try again later", message);
}

static int refuse_mode(struct request *rq, const struct registry_modes *m)
{
	metric_inc(M_HTTP_MODE);
	request_excuse(rq);
	reply_header(rq, "Retry-After", RETRY_AFTER);
	return reply_error_by_kind(rq, UNAVAILABLE, "%s", mode_words(rq, m));
}

const char *auth_site_message(struct request *rq)
{
	const struct settings *s = rq->worker->set;

	return reply_message(rq,
			     "[read_only_site site url] this is the read-only site %s: push, "
			     "sign in and make changes at %s",
			     s->site_name, s->site_primary_url);
}

/* Clients retry after 503. Docker also retries a 403 that has no detail. */
static int refuse_site(struct request *rq)
{
	if (rq->api_kind == API_REGISTRY)
		return reply_error_with(rq, 403, DENIED, "[]", "%s", auth_site_message(rq));
	return reply_error_by_kind(rq, DENIED, "%s", auth_site_message(rq));
}

int await_auth_changes_stopped(struct request *rq, const char **why)
{
	struct registry_modes now;
	int rc;

	*why = at_second_site(rq->worker) ? auth_site_message(rq) : NULL;
	if (*why != NULL || rq->caller->mode == MODE_NORMAL)
		return 0;
	rc = await_modes(rq->worker->metadb, rq->arena, &now);
	if (rc == 0 && modes_effective(&now) != MODE_NORMAL)
		*why = mode_words(rq, &now);
	else if (task_caller()->used_standby)
		*why = "the registry is read-only while its primary database is unreachable";
	return rc;
}

int await_request_mode(struct request *rq, enum registry_mode mode)
{
	struct registry_modes now;
	int rc;

	if (at_second_site(rq->worker) && rq->match.route != NULL &&
	    route_changes(rq->match.route, rq->head->method))
		return refuse_site(rq);
	if (!stops(rq, mode))
		return 0;
	rc = await_modes(rq->worker->metadb, rq->arena, &now);
	if (rc < 0)
		return reply_failure(rq, rc, "looking up the registry's mode");
	return stops(rq, modes_effective(&now)) ? refuse_mode(rq, &now) : 0;
}
