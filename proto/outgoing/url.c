/* URLs, parsed by libcurl so that every check sees the host that libcurl will connect to. */
#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "proto/outgoing/outgoing_private.h"

/* Returns NULL if the URL has no such part. */
static char *get_part(struct arena *a, CURLU *u, CURLUPart part, unsigned flags)
{
	char *text, *copy;

	if (curl_url_get(u, part, &text, flags) != CURLUE_OK)
		return NULL;
	copy = arena_strdup(a, text);
	curl_free(text);
	return copy;
}

/* Sets the URL, or resolves it against the one that `u` already has. */
static bool set_url(CURLU *u, const char *url)
{
	if (u == NULL)
		fatal("out of memory");
	return strlen(url) <= OUTGOING_URL_MAX &&
	       curl_url_set(u, CURLUPART_URL, url, 0) == CURLUE_OK;
}

static bool split_url(struct arena *a, CURLU *u, struct outgoing_url *out)
{
	const char *scheme = get_part(a, u, CURLUPART_SCHEME, 0);
	const char *port = get_part(a, u, CURLUPART_PORT, CURLU_DEFAULT_PORT);
	char *host = get_part(a, u, CURLUPART_HOST, 0);

	if (scheme == NULL || host == NULL || port == NULL ||
	    (strcmp(scheme, "https") != 0 && strcmp(scheme, "http") != 0))
		return false;
	for (char *c = host; *c != '\0'; c++) {
		/* CURLU_PUNYCODE fails in the C locale, and libcurl 7.88 then leaks. */
		if ((unsigned char)*c > '~')
			return false;
		*c = (char)tolower((unsigned char)*c);
	}
	*out = (struct outgoing_url){
		.https = strcmp(scheme, "https") == 0,
		.host = host,
		.port = (unsigned)strtoul(port, NULL, 10),
		.has_credentials = get_part(a, u, CURLUPART_USER, 0) != NULL ||
				   get_part(a, u, CURLUPART_PASSWORD, 0) != NULL,
		.has_fragment = get_part(a, u, CURLUPART_FRAGMENT, 0) != NULL,
	};
	return true;
}

bool outgoing_url_parse(struct arena *a, const char *url, struct outgoing_url *out)
{
	CURLU *u = curl_url();
	bool valid = set_url(u, url) && split_url(a, u, out);

	curl_url_cleanup(u);
	return valid;
}

bool outgoing_same_origin(const char *one, const char *other)
{
	struct arena *a = arena_new();
	struct outgoing_url x, y;
	bool same = outgoing_url_parse(a, one, &x) && outgoing_url_parse(a, other, &y) &&
		    x.https == y.https && x.port == y.port && strcmp(x.host, y.host) == 0;

	arena_free(a);
	return same;
}

const char *outgoing_url_resolve(struct arena *a, const char *base, const char *location,
				 const char **why)
{
	struct outgoing_url from, to;
	const char *url = NULL;
	CURLU *u;

	if (location == NULL || *location == '\0') {
		*why = "the response has no Location header";
		return NULL;
	}
	u = curl_url();
	if (set_url(u, base) && split_url(a, u, &from) && set_url(u, location))
		url = get_part(a, u, CURLUPART_URL, 0);
	curl_url_cleanup(u);
	if (url == NULL || !outgoing_url_parse(a, url, &to))
		*why = "the new location is not a valid URL with the protocol http or https";
	else if (to.has_credentials)
		*why = "the new location contains a user name or password";
	else if (from.https && !to.https)
		*why = "the new location uses http, but the original URL uses https";
	else
		return url;
	return NULL;
}
