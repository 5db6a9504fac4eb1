/*
 * Handlers of a package's …/holds. A hold protects an image that a cluster runs from deletion
 * by retention rules.
 */
#include "gateway/request/handlers.h"
#include "metadb/retention/holds.h"

#include <string.h>

#include "gateway/api/object.h"
#include "gateway/auth/auth.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"

constexpr int DAY = 86400;

int api_hold_list(struct request *rq)
{
	struct db_page found;
	struct api_page page;
	int rc, status = api_page_read(rq, &page);

	if (status != 0)
		return status;
	rc = await_retention_holds(rq->worker->metadb, rq->arena, rq->package_id, page.offset,
				   page.size, &found);
	return rc < 0 ? reply_failure(rq, rc, "listing holds")
		      : api_objects_reply(rq, &page, &found);
}

/* Returns 0, or the status of an error response. */
static int read_digests(struct request *rq, const json_t *list, struct digest **out)
{
	size_t n = json_array_size(list);

	if (list == NULL)
		return api_json_invalid(rq, "Hold", "digests", "invalid");
	*out = arena_alloc(rq->arena, n * sizeof(**out));
	for (size_t i = 0; i < n; i++) {
		const char *text = json_string_value(json_array_get(list, i));

		if (digest_parse(text, strlen(text), &(*out)[i]) < 0)
			return api_json_wrong(
				rq, "Hold", "digests",
				"digests[%zu] must be a digest such as sha256:9f86d08…", i);
	}
	return 0;
}

/* Returns the cluster's name, or NULL with the status of an error response in *status. */
static const char *cluster(struct request *rq, int *status)
{
	const char *name = request_param(rq, "cluster");

	/* Otherwise anyone who can pull a public package could block its cleanup. */
	if (!auth_has_package_role(rq))
		*status = reply_api_error(
			rq, 403,
			"You need a role on %s/%s and the scope read:packages to "
			"create holds. Public read access is not sufficient.",
			rq->repo.namespace, rq->repo.name);
	else if (strlen(name) > HOLD_CLUSTER_MAX)
		*status = api_json_wrong(rq, "Hold", "cluster",
					 "[too_many_bytes limit] must have at most %d bytes",
					 HOLD_CLUSTER_MAX);
	else
		return name;
	return NULL;
}

int api_hold_put(struct request *rq)
{
	json_t *body, *unknown, *given;
	struct actor who = auth_actor(rq);
	struct digest *digest = NULL;
	int64_t *missed;
	size_t misses;
	int rc, status = 0;
	struct hold_request hold = {.package_id = rq->package_id,
				    .cluster = cluster(rq, &status),
				    .by_admin = rq->permissions.role == ROLE_ADMIN};

	if (hold.cluster != NULL)
		status = await_api_json(rq, &body);
	if (status == 0)
		status = read_digests(rq, json_object_get(body, "digests"), &digest);
	if (status != 0)
		return status;
	given = json_object_get(body, "days");
	hold.digest = digest;
	hold.started = !json_is_false(json_object_get(body, "started"));
	hold.count = json_array_size(json_object_get(body, "digests"));
	hold.seconds = (given != NULL ? json_integer_value(given) : HOLD_DAYS) * DAY;
	rc = await_retention_hold(rq->worker->metadb, rq->arena, &who, &hold, &missed, &misses);
	if (rc == ERR_CONFLICT)
		return api_json_refuse(
			rq, "Hold", "cluster", "custom",
			"Your account's holds on this package already use 100 cluster names, "
			"which is the limit. Reuse one of those names, or ask a package "
			"admin to remove some holds");
	if (rc == ERR_NOT_FOUND)
		return reply_package_not_found(rq);
	if (rc < 0)
		return reply_failure(rq, rc, "storing a hold");
	unknown = json_array();
	for (size_t i = 0; i < misses; i++)
		json_array_append_new(unknown,
				      json_string(digest_str(rq->arena, &digest[missed[i]])));
	return api_json_reply(rq, 200, json_pack("{s:o}", "unknown", unknown));
}

int api_hold_delete(struct request *rq)
{
	struct actor who = auth_actor(rq);
	int rc = await_retention_release(rq->worker->metadb, &who, rq->package_id,
					 request_param(rq, "cluster"),
					 (rq->caller->scopes & SCOPE_DELETE_PACKAGES) != 0);

	if (rc == 0)
		return reply_api_error(rq, 403,
				       "Another account created this hold. You need the "
				       "delete:packages scope to remove it.");
	return rc < 0 ? reply_failure(rq, rc, "removing a hold") : reply(rq, 204);
}
