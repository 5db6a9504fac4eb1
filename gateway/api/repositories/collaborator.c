/*
 * /api/v3/repos/{owner}/{repo}/collaborators: the roles of people on a repository.
 *
 * A role is effective at once: nobody has to accept it.
 */
#include <string.h>

#include "gateway/api/accounts/account_json.h"
#include "gateway/api/owner.h"
#include "gateway/api/page.h"
#include "gateway/api/repositories/repository.h"
#include "gateway/auth/auth.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "metadb/accounts/repository_access.h"
#include "proto/json/strict_json.h"

#define RESOURCE "Collaborator"

static json_t *collaborator_json(struct request *rq, const struct account *a,
				 enum repository_role role)
{
	json_t *json = api_account_brief(rq, a);

	api_repository_role_into(json, role);
	return json;
}

/* `affiliation` and `permission` of the query. 0, or the status of an error answer. */
static int read_filter(struct request *rq, enum collaborator_kind *among,
		       enum repository_role *least)
{
	const char *affiliation = request_query(rq, "affiliation");
	const char *permission = request_query(rq, "permission");

	*among = COLLABORATORS_ALL;
	*least = REPOSITORY_READ;
	if (affiliation != NULL && strcmp(affiliation, "direct") == 0)
		*among = COLLABORATORS_DIRECT;
	else if (affiliation != NULL && strcmp(affiliation, "outside") == 0)
		*among = COLLABORATORS_OUTSIDE;
	else if (affiliation != NULL && strcmp(affiliation, "all") != 0)
		return api_json_invalid(rq, RESOURCE, "affiliation", "invalid");
	if (permission != NULL && repository_role_parse(permission, least) < 0)
		return api_json_invalid(rq, RESOURCE, "permission", "invalid");
	return 0;
}

int api_collaborator_list(struct request *rq)
{
	struct db_page list;
	enum collaborator_kind among;
	enum repository_role least;
	struct api_page page;
	int rc, status = api_page_read(rq, &page);

	if (status == 0)
		status = read_filter(rq, &among, &least);
	if (status != 0)
		return status;
	rc = await_collaborator_list(rq->worker->metadb, rq->arena, rq->repository->id, among,
				     least, &(struct list_part){page.offset, page.size}, &list);
	if (rc < 0)
		return reply_failure(rq, rc, "listing collaborators");
	return api_objects_reply(rq, &page, &list);
}

/* {username}, and their role on the repository: 0, or the status of an error answer. */
static int await_collaborator(struct request *rq, struct account *a, enum repository_role *role)
{
	int rc, status = await_api_account(rq, "username", 0, a);

	if (status != 0)
		return status;
	if (a->kind == ACCOUNT_ORGANIZATION)
		return reply_api_error(rq, 404, "Not Found");
	rc = await_repository_role(rq->worker->metadb, a->id, rq->repository->id, role);
	return rc < 0 ? reply_failure(rq, rc, "looking up a role") : 0;
}

int api_collaborator_get(struct request *rq)
{
	enum repository_role role;
	struct account a;
	int status = await_collaborator(rq, &a, &role);

	if (status != 0)
		return status;
	return role == REPOSITORY_NONE ? reply_api_error(rq, 404, "Not Found") : reply(rq, 204);
}

/*
 * Anybody may ask for their own role. For the role of others, the caller needs the role write.
 */
int api_collaborator_permission(struct request *rq)
{
	static const char *const older[] = {"none", "read", "read", "write", "write", "admin"};
	const struct repository *r = rq->repository;
	enum repository_role role;
	struct account a;
	json_t *json;
	int status = await_collaborator(rq, &a, &role);

	if (status != 0)
		return status;
	if (a.id != rq->caller->account_id && r->role < REPOSITORY_WRITE && !auth_audits(rq))
		return reply_api_error(rq, 403,
				       "[repository_write_required] You must have the write "
				       "role on the repository %s/%s",
				       r->owner.login, r->name);
	if (role == REPOSITORY_NONE && r->visibility != VISIBILITY_PRIVATE)
		role = REPOSITORY_READ;
	json = json_pack("{s:s, s:s, s:o}", "permission", older[role], "role_name",
			 repository_role_name(role), "user", collaborator_json(rq, &a, role));
	return api_json_reply(rq, 200, json);
}

static int await_set(struct request *rq, const struct account *a, enum repository_role role)
{
	struct actor who = auth_actor(rq);
	int rc = await_collaborator_set(rq->worker->metadb, &who, rq->repository->id, a->login,
					role);
	int status = api_repository_refused(rq, rc, "changing a collaborator");

	return status != 0 ? status : reply(rq, 204);
}

int api_collaborator_put(struct request *rq)
{
	enum repository_role role = REPOSITORY_WRITE;
	const char *text = strict_json_text(rq->said, "permission");
	struct account a;
	int status;

	if (text != NULL && repository_role_parse(text, &role) < 0)
		return api_json_invalid(rq, RESOURCE, "permission", "invalid");
	status = await_api_account(rq, "username", 0, &a);
	return status != 0 ? status : await_set(rq, &a, role);
}

/* People may remove themselves; removing others takes an admin. */
int api_collaborator_delete(struct request *rq)
{
	const struct repository *r = rq->repository;
	struct account a;
	int status = await_api_account(rq, "username", 0, &a);

	if (status != 0)
		return status;
	if (r->role < REPOSITORY_ADMIN &&
	    (a.id != rq->caller->account_id || r->role == REPOSITORY_NONE))
		return reply_api_error(rq, 403,
				       "[repository_admin_required] You must have the admin "
				       "role on the repository %s/%s",
				       r->owner.login, r->name);
	return await_set(rq, &a, REPOSITORY_NONE);
}
