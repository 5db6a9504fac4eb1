/* Checks passwords against the LDAP directories, and opens sessions for their users. */
#pragma once

#include "gateway/api/sign_in/password_work.h"
#include "metadb/directory/directory.h"

/*
 * These return the status of the response that they have sent, or 0 if they have sent none.
 *
 * The first two continue an attempt that did not match a local password. A sign-in returns 0 if
 * no directory accepts the password either. A confirmation, by a user who is signed in, sets
 * `correct`.
 */
int await_directory_sign_in(struct request *rq, struct password_attempt *attempt) MUST_CHECK;
int await_directory_confirm(struct request *rq, struct password_attempt *attempt) MUST_CHECK;
/* Waits until the request may use one client at a time. */
int await_directory_slot(struct request *rq) MUST_CHECK;

/* Creates a client in the arena. Fails if the bind password cannot be decrypted. */
int directory_open(struct request *rq, struct arena *a, const json_t *config,
		   struct directory **out) MUST_CHECK;
/* The username that link_by_username matches; NULL if it would be invalid or reserved. */
const char *directory_login(struct arena *a, const json_t *user);
bool directory_user_blocked(const json_t *user);
