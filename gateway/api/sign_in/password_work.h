/*
 * Verifies and hashes passwords for request handlers, within two limits: failed attempts per
 * login (counted in PostgreSQL), and each client's share of the worker's hashing thread.
 *
 * Both functions return 0, or the status of the error response that they have sent.
 */
#pragma once

#include <jansson.h>

#include "gateway/identity/password.h"
#include "gateway/request/request.h"
#include "metadb/credentials/sign_in.h"

struct password_attempt {
	const char *login; /* folded */
	const char *password;
	/* The caller is authenticated as `login` already. Such attempts have counters of their
	 * own, which anonymous guesses cannot exhaust. */
	bool signed_in;
	bool new_account;   /* as in struct identity_claims */
	const json_t *body; /* of a sign-in, for the second factor */

	bool correct;
	bool suspended; /* instead of `correct`, if the account is suspended */
	struct password_row row;
	bool audited; /* as a directory user's failure */
};

/* Sets `correct` and `row`. An unknown login takes as long as a wrong password. */
int await_password_verify(struct request *rq, struct password_attempt *attempt) MUST_CHECK;
/* Audits and refuses the password of a user who is signed in. */
int await_refuse_password(struct request *rq, const char *message);
/* Responds that the client must wait after too many attempts. */
int password_refuse_throttled(struct request *rq, int seconds);
/* Validates and hashes the `password` of a request's body, for an account. `email` may be NULL.
 */
int await_password_new(struct request *rq, const json_t *body, const char *resource,
		       const char *login, const char *email,
		       char secret[PASSWORD_SECRET_MAX]) MUST_CHECK;
