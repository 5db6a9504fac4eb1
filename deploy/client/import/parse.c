/* Pure functions, which tests/fuzz/fuzz_import.c covers. */
#include "deploy/client/import/parse.h"

#include <curl/curl.h>
#include <stdlib.h>
#include <string.h>

#include "deploy/client/url.h"
#include "proto/model/name.h"

#define DIGITS	      "0123456789"
#define ALNUM	      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ" DIGITS
#define UNIX_TIME_MIN 1000000000
#define RECORD_MAX    2000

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
