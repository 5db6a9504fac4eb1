/*
 * Handlers of /api/v3/admin/github, the site's connection to GitHub through a GitHub App.
 *
 * Only the test contacts GitHub. It accepts settings that are not stored yet, and returns the
 * organizations' numeric IDs, which the request that stores the settings needs.
 */
#include "metadb/credentials/github.h"

#include <string.h>
#include <time.h>

#include "gateway/api/object.h"
#include "gateway/api/sign_in/login_github.h"
#include "gateway/auth/auth.h"
#include "gateway/identity/github.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "metadb/secrets/secrets.h"
#include "proto/json/json_arena.h"
#include "proto/json/strict_json.h"
#include "proto/model/name.h"
#include "proto/oidc/github_jwt.h"

#define RESOURCE   "GitHub"
#define GITHUB_COM "https://github.com"

struct addresses {
	const char *web, *api, *ci_issuer;
};

/* `url` and `enterprise` may be NULL. Enterprise Cloud with data residency (ghe.com) is laid
 * out as github.com. */
static int read_url(struct request *rq, const char *url, const char *enterprise,
		    struct addresses *out)
{
	struct arena *a = rq->arena;
	struct outgoing_url parts;
	const char *host, *rest;

	url = url != NULL ? login_fold(a, url, strlen(url)) : GITHUB_COM;
	host = fetch_url_allowed(url) && outgoing_url_parse(a, url, &parts) ? strstr(url, "://")
									    : NULL;
	rest = host != NULL ? host + 3 + strcspn(host + 3, "/?") : NULL;
	if (rest == NULL || (*rest != '\0' && strcmp(rest, "/") != 0))
		return api_json_wrong(
			rq, RESOURCE, "url",
			"[github_url_invalid] must be the https URL of a GitHub "
			"server, without a path, such as https://github.example.org");
	url = arena_memdup(a, url, (size_t)(rest - url));
	*out = (struct addresses){url, arena_printf(a, "%s/api/v3", url),
				  arena_printf(a, "%s/_services/token", url)};
	if (strcmp(parts.host, "github.com") == 0)
		*out = (struct addresses){GITHUB_COM, "https://api.github.com",
					  "https://token.actions.githubusercontent.com"};
	else if (strcmp(strchrnul(parts.host, '.'), ".ghe.com") == 0)
		*out = (struct addresses){
			url, arena_printf(a, "https://api.%s", parts.host),
			arena_printf(a, "https://token.actions.%s", parts.host)};
	if (enterprise == NULL)
		return 0;
	if (enterprise[strspn(enterprise, "abcdefghijklmnopqrstuvwxyz0123456789-_")] != '\0')
		return api_json_wrong(
			rq, RESOURCE, "enterprise",
			"[github_enterprise_invalid] must be the enterprise's name as in "
			"its URL, such as acme-inc");
	out->ci_issuer = arena_printf(a, "%s/%s", out->ci_issuer, enterprise);
	return 0;
}

static int check_name(struct request *rq, const char *field, const char *name)
{
	const char *login = name != NULL ? login_fold(rq->arena, name, strlen(name)) : "";

	if (organization_name_valid(login, strlen(login)) && !login_reserved(login))
		return 0;
	return api_json_wrong(rq, RESOURCE, field,
			      "[github_organization_invalid name] \"%s\" is not the name of an "
			      "organization, such as acme, or is reserved in this registry",
			      name != NULL ? name : "");
}

/* Fills in the IDs of connected organizations, by their name on GitHub or here, because a name
 * on GitHub can change hands. */
static int read_organizations(struct request *rq, json_t *list, const json_t *stored,
			      bool needs_ids)
{
	json_t *one, *other;
	size_t i, j;

	json_array_foreach(list, i, one) {
		const char *name = strict_json_text(one, "name");
		int status = check_name(rq, "organizations", name);

		if (status != 0)
			return status;
		json_array_foreach(json_object_get(stored, "organizations"), j, other)
			if (strcasecmp(name, row_text(other, "name")) == 0 ||
			    strcasecmp(name, row_text(json_object_get(stored, "local_names"),
						      row_text(other, "name"))) == 0)
				json_object_update_missing(one, other);
		if (needs_ids && json_object_get(one, "id") == NULL)
			return api_json_invalid(
				rq, RESOURCE,
				arena_printf(rq->arena, "organizations[%zu].id", i),
				"missing_field");
		for (j = 0; j < i && (other = json_array_get(list, j)) != NULL; j++)
			if (strcasecmp(name, row_text(other, "name")) == 0 ||
			    (needs_ids && row_int(one, "id") == row_int(other, "id")))
				return api_json_wrong(
					rq, RESOURCE, "organizations",
					"[github_organization_repeated name] lists %s twice",
					name);
	}
	return 0;
}

/* The body's settings, completed with the stored ones, which are NULL without a connection. */
static int await_settings(struct request *rq, bool needs_ids, json_t **out, json_t **stored)
{
	static const char *const required[] = {"app_id", "client_id", "organizations",
					       "client_secret", "private_key"};
	struct addresses at;
	const char *key;
	int rc, status = await_api_json(rq, out);

	if (status != 0)
		return status;
	rc = await_github_get(rq->worker->metadb, rq->arena, stored);
	if (rc == ERR_NOT_FOUND)
		*stored = NULL;
	else if (rc < 0)
		return reply_failure(rq, rc, "looking up the connection to GitHub");
	else
		json_object_update_missing(*out, *stored);
	for (size_t i = 0; *stored == NULL && i < countof(required); i++)
		if (json_object_get(*out, required[i]) == NULL)
			return api_json_invalid(rq, RESOURCE, required[i], "missing_field");
	status = read_url(rq, strict_json_text(*out, "url"),
			  strict_json_text(*out, "enterprise"), &at);
	if (status != 0)
		return status;
	/* The stored secrets must not go to another server, whose user IDs differ too. */
	if (*stored != NULL && strcmp(at.web, row_text(*stored, "url")) != 0)
		return api_json_wrong(
			rq, RESOURCE, "url",
			"[github_connected url] cannot be changed; disconnect %s first",
			row_text(*stored, "url"));
	json_object_update_new(*out, json_pack("{s:s, s:s, s:s, s:s}", "url", at.web, "api_url",
					       at.api, "ci_issuer", at.ci_issuer, "ci_audience",
					       strstr(request_base_url(rq), "://") + 3));
	key = strict_json_text(*out, "private_key");
	if (key != NULL && github_jwt_sign(rq->arena, key, 1, 0) == NULL)
		return api_json_wrong(rq, RESOURCE, "private_key",
				      "[github_key_invalid] " GITHUB_KEY_INVALID);
	return read_organizations(rq, json_object_get(*out, "organizations"), *stored,
				  needs_ids);
}

int api_github_get(struct request *rq)
{
	json_t *row, *owners, *owner, *names;
	struct addresses at;
	size_t i;
	int status, rc = await_github_get(rq->worker->metadb, rq->arena, &row);

	if (rc == ERR_NOT_FOUND)
		return reply_api_error(
			rq, 404,
			"[github_not_connected] GitHub is not connected; begin with "
			"`packhouse github link ORG`");
	if (rc < 0)
		return reply_failure(rq, rc, "looking up the connection to GitHub");
	status = read_url(rq, row_text(row, "url"), strict_json_text(row, "enterprise"), &at);
	if (status != 0)
		return status;
	rc = await_github_ci_owners(rq->worker->metadb, rq->arena, at.ci_issuer, &owners);
	if (rc < 0)
		return reply_failure(rq, rc, "looking up the rules for GitHub Actions");
	names = json_array();
	json_array_foreach(owners, i, owner)
		json_array_append(names, json_object_get(owner, "name"));
	json_object_update_new(row, json_pack("{s:o, s:s}", "ci_organizations", names,
					      "callback_url", login_github_callback_url(rq)));
	return api_json_reply(rq, 200, api_object(rq, row));
}

int api_github_put(struct request *rq)
{
	struct actor who = auth_actor(rq);
	json_t *settings, *stored, *fields;
	const char *name;
	int rc, status = await_settings(rq, true, &settings, &stored);

	if (status != 0)
		return status;
	/* A failed statement's parameters can reach the database's log. */
	fields = arena_own_json(rq->arena, json_copy(settings));
	json_object_del(fields, "client_secret");
	json_object_del(fields, "private_key");
	rc = await_github_connect(rq->worker->metadb, rq->arena, &who, fields,
				  strict_json_text(settings, "client_secret"),
				  strict_json_text(settings, "private_key"), &name);
	if (rc == ERR_CONFLICT)
		return reply_api_error(rq, 409,
				       "[edit_conflict] The connection was changed by another "
				       "request; try again");
	if (rc < 0)
		return api_failure(rq, rc, "connecting to GitHub");
	if (*name != '\0')
		return api_json_wrong(
			rq, RESOURCE, "organizations",
			"[github_organization_taken name] the name %s belongs to a user "
			"or to another organization in this registry; rename that "
			"account first",
			name);
	return api_github_get(rq);
}

int api_github_delete(struct request *rq)
{
	struct actor who = auth_actor(rq);
	int rc = await_github_disconnect(rq->worker->metadb, &who);

	return rc < 0 ? api_failure(rq, rc, "disconnecting from GitHub") : reply(rq, 204);
}

/* A secret of the request, or else the stored one. */
static int read_secret(struct request *rq, const json_t *settings, const char *stored_name,
		       const char *purpose, const char **out)
{
	*out = strict_json_text(settings, stored_name + 1);
	if (*out != NULL)
		return 0;
	*out = row_text(settings, stored_name);
	return secret_decrypt(rq->arena, purpose, out);
}

int api_github_test(struct request *rq)
{
	json_t *settings, *stored, *effects,
		*problems = arena_own_json(rq->arena, json_array());
	json_t *notes = arena_own_json(rq->arena, json_array());
	const char *secret, *key, *jwt = NULL;
	int rc, status = await_settings(rq, false, &settings, &stored);

	if (status != 0)
		return status;
	rc = read_secret(rq, settings, "_client_secret", SECRET_CLIENT_SECRET, &secret);
	if (rc == 0)
		rc = read_secret(rq, settings, "_private_key", SECRET_GITHUB_APP_KEY, &key);
	if (rc == 0)
		jwt = github_jwt_sign(rq->arena, key, row_int(settings, "app_id"), time(NULL));
	if (jwt == NULL)
		return reply_failure(rq, rc < 0 ? rc : ERR_CORRUPT,
				     "decrypting the App's secrets");
	await_github_check(rq->worker, rq->arena, settings, secret, jwt, problems, notes);
	rc = await_github_connect_warnings(rq->worker->metadb, rq->arena,
					   json_object_get(settings, "organizations"),
					   &effects);
	if (rc < 0)
		return reply_failure(rq, rc, "comparing the connection's organizations");
	return api_json_reply(rq, 200,
			      json_pack("{s:b, s:O, s:O, s:O, s:O, s:s}", "ok",
					json_array_size(problems) == 0, "problems", problems,
					"notes", notes, "warnings",
					json_object_get(effects, "warnings"), "organizations",
					json_object_get(settings, "organizations"),
					"callback_url", login_github_callback_url(rq)));
}

int api_github_registration(struct request *rq)
{
	const char *name = request_query(rq, "organization");
	struct addresses at;
	int status = check_name(rq, "organization", name);

	if (status == 0)
		status = read_url(rq, request_query(rq, "url"), NULL, &at);
	if (status != 0)
		return status;
	/* An App's name is unique on its server, and has at most 34 characters. */
	return api_json_reply(
		rq, 200,
		json_pack("{s:o}", "url",
			  json_sprintf(
				  "%s/organizations/%s/settings/apps/new?name=%.24s-packhouse"
				  "&url=%s&callback_urls%%5B%%5D=%s&public=false"
				  "&webhook_active=false&members=read&metadata=read"
				  "&organization_administration=read"
				  "&organization_custom_org_roles=read",
				  at.web, name, name,
				  uri_escape(rq->arena, request_base_url(rq), ""),
				  uri_escape(rq->arena, login_github_callback_url(rq), ""))));
}
