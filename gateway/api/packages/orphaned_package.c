/*
 * /admin/orphaned-packages: site admins list the packages of deleted accounts, and restore them
 * to another owner or purge them.
 */
#include <string.h>

#include "gateway/api/object.h"
#include "gateway/api/packages/package.h"
#include "gateway/api/packages/settings.h"
#include "gateway/auth/auth.h"
#include "gateway/auth/deletion.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "metadb/core/change_guard.h"
#include "metadb/packages/orphans.h"

#define RESOURCE "Package"

int api_orphan_list(struct request *rq)
{
	const char *owner = request_query(rq, "owner");
	struct package_cursor at;
	struct api_after after;
	json_t *found;
	int rc, status = api_after_read(rq, &after);

	if (status != 0)
		return status;
	if (owner != NULL)
		owner = login_fold(rq->arena, owner, strlen(owner));
	at = (struct package_cursor){after.cursor.id, after.cursor.word};
	rc = await_orphan_list(rq->worker->metadb, rq->arena, owner, after.size, &found, &at);
	if (rc < 0)
		return reply_failure(rq, rc, "listing orphaned packages");
	return api_after_reply(rq, api_objects(rq, found),
			       at.id == 0 ? NULL : &(struct cursor){at.id, at.word});
}

static int await_read_target(struct request *rq, struct orphan_target *target)
{
	struct repository_name parsed;
	const char *login, *full;
	json_t *body;
	int status = await_api_json(rq, &body);

	if (status != 0)
		return status;
	login = api_json_text(rq, body, RESOURCE, "new_owner", true, &status);
	target->name = api_json_text(rq, body, RESOURCE, "name", false, &status);
	if (status != 0)
		return status;
	target->login = login_fold(rq->arena, login, strlen(login));
	target->force = request_forced(rq);
	if (target->name == NULL)
		return 0;
	full = arena_printf(rq->arena, "%s/%s", target->login, target->name);
	if (repository_parse(rq->arena, full, strlen(full), &parsed) < 0)
		return api_json_invalid(rq, RESOURCE, "name", "invalid");
	target->name = parsed.name;
	return 0;
}

static int await_refuse_blocked(struct request *rq, int64_t package_id, const char *login)
{
	const char *digest;

	if (await_package_transfer_block(rq->worker->metadb, rq->arena, package_id, login,
					 &digest) < 0)
		digest = "DIGEST";
	return reply_api_error(rq, 403,
			       "[restore_ends_block digest target] The deleted account had "
			       "blocked %s, and the restore would make it pullable. Have %s or "
			       "the site block the same digest first, or force the restore.",
			       digest, login);
}

int api_orphan_restore(struct request *rq)
{
	struct settings_change change = {.doing = "restoring an orphaned package",
					 .field = "new_owner",
					 .visibility = VISIBILITY_PRIVATE};
	struct actor who = auth_actor(rq);
	struct orphan_target target = {};
	int64_t id = api_package_id(rq);
	int rc, status = await_read_target(rq, &target);

	if (status != 0)
		return status;
	change.there = target.login;
	change_guard_add(target.login);
	rc = await_orphan_restore(rq->worker->metadb, &who, id, &target);
	if (rc == SETTINGS_BLOCKED)
		return await_refuse_blocked(rq, id, target.login);
	if (rc == SETTINGS_UNKNOWN)
		return settings_refuse_new_owner(rq);
	if (rc == SETTINGS_TAKEN || rc == SETTINGS_ALIAS)
		return reply_api_error(
			rq, 409,
			"[orphan_name_taken owner] %s already has a package or an "
			"alias with this name. Choose another name.",
			target.login);
	status = await_settings_end(rq, rc, &change);
	return status != 0 ? status : reply(rq, 204);
}

int api_orphan_purge(struct request *rq)
{
	struct actor who = auth_actor(rq);
	int64_t id = api_package_id(rq);
	int rc = await_orphan_purge(rq->worker->metadb, &who, id, request_forced(rq));

	if (rc == ERR_FIXED_TAG)
		return await_refuse_deletion(rq, &(struct deletion_target){.package_id = id});
	if (rc == ERR_NOT_FOUND)
		return reply_package_not_found(rq);
	return rc < 0 ? reply_failure(rq, rc, "purging an orphaned package") : reply(rq, 204);
}
