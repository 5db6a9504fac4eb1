/* The table of resources, and the few differences between their requests and responses. */
#include "deploy/client/apply/kinds.h"

#include <string.h>

#include "deploy/client/resources.h"
#include "proto/base/utf8.h"

#define LOGIN_NAME                             \
	.pattern = "^[a-z0-9]+(-[a-z0-9]+)*$", \
	.name_rule = "a-z and 0-9, with single hyphens between them"
#define ORGANIZATION_NAME                                 \
	.pattern = "^[a-z0-9]+(([._]|__|-+)[a-z0-9]+)*$", \
	.name_rule = "a-z and 0-9, with . _ __ or hyphens between them"
#define SLUG_NAME                                         \
	.pattern = "^[a-z0-9_]([a-z0-9._-]*[a-z0-9_])?$", \
	.name_rule = "a-z, 0-9 and _, with . or - between them"
#define PACKAGE_NAME                                 \
	.pattern = "^[a-z0-9]+([._/-]+[a-z0-9]+)*$", \
	.name_rule = "a-z and 0-9, with . _ - or / between them"

static void set_text(json_t *fields, const char *name, const char *text)
{
	if (text != NULL)
		json_object_set_new(fields, name, json_string(text));
}

static bool adjust_suspension(json_t *user)
{
	return !json_is_null(member(user, "suspended_at"));
}

static bool adjust_administrator(json_t *user)
{
	return !json_is_false(member(user, "site_admin")) &&
	       member(user, "site_admin_mapped") == NULL;
}

static bool adjust_auditor(json_t *user)
{
	return member(user, "login") == NULL ||
	       (member(user, "auditor") != NULL && member(user, "auditor_mapped") == NULL);
}

/* A file cannot declare an imported secret, so a token with the same note must not replace it.
 */
static bool adjust_token(json_t *token)
{
	return string_at(token, "imported_username") == NULL;
}

static bool adjust_team(json_t *team)
{
	set_text(team, "parent_team_slug", string_at(team, "parent.slug"));
	return true;
}

/* Hides what a member has only through a group or a child team. */
static bool adjust_member(json_t *user)
{
	set_text(user, "role", string_at(user, "direct_role"));
	return !json_is_null(member(user, "direct_role"));
}

static bool adjust_repository_role(json_t *grant)
{
	const char *role =
		or_else(string_at(grant, "direct_role"),
			or_else(string_at(grant, "role_name"), string_at(grant, "permission")));

	set_text(grant, "permission",
		 equal(role, "pull") ? "read" : (equal(role, "push") ? "write" : role));
	return true;
}

static bool adjust_package(json_t *package)
{
	const char *name = or_else(string_at(package, "repository.name"),
				   string_at(package, "repository"));

	if (name != NULL)
		set_text(package, "repository", lowercase(name));
	return true;
}

static bool adjust_package_role(json_t *role)
{
	set_text(role, "pattern", or_else(string_at(role, "pattern"), "*"));
	if (string_at(role, "team") != NULL)
		set_text(role, "team", lowercase(string_at(role, "team")));
	if (string_at(role, "robot") != NULL)
		set_text(role, "robot", lowercase(string_at(role, "robot")));
	return true;
}

/* A directory's group is a DN, which the registry stores without capitals and padding. */
static bool adjust_mapping(json_t *mapping)
{
	const char *dn = lowercase(or_else(string_at(mapping, "group"), ""));
	char *text = format("%s", dn), *end = text;

	if (string_at(mapping, "team") != NULL)
		set_text(mapping, "team", lowercase(string_at(mapping, "team")));
	if (strncmp(or_else(string_at(mapping, "issuer"), ""), "ldap", 4) != 0)
		return true;
	while (*dn != '\0') {
		const char *next = dn + strspn(dn, " ");

		if (*next != '\0' && strchr(",=+", *next) != NULL) {
			*end++ = *next++;
			dn = next + strspn(next, " ");
			continue;
		}
		if (*dn == '\\' && dn[1] != '\0')
			*end++ = *dn++;
		*end++ = *dn++;
	}
	*end = '\0';
	set_text(mapping, "group", text);
	return true;
}

/* A secret URL is identified by its name, which defaults to that of its variable or file. */
static bool adjust_webhook(json_t *hook)
{
	json_t *config = member(hook, "config");

	/* A literal URL is rejected later, and must not become the name in that message. */
	if (is_service_hook(hook) && string_at(config, "url") != NULL)
		json_object_update_missing(config,
					   pack("{sO}", "url_name", member(config, "format")));
	if (string_at(config, "url_name") == NULL)
		set_text(config, "url_name",
			 or_else(string_at(config, "url.env"), string_at(config, "url.file")));
	else if (string_at(config, "url") != NULL)
		json_object_del(config, "url");
	if (equal(string_at(hook, "config.insecure_ssl"), "0"))
		json_object_del(config, "insecure_ssl");
	if (is_service_hook(hook))
		json_object_del(config, "content_type");
	return true;
}

/* Spells the URL in one way, because it identifies a replication rule. */
static bool adjust_remote(json_t *remote)
{
	const char *url = lowercase(or_else(string_at(remote, "url"), ""));
	const char *rest = strstr(url, "://") != NULL ? strstr(url, "://") + 3 : url;
	int host = (int)strcspn(rest, "/"), end = (int)strlen(rest);

	while (end > host && rest[end - 1] == '/')
		end--;
	if (host > 0)
		set_text(remote, "url",
			 format("%s%s%.*s",
				rest == url ? "https://"
					    : format("%.*s", (int)(rest - url), url),
				usual_host(format("%.*s", host, rest)), end - host,
				rest + host));
	return true;
}

static bool adjust_rule(json_t *remote)
{
	return adjust_remote(remote) && !equal(string_at(remote, "mode"), "cache");
}

/* clang-format off */
#define MEMBERS(KEY, PARENT, ROLE) \
	.key = (KEY), .parent = (PARENT), .group = "members", .shape = SHAPE_NAMES, \
	.list = "{..}/members", .item = "{..}/memberships/{name}", .name_at = "login", \
	.fixed = "{\"role\": \"" ROLE "\"}", .references = {{"", "users"}}, \
	.adjust = adjust_member
#define GROUP_MAPPINGS(PARENT, PATH, QUERY) \
	.key = "group_mappings", .parent = (PARENT), .shape = SHAPE_LIST, \
	.list = PATH "/group-mappings" QUERY, .item = PATH "/group-mappings/{id}", \
	.create = PATH "/group-mappings", .identity = "issuer group team", \
	.references = {{"issuer", "issuers"}, {"team", "teams"}}, .adjust = adjust_mapping
#define PACKAGE_ROLE(KEY, NAME_AT) \
	.key = (KEY), .parent = "packages", .list = "{..}/access/" KEY, .name_at = (NAME_AT), \
	.scalar = "role"
#define REPOSITORY_ACCESS(NAME) \
	.key = NAME "_access", .parent = "packages", .list = "{..}/access/" NAME, \
	.item = "{..}/access/" NAME "/{repository}", .name_at = "repository.full_name", \
	.references = {{"", "repositories"}}
#define REMOTE(KEY) \
	.key = (KEY), .parent = "organizations", .setting = "remote", .list = "{..}/remotes", \
	.item = "{..}/remotes/{id}", .create = "{..}/remotes", .scope = "write:packages", \
	.secrets = {{"password", "has_password"}, {"ca_certificate", "has_ca_certificate"}}
#define QUOTA(PARENT, PATH) \
	.key = "quota", .parent = (PARENT), .shape = SHAPE_SINGLE, .item = PATH "/quota", \
	.omit = "used_size", .reset = "{\"size\": null, \"warn_size\": null, \"versions\": null}"
#define RETENTION(PARENT) \
	.key = "retention", .parent = (PARENT), .shape = SHAPE_SINGLE, .item = "{..}/retention", \
	.omit = "base", .scope = "delete:packages", \
	.reset = "{\"fixed_tags\": [], \"protect\": [], \"minimum_age\": \"24h\", \"rules\": []}"
#define POLICY(PARENT) \
	.key = "policy", .parent = (PARENT), .shape = SHAPE_SINGLE, .item = "{..}/policy", \
	.omit = "pending redacted", .reset = "{\"mode\": \"off\"}", \
	.references = {{"signers", "signers"}, {"provenance", "signers"}, \
		       {"vulnerabilities.vex", "signers"}, \
		       {"exempt", "users"}, {"hold_accounts", "users"}}
#define BLOCKS(PARENT, PATH) \
	.key = "blocks", .parent = (PARENT), .list = PATH "/policy/blocks", \
	.item = PATH "/policy/blocks/{name}", .name_at = "digest", .scalar = "reason", \
	.pattern = "^(sha256:[0-9a-f]{64}|sha512:[0-9a-f]{128})$", .name_rule = "a complete digest"
#define WEBHOOKS(PARENT, PATH) \
	.key = "webhooks", .parent = (PARENT), .shape = SHAPE_LIST, .list = PATH "/hooks", \
	.item = PATH "/hooks/{id}", .create = PATH "/hooks", .identity = "config.url config.url_name", \
	.omit = "name add_events remove_events", .adjust = adjust_webhook, .may_repeat = true, \
	.secrets = {{"config.secret", "config.secret"}, {"config.url", "config.url_name"}}

const struct kind kinds[] = {
	{.key = "users", .list = "admin/users", .item = "admin/users/{name}",
	 .create = "admin/users", .name_at = "login", LOGIN_NAME, .omit = "suspended",
	 .rename = "admin/users/{name}", .is_permanent = true, .is_shared = true},
	{.key = "site_admins", .shape = SHAPE_NAMES, .list = "admin/users",
	 .item = "users/{name}/site_admin", .name_at = "login", .references = {{"", "users"}},
	 .adjust = adjust_administrator},
	{.key = "auditors", .shape = SHAPE_NAMES, .list = "admin/users",
	 .item = "users/{name}/auditor", .name_at = "login", .references = {{"", "users"}},
	 .adjust = adjust_auditor},
	{.key = "organizations", .list = "organizations", .item = "orgs/{name}",
	 .create = "admin/organizations", .name_at = "login", ORGANIZATION_NAME,
	 .rename = "admin/organizations/{name}",
	 .late = "sso_required max_sign_in_age max_token_lifetime",
	 .is_permanent = true, .is_shared = true, .is_brief = true},
	{MEMBERS("owners", "organizations", "admin")},
	{MEMBERS("members", "organizations", "member")},
	{.key = "robots", .parent = "organizations", .list = "{..}/robots",
	 .item = "{..}/robots/{name}", .create = "{..}/robots", .name_at = "name",
	 LOGIN_NAME, .is_shared = true},
	{.key = "teams", .parent = "organizations", .list = "{..}/teams",
	 .item = "{..}/teams/{name}", .create = "{..}/teams", .name_at = "slug", SLUG_NAME,
	 .creator_role = "maintainers", .adjust = adjust_team, .is_shared = true,
	 .omit = "slug repo_names permission parent_team_id maintainers",
	 .rename = "{..}/teams/{name}",
	 .references = {{"parent_team_slug", "teams"}}},
	{MEMBERS("maintainers", "teams", "maintainer")},
	{MEMBERS("members", "teams", "member")},
	{.key = "repositories", .parent = "organizations", .list = "{..}/repos",
	 .item = "repos/{org}/{name}", .create = "{..}/repos", .name_at = "name",
	 .creator_role = "collaborators", .omit = "private", .scope = "repo",
	 .rename = "repos/{org}/{name}", .needs_owner = true},
	{.key = "teams", .parent = "repositories", .list = "{..}/teams",
	 .item = "orgs/{org}/teams/{name}/repos/{org}/{parent}", .name_at = "slug",
	 .scalar = "permission", .references = {{"", "teams"}}, .adjust = adjust_repository_role},
	{.key = "collaborators", .parent = "repositories",
	 .list = "{..}/collaborators?affiliation=direct", .item = "{..}/collaborators/{name}",
	 .name_at = "login", .scalar = "permission", .references = {{"", "users"}},
	 .adjust = adjust_repository_role},
	{.key = "package_roles", .parent = "organizations", .shape = SHAPE_LIST,
	 .list = "{..}/package-roles", .item = "{..}/package-roles/{id}",
	 .create = "{..}/package-roles", .identity = "team robot pattern", .setting = "role",
	 .references = {{"team", "teams"}, {"robot", "robots"}}, .adjust = adjust_package_role},
	{.key = "issuers", .shape = SHAPE_LIST, .list = "admin/issuers",
	 .item = "admin/issuers/{id}", .create = "admin/issuers", .identity = "issuer audience",
	 .references = {{"rules.robot", "robots"}}},
	{.key = "sign_in", .parent = "issuers", .shape = SHAPE_SINGLE, .item = "{..}/sign-in",
	 .secrets = {{"client_secret", "has_client_secret"}}},
	{.key = "directories", .shape = SHAPE_LIST, .list = "admin/directories",
	 .item = "admin/directories/{id}", .create = "admin/directories", .identity = "url",
	 .secrets = {{"bind_password", "has_bind_password"}}},
	{.key = "github", .shape = SHAPE_SINGLE, .item = "admin/github", .omit = "ci",
	 .secrets = {{"client_secret", "has_client_secret"}, {"private_key", "has_private_key"}}},
	{.key = "sso", .parent = "organizations", .shape = SHAPE_SINGLE, .item = "{..}/sso",
	 .references = {{"issuer", "issuers"}}},
	{GROUP_MAPPINGS(NULL, "admin", "?auditors=true")},
	{GROUP_MAPPINGS("organizations", "{..}", "")},
	{REMOTE("cache"), .shape = SHAPE_SINGLE, .fixed = "{\"mode\": \"cache\"}",
	 .omit = "tags interval replace", .references = {{"team", "teams"}},
	 .adjust = adjust_remote},
	{REMOTE("replication"), .shape = SHAPE_LIST, .identity = "mode url", .may_repeat = true,
	 .omit = "max_age keep_days max_size default_path team prefetch delay delay_tags",
	 .adjust = adjust_rule},
	{.key = "mirrors", .list = "admin/mirrors", .item = "admin/mirrors/{name}",
	 .name_at = "host", .pattern = "^[][a-z0-9._:-]+$", .name_rule = "HOST or HOST:PORT",
	 .references = {{"organization", "organizations"}}},
	{.key = "signers", .parent = "organizations", .list = "{..}/signers",
	 .item = "{..}/signers/{name}", .name_at = "name",
	 .omit = "default_source sha256 updated_at"},
	{.key = "packages", .parent = "organizations",
	 .rename = "{..}/packages/container/{name}/rename",
	 .patch = "{..}/packages/container/{name}/settings",
	 .list = "{..}/packages?package_type=container", .item = "{..}/packages/container/{name}",
	 .name_at = "name", PACKAGE_NAME, .is_permanent = true, .is_shared = true,
	 .is_brief = true, .scope = "write:packages", .needs_owner = true,
	 .references = {{"repository", "repositories"}}, .adjust = adjust_package},
	{REPOSITORY_ACCESS("actions"), .scalar = "role"},
	{REPOSITORY_ACCESS("codespaces"), .shape = SHAPE_NAMES},
	{PACKAGE_ROLE("users", "user.login"), .item = "{..}/access/users/{name}",
	 .references = {{"", "users"}}},
	{PACKAGE_ROLE("teams", "team.slug"), .item = "{..}/access/teams/{name}",
	 .references = {{"", "teams"}}},
	{QUOTA("users", "users/{parent}")},
	{QUOTA("organizations", "{..}"), .needs_admin = true},
	{QUOTA("packages", "{..}")},
	/* A package's protected tags must be in place before its owner's rules. */
	{RETENTION("packages")},
	{RETENTION("organizations"), .setting = "retention"},
	{POLICY("organizations"), .setting = "policy"},
	{POLICY("packages")},
	{BLOCKS(NULL, "admin")},
	{BLOCKS("organizations", "{..}")},
	{WEBHOOKS(NULL, "admin")},
	{WEBHOOKS("organizations", "{..}")},
	{WEBHOOKS("packages", "{..}")},
	{.key = "tokens", .parent = "robots", .list = "{..}/tokens", .item = "{..}/tokens/{id}",
	 .create = "{..}/tokens", .name_at = "note", .adjust = adjust_token},
	{.key = "suspended_users", .shape = SHAPE_NAMES, .list = "admin/users",
	 .item = "users/{name}/suspended", .name_at = "login", .references = {{"", "users"}},
	 .adjust = adjust_suspension},
	{.key = "sign_in_policy", .shape = SHAPE_SINGLE, .item = "admin/sign-in-policy",
	 .late = "max_sign_in_age max_token_lifetime", .is_permanent = true,
	 .references = {{"emergency_accounts", "users"}}},
	{},
};
/* clang-format on */

const struct kind *kind_named(const char *key)
{
	for (const struct kind *k = kinds; key != NULL && k->key != NULL; k++)
		if (equal(k->key, key))
			return k;
	return NULL;
}

bool kind_is(const struct kind *kind, const char *key)
{
	return kind == kind_named(key);
}

bool kind_is_below(const struct kind *kind, const struct kind *parent)
{
	return kind_named(kind->parent) == parent;
}

bool is_package_role(const struct kind *kind)
{
	return equal(kind->parent, "packages") && has_word("users teams", kind->key);
}

const char *lowercase(const char *text)
{
	char *copy = format("%s", text);

	utf8_lower(copy);
	return copy;
}

const char *usual_host(const char *host)
{
	const char *port = strrchr(host, ':');

	if (equal(port, ":443"))
		host = format("%.*s", (int)(port - host), host);
	return has_word("index.docker.io registry-1.docker.io registry.hub.docker.com", host)
		       ? "docker.io"
		       : host;
}
