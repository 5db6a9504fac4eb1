/* GET …/packages/container/NAME/versions/ID, and the JSON of a version. */
#include "gateway/api/packages/version.h"

#include <string.h>

#include "gateway/api/object.h"
#include "gateway/api/packages/package.h"
#include "gateway/api/packages/viewer.h"
#include "gateway/api/query.h"
#include "gateway/auth/auth.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/params.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "metadb/trust/reports.h"
#include "proto/json/json_arena.h"
#include "proto/model/access.h"
#include "proto/settings/settings.h"

json_t *api_version_words(const char *text)
{
	json_t *array = json_loads(text, 0, NULL);

	return array != NULL ? array : json_array();
}

json_t *api_version_json(struct request *rq, const json_t *row, const json_t *package)
{
	struct account owner = account_of(json_object_get(package, "owner:user"));
	long long id = row_int(row, "id");
	const char *page = api_package_html_url(rq, &owner, row_text(package, "name"), id);
	json_t *json = api_object(rq, row);

	json_object_set_new(json, "url",
			    json_sprintf("%s/versions/%lld", row_text(package, "url"), id));
	json_object_set(json, "package_html_url", json_object_get(package, "html_url"));
	json_object_set_new(json, "html_url", json_string(page));
	if (!auth_has_package_role(rq))
		json_object_set_new(json, "pushed_by", json_null());
	return json;
}

/* Returns 1 if the caller may see the package's reports, 0 if not, or an error code. */
int await_api_reports_visible(struct request *rq)
{
	enum membership membership;
	int rc;

	if (rq->worker->set->gateway_public_reports || auth_has_package_role(rq))
		return 1;
	/* A repository's token carries the ID of the repository's owner, but not its
	 * memberships. */
	if (!rq->permissions.signed_in || rq->permissions.restriction != RESTRICTION_NONE ||
	    rq->caller->repository_id != 0 || !auth_has_scopes(rq, SCOPE_READ_PACKAGES))
		return 0;
	rc = await_membership_get(rq->worker->metadb, rq->namespace_id, rq->caller->account_id,
				  &membership);
	return rc < 0 ? rc : membership != MEMBERSHIP_NONE;
}

int await_api_reports_require(struct request *rq)
{
	int rc = await_api_reports_visible(rq);

	if (rc < 0)
		return reply_failure(rq, rc, "looking up the caller's membership");
	if (rc == 0)
		return reply_api_error(rq, 403,
				       "[package_member_required package] This registry "
				       "shows the reports of %s only to members of its "
				       "organization and to users with a role on it. Their "
				       "tokens need the scope read:packages.",
				       rq->repo.full);
	return 0;
}

/* The digest of a tag, a change of a tag, or a version. */
static json_t *digest_member(const json_t *element)
{
	return json_object_get(element, "digest") ?: json_object_get(element, "name");
}

int await_api_status_add(struct request *rq, json_t *list, bool reports)
{
	json_t *digests = arena_own_json(rq->arena, json_array()), *element, *statuses;
	size_t i;
	int rc;

	json_array_foreach(list, i, element)
		if (json_is_string(digest_member(element)))
			json_array_append(digests, digest_member(element));
	if (json_array_size(digests) == 0)
		return 0;
	rc = await_version_statuses(rq->worker->metadb, rq->arena, rq->package_id, digests,
				    reports, auth_has_package_role(rq), &statuses);
	if (rc < 0)
		return reply_failure(rq, rc, "reading the status of versions");
	json_array_foreach(list, i, element)
		json_object_set(
			element, "status",
			json_object_get(statuses, json_string_value(digest_member(element))));
	return 0;
}

int await_api_trust_add(struct request *rq, json_t *list, const char *id_key)
{
	size_t i, count = json_array_size(list);
	int64_t *ids = arena_alloc(rq->arena, (count + 1) * sizeof(*ids));
	json_t *element, *summaries;
	const char *text;
	int rc, status;

	rc = count > 0 ? await_api_reports_visible(rq) : 0;
	if (rc < 0)
		return reply_failure(rq, rc, "looking up the caller's membership");
	status = await_api_status_add(rq, list, rc > 0);
	if (status != 0 || rc == 0)
		return status;
	json_array_foreach(list, i, element)
		ids[i] = json_integer_value(json_object_get(element, id_key));
	rc = await_trust_summaries(rq->worker->metadb, rq->arena, rq->package_id, ids, count,
				   rq->worker->set->gateway_scan_stale, &text);
	if (rc < 0)
		return reply_failure(rq, rc, "reading trust summaries");
	summaries = json_loads(text, 0, NULL);
	json_array_foreach(list, i, element) {
		const char *key = arena_printf(rq->arena, "%lld", (long long)ids[i]);
		json_t *summary = json_object_get(summaries, key);

		if (summary != NULL && json_object_get(element, "deleted_at") == NULL)
			json_object_set(element, "trust", summary);
	}
	json_decref(summaries);
	return 0;
}

/* await_api_package_counts() has validated the words. */
bool api_list_includes_trust(struct request *rq)
{
	const char *words = api_params_list(rq, "include");

	return words != NULL && strstr(words, "trust") != NULL;
}

int await_api_list_trust(struct request *rq, json_t *list, const char *id_key)
{
	int status = api_list_includes_trust(rq) ? await_api_trust_add(rq, list, id_key) : 0;

	if (status != 0)
		json_decref(list);
	return status;
}

static int await_base_package(struct request *rq, const char *name, struct version_base *out)
{
	struct request other = *rq;
	struct authorization found;
	int rc;

	if (repository_parse(rq->arena, name, strlen(name), &other.repo) < 0)
		return api_json_invalid(rq, "Comparison", "base_package", "invalid");
	rc = await_authorize(rq->worker->metadb, &rq->presented->credential,
			     other.repo.namespace, other.repo.name, NULL, &found);
	if (rc < 0)
		return reply_failure(rq, rc, "looking up the caller's permissions");
	other.permissions = found.permissions;
	other.namespace_id = found.namespace_id;
	if (!found.permissions.published || !auth_may(&other, ACTION_PULL))
		return reply_api_error(rq, 404, "Package not found.");
	rc = await_api_reports_visible(&other);
	out->package_id = found.package_id;
	out->reports_hidden = rc <= 0;
	return rc < 0 ? reply_failure(rq, rc, "looking up the caller's membership") : 0;
}

int await_api_version_base(struct request *rq, struct version_base *out)
{
	const char *package = request_query(rq, "base_package");
	int status;

	*out = (struct version_base){.package_id = rq->package_id};
	if (request_query(rq, "base") == NULL)
		return api_json_invalid(rq, "Comparison", "base", "missing_field");
	status = api_query_number(rq, "Comparison", "base", INT64_MAX, &out->id);
	return status != 0 || package == NULL ? status : await_base_package(rq, package, out);
}

int64_t api_version_id(struct request *rq)
{
	const char *text = request_param(rq, "package_version_id");
	int64_t id = 0;

	for (; *text >= '0' && *text <= '9' && id < INT64_MAX / 16; text++)
		id = id * 10 + (*text - '0');
	return *text == '\0' ? id : 0;
}

int api_version_get(struct request *rq)
{
	json_t *package;
	struct version found;
	json_t *json, *viewer = NULL;
	bool wanted;
	int rc, status = api_query_viewer(rq, "PackageVersion", &wanted);

	if (status == 0)
		status = await_api_package(rq, &package);
	if (status != 0)
		return status;
	rc = await_version_find(rq->worker->metadb, rq->arena, rq->package_id,
				api_version_id(rq), &found);
	if (rc == ERR_NOT_FOUND)
		return reply_api_error(rq, 404, "Package version not found.");
	if (rc < 0)
		return reply_failure(rq, rc, "looking up a version");
	if (wanted)
		status = await_api_version_viewer(rq, found.id, &viewer);
	if (status != 0)
		return status;
	json = api_version_json(rq, found.row, package);
	if (viewer != NULL)
		json_object_set_new(json, "viewer", viewer);
	return api_json_reply(rq, 200, json);
}
