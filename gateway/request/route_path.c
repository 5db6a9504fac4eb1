/* Builds paths from route patterns. The route table determines which names are ambiguous. */
#include <string.h>

#include "gateway/request/request.h"
#include "gateway/request/route.h"

constexpr int SUBRESOURCES_MAX = 64;

/* The segments that follow {package_name} in a route. Each ends at a slash or a NUL. */
static const char *subresources[SUBRESOURCES_MAX];
static unsigned subresource_count;

static bool is_subresource(const char *segment)
{
	size_t len = strcspn(segment, "/");

	for (unsigned i = 0; i < subresource_count; i++)
		if (strncmp(subresources[i], segment, len) == 0 &&
		    strcspn(subresources[i], "/") == len)
			return true;
	return false;
}

static void collect_subresources(void)
{
	static const char mark[] = "{package_name}/";

	for (const struct route *r = route_table; r->pattern != NULL; r++) {
		const char *at = strstr(r->pattern, mark);

		if (at != NULL && !is_subresource(at + strlen(mark))) {
			assert(subresource_count < SUBRESOURCES_MAX);
			subresources[subresource_count++] = at + strlen(mark);
		}
	}
}

const char *route_path_package(struct arena *a, const char *name)
{
	const char *escaped = uri_escape(a, name, "");

	if (subresource_count == 0)
		collect_subresources();
	for (const char *at = strchr(name, '/'); at != NULL; at = strchr(at + 1, '/'))
		if (is_subresource(at + 1))
			return uri_escape(a, escaped, "");
	return escaped;
}

const char *route_path_expand(struct request *rq, const char *pattern)
{
	const char *path = "";

	for (const char *at = strchr(pattern, '{'); at != NULL; at = strchr(pattern, '{')) {
		size_t len = strcspn(at, "}");
		const char *name = arena_memdup(rq->arena, at + 1, len - 1);
		const char *value = request_param(rq, name);

		if (strcmp(name, "package_name") == 0)
			value = route_path_package(rq->arena, value);
		else
			value = uri_escape(rq->arena, value, "");
		path = arena_printf(rq->arena, "%s%.*s%s", path, (int)(at - pattern), pattern,
				    value);
		pattern = at + len + 1;
	}
	return arena_printf(rq->arena, "%s%s", path, pattern);
}
