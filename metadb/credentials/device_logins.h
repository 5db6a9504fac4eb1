/* Device logins: wrappers of identity/device_logins.sql. They return an enum
 * device_status or an error. */
#pragma once

#include "metadb/credentials/tokens.h"

enum { DEVICE_CODE_SECONDS = 900, DEVICE_POLL_SECONDS = 2 };

enum device_status {
	DEVICE_OK,
	DEVICE_DISABLED,
	DEVICE_THROTTLED,
	DEVICE_EXPIRED, /* or unknown, or already used */
	DEVICE_PENDING,
	DEVICE_SLOW_DOWN,
	DEVICE_DENIED,
	DEVICE_SESSION_ENDED,
	DEVICE_TOO_MANY_TOKENS,
	DEVICE_STATUSES,
};

/* `addresses` has the format of await_sign_in_try(). */
int await_device_login_start(struct metadb *db, struct arena *a, const char *device_code,
			     const char *user_code, unsigned scopes,
			     const char *addresses) MUST_CHECK;
/* `decision` is "approve", "deny" or NULL. *out is a row for api_object(). */
int await_device_login_review(struct metadb *db, struct arena *a, const struct actor *who,
			      const char *user_code, const char *decision,
			      json_t **out) MUST_CHECK;
/* *out has the new token's `scopes` and `lifetime`. */
int await_device_login_redeem(struct metadb *db, struct arena *a, const struct actor *who,
			      const char *device_code, char token[TOKEN_TEXT_LEN + 1],
			      json_t **out) MUST_CHECK;
/* Revokes a token in the name of its account. Returns 0 for an unknown token too. */
int await_device_logout(struct metadb *db, struct arena *a, const struct actor *who,
			const char *token) MUST_CHECK;
