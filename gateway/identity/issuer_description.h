/*
 * An issuer's metadata: the document /.well-known/openid-configuration (OpenID Connect
 * Discovery).
 *
 * Each worker caches the endpoints that signing in needs for gateway.issuer_keys_life, and a
 * failure for gateway.issuer_keys_pause.
 */
#pragma once

#include <jansson.h>

#include "gateway/request/worker.h"
#include "metadb/credentials/identities.h"

/*
 * The document, in the arena. ERR_UNAVAILABLE: it cannot be fetched, or it describes
 * another issuer and is in *out; the log and *why say why. -ECANCELED.
 */
int await_issuer_description(struct worker *w, struct arena *a, const struct issuer *i,
			     json_t **out, const char **why) MUST_CHECK;

/*
 * The columns of issuer_sign_in with which the issuer renews sign-ins, in the arena. NULL if
 * its document offers no renewal, or cannot be fetched.
 */
json_t *await_issuer_renewal_offer(struct worker *w, struct arena *a, const struct issuer *i);

struct issuer_places; /* of a worker */

struct issuer_places *issuer_places_new(void);
void issuer_places_free(struct issuer_places *p);

/* URLs that fetch_url_allowed() (proto/oidc/fetch.h), in the arena. */
struct issuer_endpoints {
	const char *authorization;
	const char *token;
	bool post; /* the client secret goes into the form, not into Basic */
};
/* False: the document has no usable ones. */
bool issuer_endpoints_read(const json_t *json, struct issuer_endpoints *out);
/*
 * The endpoints in the issuer's settings, otherwise those of its metadata. ERR_UNAVAILABLE,
 * -ECANCELED.
 */
int await_issuer_endpoints(struct worker *w, struct arena *a, const struct issuer *i,
			   const struct issuer_sign_in *s,
			   struct issuer_endpoints *out) MUST_CHECK;
