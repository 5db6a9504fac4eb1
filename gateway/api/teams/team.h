/*
 * Lookups of teams, shared by the handlers for teams, their members
 * and their repositories.
 */
#pragma once

#include <jansson.h>

#include "gateway/api/object.h"
#include "gateway/request/request.h"
#include "metadb/accounts/teams.h"

/* Responds with the current state of one of the organization's teams, including counts. */
int await_api_team_reply(struct request *rq, int status, int64_t id);

/*
 * Finds the team {team_slug} or {team_id}, for routes with NEED_ORG_…. Returns 0, or the status
 * of an error response. *team is the row of await_team_get(). A team that the caller cannot see
 * gives 404.
 */
int await_api_team(struct request *rq, json_t **team) MUST_CHECK;

/*
 * Loads a page of a team's members and their total. TEAM_NONE selects all roles. Returns 0, or
 * the status of an error response.
 */
int await_api_team_members(struct request *rq, int64_t team, enum team_role role,
			   const struct api_page *page, json_t **json,
			   int64_t *total) MUST_CHECK;
/*
 * The same for the team's repositories and packages that the caller can read, including
 * inherited ones. The package list is empty without the read:packages scope.
 */
int await_api_team_repositories(struct request *rq, int64_t team, const struct api_page *page,
				json_t **json, int64_t *total) MUST_CHECK;
int await_api_team_packages(struct request *rq, int64_t team, const struct api_page *page,
			    json_t **json, int64_t *total) MUST_CHECK;
