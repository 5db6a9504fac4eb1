/*
 * Rules of an issuer: which repository a workload token may act for, and what it may do to
 * packages.
 *
 *   [{"match": {"repository_owner_id": "42", "ref": ["refs/heads/main", "refs/tags/v*"]},
 *     "repository": "acme/{repository_name}", "packages": "write"}, …]
 *
 * The first rule that matches decides. Each member of `match` names a claim, or with a JSON
 * pointer (RFC 6901, "/kubernetes.io/namespace") one inside another. Its value is a pattern,
 * in which * stands for any characters, or a list of patterns. A claim that is a list matches
 * if one of its elements does; numbers and booleans are compared as text. A rule without
 * conditions is refused: it would give a repository to everybody who gets tokens of this
 * issuer. `repository` is OWNER/NAME, in which {claim} is replaced by that claim's text;
 * `packages` is read or write. With `"register": true`, the exchange creates a missing
 * repository.
 *
 * A rule {"match": …, "robot": "ORG+NAME"} instead lets the workload pull as that robot. Such
 * rules apply only at /token, where they precede the others. Pure functions; any thread.
 */
#pragma once

#include <jansson.h>

#include "proto/base/arena.h"
#include "proto/base/err.h"
#include "proto/oidc/claims.h"

#define OIDC_RULES_MAX	    100
#define OIDC_CONDITIONS_MAX 16	 /* of a rule */
#define OIDC_VALUES_MAX	    1000 /* of a condition */
#define OIDC_TEXT_MAX	    1024

/* The claims with a repository's OWNER/NAME and with the IDs that survive a rename. */
extern const struct oidc_platform {
	const char *path, *id, *owner_id;
} OIDC_PLATFORMS[]; /* ends with a NULL path */

struct oidc_grant {
	const char *owner; /* folded */
	const char *repository;
	bool write;
	const json_t *rule; /* the one that matched */
};

/* ERR_SYNTAX, with the path of the invalid field and the reason (in the arena). */
int oidc_rules_check(struct arena *a, const json_t *rules, const char **field,
		     const char **why) MUST_CHECK;

/*
 * Applies checked repository rules. ERR_NOT_FOUND: none matches; ERR_SYNTAX: the rule that
 * matches does not result in OWNER/NAME.
 */
int oidc_rules_apply(struct arena *a, const json_t *rules, const json_t *claims,
		     struct oidc_grant *out) MUST_CHECK;

/*
 * Does the whole text match the pattern, in which * stands for any characters? Takes at most
 * the product of both lengths.
 */
bool oidc_pattern_matches(const char *pattern, const char *text);

/*
 * Building blocks, also for gateway/identity/oidc_accounts.h: is `match` valid, do its
 * conditions hold, and a text with {claim} replaced. That one is NULL if a claim is missing or
 * the text gets longer than OIDC_TEXT_MAX.
 */
bool oidc_match_valid(const json_t *match);
bool oidc_match_fits(struct arena *a, const json_t *match, const json_t *claims);
const char *oidc_filled_in(struct arena *a, const char *template, const json_t *claims);
/* Do its braces come in pairs, with a claim in each? */
bool oidc_template_valid(const char *template);
