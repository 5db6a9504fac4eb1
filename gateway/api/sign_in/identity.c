/*
 * /api/v3/admin/users/{username}/identities: the account's identities at the issuers through
 * which people sign in, and the names under which imports know it. For site admins.
 * Users list their own at /api/v3/user/identities.
 */
#include <string.h>

#include "gateway/api/owner.h"
#include "gateway/api/tokens/token.h"
#include "gateway/auth/auth.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "metadb/credentials/identities.h"
#include "metadb/directory/syntax.h"
#include "proto/base/uuid.h"

#define RESOURCE "Identity"

int api_identity_list(struct request *rq)
{
	struct db_page found;
	struct account user;
	struct api_page page;
	int rc, status = request_param_maybe(rq, "username") == NULL
				 ? await_api_self(rq, &user)
				 : await_api_account(rq, "username", ACCOUNT_USER, &user);

	if (status == 0)
		status = api_page_read(rq, &page);
	if (status != 0)
		return status;
	rc = await_identity_list(rq->worker->metadb, rq->arena, user.id, page.offset, page.size,
				 &found);
	return rc < 0 ? reply_failure(rq, rc, "listing identities")
		      : api_objects_reply(rq, &page, &found);
}

int api_identity_create(struct request *rq)
{
	struct actor who = auth_actor(rq);
	const char *issuer, *subject;
	struct account user;
	json_t *body, *made;
	bool directory;
	int rc, status = await_api_account(rq, "username", ACCOUNT_USER, &user);

	if (status == 0)
		status = await_api_json(rq, &body);
	if (status != 0)
		return status;
	/* null is a value here: then `subject` is a name that imports use for this person. */
	issuer = api_json_text(rq, body, RESOURCE, "issuer",
			       !json_is_null(json_object_get(body, "issuer")), &status);
	subject = api_json_text(rq, body, RESOURCE, "subject", true, &status);
	if (status != 0)
		return status;
	if (strlen(subject) > IDENTITY_SUBJECT_MAX)
		return api_json_wrong(rq, RESOURCE, "subject",
				      "[too_many_bytes limit] must not exceed %d bytes",
				      IDENTITY_SUBJECT_MAX);
	directory = issuer != NULL && is_directory_url(issuer);
	if (issuer == NULL || directory)
		subject = login_fold(rq->arena, subject, strlen(subject));
	/* The sync would not find any other subject, and would suspend the account. */
	if (directory && !uuid_valid(subject))
		return api_json_wrong(rq, RESOURCE, "subject",
				      "[directory_subject_invalid] must be the user's "
				      "entryUUID or objectGUID, which `packhouse directory "
				      "test` shows");
	rc = await_identity_add(rq->worker->metadb, rq->arena, &who, user.id, issuer, subject,
				&made);
	if (rc == IDENTITY_NO_ACCOUNT)
		return reply_api_error(rq, 404, "Not Found");
	if (rc == IDENTITY_NO_ISSUER)
		return api_json_wrong(rq, RESOURCE, "issuer",
				      "[issuer_not_found] must be the URL of an issuer "
				      "listed in admin/issuers. Use null if the subject is a "
				      "GitHub, GitLab, Gitea or Forgejo username (forge sync)");
	if (rc == IDENTITY_TAKEN)
		return api_json_invalid(rq, RESOURCE, "subject", "already_exists");
	if (rc < 0)
		return api_failure(rq, rc, "linking an account");
	return api_json_reply(rq, 201, api_object(rq, made));
}

int api_identity_delete(struct request *rq)
{
	struct actor who = auth_actor(rq);
	struct account user;
	int64_t id;
	int rc, status = api_token_id(rq, "id", &id);

	if (status == 0)
		status = await_api_account(rq, "username", ACCOUNT_USER, &user);
	if (status != 0)
		return status;
	rc = await_identity_remove(rq->worker->metadb, &who, user.id, id);
	return rc < 0 ? api_failure(rq, rc, "unlinking an identity") : reply(rq, 204);
}
