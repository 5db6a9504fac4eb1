/*
 * The handlers of teams, for gateway/route_table.c.
 *
 * A handler runs in the task of its request, after await_request_authorize() has checked what
 * the route needs. It returns what the functions of gateway/request/reply.h return.
 */
#pragma once

struct request;

/* Teams: gateway/api/teams/team.c, gateway/api/teams/team_change.c */
int api_team_list(struct request *rq);	     /* GET /api/v3/orgs/{org}/teams */
int api_team_create(struct request *rq);     /* POST, the same path */
int api_team_get(struct request *rq);	     /* GET /api/v3/orgs/{org}/teams/{team_slug} */
int api_team_patch(struct request *rq);	     /* PATCH, the same path */
int api_team_delete(struct request *rq);     /* DELETE, the same path */
int api_team_child_list(struct request *rq); /* GET …/{team_slug}/teams */
int api_user_team_list(struct request *rq);  /* GET /api/v3/user/teams */

/* gateway/api/teams/team_member.c */
int api_team_member_list(struct request *rq);	 /* GET …/{team_slug}/members */
int api_team_membership_get(struct request *rq); /* GET …/{team_slug}/memberships/{username} */
int api_team_membership_put(struct request *rq);    /* PUT, the same path */
int api_team_membership_delete(struct request *rq); /* DELETE, the same path */
int api_team_invitation_list(struct request *rq);   /* GET …/{team_slug}/invitations */

/* Teams and repositories: gateway/api/teams/team_repository.c */
int api_team_repo_get(struct request *rq);    /* GET …/{team_slug}/repos/{owner}/{repo} */
int api_team_repo_put(struct request *rq);    /* PUT, the same path */
int api_team_repo_delete(struct request *rq); /* DELETE, the same path */
int api_repo_team_list(struct request *rq);   /* GET /api/v3/repos/{owner}/{repo}/teams */

/* A team's packages and repositories: gateway/api/teams/team_package.c */
int api_team_package_list(struct request *rq); /* GET …/{team_slug}/packages */
int api_team_repo_list(struct request *rq);    /* GET …/{team_slug}/repos */
