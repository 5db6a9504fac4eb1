/*
 * Teams and repositories: /orgs/{org}/teams/{team_slug}/repos and /repos/{owner}/{repo}/teams.
 *
 * A team also has the repositories of its parent teams. An admin of a repository can give it
 * to any team of its organization that they see.
 */
#include <string.h>

#include "gateway/api/page.h"
#include "gateway/api/repositories/repository.h"
#include "gateway/api/teams/team.h"
#include "gateway/auth/auth.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "metadb/accounts/repository_access.h"
#include "metadb/registry/lookups.h"
#include "proto/json/strict_json.h"

int await_api_team_repositories(struct request *rq, int64_t team, const struct api_page *page,
				json_t **json, int64_t *total)
{
	struct db_page list;
	int rc = await_team_repository_list(
		rq->worker->metadb, rq->arena,
		auth_audits(rq) ? rq->org->account.id : rq->caller->account_id,
		auth_has_scopes(rq, SCOPE_REPO), team,
		&(struct list_part){page->offset, page->size}, &list);

	if (rc < 0)
		return reply_failure(rq, rc, "listing a team's repositories");
	*json = api_repositories_json(rq, list.rows);
	*total = list.total;
	return 0;
}

/* 204, or, for clients that ask for it, the repository with the team's permissions. */
int api_team_repo_get(struct request *rq)
{
	const char *accept = request_header(rq, "Accept");
	enum repository_role role;
	struct repository r;
	json_t *t;
	int rc, status = await_api_team(rq, &t);

	if (status != 0)
		return status;
	rc = await_team_repository_role(rq->worker->metadb, row_int(t, "id"),
					rq->repository->id, &role);
	if (rc < 0)
		return reply_failure(rq, rc, "looking up a team's role");
	if (role == REPOSITORY_NONE)
		return reply_api_error(rq, 404, "Not Found");
	if (accept == NULL || strstr(accept, "repository+json") == NULL)
		return reply(rq, 204);
	r = *rq->repository;
	r.role = role;
	return api_json_reply(rq, 200, api_repository_json(rq, &r));
}

static int await_set(struct request *rq, enum repository_role role)
{
	struct actor who = auth_actor(rq);
	json_t *t;
	int rc, status = await_api_team(rq, &t);

	if (status != 0)
		return status;
	rc = await_repository_team_set(rq->worker->metadb, &who, rq->repository->id,
				       row_int(t, "id"), role);
	status = api_repository_refused(rq, rc, "changing a team's repositories");
	return status != 0 ? status : reply(rq, 204);
}

int api_team_repo_put(struct request *rq)
{
	enum repository_role role = REPOSITORY_READ;
	const char *text = strict_json_text(rq->said, "permission");

	if (text != NULL && repository_role_parse(text, &role) < 0)
		return api_json_invalid(rq, "Team", "permission", "invalid");
	return await_set(rq, role);
}

int api_team_repo_delete(struct request *rq)
{
	return await_set(rq, REPOSITORY_NONE);
}

int api_repo_team_list(struct request *rq)
{
	struct team_actor who = {.actor = auth_actor(rq), .site = auth_audits(rq)};
	struct db_page list;
	struct api_page page;
	int rc, status = api_page_read(rq, &page);

	if (status != 0)
		return status;
	rc = await_repository_team_list(rq->worker->metadb, rq->arena, &who, rq->repository->id,
					page.offset, page.size, &list);
	if (rc < 0)
		return reply_failure(rq, rc, "listing a repository's teams");
	return api_objects_reply(rq, &page, &list);
}
