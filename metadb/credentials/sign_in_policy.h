/*
 * The site's sign-in policy and the audit of failed sign-ins: wrappers of
 * identity/sign_in_policy.sql. Codes common to all functions: metadb/core/metadb.h.
 */
#pragma once

#include "metadb/core/query.h"

/* The response of GET /admin/sign-in-policy, as a row for api_object(). */
int await_sign_in_policy_get(struct metadb *db, struct arena *a, json_t **out) MUST_CHECK;

enum sign_in_policy_status {
	SIGN_IN_POLICY_SET,
	SIGN_IN_POLICY_NO_USER,
	SIGN_IN_POLICY_LOCKOUT, /* no site administrator could sign in */
};
/* Returns such a status, or an error. With SIGN_IN_POLICY_NO_USER, sets *unknown. */
int await_sign_in_policy_set(struct metadb *db, struct arena *a, const struct actor *who,
			     const json_t *changes, const char **unknown) MUST_CHECK;
int await_emergency_account_add(struct metadb *db, const char *login) MUST_CHECK;

/* Returns 1 if this account may use a password (0: any account may), and otherwise 0. */
int await_password_allowed(struct metadb *db, int64_t account_id) MUST_CHECK;
/* Returns 1 if the API refuses guessable new passwords, and otherwise 0. */
int await_strong_passwords_required(struct metadb *db) MUST_CHECK;
/* Returns 1 if owners may create invitations, and otherwise 0. */
int await_invitations_allowed(struct metadb *db) MUST_CHECK;

/* These audit a failed sign-in. They log their own errors, which do not change the response. */
void await_password_failed(struct metadb *db, const struct actor *who, const char *login);
/* `subject` is NULL unless the issuer has authenticated the user. */
void await_provider_failed(struct metadb *db, const struct actor *who, int64_t issuer_id,
			   const char *subject, const char *reason);
