/*
 * /orgs/{org}/teams: the teams of an organization, and the tree that they form.
 *
 * Members see the teams that are not secret and those that they are in; owners and site admins
 * see all. gateway/api/teams/team_change.c has the changes.
 */
#include "gateway/api/teams/team.h"

#include "gateway/api/accounts/account_json.h"
#include "gateway/api/accounts/org.h"
#include "gateway/api/page.h"
#include "gateway/api/query.h"
#include "gateway/api/viewer.h"
#include "gateway/auth/auth.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "metadb/packages/package_roles.h"
#include "metadb/registry/lookups.h"

/* Adds `viewer`: 0, or the status of an error answer. */
static int await_add_viewer(struct request *rq, const json_t *team, json_t *json)
{
	json_t *actions;
	const char *why;
	int rc = await_auth_changes_stopped(rq, &why);

	if (rc < 0)
		return reply_failure(rq, rc, "looking up the caller's permissions");
	if (why == NULL && row_int(team, "_power") < TEAM_MAINTAINS)
		why = "You must be a maintainer of the team";
	else if (why == NULL)
		why = auth_scope_denial_reason(rq, SCOPE_ADMIN_ORG);
	actions = json_object();
	api_viewer_add(rq, actions, "manage", why, NULL);
	json_object_set_new(json, "viewer", json_pack("{s:o}", "actions", actions));
	return 0;
}

/* The full form: a row with counts, and the organization. 0, or the status of an error answer.
 */
static int await_full_json(struct request *rq, const json_t *team, const struct account *org,
			   json_t **json)
{
	json_t *organization;
	int status = await_api_profile(rq, org, false, &organization);

	if (status != 0)
		return status;
	*json = api_object(rq, team);
	json_object_set_new(*json, "organization", organization);
	return 0;
}

int await_api_team(struct request *rq, json_t **team)
{
	struct team_actor who = api_org_actor(rq);
	const char *slug = request_param_maybe(rq, "team_slug");
	int64_t id = 0;
	int rc = ERR_NOT_FOUND;

	if (slug != NULL || request_param_number(rq, "team_id", &id))
		rc = await_team_get(rq->worker->metadb, rq->arena, &who, rq->org->account.id,
				    slug, id, team);
	return rc < 0 ? api_failure(rq, rc, "looking up a team") : 0;
}

/* All teams that the caller sees, or the children of `parent`. */
static int await_list(struct request *rq, int64_t parent)
{
	struct team_actor who = api_org_actor(rq);
	struct db_page list;
	struct api_page page;
	const char *part = api_query_part(rq);
	int rc = api_page_read(rq, &page);

	if (rc != 0)
		return rc;
	rc = await_team_list(rq->worker->metadb, rq->arena, &who, rq->org->account.id, parent,
			     part, page.offset, page.size, &list);
	return rc < 0 ? reply_failure(rq, rc, "listing teams")
		      : api_objects_reply(rq, &page, &list);
}

int api_team_list(struct request *rq)
{
	return await_list(rq, 0);
}

int api_team_child_list(struct request *rq)
{
	json_t *t;
	int status = await_api_team(rq, &t);

	return status != 0 ? status : await_list(rq, row_int(t, "id"));
}

static const struct api_page first = {1, API_PAGE_MAX, 0};

enum { VIEWER, MEMBERS, REPOSITORIES, PACKAGES, PACKAGE_ROLES, PARTS };
static const char *const part_names[] = {"viewer", "members", "repositories", "packages",
					 "package_roles"};

/* Returns 0, or the status of an error response. */
static int await_package_roles(struct request *rq, int64_t team, json_t **list)
{
	int64_t viewer = rq->org->role == MEMBERSHIP_OWNER ? 0 : rq->caller->account_id;
	json_t *rows = NULL;
	int rc = 0;

	if (rq->org->site || auth_has_scopes(rq, SCOPE_READ_PACKAGES))
		rc = await_package_roles_of_team(rq->worker->metadb, rq->arena, team, viewer,
						 &rows);
	if (rc < 0)
		return reply_failure(rq, rc, "listing a team's package roles");
	*list = api_objects(rq, rows);
	return 0;
}

/* Adds the first of its members, repositories or packages: 0, or the status of an error
 * answer. */
static int await_add_part(struct request *rq, int part, int64_t team, json_t *json)
{
	json_t *list = NULL;
	int64_t total;
	int status;

	if (part == MEMBERS)
		status = await_api_team_members(rq, team, TEAM_NONE, &first, &list, &total);
	else if (part == PACKAGE_ROLES)
		status = await_package_roles(rq, team, &list);
	else if (part == REPOSITORIES)
		status = await_api_team_repositories(rq, team, &first, &list, &total);
	else
		status = await_api_team_packages(rq, team, &first, &list, &total);
	if (status == 0)
		json_object_set_new(json, part_names[part], list);
	return status;
}

int api_team_get(struct request *rq)
{
	json_t *json;
	unsigned wanted = 0;
	json_t *t;
	int status = api_query_words(rq, "Team", "include", part_names, PARTS, &wanted);

	if (status == 0)
		status = await_api_team(rq, &t);
	if (status == 0)
		status = await_full_json(rq, t, &rq->org->account, &json);
	if (status != 0)
		return status;
	for (int i = 0; i < PARTS && status == 0; i++)
		if ((wanted & (1u << i)) != 0)
			status = i == VIEWER ? await_add_viewer(rq, t, json)
					     : await_add_part(rq, i, row_int(t, "id"), json);
	if (status == 0)
		return api_json_reply(rq, 200, json);
	json_decref(json);
	return status;
}

/*
 * Adds one of the caller's teams, with its organization, which the team before may have loaded
 * already. 0, or the status of an error answer.
 */
static int await_add_own(struct request *rq, json_t *list, const json_t *team)
{
	int64_t organization = row_int(team, "organization_id");
	struct account org;
	json_t *json, *before;
	size_t i;
	int rc;

	json_array_foreach(list, i, before) {
		if (row_int(before, "organization_id") != organization)
			continue;
		json = api_object(rq, team);
		json_object_set(json, "organization", json_object_get(before, "organization"));
		json_array_append_new(list, json);
		return 0;
	}
	rc = await_account_by_id(rq->worker->metadb, rq->arena, organization, &org);
	if (rc == ERR_NOT_FOUND) /* deleted since, with the team */
		return 0;
	if (rc < 0)
		return reply_failure(rq, rc, "looking up an organization");
	rc = await_full_json(rq, team, &org, &json);
	if (rc == 0)
		json_array_append_new(list, json);
	return rc;
}

/* The caller's teams in all organizations. */
int api_user_team_list(struct request *rq)
{
	struct db_page list;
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
	for (size_t i = 0; i < json_array_size(list.rows) && rc == 0; i++)
		rc = await_add_own(rq, json, json_array_get(list.rows, i));
	if (rc != 0) {
		json_decref(json);
		return rc;
	}
	return api_page_reply(rq, &page, json, list.total);
}

int await_api_team_reply(struct request *rq, int status, int64_t id)
{
	struct team_actor who = api_org_actor(rq);
	json_t *t, *json;
	int rc = await_team_get(rq->worker->metadb, rq->arena, &who, rq->org->account.id, NULL,
				id, &t);

	if (rc < 0) /* also if it was deleted since */
		return api_failure(rq, rc, "looking up a team");
	rc = await_full_json(rq, t, &rq->org->account, &json);
	return rc != 0 ? rc : api_json_reply(rq, status, json);
}
