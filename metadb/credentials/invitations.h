/*
 * Invitations to an organization: wrappers of identity/invitations.sql. Codes common to
 * all functions: metadb/core/metadb.h.
 */
#pragma once

#include "metadb/core/query.h"
#include "metadb/credentials/tokens.h"

#define INVITATIONS_MAX 1000 /* pending in one organization */

/* Functions that change an invitation return one of these, or an error. */
enum invitation_status {
	INVITATION_DONE,
	INVITATION_INVALID, /* unknown, used or expired, or its creator is not an owner */
	INVITATION_OFF,
	INVITATION_NO_TEAM,
	INVITATION_TOO_MANY,
	INVITATION_REDUNDANT,
	INVITATION_WRONG_METHOD,
	INVITATION_NO_IDENTITY,
	INVITATION_LOGIN_TAKEN,
	INVITATION_EMAIL_TAKEN,
	INVITATION_STATUS_COUNT,
};

/* `fields` is the body of the request. With INVITATION_DONE, sets *out to the new row. */
int await_invitation_create(struct metadb *db, struct arena *a, const struct actor *who,
			    int64_t organization, const json_t *fields,
			    const unsigned char hash[TOKEN_HASH_BYTES],
			    json_t **out) MUST_CHECK;
/* The pending invitations. Unless `team` is 0, only those that include it. */
int await_invitation_list(struct metadb *db, struct arena *a, int64_t organization,
			  int64_t team, int64_t offset, int64_t limit,
			  struct db_page *out) MUST_CHECK;
/* ERR_NOT_FOUND if the organization has no such invitation. */
int await_invitation_revoke(struct metadb *db, const struct actor *who, int64_t organization,
			    int64_t id) MUST_CHECK;

/* What the holder of the link may see; ERR_NOT_FOUND unless the invitation is valid. */
int await_invitation_find(struct metadb *db, struct arena *a,
			  const unsigned char hash[TOKEN_HASH_BYTES], json_t **out) MUST_CHECK;
int await_invitation_accept(struct metadb *db, const struct actor *who,
			    const unsigned char hash[TOKEN_HASH_BYTES]) MUST_CHECK;
/* `secret` is a password hash. If it is NULL, `browser` finds the identity request. */
int await_invitation_sign_up(struct metadb *db, const struct actor *who,
			     const unsigned char hash[TOKEN_HASH_BYTES], const json_t *fields,
			     const char *secret,
			     const unsigned char browser[TOKEN_HASH_BYTES]) MUST_CHECK;
