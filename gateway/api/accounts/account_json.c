/*
 * Builds GitHub-compatible JSON for users and organizations. Packhouse has no forks, followers
 * or stars, so those counts are always 0.
 */
#include "gateway/api/accounts/account_json.h"

#include "gateway/api/kept.h"
#include "gateway/auth/auth.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "metadb/accounts/repositories.h"

json_t *api_account_json(struct request *rq, const struct account *a, bool private)
{
	json_t *json = api_account_brief(rq, a);
	const char *created = api_json_time(rq->arena, a->created_at);
	const char *updated = api_json_time(rq->arena, a->updated_at);

	json_object_set_new(json, "name", api_json_maybe(a->name));
	json_object_set_new(json, "email", private ? api_json_maybe(a->email) : json_null());
	json_object_set_new(json, "created_at", json_string(created));
	json_object_set_new(json, "updated_at", json_string(updated));
	if (a->kind == ACCOUNT_ORGANIZATION)
		json_object_set_new(json, "description", api_json_maybe(a->description));
	else if (a->suspended_at != 0)
		json_object_set_new(json, "suspended_at",
				    json_string(api_json_time(rq->arena, a->suspended_at)));
	else
		json_object_set_new(json, "suspended_at", json_null());
	return json;
}

const char *api_org_permission(int role)
{
	switch (role) {
	case REPOSITORY_READ:
		return "read";
	case REPOSITORY_WRITE:
		return "write";
	case REPOSITORY_ADMIN:
		return "admin";
	default:
		return "none";
	}
}

static json_t *visibility_list(unsigned bits)
{
	json_t *list = json_array();

	for (int v = VISIBILITY_PRIVATE; v <= VISIBILITY_PUBLIC; v++)
		if (bits & 1u << v)
			json_array_append_new(list,
					      json_string(visibility_name((enum visibility)v)));
	return list;
}

json_t *api_org_json(struct request *rq, const struct account *a, bool inside)
{
	const struct organization_rules *r = &a->rules;
	json_t *json = api_org_brief(rq, a);
	json_t *rules;

	json_object_update_missing_new(json, api_account_json(rq, a, true));
	if (!inside)
		return json;
	rules = json_pack("{s:s, s:b, s:o, s:s, s:b, s:b}", "default_repository_permission",
			  api_org_permission(r->base_role), "members_can_create_packages",
			  r->members_create, "package_visibilities",
			  visibility_list(r->visibilities), "default_package_visibility",
			  visibility_name(r->default_visibility),
			  "packages_inherit_access_default", r->default_inherits,
			  "sso_required", r->sso_required);
	json_object_update_new(json, rules);
	return json;
}

static void add_user(json_t *json, const struct account *a, bool private, int64_t others)
{
	api_kept_add(json, "UserProfile", a->kept);
	if (!private)
		return;
	json_object_update_new(
		json, json_pack("{s:i, s:I, s:I, s:i, s:i, s:b}", "private_gists", 0,
				"total_private_repos", (json_int_t)others,
				"owned_private_repos", (json_int_t)others, "disk_usage", 0,
				"collaborators", 0, "two_factor_authentication", false));
}

/* A token that covers only packages does not learn how many private repositories exist. */
static bool counts_private(struct request *rq)
{
	return auth_site_admin(rq) ||
	       (!rq->caller->limited &&
		(auth_has_scopes(rq, SCOPE_REPO) || auth_has_scopes(rq, SCOPE_USER)));
}

int await_api_profile(struct request *rq, const struct account *a, bool private, json_t **json)
{
	int64_t is_public = 0, others = 0;
	int rc = await_repository_counts(rq->worker->metadb, a->id, &is_public, &others);

	if (rc < 0)
		return reply_failure(rq, rc, "counting repositories");
	*json = a->kind == ACCOUNT_ORGANIZATION ? api_org_json(rq, a, private)
						: api_account_json(rq, a, private);
	json_object_update_new(*json, json_pack("{s:I, s:i, s:i, s:i}", "public_repos",
						(json_int_t)is_public, "public_gists", 0,
						"followers", 0, "following", 0));
	if (a->kind != ACCOUNT_ORGANIZATION) {
		add_user(*json, a, private, counts_private(rq) ? others : 0);
		return 0;
	}
	json_object_set_new(*json, "archived_at", json_null());
	api_kept_add(*json, "OrganizationProfile", a->kept);
	if (private)
		api_kept_add(*json, "OrganizationSettings", a->kept);
	return 0;
}
