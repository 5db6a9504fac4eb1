/*
 * GET …/deleted-packages: the deleted packages of an owner that the caller may restore, newest
 * first. POST …/deleted-packages/ID/restore and …/purge.
 *
 * Several may have had the same name, so these name them by id.
 */
#include "gateway/api/owner.h"
#include "gateway/api/packages/package.h"
#include "gateway/api/packages/package_filter.h"
#include "gateway/api/page.h"
#include "gateway/auth/auth.h"
#include "gateway/auth/deletion.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"

static int await_list(struct request *rq, const struct account *owner)
{
	struct package_reader who = {rq->caller->account_id, rq->caller->token_id, false};
	json_t *found;
	struct package_cursor at;
	struct api_after after;
	int rc, status = api_package_filter_scope(rq);

	if (status == 0)
		status = api_after_read(rq, &after);
	if (status != 0)
		return status;
	at = (struct package_cursor){after.cursor.id, ""};
	rc = await_deleted_packages(rq->worker->metadb, rq->arena, &who, owner->id, after.size,
				    &found, &at);
	if (rc < 0)
		return reply_failure(rq, rc, "listing deleted packages");
	return api_after_reply(rq, api_package_list_json(rq, found),
			       at.id == 0 ? NULL : &(struct cursor){at.id, ""});
}

int64_t api_package_id(struct request *rq)
{
	const char *text = request_param(rq, "package_id");
	int64_t id = 0;

	for (; *text >= '0' && *text <= '9' && id < INT64_MAX / 16; text++)
		id = id * 10 + (*text - '0');
	return *text == '\0' ? id : 0;
}

/*
 * The package {package_id}, for somebody who may do something to it: 0, or the status of an
 * error answer. Only admins of a deleted package learn that it exists.
 */
static int await_find(struct request *rq, const struct account *owner, enum action action,
		      int64_t *id)
{
	struct package_reader who = {rq->caller->account_id, rq->caller->token_id, false};
	bool restores = action == ACTION_RESTORE;
	enum role role = ROLE_NONE;
	int rc;

	*id = api_package_id(rq);
	rc = await_deleted_package_role(rq->worker->metadb, &who, owner->id, *id, &role);
	if (rc < 0 && rc != ERR_NOT_FOUND)
		return reply_failure(rq, rc, "looking up a deleted package");
	if (rc < 0 || role != ROLE_ADMIN)
		return reply_package_not_found(rq);
	if (!auth_has_scopes(rq, restores ? SCOPE_WRITE_PACKAGES : SCOPE_DELETE_PACKAGES))
		return reply_api_error(
			rq, 403, "You need at least %s:packages scope to %s a package.",
			restores ? "write" : "delete", restores ? "restore" : "purge");
	return auth_require_scopes(rq, action_scopes(action));
}

static int await_restore(struct request *rq, const struct account *owner)
{
	int64_t id;
	int status = await_find(rq, owner, ACTION_RESTORE, &id);

	return status != 0 ? status : await_api_restore(rq, id, owner->login);
}

static int await_purge(struct request *rq, const struct account *owner)
{
	struct actor actor = auth_actor(rq);
	int64_t id;
	int rc, status = await_find(rq, owner, ACTION_DELETE, &id);

	if (status != 0)
		return status;
	rc = await_package_purge(rq->worker->metadb, &actor, id, request_forced(rq));
	if (rc == ERR_FIXED_TAG)
		return await_refuse_deletion(rq, &(struct deletion_target){.package_id = id});
	if (rc == ERR_NOT_FOUND)
		return reply_package_not_found(rq);
	if (rc == ERR_DENIED)
		return api_refuse_purge(rq, owner->login);
	return rc < 0 ? reply_failure(rq, rc, "purging the package") : reply(rq, 204);
}

int api_org_deleted_list(struct request *rq)
{
	struct account owner;
	int status = await_api_account(rq, "org", ACCOUNT_ORGANIZATION, &owner);

	return status != 0 ? status : await_list(rq, &owner);
}

int api_user_deleted_list(struct request *rq)
{
	struct account owner;
	int status = await_api_account(rq, "username", 0, &owner);

	return status != 0 ? status : await_list(rq, &owner);
}

int api_own_deleted_list(struct request *rq)
{
	struct account owner;
	int status = await_api_self(rq, &owner);

	return status != 0 ? status : await_list(rq, &owner);
}

int api_org_deleted_restore(struct request *rq)
{
	struct account owner;
	int status = await_api_account(rq, "org", ACCOUNT_ORGANIZATION, &owner);

	return status != 0 ? status : await_restore(rq, &owner);
}

int api_user_deleted_restore(struct request *rq)
{
	struct account owner;
	int status = await_api_account(rq, "username", 0, &owner);

	return status != 0 ? status : await_restore(rq, &owner);
}

int api_own_deleted_restore(struct request *rq)
{
	struct account owner;
	int status = await_api_self(rq, &owner);

	return status != 0 ? status : await_restore(rq, &owner);
}

int api_org_deleted_purge(struct request *rq)
{
	struct account owner;
	int status = await_api_account(rq, "org", ACCOUNT_ORGANIZATION, &owner);

	return status != 0 ? status : await_purge(rq, &owner);
}

int api_user_deleted_purge(struct request *rq)
{
	struct account owner;
	int status = await_api_account(rq, "username", 0, &owner);

	return status != 0 ? status : await_purge(rq, &owner);
}

int api_own_deleted_purge(struct request *rq)
{
	struct account owner;
	int status = await_api_self(rq, &owner);

	return status != 0 ? status : await_purge(rq, &owner);
}
