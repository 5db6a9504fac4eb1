/* Forms of the `bucket.*` settings. See forms.c. */
#include <ctype.h>
#include <string.h>
#include <strings.h>

#include "proto/settings/rows.h"

#define ALPHANUMERIC	 "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
#define LOWER_AND_DIGITS "abcdefghijklmnopqrstuvwxyz0123456789"
#define URL_FORMS	 "expected s3://NAME/PREFIX or azure://ACCOUNT/CONTAINER/PREFIX"
#define SAS_MISPLACED	 "a SAS belongs in bucket.credentials_file, as AZURE_STORAGE_SAS_TOKEN"
constexpr int NAME_BYTES_MAX = 255;
constexpr int PREFIX_MAX = 512; /* a key has at most 1,024 bytes */
constexpr int REGION_MAX = 63;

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

/* Returns the end of ACCOUNT/CONTAINER, or NULL if Azure does not allow these names. */
static const char *skip_azure_names(const char *text)
{
	size_t account = strspn(text, LOWER_AND_DIGITS), container;

	if (account < 3 || account > 24 || text[account] != '/')
		return NULL;
	text += account + 1;
	container = strspn(text, LOWER_AND_DIGITS "-");
	if (container < 3 || container > 63 || *text == '-' || text[container - 1] == '-' ||
	    memmem(text, container, "--", 2) != NULL)
		return NULL;
	return text[container] == '\0' || text[container] == '/' ? text + container : NULL;
}

/* The normal form has a lowercase scheme, and no slash at the end. */
const char *form_bucket_url(struct arena *a, const char *value, const char **why)
{
	const char *name, *prefix, *segments;
	bool azure;

	value = setting_value_bare(a, value);
	if (*value == '\0')
		return value;
	if (strstr(value, "sig=") != NULL) {
		*why = SAS_MISPLACED;
		return NULL;
	}
	azure = strncasecmp(value, "azure://", 8) == 0;
	if (!azure && strncasecmp(value, "s3://", 5) != 0) {
		*why = strncasecmp(value, "http", 4) == 0 ? URL_FORMS
			       "; the server's address belongs in bucket.endpoint"
							  : URL_FORMS;
		return NULL;
	}
	name = without_trailing_slashes(a, strchr(value, '/') + 2);
	prefix = azure ? skip_azure_names(name) : name + strspn(name, ALPHANUMERIC "._-");
	if (prefix == NULL) {
		*why = "expected azure://ACCOUNT/CONTAINER/PREFIX, with an account of "
		       "3 to 24 lowercase letters and digits, and "
		       "a container of 3 to 63 lowercase letters, digits and single inner "
		       "hyphens; the server's address belongs in bucket.endpoint";
		return NULL;
	}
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
		return arena_printf(a, "%s://%s", azure ? "azure" : "s3", name);
	return NULL;
}

/* The normal form is the origin as clients send it in Host, which is signed. */
const char *form_bucket_endpoint(struct arena *a, const char *value, const char **why)
{
	const char *url = form_url(a, value, why), *default_port;
	char *origin, *port;

	if (url != NULL && *url == '\0')
		return url;
	if (strstr(value, "sig=") != NULL) {
		*why = SAS_MISPLACED;
		return NULL;
	}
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
