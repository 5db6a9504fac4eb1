/* Reads term by term, and converts values to what the database compares with. */
#include "gateway/api/site/audit_phrase.h"

#include <stdio.h>
#include <string.h>

#include "gateway/request/time.h"
#include "proto/model/base64.h"
#include "proto/model/token_shape.h"

constexpr int DAY = 86400;
constexpr int HASH_BYTES = 32;

/* A day or a second: its beginning, and the end, which is no longer part of it. */
struct moment {
	int64_t first, end;
};

static int read_moment(const char *text, struct moment *out)
{
	char whole[32];
	bool day = strlen(text) == 10;

	if (day) {
		snprintf(whole, sizeof(whole), "%sT00:00:00Z", text);
		text = whole;
	}
	if (rfc3339_parse(text, &out->first) < 0)
		return ERR_SYNTAX;
	out->end = out->first + (day ? DAY : 1);
	return 0;
}

static void narrow(struct audit_phrase *p, int64_t since, int64_t until)
{
	if (since != 0 && since > p->since)
		p->since = since;
	if (until != 0 && (p->until == 0 || until < p->until))
		p->until = until;
}

/* FROM..TO, either may be `*`. */
static int read_range(struct arena *a, const char *text, const char *dots,
		      struct audit_phrase *out)
{
	const char *from = arena_memdup(a, text, (size_t)(dots - text));
	struct moment first = {0, 0}, last = {0, 0};

	if (strcmp(from, "*") != 0 && read_moment(from, &first) < 0)
		return ERR_SYNTAX;
	if (strcmp(dots + 2, "*") != 0 && read_moment(dots + 2, &last) < 0)
		return ERR_SYNTAX;
	narrow(out, first.first, last.end);
	return 0;
}

static int read_created(struct arena *a, const char *text, struct audit_phrase *out)
{
	const char *dots = strstr(text, "..");
	size_t sign = strspn(text, "<>=");
	struct moment m;

	if (dots != NULL)
		return read_range(a, text, dots, out);
	if (read_moment(text + sign, &m) < 0)
		return ERR_SYNTAX;
	if (sign == 0)
		narrow(out, m.first, m.end);
	else if (strncmp(text, ">=", sign) == 0 && sign == 2)
		narrow(out, m.first, 0);
	else if (strncmp(text, "<=", sign) == 0 && sign == 2)
		narrow(out, 0, m.end);
	else if (sign == 1 && *text == '>')
		narrow(out, m.end, 0);
	else if (sign == 1 && *text == '<')
		narrow(out, 0, m.first);
	else
		return ERR_SYNTAX;
	return 0;
}

static const char *read_action(struct arena *a, const char *text)
{
	return strchr(text, '.') != NULL ? text : arena_printf(a, "%s.", text);
}

/* One term. */
static int take(struct arena *a, const char *key, const char *value, struct audit_phrase *out,
		const char **why)
{
	const struct {
		const char *key;
		const char **to;
	} known[] = {
		{"actor", &out->actor},
		{"action", &out->action},
		{"org", &out->org},
		{"user", &out->org},
		{"package", &out->package},
		{"repo", &out->repository},
		{"tag", &out->tag},
		{"token_last_eight", &out->last_eight},
		{"hashed_token", &out->hashed},
	};

	if (strcmp(key, "created") == 0 && read_created(a, value, out) == 0)
		return 0;
	for (size_t i = 0; i < countof(known); i++) {
		if (strcmp(key, known[i].key) != 0)
			continue;
		if (*known[i].to != NULL) {
			*why = arena_printf(a,
					    "[qualifier_repeated] the search phrase contains "
					    "the qualifier %s: more than once",
					    key);
			return ERR_SYNTAX;
		}
		*known[i].to = strcmp(key, "action") == 0 ? read_action(a, value) : value;
		return 0;
	}
	if (strcmp(key, "created") == 0) {
		*why = arena_printf(a,
				    "[phrase_time_invalid] invalid time in the search "
				    "phrase: %s; use a form such as created:>=2026-01-31 or "
				    "created:2026-01-01..2026-01-31",
				    value);
		return ERR_SYNTAX;
	}
	*why = arena_printf(a,
			    "[qualifier_unknown] unknown qualifier in the search phrase: %s; "
			    "the valid qualifiers are ",
			    key);
	for (size_t i = 0; i < countof(known); i++)
		*why = arena_printf(a, "%s%s, ", *why, known[i].key);
	*why = arena_printf(a, "%screated", *why);
	return ERR_SYNTAX;
}

/* A plain word, whose key is NULL, or an excluded term. */
static int add_term(struct arena *a, bool excluded, const char *key, const char *value,
		    struct audit_phrase *out, const char **why)
{
	bool action = key != NULL && strcmp(key, "action") == 0;

	if (key != NULL && !action && strcmp(key, "actor") != 0) {
		*why = "[exclusion_invalid] only actor:, action: and plain words can be "
		       "excluded with a minus sign";
		return ERR_SYNTAX;
	}
	if (out->terms == AUDIT_TERMS_MAX) {
		*why = arena_printf(a,
				    "[too_many_terms] the search phrase must not exceed %d "
				    "words and exclusions",
				    AUDIT_TERMS_MAX);
		return ERR_SYNTAX;
	}
	out->term[out->terms++] =
		arena_printf(a, "%s%s:%s", excluded ? "-" : "", key != NULL ? key : "word",
			     action ? read_action(a, value) : value);
	return 0;
}

/* The error does not repeat the value: it may be a whole token. */
static int check_token(struct arena *a, struct audit_phrase *out, const char **why)
{
	*why = "[token_suffix_invalid] token_last_eight: must be followed by the last eight "
	       "characters of a token (letters and digits); never put a complete token in a "
	       "URL";
	if (out->last_eight != NULL && !token_hint_shaped(out->last_eight))
		return ERR_SYNTAX;
	*why = "[token_hash_invalid] hashed_token: must be followed by the base64-encoded "
	       "SHA-256 hash of a token; compute it with: printf %s TOKEN | openssl dgst "
	       "-sha256 -binary | base64";
	if (out->hashed != NULL && (base64_decode(a, BASE64_STANDARD, out->hashed,
						  strlen(out->hashed), &out->hash) < 0 ||
				    out->hash.len != HASH_BYTES))
		return ERR_SYNTAX;
	*why = "[token_qualifiers_conflict] token_last_eight: and hashed_token: cannot be "
	       "combined";
	return out->last_eight != NULL && out->hashed != NULL ? ERR_SYNTAX : 0;
}

/* The value at *at, up to a blank or the closing quote; NULL: the quote is missing. */
static const char *read_value(struct arena *a, const char **at)
{
	bool quoted = **at == '"';
	const char *from = *at + quoted;
	size_t len = strcspn(from, quoted ? "\"" : " \t");

	if (quoted && from[len] == '\0')
		return NULL;
	*at = from + len + quoted;
	return len == 0 ? NULL : arena_memdup(a, from, len);
}

/* A digest, or its beginning, is a plain word although it contains a colon. */
static bool is_digest(const char *term)
{
	return strncmp(term, "sha256:", 7) == 0 || strncmp(term, "sha512:", 7) == 0;
}

int audit_phrase_parse(struct arena *a, const char *text, struct audit_phrase *out,
		       const char **why)
{
	memset(out, 0, sizeof(*out));
	if (strlen(text) > AUDIT_PHRASE_MAX) {
		*why = arena_printf(a, "[too_large] the search phrase must not exceed %d bytes",
				    AUDIT_PHRASE_MAX);
		return ERR_SYNTAX;
	}
	for (const char *at = text + strspn(text, " \t"); *at != '\0';
	     at += strspn(at, " \t")) {
		bool excluded = *at == '-';
		size_t len = strcspn(at += excluded, ": \t\"");
		bool qualified = len > 0 && at[len] == ':' && !is_digest(at);
		const char *key = qualified ? arena_memdup(a, at, len) : NULL;
		const char *value;

		at += key != NULL ? len + 1 : 0;
		value = read_value(a, &at);
		if (value == NULL && key == NULL) {
			*why = "[phrase_incomplete] the search phrase has an empty term or "
			       "an unclosed quote";
			return ERR_SYNTAX;
		}
		if (value == NULL) {
			*why = arena_printf(a,
					    "[qualifier_empty] the search phrase has no "
					    "value for the qualifier %s:",
					    key);
			return ERR_SYNTAX;
		}
		if ((excluded || key == NULL ? add_term(a, excluded, key, value, out, why)
					     : take(a, key, value, out, why)) < 0)
			return ERR_SYNTAX;
	}
	return check_token(a, out, why);
}
