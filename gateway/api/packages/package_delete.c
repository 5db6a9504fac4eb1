/* DELETE …/packages/container/NAME, POST …/restore and …/purge. */
#include "gateway/api/packages/download.h"
#include "gateway/api/packages/package.h"
#include "gateway/api/packages/settings.h"
#include "gateway/auth/auth.h"
#include "gateway/auth/deletion.h"
#include "gateway/request/handlers.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "metadb/registry/packages.h"

/* Refuses to delete a popular package. A protection is the more serious reason. */
static int await_check_popular(struct request *rq)
{
	struct deletion_target target = {.package_id = rq->package_id};
	struct deletion_obstacle found;
	bool stays = false;
	int status = await_api_popular(rq, NULL, 0, &stays);

	if (status != 0 || !stays)
		return status;
	status = await_deletion_obstacle(rq, &target, &found);
	if (status != 0)
		return status;
	if (found.message != NULL && !(found.forcible && request_forced(rq)))
		return reply_api_error(rq, 403, "%s", found.message);
	return reply_api_error(rq, 400, "%s", api_popular_words(rq, false));
}

int api_package_delete(struct request *rq)
{
	struct actor who = auth_actor(rq);
	int rc, status = await_check_popular(rq);

	if (status != 0)
		return status;
	rc = await_package_delete(rq->worker->metadb, &who, rq->package_id, request_forced(rq));
	if (rc == ERR_NOT_FOUND)
		return reply_package_not_found(rq);
	if (rc == ERR_FIXED_TAG)
		return await_refuse_deletion(
			rq, &(struct deletion_target){.package_id = rq->package_id});
	return rc < 0 ? reply_failure(rq, rc, "deleting the package") : reply(rq, 204);
}

const char *api_purge_words(struct request *rq, const char *owner)
{
	return reply_message(rq,
			     "[purge_owner_required owner] Only owners of %s can permanently "
			     "delete packages and versions. Workflow tokens cannot do this.",
			     owner);
}

int api_refuse_purge(struct request *rq, const char *owner)
{
	return reply_api_error(rq, 403, "%s", api_purge_words(rq, owner));
}

/*
 * May the caller restore or purge it? 0, or the status of an error answer. Only admins of a
 * deleted package learn that it exists. The restrictions of the token were checked by name
 * before.
 */
static int check_role(struct request *rq, enum role role, enum action action)
{
	struct permissions s = {
		.package_exists = true,
		.published = true,
		.visibility = VISIBILITY_PRIVATE,
		.role = role,
		.signed_in = true,
		.scopes = rq->permissions.scopes,
	};

	if (rq->permissions.restriction >= RESTRICTION_SSO)
		return auth_refuse_restricted(rq, rq->permissions.restriction,
					      rq->repo.namespace);
	if (role != ROLE_ADMIN || rq->permissions.restriction != RESTRICTION_NONE)
		return reply_package_not_found(rq);
	if (access_decide(&s, action, false) != VERDICT_ALLOWED)
		return reply_api_error(rq, 403,
				       "You need at least %s:packages scope to %s a package.",
				       action == ACTION_RESTORE ? "write" : "delete",
				       action == ACTION_RESTORE ? "restore" : "purge");
	return 0;
}

/* The package of that name that was deleted last: 0, or the status of an error answer. */
static int await_deleted(struct request *rq, enum action action, int64_t *package_id)
{
	enum role role = ROLE_NONE;
	int rc = await_package_deleted(rq->worker->metadb, rq->caller->account_id,
				       rq->caller->token_id, rq->namespace_id, rq->repo.name,
				       package_id, &role);

	if (rc < 0 && rc != ERR_NOT_FOUND)
		return reply_failure(rq, rc, "looking up a deleted package");
	return check_role(rq, role, action);
}

static int await_refuse_restore(struct request *rq, int64_t package_id, const char *owner)
{
	const char *alias;

	if (await_package_restore_alias(rq->worker->metadb, rq->arena, package_id, &alias) < 0)
		return reply_api_error(rq, 409,
				       "[restore_name_taken] Cannot restore the package "
				       "because another package uses %s. Delete or "
				       "rename that package first.",
				       rq->repo.full ?: "its name");
	return reply_api_error(rq, 409,
			       "[restore_name_aliased owner name] Cannot restore the package "
			       "because %s/%s is an alias of another package, and clients may "
			       "still pull from it. Remove the alias in that package's "
			       "settings, or ask an owner to do so.",
			       owner, alias);
}

int await_api_restore(struct request *rq, int64_t package_id, const char *owner)
{
	struct actor who = auth_actor(rq);
	int rc = await_package_restore(rq->worker->metadb, &who, package_id);

	if (rc == ERR_NOT_FOUND)
		return reply_package_not_found(rq);
	if (rc == ERR_CONFLICT)
		return await_refuse_restore(rq, package_id, owner);
	if (rc == ERR_DENIED)
		return settings_refuse_quota(rq, "package", owner);
	return rc < 0 ? reply_failure(rq, rc, "restoring the package") : reply(rq, 204);
}

int api_package_restore(struct request *rq)
{
	int64_t package_id = 0;
	int status = await_deleted(rq, ACTION_RESTORE, &package_id);

	return status != 0 ? status : await_api_restore(rq, package_id, rq->repo.namespace);
}

int api_package_purge(struct request *rq)
{
	struct actor who = auth_actor(rq);
	int64_t package_id = 0;
	int rc, status = await_deleted(rq, ACTION_DELETE, &package_id);

	if (status != 0)
		return status;
	rc = await_package_purge(rq->worker->metadb, &who, package_id, request_forced(rq));
	if (rc == ERR_FIXED_TAG)
		return await_refuse_deletion(
			rq, &(struct deletion_target){.package_id = package_id});
	if (rc == ERR_NOT_FOUND)
		return reply_package_not_found(rq);
	if (rc == ERR_DENIED)
		return api_refuse_purge(rq, rq->repo.namespace);
	return rc < 0 ? reply_failure(rq, rc, "purging the package") : reply(rq, 204);
}
