/*
 * /api/v3/session/identity-request: shows and confirms the link between a provider's identity
 * and the existing account with the same email address.
 *
 * The request is found by the sign-in cookie, never by an id or a URL. Confirming it therefore
 * needs both proofs in one browser: the provider's sign-in and a session of the account. An
 * attacker has nothing to forward to the account's owner. The body repeats the identity that
 * was displayed, so a sign-in in another tab cannot replace it unnoticed.
 */
#include "gateway/api/object.h"
#include "gateway/api/sign_in/login_oidc.h"
#include "gateway/auth/auth.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "metadb/credentials/identity_requests.h"

#define RESOURCE "Identity"

static int reply_no_request(struct request *rq)
{
	return reply_api_error(rq, 404,
			       "[identity_request_expired] The request to link this identity "
			       "has expired or was not started in this browser; sign in "
			       "through the identity provider again");
}

int api_identity_request_get(struct request *rq)
{
	unsigned char browser[TOKEN_HASH_BYTES];
	struct actor who = auth_actor(rq);
	json_t *row;
	int rc;

	if (!login_oidc_browser(rq, browser))
		return reply_no_request(rq);
	rc = await_identity_request_find(rq->worker->metadb, rq->arena, browser, &who, &row);
	if (rc == ERR_NOT_FOUND)
		return reply_no_request(rq);
	if (rc < 0)
		return reply_failure(rq, rc, "looking up an identity request");
	return api_json_reply(rq, 200, api_object(rq, row));
}

int api_identity_request_confirm(struct request *rq)
{
	unsigned char browser[TOKEN_HASH_BYTES];
	struct actor who = auth_actor(rq);
	const char *issuer, *subject;
	json_t *body;
	int rc, status;

	if (rq->caller->kind != TOKEN_SESSION)
		return reply_api_error(rq, 403,
				       "A token cannot confirm an identity; sign in and use "
				       "the session cookie");
	status = await_api_json(rq, &body);
	if (status != 0)
		return status;
	issuer = api_json_text(rq, body, RESOURCE, "issuer", true, &status);
	subject = api_json_text(rq, body, RESOURCE, "subject", true, &status);
	if (status != 0)
		return status;
	if (!login_oidc_browser(rq, browser))
		return reply_no_request(rq);
	rc = await_identity_request_confirm(rq->worker->metadb, &who, browser, issuer, subject);
	if (rc == ERR_NOT_FOUND)
		return reply_no_request(rq);
	if (rc == ERR_DENIED)
		return reply_api_error(rq, 403,
				       "[identity_account_mismatch] This account cannot "
				       "confirm the identity; sign in to the account that "
				       "has the identity's email address, or ask a site "
				       "administrator");
	return rc < 0 ? reply_failure(rq, rc, "linking an identity") : reply(rq, 204);
}
