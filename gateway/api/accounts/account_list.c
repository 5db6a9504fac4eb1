/* Lists of accounts: users, organizations, members of organizations. */
#include <string.h>

#include "gateway/api/accounts/account_json.h"
#include "gateway/api/accounts/org.h"
#include "gateway/api/owner.h"
#include "gateway/api/page.h"
#include "gateway/api/query.h"
#include "gateway/auth/auth.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "metadb/accounts/account_list.h"

int await_api_account_search(struct request *rq, const char *part, int most, json_t *list)
{
	struct account_search q = {.part = part, .limit = most};
	int64_t next;
	json_t *rows;
	int rc = await_account_search(rq->worker->metadb, rq->arena, &q, &rows, &next);

	if (rc < 0)
		return reply_failure(rq, rc, "searching accounts");
	for (size_t i = 0; i < json_array_size(rows); i++)
		json_array_append_new(list, api_object(rq, json_array_get(rows, i)));
	return 0;
}

static int await_everybody(struct request *rq, enum account_kind kind)
{
	struct account_search q = {.organizations = kind == ACCOUNT_ORGANIZATION};
	json_t *rows;
	struct api_since page;
	int64_t next;
	int rc = api_since_read(rq, &page);

	q.part = api_query_part(rq);
	if (rc != 0)
		return rc;
	q.after = page.after;
	q.limit = page.size;
	rc = await_account_search(rq->worker->metadb, rq->arena, &q, &rows, &next);
	return rc < 0 ? reply_failure(rq, rc, "listing accounts")
		      : api_since_reply(rq, &page, api_objects(rq, rows), next);
}

int api_user_list(struct request *rq)
{
	return await_everybody(rq, 0);
}

int api_org_list(struct request *rq)
{
	return await_everybody(rq, ACCOUNT_ORGANIZATION);
}

/* May the credential list organizations? 0, or the status of an error answer. */
static int check_org_scope(struct request *rq)
{
	if (auth_has_scopes(rq, SCOPE_READ_ORG) || auth_has_scopes(rq, SCOPE_READ_USER) ||
	    auth_reads_site(rq))
		return 0;
	return reply_api_error(rq, 403, "The token provided does not have the scope read:org");
}

/* A page of the caller's organizations. 0, or the status of an error answer. */
static int await_own_orgs(struct request *rq, struct api_page *page, struct db_page *out)
{
	int rc = check_org_scope(rq);

	if (rc == 0)
		rc = api_page_read(rq, page);
	if (rc != 0)
		return rc;
	rc = await_organizations_of(rq->worker->metadb, rq->arena, rq->caller->account_id, 0,
				    rq->caller->token_id, page->offset, page->size, out);
	return rc < 0 ? reply_failure(rq, rc, "listing organizations") : 0;
}

int api_user_org_list(struct request *rq)
{
	struct db_page list;
	struct api_page page;
	int rc = await_own_orgs(rq, &page, &list);

	return rc != 0 ? rc : api_objects_reply(rq, &page, &list);
}

/*
 * Only organizations that the caller is a member of, too: strangers do not learn who belongs
 * to what.
 */
int api_user_public_org_list(struct request *rq)
{
	struct db_page list;
	struct api_page page;
	struct account user;
	int rc = await_api_account(rq, "username", ACCOUNT_USER, &user);

	if (rc == 0)
		rc = check_org_scope(rq);
	if (rc == 0)
		rc = api_page_read(rq, &page);
	if (rc != 0)
		return rc;
	rc = await_organizations_of(rq->worker->metadb, rq->arena, user.id,
				    auth_reads_site(rq) ? 0 : rq->caller->account_id,
				    rq->caller->token_id, page.offset, page.size, &list);
	if (rc < 0)
		return reply_failure(rq, rc, "listing organizations");
	return api_objects_reply(rq, &page, &list);
}

/* `state` of memberships: all are active, so `pending` finds none. */
static int read_state(struct request *rq, bool *none)
{
	const char *state = request_query(rq, "state");

	*none = state != NULL && strcmp(state, "pending") == 0;
	if (state == NULL || *none || strcmp(state, "active") == 0)
		return 0;
	return api_json_invalid(rq, "OrganizationMembership", "state", "invalid");
}

int api_user_membership_list(struct request *rq)
{
	struct db_page list;
	struct api_page page;
	struct account me;
	json_t *json;
	bool none;
	int rc = read_state(rq, &none);

	if (rc == 0)
		rc = await_own_orgs(rq, &page, &list);
	if (rc != 0)
		return rc;
	rc = await_account_by_id(rq->worker->metadb, rq->arena, rq->caller->account_id, &me);
	if (rc < 0)
		return reply_failure(rq, rc, "looking up the caller");
	json = json_array();
	for (size_t i = 0; i < json_array_size(list.rows) && !none; i++) {
		const json_t *row = json_array_get(list.rows, i);
		struct account org = account_of(json_object_get(row, ":account"));

		json_array_append_new(
			json, api_membership_json(rq, &org, &me, (int)row_int(row, "_role")));
	}
	return api_page_reply(rq, &page, json, none ? 0 : list.total);
}

/* `role` in the query: all, admin or member. */
static int read_role(struct request *rq, enum membership *out)
{
	const char *role = request_query(rq, "role");

	*out = MEMBERSHIP_NONE;
	if (role == NULL || strcmp(role, "all") == 0)
		return 0;
	*out = strcmp(role, "admin") == 0 ? MEMBERSHIP_OWNER : MEMBERSHIP_MEMBER;
	if (*out == MEMBERSHIP_OWNER || strcmp(role, "member") == 0)
		return 0;
	return api_json_invalid(rq, "OrganizationMembership", "role", "invalid");
}

/* Members with that part in their login or name: pages go on by `after`. */
static int await_member_search(struct request *rq, const char *part, enum membership role)
{
	struct account_search q = {
		.organization = rq->org->account.id, .role = role, .part = part};
	struct cursor next = {0, ""};
	struct api_after after;
	json_t *rows;
	int rc = api_after_read(rq, &after);

	if (rc != 0)
		return rc;
	q.after = after.cursor.id;
	q.limit = after.size;
	rc = await_account_search(rq->worker->metadb, rq->arena, &q, &rows, &next.id);
	return rc < 0 ? reply_failure(rq, rc, "searching members")
		      : api_after_reply(rq, api_objects(rq, rows), next.id != 0 ? &next : NULL);
}

int api_member_list(struct request *rq)
{
	struct db_page list;
	enum membership role;
	struct api_page page;
	const char *part;
	int rc = read_role(rq, &role);

	part = api_query_part(rq);
	if (rc == 0 && part != NULL)
		return await_member_search(rq, part, role);
	if (rc == 0)
		rc = api_page_read(rq, &page);
	if (rc != 0)
		return rc;
	rc = await_member_list(rq->worker->metadb, rq->arena, rq->org->account.id, role,
			       page.offset, page.size, &list);
	if (rc < 0)
		return reply_failure(rq, rc, "listing members");
	return api_objects_reply(rq, &page, &list);
}

int api_outsider_list(struct request *rq)
{
	struct db_page list;
	struct api_page page;
	int rc = api_page_read(rq, &page);

	if (rc != 0)
		return rc;
	rc = await_outside_collaborator_list(rq->worker->metadb, rq->arena, rq->org->account.id,
					     page.offset, page.size, &list);
	if (rc < 0)
		return reply_failure(rq, rc, "listing outside collaborators");
	return api_objects_reply(rq, &page, &list);
}
