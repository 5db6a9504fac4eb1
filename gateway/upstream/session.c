/*
 * Tracks the health of remotes. Each worker counts its own failures. The resulting state and
 * pause reach the other workers through the remote's row, which callers load anyway.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <time.h>

#include "gateway/request/worker.h"
#include "gateway/upstream/call.h"
#include "proto/base/log.h"

constexpr int SESSIONS_MAX = 256;
constexpr int FAILURES_TO_PAUSE = 3;
constexpr int PAUSE_SECONDS = 30; /* the longest pause after failures */
constexpr int PROBE_SECONDS = 3;
constexpr int REPORT_INTERVAL_MS = 60000;

static TAILQ_HEAD(, remote_session) sessions =
	TAILQ_HEAD_INITIALIZER(sessions); /* oldest first */
static unsigned session_count;

static void session_free(struct remote_session *s)
{
	TAILQ_REMOVE(&sessions, s, link);
	session_count--;
	free(s);
}

static struct remote_session *session_new(const struct remote *remote)
{
	struct remote_session *s;

	TAILQ_FOREACH(s, &sessions, link)
		if (s->users == 0)
			break;
	if (s != NULL && session_count >= SESSIONS_MAX)
		session_free(s);
	s = xcalloc(1, sizeof(*s));
	s->id = remote->id;
	s->version = remote->version;
	session_count++;
	return s;
}

static void set_status(struct remote_session *s, const struct remote_status *status)
{
	snprintf(s->message, sizeof(s->message), "%s", status->message ? status->message : "");
	s->status = *status;
	s->status.message = s->message;
}

struct remote_session *session_acquire(const struct remote *remote)
{
	struct remote_session *s;

	TAILQ_FOREACH(s, &sessions, link)
		if (s->id == remote->id && s->version == remote->version)
			break;
	if (s != NULL)
		TAILQ_REMOVE(&sessions, s, link);
	else
		s = session_new(remote);
	TAILQ_INSERT_TAIL(&sessions, s, link);
	s->users++;
	if (remote->loaded_us >= s->status_us) {
		set_status(s, &remote->status);
		s->status_us = remote->loaded_us;
		if (s->status.state == REMOTE_OK)
			s->failures = s->pauses = 0;
	}
	return s;
}

void call_release_session(struct call *c)
{
	if (c->probe)
		c->session->next_probe_ms = clock_now_ms() + PROBE_SECONDS * INT64_C(1000);
	if (--c->session->users == 0 && c->remote->id < 0) {
		token_cache_forget_remote(c->remote->id);
		session_free(c->session);
	}
	c->session = NULL;
}

void upstream_shutdown(void)
{
	while (!TAILQ_EMPTY(&sessions))
		session_free(TAILQ_FIRST(&sessions));
	token_cache_clear();
}

/* Rounded up, so that a pause is never shorter than the registry asked for. */
static int64_t pause_end(int seconds)
{
	return time(NULL) + 1 + seconds;
}

/* Fails the call, unless it is the one at a time that probes an unreachable registry. */
static int apply_pause(struct call *c, enum remote_state state, int64_t until,
		       const char *reason)
{
	int seconds = (int)MAX(until - pause_end(0), 1), rc;

	if (c->request.may_probe && state == REMOTE_UNREACHABLE) {
		if (c->probe || clock_now_ms() >= c->session->next_probe_ms) {
			c->probe = true;
			c->session->next_probe_ms = INT64_MAX;
			return 0;
		}
		seconds = MIN(seconds, PROBE_SECONDS);
	}
	rc = call_fail(
		c, state, FAILURE_NONE,
		arena_printf(c->arena, "%s; the next attempt is in %d s", reason, seconds));
	c->response.retry_after = seconds;
	return rc;
}

/* The status may name another repository, which the clients of a cache must not learn. */
static const char *pause_reason(struct call *c)
{
	if (c->remote->mode != REMOTE_CACHE)
		return c->session->message;
	return call_message(c, c->session->status.state == REMOTE_LIMITED
				       ? "is rate-limiting requests"
				       : "is unavailable");
}

int call_check_pause(struct call *c)
{
	const struct remote_session *s = c->session;
	int64_t now = time(NULL);
	int seconds;

	if (!c->remote->enabled)
		return call_fail(
			c, REMOTE_UNREACHABLE, FAILURE_NONE,
			call_message(c, "was not contacted, because %s",
				     c->remote->active
					     ? "the remote's creator is no longer allowed to "
					       "manage it"
					     : "the remote is inactive"));
	if (c->request.ignore_pause)
		return 0;
	/* Rate limits count manifests, and a client that has the manifest needs the layers. */
	if (s->status.rests_until > now && !(s->status.state == REMOTE_LIMITED && c->blob))
		return apply_pause(c, s->status.state, s->status.rests_until, pause_reason(c));
	if (!c->blob && (seconds = call_limit_remaining(c)) > 0)
		return apply_pause(c, REMOTE_LIMITED, pause_end(seconds),
				   call_message(c, "is rate-limiting requests"));
	if (s->repository_paused_until > now &&
	    strcmp(s->failing_repository, c->repository) == 0)
		return apply_pause(c, REMOTE_UNREACHABLE, s->repository_paused_until,
				   call_message(c, "failed repeatedly for this repository"));
	return 0;
}

/*
 * Counts a failure, and returns whether the whole remote must pause. Errors in one repository
 * count once toward that, and otherwise pause only that repository.
 */
static bool count_failure(const struct call *c)
{
	struct remote_session *s = c->session;

	if (c->request.retry)
		return false;
	if (c->failure == FAILURE_REMOTE)
		return ++s->failures >= FAILURES_TO_PAUSE;
	if (s->repository_failures > 0 && strcmp(s->failing_repository, c->repository) == 0) {
		if (++s->repository_failures >= FAILURES_TO_PAUSE)
			s->repository_paused_until = pause_end(backoff_seconds(
				s->repository_failures - FAILURES_TO_PAUSE, PAUSE_SECONDS));
		return false;
	}
	snprintf(s->failing_repository, sizeof(s->failing_repository), "%s", c->repository);
	s->repository_failures = 1;
	s->repository_paused_until = 0;
	return ++s->failures >= FAILURES_TO_PAUSE;
}

static void count_success(const struct call *c)
{
	struct remote_session *s = c->session;

	s->failures = s->pauses = 0;
	call_clear_limits(c);
	if (c->test || strcmp(s->failing_repository, c->repository) == 0) {
		s->repository_failures = 0;
		s->repository_paused_until = 0;
	}
}

static struct remote_status evaluate(const struct call *c)
{
	const struct upstream_response *r = &c->response;
	struct remote_session *s = c->session;
	struct remote_status next = {.state = r->state, .message = r->message};

	if (r->state == REMOTE_LIMITED) {
		next.rests_until = call_record_limit(c) ? pause_end(r->retry_after) : 0;
	} else if (r->state == REMOTE_UNREACHABLE) {
		if (count_failure(c)) {
			next.rests_until = pause_end(backoff_seconds(s->pauses, PAUSE_SECONDS));
			s->pauses += c->test || s->status.rests_until <= time(NULL);
		}
		if (s->next_probe_ms != INT64_MAX && !c->request.retry)
			s->next_probe_ms = clock_now_ms() + PROBE_SECONDS * INT64_C(1000);
	} else if (r->state == REMOTE_OK) {
		count_success(c);
		next.message = c->login_problem;
		/* An anonymous request reveals nothing about the login. */
		if (s->status.state == REMOTE_UNAUTHORIZED && c->request.anonymous)
			next.message = arena_strdup(c->arena, s->message);
		next.state = next.message != NULL ? REMOTE_UNAUTHORIZED : REMOTE_OK;
	}
	next.rate_limit_remaining =
		rate_limit_parse(c->http && !call_avoids_login(c)
					 ? outgoing_header(c->http, "RateLimit-Remaining")
					 : NULL);
	return next;
}

void await_report_outcome(struct call *c)
{
	struct remote_session *s = c->session;
	struct remote_status next = evaluate(c);
	int64_t now = time(NULL);
	bool paused = s->status.rests_until > now;
	char quoted[2 * MESSAGE_MAX];
	int rc;

	if (c->remote->id < 0)
		return;
	/* Only its end or a test lifts a rate limit, because other requests may still succeed.
	 */
	if (paused && !c->test &&
	    (s->status.state == REMOTE_LIMITED || next.state == REMOTE_UNREACHABLE))
		return;
	if (next.state == s->status.state && paused == (next.rests_until > now) && !c->test &&
	    clock_now_ms() < s->next_report_ms &&
	    (next.rate_limit_remaining < 0 || s->status.rate_limit_remaining >= 0))
		return;
	if (next.state != s->status.state)
		log_at(next.state == REMOTE_OK ? LOG_INFO : LOG_WARN,
		       "remote changed its state",
		       "remote=%" PRId64 " account=%s state=%s reason=%s", s->id,
		       c->remote->account_login, remote_state_name(next.state),
		       log_quote(quoted, sizeof(quoted), next.message ? next.message : "",
				 next.message ? strlen(next.message) : 0));
	set_status(s, &next);
	s->next_report_ms = clock_now_ms() + REPORT_INTERVAL_MS;
	/* Rows that were loaded before the write are outdated. If it fails, all are for a
	 * while. */
	s->status_us = INT64_MAX;
	rc = await_remote_report(c->worker->metadb, s->id, s->version, &next);
	s->status_us = clock_now_us() + (rc < 0 ? REPORT_INTERVAL_MS * INT64_C(1000) : 0);
}
