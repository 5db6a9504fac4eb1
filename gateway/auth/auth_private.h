/*
 * Shared by the files auth*.c, and not for others: what a package's rights are looked up for,
 * and the refusals of auth_refusal.c.
 */
#pragma once

#include "gateway/auth/auth.h"

/* A lookup of the caller's rights on the request's package, and its answer. */
struct package_check {
	const struct route_access *access;
	const struct presented_credential *presented;
	struct authorization found;
	const char *explanation; /* replaces the message for a missing or private package */
};

/* Fills c->found, from the cache (gateway/auth/auth_cached.h) or from PostgreSQL. */
int await_auth_cached_lookup(struct request *rq, struct package_check *c) MUST_CHECK;

/*
 * The actions that a bearer token grants on that package, if the namespace still has the id
 * that the token names.
 */
unsigned auth_token_actions(const struct presented_credential *p, const char *repository,
			    int64_t namespace_id);
/* BEARER_PULL if the token covers a mirror request by the name that the client wrote. */
unsigned auth_token_mirror_actions(const struct request *rq,
				   const struct presented_credential *p);
/* Removes the scopes that go beyond these actions of a bearer token. */
void auth_limit_scopes(struct permissions *s, unsigned actions);

/* The rest of await_request_authorize() for NEED_PACKAGE. */
int await_auth_package(struct request *rq, const struct route_access *access,
		       const struct presented_credential *p) MUST_CHECK;

/* The same for NEED_REPOSITORY, once the caller is known. */
int await_auth_repository(struct request *rq, const struct route_access *access) MUST_CHECK;

/*
 * Where the route is for anybody, sets rq->caller to one with the account 0. False: it is not.
 */
bool auth_set_anonymous(struct request *rq);
/*
 * An invalid credential is the cookie of a session that has ended, which browsers go on
 * sending: does it count as none here?
 */
bool auth_ignores_ended_session(struct request *rq, const struct route_access *access);
/*
 * Sets rq->caller and counts the request for the rate limits: 0, or the status of an error
 * answer.
 */
int auth_set_caller(struct request *rq, const struct caller *c) MUST_CHECK;
/* True if the route has the flag REVOKES, and the request is no dry run. */
bool auth_revokes(const struct request *rq);

/* The bit of a bearer token that an action needs. */
unsigned auth_action_bit(enum action action);

/*
 * 401 without a valid credential; with `insufficient` the bearer token lacks a scope that the
 * challenge names.
 */
int auth_refuse_401(struct request *rq, const struct route_access *access, bool insufficient);
/* 401 for an invalid credential: says whether it is unknown, expired or revoked. */
int auth_refuse_invalid(struct request *rq, const struct route_access *access,
			enum caller_state state);
/* Whether the request has several Authorization headers. None of them is ever used. */
bool auth_is_ambiguous(const struct request *rq);
int auth_refuse_ambiguous(struct request *rq, const struct route_access *access);
/* What is wrong with a credential, for its owner. */
const char *auth_wrong_state(struct request *rq, enum caller_state state);
/*
 * The answer to any verdict but VERDICT_ALLOWED: what is missing and who can grant it, as far
 * as the caller may know.
 */
int auth_refuse_package(struct request *rq, enum verdict verdict,
			const struct package_check *check);
/*
 * The package was renamed or moved. Pulls still find it; a push is told the new name, REST
 * redirects.
 */
int auth_refuse_moved(struct request *rq, const struct package_check *check);
/* 403 for a push or a tag change in a cache, and its message. */
int auth_refuse_cache_push(struct request *rq);
const char *auth_cache_push_message(struct request *rq);
/* REST: 403, the credential lacks these scopes. */
int auth_refuse_scopes(struct request *rq, unsigned scopes);

/* The messages of these refusals, which auth_denial_reason.c tells before anybody is refused.
 */
const char *auth_missing_role(struct request *rq, enum action action, bool for_repository);
const char *auth_missing_scopes(struct request *rq, unsigned scopes);
const char *auth_missing_action_scopes(struct request *rq, enum action action);
const char *auth_restriction_words(enum token_restriction restriction);
