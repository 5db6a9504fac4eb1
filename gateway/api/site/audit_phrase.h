/*
 * Searching the audit log: the qualifiers of GitHub's `phrase` that make sense here.
 *
 *   actor:ada action:package created:>=2026-01-01 repo:acme/app package:"acme/team/app"
 *   package:acme/app tag:v1    token_last_eight:3dK9x2Ab    hashed_token:"…="
 *
 * Terms are separated by blanks, and all of them must hold; values may be in double quotes.
 * Each qualifier may occur once, `created` twice. A term may also be a plain word. A minus sign
 * before a word, `actor:` or `action:` excludes the matches, and may be used repeatedly. Other
 * qualifiers are refused. Pure functions; any thread.
 */
#pragma once

#include <stdint.h>

#include "proto/base/arena.h"
#include "proto/base/err.h"

#define AUDIT_PHRASE_MAX 1024 /* bytes */
#define AUDIT_TERMS_MAX	 32   /* words and exclusions */

struct audit_phrase {
	const char *actor;  /* NULL: not given, like those below */
	const char *action; /* an event, or a category with a dot at its end */
	const char *org;    /* org: or user: */
	const char *package;
	const char *repository;
	const char *tag;
	const char *last_eight; /* token_last_eight: the last eight characters of a token */
	const char *hashed;	/* hashed_token: SHA-256 in base64, as GitHub has it */
	struct slice hash;	/* the same as bytes */
	int64_t since, until;	/* Unix seconds, `until` not included; 0: no limit */
	/* Words and exclusions, as word:TEXT, -word:TEXT, -actor:LOGIN or -action:ACTION. */
	const char *term[AUDIT_TERMS_MAX];
	size_t terms;
};

/*
 * ERR_SYNTAX with *why, a sentence for the client.
 *
 * created: a day or an RFC 3339 time. It stands alone (that day, that second), behind >, >=, <
 * or <=, or as a range with ".." (both ends included; `*` for no limit). Days are UTC.
 */
int audit_phrase_parse(struct arena *a, const char *text, struct audit_phrase *out,
		       const char **why) MUST_CHECK;
