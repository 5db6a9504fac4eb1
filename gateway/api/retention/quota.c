/*
 * Handlers of …/quota, which read and set the quota of a package, an organization or a user.
 */
#include "gateway/api/owner.h"
#include "gateway/request/handlers.h"
#include "metadb/registry/quotas.h"

#include "gateway/auth/auth.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "metadb/packages/usage.h"

struct subject {
	int64_t account_id;
	int64_t package_id; /* 0 for the account's quota */
};

static json_t *limit_json(int64_t n)
{
	return n < 0 ? json_null() : json_integer(n);
}

static int await_reply_quota(struct request *rq, const struct subject *of)
{
	struct quota q;
	int rc = await_quota_get(rq->worker->metadb, of->account_id, of->package_id, &q);

	if (rc < 0)
		return reply_failure(rq, rc, "looking up a quota");
	return api_json_reply(rq, 200,
			      json_pack("{s:o, s:o, s:o, s:o}", "size", limit_json(q.bytes),
					"warn_size", limit_json(q.warn), "versions",
					limit_json(q.versions), "used_size",
					limit_json(q.used)));
}

/* Reads a limit; null becomes -1. Returns 0, or the status of an error response. */
static int64_t read_limit(const json_t *body, const char *field)
{
	const json_t *value = json_object_get(body, field);

	return json_is_integer(value) ? json_integer_value(value) : -1;
}

static int await_set_quota(struct request *rq, const struct subject *of)
{
	struct actor who = auth_actor(rq);
	struct quota q = {};
	json_t *body;
	int rc, status = await_api_json(rq, &body);

	if (status == 0 && json_object_get(body, "used_size") != NULL &&
	    json_object_get(body, "size") == NULL)
		status = api_json_wrong(rq, "Quota", "used_size",
					"is read-only; set size to change the limit");
	if (status != 0)
		return status;
	q.bytes = read_limit(body, "size");
	q.warn = read_limit(body, "warn_size");
	q.versions = read_limit(body, "versions");
	rc = await_quota_set(rq->worker->metadb, &who, of->account_id, of->package_id, &q);
	if (rc == ERR_NOT_FOUND)
		return reply_api_error(rq, 404, "Not Found");
	return rc < 0 ? reply_failure(rq, rc, "setting a quota") : await_reply_quota(rq, of);
}

int api_package_quota_get(struct request *rq)
{
	return await_reply_quota(rq, &(struct subject){rq->namespace_id, rq->package_id});
}

/* A package's quota limits its admins, so being a package admin is not enough to change it. */
int api_package_quota_put(struct request *rq)
{
	int64_t person = rq->caller->repository_id == 0 ? rq->caller->account_id : 0;
	struct usage u;
	int rc = await_usage(rq->worker->metadb, USAGE_PACKAGE, rq->package_id, person, &u);

	if (rc < 0)
		return reply_failure(rq, rc, "looking up the owner");
	if (!u.owned && !auth_site_admin(rq))
		return reply_api_error(rq, 403,
				       "[owner_required owner] Only owners of %s can set "
				       "quotas on its packages",
				       rq->repo.namespace);
	return await_set_quota(rq, &(struct subject){rq->namespace_id, rq->package_id});
}

static int await_with_account(struct request *rq, const char *param, enum account_kind kind,
			      int (*await_do)(struct request *, const struct subject *))
{
	struct account a;
	int status = await_api_account(rq, param, kind, &a);

	return status != 0 ? status : await_do(rq, &(struct subject){a.id, 0});
}

int api_org_quota_get(struct request *rq)
{
	return await_with_account(rq, "org", ACCOUNT_ORGANIZATION, await_reply_quota);
}

int api_org_quota_put(struct request *rq)
{
	return await_with_account(rq, "org", ACCOUNT_ORGANIZATION, await_set_quota);
}

int api_user_quota_get(struct request *rq)
{
	return await_with_account(rq, "username", ACCOUNT_USER, await_reply_quota);
}

int api_user_quota_put(struct request *rq)
{
	return await_with_account(rq, "username", ACCOUNT_USER, await_set_quota);
}

int api_own_quota_get(struct request *rq)
{
	return await_reply_quota(rq, &(struct subject){rq->caller->account_id, 0});
}
