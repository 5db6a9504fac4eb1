/* Normalizes registry URLs with libcurl's parser, and reads paging links. */
#include "deploy/client/url.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <curl/curl.h>
#include <string.h>

#include "proto/http/headers.h"

/* Returns one part of the URL in lower case, or "". */
static const char *url_part(struct arena *a, const char *url, CURLUPart which)
{
	CURLU *parsed = curl_url();
	char *part = NULL, *copy;

	if (parsed != NULL && curl_url_set(parsed, CURLUPART_URL, url, 0) == CURLUE_OK)
		curl_url_get(parsed, which, &part, CURLU_NO_DEFAULT_PORT);
	copy = arena_strdup(a, part != NULL ? part : "");
	curl_free(part);
	curl_url_cleanup(parsed);
	for (char *c = copy; *c != '\0'; c++)
		*c = (char)tolower((unsigned char)*c);
	return copy;
}

const char *url_origin(struct arena *a, const char *text)
{
	const char *url =
		strstr(text, "://") != NULL ? text : arena_printf(a, "https://%s", text);
	const char *scheme = url_part(a, url, CURLUPART_SCHEME);
	const char *port = url_part(a, url, CURLUPART_PORT);
	const char *path = url_part(a, url, CURLUPART_PATH);

	if ((strcmp(scheme, "https") != 0 && strcmp(scheme, "http") != 0) ||
	    strpbrk(url, "@?#") != NULL ||
	    (strcmp(path, "/") != 0 && strcmp(path, "/api/v3") != 0 &&
	     strcmp(path, API_PREFIX) != 0))
		return NULL;
	return arena_printf(a, "%s://%s%s%s", scheme, url_part(a, url, CURLUPART_HOST),
			    *port != '\0' ? ":" : "", port);
}

bool url_is_loopback(struct arena *a, const char *origin)
{
	const char *host = url_part(a, origin, CURLUPART_HOST);
	struct in_addr address;

	return strcmp(host, "localhost") == 0 || strcmp(host, "[::1]") == 0 ||
	       (inet_pton(AF_INET, host, &address) == 1 && ntohl(address.s_addr) >> 24 == 127);
}

const char *url_next_page(struct arena *a, const char *link)
{
	const char *target = link_parse_next(a, link);
	const char *path = target != NULL ? strstr(target, API_PREFIX) : NULL;

	return path != NULL && is_visible_ascii(path) ? path + strlen(API_PREFIX) : NULL;
}

const char *url_image_name(struct arena *a, const char *reference, const char **digest)
{
	const char *scheme = strstr(reference, "://"); /* such as docker-pullable:// */
	char *name = arena_strdup(a, scheme != NULL ? scheme + strlen("://") : reference);
	char *at = strchr(name, '@'), *last, *path;
	size_t first;

	*digest = at != NULL ? at + 1 : NULL;
	if (at != NULL)
		*at = '\0';
	last = strrchr(name, '/');
	last = last != NULL ? last : name;
	last[strcspn(last, ":")] = '\0';
	first = strcspn(name, "/");
	if (strncmp(name, "docker.io/", first + 1) == 0 ||
	    strncmp(name, "index.docker.io/", first + 1) == 0)
		path = name + first + 1;
	else if (name[first] == '/' &&
		 (strcspn(name, ".:") < first || strncmp(name, "localhost/", first + 1) == 0))
		return name;
	else
		path = name;
	return arena_printf(a, "docker.io/%s%s", strchr(path, '/') != NULL ? "" : "library/",
			    path);
}

bool is_visible_ascii(const char *text)
{
	while (isgraph((unsigned char)*text))
		text++;
	return *text == '\0';
}
