/* What a sign-in with GitHub adds to login_oidc.c. A refusal returns the response's status. */
#pragma once

#include "gateway/request/request.h"
#include "metadb/credentials/identities.h"
#include "metadb/credentials/issuers.h"

/* The callback URL of the GitHub App, which is registered before its issuer has an ID. */
const char *login_github_callback_url(struct request *rq);

/* Refuses a user who is in no connected organization. `message` is GitHub's, or NULL. */
int login_github_refuse_stranger(struct request *rq, const json_t *claims, const char *message);
/* Refuses a new user whose name is taken. */
int login_github_refuse_name(struct request *rq, const struct identity_entered *e,
			     const char *return_to);
/* Returns 0 if the user is not linked to an account, and otherwise refuses a second link. */
int await_login_github_unlinked(struct request *rq, const struct issuer *i,
				const struct identity_claims *c);
