/*
 * JSON Web Key Sets (RFC 7517 and 7518), and verifying signatures with them.
 *
 * Usable keys are those for the algorithms of jwt.h: RSA with 2048 to 8192 bits, EC on P-256,
 * OKP Ed25519. All others are ignored, because an issuer may well have more. One thread at a
 * time.
 */
#pragma once

#include <jansson.h>

#include "proto/oidc/jwt.h"

#define JWKS_KEYS_MAX 64
#define JWKS_TEXT_MAX (256 * 1024)

struct jwks;

/*
 * ERR_SYNTAX: this is no key set, or has no usable key; *why has a part of a sentence (in the
 * arena). Free it with jwks_free().
 */
int jwks_parse(struct arena *a, const char *text, size_t len, struct jwks **out,
	       const char **why) MUST_CHECK;
/*
 * For key sets that people give us to store: a part of a sentence if a private or symmetric
 * key is in it, otherwise NULL.
 */
const char *jwks_secret(struct arena *a, const json_t *set);
void jwks_free(struct jwks *set);
size_t jwks_count(const struct jwks *set);

/*
 * ERR_NOT_FOUND: there is no key with the token's kid and algorithm; without a kid, all
 * suitable keys are tried. ERR_DENIED: the signature is wrong.
 */
int jwks_verify(const struct jwks *set, const struct jwt *t) MUST_CHECK;
