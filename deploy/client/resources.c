/* API paths of accounts, teams, repositories, packages and versions. */
#include "deploy/client/resources.h"

#include <string.h>
#include <strings.h>

#include "deploy/client/credentials.h"
#include "deploy/client/output.h"

#define DIGEST_PREFIX_MIN 14 /* "sha256:" and 7 digits */

static json_t *profile;
static const char *scopes;

static struct full_name split_at_slash(const char *text, const char *form, const char *banned)
{
	const char *slash = strchr(text, '/');

	if (slash == NULL || slash == text || slash[1] == '\0' ||
	    strpbrk(slash + 1, banned) != NULL)
		usage_error("%s: expected %s", text, form);
	return (struct full_name){format("%.*s", (int)(slash - text), text), slash + 1};
}

struct full_name split_name(const char *text, const char *form)
{
	return split_at_slash(text, form, "/");
}

struct full_name split_package(const char *text)
{
	return split_at_slash(text, "OWNER/NAME without a tag or digest, such as acme/web",
			      ":@");
}

struct full_name repository_of(const char *package, const char *repository)
{
	if (strchr(repository, '/') != NULL)
		return split_name(repository, "a repository as NAME or OWNER/NAME");
	return (struct full_name){split_package(package).owner, repository};
}

json_t *caller(void)
{
	if (profile == NULL) {
		struct response r = http_send("GET", "user", NULL, NULL);

		profile = http_result(&r);
		if (string_at(profile, "login") == NULL)
			fail("%s is not a Packhouse registry", credentials()->origin);
		scopes = r.scopes;
	}
	return profile;
}

bool is_caller(const char *login)
{
	return strcasecmp(login, text_at(caller(), "login")) == 0;
}

bool has_scope(const char *scope)
{
	caller();
	return strstr(scopes, scope) != NULL;
}

bool is_site_admin(void)
{
	return credentials()->is_local_admin ||
	       (json_is_true(member(caller(), "site_admin")) && has_scope("site_admin"));
}

const char *user_segment(const char *login)
{
	depends_on(format("users/%s", encoded(login)), format("the user %s", login));
	return encoded(login);
}

json_t *find_user(const char *login)
{
	return get(format("users/%s", user_segment(login)));
}

const char *org_path(const char *org)
{
	return depends_on(format("orgs/%s", encoded(org)), format("the organization %s", org));
}

const char *team_path(const char *org, const char *team)
{
	const char *teams = format("%s/teams", org_path(org));

	/* A team can also be given by its display name, which `team add` accepts. */
	if (team[strspn(team, "abcdefghijklmnopqrstuvwxyz0123456789-_")] != '\0') {
		json_t *all = get_all(teams), *one;
		size_t i;

		json_array_foreach(all, i, one)
			if (strcasecmp(team, text_at(one, "name")) == 0)
				team = text_at(one, "slug");
	}
	return depends_on(format("%s/%s", teams, encoded(team)),
			  format("the team %s/%s", org, team));
}

const char *repository_path(struct full_name r)
{
	return depends_on(format("repos/%s/%s", encoded(r.owner), encoded(r.name)),
			  format("the repository %s/%s", r.owner, r.name));
}

const char *owner_path(const char *owner)
{
	const char *path = depends_on(format("users/%s", encoded(owner)),
				      format("the user or organization %s", owner));

	return equal(string_at(get(path), "type"), "Organization") ? org_path(owner) : path;
}

const char *package_path(const char *package)
{
	struct full_name p = split_package(package);
	const char *owner = owner_path(p.owner);

	if (credentials()->is_local_admin)
		set_hint("The site administrator has no access to packages. Set "
			 "PACKHOUSE_TOKEN, or run `packhouse login URL`.");
	/* The server decodes the name twice, so its slashes survive a proxy that decodes paths.
	 */
	return depends_on(format("%s/packages/container/%s", owner, encoded(encoded(p.name))),
			  format("the package %s", package));
}

const char *target_path(const char *target)
{
	if (strchr(target, '/') != NULL)
		return package_path(target);
	return !is_site_admin() && is_caller(target) ? "user" : owner_path(target);
}

void predict_permission(const char *path, const char *action)
{
	const char *reason;

	if (!is_dry_run())
		return;
	reason = string_at(get(with_query(path, "include", "viewer")),
			   format("viewer.actions.%s.reason", action));
	if (reason != NULL)
		fail("%s", reason);
}

void predict_immutable(const json_t *tag)
{
	if (is_dry_run() && string_at(tag, "fixed_by") != NULL)
		fail("the tag %s is immutable under the rule %s and cannot be moved or deleted",
		     text_at(tag, "name"), text_at(tag, "fixed_by"));
}

static bool version_matches(const json_t *version, const char *reference)
{
	json_t *tag;
	size_t i;

	json_array_foreach(member(version, "metadata.container.tags"), i, tag)
		if (equal(json_string_value(tag), reference))
			return true;
	return equal(reference, format("id:%s", text_at(version, "id"))) ||
	       (strlen(reference) >= DIGEST_PREFIX_MIN &&
		strncmp(text_at(version, "name"), reference, strlen(reference)) == 0);
}

/* The server looks up tags and complete digests; other references need the full list. */
static json_t *candidate_versions(const char *package, const char *reference, bool deleted)
{
	const char *path = format("%s/versions", package_path(package));

	if (deleted)
		return get_all(with_query(path, "state", "deleted"));
	if (strchr(reference, ':') == NULL)
		return get_all(with_query(path, "tag", reference));
	return get_all(with_query(path, "digest",
				  strlen(reference) == DIGEST_LENGTH ? reference : NULL));
}

json_t *find_version(const char *package, const char *reference, bool deleted)
{
	json_t *all = candidate_versions(package, reference, deleted), *found = NULL, *version;
	size_t i;

	json_array_foreach(all, i, version) {
		if (!version_matches(version, reference))
			continue;
		if (found != NULL)
			fail("%s matches several versions of %s; give id:%s or id:%s instead",
			     reference, package, text_at(found, "id"), text_at(version, "id"));
		found = version;
	}
	if (found == NULL && reference[strspn(reference, "0123456789")] == '\0')
		set_hint(format("If %s is a version ID, write id:%s.", reference, reference));
	if (found == NULL)
		fail("the %sversion %s of %s was not found", deleted ? "deleted " : "",
		     reference, package);
	return found;
}
