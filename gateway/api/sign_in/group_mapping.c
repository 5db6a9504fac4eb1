/*
 * …/group-mappings of an organization and of the site: the roles that groups grant.
 * …/dormant-grants: the direct grants of users whose membership a mapping has ended.
 */
#include <string.h>

#include "gateway/api/accounts/org.h"
#include "gateway/api/object.h"
#include "gateway/api/owner.h"
#include "gateway/api/query.h"
#include "gateway/api/tokens/token.h"
#include "gateway/auth/auth.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "metadb/accounts/group_mappings.h"
#include "metadb/directory/syntax.h"
#include "proto/json/strict_json.h"

#define RESOURCE "GroupMapping"

static const char *fold_slug(struct request *rq, const char *slug)
{
	return slug == NULL ? NULL : login_fold(rq->arena, slug, strlen(slug));
}

static int refuse_actor(struct request *rq)
{
	return reply_api_error(
		rq, 403,
		"[group_role_denied] Only someone who can grant a role can map a group to it");
}

int api_group_mapping_list(struct request *rq)
{
	struct retention_owner of;
	struct db_page found;
	struct api_page page;
	bool auditors = false;
	int rc, status = await_api_owner(rq, &of);

	if (status == 0 && of.account_id == 0)
		status = api_query_flag(rq, RESOURCE, "auditors", &auditors);
	if (status == 0)
		status = api_page_read(rq, &page);
	if (status != 0)
		return status;
	rc = await_group_mapping_list(rq->worker->metadb, rq->arena, of.account_id, auditors,
				      fold_slug(rq, request_query(rq, "team")), page.offset,
				      page.size, &found);
	return rc < 0 ? reply_failure(rq, rc, "listing group mappings")
		      : api_objects_reply(rq, &page, &found);
}

/* Returns 0, or the status of an error response. */
static int read_mapping(struct request *rq, const json_t *body, struct group_mapping *m)
{
	const char *role = strict_json_text(body, "role");
	int status = 0;

	m->issuer = api_json_text(rq, body, RESOURCE, "issuer", true, &status);
	m->group = api_json_text(rq, body, RESOURCE, "group", true, &status);
	m->team = fold_slug(rq, strict_json_text(body, "team"));
	m->manages = role == NULL ? m->organization == 0
				  : strcmp(role, "member") != 0 && strcmp(role, "auditor") != 0;
	if (status != 0)
		return status;
	if (is_directory_url(m->issuer))
		m->group = directory_dn_normalize(rq->arena, m->group);
	if (m->group == NULL)
		return api_json_wrong(rq, RESOURCE, "group",
				      "[dn_invalid] must be the full DN of a directory's "
				      "group, such as "
				      "cn=developers,ou=groups,dc=example,dc=org");
	if (strlen(m->group) > GROUP_NAME_MAX)
		return api_json_wrong(rq, RESOURCE, "group",
				      "[too_many_bytes limit] must not exceed %d bytes",
				      GROUP_NAME_MAX);
	if (role != NULL && strcmp(role, m->team != NULL ? "admin" : "maintainer") == 0)
		return api_json_wrong(rq, RESOURCE, "role",
				      "[group_role_invalid] must be member or maintainer "
				      "with a team, and member or admin (owner) without one");
	return 0;
}

int api_group_mapping_set(struct request *rq)
{
	struct actor who = auth_actor(rq);
	struct retention_owner of;
	struct group_mapping m;
	json_t *body, *row;
	int rc, status = await_api_owner(rq, &of);

	m.organization = of.account_id;
	if (status == 0)
		status = await_api_json(rq, &body);
	if (status == 0)
		status = read_mapping(rq, body, &m);
	if (status != 0)
		return status;
	rc = await_group_mapping_set(rq->worker->metadb, rq->arena, &who, &m, &row);
	switch (rc) {
	case MAPPING_CREATED:
	case MAPPING_EXISTED:
		return api_json_reply(rq, rc == MAPPING_CREATED ? 201 : 200,
				      api_object(rq, row));
	case MAPPING_DENIED:
		return refuse_actor(rq);
	case MAPPING_NO_ISSUER:
		return api_json_wrong(rq, RESOURCE, "issuer",
				      "[issuer_not_found] must be the exact URL of an "
				      "identity provider or directory through which users "
				      "sign in");
	case MAPPING_NO_TEAM:
		return api_json_wrong(
			rq, RESOURCE, "team",
			"[team_not_found] must be the slug of a team of this organization");
	case MAPPING_TOO_MANY:
		return api_json_wrong(rq, RESOURCE, "group",
				      "[limit_reached limit] cannot be mapped, because there "
				      "are already %d mappings",
				      GROUP_MAPPINGS_MAX);
	default:
		return api_failure(rq, rc, "mapping a group");
	}
}

int api_group_mapping_delete(struct request *rq)
{
	struct actor who = auth_actor(rq);
	struct retention_owner of;
	int64_t id;
	int rc, status = api_token_id(rq, "id", &id);

	if (status == 0)
		status = await_api_owner(rq, &of);
	if (status != 0)
		return status;
	rc = await_group_mapping_delete(rq->worker->metadb, &who, of.account_id, id);
	if (rc == ERR_DENIED)
		return refuse_actor(rq);
	return rc < 0 ? api_failure(rq, rc, "deleting a group mapping") : reply(rq, 204);
}

int api_dormant_grant_list(struct request *rq)
{
	struct actor who = auth_actor(rq);
	struct db_page found;
	struct api_page page;
	int rc, status = api_page_read(rq, &page);

	if (status != 0)
		return status;
	rc = await_dormant_grant_list(rq->worker->metadb, rq->arena, &who, rq->org->account.id,
				      page.offset, page.size, &found);
	return rc < 0 ? reply_failure(rq, rc, "listing dormant grants")
		      : api_objects_reply(rq, &page, &found);
}

int api_dormant_grant_delete(struct request *rq)
{
	struct actor who = auth_actor(rq);
	int64_t id;
	int rc, status = api_token_id(rq, "id", &id);

	if (status != 0)
		return status;
	rc = await_dormant_grants_delete(rq->worker->metadb, &who, rq->org->account.id, id, 0);
	return rc < 0 ? api_org_refused(rq, rc, "deleting a dormant grant") : reply(rq, 204);
}
