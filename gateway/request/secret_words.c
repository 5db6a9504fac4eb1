/* Names are compared as a parser of queries would read them, escapes and all. */
#include "gateway/request/secret_words.h"

#include <string.h>

#include "gateway/http/uri.h"
#include "proto/base/hex.h"

constexpr int NAME_MAX_BYTES = 128;

/* In a name, wherever it stands: old_password, user[password], X-Auth-Token. */
static const char *const parts[] = {
	"password", "passwd",  "passphrase", "secret",	    "token",	 "credential",
	"apikey",   "api_key", "api-key",    "private_key", "assertion", "authorization",
};
/* The whole of a name: many harmless ones hold these. */
static const char *const wholes[] = {"key", "pwd", "pass", "auth", "code", "jwt"};
/* docker asks whether it may have a second token, and says no more by it. */
static const char harmless[] = "offline_token";

bool secret_word(const char *name)
{
	if (strcmp(name, harmless) == 0)
		return false;
	for (size_t i = 0; i < countof(parts); i++)
		if (strcasestr(name, parts[i]) != NULL)
			return true;
	for (size_t i = 0; i < countof(wholes); i++)
		if (strcasecmp(name, wholes[i]) == 0)
			return true;
	return false;
}

/* The name of a query parameter, decoded as far as possible and cut at the buffer's end. */
static bool is_secret(const char *text, size_t len)
{
	char name[NAME_MAX_BYTES];
	size_t n = 0;

	for (size_t i = 0; i < len; i++) {
		int high = text[i] == '%' && len - i > 2 ? hex_digit(text[i + 1]) : -1;
		int low = high >= 0 ? hex_digit(text[i + 2]) : -1;

		if (n == sizeof(name) - 1)
			return true;
		name[n++] = low < 0 ? text[i] : (char)(high << 4 | low);
		if (low >= 0)
			i += 2;
		if (name[n - 1] == '\0')
			n--;
	}
	name[n] = '\0';
	return secret_word(name);
}

/* Where `c` stands next, or the end. */
static size_t reach(const char *text, size_t len, char c)
{
	const char *at = memchr(text, c, len);

	return at != NULL ? (size_t)(at - text) : len;
}

struct slice secret_hidden(struct arena *a, struct slice target)
{
	struct slice path, query;
	bool any = false;
	char *out, *to;

	uri_split(target, &path, &query);
	if (query.len == 0)
		return target;
	to = out = arena_alloc(a, target.len + 3 * query.len + 4);
	to = mempcpy(to, target.data, path.len + 1);
	for (size_t at = 0; at < query.len;) {
		const char *pair = query.data + at;
		/* A secret may hold a ; which otherwise may begin another pair. */
		size_t whole = reach(pair, query.len - at, '&');
		size_t first = reach(pair, whole, ';');
		size_t name = reach(pair, first, '=');
		bool hide = is_secret(pair, name);
		size_t len = hide ? whole : first;

		/* Without a value the secret may stand in what looks like its name. */
		if (hide && name < first && name < NAME_MAX_BYTES)
			to = mempcpy(to, pair, name + 1);
		to = hide ? stpcpy(to, "***") : mempcpy(to, pair, len);
		any = any || hide;
		at += len;
		if (at < query.len)
			*to++ = query.data[at++];
	}
	return any ? (struct slice){out, (size_t)(to - out)} : target;
}
