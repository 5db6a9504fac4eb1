/*
 * Single sign-on of organizations: the issuer through which members sign in, and the tokens
 * that are authorized for the organization.
 *
 * An organization can require it. A personal token is then treated as anonymous there until its
 * owner authorizes it in a session that was opened through the organization's issuer. Codes:
 * metadb.h.
 */
#pragma once

#include "metadb/credentials/tokens.h"

/*
 * Authorizes a token of the actor with the actor's session. ERR_NOT_FOUND: no such token;
 * ERR_DENIED: the session was not opened through the organization's issuer.
 */
int await_sso_authorize(struct metadb *db, const struct actor *who, int64_t token_id,
			int64_t organization) MUST_CHECK;
/* account_id: the owner of the token, 0: any. ERR_NOT_FOUND: it was not authorized. */
int await_sso_withdraw(struct metadb *db, const struct actor *who, int64_t account_id,
		       int64_t token_id, int64_t organization) MUST_CHECK;
/* Authorized personal tokens that are not revoked, newest first; login NULL: of all people. */
int await_sso_list(struct metadb *db, struct arena *a, int64_t organization, const char *login,
		   int64_t skip, int64_t max, struct db_page *out) MUST_CHECK;

/*
 * Organizations of a person that require single sign-on, by their logins, with the IDs of the
 * tokens that are authorized there. `signed_in`: their issuer opened the session `session`.
 */
#define SSO_DEMANDS_MAX 1000 /* pairs of an organization and a token */
int await_sso_demands(struct metadb *db, struct arena *a, int64_t person, int64_t session,
		      json_t **out) MUST_CHECK;

/* The issuer of an organization, with its `_id`. ERR_NOT_FOUND: none, or no such organization.
 */
int await_sso_issuer(struct metadb *db, struct arena *a, int64_t organization,
		     json_t **out) MUST_CHECK;
/*
 * Sets the issuer; url NULL: removes it. Another issuer than before ends all authorizations.
 * ERR_NOT_FOUND: no such organization; ERR_DENIED: the actor is not an owner; ERR_SYNTAX: there
 * is no such issuer for signing in; ERR_CONFLICT: the organization requires one.
 */
int await_sso_issuer_set(struct metadb *db, const struct actor *who, int64_t organization,
			 const char *url) MUST_CHECK;

#define SSO_HIDDEN_MAX 100

/*
 * Organizations, at most SSO_HIDDEN_MAX, whose non-public repositories are missing from the
 * list that `f` describes because the token is not authorized there.
 */
struct repository_filter;
int await_sso_hidden_organizations(struct metadb *db, struct arena *a,
				   const struct repository_filter *f, int64_t **ids,
				   size_t *count) MUST_CHECK;
