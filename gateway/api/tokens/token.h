/*
 * Shared by the routes that create and list tokens.
 *
 * A token has id, note, scopes, expires_at, last_used_at, created_at, token_last_eight and
 * limits ([{namespace, package}], package null for the whole namespace; [] for no limits).
 * `token`, its text, is only in the answer to its creation.
 */
#pragma once

#include <jansson.h>

#include "gateway/api/object.h"
#include "gateway/request/request.h"
#include "metadb/credentials/tokens.h"

#define API_TOKEN_RESOURCE "Token"

/* All scopes, and those that people who are no site admins may give. */
#define API_TOKEN_SCOPES	(~0U)
#define API_TOKEN_SCOPES_PERSON (~(unsigned)(SCOPE_SITE_ADMIN | SCOPE_READ_SITE_CONFIG))

/*
 * Reads scopes (of the allowed ones), note, expires_at and limits of a body. 0, or the status
 * of an error answer (422). Texts live as long as the request. expires_at defaults to
 * api_token_expiry().
 */
int api_token_read(struct request *rq, const json_t *body, unsigned allowed,
		   struct token_new *out) MUST_CHECK;
/*
 * The expiry of a new token whose request specifies none: `fallback` (0: never) or the expiry
 * of the caller's token, whichever is earlier. The expiry of a session is ignored.
 */
int64_t api_token_expiry(const struct request *rq, int64_t fallback);
/* 422: `scopes` must be a list of some of these. */
int api_token_refuse_scopes(struct request *rq, unsigned allowed);
/* Responds with the reason why the database did not create a token. */
int api_token_refuse_verdict(struct request *rq, enum token_verdict v);

/*
 * Creates a token and responds with 201. The token cannot exceed the caller's credential in
 * scopes, limits or expiry, except that a site admin (auth_site_admin()) may issue any scope
 * and that a token may outlive a session.
 */
int await_api_token_make(struct request *rq, const struct token_new *wanted) MUST_CHECK;
/* The same without the answer; `text` receives the token. 0, or the status of an error answer.
 */
int await_api_token_issue(struct request *rq, const struct token_new *wanted,
			  char text[TOKEN_TEXT_LEN + 1], int64_t *id) MUST_CHECK;
/* Responds with 201, the row of a new token and its text. */
int api_token_reply(struct request *rq, const json_t *row, const char *text);

/* Revokes a token as await_token_revoke() does. The response lists any derived tokens. */
int await_api_token_revoke(struct request *rq, int64_t account_id, enum token_kind kind,
			   int64_t id) MUST_CHECK;

/* A path parameter that is an id: 0, or the status of an error answer (404). */
int api_token_id(struct request *rq, const char *param, int64_t *out) MUST_CHECK;

/*
 * May the caller create personal tokens? People may, in a session, with the scope user or as a
 * site admin; robots and workflows may not. Returns 0, or the status of an error response.
 */
int api_token_creator(struct request *rq) MUST_CHECK;
/*
 * Likewise for reading and changing the account's other credentials. A limited token may not,
 * because those credentials reach beyond its limits.
 */
int api_token_manager(struct request *rq) MUST_CHECK;
/*
 * Adds `sso` to the caller's own tokens: whether they count for each of their organizations
 * that require single sign-on. 0, or the status of an error answer.
 */
int await_api_sso_add(struct request *rq, json_t *tokens) MUST_CHECK;

/* The scopes that a personal token of such a user can have. */
unsigned api_token_scopes(bool site_admin, bool auditor);
