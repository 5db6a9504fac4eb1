/* Forms of the `bucket.*` settings. See forms.c. */
#include <ctype.h>
#include <string.h>
#include <strings.h>

#include "proto/settings/rows.h"

#define ALPHANUMERIC   "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
#define NAME_BYTES_MAX 255
#define PREFIX_MAX     512 /* a key has at most 1,024 bytes */
#define REGION_MAX     63

/* Returns the choice that equals the value, ignoring letter case and '-' for '_'. */
static const char *choose(struct arena *a, const char *value, const char *const *choices,
			  const char **why)
{
	char *word = arena_strdup(a, setting_value_bare(a, value));

	for (char *c = word; (c = strchr(c, '-')) != NULL;)
		*c = '_';
	*why = "expected";
	for (size_t i = 0; choices[i] != NULL; i++) {
		const char *separator = i == 0 ? "" : choices[i + 1] != NULL ? "," : " or";

		if (strcasecmp(word, choices[i]) == 0)
			return choices[i];
		*why = arena_printf(a, "%s%s %s", *why, separator, choices[i]);
	}
	return NULL;
}

const char *form_bucket_mode(struct arena *a, const char *value, const char **why)
{
	static const char *const choices[] = {"copy", "tier", "primary", "drain", NULL};

	return choose(a, value, choices, why);
}

const char *form_bucket_addressing(struct arena *a, const char *value, const char **why)
{
	static const char *const choices[] = {"auto", "path", "host", NULL};

	return choose(a, value, choices, why);
}

const char *form_bucket_credentials(struct arena *a, const char *value, const char **why)
{
	static const char *const choices[] = {"file", "web_identity", "container", "instance",
					      NULL};

	return choose(a, value, choices, why);
}

const char *form_bucket_redirect(struct arena *a, const char *value, const char **why)
{
	static const char *const choices[] = {"never", "cold", "all", NULL};

	return choose(a, value, choices, why);
}

static char *without_trailing_slashes(struct arena *a, const char *text)
{
	size_t len = strlen(text);

	while (len > 0 && text[len - 1] == '/')
		len--;
	return arena_memdup(a, text, len);
}

/* The normal form is s3://NAME or s3://NAME/PREFIX, without a slash at the end. */
const char *form_bucket_url(struct arena *a, const char *value, const char **why)
{
	const char *name, *prefix, *segments;

	value = setting_value_bare(a, value);
	if (*value == '\0')
		return value;
	if (strncasecmp(value, "s3://", 5) != 0) {
		*why = strncasecmp(value, "http", 4) == 0
			       ? "expected s3://NAME or s3://NAME/PREFIX; the server's address "
				 "belongs in bucket.endpoint"
			       : "expected s3://NAME or s3://NAME/PREFIX";
		return NULL;
	}
	name = without_trailing_slashes(a, value + 5);
	prefix = name + strspn(name, ALPHANUMERIC "._-");
	segments = arena_printf(a, "%s/", prefix);
	if (!isalnum((unsigned char)*name) || (*prefix != '\0' && *prefix != '/') ||
	    prefix - name > NAME_BYTES_MAX)
		*why = "expected a bucket name of letters, digits, '.', '_' and '-'; the "
		       "server's address belongs in bucket.endpoint";
	else if (prefix[strspn(prefix, ALPHANUMERIC "._-/")] != '\0' ||
		 strlen(prefix) > PREFIX_MAX)
		*why = "expected a prefix of at most 511 letters, digits, '.', '_', '-' "
		       "and '/'";
	else if (strstr(segments, "//") != NULL || strstr(segments, "/./") != NULL ||
		 strstr(segments, "/../") != NULL)
		*why = "the prefix must not contain an empty segment, '.' or '..'";
	else
		return arena_printf(a, "s3://%s", name);
	return NULL;
}

/* The normal form is the origin as clients send it in Host, which is signed. */
const char *form_bucket_endpoint(struct arena *a, const char *value, const char **why)
{
	const char *url = form_url(a, value, why), *default_port;
	char *origin, *port;

	if (url != NULL && *url == '\0')
		return url;
	origin = url != NULL ? without_trailing_slashes(a, url) : NULL;
	if (origin == NULL || strchr(strstr(origin, "://") + 3, '/') != NULL) {
		*why = "expected https:// or http://, a host and an optional port, such as "
		       "https://s3.example.org; the bucket's name belongs in bucket.url";
		return NULL;
	}
	for (char *c = origin; *c != '\0'; c++)
		*c = (char)tolower((unsigned char)*c);
	default_port = origin[4] == 's' ? ":443" : ":80";
	port = strrchr(origin, ':');
	if (strcmp(port, default_port) == 0)
		*port = '\0';
	return origin;
}

const char *form_bucket_region(struct arena *a, const char *value, const char **why)
{
	value = setting_value_bare(a, value);
	if (*value == '\0')
		return "us-east-1";
	if (strlen(value) <= REGION_MAX && value[strspn(value, ALPHANUMERIC "_-")] == '\0')
		return value;
	*why = "expected a region code such as eu-central-1";
	return NULL;
}
