/*
 * Creating, changing and deleting teams. The database checks who may do it, and that nobody
 * gains rights by it.
 */
#include <string.h>

#include "gateway/api/accounts/org.h"
#include "gateway/api/changes.h"
#include "gateway/api/teams/team.h"
#include "gateway/auth/auth.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "metadb/accounts/repositories.h"
#include "proto/json/strict_json.h"

#define RESOURCE "Team"

/* Why a team was not created or changed, in REST's words. */
static int refuse_answer(struct request *rq, int answer)
{
	static const struct {
		int status;
		const char *field, *code; /* with 422 */
		const char *text;
	} words[] = {
		[TEAM_ABSENT] = {404, NULL, NULL, "Not Found"},
		[TEAM_NAME_TAKEN] =
			{422, "name", "already_exists",
			 "[team_name_taken] another team in the organization has the same "
			 "slug or name"},
		[TEAM_PARENT_ABSENT] =
			{422, "parent_team_id", "missing",
			 "[team_not_found] must be the ID of a team in the organization"},
		[TEAM_PARENT_FOREIGN] =
			{403, NULL, NULL,
			 "[parent_maintainer_required] You must be a maintainer of the "
			 "parent team"},
		[TEAM_PARENT_SECRET] =
			{422, "parent_team_id", "invalid",
			 "[secret_team_nested] is a secret team; only closed teams can have"
			 " child teams"},
		[TEAM_PARENT_BELOW] =
			{422, "parent_team_id", "invalid",
			 "[team_cycle] must not be the team itself or one of its descendants"},
		[TEAM_TOO_DEEP] =
			{422, "parent_team_id", "invalid",
			 "[teams_too_deep] would nest teams more than 32 levels deep"},
		[TEAM_SECRET_NESTED] =
			{422, "privacy", "invalid",
			 "[secret_team_nested] must be \"closed\" for a team with a parent "
			 "or children"},
		[TEAM_NO_MEMBER] =
			{422, "maintainers", "invalid",
			 "[team_maintainer_invalid] must list only usernames of members of "
			 "the organization"},
		[TEAM_TOO_MANY] = {403, NULL, NULL,
				   "[team_limit] The organization has too many teams"},
		[TEAM_NAME_EMPTY] =
			{422, "name", "invalid",
			 "[team_name_invalid] must contain at least one letter or digit, "
			 "unless a slug is given"},
		[TEAM_FOREIGN] = {403, NULL, NULL,
				  "[maintainer_required] You must be a maintainer of the team"},
		[TEAM_HAS_CHILDREN] =
			{403, NULL, NULL,
			 "[team_has_children] Only an organization owner can delete a team "
			 "that "
			 "has child teams"},
		[TEAM_SLUG_INVALID] =
			{422, "slug", "invalid",
			 "[team_slug_invalid] must consist of a-z, 0-9 and _, with periods "
			 "or single hyphens between them"},
		[TEAM_SLUG_TAKEN] =
			{422, "slug", "already_exists",
			 "[team_slug_taken] another team in the organization has the same "
			 "slug"},
	};

	if (answer < 0)
		return api_failure(rq, answer, "changing a team");
	if (words[answer].field != NULL)
		return api_json_refuse(rq, RESOURCE, words[answer].field, words[answer].code,
				       words[answer].text);
	return reply_api_error(rq, words[answer].status, "%s",
			       reply_constant(rq, words[answer].text));
}

/* The parent by its slug, as newer clients of GitHub send it. */
static int await_parent_slug(struct request *rq, const json_t *body, json_t *changes)
{
	static const char field[] = "parent_team_slug";
	struct team_actor who = api_org_actor(rq);
	const json_t *given = json_object_get(changes, "parent_id");
	json_t *t;
	const char *slug = strict_json_text(body, field);
	int rc;

	if (slug == NULL)
		return 0;
	rc = await_team_get(rq->worker->metadb, rq->arena, &who, rq->org->account.id, slug, 0,
			    &t);
	if (rc < 0 && rc != ERR_NOT_FOUND)
		return reply_failure(rq, rc, "looking up the parent team");
	if (rc == ERR_NOT_FOUND ||
	    (given != NULL && json_integer_value(given) != row_int(t, "id")))
		return api_json_wrong(
			rq, RESOURCE, field,
			"[team_not_found] must be a team in the organization, and must match "
			"parent_team_id if both are given");
	json_object_set(changes, "parent_id", json_object_get(t, "id"));
	return 0;
}

static json_t *parse_privacy(const json_t *value)
{
	return json_integer(strcmp(json_string_value(value), "secret") == 0 ? PRIVACY_SECRET
									    : PRIVACY_CLOSED);
}

/* The common part of the bodies of POST and PATCH. 0, or the status of an error answer. */
static int await_changes(struct request *rq, const json_t *body, bool creating,
			 json_t **changes)
{
	static const struct api_field fields[] = {
		{.name = "description"},
		{"privacy", .parse = parse_privacy},
		{},
	};
	json_t *parent = json_object_get(body, "parent_team_id");
	int status = 0;
	const char *name = api_json_text(rq, body, RESOURCE, "name", creating, &status);

	*changes = api_changes_read(rq, body, RESOURCE, fields, &status);
	if (status != 0)
		return status;
	if (name != NULL && *name == '\0')
		return api_json_invalid(rq, RESOURCE, "name", "invalid");
	json_object_update_new(*changes,
			       json_pack("{s:s*, s:s*, s:O*}", "name", name, "slug",
					 strict_json_text(body, "slug"), "parent_id", parent));
	return await_parent_slug(rq, body, *changes);
}

/* `maintainers`: logins. */
static void read_maintainers(struct request *rq, const json_t *body, json_t *fields)
{
	json_t *logins = json_array(), *one;
	size_t i;

	json_array_foreach(json_object_get(body, "maintainers"), i, one)
		json_array_append_new(logins,
				      json_string(login_fold(rq->arena, json_string_value(one),
							     json_string_length(one))));
	json_object_set_new(fields, "maintainers", logins);
}

/*
 * Adds a repository OWNER/NAME of the organization, of which the caller must be an admin: 0, or
 * the status of an error answer.
 */
static int await_repository(struct request *rq, const char *full, json_t *ids)
{
	const struct account *org = &rq->org->account;
	const char *slash = full != NULL ? strchr(full, '/') : NULL;
	struct repository r;
	int rc = ERR_NOT_FOUND;

	if (slash != NULL && strncasecmp(full, org->login, (size_t)(slash - full)) == 0 &&
	    org->login[slash - full] == '\0')
		rc = await_repository_find(rq->worker->metadb, rq->arena,
					   rq->caller->account_id, org->login, slash + 1, &r);
	if (rc < 0 && rc != ERR_NOT_FOUND)
		return reply_failure(rq, rc, "looking up a repository");
	if (rc == ERR_NOT_FOUND || (r.role < REPOSITORY_ADMIN && !rq->org->site))
		return api_json_wrong(
			rq, RESOURCE, "repo_names",
			"[repository_admin_required _] must list only repositories in the "
			"organization on which "
			"you have the admin role, such as %s/NAME",
			org->login);
	json_array_append_new(ids, json_integer(r.id));
	return 0;
}

/* `repo_names`, with the role in `permission`. */
static int await_repositories(struct request *rq, const json_t *body, json_t *fields)
{
	const json_t *list = json_object_get(body, "repo_names");
	size_t count = json_array_size(list);
	int status = 0;
	const char *permission = strict_json_text(body, "permission");
	enum repository_role role = REPOSITORY_READ;
	json_t *ids;

	if (permission != NULL && repository_role_parse(permission, &role) < 0)
		return api_json_invalid(rq, RESOURCE, "permission", "invalid");
	if (count > 0)
		status = auth_require_scopes(rq, SCOPE_REPO);
	ids = json_array();
	json_object_update_new(fields,
			       json_pack("{s:o, s:i}", "repositories", ids, "role", role));
	for (size_t i = 0; i < count && status == 0; i++)
		status = await_repository(rq, json_string_value(json_array_get(list, i)), ids);
	return status;
}

/* GitHub's default privacy: secret, but closed for a team with a parent. */
int api_team_create(struct request *rq)
{
	struct team_actor who = api_org_actor(rq);
	json_t *body, *fields;
	int64_t id;
	int status;

	status = await_api_json(rq, &body);
	if (status == 0)
		status = await_changes(rq, body, true, &fields);
	if (status == 0)
		read_maintainers(rq, body, fields);
	if (status == 0)
		status = await_repositories(rq, body, fields);
	if (status != 0)
		return status;
	if (json_object_get(fields, "privacy") == NULL &&
	    !json_is_integer(json_object_get(fields, "parent_id")))
		json_object_set_new(fields, "privacy", json_integer(PRIVACY_SECRET));
	status = await_team_create(rq->worker->metadb, &who, rq->org->account.id, fields, &id);
	if (status != TEAM_DONE)
		return refuse_answer(rq, status);
	return await_api_team_reply(rq, 201, id);
}

int api_team_patch(struct request *rq)
{
	struct team_actor who = api_org_actor(rq);
	json_t *body, *changes, *t;
	int status;

	status = await_api_json(rq, &body);
	if (status == 0)
		status = await_changes(rq, body, false, &changes);
	if (status == 0)
		status = await_api_team(rq, &t);
	if (status != 0)
		return status;
	status = await_team_update(rq->worker->metadb, &who, row_int(t, "id"), changes);
	if (status != TEAM_DONE)
		return refuse_answer(rq, status);
	return await_api_team_reply(rq, 200, row_int(t, "id"));
}

int api_team_delete(struct request *rq)
{
	struct team_actor who = api_org_actor(rq);
	json_t *t;
	int status = await_api_team(rq, &t);

	if (status != 0)
		return status;
	status = await_team_delete(rq->worker->metadb, &who, row_int(t, "id"));
	return status != TEAM_DONE ? refuse_answer(rq, status) : reply(rq, 204);
}
