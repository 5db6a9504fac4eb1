/*
 * Each class of requests has one streak of failures (metadb/problems/streak.h). The streaks are
 * in shared memory, because the few attempts of a client are spread over all workers.
 *
 * Only a route that has failed can show a recovery: uploads may well succeed while every
 * manifest fails. No worker waits for the lock, since a lost sample does no harm.
 */
#include "gateway/dispatch/symptoms.h"

#include <pthread.h>
#include <stdatomic.h>
#include <string.h>

#include "gateway/request/worker.h"
#include "metadb/core/standby.h"
#include "metadb/problems/streak.h"
#include "proto/problems/problems.h"

constexpr int MAX_GAP_MS = 30000;
constexpr int ROUTES_MAX = 1024;
/* Waits for memory are a problem once they have lasted this long, with only short gaps. */
constexpr int SHORTAGE_MS = 10000;
constexpr int SHORTAGE_GAP_MS = 2000;

enum request_class { PULLS, PUSHES, API, CLASSES };

static const struct {
	enum problem problem;
	const char *name;
} classes[CLASSES] = {
	[PULLS] = {PROBLEM_PULLS_FAILING, "pulls"},
	[PUSHES] = {PROBLEM_PUSHES_FAILING, "pushes"},
	[API] = {PROBLEM_API_FAILING, "API requests"},
};

static struct shared {
	pthread_mutex_t lock;
	struct symptom {
		atomic_bool needs_success; /* read without the lock, like failed_methods */
		atomic_bool has_succeeded; /* since the gateway started */
		atomic_uint failed_methods[ROUTES_MAX];
		struct streak streak;
	} symptom[CLASSES];
} *shared;

void symptoms_setup(void)
{
	pthread_mutexattr_t attributes;

	shared = shared_memory_new(sizeof(*shared));
	pthread_mutexattr_init(&attributes);
	pthread_mutexattr_setpshared(&attributes, PTHREAD_PROCESS_SHARED);
	pthread_mutexattr_setrobust(&attributes, PTHREAD_MUTEX_ROBUST);
	pthread_mutex_init(&shared->lock, &attributes);
	pthread_mutexattr_destroy(&attributes);
	/* A restart does not show that the failures have ended. */
	for (enum request_class c = 0; c < CLASSES; c++)
		problem_set_undecided(classes[c].problem);
	problem_set_undecided(PROBLEM_BUCKET_WRITE_FAILED);
}

static bool try_lock(void)
{
	int rc = pthread_mutex_trylock(&shared->lock);

	if (rc == EOWNERDEAD) { /* a worker was killed during an update */
		memset(shared->symptom, 0, sizeof(shared->symptom));
		rc = pthread_mutex_consistent(&shared->lock);
	}
	return rc == 0;
}

static enum request_class class_of(const struct request *rq)
{
	const struct route *r = rq->match.route;

	if (rq->api_kind == API_REST)
		return API;
	return route_changes(r, rq->head->method) || r->access.upload_session ? PUSHES : PULLS;
}

static void record_failure(struct symptom *s, struct request *rq, size_t route)
{
	struct metadb *db = rq->worker->metadb;
	const char *error =
		arena_printf(rq->arena, "%s %s (request %s): %s", method_name(rq->head->method),
			     rq->match.route->pattern, rq->id,
			     rq->answer.why != NULL ? rq->answer.why : "unknown error");
	struct standby_state standby;

	streak_add_failure(&s->streak, clock_now_ms(), MAX_GAP_MS, error,
			   metadb_last_error(db));
	for (size_t i = 0; s->streak.failures == 1 && i < ROUTES_MAX; i++)
		s->failed_methods[i] = 0;
	s->failed_methods[route] |= rq->head->method;
	/* An unreachable database is a problem of its own, which ends without a request. */
	metadb_standby(db, &standby);
	s->streak.succeeded = standby.fallback || !metadb_up(db, NULL);
	s->needs_success = !s->streak.succeeded;
}

void symptoms_record(struct request *rq)
{
	int status = rq->answer.status;
	bool failed = (status >= 500 || rq->answer.aborted) && !rq->answer.excused;
	bool succeeded = !failed && status < 400 && !rq->answer.none && !rq->dry_run;
	struct symptom *s;
	size_t route;
	bool recovered;

	if (rq->api_kind == API_WEB || rq->match.route == NULL)
		return;
	s = &shared->symptom[class_of(rq)];
	route = (size_t)(rq->match.route - route_table) % ROUTES_MAX;
	recovered = succeeded && s->needs_success &&
		    (s->failed_methods[route] & rq->head->method) != 0;
	if (succeeded && !s->has_succeeded)
		s->has_succeeded = true;
	if (!(failed || recovered) || !try_lock())
		return;
	if (failed) {
		record_failure(s, rq, route);
	} else {
		s->streak.succeeded = true;
		s->needs_success = false;
	}
	pthread_mutex_unlock(&shared->lock);
}

static void report_shortage(const struct buf_pool *pool)
{
	static int64_t first_ms, last_ms;
	int64_t now = clock_now_ms();

	if (buf_contended(pool)) {
		if (now - last_ms > SHORTAGE_GAP_MS)
			first_ms = now;
		last_ms = now;
	}
	problem_set(PROBLEM_BUFFERS_EXHAUSTED,
		    now - last_ms < SHORTAGE_GAP_MS && last_ms - first_ms >= SHORTAGE_MS
			    ? "a worker has used up buffers.budget"
			    : NULL);
}

void symptoms_report(const struct worker *w)
{
	char detail[STREAK_TEXT_MAX];

	report_shortage(w->bufs);
	if (!try_lock())
		return;
	for (enum request_class c = 0; c < CLASSES; c++) {
		const struct symptom *s = &shared->symptom[c];
		const char *failing =
			streak_describe(&s->streak, clock_now_ms(), classes[c].name, detail);

		if (failing == NULL && (s->needs_success || !s->has_succeeded))
			problem_set_undecided(classes[c].problem);
		else
			problem_set(classes[c].problem, failing);
	}
	pthread_mutex_unlock(&shared->lock);
}
