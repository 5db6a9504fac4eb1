/* The parts of a sign-in that only GitHub has: its callback URL and its refusals. */
#include "gateway/api/sign_in/login_github.h"

#include "gateway/http/uri.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "proto/json/strict_json.h"

const char *login_github_callback_url(struct request *rq)
{
	return arena_printf(rq->arena, "%s/login/oidc/github/callback", request_base_url(rq));
}

/* The owner of the account with a GitHub user's name is often that user, who can link it. */
int login_github_refuse_name(struct request *rq, const struct identity_entered *e,
			     const char *return_to)
{
	const char *url = arena_printf(
		rq->arena, "%s/login/oidc/github?return_to=%s&account=", request_base_url(rq),
		uri_escape(rq->arena, return_to, "/"));

	return reply_error_by_kind(
		rq, DENIED,
		"[github_username_taken login url offer _] "
		"The account %s already exists. If it is yours, link it to your GitHub "
		"account at %slink or else create the account %s at %snew",
		e->login, url, e->offer, url);
}

int await_login_github_unlinked(struct request *rq, const struct issuer *i,
				const struct identity_claims *c)
{
	const char *login;
	int rc =
		await_identity_login(rq->worker->metadb, rq->arena, i->url, c->subject, &login);

	if (rc == ERR_NOT_FOUND)
		return 0;
	if (rc < 0)
		return reply_failure(rq, rc, "looking up an identity");
	return reply_error_by_kind(
		rq, DENIED,
		"[github_linked username login] "
		"The GitHub user %s is already linked to the account %s. A site "
		"administrator can remove that link",
		c->username, login);
}

int login_github_refuse_stranger(struct request *rq, const json_t *claims, const char *message)
{
	if (message != NULL)
		return reply_error_by_kind(
			rq, DENIED,
			"[github_membership_refused username detail] "
			"GitHub does not report %s as a member of an organization that is "
			"connected to this registry, and responds: \"%s\". A site "
			"administrator can check the connection with `packhouse github test`",
			strict_json_text(claims, "preferred_username"), message);
	return reply_error_by_kind(
		rq, DENIED,
		"[github_not_member username] "
		"GitHub does not report %s as a member of an organization that is connected to "
		"this registry. Accept the organization's invitation, and sign in through its "
		"single sign-on if it has one. A site administrator can check the connection "
		"with `packhouse github test`",
		strict_json_text(claims, "preferred_username"));
}
