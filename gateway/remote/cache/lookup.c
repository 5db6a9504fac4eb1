/* Runs lookups in tasks of the worker, and turns their failures into responses. */
#include "gateway/remote/cache/lookup.h"

#include <string.h>
#include <sys/queue.h>

#include "gateway/auth/auth.h"
#include "gateway/request/worker.h"
#include "proto/async/task.h"
#include "proto/base/log.h"

constexpr int MISS_WAIT_MS = 20000;
constexpr int CONFIG_WAIT_MS = MISS_WAIT_MS / 2;
constexpr int POLL_MIN_MS = 5;
constexpr int POLL_MAX_MS = 100;
constexpr int LOOKUPS_MAX = 1024; /* of a worker */
/* One cache cannot use up the lookups of the others. */
constexpr int LOOKUPS_PER_CACHE = 256;

/* A manifest stays in memory while upstream sends its config. Large ones are relayed while the
 * worker's manifests in memory amount to this multiple of gateway.manifest_max. */
constexpr int STORING_MAX = 3;
constexpr size_t LARGE_BYTES = 64 * 1024;
static size_t storing;

struct client {
	struct waiter waiter;
	LIST_ENTRY(client) link;
};

struct shared_lookup {
	struct lookup lookup;
	int64_t remote_id, version;
	int64_t started_ms;
	struct task_caller caller;
	struct task *task;   /* NULL once it has ended */
	unsigned references; /* the task and the arenas of requests */
	LIST_HEAD(, client) clients;
	LIST_ENTRY(shared_lookup) link;
};

static LIST_HEAD(, shared_lookup) running;

/* Returns NULL, or why the cache does not contact upstream for this name. */
static const char *cache_exclusion(const struct remote *remote, const char *name)
{
	if (!remote->active)
		return "the cache is inactive and serves only what it has stored";
	if (!remote_globs_match(&remote->packages, name))
		return "the name does not match the cache's setting `packages`";
	return NULL;
}

static void lookup_set_error(struct lookup_result *result, const struct manifest_source *source,
			     int rc)
{
	const struct upstream_response *r = source->response;
	struct cache_ref *ref = &result->ref;

	ref->outcome = CACHE_FAILED;
	if (r == NULL || r->message == NULL || (rc != ERR_UPSTREAM && rc != ERR_NOT_FOUND)) {
		result->error = rc;
		ref->state = REMOTE_UNREACHABLE;
		ref->retry_after = 1;
		ref->message = arena_printf(source->arena, "the cache could not be updated: %s",
					    err_text(rc));
		return;
	}
	if (rc == ERR_NOT_FOUND)
		ref->outcome = r->status == 404 ? CACHE_ABSENT : CACHE_DENIED;
	ref->message = r->message;
	ref->state = r->state;
	ref->retry_after = r->retry_after;
}

/* Loads the remote. Returns false, with the result set, if upstream is not to be contacted. */
static bool await_prepare(struct manifest_source *source, int64_t remote_id, bool open,
			  struct remote *remote, struct lookup_result *result)
{
	int rc = await_remote_load(source->worker->metadb, source->arena, remote_id, remote);

	if (rc < 0) {
		lookup_set_error(result, source, rc);
		return false;
	}
	result->ref.message = cache_exclusion(remote, source->name);
	if (result->ref.message != NULL) {
		result->ref.outcome = CACHE_ABSENT;
		result->excluded = true;
		result->valid_ms = remote->max_age * INT64_C(1000);
		return false;
	}
	source->remote = remote;
	result->anonymous = source->anonymous = open && cache_guards_login(remote);
	return true;
}

/* A pull continues without a claim if the database accepts no writes. */
static int await_try_claim(struct lookup *l, const struct cache_key *key, int64_t seen,
			   struct cache_claim *claim)
{
	struct metadb *db = l->source.worker->metadb;

	if (!l->read_only) {
		int rc = await_cache_ref_claim(db, l->source.arena, key, l->query.stored, seen,
					       claim);

		if ((rc != ERR_UNAVAILABLE && rc != ERR_UNKNOWN_OUTCOME) ||
		    !task_caller()->may_use_standby)
			return rc;
		l->read_only = true;
	}
	return await_cache_ref_read(db, l->source.arena, key, l->query.stored, claim);
}

/* Polls until the lookup is ours or another worker has finished it. */
static int await_claim(struct lookup *l, const struct cache_key *key, struct cache_claim *claim)
{
	int64_t seen = -1, delay = POLL_MIN_MS, deadline = clock_now_ms() + MISS_WAIT_MS;

	for (;;) {
		int rc = await_try_claim(l, key, seen, claim);

		if (rc < 0)
			return rc;
		if (seen < 0) {
			seen = claim->lookups;
			/* For clients that stop waiting, and in case the lookup fails. */
			l->result.ref.body = claim->ref.body;
			l->result.ref.absent = claim->ref.absent;
			l->result.reused = claim->verdict == CLAIM_NOT_NEEDED;
		}
		if (claim->verdict != CLAIM_TAKEN) {
			l->result.unmoved = !claim->ref.has_previous;
			return 0;
		}
		rc = clock_now_ms() < deadline ? await_sleep(delay) : -ETIMEDOUT;
		if (rc < 0)
			return rc;
		delay = delay * 2 < POLL_MAX_MS ? delay * 2 : POLL_MAX_MS;
	}
}

static void await_run(struct lookup *l, int64_t remote_id)
{
	struct lookup_result *result = &l->result;
	struct cache_claim claim = {.verdict = CLAIM_READ_ONLY};
	struct cache_key key = {remote_id, l->source.name, l->query.reference, false};
	int rc = 0;

	if (!await_prepare(&l->source, remote_id, l->open, &l->remote, result))
		return;
	/* Removing the login must not expose the results that needed it. */
	key.anonymous = l->source.anonymous || l->remote.username[0] == '\0';
	if (!l->query.unrecorded)
		rc = await_claim(l, &key, &claim);
	if (rc < 0) {
		lookup_set_error(result, &l->source, rc);
		return;
	}
	result->package_id = claim.package_id;
	if (claim.verdict == CLAIM_PINNED) {
		result->excluded = true;
		result->valid_ms = l->remote.max_age * INT64_C(1000);
		result->ref.outcome = CACHE_UNCHANGED;
		return;
	}
	if (claim.verdict == CLAIM_NOT_NEEDED && claim.ref.outcome != CACHE_UNSTORED) {
		result->ref = claim.ref;
		result->valid_ms = claim.valid_ms;
		return;
	}
	l->read_only |= claim.verdict == CLAIM_READ_ONLY;
	rc = l->query.await_fetch(l);
	if (rc < 0)
		lookup_set_error(result, &l->source, rc);
	if (claim.verdict != CLAIM_GRANTED)
		return;
	rc = await_cache_ref_finish(l->source.worker->metadb, &key, &result->ref);
	if (rc < 0 && rc != -ECANCELED)
		log_warn("cannot record the result of a cache lookup", "remote=%lld why=\"%s\"",
			 (long long)remote_id, err_text(rc));
}

void await_lookup_for_job(struct job_run *run, const struct lookup_query *query, bool open,
			  struct lookup_result *out)
{
	struct lookup l = {.query = *query,
			   .open = open,
			   .source = {.worker = run->worker,
				      .arena = run->arena,
				      .name = run->job.name,
				      .job = true}};

	await_run(&l, run->job.remote_id);
	upstream_close(l.source.response);
	*out = l.result;
}

static void release(void *arg)
{
	struct shared_lookup *s = arg;

	if (--s->references == 0)
		arena_free(s->lookup.source.arena);
}

static void TASK_ENTRY run(void *arg)
{
	struct shared_lookup *s = arg;

	*task_caller() = s->caller;
	await_run(&s->lookup, s->remote_id);
	upstream_close(s->lookup.source.response);
	LIST_REMOVE(s, link);
	s->task = NULL;
	for (struct client *c = LIST_FIRST(&s->clients); c != NULL; c = LIST_NEXT(c, link))
		waiter_done(&c->waiter, 0);
	release(s);
}

bool cache_lookups_stop(void)
{
	for (struct shared_lookup *s = LIST_FIRST(&running); s != NULL; s = LIST_NEXT(s, link))
		task_cancel(s->task);
	return LIST_EMPTY(&running);
}

static bool same_text(const char *a, const char *b)
{
	return a == NULL || b == NULL ? a == b : strcmp(a, b) == 0;
}

static bool serves(const struct shared_lookup *s, const struct request *rq,
		   const struct lookup_query *query, bool open)
{
	const struct lookup *l = &s->lookup;

	return s->version == rq->cache.version && l->open == open &&
	       l->probe == rq->cache.hidden &&
	       strcmp(l->query.reference, query->reference) == 0 &&
	       strcmp(l->source.name, rq->cache.name) == 0 &&
	       same_text(l->query.stored, query->stored);
}

/* Returns NULL if the worker has too many lookups or tasks. */
static struct shared_lookup *find_or_start(struct request *rq, const struct lookup_query *query,
					   bool open)
{
	unsigned total = 0, own = 0;
	struct shared_lookup *s;
	struct arena *a;

	for (s = LIST_FIRST(&running); s != NULL; s = LIST_NEXT(s, link), total++) {
		if (s->remote_id == rq->remote_id && serves(s, rq, query, open))
			return s;
		own += s->remote_id == rq->remote_id;
	}
	if (total >= LOOKUPS_MAX || own >= LOOKUPS_PER_CACHE)
		return NULL;
	a = arena_new();
	s = arena_alloc(a, sizeof(*s));
	*s = (struct shared_lookup){
		.lookup = {.query = *query,
			   .open = open,
			   .probe = rq->cache.hidden,
			   .read_only = rq->cache.read_only,
			   .source = {.worker = rq->worker,
				      .arena = a,
				      .config_deadline_ms = clock_now_ms() + CONFIG_WAIT_MS,
				      .name = arena_strdup(a, rq->cache.name)}},
		.remote_id = rq->remote_id,
		.version = rq->cache.version,
		.started_ms = clock_now_ms(),
		.caller = *task_caller(),
		.references = 1,
	};
	s->lookup.query.reference = arena_strdup(a, query->reference);
	if (query->stored != NULL)
		s->lookup.query.stored = arena_strdup(a, query->stored);
	s->task = task_spawn(rq->worker->loop, "cache lookup", rq->id, run, s);
	if (s->task == NULL) {
		arena_free(a);
		return NULL;
	}
	LIST_INSERT_HEAD(&running, s, link);
	return s;
}

static void set_unavailable(struct lookup_result *out, const char *message)
{
	*out = (struct lookup_result){.ref = {.outcome = CACHE_FAILED,
					      .state = REMOTE_UNREACHABLE,
					      .retry_after = 5,
					      .message = message}};
}

static int await_until(struct shared_lookup *s, int64_t deadline_ms)
{
	int64_t left = deadline_ms - clock_now_ms();
	struct client client;
	int rc;

	if (s->task == NULL)
		return 0;
	waiter_init(&client.waiter);
	LIST_INSERT_HEAD(&s->clients, &client, link);
	rc = task_wait(&client.waiter, "a cache lookup", left > 0 ? left : 1);
	LIST_REMOVE(&client, link);
	return rc;
}

static int await_join(struct request *rq, const struct lookup_query *query, bool open,
		      struct lookup_result *out)
{
	struct shared_lookup *s = find_or_start(rq, query, open);
	const struct remote *remote;
	int rc;

	if (s == NULL) {
		set_unavailable(out, "too many requests are waiting for upstream registries");
		return 0;
	}
	s->references++;
	arena_defer(rq->arena, release, s);
	rc = await_until(s, query->deadline_ms != 0 ? query->deadline_ms
						    : s->started_ms + LOOKUP_STALE_WAIT_MS);
	if (rc == -ETIMEDOUT && query->deadline_ms == 0 && query->stored == NULL &&
	    (query->await_has_fallback == NULL || !query->await_has_fallback(rq, &s->lookup)))
		rc = await_until(s, rq->started_us / 1000 + MISS_WAIT_MS);
	if (rc == 0)
		*out = s->lookup.result;
	if (rc != -ETIMEDOUT)
		return rc;
	remote = s->lookup.source.remote;
	set_unavailable(out, arena_printf(rq->arena, "%s did not respond in time",
					  remote != NULL ? upstream_host(rq->arena, remote)
							 : "the database"));
	out->ref.body = s->lookup.result.ref.body;
	out->ref.absent = s->lookup.result.ref.absent;
	return 0;
}

static bool is_open(const struct request *rq)
{
	return rq->permissions.visibility != VISIBILITY_PRIVATE;
}

/*
 * Whether to repeat an anonymous lookup with the login. After a rate limit, the request stores
 * nothing, because a private package would hide a public image from the other users.
 */
static bool switch_to_login(struct request *rq, const struct lookup_result *result)
{
	const struct cache_ref *ref = &result->ref;
	bool limited = ref->outcome == CACHE_FAILED && ref->state == REMOTE_LIMITED;

	if (!result->anonymous || !rq->cache.may_read_private || rq->permissions.published)
		return false;
	rq->cache.read_only |= limited;
	return limited || ref->outcome == CACHE_ABSENT || ref->outcome == CACHE_DENIED;
}

int await_lookup(struct request *rq, const struct lookup_query *query,
		 struct lookup_result *out)
{
	int rc = await_join(rq, query, is_open(rq), out);

	return rc == 0 && switch_to_login(rq, out) ? await_join(rq, query, false, out) : rc;
}

void await_lookup_direct(struct request *rq, struct remote *remote,
			 int (*await_attempt)(struct manifest_source *source, void *arg),
			 void *arg, struct lookup_result *out)
{
	struct manifest_source source = {
		.worker = rq->worker, .arena = rq->arena, .name = rq->cache.name};

	*out = (struct lookup_result){};
	if (!await_prepare(&source, rq->remote_id, is_open(rq), remote, out))
		return;
	for (;;) {
		int rc = await_attempt(&source, arg);

		upstream_close(source.response);
		out->ref.outcome = CACHE_FETCHED;
		if (rc < 0)
			lookup_set_error(out, &source, rc);
		if (!switch_to_login(rq, out))
			return;
		out->anonymous = source.anonymous = false;
	}
}

int await_lookup_manifest(struct lookup *l, struct manifest_body *m)
{
	const struct reference ref = {.is_digest = true, .digest = m->digest};
	struct metadb *db = l->source.worker->metadb;
	struct arena *a = l->source.arena;
	struct manifest_info stored;

	if (m->bytes.data == NULL && l->result.package_id != 0 &&
	    await_manifest_find(db, a, l->result.package_id, &ref, &stored) == 0 &&
	    await_manifest_bytes(db, a, &stored, &m->bytes) == 0)
		return await_manifest_parse(a, stored.media_type, ref.digest.algorithm, m);
	return await_manifest_download(&l->source, m);
}

int await_lookup_store(struct lookup *l, const struct manifest_body *m, const char *tag)
{
	int rc;

	if (m->bytes.len > LARGE_BYTES &&
	    storing >= STORING_MAX * (size_t)l->source.worker->set->gateway_manifest_max)
		return ERR_FULL;
	storing += m->bytes.len;
	rc = await_manifest_cache(&l->source, m, tag, &l->result.package_id);
	storing -= m->bytes.len;
	return rc;
}

/* The hint reveals nothing about the reference, because the lookup did not use the login. */
static const char *explain(struct request *rq, const struct lookup_result *result)
{
	if (result->ref.outcome != CACHE_DENIED || !result->anonymous ||
	    !rq->cache.may_read_private)
		return result->ref.message;
	return arena_printf(
		rq->arena,
		"%s. The cache contacted the upstream registry anonymously, because the "
		"package is not private in this registry. If the image is private upstream, "
		"make the package private or set share_private on the cache, so that the "
		"cache uses its login",
		result->ref.message);
}

int lookup_refuse(struct request *rq, const struct lookup_result *result,
		  enum error_code absent)
{
	const struct cache_ref *ref = &result->ref;

	if (result->error != 0)
		return reply_failure(rq, result->error, "looking up content upstream");
	if (ref->outcome == CACHE_FAILED)
		return reply_upstream_state(rq, ref->state, ref->retry_after, ref->message);
	if (ref->outcome == CACHE_DENIED && result->anonymous && !rq->permissions.published)
		return auth_refuse_private(rq);
	return reply_error(rq, absent, "not found: %s", explain(rq, result));
}

void lookup_report_stale(struct request *rq, const struct lookup_result *result)
{
	if (result->excluded) {
		cache_report(rq, CACHE_HIT);
		return;
	}
	cache_report(rq, CACHE_STALE);
	reply_warning(rq, "serving a stored copy that may be outdated: %s",
		      explain(rq, result));
}
