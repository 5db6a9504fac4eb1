/*
 * Handlers of /api/v3/holds. A cluster reports its images under the names that its pods use.
 * The gateway maps each name to the packages that can have served it, and holds the image
 * there. The summary that ends a report tells the list of problems that the job is running.
 */
#include <string.h>

#include "gateway/api/object.h"
#include "gateway/auth/auth.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "gateway/text/host.h"
#include "metadb/remotes/mirrors.h"
#include "metadb/retention/holds.h"

constexpr int DAY = 86400;

/* Sets *full to the package for HOST/NAME, or to NULL if the host is not ours or mirrored. */
static int await_mirror_package(struct request *rq, const char *host, const char *name,
				const char **full)
{
	struct mirror_list list;
	int rc = await_mirror_list_cached(rq->worker->metadb, &list);

	*full = request_is_own_host(rq, host) ? name : NULL;
	for (size_t i = 0; rc >= 0 && *full == NULL && i < list.count; i++) {
		const struct mirror *m = &list.item[i];
		bool by_server_name =
			m->server_name != NULL && strcmp(m->server_name, host) == 0;

		if (!by_server_name && strcmp(m->host, host) != 0)
			continue;
		*full = m->organization == NULL ||
					(!by_server_name && mirror_has_organization(m, name))
				? name
				: arena_printf(rq->arena, "%s/%s", m->organization, name);
	}
	return rc;
}

/* Holds the image in the package `full`. Sets *reason if that is not possible. */
static int await_hold_in(struct request *rq, const char *full, struct hold_request hold,
			 const char **reason)
{
	struct actor who = auth_actor(rq);
	struct repository_name repo;
	enum role role = ROLE_NONE;
	int64_t *unknown;
	size_t unknown_count = 0;
	int rc = repository_parse(rq->arena, full, strlen(full), &repo) < 0
			 ? ERR_NOT_FOUND
			 : await_auth_readable(rq, &repo, &hold.package_id, &role);

	hold.by_admin = role == ROLE_ADMIN;
	/* Otherwise anyone who can pull a public package could block its cleanup. */
	if (rc == 0 && role != ROLE_NONE)
		rc = await_retention_hold(rq->worker->metadb, rq->arena, &who, &hold, &unknown,
					  &unknown_count);
	if (rc == ERR_NOT_FOUND)
		*reason = "does not exist, or the token cannot read it";
	else if (rc == ERR_CONFLICT)
		*reason = "already has holds of 100 other clusters of this account";
	else if (rc < 0)
		return rc;
	else if (role == ROLE_NONE)
		*reason = "is readable, but holds require a role on it";
	else
		*reason = unknown_count > 0 ? "does not contain this digest" : NULL;
	return 0;
}

/*
 * Sets the image's `state`, and its `reason` if it is unprotected. Podman, and containerd with
 * override_path, use a cache that no mirror names. The cluster may also bypass such a cache, so
 * a failure there does not make the image unprotected.
 */
static int await_hold_image(struct request *rq, json_t *image, const struct hold_request *hold)
{
	const char *text = json_string_value(json_object_get(image, "name"));
	const char *slash = strchr(text, '/'), *host = NULL, *full = NULL, *reason = NULL;
	const char *state = "foreign";
	json_t *caches = NULL, *row;
	size_t i;
	int rc = 0;

	if (slash != NULL)
		host = host_normalize(rq->arena,
				      arena_memdup(rq->arena, text, (size_t)(slash - text)));
	if (host != NULL)
		rc = await_mirror_package(rq, host, slash + 1, &full);
	if (rc >= 0 && full != NULL) {
		rc = await_hold_in(rq, full, *hold, &reason);
		state = reason == NULL ? "held" : "unprotected";
		if (reason != NULL)
			json_object_set_new(image, "reason",
					    json_sprintf("the package %s %s", full, reason));
	} else if (rc >= 0 && host != NULL) {
		rc = await_cached_packages(rq->worker->metadb, rq->arena, host, slash + 1,
					   &caches);
	}
	for (i = 0; rc >= 0 && (row = json_array_get(caches, i)) != NULL; i++) {
		rc = await_hold_in(rq, row_text(row, "full_name"), *hold, &reason);
		if (reason == NULL)
			state = "held";
	}
	json_object_set_new(image, "state", json_string(state));
	return rc;
}

static int await_hold_images(struct request *rq, json_t *images, int32_t days)
{
	struct digest *digests =
		arena_alloc(rq->arena, json_array_size(images) * sizeof(*digests));
	json_t *image;
	size_t i;

	json_array_foreach(images, i, image) {
		const char *text = json_string_value(json_object_get(image, "digest"));

		if (text == NULL || digest_parse(text, strlen(text), &digests[i]) < 0 ||
		    !json_is_string(json_object_get(image, "name")))
			return api_json_wrong(
				rq, "Hold", "images",
				"images[%zu] must have a name, and a digest such as "
				"sha256:9f86d08…",
				i);
	}
	json_array_foreach(images, i, image) {
		struct hold_request hold = {
			.cluster = request_param(rq, "cluster"),
			.digest = &digests[i],
			.count = 1,
			.seconds = (int64_t)days * DAY,
			.started = !json_is_false(json_object_get(image, "started"))};
		int rc = await_hold_image(rq, image, &hold);

		if (rc < 0)
			return reply_failure(rq, rc, "storing a hold");
		json_object_del(image, "started");
	}
	return 0;
}

int api_hold_cluster_put(struct request *rq)
{
	const char *cluster = request_param(rq, "cluster");
	struct hold_summary summary = {.days = HOLD_DAYS};
	json_t *body, *images;
	int rc = 0, status = auth_require_scopes(rq, SCOPE_READ_PACKAGES);

	if (status == 0 && strlen(cluster) > HOLD_CLUSTER_MAX)
		status = api_json_wrong(rq, "Hold", "cluster", "must have at most %d bytes",
					HOLD_CLUSTER_MAX);
	if (status == 0)
		status = await_api_json(rq, &body);
	if (status != 0)
		return status;
	if (json_object_get(body, "days") != NULL)
		summary.days = (int32_t)json_integer_value(json_object_get(body, "days"));
	images = json_object_get(body, "images");
	if (images == NULL)
		return api_json_invalid(rq, "Hold", "images", "missing_field");
	if ((status = await_hold_images(rq, images, summary.days)) != 0)
		return status;
	if (json_unpack(body, "{s{sisi}}", "summary", "held", &summary.held, "unprotected",
			&summary.unprotected) == 0)
		rc = await_hold_cluster_report(rq->worker->metadb, rq->caller->account_id,
					       cluster, &summary);
	if (rc == ERR_CONFLICT)
		return api_json_refuse(
			rq, "Hold", "cluster", "custom",
			"Your account already reports 100 clusters, which is the "
			"limit. Retire one, or use another account");
	return rc < 0 ? reply_failure(rq, rc, "recording the cluster")
		      : api_json_reply(rq, 200, json_pack("{s:O}", "images", images));
}

/* A restricted token may report a cluster, but the list belongs to the whole account. */
static int require_account_access(struct request *rq)
{
	if (rq->caller->limited)
		return reply_api_error(
			rq, 403,
			"A token that is limited to certain packages or accounts "
			"cannot list or retire clusters.");
	return auth_require_scopes(rq, SCOPE_READ_PACKAGES);
}

/* The account whose clusters the caller manages; 0 for all. */
static int64_t managed_account(const struct request *rq)
{
	return auth_reads_site(rq) ? 0 : rq->caller->account_id;
}

int api_hold_cluster_list(struct request *rq)
{
	struct db_page found;
	struct api_page page;
	int rc, status = require_account_access(rq);

	if (status != 0 || (status = api_page_read(rq, &page)) != 0)
		return status;
	rc = await_hold_clusters(rq->worker->metadb, rq->arena, managed_account(rq),
				 page.offset, page.size, &found);
	return rc < 0 ? reply_failure(rq, rc, "listing clusters")
		      : api_objects_reply(rq, &page, &found);
}

int api_hold_cluster_retire(struct request *rq)
{
	struct actor who = auth_actor(rq);
	int rc, status = require_account_access(rq);

	if (status != 0)
		return status;
	rc = await_hold_cluster_retire(rq->worker->metadb, &who, managed_account(rq),
				       request_param(rq, "cluster"));
	return rc < 0 ? api_failure(rq, rc, "retiring the cluster") : reply(rq, 204);
}
