/* Parses WWW-Authenticate, Link and RateLimit-Remaining. */
#include "proto/http/headers.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define BLANKS " \t"

static bool is_word(struct slice text, const char *word)
{
	return text.len == strlen(word) && strncasecmp(text.data, word, text.len) == 0;
}

/* Reads up to one of the delimiters, and skips the blanks that follow. */
static struct slice read_word(const char **at, const char *delimiters)
{
	struct slice word = {*at, strcspn(*at, delimiters)};

	*at += word.len;
	*at += strspn(*at, BLANKS);
	return word;
}

/*
 * Reads "=VALUE". Some registries do not quote their realm, so an unquoted value may have any
 * character except the delimiters. Returns NULL if it is unterminated, too long or not
 * printable.
 */
static const char *read_value(struct arena *a, const char **at, const char *delimiters)
{
	const char *p = *at + 1 + strspn(*at + 1, BLANKS);
	bool quoted = *p == '"', valid = true;
	char value[CHALLENGE_VALUE_MAX];
	size_t len = 0;

	for (p += quoted; *p != '\0' && strchr(quoted ? "\"" : delimiters, *p) == NULL; p++) {
		p += quoted && *p == '\\' && p[1] != '\0';
		valid = valid && len < sizeof(value) && *p >= ' ' && *p <= '~';
		if (valid)
			value[len++] = *p;
	}
	if (quoted && *p == '\0')
		valid = false;
	*at = p + (quoted && *p == '"');
	return valid ? arena_memdup(a, value, len) : NULL;
}

static void keep_better(const struct challenge *candidate, struct challenge *best)
{
	if (candidate->scheme == SCHEME_BEARER && (!candidate->realm || !*candidate->realm))
		return;
	if (candidate->scheme > best->scheme)
		*best = *candidate;
}

void challenge_parse(struct arena *a, const char *header, struct challenge *best)
{
	struct challenge current = {};
	const char *at = header;

	while (*(at += strspn(at, BLANKS ",")) != '\0') {
		struct slice word = read_word(&at, BLANKS ",=");
		const char *value;

		if (*at != '=') {
			keep_better(&current, best);
			current = (struct challenge){
				.scheme = is_word(word, "Bearer")  ? SCHEME_BEARER
					  : is_word(word, "Basic") ? SCHEME_BASIC
								   : SCHEME_UNKNOWN};
			continue;
		}
		value = read_value(a, &at, BLANKS ",");
		if (is_word(word, "realm"))
			current.realm = value;
		else if (is_word(word, "service"))
			current.service = value;
		else if (is_word(word, "scope"))
			current.scope = value;
	}
	keep_better(&current, best);
}

static bool has_action(const char *actions, struct slice action)
{
	while (*(actions += strspn(actions, ",")) != '\0') {
		struct slice word = read_word(&actions, ",");

		if (word.len == action.len && memcmp(word.data, action.data, word.len) == 0)
			return true;
	}
	return false;
}

/* Some token services read only the first scope, or only one scope for each resource. */
const char *scope_merge(struct arena *a, const char *own, const char *asked)
{
	const char *colon = strrchr(own, ':'), *others = "";
	size_t resource = colon != NULL ? (size_t)(colon + 1 - own) : 0;
	char *rest = arena_strdup(a, asked);

	for (const char *scope; (scope = strsep(&rest, " ")) != NULL;) {
		if (resource == 0 || strncmp(scope, own, resource) != 0) {
			if (*scope != '\0')
				others = arena_printf(a, "%s%s ", others, scope);
			continue;
		}
		for (scope += resource; *(scope += strspn(scope, ",")) != '\0';) {
			struct slice action = read_word(&scope, ",");

			if (!has_action(own + resource, action))
				own = arena_printf(a, "%s,%.*s", own, (int)action.len,
						   action.data);
		}
	}
	return *others != '\0' ? arena_printf(a, "%s%s", others, own) : own;
}

static bool has_next(const char *relations)
{
	while (*(relations += strspn(relations, BLANKS)) != '\0')
		if (is_word(read_word(&relations, BLANKS), "next"))
			return true;
	return false;
}

const char *link_parse_next(struct arena *a, const char *header)
{
	struct slice target = {};
	const char *at = header;

	while (*(at += strspn(at, BLANKS ",;")) != '\0') {
		struct slice name;
		const char *value;

		if (*at == '<') {
			at++;
			target = read_word(&at, ">");
			at += *at == '>';
			continue;
		}
		name = read_word(&at, BLANKS ",;=");
		value = *at == '=' ? read_value(a, &at, BLANKS ",;") : NULL;
		if (target.len > 0 && value != NULL && is_word(name, "rel") && has_next(value))
			return arena_memdup(a, target.data, target.len);
	}
	return NULL;
}

int rate_limit_parse(const char *header)
{
	size_t digits = header != NULL ? strspn(header, "0123456789") : 0;

	if (digits == 0 || digits > 9 || strchr(";, ", header[digits]) == NULL)
		return -1;
	return (int)strtol(header, NULL, 10);
}
