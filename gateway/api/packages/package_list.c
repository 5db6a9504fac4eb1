/*
 * GET …/packages of an organization, any account or the caller: the packages that the caller
 * may read, newest first. Also GET …/docker/conflicts.
 */
#include <string.h>

#include "gateway/api/owner.h"
#include "gateway/api/packages/package.h"
#include "gateway/api/packages/package_filter.h"
#include "gateway/api/packages/package_query.h"
#include "gateway/api/page.h"
#include "gateway/auth/auth.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"

/*
 * A token that is not authorized for the organization's single sign-on sees public packages
 * only: a header tells clients of GitHub that more may exist.
 */
static int await_note_sso(struct request *rq, const struct account *owner)
{
	enum token_restriction restriction;
	int rc = await_token_restriction(rq->worker->metadb, rq->caller->token_id, owner->id,
					 &restriction);

	if (rc < 0)
		return reply_failure(rq, rc, "looking up the limits of the token");
	if ((restriction == RESTRICTION_SSO || restriction == RESTRICTION_SIGN_IN) &&
	    !auth_audits(rq))
		reply_header(rq, "X-GitHub-SSO", "partial-results; organizations=%lld",
			     (long long)owner->id);
	return 0;
}

static int await_numbered(struct request *rq, const struct account *owner, bool none)
{
	struct package_reader who = api_package_reader(rq, owner->id);
	struct db_page found;
	unsigned visibilities = 0;
	struct api_page page;
	int rc, status = api_package_filter_visibility(rq, &visibilities);

	if (status == 0)
		status = api_page_read(rq, &page);
	if (status == 0)
		status = await_note_sso(rq, owner);
	if (status != 0)
		return status;
	if (none)
		return api_page_reply(rq, &page, json_array(), 0);
	rc = await_package_page(rq->worker->metadb, rq->arena, &who, owner->id, visibilities,
				&(struct list_part){page.offset, page.size}, &found);
	if (rc < 0)
		return reply_failure(rq, rc, "listing packages");
	return api_page_reply(rq, &page, api_package_list_json(rq, found.rows), found.total);
}

static int await_list(struct request *rq, const struct account *owner)
{
	struct package_query q = {.namespace_id = owner->id};
	bool none = false;
	int status = api_package_filter_scope(rq);

	if (status == 0)
		status = api_package_filter_type(rq, true, &none);
	if (status != 0)
		return status;
	if (none || !api_package_query_wanted(rq))
		return await_numbered(rq, owner, none);
	status = await_note_sso(rq, owner);
	return status != 0 ? status : await_api_package_query(rq, &q, auth_audits(rq));
}

int api_org_package_list(struct request *rq)
{
	struct account owner;
	int status = await_api_account(rq, "org", ACCOUNT_ORGANIZATION, &owner);

	return status != 0 ? status : await_list(rq, &owner);
}

/* Finds organizations, too: older clients use this path for all owners. */
int api_user_package_list(struct request *rq)
{
	struct account owner;
	int status = await_api_account(rq, "username", 0, &owner);

	return status != 0 ? status : await_list(rq, &owner);
}

int api_own_package_list(struct request *rq)
{
	struct account owner;
	int status = await_api_self(rq, &owner);

	return status != 0 ? status : await_list(rq, &owner);
}

/* Packages that could not be moved from GitHub's older Docker registry: none here. */
static int reply_conflicts(struct request *rq)
{
	int status = api_package_filter_scope(rq);

	return status != 0 ? status : api_json_reply(rq, 200, json_array());
}

int api_org_docker_conflicts(struct request *rq)
{
	struct account owner;
	int status = await_api_account(rq, "org", ACCOUNT_ORGANIZATION, &owner);

	return status != 0 ? status : reply_conflicts(rq);
}

int api_user_docker_conflicts(struct request *rq)
{
	struct account owner;
	int status = await_api_account(rq, "username", 0, &owner);

	return status != 0 ? status : reply_conflicts(rq);
}

int api_own_docker_conflicts(struct request *rq)
{
	return reply_conflicts(rq);
}
