/*
 * /api/v3/orgs/{org}/package-roles: roles of teams and robots on all packages whose names match
 * a pattern. For owners.
 */
#include <string.h>

#include "gateway/api/object.h"
#include "gateway/api/owner.h"
#include "gateway/api/patterns.h"
#include "gateway/api/tokens/token.h"
#include "gateway/auth/auth.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "metadb/packages/package_roles.h"
#include "proto/model/tag_glob.h"

#define RESOURCE "PackageRole"

int api_package_role_list(struct request *rq)
{
	struct db_page found;
	struct account org;
	struct api_page page;
	int rc, status = await_api_account(rq, "org", ACCOUNT_ORGANIZATION, &org);

	if (status == 0)
		status = api_page_read(rq, &page);
	if (status != 0)
		return status;
	rc = await_package_role_list(
		rq->worker->metadb, rq->arena, org.id,
		(struct package_part){.offset = page.offset, .limit = page.size}, &found);
	return rc < 0 ? reply_failure(rq, rc, "listing package roles")
		      : api_objects_reply(rq, &page, &found);
}

static const char *read_name(struct request *rq, const json_t *body, const char *field,
			     int *status)
{
	const char *text = api_json_text(rq, body, RESOURCE, field, false, status);

	return text == NULL ? NULL : login_fold(rq->arena, text, strlen(text));
}

/* Returns 0, or the status of an error response. */
static int read_role(struct request *rq, const json_t *body, struct package_role *out)
{
	int status = 0;
	const char *role = api_json_text(rq, body, RESOURCE, "role", true, &status);
	const char *pattern = api_json_text(rq, body, RESOURCE, "pattern", false, &status);

	out->team = read_name(rq, body, "team", &status);
	out->robot = read_name(rq, body, "robot", &status);
	out->pattern = pattern != NULL ? pattern : "*";
	if (status != 0)
		return status;
	if ((out->team == NULL) == (out->robot == NULL))
		return api_json_wrong(rq, RESOURCE, "team",
				      "[team_or_robot] "
				      "or robot must be given, but not both");
	if (role_parse(role, &out->role) < 0)
		return api_json_invalid(rq, RESOURCE, "role", "invalid");
	if (!package_glob_valid(out->pattern))
		return api_json_invalid(rq, RESOURCE, "pattern", "invalid");
	return 0;
}

static int refuse(struct request *rq, enum package_role_result why, const struct account *org,
		  const struct package_role *role)
{
	if (why == PACKAGE_ROLE_DENIED)
		return reply_api_error(
			rq, 403,
			"[owner_required owner] You must be an owner of the organization %s",
			org->login);
	if (why == PACKAGE_ROLE_TOO_MANY)
		return api_json_wrong(rq, RESOURCE, "role",
				      "[package_role_limit limit] cannot be added: an "
				      "organization can have at most %d package roles. "
				      "Delete some, or combine them with wider patterns or "
				      "parent teams",
				      PACKAGE_ROLES_MAX);
	if (role->team != NULL)
		return api_json_wrong(rq, RESOURCE, "team",
				      "[team_not_found] must be the slug of a team of %s",
				      org->login);
	return api_json_wrong(
		rq, RESOURCE, "robot",
		"[robot_not_found] must be the username of an existing robot, such as %s+ci",
		org->login);
}

int api_package_role_set(struct request *rq)
{
	struct actor who = auth_actor(rq);
	struct pattern_setting setting = {.kind = "role"};
	struct package_role role;
	struct account org;
	json_t *body, *row;
	int64_t id;
	int rc, status = await_api_json(rq, &body);

	if (status == 0)
		status = await_api_account(rq, "org", ACCOUNT_ORGANIZATION, &org);
	if (status != 0)
		return status;
	setting.of.account_id = org.id;
	setting.name =
		read_name(rq, body, "team", &status) ?: read_name(rq, body, "robot", &status);
	api_patterns_read(rq, &setting, body);
	if (status != 0 || (status = read_role(rq, body, &role)) != 0 ||
	    (status = await_api_patterns_check(rq, RESOURCE, &setting)) != 0)
		return status;
	setting.pattern = role.pattern;
	rc = await_package_role_set(rq->worker->metadb, &who, org.id, &role, &id);
	if (rc > PACKAGE_ROLE_REPLACED)
		return refuse(rq, (enum package_role_result)rc, &org, &role);
	if (rc >= 0 && (status = await_api_patterns_saved(rq, &setting)) != 0)
		return status;
	status = rc == PACKAGE_ROLE_CREATED ? 201 : 200;
	if (rc >= 0)
		rc = await_package_role_find(rq->worker->metadb, rq->arena, id, &row);
	return rc < 0 ? api_failure(rq, rc, "setting a package role")
		      : api_json_reply(rq, status, api_object(rq, row));
}

int api_package_role_delete(struct request *rq)
{
	struct actor who = auth_actor(rq);
	struct account org;
	int64_t id;
	int rc, status = api_token_id(rq, "id", &id);

	if (status == 0)
		status = await_api_account(rq, "org", ACCOUNT_ORGANIZATION, &org);
	if (status != 0)
		return status;
	rc = await_package_role_delete(rq->worker->metadb, &who, org.id, id);
	return rc < 0 ? api_failure(rq, rc, "deleting a package role") : reply(rq, 204);
}
