/*
 * Handlers of GET …/storage, which report the storage usage of a package, a version, an
 * organization or a user.
 */
#include "gateway/api/accounts/usage.h"

#include "gateway/api/object.h"
#include "gateway/api/owner.h"
#include "gateway/api/query.h"
#include "gateway/auth/auth.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "metadb/credentials/tokens.h"
#include "metadb/registry/quotas.h"
#include "metadb/retention/sites.h"
#include "metadb/retention/stored.h"

constexpr int LARGEST = 30; /* packages that are listed */

static json_t *bytes_json(int64_t n, bool visible)
{
	return visible && n >= 0 ? json_integer(n) : json_null();
}

json_t *api_usage_json(const struct usage *u, bool others)
{
	return json_pack("{s:o, s:o, s:o, s:o, s:b}", "size", bytes_json(u->live, true),
			 "deleted_size", bytes_json(u->deleted, true), "unique_size",
			 bytes_json(u->live_exclusive, others), "shared_size",
			 bytes_json(u->live < 0 ? -1 : u->live - u->live_exclusive, others),
			 "complete", u->complete);
}

/* Returns 0 for a workflow token, which has only its repository's access, not its user's. */
static int64_t acting_user_id(const struct request *rq)
{
	return rq->caller->repository_id == 0 ? rq->caller->account_id : 0;
}

enum more { MORE_QUOTA = 1, MORE_RETENTION = 2, MORE_PACKAGES = 4 };

/* Parses the `include` parameter. Returns 0, or the status of an error response. */
static int read_include(struct request *rq, unsigned words, unsigned *out)
{
	static const char *const names[] = {"quota", "retention", "packages"};

	return api_query_words(rq, "Storage", "include", names, words, out);
}

/*
 * Adds the quota and the retention rules if they were requested. Returns 0, or the status of an
 * error response.
 */
static int await_add_included(struct request *rq, const struct retention_owner *of,
			      unsigned wanted, json_t *json)
{
	const char *document;
	struct quota q;
	int rc = 0;

	if ((wanted & MORE_QUOTA) != 0) {
		rc = await_quota_get(rq->worker->metadb, of->account_id, of->package_id, &q);
		json_object_set_new(json, "quota_size", bytes_json(q.bytes, rc == 0));
		json_object_set_new(json, "quota_used", bytes_json(q.used, rc == 0));
		json_object_set_new(json, "quota_versions", bytes_json(q.versions, rc == 0));
	}
	if (rc == 0 && (wanted & MORE_QUOTA) != 0 && of->package_id != 0) {
		rc = await_quota_get(rq->worker->metadb, of->account_id, 0, &q);
		json_object_set_new(json, "owner_quota_versions",
				    bytes_json(q.versions, rc == 0));
	}
	if (rc == 0 && (wanted & MORE_PACKAGES) != 0) {
		rc = await_quota_full_packages(rq->worker->metadb, rq->arena, of->account_id,
					       &document);
		json_object_set_new(json, "full_packages",
				    rc == 0 ? json_loads(document, 0, NULL) : json_null());
	}
	if (rc == 0 && (wanted & MORE_RETENTION) != 0) {
		rc = await_retention(rq->worker->metadb, rq->arena, of, &document);
		json_object_set_new(json, "retention",
				    rc == 0 ? json_loads(document, 0, NULL) : json_null());
		json_object_set_new(json, "protect_referrers", json_true());
		if (rc == 0)
			rc = await_cleanup_pause_into(rq->worker->metadb, json);
	}
	return rc < 0 ? reply_failure(rq, rc, "looking up quota and rules") : 0;
}

/* Takes ownership of `json`. */
static int await_reply_usage(struct request *rq, const struct retention_owner *of,
			     unsigned wanted, json_t *json)
{
	int status = await_add_included(rq, of, wanted, json);

	if (status != 0) {
		json_decref(json);
		return status;
	}
	return api_json_reply(rq, 200, json);
}

/*
 * Shared bytes depend on the owner's other packages, so only an owner whose token covers all of
 * them sees those figures. Returns 0 or an error.
 */
static int await_sharing_visible(struct request *rq, const struct usage *u, bool *visible)
{
	enum token_restriction restriction = RESTRICTION_NONE;
	int rc = 0;

	if (u->owned)
		rc = await_token_restriction(rq->worker->metadb, rq->caller->token_id,
					     rq->namespace_id, &restriction);
	*visible = auth_reads_site(rq) || (u->owned && restriction == RESTRICTION_NONE);
	return rc;
}

int api_package_usage(struct request *rq)
{
	struct retention_owner of = {rq->namespace_id, rq->package_id};
	struct usage u;
	unsigned wanted = 0;
	bool sharing = false;
	int rc, status = read_include(rq, 2, &wanted);

	if (status != 0)
		return status;
	rc = await_usage(rq->worker->metadb, USAGE_PACKAGE, rq->package_id, acting_user_id(rq),
			 &u);
	if (rc == 0)
		rc = await_sharing_visible(rq, &u, &sharing);
	if (rc < 0)
		return reply_failure(rq, rc, "looking up storage usage");
	return await_reply_usage(rq, &of, wanted, api_usage_json(&u, sharing));
}

int api_version_usage(struct request *rq)
{
	struct usage u;
	int64_t id = 0;
	bool sharing = false;
	int rc = request_param_number(rq, "package_version_id", &id) ? 0 : ERR_NOT_FOUND;

	if (rc == 0)
		rc = await_usage_of_version(rq->worker->metadb, rq->package_id, id,
					    acting_user_id(rq), &u);
	if (rc == 0)
		rc = await_sharing_visible(rq, &u, &sharing);
	if (rc == ERR_NOT_FOUND)
		return reply_api_error(rq, 404, "Package version not found.");
	if (rc < 0)
		return reply_failure(rq, rc, "looking up storage usage");
	return api_json_reply(rq, 200, api_usage_json(&u, sharing));
}

/* Lists the account's largest packages. Returns 0, or the status of an error response. */
static int await_list_largest(struct request *rq, int64_t account_id, json_t **out)
{
	json_t *found;
	int rc, status = auth_require_scopes(rq, SCOPE_READ_PACKAGES);

	if (status != 0)
		return status;
	rc = await_usage_largest(rq->worker->metadb, rq->arena, account_id, LARGEST, &found);
	if (rc < 0)
		return reply_failure(rq, rc, "listing the largest packages");
	*out = api_objects(rq, found);
	return 0;
}

static int await_reply_account_usage(struct request *rq, int64_t id)
{
	json_t *json, *largest = NULL;
	struct usage u;
	unsigned wanted = 0;
	int rc, status = read_include(rq, 3, &wanted);

	if (status == 0 && (wanted & MORE_PACKAGES) != 0)
		status = await_list_largest(rq, id, &largest);
	if (status != 0)
		return status;
	rc = await_usage(rq->worker->metadb, USAGE_ACCOUNT, id, 0, &u);
	if (rc < 0) {
		json_decref(largest);
		return reply_failure(rq, rc, "looking up storage usage");
	}
	json = api_usage_json(&u, auth_site_admin(rq));
	if (largest != NULL)
		json_object_set_new(json, "packages", largest);
	return await_reply_usage(rq, &(struct retention_owner){.account_id = id}, wanted, json);
}

int api_org_usage(struct request *rq)
{
	struct account org;
	int status = await_api_account(rq, "org", ACCOUNT_ORGANIZATION, &org);

	return status != 0 ? status : await_reply_account_usage(rq, org.id);
}

int api_user_usage(struct request *rq)
{
	struct account user;
	int status = await_api_account(rq, "username", ACCOUNT_USER, &user);

	return status != 0 ? status : await_reply_account_usage(rq, user.id);
}

int api_own_usage(struct request *rq)
{
	return await_reply_account_usage(rq, rq->caller->account_id);
}
