/*
 * /api/v3/repos/{owner}/{repo}/ci-identities: the IDs that CI issuers have for a repository and
 * its owner.
 */
#include <string.h>

#include "gateway/api/object.h"
#include "gateway/api/tokens/repository_token.h"
#include "gateway/auth/auth.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "metadb/credentials/ci_identities.h"

#define RESOURCE "CiIdentity"

int api_ci_identity_list(struct request *rq)
{
	struct db_page found;
	struct api_page page;
	int rc, status = api_page_read(rq, &page);

	if (status != 0)
		return status;
	rc = await_ci_identity_list(rq->worker->metadb, rq->arena, rq->repository->id,
				    page.offset, page.size, &found);
	return rc < 0 ? reply_failure(rq, rc, "listing CI identities")
		      : api_objects_reply(rq, &page, &found);
}

static int reply_accepted(struct request *rq, const struct repository *r, json_t *result)
{
	const char *refusal = row_text(result, "refusal");

	if (strcmp(refusal, "denied") == 0)
		return reply_api_error(rq, 403,
				       "[owner_required owner] Only owners of %s "
				       "can replace its ID",
				       r->owner.login);
	if (strcmp(refusal, "issuer") == 0)
		return api_json_wrong(
			rq, RESOURCE, "issuer",
			"[issuer_unknown] must be the URL of a registered issuer");
	if (strcmp(refusal, "name") == 0)
		return api_json_wrong(
			rq, RESOURCE, "name",
			"[ci_name_unknown] must be a name for which this issuer has an ID; "
			"copy the command from the job's error");
	json_object_del(result, "refusal");
	return api_json_reply(rq, 200, json_incref(result));
}

int api_ci_identity_accept(struct request *rq)
{
	struct actor who = auth_actor(rq);
	struct repository r = {};
	json_t *body = NULL, *result;
	const char *id;
	int rc, status = await_own_repository(rq, &r);

	if (status == 0)
		status = await_api_json(rq, &body);
	if (status != 0)
		return status;
	(void)api_json_text(rq, body, RESOURCE, "issuer", true, &status);
	(void)api_json_text(rq, body, RESOURCE, "kind", true, &status);
	id = api_json_text(rq, body, RESOURCE, "id", !json_is_null(json_object_get(body, "id")),
			   &status);
	if (status != 0)
		return status;
	if (id != NULL && strpbrk(id, " \t\r\n/") != NULL)
		return api_json_wrong(rq, RESOURCE, "id",
				      "[ci_id_invalid] must be an ID, such as 2002, "
				      "without spaces or slashes");
	rc = await_ci_identity_accept(rq->worker->metadb, rq->arena, &who, r.id, body, &result);
	return rc < 0 ? api_failure(rq, rc, "accepting a CI identity")
		      : reply_accepted(rq, &r, result);
}
