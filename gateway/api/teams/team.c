/*
 * /orgs/{org}/teams: the teams of an organization, and the tree that they form.
 *
 * Members see the teams that are not secret and those that they are in; owners and site admins
 * see all. gateway/api/teams/team_change.c has the changes.
 */
#include "gateway/api/teams/team.h"

#include "gateway/api/accounts/account_json.h"
#include "gateway/api/accounts/org.h"
#include "gateway/api/kept.h"
#include "gateway/api/page.h"
#include "gateway/api/query.h"
#include "gateway/api/viewer.h"
#include "gateway/auth/auth.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "metadb/registry/lookups.h"

static json_t *brief_json(struct request *rq, const char *organization, int64_t organization_id,
			  const struct team_brief *t)
{
	const char *base = request_base_url(rq);
	const char *url = arena_printf(rq->arena, "%s/api/v3/orgs/%s/teams/%s", base,
				       organization, t->slug);

	json_t *json = json_pack(
		"{s:I, s:o, s:s, s:s, s:o, s:s, s:s, s:s, s:o, s:o, s:s, s:s, s:I}", "id",
		(json_int_t)t->id, "node_id", json_sprintf("T_%lld", (long long)t->id), "name",
		t->name, "slug", t->slug, "description", api_json_maybe(t->description),
		"privacy", t->secret ? "secret" : "closed", "permission", "pull", "url", url,
		"members_url", json_sprintf("%s/members{/member}", url), "repositories_url",
		json_sprintf("%s/repos", url), "html_url",
		arena_printf(rq->arena, "%s/orgs/%s/teams/%s", base, organization, t->slug),
		"type", "organization", "organization_id", (json_int_t)organization_id);

	api_kept_add(json, "TeamProfile", t->kept);
	return json;
}

const char *api_team_url(struct request *rq, const struct team *t)
{
	return arena_printf(rq->arena, "%s/api/v3/orgs/%s/teams/%s", request_base_url(rq),
			    t->organization, t->self.slug);
}

json_t *api_team_json(struct request *rq, const struct team *t)
{
	json_t *json = brief_json(rq, t->organization, t->organization_id, &t->self);
	json_t *parent = t->parent.id == 0 ? json_null()
					   : brief_json(rq, t->organization, t->organization_id,
							&t->parent);

	json_object_set_new(json, "parent", parent);
	return json;
}

/* With counts and the organization. */
static json_t *full_json(struct request *rq, const struct team *t, json_t *organization)
{
	json_t *json = api_team_json(rq, t);

	json_object_set_new(json, "members_count", json_integer(t->members));
	json_object_set_new(json, "repos_count", json_integer(t->repositories));
	json_object_set_new(json, "created_at",
			    json_string(api_json_time(rq->arena, t->created_at)));
	json_object_set_new(json, "updated_at",
			    json_string(api_json_time(rq->arena, t->updated_at)));
	json_object_set_new(json, "organization", organization);
	return json;
}

/* Adds `viewer`: 0, or the status of an error answer. */
static int await_add_viewer(struct request *rq, enum team_power power, json_t *json)
{
	json_t *actions;
	const char *why;
	int rc = await_auth_changes_stopped(rq, &why);

	if (rc < 0)
		return reply_failure(rq, rc, "looking up the caller's permissions");
	if (why == NULL && power < TEAM_MAINTAINS)
		why = "You must be a maintainer of the team";
	else if (why == NULL)
		why = auth_scope_denial_reason(rq, SCOPE_ADMIN_ORG);
	actions = json_object();
	api_viewer_add(actions, "manage", why, NULL);
	json_object_set_new(json, "viewer", json_pack("{s:o}", "actions", actions));
	return 0;
}

static int await_reply_full(struct request *rq, int status, const struct team *t)
{
	json_t *organization;
	int refused = await_api_profile(rq, &rq->org->account, false, &organization);

	return refused != 0 ? refused
			    : api_json_reply(rq, status, full_json(rq, t, organization));
}

int await_api_team(struct request *rq, struct team *out, enum team_power *power)
{
	struct team_actor who = api_org_actor(rq);
	const char *slug = request_param_maybe(rq, "team_slug");
	int64_t id;
	int rc = ERR_NOT_FOUND;

	if (slug != NULL)
		rc = await_team_get(rq->worker->metadb, rq->arena, &who, rq->org->account.id,
				    slug, out, power);
	else if (request_param_number(rq, "team_id", &id))
		rc = await_team_by_id(rq->worker->metadb, rq->arena, &who, rq->org->account.id,
				      id, out, power);
	if (rc == ERR_NOT_FOUND)
		return reply_api_error(rq, 404, "Not Found");
	return rc < 0 ? reply_failure(rq, rc, "looking up a team") : 0;
}

static int reply_list(struct request *rq, const struct api_page *page,
		      const struct team_list *list)
{
	json_t *json = json_array();

	for (size_t i = 0; i < list->count; i++)
		json_array_append_new(json, api_team_json(rq, &list->at[i]));
	return api_page_reply(rq, page, json, list->total);
}

/* All teams that the caller sees, or the children of `parent`. */
static int await_list(struct request *rq, int64_t parent)
{
	struct team_actor who = api_org_actor(rq);
	struct team_list list;
	struct api_page page;
	const char *part;
	int rc = api_query_part(rq, "Team", &part);

	if (rc == 0)
		rc = api_page_read(rq, &page);
	if (rc != 0)
		return rc;
	rc = await_team_list(rq->worker->metadb, rq->arena, &who, rq->org->account.id, parent,
			     part, page.offset, page.size, &list);
	return rc < 0 ? reply_failure(rq, rc, "listing teams") : reply_list(rq, &page, &list);
}

int api_team_list(struct request *rq)
{
	return await_list(rq, 0);
}

int api_team_child_list(struct request *rq)
{
	enum team_power power;
	struct team t;
	int status = await_api_team(rq, &t, &power);

	return status != 0 ? status : await_list(rq, t.self.id);
}

static const struct api_page first = {1, API_PAGE_MAX, 0};

enum { VIEWER, MEMBERS, REPOSITORIES, PACKAGES, PARTS };
static const char *const part_names[] = {"viewer", "members", "repositories", "packages"};

/* Adds the first of its members, repositories or packages: 0, or the status of an error
 * answer. */
static int await_add_part(struct request *rq, int part, const struct team *t, json_t *json)
{
	json_t *list = NULL;
	int64_t total;
	int status;

	if (part == MEMBERS)
		status = await_api_team_members(rq, t, TEAM_NONE, &first, &list, &total);
	else if (part == REPOSITORIES)
		status = await_api_team_repositories(rq, t, &first, &list, &total);
	else
		status = await_api_team_packages(rq, t, &first, &list, &total);
	if (status == 0)
		json_object_set_new(json, part_names[part], list);
	return status;
}

int api_team_get(struct request *rq)
{
	json_t *organization, *json;
	enum team_power power;
	unsigned wanted = 0;
	struct team t;
	int status = api_query_words(rq, "Team", "include", part_names, PARTS, &wanted);

	if (status == 0)
		status = await_api_team(rq, &t, &power);
	if (status == 0)
		status = await_api_profile(rq, &rq->org->account, false, &organization);
	if (status != 0)
		return status;
	json = full_json(rq, &t, organization);
	for (int i = 0; i < PARTS && status == 0; i++)
		if ((wanted & (1u << i)) != 0)
			status = i == VIEWER ? await_add_viewer(rq, power, json)
					     : await_add_part(rq, i, &t, json);
	if (status == 0)
		return api_json_reply(rq, 200, json);
	json_decref(json);
	return status;
}

/*
 * Adds one of the caller's teams, with its organization, which the team before may have loaded
 * already. 0, or the status of an error answer.
 */
static int await_add_own(struct request *rq, json_t *json, const struct team *t)
{
	json_t *organization = NULL;
	struct account org;
	int rc;

	for (size_t k = 0; k < json_array_size(json) && organization == NULL; k++) {
		const json_t *before = json_array_get(json, k);

		if (json_integer_value(json_object_get(before, "organization_id")) ==
		    t->organization_id)
			organization = json_incref(json_object_get(before, "organization"));
	}
	if (organization == NULL) {
		rc = await_account_by_id(rq->worker->metadb, rq->arena, t->organization_id,
					 &org);
		if (rc == ERR_NOT_FOUND) /* deleted since, with the team */
			return 0;
		if (rc < 0)
			return reply_failure(rq, rc, "looking up an organization");
		rc = await_api_profile(rq, &org, false, &organization);
		if (rc != 0)
			return rc;
	}
	json_array_append_new(json, full_json(rq, t, organization));
	return 0;
}

/* The caller's teams in all organizations. */
int api_user_team_list(struct request *rq)
{
	struct team_list list;
	struct api_page page;
	json_t *json;
	int rc;

	if (!auth_has_scopes(rq, SCOPE_READ_ORG) && !auth_has_scopes(rq, SCOPE_READ_USER) &&
	    !auth_has_scopes(rq, SCOPE_REPO) && !auth_site_admin(rq))
		return reply_api_error(rq, 403,
				       "The token provided does not have the scope read:org");
	rc = api_page_read(rq, &page);
	if (rc != 0)
		return rc;
	rc = await_teams_of(rq->worker->metadb, rq->arena, rq->caller->account_id,
			    rq->caller->token_id, page.offset, page.size, &list);
	if (rc < 0)
		return reply_failure(rq, rc, "listing teams");
	json = json_array();
	for (size_t i = 0; i < list.count && rc == 0; i++)
		rc = await_add_own(rq, json, &list.at[i]);
	if (rc != 0) {
		json_decref(json);
		return rc;
	}
	return api_page_reply(rq, &page, json, list.total);
}

int await_api_team_reply(struct request *rq, int status, int64_t id)
{
	struct team_actor who = api_org_actor(rq);
	enum team_power power;
	struct team t;
	int rc;

	rc = await_team_by_id(rq->worker->metadb, rq->arena, &who, rq->org->account.id, id, &t,
			      &power);
	if (rc == ERR_NOT_FOUND) /* deleted since */
		return reply_api_error(rq, 404, "Not Found");
	return rc < 0 ? reply_failure(rq, rc, "looking up a team")
		      : await_reply_full(rq, status, &t);
}
