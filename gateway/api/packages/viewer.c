/*
 * Builds the `viewer` object, which lists the actions available to the caller. It uses the same
 * checks and messages as the actions themselves, so the web UI predicts their results
 * correctly.
 */
#include "gateway/api/packages/viewer.h"

#include "gateway/api/packages/download.h"
#include "gateway/api/packages/explain_text.h"
#include "gateway/api/packages/package.h"
#include "gateway/api/packages/settings.h"
#include "gateway/api/packages/version.h"
#include "gateway/api/viewer.h"
#include "gateway/auth/auth.h"
#include "gateway/auth/deletion.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "metadb/registry/quotas.h"

/* Conditions other than permissions that can block a change. */
struct obstacles {
	const char *mode;		     /* why the registry rejects changes, or NULL */
	json_t *limits;			     /* of await_package_limits() */
	struct deletion_obstacle protection; /* only of the last tagged version */
};

static int await_load_obstacles(struct request *rq, int64_t version, struct obstacles *out)
{
	int64_t person = rq->caller->repository_id == 0 ? rq->caller->account_id : 0;
	struct deletion_target target = {.package_id = rq->package_id, .version_id = version};
	int rc = await_auth_changes_stopped(rq, &out->mode);

	if (rc == 0)
		rc = await_package_limits(rq->worker->metadb, rq->arena, rq->package_id,
					  version, person, &out->limits);
	if (rc == ERR_NOT_FOUND)
		return reply_package_not_found(rq);
	if (rc < 0)
		return reply_failure(rq, rc, "looking up the caller's permissions");
	out->protection = (struct deletion_obstacle){};
	if (!row_bool(out->limits, "last_tagged"))
		return 0;
	return await_deletion_obstacle(rq, &target, &out->protection);
}

static const char *denial_reason(struct request *rq, const struct obstacles *o,
				 enum action action)
{
	return o->mode != NULL ? o->mode : auth_denial_reason(rq, action);
}

/* Some deletions are allowed only with a confirming parameter. */
static void add_delete(struct request *rq, json_t *actions, const struct obstacles *o,
		       bool of_version)
{
	const char *why = denial_reason(rq, o, ACTION_DELETE), *with = NULL;

	if (why == NULL && row_bool(o->limits, "popular")) {
		why = api_popular_words(rq, of_version);
		with = row_bool(o->limits, "owner") ? "popular=true" : NULL;
	}
	if (row_bool(o->limits, "last_tagged") && (why == NULL || with != NULL)) {
		with = why == NULL ? "force=true" : "popular=true&force=true";
		why = why == NULL ? API_LAST_TAGGED : why;
		if (o->protection.message != NULL) {
			why = o->protection.message;
			with = o->protection.forcible ? with : NULL;
		}
	}
	api_viewer_add(rq, actions, "delete", why, with);
}

static void add_settings(struct request *rq, json_t *actions, const struct obstacles *o)
{
	static const char *const names[] = {"make_private", "make_internal", "make_public"};
	const char *settings = denial_reason(rq, o, ACTION_SETTINGS);

	api_viewer_add(rq, actions, "settings", settings, NULL);
	for (int v = VISIBILITY_PRIVATE; v <= VISIBILITY_PUBLIC; v++) {
		struct settings_change change = {.there = rq->repo.namespace,
						 .visibility = (enum visibility)v};
		enum settings_refusal refusal = (enum settings_refusal)json_integer_value(
			json_array_get(json_object_get(o->limits, "refusals"), (size_t)v));
		const char *why = settings;

		if (why == NULL && refusal != 0)
			why = settings_words(rq, refusal, &change);
		api_viewer_add(rq, actions, names[v], why, NULL);
	}
}

/* Explains the user's role; JSON null for repository tokens. Returns 0 or an error. */
static int await_explain_role(struct request *rq, json_t **out)
{
	bool names = auth_may(rq, ACTION_SETTINGS) || auth_site_admin(rq);
	struct explain_text text;
	struct explanation e;
	int rc = ERR_NOT_FOUND;

	if (rq->caller->account_id != 0 && rq->caller->repository_id == 0)
		rc = await_explain_person(rq->worker->metadb, rq->arena, rq->package_id,
					  rq->caller->login, api_package_viewer(rq), &e);
	*out = NULL;
	if (rc < 0 && rc != ERR_NOT_FOUND)
		return rc;
	if (rc == 0)
		explain_person(rq->arena, &e, names, &text);
	*out = rc == 0 ? json_string(text.sentence) : json_null();
	return 0;
}

/* A caller who can pull the package has at least the read role. */
static const char *caller_role_name(const struct request *rq)
{
	if (auth_audits(rq) && !auth_may(rq, ACTION_PULL))
		return "auditor";
	return role_name(rq->permissions.role == ROLE_NONE ? ROLE_READ : rq->permissions.role);
}

void api_viewer_role_header(struct request *rq)
{
	reply_header(rq, "X-Package-Role", "%s", caller_role_name(rq));
}

int await_api_package_viewer(struct request *rq, json_t **out)
{
	struct obstacles o;
	json_t *actions, *explanation;
	const char *purge, *full = "";
	struct quota quota;
	int rc, status = await_load_obstacles(rq, 0, &o);

	if (status != 0)
		return status;
	if (denial_reason(rq, &o, ACTION_PUSH) == NULL) {
		rc = await_quota(rq->worker->metadb, rq->namespace_id, rq->package_id, false,
				 &quota);
		if (rc < 0)
			return reply_failure(rq, rc, "looking up a quota");
		if (quota_remaining(&quota) <= 0)
			full = quota.of_package ? "package" : "account";
	}
	rc = await_explain_role(rq, &explanation);
	if (rc < 0)
		return reply_failure(rq, rc, "explaining the caller's access");
	actions = json_object();
	purge = denial_reason(rq, &o, ACTION_DELETE);
	api_viewer_add(rq, actions, "push", denial_reason(rq, &o, ACTION_PUSH), NULL);
	add_delete(rq, actions, &o, false);
	api_viewer_add(rq, actions, "restore", denial_reason(rq, &o, ACTION_RESTORE), NULL);
	api_viewer_add(rq, actions, "purge",
		       purge == NULL && !row_bool(o.limits, "owner")
			       ? api_purge_words(rq, rq->repo.namespace)
			       : purge,
		       NULL);
	add_settings(rq, actions, &o);
	*out = json_pack("{s:s, s:o, s:o, s:o}", "role", caller_role_name(rq), "explanation",
			 explanation, "actions", actions, "full_quota", api_json_maybe(full));
	return 0;
}

int await_api_version_viewer(struct request *rq, int64_t version, json_t **out)
{
	struct obstacles o;
	json_t *actions;
	int status = await_load_obstacles(rq, version, &o);

	if (status != 0)
		return status;
	actions = json_object();
	api_viewer_add(rq, actions, "tag", denial_reason(rq, &o, ACTION_PUSH), NULL);
	add_delete(rq, actions, &o, true);
	*out = json_pack("{s:s, s:o}", "role", caller_role_name(rq), "actions", actions);
	return 0;
}
