/*
 * Creating accounts at the first sign-in through an issuer: for whom, and with which login.
 *
 *   {"match": {"groups": "developers"}, "login": "{preferred_username}",
 *    "name": "{name}", "email": "{email}"}
 *
 * `match` is as in gateway/identity/oidc_rules.h and never empty; {"sub": "*"} is everybody
 * whom the issuer lets in. {claim} is replaced by the text of that claim. username_derive()
 * makes a login from the result. Name and email are optional, and
 * so are the claims in them. null creates no accounts: they must be linked. An existing
 * account is never found this way. Pure functions; any thread.
 */
#pragma once

#include <jansson.h>

#include "proto/base/arena.h"
#include "proto/base/err.h"

struct oidc_person {
	const char *login;   /* valid, not reserved */
	const char *outside; /* the text that the login was made from, folded */
	const char *name;    /* "": none */
	const char *email;
};

/* Checks such a setting. ERR_SYNTAX, with the path of the invalid field and the reason. */
int oidc_accounts_check(struct arena *a, const json_t *creates, const char **field,
			const char **why) MUST_CHECK;

/*
 * Applies a checked setting. ERR_NOT_FOUND: these claims get no account; ERR_SYNTAX: a claim
 * of the login is missing. With a sentence in *why (in the arena).
 */
int oidc_accounts_apply(struct arena *a, const json_t *creates, const json_t *claims,
			struct oidc_person *out, const char **why) MUST_CHECK;
