/*
 * Lists the packages and repositories on which a team has a role, directly or through a parent
 * team. Package admins change these roles in the package's access list.
 */
#include "gateway/api/packages/package.h"
#include "gateway/api/packages/package_filter.h"
#include "gateway/api/page.h"
#include "gateway/api/teams/team.h"
#include "gateway/auth/auth.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"

int await_api_team_packages(struct request *rq, int64_t team, const struct api_page *page,
			    json_t **json, int64_t *total)
{
	struct package_reader who = api_package_reader(rq, rq->org->account.id);
	struct list_part part = {page->offset, page->size};
	struct db_page found = {};
	json_t *row;
	size_t i;
	int rc = 0;

	if (auth_has_scopes(rq, SCOPE_READ_PACKAGES))
		rc = await_team_packages(rq->worker->metadb, rq->arena, &who, team, &part,
					 &found);
	if (rc < 0)
		return reply_failure(rq, rc, "listing a team's packages");
	*json = json_array();
	*total = found.total;
	json_array_foreach(found.rows, i, row)
		json_array_append_new(
			*json, json_pack("{s:o, s:s}", "package", api_package_json(rq, row),
					 "role", role_name((enum role)row_int(row, "_role"))));
	return 0;
}

static int await_reply_list(struct request *rq, bool packages)
{
	struct api_page page;
	json_t *json = NULL;
	int64_t total = 0;
	json_t *t;
	int status = api_page_read(rq, &page);

	if (status == 0)
		status = await_api_team(rq, &t);
	if (status == 0 && packages)
		status = api_package_filter_scope(rq);
	if (status == 0)
		status = (packages ? await_api_team_packages : await_api_team_repositories)(
			rq, row_int(t, "id"), &page, &json, &total);
	return status != 0 ? status : api_page_reply(rq, &page, json, total);
}

int api_team_package_list(struct request *rq)
{
	return await_reply_list(rq, true);
}

int api_team_repo_list(struct request *rq)
{
	return await_reply_list(rq, false);
}
