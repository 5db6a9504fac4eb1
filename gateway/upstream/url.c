/* Validates the URLs of remotes, and maps package names to the other registry's repositories.
 */
#include <arpa/inet.h>
#include <stdlib.h>
#include <string.h>

#include "gateway/upstream/upstream.h"
#include "proto/model/name.h"

constexpr int URL_MAX = 400;
constexpr int PREFIX_MAX = 200;
#define DIGITS	  "0123456789"
#define LOWERCASE "abcdefghijklmnopqrstuvwxyz"

static bool has_suffix(const char *text, const char *suffix)
{
	size_t len = strlen(text), suffix_len = strlen(suffix);

	return len >= suffix_len && strcmp(text + len - suffix_len, suffix) == 0;
}

static bool is_docker_hub(const char *host)
{
	static const char *const hosts[] = {"docker.io", "index.docker.io",
					    "registry-1.docker.io", "registry.hub.docker.com"};

	for (size_t i = 0; i < countof(hosts); i++)
		if (strcmp(host, hosts[i]) == 0)
			return true;
	return false;
}

/* The region is the label after the service: 123456789012.dkr.ecr.eu-west-1.amazonaws.com. */
static const char *ecr_region(struct arena *a, const char *host)
{
	static const char *const services[] = {".ecr.", ".ecr-fips.", ".dkr-ecr.",
					       ".dkr-ecr-fips."};

	if (!has_suffix(host, ".amazonaws.com") && !has_suffix(host, ".amazonaws.com.cn") &&
	    !has_suffix(host, ".on.aws"))
		return NULL;
	for (size_t i = 0; i < countof(services); i++) {
		const char *at = strstr(host, services[i]);

		if (at != NULL) {
			at += strlen(services[i]);
			return arena_memdup(a, at, strcspn(at, "."));
		}
	}
	return NULL;
}

/* Returns the length of the host at the start of `text`, with its brackets, or 0 if invalid. */
static size_t parse_host(struct arena *a, const char *text, const char **host)
{
	struct in6_addr address;
	size_t len;

	if (*text == '[') {
		len = strcspn(text, "]");
		*host = arena_memdup(a, text + 1, len - 1);
		return text[len] == ']' && inet_pton(AF_INET6, *host, &address) == 1 ? len + 1
										     : 0;
	}
	len = strspn(text, LOWERCASE DIGITS "-._");
	*host = arena_memdup(a, text, len);
	return *text == '.' || *text == '-' || strstr(*host, "..") != NULL ? 0 : len;
}

/* Reads HOST[:PORT] into `host` and `origin`. */
static const char *parse_authority(struct arena *a, const char *text, struct upstream_url *out)
{
	size_t len = parse_host(a, text, &out->host);
	unsigned long standard = out->http ? 80 : 443, port = standard;

	if (len == 0 || (text[len] != '\0' && text[len] != ':'))
		return "must have a valid host name or address";
	if (text[len] == ':') {
		const char *digits = text + len + 1;

		port = digits[strspn(digits, DIGITS)] == '\0' ? strtoul(digits, NULL, 10) : 0;
		if (port < 1 || port > 65535)
			return "must have a port from 1 to 65535";
	}
	out->origin = arena_printf(a, "%s://%.*s%s", out->http ? "http" : "https", (int)len,
				   text, port == standard ? "" : arena_printf(a, ":%lu", port));
	if (port != standard || !is_docker_hub(out->host))
		return NULL;
	if (out->http)
		return "must start with https:// for Docker Hub";
	out->host = "docker.io";
	out->origin = UPSTREAM_DOCKER_HUB;
	out->token_url = "https://auth.docker.io";
	return NULL;
}

const char *upstream_url_parse(struct arena *a, const char *text, struct upstream_url *out)
{
	size_t len = strlen(text);
	const char *why;
	char *rest, *path;

	*out = (struct upstream_url){};
	rest = login_fold(a, text, len);
	out->http = strncmp(rest, "http://", 7) == 0;
	if (out->http || strncmp(rest, "https://", 8) == 0)
		rest += out->http ? 7 : 8;
	else if (strstr(rest, "://") != NULL)
		return "must start with https:// or http://";
	if (strchr(rest, '@') != NULL)
		return "must not contain a user name, a password or a digest";
	if (strpbrk(rest, "?#") != NULL)
		return "must not have a query or a fragment";

	for (len = strlen(rest); len > 0 && rest[len - 1] == '/';)
		rest[--len] = '\0';
	path = rest + strcspn(rest, "/");
	if (*path == '/')
		*path++ = '\0';
	why = parse_authority(a, rest, out);
	if (why != NULL)
		return why;
	if (strcmp(out->host, "hub.docker.com") == 0)
		return "names Docker Hub's website; the registry is https://docker.io";
	out->path = path;
	if (*out->path != '\0' && !repository_valid(path, strlen(path)))
		return "must have a path that is valid in a repository name, without a tag";

	out->url = *out->path ? arena_printf(a, "%s/%s", out->origin, out->path) : out->origin;
	if (strlen(out->url) > URL_MAX)
		return arena_printf(a, "must have at most %d characters", URL_MAX);
	if (out->token_url != NULL && *out->path == '\0')
		out->default_path = "library";
	out->aws_region = ecr_region(a, out->host);
	if (out->aws_region != NULL)
		out->aws_api =
			arena_printf(a, "https://api.ecr.%s.amazonaws.com%s", out->aws_region,
				     has_suffix(out->host, ".cn") ? ".cn" : "");
	return NULL;
}

/* Returns what follows a first segment "v2", with its slash, or NULL. */
static const char *after_v2(const char *path)
{
	return strncmp(path, "v2", 2) == 0 && (path[2] == '\0' || path[2] == '/') ? path + 2
										  : NULL;
}

const char *upstream_url_check_namespace(struct arena *a, const struct upstream_url *url)
{
	const char *rest = after_v2(url->path);

	if (rest == NULL || (*rest == '/' && after_v2(rest + 1) != NULL))
		return NULL;
	return arena_printf(a,
			    "is ambiguous, because /v2 is the root of the registry API. Use "
			    "%s%s, or %s/v2/%s if the repository names begin with %s/",
			    url->origin, rest, url->origin, url->path, url->path);
}

const char *upstream_prefix_parse(struct arena *a, const char *text, const char **out)
{
	char *path = arena_printf(a, "/%s", text + (*text == '/'));
	size_t len = strlen(path);

	if (path[len - 1] == '/')
		path[--len] = '\0';
	*out = len > 0 ? path : NULL;
	if (len > PREFIX_MAX)
		return arena_printf(a, "must have at most %d characters", PREFIX_MAX);
	if (strspn(login_fold(a, path, len), LOWERCASE DIGITS "-._~/") != len ||
	    strstr(text, "//") != NULL || strstr(path, "/.") != NULL)
		return "must be a path such as /repository/docker, whose segments consist of "
		       "letters, digits and -._~ and do not start with a dot";
	if (has_suffix(path, "/v2"))
		return "must be the path before /v2, without /v2 itself";
	return NULL;
}

const char *upstream_url_host(struct arena *a, const char *url)
{
	const char *host = strstr(url, "://");

	host = host != NULL ? host + 3 : url;
	return arena_memdup(a, host, strcspn(host, "/?#"));
}

const char *upstream_host(struct arena *a, const struct remote *remote)
{
	return upstream_url_host(a, remote->url);
}

const char *upstream_origin(struct arena *a, const struct remote *remote)
{
	const char *host = upstream_host(a, remote);

	if (strcmp(host, "docker.io") == 0)
		return "https://registry-1.docker.io";
	return arena_printf(a, "%.*s://%s", (int)strcspn(remote->url, ":"), remote->url, host);
}

const char *upstream_repository(struct arena *a, const struct remote *remote, const char *name)
{
	const char *path = strchr(strstr(remote->url, "://") + 3, '/');

	if (path != NULL && strncmp(path, "/v2/", 4) == 0) /* /v2/v2 is the namespace v2 */
		path += 3;
	if (path != NULL)
		return arena_printf(a, "%s/%s", path + 1, name);
	/* Docker Hub keeps its official images in library/. */
	if (strcmp(remote->url, UPSTREAM_DOCKER_HUB) == 0 && *name && strchr(name, '/') == NULL)
		return arena_printf(a, "library/%s", name);
	return name;
}
