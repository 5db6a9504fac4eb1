/* Builds the authorization URL, exchanges the code, and verifies the ID token. */
#include "gateway/identity/oidc_client.h"

#include <errno.h>
#include <string.h>
#include <time.h>

#include "gateway/http/uri.h"
#include "gateway/identity/issuer_keys.h"
#include "metadb/secrets/secrets.h"
#include "proto/async/task.h"
#include "proto/base/log.h"
#include "proto/json/strict_json.h"

constexpr int RETRY_AFTER_MAX = 3; /* seconds */

static const char *escaped(struct arena *a, const char *text)
{
	return uri_escape(a, text, "");
}

const char *oidc_client_url(struct arena *a, const struct issuer_endpoints *e,
			    const struct issuer_sign_in *s, const struct sign_in_flow *flow,
			    const char *redirect_uri)
{
	return arena_printf(a,
			    "%s%sresponse_type=code&client_id=%s&redirect_uri=%s&scope=%s"
			    "&state=%s&nonce=%s&code_challenge=%s&code_challenge_method=S256",
			    e->authorization, strchr(e->authorization, '?') == NULL ? "?" : "&",
			    escaped(a, s->client_id), escaped(a, redirect_uri),
			    escaped(a, s->scopes), flow->state, flow->nonce, flow->challenge);
}

int await_oidc_client_request(struct worker *w, struct arena *a,
			      const struct token_endpoint *endpoint, const char *grant,
			      struct endpoint_response *out, const char **why)
{
	int rc = await_token_endpoint(w->outgoing, a, endpoint, grant, out);
	struct endpoint_response second;

	if ((out->status >= 500 || (out->limited && out->retry_after >= 0)) &&
	    out->retry_after <= RETRY_AFTER_MAX &&
	    await_sleep(out->retry_after > 1 ? out->retry_after * 1000 : 1000) == 0 &&
	    await_token_endpoint(w->outgoing, a, endpoint, grant, &second) == 0 &&
	    /* A request that failed on the server may have used up the code. */
	    (out->limited || !endpoint_refused_grant(&second))) {
		*out = second;
		rc = 0;
	}
	if (!out->limited && (out->status < 500 || *out->description == '\0'))
		return rc;
	*why = *out->description != '\0' ? arena_strdup(a, out->description)
					 : "rate limit exceeded";
	return -EAGAIN;
}

int await_oidc_client_exchange(struct worker *w, struct arena *a, const struct issuer *i,
			       const struct issuer_sign_in *s, const struct oidc_answer *answer,
			       struct issuer_endpoints *e, struct endpoint_response *out,
			       const char **why)
{
	struct token_endpoint endpoint;
	const char *secret = s->client_secret;
	const char *grant = arena_printf(
		a, "grant_type=authorization_code&code=%s&redirect_uri=%s&code_verifier=%s",
		escaped(a, answer->code), escaped(a, answer->redirect_uri),
		answer->flow->verifier);
	int rc = await_issuer_endpoints(w, a, i, s, e);

	if (rc == 0)
		rc = secret_decrypt(a, SECRET_CLIENT_SECRET, &secret);
	if (rc < 0)
		return rc;
	endpoint = (struct token_endpoint){e->token, s->client_id, secret, e->post,
					   FETCH_TIMEOUT_MS};
	rc = await_oidc_client_request(w, a, &endpoint, grant, out, why);
	/* GitHub reports its errors with the status 200. */
	if (rc < 0 || (out->status < 400 && (!s->github || *out->error == '\0')))
		return rc;
	*why = arena_printf(a, "the identity provider rejected the authorization code%s%s",
			    *out->error != '\0' ? ": " : "", out->error);
	if (*out->description != '\0')
		*why = arena_printf(a, "%s (%s)", *why, out->description);
	log_warn("identity provider rejected an authorization code",
		 "issuer=\"%s\" status=%d error=\"%s\"", i->url, out->status, out->error);
	return ERR_DENIED;
}

static int await_tokens(struct worker *w, struct arena *a, const struct issuer *i,
			const struct issuer_sign_in *s, const struct oidc_answer *answer,
			const char **id_token, struct renewal_grant *renewal, const char **why)
{
	struct issuer_endpoints e;
	struct endpoint_response r;
	int rc = await_oidc_client_exchange(w, a, i, s, answer, &e, &r, why);

	if (rc < 0)
		return rc;
	*id_token = r.id_token;
	if (s->renewal)
		*renewal = (struct renewal_grant){
			.refresh_token = r.refresh_token != NULL ? r.refresh_token : "",
			.expires_in = r.refresh_expires_in,
			.token_url = e.token,
			.secret_in_form = e.post};
	if (*id_token != NULL)
		return 0;
	log_warn("identity provider returned no ID token", "issuer=\"%s\" status=%d", i->url,
		 r.status);
	return ERR_UNAVAILABLE;
}

int await_oidc_client_token(struct worker *w, struct arena *a, const struct issuer *i,
			    const struct issuer_sign_in *s, const struct oidc_answer *answer,
			    struct jwt *out, struct renewal_grant *renewal, const char **why)
{
	struct jwt_expected expected = {i->url, s->client_id, (int64_t)time(NULL)};
	const char *text;
	int rc = await_tokens(w, a, i, s, answer, &text, renewal, why);

	if (rc < 0)
		return rc;
	if (jwt_parse_id(a, text, strlen(text), out, why) < 0)
		return ERR_DENIED;
	*why = "the token's signature algorithm is not allowed for its issuer";
	if ((i->algorithms & out->algorithm) == 0)
		return ERR_DENIED;
	rc = await_issuer_signed(w, i, out, why);
	if (rc == ERR_NOT_FOUND)
		return ERR_DENIED;
	if (rc < 0)
		return rc;
	expected.now = (int64_t)time(NULL);
	renewal->subject = strict_json_text(out->claims, "sub");
	rc = jwt_judge(out, &expected, why);
	return rc < 0 ? rc : jwt_judge_id(out, s->client_id, answer->flow->nonce, why);
}
