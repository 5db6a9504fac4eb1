/*
 * Logins with the username and secret that a robot had in Harbor.
 *
 * Such a secret can be a weak password, so it is stored only as Harbor's salted PBKDF2 hash,
 * and guesses are limited. A correct secret yields the IDs of an ordinary robot token, whose
 * state and permissions the caller looks up as for a bearer token.
 */
#pragma once

#include "gateway/request/request.h"
#include "metadb/registry/lookups.h"

/* Creates the memory that a gateway's workers share. The parent calls it before it forks. */
void imported_secret_setup(void);

/* 1 to IMPORTED_USERNAME_MAX bytes of UTF-8, without colons and control characters. */
bool imported_username_valid(const char *username);

/*
 * Returns 0 and the credential; ERR_DENIED for an unknown username or a wrong secret;
 * ERR_LIMIT after too many guesses; -EBUSY if too many logins are waiting; or the codes of
 * metadb/core/metadb.h.
 */
int await_imported_secret_login(struct request *rq, const char *username, const char *secret,
				struct credential *out) MUST_CHECK;

/* Responds to a failed check of any credential, unless the result was ERR_DENIED. */
int auth_reply_unchecked(struct request *rq, int rc);
