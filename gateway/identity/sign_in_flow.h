/*
 * A sign-in through an issuer, from the redirect to the callback: what binds it to one
 * browser.
 *
 * The registry stores nothing of it, so any gateway can finish it. The browser has a random
 * key in a cookie. `state` consists of the start time, a salt, the address to return to, and
 * an HMAC-SHA256 with that key over these and the issuer. `nonce` and the PKCE verifier (RFC
 * 7636) are other HMACs over the same. So nobody can make them without the cookie. The
 * database sees to it that a state is used only once. Pure functions; any thread.
 */
#pragma once

#include <stdint.h>

#include "proto/base/arena.h"
#include "proto/base/err.h"

#define SIGN_IN_KEY_LEN	   64  /* hexadecimal digits */
#define SIGN_IN_RETURN_MAX 512 /* bytes of the path to return to */
#define SIGN_IN_STATE_MAX  1024
#define SIGN_IN_LIFE_S	   600 /* from the redirect to the callback */

struct sign_in_flow {
	const char *return_to;
	const char *state;
	const char *nonce;
	const char *verifier;
	const char *challenge; /* of the verifier, S256 */
};

/*
 * Is it a path of this registry? It has one slash and then printable ASCII, no backslash, not
 * //.
 */
bool sign_in_return_allowed(const char *path);

bool sign_in_key_fine(const char *key, size_t len);

/* `salt`: 32 random hexadecimal digits; now: seconds since 1970; return_to is fine. */
void sign_in_begin(struct arena *a, const char *key, int64_t issuer_id, const char *return_to,
		   const char *salt, int64_t now, struct sign_in_flow *out);

/*
 * ERR_DENIED: this state was not made with this key for this issuer; -ETIMEDOUT: it is too
 * old.
 */
int sign_in_resume(struct arena *a, const char *key, int64_t issuer_id, const char *state,
		   int64_t now, struct sign_in_flow *out) MUST_CHECK;
