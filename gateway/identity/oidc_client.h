/*
 * The registry as an OpenID client (Core, 3.1: the authorization code flow, always with PKCE):
 * the address that a browser is sent to, and the ID token for the code that it returns with.
 */
#pragma once

#include "gateway/identity/issuer_description.h"
#include "gateway/identity/sign_in_flow.h"
#include "proto/oidc/jwt.h"
#include "proto/oidc/token_endpoint.h"

#define OIDC_CODE_MAX 4096

/* The authorization URL for the browser. */
const char *oidc_client_url(struct arena *a, const struct issuer_endpoints *e,
			    const struct issuer_sign_in *s, const struct sign_in_flow *flow,
			    const char *redirect_uri);

/* What the browser returned with. */
struct oidc_answer {
	const char *code;
	const char *redirect_uri; /* the same as before */
	const struct sign_in_flow *flow;
};

/* await_token_endpoint() for a user who waits: it retries a server error or a short rate limit
 * once. -EAGAIN: such an error remains, and *why has the provider's message. */
int await_oidc_client_request(struct worker *w, struct arena *a,
			      const struct token_endpoint *endpoint, const char *grant,
			      struct endpoint_response *out, const char **why) MUST_CHECK;

/* Exchanges the code at the issuer's endpoint, which is returned in *e. Errors as below. */
int await_oidc_client_exchange(struct worker *w, struct arena *a, const struct issuer *i,
			       const struct issuer_sign_in *s, const struct oidc_answer *answer,
			       struct issuer_endpoints *e, struct endpoint_response *out,
			       const char **why) MUST_CHECK;

/*
 * Fetches and verifies the ID token: signed by the issuer, for this client and this sign-in,
 * and valid now. ERR_DENIED: the issuer refused, or the token is not acceptable; *why has a
 * part of a sentence (in the arena). ERR_UNAVAILABLE: the issuer does not answer, or not
 * properly. -EAGAIN as above. -ECANCELED. *renewal must be zeroed, and is filled if the issuer
 * renews sign-ins.
 */
int await_oidc_client_token(struct worker *w, struct arena *a, const struct issuer *i,
			    const struct issuer_sign_in *s, const struct oidc_answer *answer,
			    struct jwt *out, struct renewal_grant *renewal,
			    const char **why) MUST_CHECK;
