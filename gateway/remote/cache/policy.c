/*
 * Applies pull policies to a cached manifest. A cache learns of an image only when a client
 * pulls it, and most clients do not retry a refused pull. Before it refuses, the cache
 * therefore fetches the attachments that the policies need, and waits for a running scanner.
 */
#include <string.h>
#include <sys/param.h>
#include <sys/queue.h>

#include "gateway/auth/pull_policy.h"
#include "gateway/remote/cache/attachments.h"
#include "proto/async/task.h"

constexpr int FETCH_WAIT_MIN_MS = 3000;
constexpr int POLL_MIN_MS = 100;
constexpr int POLL_MAX_MS = 1000;
constexpr int WAITING_MAX = 256; /* requests of a worker */
constexpr int WAITING_PER_CACHE = 64;

struct waiting_pull {
	int64_t remote_id;
	LIST_ENTRY(waiting_pull) link;
};

static LIST_HEAD(, waiting_pull) waiting;

static bool has_room(int64_t remote_id)
{
	unsigned total = 0, own = 0;

	for (const struct waiting_pull *w = LIST_FIRST(&waiting); w != NULL;
	     w = LIST_NEXT(w, link), total++)
		own += w->remote_id == remote_id;
	return total < WAITING_MAX && own < WAITING_PER_CACHE;
}

/* The lookups continue after the deadline. *failure receives the reason if one has failed. */
static int await_attachments(struct request *rq, const char *lookups, int64_t deadline_ms,
			     const char **failure)
{
	struct lookup_query query = {.await_fetch = await_fetch_attachments,
				     .deadline_ms = deadline_ms};
	char *rest = arena_strdup(rq->arena, lookups);

	while ((query.reference = strsep(&rest, " ")) != NULL) {
		struct lookup_result result;
		int rc = await_lookup(rq, &query, &result);

		if (rc < 0)
			return rc;
		if (result.ref.outcome == CACHE_FAILED)
			*failure = result.ref.message;
	}
	return 0;
}

/* Updates *r until it is final or the time is up. Returns like await_policy_refusal(). */
static int await_verdict(struct request *rq, const struct reference *ref,
			 const struct manifest_info *m, struct pull_refusal *r)
{
	int64_t deadline = rq->started_us / 1000 + rq->worker->set->gateway_policy_wait;
	int64_t delay = POLL_MIN_MS;
	const char *failure = NULL;
	int rc = 0;

	if (r->lookups != NULL) {
		rc = await_attachments(rq, r->lookups,
				       MAX(deadline, clock_now_ms() + FETCH_WAIT_MIN_MS),
				       &failure);
		if (rc == 0)
			rc = await_policy_refusal(rq, ref, m, r);
	}
	while (rc == 0 && r->enforced && r->pending && clock_now_ms() < deadline) {
		rc = await_sleep(MAX(MIN(delay, deadline - clock_now_ms()), 1));
		if (rc == 0)
			rc = await_policy_refusal(rq, ref, m, r);
		delay = MIN(delay * 3 / 2, POLL_MAX_MS);
	}
	if (rc == 0 && failure != NULL)
		r->message = arena_printf(
			rq->arena,
			"%s; the cache could not fetch signatures and attestations: %s",
			r->message, failure);
	return rc;
}

int await_cache_policy_check(struct request *rq, const struct reference *ref,
			     const struct manifest_info *m)
{
	struct waiting_pull self = {.remote_id = rq->remote_id};
	struct pull_refusal refusal;
	const char *ignored;
	int rc = await_policy_refusal(rq, ref, m, &refusal);

	if (rc < 0 || rq->cache.read_only)
		return policy_respond(rq, rc, &refusal, m->id);
	if (refusal.enforced && has_room(rq->remote_id)) {
		LIST_INSERT_HEAD(&waiting, &self, link);
		rc = await_verdict(rq, ref, m, &refusal);
		LIST_REMOVE(&self, link);
	} else if (refusal.lookups != NULL) {
		rc = await_attachments(rq, refusal.lookups, clock_now_ms(), &ignored);
	}
	return policy_respond(rq, rc, &refusal, m->id);
}
