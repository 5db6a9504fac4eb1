/*
 * Signing in through an issuer (metadb/credentials/issuers.h): the registry's client settings
 * there, and the accounts that subjects of the issuer are linked to. Rows of
 * schema/tables/sign_in.sql. Codes common to all functions: metadb/core/metadb.h.
 */
#pragma once

#include "metadb/credentials/issuers.h"
#include "metadb/credentials/renewals.h"
#include "metadb/credentials/sign_in.h"

#define IDENTITY_SUBJECT_MAX	   255
#define ISSUER_SIGN_IN_SCOPES_MAX  1024
#define ISSUER_SIGN_IN_CREATES_MAX (16 * 1024)

/* How people sign in through one issuer. */
struct issuer_sign_in {
	const char *client_id;
	/* "": none. Needed only for requests to the issuer, never shown. */
	const char *client_secret;
	const char *authorization_url; /* "", as token_url: taken from the issuer's discovery
					  document */
	const char *token_url;
	const char *scopes; /* separated by blanks */
	const char *subject_claim;
	const char *groups_claim;
	bool renewal, renewal_consent;
	bool github; /* it is the connection to GitHub */
	const char *creates; /* JSON: gateway/identity/oidc_accounts.h; "null": no accounts are
				made */
};
/* With its issuer; the ID 0 selects the connection to GitHub. ERR_NOT_FOUND: no such issuer, or
 * it is not used for signing in. */
int await_issuer_sign_in_find(struct metadb *db, struct arena *a, int64_t issuer_id,
			      struct issuer *issuer, struct issuer_sign_in *out) MUST_CHECK;
/* The enabled issuers through which people sign in, `max` at most, named by their hosts. */
int await_issuer_sign_in_list(struct metadb *db, struct arena *a, int max,
			      json_t **out) MUST_CHECK;
/* The settings as the REST API shows them, without the secret; ERR_NOT_FOUND. */
int await_issuer_sign_in_get(struct metadb *db, struct arena *a, int64_t issuer_id,
			     json_t **out) MUST_CHECK;
/* Replaces the settings with the columns in `fields`, or their defaults. A NULL `secret` stays
 * as it is, and with `partial` so do the other columns. ERR_NOT_FOUND: no such issuer. */
int await_issuer_sign_in_set(struct metadb *db, struct arena *a, const struct actor *who,
			     int64_t issuer_id, const json_t *fields, const char *secret,
			     bool partial) MUST_CHECK;
/* Ends the sessions that were opened through it. ERR_NOT_FOUND: it was not used for signing
 * in. */
int await_issuer_sign_in_unset(struct metadb *db, const struct actor *who,
			       int64_t issuer_id) MUST_CHECK;

/* Of one account. An identity without an issuer is a name (await_external_user_find()). */
int await_identity_list(struct metadb *db, struct arena *a, int64_t account_id, int64_t skip,
			int64_t max, struct db_page *out) MUST_CHECK;

enum identity_added {
	IDENTITY_ADDED,
	IDENTITY_NO_ACCOUNT,
	IDENTITY_NO_ISSUER,
	IDENTITY_TAKEN, /* that subject of the issuer is linked to an account already */
};
/* An enum identity_added, or an error. issuer_url NULL: `subject` is the folded name of the
 * person in an external system. */
int await_identity_add(struct metadb *db, struct arena *a, const struct actor *who,
		       int64_t account_id, const char *issuer_url, const char *subject,
		       json_t **out) MUST_CHECK;
/* Ends the sessions that were opened through it, and the authorizations made in them.
 * ERR_NOT_FOUND. */
int await_identity_remove(struct metadb *db, const struct actor *who, int64_t account_id,
			  int64_t id) MUST_CHECK;

/* Who is meant by a subject of an issuer, which is given by its URL: their login.
 * ERR_NOT_FOUND.
 */
int await_identity_login(struct metadb *db, struct arena *a, const char *issuer,
			 const char *subject, const char **login) MUST_CHECK;

/* Accepts the state of a sign-in once: ERR_CONFLICT if its hash was used within `life_ms`. */
int await_sign_in_state_use(struct metadb *db, const unsigned char hash[TOKEN_HASH_BYTES],
			    int64_t life_ms) MUST_CHECK;

/*
 * Finds the account of a person by the folded name in an external system; `login` is that name
 * as a login (login_from_outside()). 0: *id and *found, the login here. ERR_NOT_FOUND: nobody,
 * and the login is free; ERR_CONFLICT: the login belongs to an account that is not known by
 * that name; *found is then empty, unless that account was created from an invitation.
 */
int await_external_user_find(struct metadb *db, struct arena *a, const char *name,
			     const char *login, int64_t *id, const char **found) MUST_CHECK;
/* 1 if the account's login was derived from another name than this one, otherwise 0. */
int await_external_name_differs(struct metadb *db, int64_t id, const char *name) MUST_CHECK;
/* Makes an account that is known by that name. email may be NULL. ERR_CONFLICT: the login is
 * taken. */
int await_external_user_create(struct metadb *db, const struct actor *who, const char *login,
			       const char *name, const char *email, int64_t *id) MUST_CHECK;

/* Sets an address from an import, if the person has none: 1, or 0 when there was nothing to do.
 * `dry`: changes nothing, answers the same. */
int await_address_import(struct metadb *db, const struct actor *who, const char *login,
			 const char *email, bool dry) MUST_CHECK;

/* What an issuer says of a person. The members from `login` on are for a new account, which is
 * made if no account is linked; login NULL: none is made. */
struct identity_claims {
	int64_t issuer_id;
	const char *subject;
	const char *subject_login; /* the subject turned into a login */
	const char *login;	   /* folded, valid and not reserved */
	const char *outside;	   /* the folded name from which `login` was made */
	const char *name;
	const char *email;
	const char *address;  /* verified by the issuer; NULL: none */
	const char *username; /* preferred_username, for display; NULL: none */
	int64_t auth_time;    /* 0: not reported */
	const char **groups;  /* NULL: the issuer has left them out */
	size_t group_count;
	struct renewal_grant renewal;
	bool new_account; /* the user has accepted identity_entered.offer */
};
enum identity_signed_in {
	IDENTITY_SIGNED_IN,
	IDENTITY_ISSUER_ENDED, /* not enabled any more */
	IDENTITY_UNKNOWN,
	IDENTITY_LOGIN_TAKEN,
	IDENTITY_SUSPENDED,
	IDENTITY_SITE_ADMIN, /* the subject would be linked to a site admin: only a site admin
				can do that */
	IDENTITY_OTHER_SUBJECT, /* the account is linked to another subject of this issuer */
};
/* The login of the session's account, or of the account that is in the way. linked: how an
 * existing account was recognised just now, "" if it was linked before. With
 * IDENTITY_UNKNOWN, "email" means that a matching account must confirm the link. */
struct identity_entered {
	const char *login;
	const char *linked;
	const char *offer; /* after a conflict, the login of a separate account; "": none */
};
/* An enum identity_signed_in, or an error. account_id and login of `wanted` are ignored. */
int await_identity_sign_in(struct metadb *db, struct arena *a, const struct actor *who,
			   const struct identity_claims *claims,
			   const struct session_new *wanted,
			   const unsigned char hash[TOKEN_HASH_BYTES],
			   struct identity_entered *out) MUST_CHECK;
