/* Explains a pull that fails after a deletion or a rename, to callers who may know about it. */
#include "gateway/auth/missing_manifest.h"

#include <string.h>

#include "gateway/auth/auth.h"
#include "gateway/request/worker.h"
#include "metadb/core/query.h"
#include "metadb/packages/former_names.h"
#include "metadb/retention/deleted_images.h"
#include "proto/base/prefix.h"
#include "proto/json/strict_json.h"
#include "proto/settings/settings.h"

int await_visible_deletion(struct request *rq, const char *reference, json_t **row)
{
	bool has_role = auth_has_package_role(rq);
	int rc;

	if (!has_role && (!rq->permissions.signed_in || strchr(reference, ':') != NULL))
		return ERR_NOT_FOUND;
	rc = await_reference_deletion(rq->worker->metadb, rq->arena, rq->package_id, reference,
				      rq->worker->set->keeper_restore_window, row);
	if (rc == 0 && !has_role) {
		json_object_del(*row, "state");
		json_object_del(*row, "version_id");
		json_object_del(*row, "restorable_until");
		json_object_del(*row, "deleted_by_rule");
	}
	return rc;
}

/* Clients print a message unescaped, so it names a rule only in printable ASCII. */
static const char *deleting_rule(struct request *rq, const json_t *row)
{
	const char *rule = strict_json_text(row, "deleted_by_rule");

	if (rule == NULL)
		return "";
	for (const char *c = rule; *c != '\0'; c++)
		if (*c < ' ' || *c > '~')
			return " by a retention rule";
	return arena_printf(rq->arena, " by the retention rule '%s'", rule);
}

/* Clients search the message for its first two words. */
const char *await_missing_manifest_message(struct request *rq, const char *reference)
{
	const char *name = rq->repo.full, *remedy = "", *state, *digest, *until;
	json_t *row;

	/* Signing tools routinely look for tags such as sha256-HEX.sig. */
	if (!request_is(rq, METHOD_GET) || has_prefix(reference, "sha256-") ||
	    await_visible_deletion(rq, reference, &row) < 0)
		return "manifest unknown";
	state = strict_json_text(row, "state") ?: "";
	digest = row_text(row, "digest");
	until = json_string_value(json_object_get(row, "restorable_until"));
	if (strcmp(state, "gone") == 0)
		remedy = ", and can no longer be restored";
	else if (strcmp(state, "restorable") == 0)
		remedy =
			arena_printf(rq->arena,
				     "; a package admin can restore the image%s%s with "
				     "`packhouse version restore %s@%s`",
				     until != NULL ? " until " : "", until ?: "", name, digest);
	else if (strcmp(state, "live") == 0 && strchr(reference, ':') == NULL)
		remedy =
			arena_printf(rq->arena,
				     "; its image %s still exists, and `packhouse tag rollback "
				     "%s:%s` restores the tag",
				     digest, name, reference);
	return arena_printf(rq->arena, "manifest unknown: %s was deleted at %s%s%s", reference,
			    row_text(row, "deleted_at"), deleting_rule(rq, row), remedy);
}

static const char *await_renamed_message(struct request *rq)
{
	struct authorization found;
	const char *name;

	if (await_package_renamed(rq->worker->metadb, rq->arena, rq->namespace_id,
				  rq->repo.name, &name) < 0 ||
	    await_authorize(rq->worker->metadb, &rq->presented->credential, rq->repo.namespace,
			    name, NULL, &found) < 0 ||
	    found.permissions.role == ROLE_NONE ||
	    access_decide(&found.permissions, ACTION_PULL, false) != VERDICT_ALLOWED)
		return NULL;
	return arena_printf(rq->arena, "the package %s was renamed to %s/%s: use the new name",
			    rq->repo.full, rq->repo.namespace, name);
}

/* Only for those who may list the deleted package. */
static const char *await_deleted_message(struct request *rq)
{
	struct actor who = auth_actor(rq);
	json_t *row;

	if (who.account_id == 0 ||
	    !(scope_closure(rq->permissions.scopes) & SCOPE_READ_PACKAGES) ||
	    await_package_deletion(rq->worker->metadb, rq->arena, &who, rq->namespace_id,
				   rq->repo.name, &row) < 0)
		return NULL;
	return arena_printf(
		rq->arena,
		"the package %s was deleted at %s; `packhouse package restore %s` restores it",
		rq->repo.full, row_text(row, "deleted_at"), rq->repo.full);
}

const char *await_missing_package_message(struct request *rq)
{
	enum verdict verdict;

	if (rq->api_kind != API_REGISTRY || !request_is(rq, METHOD_GET) ||
	    request_param_maybe(rq, "reference") == NULL)
		return NULL;
	verdict = access_decide(&rq->permissions, ACTION_PULL, false);
	if ((verdict != VERDICT_ABSENT && verdict != VERDICT_DENIED) || rq->remote_id != 0)
		return NULL;
	return await_renamed_message(rq) ?: await_deleted_message(rq);
}
