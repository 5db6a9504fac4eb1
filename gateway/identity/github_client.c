/* Asks GitHub about a user who signs in, and about the App and its installations. */
#include "gateway/identity/github_client.h"

#include <string.h>

#include "metadb/credentials/github.h"
#include "proto/base/log.h"
#include "proto/json/json_arena.h"
#include "proto/json/strict_json.h"

#define RESPONSE_MAX	(1024 * 1024) /* each of 100 teams repeats its organization */
#define RESPONSE_VALUES 30000

struct api {
	struct worker *worker;
	struct arena *arena;
	const json_t *connection;
	const char *token;
};

/* Returns the status, or ERR_UNAVAILABLE, also at a rate limit. *out is set for 200. */
static int await_get(const struct api *api, const char *path, json_t **out)
{
	const char *url =
		arena_printf(api->arena, "%s%s", row_text(api->connection, "api_url"), path);
	const char *why = "the rate limit was exceeded", *text;
	struct slice body;
	int status = await_fetch_with_token(api->worker->outgoing, api->arena, url, api->token,
					    RESPONSE_MAX, &body);

	if (status != 200 && status != 429)
		return status;
	/* The parser takes only objects, and some responses are lists. */
	text = arena_printf(api->arena, "{\"body\": %.*s}", (int)body.len,
			    (const char *)body.data);
	if (status == 200 && strict_json_object(api->arena, text, strlen(text), RESPONSE_VALUES,
						out, &why) == 0) {
		*out = json_object_get(*out, "body");
		return status;
	}
	log_warn("invalid response from GitHub", "url=\"%s\" why=\"%s\"", url, why);
	return ERR_UNAVAILABLE;
}

static json_int_t id_of(const json_t *object, const char *member)
{
	return json_integer_value(json_object_get(json_object_get(object, member), "id"));
}

static bool has_text(const json_t *object, const char *member, const char *wanted)
{
	const char *text = strict_json_text(object, member);

	return text != NULL && strcmp(text, wanted) == 0;
}

/* Both IDs must agree, because a name can pass to another. A billing manager has an active
 * membership too, but is no member. */
static void add_role(struct arena *a, const json_t *membership, json_int_t user,
		     const json_t *organization, json_t *roles)
{
	const char *role = strict_json_text(membership, "role");

	if (!has_text(membership, "state", "active") || id_of(membership, "user") != user ||
	    id_of(membership, "organization") != row_int(organization, "id"))
		return;
	if (has_text(membership, "role", "admin") || has_text(membership, "role", "member"))
		json_object_set_new(roles,
				    arena_printf(a, "%lld", id_of(membership, "organization")),
				    json_string(role));
	else
		log_warn("GitHub user's role is neither admin nor member, and grants nothing",
			 "user_id=%lld organization=\"%s\" role=\"%.40s\"", user,
			 row_text(organization, "name"), role != NULL ? role : "");
}

static int await_membership(const struct api *api, const char *login, json_int_t id,
			    json_t *roles)
{
	json_t *organizations = json_object_get(api->connection, "organizations");
	json_t *organization, *found, *one;
	int rc = ERR_NOT_FOUND;
	size_t i, j;

	json_array_foreach(organizations, i, organization) {
		int status = await_get(api,
				       arena_printf(api->arena, "/orgs/%s/memberships/%s",
						    row_text(organization, "name"),
						    uri_escape(api->arena, login, "")),
				       &found);

		if (status == 200)
			add_role(api->arena, found, id, organization, roles);
		if (status != 200 && status != 403 && status != 404)
			rc = ERR_UNAVAILABLE;
		if (status < 0)
			break;
	}
	/* An organization may have been renamed since the last sync. */
	if (json_object_size(roles) == 0 && rc == ERR_NOT_FOUND &&
	    await_get(api, "/user/memberships/orgs?state=active&per_page=100", &found) == 200)
		json_array_foreach(found, i, one)
			json_array_foreach(organizations, j, organization)
				add_role(api->arena, one, id, organization, roles);
	return json_object_size(roles) > 0 ? 0 : rc;
}

/* The IDs of the user's first 100 teams, or NULL. The next sync adds whatever is missing. */
static json_t *await_teams(const struct api *api)
{
	json_t *teams, *team, *ids = arena_own_json(api->arena, json_array());
	size_t i;

	if (await_get(api, "/user/teams?per_page=100", &teams) != 200)
		return NULL;
	json_array_foreach(teams, i, team)
		if (json_is_integer(json_object_get(team, "id")))
			json_array_append(ids, json_object_get(team, "id"));
	return ids;
}

int await_github_user(struct worker *w, struct arena *a, const struct issuer *i,
		      const struct issuer_sign_in *s, const struct oidc_answer *answer,
		      struct github_user *out, const char **why)
{
	struct endpoint_response r;
	struct issuer_endpoints e;
	json_t *connection, *user;
	const char *login;
	json_int_t id;
	struct api api;
	int rc = await_github_get(w->metadb, a, &connection);

	if (rc == 0)
		rc = await_oidc_client_exchange(w, a, i, s, answer, &e, &r, why);
	if (rc < 0 || r.access_token == NULL)
		return rc < 0 && rc != ERR_NOT_FOUND ? rc : ERR_UNAVAILABLE;
	api = (struct api){w, a, connection, r.access_token};
	rc = await_get(&api, "/user", &user);
	if (rc != 200)
		return rc < 0 ? rc : ERR_UNAVAILABLE;
	id = json_integer_value(json_object_get(user, "id"));
	login = strict_json_text(user, "login");
	if (id <= 0 || login == NULL)
		return ERR_UNAVAILABLE;
	out->claims =
		arena_own_json(a, json_pack("{s:s, s:s, s:s*, s:s*}", "sub",
					    arena_printf(a, "%lld", id), "preferred_username",
					    login, "name", strict_json_text(user, "name"),
					    "email", strict_json_text(user, "email")));
	out->organizations = arena_own_json(a, json_object());
	rc = await_membership(&api, login, id, out->organizations);
	out->teams = rc == 0 ? await_teams(&api) : NULL;
	return rc;
}

#define REPORT(...) json_array_append_new(problems, json_sprintf(__VA_ARGS__))

static void report_failure(const struct api *api, int status, json_t *problems)
{
	const char *url = row_text(api->connection, "api_url");

	if (status < 0)
		REPORT("%s is unreachable or returned an invalid response; the gateway's log "
		       "has the reason",
		       url);
	else
		REPORT("%s responded with the status %d; check the URL and the App ID", url,
		       status);
}

/* GitHub checks the client's credentials before the code, so an invalid code tests them. */
static void await_check_client(const struct api *api, const char *secret, json_t *problems)
{
	struct token_endpoint endpoint = {
		arena_printf(api->arena, "%s/login/oauth/access_token",
			     row_text(api->connection, "url")),
		row_text(api->connection, "client_id"), secret, true, FETCH_TIMEOUT_MS};
	struct endpoint_response r;

	if (await_token_endpoint(api->worker->outgoing, api->arena, &endpoint, "code=test",
				 &r) < 0)
		REPORT("%s is unreachable; the gateway's log has the reason", endpoint.url);
	else if (strcmp(r.error, "bad_verification_code") != 0)
		REPORT("GitHub did not accept the client ID and the client secret (status %d "
		       "%s); copy the ID and generate a secret in the App's settings",
		       r.status, r.error);
}

static void check_installation(json_t *organization, const json_t *found, json_t *problems)
{
	static const char *const needed[][2] = {
		{"members", "Members"},
		{"metadata", "Metadata"},
		{"organization_administration", "Administration (organization)"}};
	const char *name = row_text(organization, "name");
	const char *login = strict_json_text(json_object_get(found, "account"), "login");
	json_int_t id = id_of(found, "account"),
		   known = json_integer_value(json_object_get(organization, "id"));

	for (size_t i = 0; i < sizeof(needed) / sizeof(needed[0]); i++)
		if (strict_json_text(json_object_get(found, "permissions"), needed[i][0]) ==
		    NULL)
			REPORT("the App lacks the permission \"%s: read\" in %s; add it in "
			       "the App's settings, and accept the change in the "
			       "organization's",
			       needed[i][1], name);
	if (strict_json_text(found, "suspended_at") != NULL)
		REPORT("the App is suspended in %s; unsuspend it in the organization's "
		       "settings",
		       name);
	if (!has_text(found, "repository_selection", "all"))
		REPORT("the App sees only some repositories of %s; choose \"All "
		       "repositories\" in its installation",
		       name);
	if (id <= 0 || login == NULL ||
	    (known != 0 ? known != id : strcasecmp(login, name) != 0))
		REPORT("the name %s belongs to another organization (ID %lld); correct the "
		       "ID, or install the App in the organization that has it",
		       name, id);
	else
		json_object_update_new(organization,
				       json_pack("{s:I, s:s}", "id", id, "name", login));
}

/* Searches by name, and then by ID, because the organization may have been renamed. */
static int await_installation(const struct api *api, const json_t *organization, json_t **out)
{
	json_int_t known = json_integer_value(json_object_get(organization, "id"));
	int status = await_get(api,
			       arena_printf(api->arena, "/orgs/%s/installation",
					    row_text(organization, "name")),
			       out);
	json_t *all, *one;
	size_t i;

	if (known == 0 || (status == 200 ? id_of(*out, "account") == known : status != 404) ||
	    await_get(api, "/app/installations?per_page=100", &all) != 200)
		return status;
	json_array_foreach(all, i, one)
		if (id_of(one, "account") == known) {
			*out = one;
			return 200;
		}
	return status;
}

void await_github_check(struct worker *w, struct arena *a, const json_t *connection,
			const char *client_secret, const char *jwt, json_t *problems)
{
	struct api api = {w, a, connection, jwt};
	json_t *app, *organization, *found;
	int status = await_get(&api, "/app", &app);
	const char *page;
	size_t i;

	if (status == 401)
		REPORT("GitHub did not accept the App ID and the private key; check that "
		       "both belong to the same App, and that this server's clock is correct");
	else if (status != 200)
		report_failure(&api, status, problems);
	if (status == 200 || status == 401)
		await_check_client(&api, client_secret, problems);
	if (status != 200)
		return;
	if (strict_json_text(app, "client_id") != NULL &&
	    !has_text(app, "client_id", row_text(connection, "client_id")))
		REPORT("the client ID is not that of the App %lld",
		       (long long)row_int(connection, "app_id"));
	page = strict_json_text(app, "html_url");
	json_array_foreach(json_object_get(connection, "organizations"), i, organization) {
		const char *name = row_text(organization, "name");

		status = await_installation(&api, organization, &found);
		if (status == 200)
			check_installation(organization, found, problems);
		else if (status == 404)
			REPORT("the App is not installed in %s; install it at "
			       "%s/installations/new",
			       name, page != NULL ? page : "APP_PAGE");
		else
			return report_failure(&api, status, problems);
	}
}
