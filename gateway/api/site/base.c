/* GET /api/v3/: the list of URLs that GitHub's root has, because typed clients require it. */
#include <jansson.h>

#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"

static const struct {
	const char *name, *path;
} places[] = {
	{"current_user_url", "/user"},
	{"current_user_authorizations_html_url",
	 "/settings/connections/applications{/client_id}"},
	{"authorizations_url", "/authorizations"},
	{"code_search_url", "/search/code?q={query}{&page,per_page,sort,order}"},
	{"commit_search_url", "/search/commits?q={query}{&page,per_page,sort,order}"},
	{"emails_url", "/user/emails"},
	{"emojis_url", "/emojis"},
	{"events_url", "/events"},
	{"feeds_url", "/feeds"},
	{"followers_url", "/user/followers"},
	{"following_url", "/user/following{/target}"},
	{"gists_url", "/gists{/gist_id}"},
	{"issue_search_url", "/search/issues?q={query}{&page,per_page,sort,order}"},
	{"issues_url", "/issues"},
	{"keys_url", "/user/keys"},
	{"label_search_url",
	 "/search/labels?q={query}&repository_id={repository_id}{&page,per_page}"},
	{"notifications_url", "/notifications"},
	{"organization_url", "/orgs/{org}"},
	{"organization_repositories_url", "/orgs/{org}/repos{?type,page,per_page,sort}"},
	{"organization_teams_url", "/orgs/{org}/teams"},
	{"public_gists_url", "/gists/public"},
	{"rate_limit_url", "/rate_limit"},
	{"repository_url", "/repos/{owner}/{repo}"},
	{"repository_search_url", "/search/repositories?q={query}{&page,per_page,sort,order}"},
	{"current_user_repositories_url", "/user/repos{?type,page,per_page,sort}"},
	{"starred_url", "/user/starred{/owner}{/repo}"},
	{"starred_gists_url", "/gists/starred"},
	{"user_url", "/users/{user}"},
	{"user_organizations_url", "/user/orgs"},
	{"user_repositories_url", "/users/{user}/repos{?type,page,per_page,sort}"},
	{"user_search_url", "/search/users?q={query}{&page,per_page,sort,order}"},
};

int api_base_get(struct request *rq)
{
	const char *base = request_base_url(rq);
	json_t *json = json_object();

	for (size_t i = 0; i < countof(places); i++)
		json_object_set_new(json, places[i].name,
				    json_string(arena_printf(rq->arena, "%s/api/v3%s", base,
							     places[i].path)));
	return api_json_reply(rq, 200, json);
}
