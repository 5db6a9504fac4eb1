/*
 * The gateway's requests to GitHub: the identity and membership of a user who signs in, and the
 * test of a connection. `connection` is an object of await_github_get(). The HTTP client is
 * the one that sync uses.
 *
 * GitHub speaks OAuth 2 without ID tokens. The user's access token serves only these requests,
 * and is not stored.
 */
#pragma once

#include "gateway/identity/oidc_client.h"

/* The rule that creates accounts from the claims below (oidc_accounts.h). */
#define GITHUB_CREATES                                                                  \
	"{\"match\": {\"sub\": \"*\"}, \"login\": \"{preferred_username}\", \"name\": " \
	"\"{name}\", \"email\": \"{email}\"}"

/* The arena owns the members. `organizations` and `teams` are for
 * await_github_roles_grant(). */
struct github_user {
	json_t *claims; /* as in an ID token */
	json_t *organizations;
	json_t *teams;
	const char
		*message; /* GitHub's reason for a failure, fit for a stranger; may be NULL */
};

/*
 * Exchanges the code, and describes the user. Errors as in await_oidc_client_token(), and
 * ERR_NOT_FOUND, with the claims, if GitHub confirms membership in none of the connection's
 * organizations.
 */
int await_github_user(struct worker *w, struct arena *a, const struct issuer *i,
		      const struct issuer_sign_in *s, const struct oidc_answer *answer,
		      struct github_user *out, const char **why) MUST_CHECK;

/*
 * Appends a sentence to `problems` for everything that is wrong or missing, and to `notes` for
 * an optional permission. Sets the `id` of each organization that has none, and its `name` to
 * the current one. `jwt` is the App's.
 */
void await_github_check(struct worker *w, struct arena *a, const json_t *connection,
			const char *client_secret, const char *jwt, json_t *problems,
			json_t *notes);
