/* Pure functions, which tests/fuzz/fuzz_import.c covers. */
#include "deploy/client/import/parse.h"

#include <curl/curl.h>
#include <stdlib.h>
#include <string.h>

#include "deploy/client/url.h"
#include "proto/model/name.h"

#define DIGITS "0123456789"
#define ALNUM  "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ" DIGITS
constexpr int UNIX_TIME_MIN = 1000000000;
constexpr int RECORD_MAX = 2000;
constexpr int WILDCARDS_MAX = 8;
constexpr int PATTERN_MAX = 128;
constexpr int ALTERNATIVES_MAX = 20;
constexpr int HASH_DIGITS = 32;

static bool is_number(const char *text)
{
	return *text != '\0' && text[strspn(text, DIGITS)] == '\0';
}

static bool is_host(const char *host)
{
	const char *end = host + strspn(host, ALNUM ".-");

	if (end == host || *host == '.')
		return false;
	if (*end == ':')
		return is_number(end + 1);
	return *end == '\0' && (strchr(host, '.') != NULL || strcmp(host, "localhost") == 0);
}

const char *parse_source(struct arena *a, const char *text, struct source_address *out)
{
	const char *scheme =
		strncmp(text, "http://", strlen("http://")) == 0 ? "http://" : "https://";
	size_t skipped = strncmp(text, scheme, strlen(scheme)) == 0 ? strlen(scheme) : 0;
	char *rest = arena_strdup(a, text + skipped);

	if (strchr(text, '@') != NULL)
		return "a source cannot contain credentials or a digest; put USER:PASSWORD in "
		       "PACKHOUSE_IMPORT_LOGIN or in the file of --login";
	if (*rest != '\0' && rest[strlen(rest) - 1] == '/')
		rest[strlen(rest) - 1] = '\0';
	out->host = strsep(&rest, "/");
	out->path = rest != NULL ? rest : "";
	out->origin = arena_printf(a, "%s%s", scheme, out->host);
	if (!is_host(out->host))
		return arena_printf(
			a, "%s: expected HOST/OWNER or HOST/OWNER/NAME, such as ghcr.io/acme",
			text);
	if (out->path[strspn(out->path, ALNUM "._/-")] != '\0')
		return arena_printf(a, "%s: a source cannot have a tag; all tags are imported",
				    text);
	return NULL;
}

const char *resolve_link(struct arena *a, const char *base, const char *link)
{
	const char *scheme = strstr(base, "://"), *host = scheme != NULL ? scheme + 3 : base;
	size_t len = (size_t)(host - base) + strcspn(host, "/");

	if (!is_visible_ascii(link))
		return NULL;
	if (*link == '/')
		return arena_printf(a, "%.*s%s", (int)len, base, link);
	return strncmp(link, base, len) == 0 && link[len] == '/' ? link : NULL;
}

int parse_delay(const char *text, time_t now)
{
	long long seconds =
		is_number(text) ? strtoll(text, NULL, 10) : curl_getdate(text, NULL);

	if (seconds < 0)
		return -1;
	if (seconds >= UNIX_TIME_MIN || !is_number(text))
		seconds -= now;
	return seconds < 0 ? 0 : seconds > PAUSE_MAX_S ? PAUSE_MAX_S : (int)seconds;
}

static json_t *split_record(const char *line, char after_scope, char after_key)
{
	const char *key = strchr(line, after_scope);
	const char *value = key != NULL ? strchr(key + 1, after_key) : NULL;

	if (value == NULL || key == line || value == key + 1 || strlen(line) > RECORD_MAX)
		return NULL;
	return json_pack("{ss% ss% ss}", "scope", line, (size_t)(key - line), "key", key + 1,
			 (size_t)(value - key - 1), "value", value + 1);
}

json_t *parse_tag_record(const char *line)
{
	const char *space = strchr(line, ' ');
	struct digest digest;

	if (space == NULL || !repository_valid(line, strcspn(line, ":")) ||
	    digest_parse(space + 1, strcspn(space + 1, " "), &digest) < 0)
		return NULL;
	return split_record(line, ':', ' ');
}

json_t *parse_change_record(const char *line)
{
	return split_record(line, ' ', '\t');
}

/* A single wildcard of Harbor does not match a slash, but every wildcard here does. */
static bool convert_pattern(char *pattern, bool is_path)
{
	size_t len = strlen(pattern), wildcards = 0;
	char *end = pattern;

	if (is_path &&
	    (strcmp(pattern, "**") == 0 || (len > 3 && strcmp(pattern + len - 3, "/**") == 0)))
		len -= 2;
	if (*pattern == '\0' || len > PATTERN_MAX ||
	    strspn(pattern,
		   is_path ? "abcdefghijklmnopqrstuvwxyz" DIGITS "._-/" : ALNUM "._-*?") < len)
		return false;
	for (const char *c = pattern; *c != '\0'; c++)
		if (*c != '*' || end == pattern || end[-1] != '*') {
			wildcards += *c == '*' || *c == '?';
			*end++ = *c;
		}
	*end = '\0';
	return wildcards < WILDCARDS_MAX;
}

json_t *parse_doublestar(struct arena *a, const char *text, bool is_path)
{
	size_t len = strlen(text);
	bool is_list = len > 2 && *text == '{' && text[len - 1] == '}';
	char *rest = is_list ? arena_memdup(a, text + 1, len - 2)
			     : arena_strdup(a, len > 0 ? text : "**");
	json_t *patterns = json_array();

	while (rest != NULL) {
		char *pattern = strsep(&rest, is_list ? "," : "");

		if (!convert_pattern(pattern, is_path) ||
		    json_array_size(patterns) == ALTERNATIVES_MAX) {
			json_decref(patterns);
			return NULL;
		}
		json_array_append_new(patterns, json_string(pattern));
	}
	return patterns;
}

/* Splits a line into exactly `count` values. None of Harbor's has a separator or a quote. */
static bool split_row(char *line, const char **values, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		char *value = strsep(&line, ",;\t");

		if (value == NULL)
			return false;
		values[i] = value += strspn(value, " \"");
		for (char *end = value + strlen(value);
		     end > value && strchr(" \"", end[-1]) != NULL;)
			*--end = '\0';
	}
	return line == NULL || line[strspn(line, ",;\t ")] == '\0';
}

const char *parse_robot_rows(struct arena *a, const char *text, json_t *rows)
{
	enum { ID, NAME, SALT, SECRET, COLUMNS };
	char *rest = arena_strdup(a, text), *line;
	bool has_header = false;

	for (size_t number = 1; (line = strsep(&rest, "\n")) != NULL; number++) {
		const char *v[COLUMNS];

		line[strcspn(line, "\r")] = '\0';
		if (line[strspn(line, ",;\t ")] == '\0')
			continue;
		if (!split_row(line, v, COLUMNS))
			return arena_printf(a,
					    "line %zu does not have the four "
					    "columns id, name, salt and secret",
					    number);
		if (!has_header) {
			if (strcasecmp(arena_printf(a, "%s,%s,%s,%s", v[ID], v[NAME], v[SALT],
						    v[SECRET]),
				       "id,name,salt,secret") != 0)
				return arena_printf(a, "line %zu must be id,name,salt,secret",
						    number);
			has_header = true;
		} else if (!is_number(v[ID]) || *v[NAME] == '\0' ||
			   (*v[SECRET] != '\0' &&
			    (*v[SALT] == '\0' || strlen(v[SECRET]) != HASH_DIGITS ||
			     strspn(v[SECRET], DIGITS "abcdef") != HASH_DIGITS)) ||
			   json_object_set_new(rows, v[ID],
					       json_pack("{ss ss ss}", "name", v[NAME], "salt",
							 v[SALT], "secret", v[SECRET])) < 0) {
			return arena_printf(a,
					    "line %zu needs a number, a name, a salt "
					    "and a hash of %d hexadecimal digits",
					    number, HASH_DIGITS);
		}
	}
	return has_header ? NULL : "the file is empty";
}
