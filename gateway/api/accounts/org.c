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

#include "gateway/api/accounts/account.h"
#include "gateway/api/accounts/account_json.h"
#include "gateway/api/kept.h"
#include "gateway/api/query.h"
#include "gateway/api/urls.h"
#include "gateway/api/viewer.h"
#include "gateway/auth/auth.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/params.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "metadb/accounts/account_changes.h"
#include "metadb/remotes/manage.h"

#define RESOURCE	"Organization"
#define DESCRIPTION_MAX 1000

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
	return auth_site_admin(rq) ||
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
	const char *mode, *create, *manage;
	json_t *actions;
	int rc = await_auth_credential(rq, &p);

	if (rc == 0)
		rc = await_authorize(rq->worker->metadb, &p.credential, a->login, "", NULL,
				     &found);
	if (rc == 0)
		rc = await_auth_changes_stopped(rq, &mode);
	if (rc < 0)
		return reply_failure(rq, rc, "looking up the caller's permissions");
	create = auth_create_denial_reason(rq, a->login, &found.permissions);
	manage = auth_owner_denial_reason(rq, a->login, s->role, s->restriction,
					  SCOPE_ADMIN_ORG);
	actions = json_object();
	api_viewer_add(actions, "create_package", mode != NULL ? mode : create, NULL);
	api_viewer_add(actions, "manage", mode != NULL ? mode : manage, NULL);
	api_viewer_add(actions, "read_audit_log",
		       auth_owner_denial_reason(rq, a->login, s->role, s->restriction,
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
					 auth_site_admin(rq), &cache);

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

/* A boolean of the body; −1: it is not there. */
static int read_switch(struct request *rq, const json_t *body, const char *field, int *status)
{
	const json_t *value = json_object_get(body, field);

	if (*status != 0 || value == NULL || json_is_null(value))
		return -1;
	if (!json_is_boolean(value))
		*status = api_json_invalid(rq, RESOURCE, field, "invalid");
	return json_is_true(value);
}

static int read_permission(struct request *rq, const json_t *body, int *status)
{
	const char *field = "default_repository_permission";
	const char *text = api_json_text(rq, body, RESOURCE, field, false, status);

	if (*status != 0 || text == NULL)
		return -1;
	for (int role = REPOSITORY_NONE; role <= REPOSITORY_ADMIN; role++)
		if (strcmp(api_org_permission(role), text) == 0)
			return role;
	*status = api_json_invalid(rq, RESOURCE, field, "invalid");
	return -1;
}

static int read_visibilities(struct request *rq, const json_t *body, int *status)
{
	const json_t *list = json_object_get(body, "package_visibilities");
	unsigned bits = 0;

	if (*status != 0 || list == NULL || json_is_null(list))
		return -1;
	for (size_t i = 0; i < json_array_size(list); i++) {
		const char *text = json_string_value(json_array_get(list, i));
		enum visibility v;

		if (text == NULL || visibility_parse(text, &v) < 0) {
			bits = 0;
			break;
		}
		bits |= 1u << v;
	}
	if (bits == 0)
		*status = api_json_invalid(rq, RESOURCE, "package_visibilities", "invalid");
	return (int)bits;
}

static int read_default_visibility(struct request *rq, const json_t *body, int *status)
{
	const char *field = "default_package_visibility";
	const char *text = api_json_text(rq, body, RESOURCE, field, false, status);
	enum visibility v = VISIBILITY_PRIVATE;

	if (*status != 0 || text == NULL)
		return -1;
	if (visibility_parse(text, &v) < 0)
		*status = api_json_invalid(rq, RESOURCE, field, "invalid");
	return (int)v;
}

/* Reads the body: 0, or the status of an error answer. */
static int read_change(struct request *rq, const json_t *body, struct organization_change *c)
{
	int status = 0;

	c->name = api_json_change(rq, body, RESOURCE, "name", API_NAME_MAX, &status);
	c->description =
		api_json_change(rq, body, RESOURCE, "description", DESCRIPTION_MAX, &status);
	c->email = api_json_change(rq, body, RESOURCE, "email", API_EMAIL_MAX, &status);
	c->base_role = read_permission(rq, body, &status);
	c->members_create = read_switch(rq, body, "members_can_create_packages", &status);
	c->visibilities = read_visibilities(rq, body, &status);
	c->default_visibility = read_default_visibility(rq, body, &status);
	c->default_inherits = read_switch(rq, body, "packages_inherit_access_default", &status);
	c->sso_required = read_switch(rq, body, "sso_required", &status);
	c->kept = api_kept_read(rq, body, &status);
	return status;
}

int api_org_patch(struct request *rq)
{
	struct account *a = &rq->org->account;
	struct actor who = auth_actor(rq);
	struct organization_change change;
	json_t *body;
	int rc, status;

	status = await_api_json(rq, &body);
	if (status == 0)
		status = api_params_unchanged(rq, "login", a->login,
					      "use PATCH /admin/organizations/ORG");
	if (status == 0)
		status = read_change(rq, body, &change);
	if (status != 0)
		return status;
	rc = await_organization_set(rq->worker->metadb, &who, a->id, &change);
	if (rc == ERR_CONFLICT)
		return api_json_wrong(rq, RESOURCE, "default_package_visibility",
				      "must be one of package_visibilities");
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
	int rc = await_organization_delete(rq->worker->metadb, &who, rq->org->account.id);

	if (rc < 0)
		return api_org_refused(rq, rc, "deleting an organization");
	return api_json_reply(rq, 202, json_object());
}

int api_org_refused(struct request *rq, int rc, const char *doing)
{
	if (rc == ERR_NOT_FOUND)
		return reply_api_error(rq, 404, "Not Found");
	if (rc == ERR_DENIED)
		return reply_api_error(rq, 403, "You must be an owner of the organization %s",
				       rq->org->account.login);
	return reply_failure(rq, rc, doing);
}
