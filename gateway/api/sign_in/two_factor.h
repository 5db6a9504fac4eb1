/*
 * The second step of a request that has given a correct password. All functions return 0, or
 * the status of the error response that they have sent.
 */
#pragma once

#include <jansson.h>

#include "gateway/request/request.h"

/* The request's arena owns both members. */
struct second_factor {
	json_t *proof;		/* for the database; see identity/two_factor.sql */
	json_t *recovery_codes; /* to show once the proof is stored, or NULL */
};

/* Uses up the body's `code` if the account is enrolled, and verifies its `new_secret` if there
 * is one. account_id is 0 for an account that does not exist yet. */
int await_second_factor(struct request *rq, const json_t *body, int64_t account_id,
			struct second_factor *out) MUST_CHECK;
/* Checks the caller's local or LDAP password, and then the second factor. */
int await_reauthenticate(struct request *rq, const json_t *body,
			 struct second_factor *out) MUST_CHECK;

/* The response to a sign-in that the database has refused with ERR_DENIED. */
int two_factor_refuse_unenrolled(struct request *rq);
