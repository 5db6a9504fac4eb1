/* Visibility, the linked repository and the names of a package, changed by its admins. */
#include <string.h>

#include "gateway/api/packages/package.h"
#include "gateway/api/packages/settings.h"
#include "gateway/auth/auth.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "metadb/core/change_guard.h"
#include "metadb/packages/package_settings.h"
#include "proto/json/json_arena.h"
#include "proto/json/strict_json.h"

static const char *fold(struct request *rq, const char *login)
{
	return login_fold(rq->arena, login, strlen(login));
}

int api_package_visibility(struct request *rq)
{
	struct settings_change change = {.doing = "changing a package's visibility",
					 .field = "visibility",
					 .there = rq->repo.namespace};
	struct actor who = auth_actor(rq);
	const char *text = strict_json_text(rq->said, "visibility");
	int rc, status;

	if (text == NULL || visibility_parse(text, &change.visibility) < 0)
		return api_json_invalid(rq, "Package", "visibility", "missing_field");
	rc = await_package_visibility_set(rq->worker->metadb, &who, rq->package_id,
					  change.visibility);
	status = await_settings_end(rq, rc, &change);
	return status != 0 ? status : await_api_package_reply(rq);
}

/* {"owner", "repo"}, or {"repository": "OWNER/REPO"}. 0, or the status of an error answer. */
static int read_repository(struct request *rq, const json_t *body, const char **owner,
			   const char **repo)
{
	int status = 0;
	const char *full = strict_json_text(body, "repository");
	const char *slash;

	if (full == NULL) {
		*owner = api_json_text(rq, body, "Package", "owner", true, &status);
		*repo = api_json_text(rq, body, "Package", "repo", true, &status);
		return status;
	}
	slash = strchr(full, '/');
	if (slash == NULL || slash == full || slash[1] == '\0')
		return api_json_wrong(
			rq, "Package", "repository",
			"[repository_name_invalid] must be OWNER/NAME, such as %s/app",
			rq->repo.namespace);
	*owner = arena_printf(rq->arena, "%.*s", (int)(slash - full), full);
	*repo = slash + 1;
	return 0;
}

/* Answers with the linked repository, if the caller may know about it. */
static int await_link_reply(struct request *rq)
{
	static const char *const by[] = {
		[LINKED_BY_LABEL] = "label",
		[LINKED_BY_WORKFLOW] = "workflow",
		[LINKED_BY_WORD] = "settings",
	};
	json_t *d, *package;
	int status = await_api_package(rq, &d);

	if (status != 0)
		return status;
	if (row_int(d, "_repository_id") == 0)
		return reply_api_error(rq, 404, "Not Found");
	package = arena_own_json(rq->arena, api_package_object(rq, d));
	return api_json_reply(rq, 200,
			      json_pack("{s:O, s:s, s:s, s:b}", "repository",
					json_object_get(package, "repository"), "linked_by",
					by[row_int(d, "_linked_by")], "linked_at",
					row_text(d, "_linked_at"), "inherits",
					row_bool(d, "inherits")));
}

int api_package_link_get(struct request *rq)
{
	return await_link_reply(rq);
}

static int await_link_end(struct request *rq, int rc, const struct settings_change *change)
{
	if (rc == SETTINGS_UNKNOWN)
		return api_json_wrong(rq, "Package", "repository",
				      "[repository_not_found repository] repository %s does "
				      "not exist, or you do not have access to it",
				      change->subject);
	return await_settings_end(rq, rc, change);
}

/* It is not PATCH of the package, whose fields the client of 0.4.0 would then export wrongly.
 */
int api_package_update(struct request *rq)
{
	struct settings_change change = {.doing = "changing a package's settings",
					 .subject = strict_json_text(rq->said, "repository"),
					 .there = rq->repo.namespace};
	struct actor who = auth_actor(rq);
	const char *text = strict_json_text(rq->said, "visibility");
	int rc, status;

	if (text != NULL && visibility_parse(text, &change.visibility) < 0)
		return api_json_invalid(rq, "Package", "visibility", "invalid");
	rc = await_package_update(rq->worker->metadb, &who, rq->package_id,
				  text != NULL ? (int)change.visibility : -1, rq->said);
	change.field = rc == SETTINGS_UNLINKED ? "inherits" : "visibility";
	status = await_link_end(rq, rc, &change);
	return status != 0 ? status : await_api_package_reply(rq);
}

int api_package_link_put(struct request *rq)
{
	struct settings_change change = {.doing = "linking a package",
					 .field = "repository",
					 .there = rq->repo.namespace};
	struct actor who = auth_actor(rq);
	const char *owner = NULL, *repo = NULL;
	json_t *body;
	int rc, status = await_api_json(rq, &body);

	if (status == 0)
		status = read_repository(rq, body, &owner, &repo);
	if (status != 0)
		return status;
	owner = fold(rq, owner);
	change.subject = arena_printf(rq->arena, "%s/%s", owner, repo);
	rc = await_package_link(rq->worker->metadb, &who, rq->package_id, owner, repo);
	status = await_link_end(rq, rc, &change);
	return status != 0 ? status : await_link_reply(rq);
}

int api_package_link_delete(struct request *rq)
{
	struct settings_change change = {.doing = "unlinking a package"};
	struct actor who = auth_actor(rq);
	int rc = await_package_unlink(rq->worker->metadb, &who, rq->package_id), status;

	if (rc == SETTINGS_UNLINKED)
		return reply_api_error(rq, 404, "Not Found");
	status = await_settings_end(rq, rc, &change);
	return status != 0 ? status : reply(rq, 204);
}

/*
 * The token must also be valid for the package's new name ("": the whole namespace): within its
 * limits, and authorized for single sign-on. Returns 0, or the status of an error response.
 */
static int await_token_there(struct request *rq, const char *login, const char *name)
{
	struct authorization found;
	struct presented_credential p;
	int rc = await_auth_credential(rq, &p);

	if (rc == 0)
		rc = await_authorize(rq->worker->metadb, &p.credential, login, name, NULL,
				     &found);
	if (rc < 0)
		return reply_failure(rq, rc, "looking up permissions in the new namespace");
	if (found.permissions.restriction != RESTRICTION_NONE)
		return auth_refuse_restricted(rq, found.permissions.restriction, login);
	return 0;
}

int api_package_rename(struct request *rq)
{
	struct settings_change change = {.doing = "renaming a package", .field = "name"};
	struct actor who = auth_actor(rq);
	struct repository_name parsed;
	const char *name, *full;
	json_t *body;
	int rc, status = await_api_json(rq, &body);

	if (status != 0)
		return status;
	name = api_json_text(rq, body, "Package", "name", true, &status);
	if (status != 0)
		return status;
	full = arena_printf(rq->arena, "%s/%s", rq->repo.namespace, name);
	if (repository_parse(rq->arena, full, strlen(full), &parsed) < 0)
		return api_json_invalid(rq, "Package", "name", "invalid");
	status = await_token_there(rq, parsed.namespace, parsed.name);
	if (status != 0)
		return status;
	rc = await_package_rename(rq->worker->metadb, &who, rq->package_id, parsed.name);
	status = await_settings_end(rq, rc, &change);
	return status != 0 ? status : await_api_package_reply(rq);
}

static int await_refuse_blocked(struct request *rq, const char *login)
{
	const char *digest, *owner = rq->repo.namespace;

	if (await_package_transfer_block(rq->worker->metadb, rq->arena, rq->package_id, login,
					 &digest) < 0)
		digest = "DIGEST";
	return reply_api_error(
		rq, 403,
		"[transfer_ends_block owner digest target _ _] The package "
		"contains an image that %s blocks (block of %s), and the transfer "
		"would make it pullable. Have %s or the site block the same digest "
		"first, or lift the block with `packhouse block lift %s --owner %s`.",
		owner, digest, login, digest, owner);
}

int api_package_transfer(struct request *rq)
{
	struct settings_change change = {.doing = "transferring a package",
					 .field = "new_owner",
					 .visibility = rq->permissions.visibility};
	struct actor who = auth_actor(rq);
	const char *login;
	json_t *body;
	int rc, status = await_api_json(rq, &body);

	if (status != 0)
		return status;
	login = api_json_text(rq, body, "Package", "new_owner", true, &status);
	if (status != 0)
		return status;
	change.there = login = fold(rq, login);
	status = await_token_there(rq, login, "");
	if (status != 0)
		return status;
	change_guard_add(login);
	rc = await_package_transfer(rq->worker->metadb, &who, rq->package_id, login);
	if (rc == SETTINGS_BLOCKED)
		return await_refuse_blocked(rq, login);
	if (rc == SETTINGS_UNKNOWN)
		return settings_refuse_new_owner(rq);
	status = await_settings_end(rq, rc, &change);
	return status != 0 ? status : await_api_package_reply(rq);
}
