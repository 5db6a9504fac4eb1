/*
 * Trusted issuers of OpenID Connect tokens, and the repositories and robots that their tokens
 * are for: rows of schema/tables/sign_in.sql. Codes common to all functions:
 * metadb/core/metadb.h.
 */
#pragma once

#include "metadb/core/query.h"

#define ISSUER_URL_MAX	 1024
#define ISSUER_JWKS_MAX	 (64 * 1024)
#define ISSUER_RULES_MAX (64 * 1024)

/* What is needed to verify an issuer's tokens. */
struct issuer {
	int64_t id;
	const char *url; /* exactly as in the claim iss */
	const char *audience;
	const char
		*jwks_url; /* "": from the issuer's discovery document, unless `jwks` is set */
	const char *jwks;  /* its keys; "": they are fetched */
	unsigned algorithms; /* bits of enum jwt_algorithm (proto/oidc/jwt.h) */
	const char *rules;   /* JSON, without the robot rules: gateway/identity/oidc_rules.h */
	bool enabled;
	int64_t version; /* grows with each change */
};

/* By id, or with id 0 the issuer that identities mean by this url. ERR_NOT_FOUND. */
int await_issuer_find(struct metadb *db, struct arena *a, int64_t id, const char *url,
		      struct issuer *out) MUST_CHECK;

/* The first four enabled issuers for a token's claims iss and aud. Returns their number. */
int await_issuers_for(struct metadb *db, struct arena *a, const char *url,
		      const json_t *audiences, const struct issuer **out) MUST_CHECK;
/* An issuer's robot rules in order, with the members match, token_id and account_id. */
int await_issuer_robot_rules(struct metadb *db, struct arena *a, int64_t id,
			     json_t **out) MUST_CHECK;

/* Ordered by URL; skip and max are the page. */
int await_issuer_list(struct metadb *db, struct arena *a, int64_t skip, int64_t max,
		      struct db_page *out) MUST_CHECK;
/* One row of that list, or ERR_NOT_FOUND. */
int await_issuer_get(struct metadb *db, struct arena *a, int64_t id, json_t **out) MUST_CHECK;
/* `fields` has columns of the table, and robot_rules; *id is that of the new one. ERR_CONFLICT:
 * there is an issuer with this URL and audience. */
int await_issuer_create(struct metadb *db, const struct actor *who, const json_t *fields,
			int64_t *id) MUST_CHECK;
/* Changes the given columns; the URL is `new_url`. ERR_PRECONDITION: somebody else has changed
 * it since `version`, the row's `_version`. ERR_CONFLICT: as above. ERR_NOT_FOUND. ERR_DENIED:
 * something is bound to the old URL. -EEXIST: another issuer has the sign-in at the new one. */
int await_issuer_change(struct metadb *db, const struct actor *who, int64_t id, int64_t version,
			const json_t *fields) MUST_CHECK;
int await_issuer_delete(struct metadb *db, const struct actor *who, int64_t id) MUST_CHECK;

/*
 * The number, from 1, of the first of these checked rules that would accept the jobs of
 * strangers and that the issuer does not have yet; 0 if there is none.
 */
int await_issuer_open_rule(struct metadb *db, const char *url, const json_t *rules,
			   int64_t issuer_id) MUST_CHECK;
