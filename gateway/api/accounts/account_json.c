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
#include "metadb/credentials/two_factor.h"

json_t *api_account_json(struct request *rq, const json_t *row, bool private)
{
	json_t *json = api_object(rq, row);

	if (account_of(json_object_get(row, ":account")).kind == ACCOUNT_ORGANIZATION) {
		json_object_del(json, "suspended_at");
		if (private)
			json_object_update(json, json_object_get(json, "rules"));
	} else if (!private) {
		json_object_set_new(json, "email", json_null());
	} else {
		if (json_is_true(json_object_get(row, "_mapped")))
			json_object_set_new(json, "site_admin_mapped", json_true());
		if (json_is_true(json_object_get(row, "_auditor")))
			json_object_set_new(json, "auditor", json_true());
		if (json_is_true(json_object_get(row, "_auditor_mapped")))
			json_object_set_new(json, "auditor_mapped", json_true());
	}
	json_object_del(json, "rules");
	return json;
}

static void add_user(json_t *json, const struct account *a, bool private, int64_t others)
{
	api_kept_add(json, "UserProfile", a->row);
	if (!private)
		return;
	json_object_update_new(json, json_pack("{s:i, s:I, s:I, s:i, s:i}", "private_gists", 0,
					       "total_private_repos", (json_int_t)others,
					       "owned_private_repos", (json_int_t)others,
					       "disk_usage", 0, "collaborators", 0));
}

/* A token that covers only packages does not learn how many private repositories exist. */
static bool counts_private(struct request *rq)
{
	return auth_reads_site(rq) ||
	       (!rq->caller->limited &&
		(auth_has_scopes(rq, SCOPE_REPO) || auth_has_scopes(rq, SCOPE_USER)));
}

int await_api_profile(struct request *rq, const struct account *a, bool private, json_t **json)
{
	json_t *counts, *factor = NULL;
	int rc = await_repository_counts(rq->worker->metadb, rq->arena, a->id, &counts);

	if (rc < 0)
		return reply_failure(rq, rc, "counting repositories");
	if ((private || auth_site_admin(rq)) && a->kind != ACCOUNT_ORGANIZATION)
		rc = await_two_factor_get(rq->worker->metadb, rq->arena, a->id, &factor);
	if (rc < 0)
		return reply_failure(rq, rc, "looking up a second factor");
	*json = api_account_json(rq, a->row, private);
	if (factor != NULL)
		json_object_set(*json, "two_factor_authentication",
				json_object_get(factor, "enabled"));
	if (factor != NULL && private)
		json_object_set(*json, "has_password",
				json_object_get(factor, "_has_password"));
	json_object_update_new(*json,
			       json_pack("{s:I, s:i, s:i, s:i}", "public_repos",
					 (json_int_t)row_int(counts, "public"), "public_gists",
					 0, "followers", 0, "following", 0));
	if (a->kind != ACCOUNT_ORGANIZATION) {
		add_user(*json, a, private, counts_private(rq) ? row_int(counts, "others") : 0);
		return 0;
	}
	json_object_set_new(*json, "archived_at", json_null());
	api_kept_add(*json, "OrganizationProfile", a->row);
	if (private)
		api_kept_add(*json, "OrganizationSettings", a->row);
	return 0;
}
