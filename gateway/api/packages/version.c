/* GET …/packages/container/NAME/versions/ID, and the JSON of a version. */
#include "gateway/api/packages/version.h"

#include <string.h>

#include "gateway/api/packages/package.h"
#include "gateway/api/packages/viewer.h"
#include "gateway/api/query.h"
#include "gateway/auth/auth.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/params.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "gateway/text/json_print.h"
#include "gateway/text/platform.h"
#include "metadb/trust/reports.h"
#include "proto/model/access.h"
#include "proto/settings/settings.h"

json_t *api_version_words(const char *text)
{
	json_t *array = json_loads(text, 0, NULL);

	return array != NULL ? array : json_array();
}

const char *const version_kinds[] = {"",	 "image",	"index",
				     "artifact", "attestation", "signature"};

static void add_sizes(json_t *json, const struct version *v)
{
	bool known = v->unique >= 0;

	json_object_set_new(json, "unique_size", known ? json_integer(v->unique) : json_null());
	json_object_set_new(json, "shared_size",
			    known ? json_integer(v->compressed - v->unique) : json_null());
}

/*
 * An element of version.platforms: [platform, os details or null, bytes or null], with its
 * bytes.
 */
static json_t *platform_of_index(struct request *rq, const json_t *said)
{
	const json_t *os = json_array_get(said, 1);
	struct platform p = {
		.text = json_string_value(json_array_get(said, 0)),
		.details = json_is_object(os) ? json_print(rq->arena, os) : NULL,
	};
	json_t *json = platform_json(rq->arena, &p);

	json_object_set(json, "compressed_size", json_array_get(said, 2));
	return json;
}

/* Those of an index, or the one of an image; none, if there is no platform. */
static json_t *platforms_json(struct request *rq, const struct version *v)
{
	json_t *list = json_array(), *said, *one;
	size_t i;

	if (v->platforms == NULL) {
		one = platform_json(rq->arena, &(struct platform){v->platform, v->os});
		if (json_is_object(one)) {
			json_object_set_new(one, "compressed_size",
					    v->compressed >= 0 ? json_integer(v->compressed)
							       : json_null());
			json_array_append(list, one);
		}
		json_decref(one);
		return list;
	}
	said = api_version_words(v->platforms);
	json_array_foreach(said, i, one)
		json_array_append_new(list, platform_of_index(rq, one));
	json_decref(said);
	return list;
}

void api_version_facts_add(struct request *rq, json_t *json, const struct version *v)
{
	json_object_set_new(json, "kind", json_string(version_kinds[v->variety]));
	json_object_set_new(json, "artifact_type", api_json_maybe(v->artifact_type));
	json_object_set_new(json, "platforms", platforms_json(rq, v));
	json_object_set_new(json, "compressed_size",
			    v->compressed >= 0 ? json_integer(v->compressed) : json_null());
	json_object_set_new(json, "missing_size",
			    v->missing >= 0 ? json_integer(v->missing) : json_null());
	json_object_set_new(json, "signed", json_boolean(v->is_signed));
	json_object_set_new(json, "has_sbom", json_boolean(v->has_sbom));
	api_download_add(rq, json, &v->downloads);
}

json_t *api_version_json(struct request *rq, const struct version *v,
			 const struct package_detail *package)
{
	const char *url = arena_printf(rq->arena, "%s/versions/%lld",
				       api_package_url(rq, package), (long long)v->id);
	const char *html = api_package_html_url(rq, package);
	const char *page = api_version_html_url(rq, package, v->id);
	const char *subject = v->has_subject ? digest_str(rq->arena, &v->subject) : "";
	json_t *json =
		json_pack("{s:I, s:s, s:s, s:s, s:s, s:s, s:s, s:o, s:o, s:{s:s, s:{s:o}}}",
			  "id", (json_int_t)v->id, "name", digest_str(rq->arena, &v->digest),
			  "url", url, "package_html_url", html, "html_url", page, "created_at",
			  api_json_time(rq->arena, v->created_at), "updated_at",
			  api_json_time(rq->arena, v->updated_at), "description",
			  api_json_maybe(v->description), "license", api_json_maybe(v->license),
			  "metadata", "package_type", "container", "container", "tags",
			  api_version_words(v->tags));

	if (v->deleted_at != 0) {
		json_object_set_new(json, "deleted_at",
				    json_string(api_json_time(rq->arena, v->deleted_at)));
		json_object_set_new(json, "deferred", json_boolean(v->deferred));
		api_deletion_add(rq, json, &v->deleted_by, v->deferred ? 0 : v->deleted_at);
	}
	json_object_set_new(json, "pushed_by",
			    !auth_has_package_role(rq) ? json_null()
						       : api_package_person(&v->pushed_by));
	api_version_facts_add(rq, json, v);
	json_object_set_new(json, "platform",
			    platform_json(rq->arena, &(struct platform){v->platform, v->os}));
	json_object_set_new(json, "media_type", json_string(v->media_type));
	json_object_set_new(json, "size", json_integer(v->size));
	add_sizes(json, v);
	json_object_set_new(json, "subject", api_json_maybe(subject));
	json_object_set_new(json, "immutable_tags", api_version_words(v->immutable_tags));
	json_object_set_new(json, "parents", api_version_words(v->parents));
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

int await_api_trust_add(struct request *rq, json_t *list, const char *id_key)
{
	size_t i, count = json_array_size(list);
	int64_t *ids = arena_alloc(rq->arena, (count + 1) * sizeof(*ids));
	json_t *element, *summaries;
	const char *text;
	int rc;

	rc = count > 0 ? await_api_reports_visible(rq) : 0;
	if (rc <= 0)
		return rc < 0 ? reply_failure(rq, rc, "looking up the caller's membership") : 0;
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
	struct package_detail package;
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
	json = api_version_json(rq, &found, &package);
	if (viewer != NULL)
		json_object_set_new(json, "viewer", viewer);
	return api_json_reply(rq, 200, json);
}
