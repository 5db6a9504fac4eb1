/*
 * Builds REST redirects by filling the route's pattern with the current names.
 */
#include "gateway/auth/redirect.h"

#include <string.h>

#include "gateway/request/reply.h"

static int redirect(struct request *rq, const char *path)
{
	bool reads = (rq->head->method & (METHOD_GET | METHOD_HEAD)) != 0;
	/* A client that follows the redirect of a dry run must not make the change. */
	const char *marker = rq->reports_effect ? "/effect" : rq->dry_run ? "/dry-run" : "";
	const int root = strlen("/api/v3");
	const char *text, *url = arena_printf(rq->arena, "%s%.*s%s%s", request_base_url(rq),
					      root, path, marker, path + root);
	int status = reads ? 301 : 307;
	struct slice old, query;

	uri_split(rq->head->target, &old, &query);
	if (query.len > 0)
		url = arena_printf(rq->arena, "%s?%.*s", url, (int)query.len, query.data);
	text = arena_printf(rq->arena,
			    "{\"message\":\"%s\",\"url\":%s,\"documentation_url\":\"%s\"}\n",
			    reads ? "Moved Permanently" : "Temporary Redirect",
			    reply_json_string(rq->arena, url), reply_documentation(rq, status));
	reply_header(rq, "Location", "%s", url);
	return reply_bytes(rq, status, "application/json; charset=utf-8", text, strlen(text));
}

int redirect_to_package(struct request *rq, const char *now, enum account_kind kind)
{
	static const char mark[] = "{package_name}";
	const char *pattern = rq->match.route->pattern, *name = strchr(now, '/');
	const char *path =
		arena_printf(rq->arena, "/api/v3/%s/%.*s/packages/container/%s%s",
			     kind == ACCOUNT_ORGANIZATION ? "orgs" : "users", (int)(name - now),
			     now, route_path_package(rq->arena, name + 1),
			     route_path_expand(rq, strstr(pattern, mark) + strlen(mark)));

	return redirect(rq, path);
}

int redirect_to_route(struct request *rq)
{
	return redirect(rq, route_path_expand(rq, rq->match.route->pattern));
}
