/*
 * Extracts the credential from a request. A personal access token is identified by its hash, a
 * bearer token by the IDs in its signed claims, and a session by its cookie.
 */
#include <string.h>
#include <strings.h>
#include <time.h>

#include "gateway/auth/auth_header.h"
#include "gateway/auth/auth_private.h"
#include "gateway/auth/bearer_cache.h"
#include "gateway/auth/imported_secret.h"
#include "gateway/auth/session.h"
#include "gateway/request/worker.h"
#include "metadb/credentials/key_watch.h"

/* Finds a token's signing key, and reloads the keys if it is unknown. */
static int await_find_signing_key(struct request *rq, int64_t id, int64_t now,
				  struct signing_key *out)
{
	const struct signing_key *k = key_watch_find(rq->worker->keys, id, now);

	if (k == NULL) {
		int rc = await_key_watch_refresh(rq->worker->keys);

		if (rc < 0)
			return rc;
		k = key_watch_find(rq->worker->keys, id, now);
	}
	if (k == NULL)
		return ERR_DENIED;
	*out = *k;
	return 0;
}

static int await_verify_bearer(struct request *rq, const char *token,
			       struct presented_credential *out)
{
	int64_t now = (int64_t)time(NULL);
	struct signing_key key;
	int64_t id;
	int rc;

	if (bearer_key_wanted(rq->arena, token, &id) < 0)
		return ERR_DENIED;
	rc = await_find_signing_key(rq, id, now, &key);
	if (rc < 0)
		return rc;
	rc = bearer_cache_verify(rq->worker->bearer_cache, rq->arena, id, key.public, token,
				 AUTH_AUDIENCE, now, &out->claims);
	if (rc < 0)
		return rc == ERR_CORRUPT ? rc : ERR_DENIED;
	out->scoped = true;
	rq->subject = out->claims.subject;
	rq->login_error = out->claims.login_error;
	if (out->claims.credential_id != 0) {
		out->credential.form = CREDENTIAL_ID;
		out->credential.token_id = out->claims.credential_id;
		out->credential.account_id = out->claims.account_id;
	}
	return 0;
}

bool auth_is_ambiguous(const struct request *rq)
{
	return http_head_field(rq->head, "Authorization") !=
	       http_head_last_field(rq->head, "Authorization");
}

static int await_parse_credential(struct request *rq, struct presented_credential *out)
{
	const char *text = request_header(rq, "Authorization");
	struct auth_header h;
	size_t len;

	if (auth_is_ambiguous(rq))
		return ERR_DENIED;
	if (text != NULL && strncasecmp(text, "Basic ", 6) == 0 && session_basic_is_ambient(rq))
		text = NULL;
	if (auth_header_parse(rq->arena, text, text == NULL ? 0 : strlen(text), &h) < 0)
		return ERR_DENIED;
	if (h.kind == AUTH_KIND_COMPACT)
		return await_verify_bearer(rq, h.secret, out);
	if (h.kind == AUTH_KIND_NONE) {
		session_credential(rq, &out->credential);
		return 0;
	}
	len = strlen(h.secret);
	if (!token_shaped(h.secret, len)) {
		int rc = rq->api_kind == API_REGISTRY
				 ? await_imported_secret_login(rq, h.user, h.secret,
							       &out->credential)
				 : ERR_DENIED;

		if (rc == ERR_DENIED && auth_looks_compact(h.secret, len))
			rq->login_error =
				"an issuer's token is a valid password only at /token";
		return rc;
	}
	rq->token_hint = h.secret + len - TOKEN_HINT_LEN;
	out->credential.form = CREDENTIAL_HASH;
	token_hash(h.secret, len, out->credential.hash);
	return 0;
}

int await_auth_credential(struct request *rq, struct presented_credential *out)
{
	struct presented_credential *kept;
	int rc;

	if (rq->presented != NULL) {
		*out = *rq->presented;
		return 0;
	}
	memset(out, 0, sizeof(*out));
	rc = await_parse_credential(rq, out);
	if (rc < 0)
		return rc;
	kept = arena_alloc(rq->arena, sizeof(*kept));
	*kept = *out;
	rq->presented = kept;
	return 0;
}

unsigned auth_token_actions(const struct presented_credential *p, const char *repository,
			    int64_t namespace_id)
{
	const struct bearer_grant *grant = bearer_grant_for(&p->claims, repository);
	unsigned actions = 0;

	if (grant != NULL && grant->namespace_id == namespace_id)
		actions = grant->actions;
	return (actions & BEARER_PUSH) != 0 ? actions | BEARER_PULL : actions;
}

/*
 * containerd requests a token for the original name and for the scope of its first challenge,
 * which may have been for another image. A grant that was issued for a local package must not
 * open a mirrored one. The original name therefore counts only if it had no local owner, or if
 * the token was also requested for the mirror's organization.
 */
unsigned auth_token_mirror_actions(const struct request *rq,
				   const struct presented_credential *p)
{
	const struct bearer_grant *grant =
		rq->mirror.name != NULL ? bearer_grant_for(&p->claims, rq->mirror.name) : NULL;

	if (grant == NULL || grant->actions != BEARER_PULL)
		return 0;
	for (size_t i = 0; i < p->claims.grant_count; i++)
		if (p->claims.grants[i].namespace_id == rq->mirror.organization_id)
			return BEARER_PULL;
	return grant->namespace_id == 0 ? BEARER_PULL : 0;
}

void auth_limit_scopes(struct permissions *s, unsigned actions)
{
	s->scopes = scope_closure(s->scopes);
	if (!(actions & BEARER_PUSH))
		s->scopes &= ~(unsigned)SCOPE_WRITE_PACKAGES;
	if (!(actions & BEARER_DELETE))
		s->scopes &= ~(unsigned)SCOPE_DELETE_PACKAGES;
}

unsigned auth_action_bit(enum action action)
{
	static const unsigned bits[] = {
		[ACTION_PULL] = BEARER_PULL,	 [ACTION_PUSH] = BEARER_PUSH,
		[ACTION_DELETE] = BEARER_DELETE, [ACTION_RESTORE] = BEARER_PUSH,
		[ACTION_SETTINGS] = BEARER_PUSH,
	};

	return bits[action];
}
