/*
 * The public keys of issuers (metadb/credentials/issuers.h), cached by each worker.
 *
 * They are fetched when first needed, when they are older than gateway.issuer_keys_life, and
 * when a token names an unknown key; the last at most once in gateway.issuer_keys_pause, so
 * that strangers' tokens cause no traffic. If fetching fails, the old keys are used for up to
 * a day.
 */
#pragma once

#include "gateway/identity/jwks.h"
#include "gateway/request/worker.h"
#include "metadb/credentials/issuers.h"

struct issuer_keys;

struct issuer_keys *issuer_keys_new(void);
void issuer_keys_free(struct issuer_keys *k);

/* Bypasses the cache. The caller frees the set. ERR_UNAVAILABLE sets *why. -ECANCELED. */
int await_issuer_keys_fetch(struct worker *w, struct arena *a, const struct issuer *i,
			    struct jwks **out, const char **why) MUST_CHECK;

/*
 * Verifies the token's signature. ERR_DENIED: it is invalid, or ERR_NOT_FOUND: its key is
 * unknown; *why then has a part of a sentence. ERR_UNAVAILABLE: the keys cannot be fetched.
 * -ECANCELED.
 */
int await_issuer_signed(struct worker *w, const struct issuer *i, const struct jwt *t,
			const char **why) MUST_CHECK;
