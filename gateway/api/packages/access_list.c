/*
 * Who has access to a package.
 *
 * GET …/access answers all lists, the first page of each; GET
 * …/access/{users,teams,roles,actions,codespaces} and …/aliases answer one list page by page.
 */
#include <string.h>

#include "gateway/api/object.h"
#include "gateway/api/packages/package.h"
#include "gateway/api/page.h"
#include "gateway/auth/auth.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "metadb/packages/package_roles.h"
#include "proto/json/json_arena.h"

static const struct part {
	const char *name;  /* its name in the answer of GET …/access */
	const char *count; /* likewise */
	const char *url;
	const char *path;
	int (*await_rows)(struct metadb *db, struct arena *a, int64_t package_id,
			  struct package_part part, struct db_page *out);
} PEOPLE = {"people", "people_count", "people_url", "users", await_package_people},
  TEAMS = {"teams", "teams_count", "teams_url", "teams", await_package_teams},
  ROLES = {"roles", "roles_count", "roles_url", "roles", await_package_roles_matching},
  ACTIONS = {"actions", "actions_count", "actions_url", "actions", await_package_actions},
  CODESPACES = {"codespaces", "codespaces_count", "codespaces_url", "codespaces",
		await_package_codespaces},
  ALIASES = {"aliases", "", "", "", await_package_aliases};

/* The rows as JSON; 0, or the status of a failure. */
static int await_part(struct request *rq, const struct part *p, int64_t offset, int64_t limit,
		      json_t **list, int64_t *total)
{
	struct package_part part = {offset, limit, api_package_viewer(rq)};
	struct db_page rows;
	int rc = p->await_rows(rq->worker->metadb, rq->arena, rq->package_id, part, &rows);

	if (rc < 0)
		return reply_failure(rq, rc, "reading the access to a package");
	*list = json_array();
	*total = rows.total;
	for (size_t i = 0; i < json_array_size(rows.rows); i++)
		json_array_append_new(*list,
				      api_package_object(rq, json_array_get(rows.rows, i)));
	return 0;
}

static int await_page(struct request *rq, const struct part *p)
{
	struct api_page page;
	json_t *list = NULL;
	int64_t total = 0;
	int status = api_page_read(rq, &page);

	if (status == 0)
		status = await_part(rq, p, page.offset, page.size, &list, &total);
	return status != 0 ? status : api_page_reply(rq, &page, list, total);
}

int await_api_access(struct request *rq, const json_t *d, json_t **out)
{
	static const struct part *const parts[] = {&PEOPLE, &TEAMS, &ROLES, &ACTIONS,
						   &CODESPACES};
	json_t *package = arena_own_json(rq->arena, api_package_object(rq, d));
	json_t *json = json_pack("{s:b, s:s, s:O}", "inherits", row_bool(package, "inherits"),
				 "visibility", row_text(package, "visibility"), "repository",
				 json_object_get(package, "repository"));

	for (size_t i = 0; i < countof(parts); i++) {
		const struct part *p = parts[i];
		const char *url =
			arena_printf(rq->arena, "%s/access/%s", row_text(d, "url"), p->path);
		int64_t total = 0;
		json_t *list = NULL;
		int status = await_part(rq, p, 0, API_PAGE_MAX, &list, &total);

		if (status != 0) {
			json_decref(json);
			return status;
		}
		json_object_set_new(json, p->name, list);
		json_object_set_new(json, p->count, json_integer(total));
		json_object_set_new(json, p->url, json_string(url));
	}
	*out = json;
	return 0;
}

int await_api_aliases(struct request *rq, json_t **out)
{
	int64_t total;

	return await_part(rq, &ALIASES, 0, API_PAGE_MAX, out, &total);
}

int api_access_get(struct request *rq)
{
	json_t *d, *json = NULL;
	int status = await_api_package(rq, &d);

	if (status == 0)
		status = await_api_access(rq, d, &json);
	return status != 0 ? status : api_json_reply(rq, 200, json);
}

int api_access_people(struct request *rq)
{
	return await_page(rq, &PEOPLE);
}

int api_access_teams(struct request *rq)
{
	return await_page(rq, &TEAMS);
}

int api_access_roles(struct request *rq)
{
	return await_page(rq, &ROLES);
}

int api_access_actions(struct request *rq)
{
	return await_page(rq, &ACTIONS);
}

int api_access_codespaces(struct request *rq)
{
	return await_page(rq, &CODESPACES);
}

int api_package_aliases(struct request *rq)
{
	return await_page(rq, &ALIASES);
}
