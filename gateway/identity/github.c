/* Asks GitHub about a user who signs in, and about the App and its installations. */
#include "gateway/identity/github.h"

#include <string.h>

#include "metadb/credentials/github.h"
#include "metadb/forges/client/fetch.h"
#include "proto/base/log.h"
#include "proto/json/json_arena.h"
#include "proto/json/strict_json.h"

/* Logs why the last request failed. */
static int log_failure(const struct fetch *f)
{
	char why[1024];

	log_warn("request to GitHub failed", "why=%s",
		 log_quote(why, sizeof(why), fetch_error(f), strlen(fetch_error(f))));
	return ERR_UNAVAILABLE;
}

/* False after a rate limit, an invalid token, or a failure of the whole server. */
static bool is_responsive(const struct fetch *f)
{
	return fetch_status(f) != 0 && fetch_status(f) < 500;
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

/* GitHub's message, if any. Any of its users gets this far, so the connected organizations'
 * names are hidden. */
static void keep_message(const struct fetch *f, struct arena *a, const json_t *organizations,
			 struct github_user *out)
{
	char *text = arena_strdup(a, fetch_message(f));
	json_t *organization;
	size_t i;

	json_array_foreach(organizations, i, organization) {
		const char *name = row_text(organization, "name");

		for (char *at; *name != '\0' && (at = strcasestr(text, name)) != NULL;)
			memset(at, '*', strlen(name));
	}
	if (*text != '\0' && fetch_status(f) != 404)
		out->message = text;
}

static int await_membership(struct fetch *f, struct arena *a, const json_t *organizations,
			    const char *login, json_int_t id, struct github_user *out)
{
	json_t *organization, *found, *one, *roles = out->organizations;
	int rc = ERR_NOT_FOUND;
	size_t i, j;

	json_array_foreach(organizations, i, organization) {
		const char *path =
			arena_printf(a, "orgs/%s/memberships/%s",
				     row_text(organization, "name"), uri_escape(a, login, ""));

		if (await_fetch_object(f, a, path, &found) == 0)
			add_role(a, found, id, organization, roles);
		else if (fetch_status(f) != 403 && fetch_status(f) != 404)
			rc = log_failure(f);
		keep_message(f, a, organizations, out);
		if (!is_responsive(f))
			break;
	}
	if (json_object_size(roles) > 0 || rc != ERR_NOT_FOUND)
		return json_object_size(roles) > 0 ? 0 : rc;
	/* An organization may have been renamed since the last sync. */
	if (await_fetch_list(f, a, "user/memberships/orgs?state=active&per_page=100", &found) <
	    0) {
		log_failure(f);
		keep_message(f, a, organizations, out);
		return is_responsive(f) ? rc : ERR_UNAVAILABLE;
	}
	json_array_foreach(found, i, one)
		json_array_foreach(organizations, j, organization)
			add_role(a, one, id, organization, roles);
	return json_object_size(roles) > 0 ? 0 : rc;
}

/* The IDs of the user's teams, or NULL. The next sync adds whatever is missing. */
static json_t *await_teams(struct fetch *f, struct arena *a)
{
	json_t *teams, *team, *ids = arena_own_json(a, json_array());
	size_t i;

	if (await_fetch_list(f, a, "user/teams?per_page=100", &teams) < 0) {
		log_failure(f);
		return NULL;
	}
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
	struct fetch *f;
	int rc = await_github_get(w->metadb, a, &connection);

	if (rc == 0)
		rc = await_oidc_client_exchange(w, a, i, s, answer, &e, &r, why);
	if (rc < 0 || r.access_token == NULL)
		return rc < 0 && rc != ERR_NOT_FOUND ? rc : ERR_UNAVAILABLE;
	f = fetch_open_interactive(w->outgoing, a, row_text(connection, "api_url"),
				   r.access_token);
	rc = await_fetch_object(f, a, "user", &user);
	keep_message(f, a, json_object_get(connection, "organizations"), out);
	if (rc == ERR_DENIED && !fetch_token_rejected(f)) {
		*why = arena_printf(a, "GitHub responds: \"%s\"", out->message ?: "Forbidden");
		return rc;
	}
	if (rc < 0)
		return rc == -ECANCELED ? rc : log_failure(f);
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
	rc = await_membership(f, a, json_object_get(connection, "organizations"), login, id,
			      out);
	out->teams = rc == 0 ? await_teams(f, a) : NULL;
	return rc;
}

#define REPORT(...) json_array_append_new(problems, json_sprintf(__VA_ARGS__))

static void report_failure(const struct fetch *f, const char *url, json_t *problems)
{
	log_failure(f);
	if (*fetch_message(f) != '\0' && fetch_status(f) != 404)
		REPORT("%s", fetch_error(f));
	else if (!is_responsive(f) || fetch_status(f) == 200)
		REPORT("%s is unreachable or returned an invalid response; the gateway's log "
		       "has the reason",
		       url);
	else
		REPORT("%s responded with the status %ld; check the URL and the App ID", url,
		       fetch_status(f));
}

/* GitHub checks the client's credentials before the code, so an invalid code tests them. */
static void await_check_client(struct worker *w, struct arena *a, const json_t *connection,
			       const char *secret, json_t *problems)
{
	struct token_endpoint endpoint = {
		arena_printf(a, "%s/login/oauth/access_token", row_text(connection, "url")),
		row_text(connection, "client_id"), secret, true, FETCH_TIMEOUT_MS};
	struct endpoint_response r;
	const char *why;
	int rc = await_oidc_client_request(w, a, &endpoint, "code=test", &r, &why);

	if (rc == -EAGAIN)
		REPORT("%s responds: \"%s\"; try again later", endpoint.url, why);
	else if (rc < 0)
		REPORT("%s is unreachable; the gateway's log has the reason", endpoint.url);
	else if (strcmp(r.error, "bad_verification_code") != 0)
		REPORT("GitHub did not accept the client ID and the client secret (status %d "
		       "%s); copy the ID and generate a secret in the App's settings",
		       r.status, r.error);
}

static void await_check_enterprise(struct worker *w, struct arena *a, const json_t *connection,
				   json_t *problems)
{
	struct issuer issuer = {.url = row_text(connection, "ci_issuer")};
	const char *why;
	json_t *found;

	if (strict_json_text(connection, "enterprise") != NULL &&
	    await_issuer_description(w, a, &issuer, &found, &why) == ERR_UNAVAILABLE)
		REPORT("the enterprise's issuer for GitHub Actions is unusable (%s); check the "
		       "enterprise's name, and that it has its own issuer",
		       why);
}

static void check_installation(json_t *organization, const json_t *found, json_t *problems)
{
	const char *name = row_text(organization, "name");
	const char *login = strict_json_text(json_object_get(found, "account"), "login");
	json_int_t id = id_of(found, "account"),
		   known = json_integer_value(json_object_get(organization, "id"));

	fetch_check_installation(found, name, problems, problems);
	if (id <= 0 || login == NULL ||
	    (known != 0 ? known != id : strcasecmp(login, name) != 0))
		REPORT("the name %s belongs to another organization (ID %lld); correct the "
		       "ID, or install the App in the organization that has it",
		       name, id);
	else
		json_object_update_new(organization,
				       json_pack("{s:I, s:s}", "id", id, "name", login));
}

#define ROLES_UNSEEN                                                                        \
	"The roles for all repositories of %s are not synced. Add the permission \"Custom " \
	"organization roles: read\" in the App's settings, and accept the change in the "   \
	"organization's."

void await_github_check(struct worker *w, struct arena *a, const json_t *connection,
			const char *client_secret, const char *jwt, json_t *problems,
			json_t *notes)
{
	const char *url = row_text(connection, "api_url"), *page;
	struct fetch *f = fetch_open_interactive(w->outgoing, a, url, jwt);
	json_t *app, *organization;
	int rc = await_fetch_object(f, a, "app", &app);
	size_t i;

	if (fetch_token_rejected(f))
		REPORT("GitHub did not accept the App ID and the private key; check that "
		       "both belong to the same App, and that this server's clock is correct");
	else if (rc < 0)
		return report_failure(f, url, problems);
	await_check_client(w, a, connection, client_secret, problems);
	await_check_enterprise(w, a, connection, problems);
	if (rc < 0)
		return;
	if (strict_json_text(app, "client_id") != NULL &&
	    !has_text(app, "client_id", row_text(connection, "client_id")))
		REPORT("the client ID is not that of the App %lld",
		       (long long)row_int(connection, "app_id"));
	page = strict_json_text(app, "html_url");
	json_array_foreach(json_object_get(connection, "organizations"), i, organization) {
		/* check_installation() replaces the original. */
		const char *name = arena_strdup(a, row_text(organization, "name"));
		size_t before = json_array_size(problems);
		const json_t *found;

		if (await_fetch_find_installation(
			    f, a, name, json_integer_value(json_object_get(organization, "id")),
			    &found) < 0)
			return report_failure(f, url, problems);
		if (found != NULL)
			check_installation(organization, found, problems);
		else
			REPORT("the App is not installed in %s; install it at "
			       "%s/installations/new",
			       name, page != NULL ? page : "APP_PAGE");
		if (json_array_size(problems) > before)
			continue;
		if (!fetch_sees_roles(found))
			json_array_append_new(notes, json_sprintf(ROLES_UNSEEN, name));
		if (await_fetch_try_installation(f, a, found) == 0)
			continue;
		REPORT("a request of sync or sign-in fails in %s: %s", name, fetch_error(f));
		if (!is_responsive(f))
			return;
	}
}
