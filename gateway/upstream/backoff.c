/*
 * Decides when a request is repeated, and pauses the requests that a registry has rate-limited.
 *
 * A 429 does not say what is limited, so a pause starts as narrow as possible: one credential,
 * one kind of request and one repository, in one worker. It covers all repositories once three
 * have been limited without a success in between, or the registry reports a spent allowance.
 * Blobs are never paused, because a client that has the manifest needs the layers.
 */
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "gateway/upstream/call.h"

constexpr int RETRIES_MAX = 2;
constexpr int PATIENCE_MS = 5000; /* for all waits of a request; a pull needs several */
constexpr int FAILURE_RETRY_MS = 200;
constexpr int REPOSITORIES_TO_WIDEN = 3;
constexpr int LIMIT_SECONDS = 60; /* the longest pause without Retry-After */
constexpr int RETRY_AFTER_MAX = 3600;
constexpr int FORGET_MS = 300000; /* after the end of a pause */

int backoff_seconds(unsigned earlier, int max)
{
	return MIN(1 << MIN(earlier, 16), max);
}

bool call_avoids_login(const struct call *c)
{
	return c->request.anonymous && *c->remote->username != '\0';
}

static bool is_manifest(const struct call *c)
{
	return c->request.url == NULL && strncmp(c->request.path, "manifests/", 10) == 0;
}

/* The method counts, because Docker Hub serves HEAD while it limits GET. */
static const char *limit_key(const struct call *c, const char *repository)
{
	return arena_printf(c->arena, "%d %d %d %s", call_avoids_login(c), c->request.method,
			    is_manifest(c), repository);
}

/* `repository` is "*" for all. Returns NULL if there was no recent 429. */
static struct rate_limit *find_limit(const struct call *c, const char *repository)
{
	struct rate_limit *limits = c->session->limits;
	const char *key = NULL;

	for (struct rate_limit *l = limits; l < limits + RATE_LIMITS_MAX; l++) {
		if (l->until_ms == 0 || clock_now_ms() > l->until_ms + FORGET_MS)
			continue;
		key = key != NULL ? key : limit_key(c, repository);
		if (strcmp(l->key, key) == 0)
			return l;
	}
	return NULL;
}

/* A new entry replaces the one whose pause ends first. */
static struct rate_limit *add_limit(const struct call *c, const char *repository)
{
	struct rate_limit *limits = c->session->limits, *found = find_limit(c, repository);

	if (found != NULL)
		return found;
	found = limits;
	for (struct rate_limit *l = limits; l < limits + RATE_LIMITS_MAX; l++)
		if (l->until_ms < found->until_ms)
			found = l;
	*found = (struct rate_limit){.until_ms = clock_now_ms()};
	snprintf(found->key, sizeof(found->key), "%s", limit_key(c, repository));
	return found;
}

/* The pauses that this kind of request has had since its last success. */
static unsigned earlier_pauses(const struct call *c)
{
	const struct rate_limit *own = find_limit(c, c->repository), *all = find_limit(c, "*");

	return MAX(own != NULL ? own->pauses : 0, all != NULL ? all->pauses : 0);
}

int call_limit_remaining(const struct call *c)
{
	const struct rate_limit *own = find_limit(c, c->repository), *all = find_limit(c, "*");
	int64_t until_ms =
		MAX(own != NULL ? own->until_ms : 0, all != NULL ? all->until_ms : 0);

	return (int)MAX((until_ms - clock_now_ms() + 999) / 1000, 0);
}

static bool allowance_spent(const struct call *c)
{
	return c->http != NULL &&
	       rate_limit_parse(outgoing_header(c->http, "RateLimit-Remaining")) == 0;
}

int call_fail_limited(struct call *c, const char *message)
{
	int64_t wait = outgoing_retry_after(c->http);
	int rc = call_fail(c, REMOTE_LIMITED, FAILURE_REPOSITORY, message);

	if (wait < 0)
		wait = allowance_spent(c) ? LIMIT_SECONDS
					  : backoff_seconds(earlier_pauses(c), LIMIT_SECONDS);
	c->response.retry_after = (int)MAX(MIN(wait, RETRY_AFTER_MAX), 1);
	return rc;
}

/* Requests that were already running when a pause began do not double it. */
static void start_pause(struct rate_limit *l, int seconds)
{
	l->pauses += l->until_ms <= clock_now_ms();
	l->until_ms = MAX(l->until_ms, clock_now_ms() + seconds * INT64_C(1000));
}

bool call_record_limit(const struct call *c)
{
	struct rate_limit *l;
	bool first;

	if (c->blob)
		return false;
	l = add_limit(c, c->repository);
	first = l->pauses == 0;
	start_pause(l, c->response.retry_after);
	l = add_limit(c, "*");
	l->repositories += first;
	if (l->repositories < REPOSITORIES_TO_WIDEN && !allowance_spent(c))
		return false;
	start_pause(l, c->response.retry_after);
	return is_manifest(c) && !call_avoids_login(c);
}

void call_clear_limits(const struct call *c)
{
	struct rate_limit *found[] = {find_limit(c, c->repository), find_limit(c, "*")};

	if (c->test)
		memset(c->session->limits, 0, sizeof(c->session->limits));
	for (size_t i = 0; i < 2 && !c->blob; i++)
		if (found[i] != NULL && found[i]->until_ms <= clock_now_ms())
			found[i]->until_ms = 0;
		else if (found[i] != NULL)
			found[i]->repositories = 0;
}

/* The failures of a proxy or of one server among several, which the next request may avoid. */
static bool is_transient(const struct call *c)
{
	int status = c->response.status;

	if (status == 0)
		return c->failure != FAILURE_NONE && c->http != NULL &&
		       c->http->failure == OUTGOING_BROKEN;
	return status == 408 || status == 499 || status == 500 ||
	       (status >= 502 && status <= 504) || (status >= 520 && status <= 524);
}

int64_t call_retry_delay(const struct call *c, unsigned retries, int64_t waited_ms)
{
	const struct upstream_request *in = &c->request;
	const struct upstream_response *r = &c->response;
	int64_t delay_ms = r->retry_after * INT64_C(1000);

	if (retries == RETRIES_MAX || in->await_body != NULL || in->ignore_pause || in->retry)
		return -1;
	if (r->state != REMOTE_LIMITED) {
		bool reads = in->method == METHOD_GET || in->method == METHOD_HEAD;

		/* Once a retry has failed too, the registry gets no additional load. */
		return reads && retries == 0 && c->session->failures == 0 && !c->probe &&
				       is_transient(c)
			       ? FAILURE_RETRY_MS
			       : -1;
	}
	/* During a pause, a client is better served with the stored copy. */
	if (r->status == 0 && !in->may_probe && !in->job)
		return -1;
	delay_ms = MAX(delay_ms, INT64_C(1000) << retries);
	if (waited_ms + delay_ms > PATIENCE_MS)
		return -1;
	/* Requests that were limited together must not return together. */
	return delay_ms + clock_now_us() % 250;
}
