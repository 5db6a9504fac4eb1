/*
 * /orgs/{org}/teams/{team_slug}/members and …/memberships/{username}: the members of a team.
 *
 * Lists include the members of child teams. Robots of the organization can be members, too.
 */
#include <string.h>

#include "gateway/api/accounts/account_json.h"
#include "gateway/api/accounts/org.h"
#include "gateway/api/owner.h"
#include "gateway/api/page.h"
#include "gateway/api/query.h"
#include "gateway/api/teams/team.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "metadb/accounts/account_list.h"
#include "metadb/accounts/group_mappings.h"
#include "proto/json/strict_json.h"

#define RESOURCE "TeamMember"

static const char *role_word(int role)
{
	return role == TEAM_MAINTAINER ? "maintainer" : "member";
}

/* `role` in a query or a body; `otherwise` if it is NULL. */
static int role_parse_or(const char *text, enum team_role otherwise, enum team_role *out)
{
	*out = text == NULL ? otherwise : TEAM_MEMBER;
	if (text == NULL || strcmp(text, "member") == 0)
		return 0;
	*out = TEAM_MAINTAINER;
	return strcmp(text, "maintainer") == 0 ? 0 : ERR_SYNTAX;
}

static int read_role(struct request *rq, enum team_role *out)
{
	const char *text = request_query(rq, "role");

	*out = TEAM_NONE;
	if (text != NULL && strcmp(text, "all") == 0)
		return 0;
	if (role_parse_or(text, TEAM_NONE, out) < 0)
		return api_json_invalid(rq, RESOURCE, "role", "invalid");
	return 0;
}

int await_api_team_members(struct request *rq, int64_t team, enum team_role role,
			   const struct api_page *page, json_t **json, int64_t *total)
{
	struct db_page list;
	int rc = await_team_member_list(rq->worker->metadb, rq->arena, team, role, page->offset,
					page->size, &list);

	if (rc < 0)
		return reply_failure(rq, rc, "listing members of a team");
	*json = api_objects(rq, list.rows);
	*total = list.total;
	return 0;
}

int api_team_member_list(struct request *rq)
{
	struct api_page page;
	enum team_role role;
	json_t *t;
	int64_t total;
	json_t *json;
	int rc = read_role(rq, &role);

	if (rc == 0)
		rc = api_page_read(rq, &page);
	if (rc == 0)
		rc = await_api_team(rq, &t);
	if (rc == 0)
		rc = await_api_team_members(rq, row_int(t, "id"), role, &page, &json, &total);
	return rc != 0 ? rc : api_page_reply(rq, &page, json, total);
}

static int reply_membership(struct request *rq, const json_t *t, const struct account *user,
			    enum team_role role)
{
	return api_json_reply(
		rq, 200,
		json_pack("{s:o, s:s, s:s}", "url",
			  json_sprintf("%s%s/memberships/%s", request_base_url(rq),
				       row_text(t, "url:url"), user->login),
			  "role", role_word(role), "state", "active"));
}

/* Team and user of the path: 0, or the status of an error answer. */
static int await_both(struct request *rq, json_t **t, struct account *user)
{
	int status = await_api_team(rq, t);

	if (status == 0)
		status = await_api_account(rq, "username", 0, user);
	if (status == 0 && user->kind == ACCOUNT_ORGANIZATION)
		return request_is(rq, METHOD_PUT)
			       ? api_json_wrong(
					 rq, RESOURCE, "username",
					 "[team_member_invalid] must be a user, or a robot "
					 "of the organization")
			       : reply_api_error(rq, 404, "Not Found");
	return status;
}

int api_team_membership_get(struct request *rq)
{
	struct account user;
	enum team_role role;
	json_t *t;
	int rc, status = await_both(rq, &t, &user);

	if (status != 0)
		return status;
	rc = await_team_member_get(rq->worker->metadb, row_int(t, "id"), user.id, &role);
	if (rc < 0)
		return reply_failure(rq, rc, "looking up a member of a team");
	if (role == TEAM_NONE)
		return reply_api_error(rq, 404, "Not Found");
	return reply_membership(rq, t, &user, role);
}

/* 0, or the status of an error answer. */
static int await_set(struct request *rq, const json_t *t, const struct account *user,
		     enum team_role role)
{
	struct team_actor who = api_org_actor(rq);
	int64_t team = row_int(t, "id");
	bool direct = false;
	int rc, status = api_query_flag(rq, RESOURCE, "direct", &direct);

	if (status != 0)
		return status;
	rc = direct ? await_direct_role_set(rq->worker->metadb, &who, rq->org->account.id, team,
					    user->id, role)
		    : await_team_member_set(rq->worker->metadb, &who, team, user->id, role);
	if (rc == ERR_NOT_FOUND)
		return reply_api_error(rq, 404, "Not Found");
	if (rc == ERR_CONFLICT)
		return reply_api_error(rq, 403,
				       "[team_outsider login organization] %s is not a "
				       "member of %s, so only an owner can add them to a team",
				       user->login, rq->org->account.login);
	if (rc == ERR_DENIED)
		return reply_api_error(
			rq, 403, "[maintainer_required] You must be a maintainer of the team");
	return rc < 0 ? reply_failure(rq, rc, "changing a member of a team") : 0;
}

int api_team_membership_put(struct request *rq)
{
	struct account user;
	enum team_role role;
	const char *text;
	json_t *t;
	json_t *body;
	int rc, status;

	status = await_api_json(rq, &body);
	if (status != 0)
		return status;
	text = strict_json_text(body, "role");
	if (role_parse_or(text, TEAM_MEMBER, &role) < 0)
		return api_json_invalid(rq, RESOURCE, "role", "invalid");
	status = await_both(rq, &t, &user);
	if (status == 0)
		status = await_set(rq, t, &user, role);
	if (status != 0)
		return status;
	rc = await_team_member_get(rq->worker->metadb, row_int(t, "id"), user.id, &role);
	if (rc < 0)
		return reply_failure(rq, rc, "looking up a member of a team");
	return reply_membership(rq, t, &user, role);
}

/*
 * Only members of this very team are removed; those of child teams stay members through them.
 */
int api_team_membership_delete(struct request *rq)
{
	struct account user;
	json_t *t;
	int status = await_both(rq, &t, &user);

	if (status == 0)
		status = await_set(rq, t, &user, TEAM_NONE);
	return status != 0 ? status : reply(rq, 204);
}
