/*
 * Finds and checks the installation of a GitHub App, and authenticates a client as it. The
 * installation's token lasts an hour. It is used until GitHub rejects it, because a new token
 * invalidates all ETags.
 */
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "metadb/forges/client/fetch_private.h"
#include "proto/async/task.h"
#include "proto/json/json_arena.h"
#include "proto/json/strict_json.h"
#include "proto/oidc/github_jwt.h"

constexpr int TOKEN_SETTLE_MS = 5000; /* as long as GitHub's own client, Octokit, waits */

void fetch_use_app(struct fetch *f, const char *key, int64_t app_id, int64_t organization_id)
{
	f->app.key = xstrdup(key);
	f->app.id = app_id;
	f->app.organization_id = organization_id;
}

static json_int_t account_id(const json_t *installation)
{
	return json_integer_value(
		json_object_get(json_object_get(installation, "account"), "id"));
}

static bool has_text(const json_t *object, const char *key, const char *wanted)
{
	return strcmp(strict_json_text(object, key) ?: "", wanted) == 0;
}

int await_fetch_find_installation(struct fetch *app, struct arena *a, const char *name,
				  int64_t id, const json_t **out)
{
	json_t *found = NULL, *list;
	size_t i;
	int rc = 0;

	if (name != NULL)
		rc = await_fetch_object(app, a, arena_printf(a, "orgs/%s/installation", name),
					&found);
	if (rc < 0 && rc != ERR_NOT_FOUND)
		return rc;
	*out = found;
	if (id == 0 || account_id(found) == id)
		return 0;
	/* The organization may have been renamed. */
	rc = await_fetch_list(app, a, "app/installations?per_page=100", &list);
	if (rc < 0)
		return rc;
	json_array_foreach(list, i, found)
		if (account_id(found) == id &&
		    has_text(json_object_get(found, "account"), "type", "Organization"))
			*out = found;
	return 0;
}

#define REPORT(list, ...) json_array_append_new(list, json_sprintf(__VA_ARGS__))

void fetch_check_installation(const json_t *installation, const char *name, json_t *faults,
			      json_t *gaps)
{
	const struct {
		const char *key, *label;
		json_t *list;
	} needed[] = {/* Without it, GitHub does not fail, but lists only the public members. */
		      {"members", "Members", faults},
		      {"metadata", "Metadata", faults},
		      {"organization_administration", "Administration (organization)", gaps}};

	for (size_t i = 0; i < countof(needed); i++)
		if (has_text(json_object_get(installation, "permissions"), needed[i].key, ""))
			REPORT(needed[i].list,
			       "the App lacks the permission \"%s: read\" in %s; add it in "
			       "the App's settings, and accept the change in the "
			       "organization's",
			       needed[i].label, name);
	if (!has_text(installation, "suspended_at", ""))
		REPORT(faults,
		       "the App is suspended in %s; unsuspend it in the organization's "
		       "settings",
		       name);
	if (!has_text(installation, "repository_selection", "all"))
		REPORT(gaps,
		       "the App sees only some repositories of %s; choose \"All "
		       "repositories\" in its installation",
		       name);
}

bool fetch_sees_roles(const json_t *installation)
{
	return !has_text(json_object_get(installation, "permissions"),
			 "organization_custom_org_roles", "");
}

int await_fetch_roles(struct fetch *f, struct arena *a, const char *organization, json_t **out)
{
	json_t *found = NULL;
	int rc = await_fetch_object(
		f, a, arena_printf(a, "%s/organization-roles", organization), &found);

	*out = rc == 0 ? json_object_get(found, "roles") : NULL;
	return fetch_status(f) == 404 || fetch_status(f) == 422 ? 0 : rc;
}

static int await_usable_installation(struct fetch *app, struct arena *a, int64_t id,
				     const json_t **out)
{
	json_t *faults = arena_own_json(a, json_array());
	int rc = await_fetch_find_installation(app, a, NULL, id, out);

	if (fetch_token_rejected(app))
		return fetch_fail(app, rc,
				  "GitHub rejects the App's ID or private key; check them, and "
				  "this host's clock");
	if (rc < 0)
		return rc;
	if (*out == NULL)
		return fetch_reject(app, "the GitHub App is not installed in the organization; "
					 "install it there");
	fetch_check_installation(*out, "the GitHub organization", faults, NULL);
	return json_array_size(faults) == 0
		       ? 0
		       : fetch_reject(app, json_string_value(json_array_get(faults, 0)));
}

/* Gives the client `f` a token of the installation. */
static int await_new_token(struct fetch *app, struct arena *a, const json_t *installation,
			   struct fetch *f)
{
	const char *path =
		arena_printf(a, "app/installations/%" JSON_INTEGER_FORMAT "/access_tokens",
			     json_integer_value(json_object_get(installation, "id")));
	json_t *response;
	int rc;

	app->method = "POST";
	rc = await_fetch_object(app, a, path, &response);
	app->method = NULL;
	if (rc < 0)
		return rc;
	if (has_text(response, "token", ""))
		return fetch_reject(app, "GitHub returned no installation token");
	f->authorization =
		xasprintf("Authorization: Bearer %s", strict_json_text(response, "token"));
	f->app.settled_ms = clock_now_ms() + TOKEN_SETTLE_MS;
	return 0;
}

int await_fetch_try_installation(struct fetch *app, struct arena *a, const json_t *installation)
{
	static const char *const lists[] = {"teams?", "repos?type=all&", "members?role=admin&"};
	const char *login = strict_json_text(json_object_get(installation, "account"), "login");
	const char *org = arena_printf(a, "orgs/%s", uri_escape(a, login ?: "", ""));
	struct fetch *f = fetch_open_interactive(app->outgoing, a, app->url, NULL);
	json_t *found = NULL;
	int rc = await_new_token(app, a, installation, f);

	if (rc < 0)
		return rc;
	rc = await_fetch_object(f, a, org, &found);
	for (size_t i = 0; i < countof(lists) && rc == 0; i++) {
		rc = await_fetch_json(
			f, arena_printf(a, "%s/%s/%sper_page=1", f->url, org, lists[i]),
			&found);
		if (rc == 0)
			arena_own_json(a, found);
	}
	login = rc == 0 ? strict_json_text(json_array_get(found, 0), "login") : NULL;
	if (login != NULL)
		rc = await_fetch_object(
			f, a,
			arena_printf(a, "%s/memberships/%s", org, uri_escape(a, login, "")),
			&found);
	if (rc == 0 && login != NULL && fetch_is_server(f)) {
		rc = await_fetch_object(
			f, a, arena_printf(a, "users/%s", uri_escape(a, login, "")), &found);
		rc = rc == ERR_NOT_FOUND ? 0 : rc;
	}
	if (rc == 0 && fetch_sees_roles(installation))
		rc = await_fetch_roles(f, a, org, &found);
	app->response = f->response;
	return rc < 0 ? fetch_fail(app, rc, "%s", fetch_error(f)) : 0;
}

int await_fetch_installation(struct fetch *f, struct arena *a, const json_t **out)
{
	const char *jwt = github_jwt_sign(a, f->app.key, f->app.id, time(NULL));
	struct fetch *app;
	int rc;

	f->response = (struct response){.wait = -1};
	if (jwt == NULL)
		return fetch_reject(f, "the GitHub App's key " GITHUB_KEY_INVALID);
	app = fetch_open(f->outgoing, f->url, jwt, f->networks);
	rc = await_usable_installation(app, a, f->app.organization_id, out);
	if (rc == 0 && f->authorization == NULL)
		rc = await_new_token(app, a, *out, f);
	/* The status stays 0, so that no reader blames the failure on one repository. */
	if (rc < 0) {
		f->response.wait = fetch_pause(app);
		fetch_fail(f, rc, "%s", fetch_error(app));
	}
	fetch_close(app);
	return rc;
}

int await_fetch_renew_token(struct fetch *f)
{
	struct arena *a = arena_new();
	const json_t *installation;
	int rc;

	free(f->authorization);
	f->authorization = NULL;
	rc = await_fetch_installation(f, a, &installation);
	arena_free(a);
	return rc;
}
