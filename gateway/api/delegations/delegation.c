/*
 * …/delegations of an organization, a user and the registry: lists what acts on behalf of its
 * creator, revokes it, and takes it over.
 */
#include <string.h>

#include "gateway/api/owner.h"
#include "gateway/api/page.h"
#include "gateway/api/query.h"
#include "gateway/auth/auth.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/params.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "metadb/accounts/delegations.h"

#define RESOURCE "Delegation"

/* 0, or the status of an error response. SQL splits the same lists again. */
static int check_filters(struct request *rq)
{
	static const char *const kinds[] = {
		"workflow_token", "codespace_token", "robot_token", "personal_token",
		"password_link",  "invitation",	     "webhook",	    "alias",
		"hold",		  "remote",	     "issuer_rule", "group_mapping"};
	static const char *const states[] = {"active", "disabled", "inherited"};
	unsigned unused = 0;
	int status = api_query_words(rq, RESOURCE, "kind", kinds, countof(kinds), &unused);

	return status != 0 ? status
			   : api_query_words(rq, RESOURCE, "state", states, countof(states),
					     &unused);
}

int api_delegation_list(struct request *rq)
{
	const char *creator = request_query(rq, "creator");
	struct delegation_page found;
	struct delegation_query q;
	struct retention_owner of;
	struct api_page page;
	int rc, status = await_api_owner(rq, &of);

	if (status == 0)
		status = api_page_read(rq, &page);
	if (status == 0)
		status = check_filters(rq);
	if (status != 0)
		return status;
	q = (struct delegation_query){
		.owner = of.account_id,
		.kind = api_params_list(rq, "kind"),
		.state = api_params_list(rq, "state"),
		.creator = creator ? login_fold(rq->arena, creator, strlen(creator)) : NULL,
		.offset = page.offset,
		.limit = page.size,
	};
	rc = await_delegation_list(rq->worker->metadb, rq->arena, &q, &found);
	if (rc == ERR_NOT_FOUND)
		return api_json_wrong(
			rq, RESOURCE, "creator",
			"[user_unavailable] must be the username of an existing account");
	if (rc < 0)
		return reply_failure(rq, rc, "listing delegations");
	api_page_link(rq, &page, found.total);
	return api_json_reply_text(rq, 200, found.json, strlen(found.json));
}

/*
 * The scopes that the same effect needs on other routes: releasing a hold lets rules delete
 * images, and taking over a token equals creating one with all package scopes. A remote may
 * prune tags.
 */
static unsigned scopes_needed(const char *id, bool revoke)
{
	unsigned scopes = revoke ? 0 : SCOPE_WRITE_PACKAGES;

	if (strncmp(id, "hold-", strlen("hold-")) == 0)
		scopes |= SCOPE_DELETE_PACKAGES;
	if (strncmp(id, "token-", strlen("token-")) == 0 && !revoke)
		scopes |= SCOPE_DELETE_PACKAGES | SCOPE_REPO;
	if (strncmp(id, "remote-", strlen("remote-")) == 0)
		scopes |= revoke ? SCOPE_WRITE_PACKAGES : SCOPE_DELETE_PACKAGES;
	return scopes;
}

static int await_change_delegations(struct request *rq, bool revoke)
{
	struct actor who = auth_actor(rq);
	const char **ids;
	struct retention_owner of;
	json_t *body = NULL, *list;
	size_t count;
	int rc, status = await_api_owner(rq, &of);

	if (status == 0)
		status = await_api_json(rq, &body);
	if (status != 0)
		return status;
	list = json_object_get(body, "ids");
	count = json_array_size(list);
	if (list == NULL)
		return api_json_invalid(rq, RESOURCE, "ids", "missing_field");
	ids = arena_alloc(rq->arena, count * sizeof(*ids));
	for (size_t i = 0; i < count; i++) {
		ids[i] = json_string_value(json_array_get(list, i));
		status = auth_require_scopes(rq, scopes_needed(ids[i], revoke));
		if (status != 0)
			return status;
	}
	rc = await_delegations_change(rq->worker->metadb, &who, of.account_id, ids, count,
				      revoke);
	if (rc == ERR_FIXED_TAG)
		return reply_api_error(rq, 403,
				       "[alias_immutable] An alias cannot be revoked while "
				       "immutable tags can be pulled through it. First "
				       "remove the fixed_tags pattern that makes them "
				       "immutable. Nothing was changed");
	if (rc == ERR_DENIED)
		return reply_api_error(rq, 403,
				       "[push_rule_owner_required] Only an owner of the "
				       "account can take over a push rule. Nothing was "
				       "changed");
	if (rc < 0)
		return reply_failure(rq, rc, "changing delegations");
	if (rc > 0)
		return api_json_wrong(rq, RESOURCE, "ids",
				      "[delegation_not_found id] %s is not in this list of "
				      "delegations, or has expired; nothing was changed",
				      ids[rc - 1]);
	return reply(rq, 204);
}

int api_delegation_revoke(struct request *rq)
{
	return await_change_delegations(rq, true);
}

int api_delegation_take_over(struct request *rq)
{
	return await_change_delegations(rq, false);
}
