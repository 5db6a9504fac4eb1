/* Authenticates a workload, such as a CI job or a pod, by a token of a registered issuer. */
#pragma once

#include "gateway/request/request.h"
#include "metadb/accounts/repositories.h"
#include "metadb/credentials/issuers.h"
#include "metadb/registry/lookups.h"
#include "proto/oidc/jwt.h"

struct workload {
	struct jwt token;
	struct issuer issuer;
	const json_t *names; /* oidc_job_identities(), set by await_workload_repository() */
	const char *why;     /* part of a sentence, if the token was not accepted */
};

/*
 * Checks that the token is signed by an enabled issuer, is for that issuer's audience, and is
 * valid now. ERR_DENIED: it is not. ERR_LIMIT: the client has sent too many forged tokens.
 * ERR_UNAVAILABLE: the keys cannot be fetched, or, if out->why is NULL, the database is down.
 */
int await_workload_verify(struct request *rq, const char *text,
			  struct workload *out) MUST_CHECK;

/*
 * Applies the issuer's repository rules to a verified token. ERR_DENIED: no rule matches.
 * ERR_NOT_FOUND: its repository does not exist, or a name in the token is bound to another ID.
 * w->why is set only in these two cases. Without may_register, the database is only read.
 */
int await_workload_repository(struct request *rq, struct workload *w, bool may_register,
			      struct repository *out, bool *write) MUST_CHECK;

/*
 * await_workload_verify() for a password at /token. It then sets rq->subject, and *credential
 * to the token of the first robot rule that matches, or else to a read-only token of the
 * workload's repository (unstored_token() in SQL). ERR_NOT_FOUND: there is neither.
 */
int await_workload_login(struct request *rq, const char *text, struct workload *out,
			 struct credential *credential) MUST_CHECK;
