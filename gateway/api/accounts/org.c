/*
 * /orgs/{org}: an organization, its rules for members and packages, and deleting it.
 *
 * The fields have GitHub's names where it has them. Ours are about packages:
 *
 *   members_can_create_packages      false: only owners can
 *   package_visibilities             the allowed ones, such as ["private", "public"]
 *   default_package_visibility       of new packages; one of the allowed ones
 *   packages_inherit_access_default  do new packages with a link inherit their access?
 *   sso_required                     personal tokens must be authorized for the organization
 */
#include "gateway/api/accounts/org.h"

#include <string.h>

#include "gateway/api/accounts/account_json.h"
#include "gateway/api/changes.h"
#include "gateway/api/owner.h"
#include "gateway/api/query.h"
#include "gateway/api/viewer.h"
#include "gateway/auth/auth.h"
#include "gateway/auth/deletion.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/params.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "metadb/accounts/account_changes.h"
#include "metadb/credentials/sign_in_policy.h"
#include "metadb/remotes/manage.h"

#define RESOURCE "Organization"

struct team_actor api_org_actor(const struct request *rq)
{
	return (struct team_actor){.actor = auth_actor(rq), .site = rq->org->site};
}

/*
 * The organization {org}, or {org_id}, by which some clients remember it: 0, or the status of
 * an error answer.
 */
static int await_org(struct request *rq, struct account *out)
{
	int64_t id;
	int rc = ERR_NOT_FOUND;

	if (request_param_maybe(rq, "org_id") == NULL)
		return await_api_account(rq, "org", ACCOUNT_ORGANIZATION, out);
	if (request_param_number(rq, "org_id", &id))
		rc = await_account_by_id(rq->worker->metadb, rq->arena, id, out);
	if (rc == ERR_NOT_FOUND || (rc == 0 && out->kind != ACCOUNT_ORGANIZATION))
		return reply_api_error(rq, 404, "Not Found");
	return rc < 0 ? reply_failure(rq, rc, "looking up the organization") : 0;
}

/* What the caller is to an organization. */
struct standing {
	enum membership role;
	enum token_restriction restriction; /* of their token, for members */
};

static int await_standing(struct request *rq, const struct account *a, struct standing *out)
{
	int rc = await_membership_get(rq->worker->metadb, a->id, rq->caller->account_id,
				      &out->role);

	out->restriction = RESTRICTION_NONE;
	if (rc < 0 || out->role == MEMBERSHIP_NONE)
		return rc;
	return await_token_restriction(rq->worker->metadb, rq->caller->token_id, a->id,
				       &out->restriction);
}

/* A member or a site admin, with a token that may be used there. */
static bool is_inside(const struct request *rq, const struct standing *s)
{
	return auth_reads_site(rq) ||
	       (s->role != MEMBERSHIP_NONE && s->restriction == RESTRICTION_NONE &&
		auth_has_scopes(rq, SCOPE_READ_ORG));
}

/* Adds `viewer`: 0, or the status of an error answer. */
static int await_viewer(struct request *rq, const struct account *a, const struct standing *s,
			json_t *json)
{
	static const char *const roles[] = {
		[MEMBERSHIP_MEMBER] = "member", [MEMBERSHIP_OWNER] = "admin"};
	struct presented_credential p;
	struct authorization found;
	const char *mode, *create, *manage, *invite;
	json_t *actions;
	int rc = await_auth_credential(rq, &p);

	if (rc == 0)
		rc = await_authorize(rq->worker->metadb, &p.credential, a->login, "", NULL,
				     &found);
	if (rc == 0)
		rc = await_auth_changes_stopped(rq, &mode);
	if (rc == 0)
		rc = await_invitations_allowed(rq->worker->metadb);
	if (rc < 0)
		return reply_failure(rq, rc, "looking up the caller's permissions");
	create = auth_create_denial_reason(rq, a->login, &found.permissions);
	manage = auth_owner_denial_reason(rq, a->login, s->role, s->restriction,
					  SCOPE_ADMIN_ORG);
	invite = manage != NULL || rc == 1 ? manage : "Invitations are turned off";
	actions = json_object();
	api_viewer_add(rq, actions, "create_package", mode != NULL ? mode : create, NULL);
	api_viewer_add(rq, actions, "manage", mode != NULL ? mode : manage, NULL);
	api_viewer_add(rq, actions, "invite", mode != NULL ? mode : invite, NULL);
	api_viewer_add(rq, actions, "read_audit_log",
		       auth_audits(rq)
			       ? NULL
			       : auth_owner_denial_reason(rq, a->login, s->role, s->restriction,
							  SCOPE_READ_AUDIT_LOG),
		       NULL);
	json_object_set_new(
		json, "viewer",
		json_pack("{s:s?, s:o}", "role", roles[s->role], "actions", actions));
	return 0;
}

/* Adds `remote` if the organization is a cache that the caller may know about. */
static int await_add_cache(struct request *rq, const struct account *a, json_t *json)
{
	struct actor viewer = auth_actor(rq);
	const char *cache;
	int rc = await_remote_cache_json(rq->worker->metadb, rq->arena, a->id, &viewer,
					 auth_reads_site(rq), &cache);

	if (rc < 0)
		return reply_failure(rq, rc, "looking up the organization's cache");
	if (*cache != '\0')
		json_object_set_new(json, "remote", json_loads(cache, 0, NULL));
	return 0;
}

int api_org_get(struct request *rq)
{
	struct account a;
	struct standing standing;
	json_t *json;
	bool wanted;
	int rc, status = api_query_viewer(rq, RESOURCE, &wanted);

	if (status == 0)
		status = await_org(rq, &a);
	if (status != 0)
		return status;
	rc = await_standing(rq, &a, &standing);
	if (rc < 0)
		return reply_failure(rq, rc, "looking up the membership");
	status = await_api_profile(rq, &a, is_inside(rq, &standing), &json);
	if (status != 0)
		return status;
	status = await_add_cache(rq, &a, json);
	if (status == 0 && wanted)
		status = await_viewer(rq, &a, &standing, json);
	if (status != 0) {
		json_decref(json);
		return status;
	}
	return api_json_reply(rq, 200, json);
}

/* The role that all members have on each repository. */
static json_t *parse_base_role(const json_t *value)
{
	static const enum repository_role roles[] = {REPOSITORY_NONE, REPOSITORY_READ,
						     REPOSITORY_WRITE, REPOSITORY_ADMIN};

	for (size_t i = 0; i < countof(roles); i++)
		if (strcmp(repository_role_name(roles[i]), json_string_value(value)) == 0)
			return json_integer(roles[i]);
	return NULL;
}

static json_t *parse_creators(const json_t *value)
{
	return json_integer(json_is_true(value));
}

static json_t *parse_visibilities(const json_t *list)
{
	unsigned bits = 0;

	for (size_t i = 0; i < json_array_size(list); i++) {
		const char *text = json_string_value(json_array_get(list, i));
		enum visibility v;

		if (visibility_parse(text, &v) < 0)
			return NULL;
		bits |= 1u << v;
	}
	return json_integer(bits);
}

static const struct api_field fields[] = {
	{.name = "name"},
	{.name = "description"},
	{.name = "email"},
	{"default_repository_permission", .parse = parse_base_role, .column = "base_role"},
	{"members_can_create_packages", .parse = parse_creators, .column = "creators"},
	{"package_visibilities", .parse = parse_visibilities, .column = "visibilities"},
	{"default_package_visibility", .parse = api_parse_visibility,
	 .column = "default_visibility"},
	{"packages_inherit_access_default", .parse = api_parse_boolean,
	 .column = "default_inherits"},
	{"sso_required", .parse = api_parse_boolean},
	{},
};

/* Unlike in the fields above, null is a change: it removes the limit. */
static void copy_limit(const json_t *body, const char *name, json_t *changes)
{
	json_t *seconds = json_object_get(body, name);

	if (seconds != NULL)
		json_object_set(changes, name, seconds);
}

int api_org_patch(struct request *rq)
{
	struct account *a = &rq->org->account;
	struct actor who = auth_actor(rq);
	json_t *body = NULL, *changes;
	int rc, status;

	status = await_api_json(rq, &body);
	if (status == 0)
		status = api_params_unchanged(rq, "login", a->login,
					      "use PATCH /admin/organizations/ORG");
	changes = api_changes_read(rq, body, RESOURCE, fields, &status);
	if (status != 0)
		return status;
	copy_limit(body, "max_sign_in_age", changes);
	copy_limit(body, "max_token_lifetime", changes);
	rc = await_organization_set(rq->worker->metadb, &who, a->id, changes);
	if (rc == ERR_SYNTAX)
		return api_json_wrong(rq, RESOURCE, "max_sign_in_age",
				      "[sso_not_required] applies only to an organization "
				      "that requires single sign-on: set sso_required first");
	if (rc == ERR_CONFLICT)
		return api_json_wrong(
			rq, RESOURCE, "default_package_visibility",
			"[visibility_not_listed] must be one of package_visibilities");
	if (rc == 0)
		rc = await_account_by_id(rq->worker->metadb, rq->arena, a->id, a);
	if (rc < 0)
		return api_org_refused(rq, rc, "changing an organization");
	status = await_api_profile(rq, a, true, &body);
	return status != 0 ? status : api_json_reply(rq, 200, body);
}

int api_org_delete(struct request *rq)
{
	struct actor who = auth_actor(rq);
	int rc = await_organization_delete(rq->worker->metadb, &who, rq->org->account.id,
					   request_forced(rq));

	if (rc == ERR_FIXED_TAG)
		return await_refuse_deletion(
			rq, &(struct deletion_target){.account_id = rq->org->account.id});
	if (rc < 0)
		return api_org_refused(rq, rc, "deleting an organization");
	return api_json_reply(rq, 202, json_object());
}

int api_org_refused(struct request *rq, int rc, const char *doing)
{
	if (rc == ERR_NOT_FOUND)
		return reply_api_error(rq, 404, "Not Found");
	if (rc == ERR_DENIED)
		return reply_api_error(
			rq, 403,
			"[owner_required owner] You must be an owner of the organization %s",
			rq->org->account.login);
	return reply_failure(rq, rc, doing);
}
