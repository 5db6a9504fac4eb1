/*
 * Implements cached authorization as described in auth_cached.h. await_auth_cached_lookup()
 * performs the first two steps.
 */
#include "gateway/auth/auth_cached.h"

#include <string.h>

#include "gateway/auth/auth_private.h"
#include "gateway/request/worker.h"
#include "metadb/registry/auth_cache.h"
#include "metadb/registry/uploads.h"
#include "proto/base/metrics.h"

/* Finds the cached upload session, in the version that the client's Location names. */
static bool find_upload(struct request *rq, struct authorization *found)
{
	const char *version = request_query(rq, "v"); /* registry/v2_upload.c */

	return version != NULL &&
	       upload_cache_get(rq->worker->metadb, request_param(rq, "session"), version,
				found->read.epoch, &found->upload) &&
	       found->upload.package_id == found->package_id &&
	       found->upload.account_id == found->caller.account_id;
}

static bool cached_permissions_suffice(const struct request *rq, const struct package_check *c)
{
	struct permissions s = c->found.permissions;

	if (c->presented->scoped) {
		unsigned actions =
			auth_token_actions(c->presented, rq->repo.full, c->found.namespace_id);

		if (!(actions & auth_action_bit(c->access->action)))
			return false;
		auth_limit_scopes(&s, actions);
	}
	return access_decide(&s, c->access->action, c->access->creates) == VERDICT_ALLOWED;
}

/* REST is excluded, because the cache does not track permissions on anything but packages. */
static bool may_cache(const struct request *rq, const struct package_check *c)
{
	return rq->api_kind == API_REGISTRY &&
	       (c->access->allow_cached_auth || !c->access->upload_session);
}

/*
 * True if the handler's statement validates the permissions. A mount involves a second package.
 */
static bool handler_validates_cache(const struct request *rq, const struct package_check *c)
{
	return c->access->allow_cached_auth && request_query(rq, "mount") == NULL;
}

/*
 * Fills c->found from the cache. Returns false if a lookup is needed. A cached upload session
 * is used only if the handler's statement will verify that it still exists.
 */
static bool find_cached(struct request *rq, struct package_check *c,
			struct auth_snapshot *snapshot)
{
	if (may_cache(rq, c) && !rq->bypass_auth_cache &&
	    auth_cache_get(&c->presented->credential, rq->repo.namespace, rq->repo.name,
			   &c->found, snapshot) &&
	    cached_permissions_suffice(rq, c) &&
	    (!c->access->upload_session ||
	     (handler_validates_cache(rq, c) && find_upload(rq, &c->found))))
		return true;
	memset(&c->found, 0, sizeof(c->found));
	return false;
}

static int await_validate(struct request *rq, const struct auth_snapshot *snapshot,
			  struct authorization *found)
{
	int rc = await_auth_unchanged(rq->worker->metadb, snapshot, found, rq->content);

	if (rc == 0 || rc == ERR_STALE_RIGHTS)
		metric_inc(rc == 0 ? M_HTTP_RECALLED : M_HTTP_DOUBTED);
	return rc;
}

/* Returns 0 if c->found has valid permissions, or ERR_STALE_RIGHTS if a lookup is needed. */
static int await_use_cache(struct request *rq, struct package_check *c)
{
	struct auth_snapshot *snapshot = arena_alloc(rq->arena, sizeof(*snapshot));

	if (!find_cached(rq, c, snapshot))
		return ERR_STALE_RIGHTS;
	if (handler_validates_cache(rq, c)) {
		rq->cached_auth = snapshot;
		return 0;
	}
	return await_validate(rq, snapshot, &c->found);
}

int await_auth_cached_lookup(struct request *rq, struct package_check *c)
{
	const char *session = c->access->upload_session ? request_param(rq, "session") : NULL;
	int rc = await_use_cache(rq, c);

	if (rc != ERR_STALE_RIGHTS)
		return rc;
	rc = await_authorize_content(rq->worker->metadb, &c->presented->credential,
				     rq->repo.namespace, rq->repo.name, session, rq->content,
				     &c->found);
	if (rc == 0 && may_cache(rq, c))
		auth_cache_put(&c->presented->credential, rq->repo.namespace, rq->repo.name,
			       &c->found);
	return rc;
}

int await_auth_cached_for_token(struct request *rq, const struct credential *c,
				const struct repository_name *repo, struct authorization *out)
{
	struct auth_snapshot snapshot;
	int rc = ERR_STALE_RIGHTS;

	if (auth_cache_get(c, repo->namespace, repo->name, out, &snapshot))
		rc = await_validate(rq, &snapshot, out);
	if (rc != ERR_STALE_RIGHTS)
		return rc;
	rc = await_authorize(rq->worker->metadb, c, repo->namespace, repo->name, NULL, out);
	if (rc == 0)
		auth_cache_put(c, repo->namespace, repo->name, out);
	return rc;
}

void auth_cached_confirmed(struct request *rq)
{
	if (rq->cached_auth != NULL)
		metric_inc(M_HTTP_RECALLED);
	rq->cached_auth = NULL;
}

static int await_authorize_uncached(struct request *rq)
{
	rq->cached_auth = NULL;
	rq->bypass_auth_cache = true;
	return await_request_authorize(rq, &rq->match.route->access);
}

int await_auth_refresh(struct request *rq)
{
	if (rq->cached_auth != NULL)
		metric_inc(M_HTTP_DOUBTED);
	return await_authorize_uncached(rq);
}

int await_auth_cached_run(struct request *rq,
			  int (*await_change)(struct request *rq, void *arg), void *arg,
			  int *rc)
{
	int status = 0;

	*rc = await_change(rq, arg);
	/* The second attempt, too, may have to wait for a concurrent change. */
	for (int retries = 0; retries < 2 && status == 0 && *rc == ERR_STALE_RIGHTS;
	     retries++) {
		status = await_auth_refresh(rq);
		if (status == 0)
			*rc = await_change(rq, arg);
	}
	return status;
}

void await_auth_cached_recheck(struct request *rq)
{
	typeof(rq->answer) answer = rq->answer;

	/* No response, or a server error, reveals nothing about the package. */
	if (answer.none || answer.status >= 500)
		return;
	assert(!answer.head_sent);
	memset(&rq->answer, 0, sizeof(rq->answer));
	if (await_authorize_uncached(rq) == 0)
		rq->answer = answer;
}
