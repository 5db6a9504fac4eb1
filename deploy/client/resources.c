/* API paths of accounts, teams, repositories, packages and versions. */
#include "deploy/client/resources.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

#include "deploy/client/credentials.h"
#include "deploy/client/output.h"

constexpr int DIGEST_PREFIX_MIN = 14; /* "sha256:" and 7 digits */
constexpr int BARE_DIGEST_MIN = 12;   /* as the web UI displays a digest */
#define HEX_DIGITS "0123456789abcdefABCDEF"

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

static const char *without_scheme(const char *url)
{
	const char *separator = strstr(url, "://");

	return separator != NULL ? separator + strlen("://") : url;
}

/* Skips a scheme, and a first component that has the form of a host. */
static const char *after_host_form(const char *reference)
{
	const char *host = without_scheme(reference);
	size_t len = strcspn(host, "/");

	return host[len] == '/' && strcspn(host, ".:") < len ? host + len + 1 : reference;
}

/* Only the registry knows whether team.web is an organization. Its own host is never one. */
static bool is_organization(const char *name)
{
	static json_t *known;

	if (strchr(name, ':') != NULL ||
	    strcasecmp(name, without_scheme(credentials()->origin)) == 0)
		return false;
	if (known == NULL)
		known = pack("{}");
	if (json_object_get(known, name) == NULL) {
		struct response r =
			http_send("GET", format("users/%s", encoded(name)), NULL, NULL);

		/* After any other failure, the command's own request reports the cause. */
		json_object_set_new(known, name, json_boolean(r.status != 404));
	}
	return json_is_true(json_object_get(known, name));
}

const char *without_host(const char *reference)
{
	const char *rest = after_host_form(reference);
	const char *first = format("%.*s", (int)strcspn(reference, "/"), reference);

	return rest != reference && is_organization(first) ? reference : rest;
}

struct full_name split_package(const char *text)
{
	const char *name = without_host(text);

	/* A reference to another registry must not select a package of this one. */
	if (name != text &&
	    strcasecmp(without_scheme(text),
		       format("%s/%s", without_scheme(credentials()->origin), name)) != 0)
		fail("%s is not in the registry %s; give OWNER/NAME without a host, "
		     "and check the owner's name",
		     text, credentials()->origin);
	return split_at_slash(name, "OWNER/NAME without a tag or digest, such as acme/web",
			      ":@");
}

const char *split_version(const char **reference)
{
	const char *name = after_host_form(*reference), *end = strpbrk(name, ":@"), *version;

	if (end == NULL)
		return NULL;
	version = or_else(strchr(end, '@'), end) + 1; /* a digest overrides a tag */
	*reference = format("%.*s", (int)(end - *reference), *reference);
	return *version != '\0' ? version : NULL;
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

bool has_read_only_token(void)
{
	return has_scope("read:config") || has_scope("read:site_config");
}

bool is_site_admin(void)
{
	return credentials()->is_local_admin ||
	       (json_is_true(member(caller(), "site_admin")) &&
		(has_scope("site_admin") || has_scope("read:site_config")));
}

bool is_auditor(void)
{
	return json_is_true(member(caller(), "auditor")) && has_scope("read:site_config");
}

bool reads_site(void)
{
	return is_site_admin() || is_auditor();
}

const char *user_segment(const char *login)
{
	depends_on(format("users/%s", encoded(login)),
		   format("the %s %s", strchr(login, '+') != NULL ? "robot" : "user", login));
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

static bool has_name(const json_t *team, const void *name)
{
	return strcasecmp(name, text_at(team, "name")) == 0;
}

const char *team_slug(const char *org, const char *team)
{
	const char *teams = format("orgs/%s/teams", encoded(org));

	if (team[strspn(team, "abcdefghijklmnopqrstuvwxyz0123456789-_")] == '\0' ||
	    try_get(format("%s?per_page=1", teams)) == NULL)
		return team;
	return or_else(string_at(find_first(teams, has_name, team), "slug"), team);
}

const char *team_path(const char *org, const char *team)
{
	const char *teams = format("%s/teams", org_path(org));

	team = team_slug(org, team);
	return depends_on(format("%s/%s", teams, encoded(team)),
			  strchr(team, '/') != NULL
				  ? format("the team %s in the organization %s", team, org)
				  : format("the team %s/%s", org, team));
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

void hint_at_package_token(void)
{
	if (credentials()->is_local_admin)
		set_hint("The site administrator can list packages, but has no access to their "
			 "contents. Set PACKHOUSE_TOKEN, or run `packhouse login URL`.");
}

const char *package_path(const char *package)
{
	struct full_name p = split_package(package);
	const char *owner = owner_path(p.owner);

	hint_at_package_token();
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

void reject_immutable(const json_t *tag)
{
	if (string_at(tag, "fixed_by") != NULL)
		fail("the tag %s is immutable under the rule %s and cannot be moved or deleted",
		     text_at(tag, "name"), text_at(tag, "fixed_by"));
}

const char *bare_digest(const char *text)
{
	size_t digits = strspn(text, HEX_DIGITS);
	char *digest = format("sha256:%s", text);

	for (char *c = digest; *c != '\0'; c++)
		*c = (char)tolower((unsigned char)*c);
	return digits >= BARE_DIGEST_MIN && text[digits] == '\0' ? digest : NULL;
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

/*
 * The server looks up tags and complete digests; other references need the full list. Each list
 * is read once, because a command looks up all versions before it changes any.
 */
static json_t *candidate_versions(const char *package, const char *reference, bool deleted)
{
	static json_t *lists;
	const char *path = format("%s/versions", package_path(package));

	if (deleted)
		path = with_query(path, "state", "deleted");
	else if (strchr(reference, ':') == NULL)
		path = with_query(path, "tag", reference);
	else if (strlen(reference) == DIGEST_LENGTH)
		path = with_query(path, "digest", reference);
	if (lists == NULL)
		lists = pack("{}");
	if (json_object_get(lists, path) == NULL)
		json_object_set_nocheck(lists, path, get_all(path));
	return json_object_get(lists, path);
}

/* `reference` may be NULL, which matches nothing. */
static json_t *matching_versions(const char *package, const char *reference, bool deleted)
{
	json_t *all =
		reference != NULL ? candidate_versions(package, reference, deleted) : NULL;
	json_t *matches = pack("[]"), *version;
	size_t i;

	json_array_foreach(all, i, version)
		if (version_matches(version, reference))
			json_array_append(matches, version);
	return matches;
}

/* Returns NULL if no version matches, and fails if several do. */
static json_t *lookup_version(const char *package, const char *reference, bool deleted)
{
	json_t *matches;

	if (reference != NULL && strchr(reference, '*') != NULL)
		fail("%s: expected one version, not a pattern; to delete by pattern, run "
		     "`packhouse version prune --tag`",
		     reference);
	matches = matching_versions(package, reference, deleted);
	if (json_array_size(matches) > 1)
		fail("%s matches several versions of %s; give id:%s or id:%s instead",
		     reference, package, text_at(json_array_get(matches, 0), "id"),
		     text_at(json_array_get(matches, 1), "id"));
	return json_array_get(matches, 0);
}

static void explain_missing_version(const char *reference)
{
	size_t len = strlen(reference);
	bool has_prefix = strncmp(reference, "sha256:", strlen("sha256:")) == 0;

	if (strspn(reference, "0123456789") == len)
		set_hint(format("If %s is a version ID, write id:%s.", reference, reference));
	else if (has_prefix ? len < DIGEST_PREFIX_MIN
			    : strspn(reference, HEX_DIGITS) == len && len < BARE_DIGEST_MIN &&
				      len >= DIGEST_PREFIX_MIN - strlen("sha256:"))
		set_hint("A digest needs at least 7 hexadecimal digits after sha256:, or 12 "
			 "without that prefix.");
}

static void explain_deleted_version(const char *package, const char *reference)
{
	const json_t *version;

	/* Not every role may list deleted versions. */
	if (try_get(format("%s/versions?state=deleted&per_page=1", package_path(package))) ==
	    NULL)
		return;
	version = json_array_get(matching_versions(package, reference, true), 0);
	if (version == NULL)
		version = json_array_get(
			matching_versions(package, bare_digest(reference), true), 0);
	if (version != NULL)
		set_hint(format(
			"It is deleted. To restore it, run `packhouse version restore %s "
			"id:%s`.",
			package, text_at(version, "id")));
}

json_t *find_version(const char *package, const char *reference, bool deleted)
{
	json_t *found = lookup_version(package, reference, deleted);

	if (found == NULL)
		found = lookup_version(package, bare_digest(reference), deleted);
	if (found != NULL)
		return found;
	explain_missing_version(reference);
	if (!deleted)
		explain_deleted_version(package, reference);
	fail("the %sversion %s of %s was not found", deleted ? "deleted " : "", reference,
	     package);
}

/* Does --force apply to this deferred version? The registry finds it only if it is held. */
static bool is_forced(const char *package, const json_t *version)
{
	const char *path = format("%s/versions/%s?force=true&dry_run=true",
				  package_path(package), encoded(text_at(version, "id")));

	return option("--force") != NULL && http_send("DELETE", path, NULL, NULL).status != 404;
}

/* Adds the version to `found`. Returns false if no version matches, not even a deleted one. */
static bool add_unless_deleted(json_t *found, const char *package, const char *reference)
{
	json_t *version = lookup_version(package, reference, false);
	json_t *deleted =
		version == NULL ? json_array_get(matching_versions(package, reference, true), 0)
				: NULL;
	bool deferred = json_is_true(member(deleted, "deferred"));

	if (version != NULL)
		json_array_append(found, version);
	else if (deferred && (option("--revoke") != NULL || is_forced(package, deleted)))
		json_array_append(found, lookup_version(package, reference, true));
	else if (deferred)
		notice("packhouse: skipping %s, whose deletion is deferred; --force "
		       "overrides a hold, and --revoke revokes a signature",
		       reference);
	else if (deleted != NULL)
		notice("packhouse: skipping %s, which is already deleted", reference);
	else
		return false;
	return true;
}

json_t *find_undeleted_versions(const char *package, size_t first)
{
	json_t *found = pack("[]");
	const char *missing = NULL;
	size_t count = 0;

	for (size_t i = first; operand(i) != NULL; i++) {
		/* A deleted tag outranks a digest, so a repeat selects nothing new. */
		if (add_unless_deleted(found, package, operand(i)) ||
		    add_unless_deleted(found, package, bare_digest(operand(i))))
			continue;
		explain_missing_version(operand(i));
		missing = count++ > 0 ? format("%s, %s", missing, operand(i)) : operand(i);
	}
	if (count > 0)
		fail("the %s %s of %s %s not found; nothing was deleted",
		     count > 1 ? "versions" : "version", missing, package,
		     count > 1 ? "were" : "was");
	return found;
}

void add_freed(json_t *preview, const json_t *page)
{
	json_int_t bytes = json_integer_value(member(preview, "freed_size")) +
			   json_integer_value(member(page, "freed_size"));

	if (member(page, "freed_at") != NULL)
		json_object_update(preview, pack("{sI sO}", "freed_size", bytes, "freed_at",
						 member(page, "freed_at")));
}

void mention_freed(const json_t *preview)
{
	if (option("--json") != NULL || member(preview, "freed_at") == NULL ||
	    (option("--yes") != NULL && !is_dry_run()))
		return;
	if (json_integer_value(member(preview, "freed_size")) == 0)
		notice("packhouse: this frees no space, because the layers are shared");
	else
		notice("packhouse: this frees up to %s, at %s or later",
		       as_size(member(preview, "freed_size")), text_at(preview, "freed_at"));
}

void mention_cleanup_pause(const json_t *response)
{
	static bool mentioned;

	if (mentioned || !json_is_object(member(response, "cleanup_pause")))
		return;
	mentioned = true;
	notice("packhouse: deletion by last pull is paused until %s, because pull counts may "
	       "be incomplete",
	       or_else(string_at(response, "cleanup_pause.until"),
		       "a silent second site reports or is removed"));
}

void mention_partial_matches(const json_t *list)
{
	size_t images = 0;

	for (size_t i = 0; i < json_array_size(list); i++)
		images += (size_t)json_integer_value(member(json_array_get(list, i), "images"));
	if (images > 0)
		notice("%s %s other tags, such as %s. An image is deleted only if all of "
		       "its tags match; add a pattern for the other tags.",
		       counted(images, "image"),
		       images == 1 ? "matches, but is kept because it has"
				   : "match, but are kept because they have",
		       text_at(json_array_get(list, 0), "other_tag"));
}

bool matches_nothing(const json_t *pattern)
{
	return json_integer_value(member(pattern, "matches")) == 0 &&
	       json_is_true(member(pattern, "complete"));
}

const char *describe_matches(const json_t *pattern)
{
	const char *subject =
		format("%s: %s", text_at(pattern, "field"), text_at(pattern, "pattern"));
	size_t count = (size_t)json_integer_value(member(pattern, "matches"));
	bool complete = json_is_true(member(pattern, "complete"));

	if (string_at(pattern, "prefix") != NULL)
		return format("%s begins with %s, but patterns omit the owner and the registry",
			      subject, text_at(pattern, "prefix"));
	if (count == 0 && !complete)
		return format("%s had no match when counting stopped at its limit", subject);
	return format("%s matches %s%s", subject, complete ? "" : "at least ",
		      counted(count, format("stored %s", text_at(pattern, "unit"))));
}

void mention_matches(const json_t *patterns)
{
	json_t *one;
	size_t i;

	json_array_foreach(patterns, i, one)
		if (string_at(one, "prefix") != NULL ||
		    (matches_nothing(one) && option("--json") == NULL))
			notice("packhouse: warning: %s", describe_matches(one));
		else if (option("--json") == NULL)
			notice("%s", describe_matches(one));
}

void mention_saved_patterns(const char *target, const char *setting, const char *name)
{
	const char *path = format("%s/patterns?setting=%s", target_path(target), setting);

	if (equal(setting, "role"))
		path = with_query(path, "pattern",
				  stored_pattern(or_else(option("--pattern"), "*")));
	mention_matches(try_get(with_query(path, "name", name)));
}

const char *stored_pattern(const char *pattern)
{
	return strncmp(pattern, "./", 2) == 0 ? pattern + 2 : pattern;
}

bool repeats_owner(const char *org, const char *pattern)
{
	return strncasecmp(pattern, format("%s/", org), strlen(org) + 1) == 0;
}

void warn_if_owner_repeated(const char *org, const char *pattern)
{
	if (repeats_owner(org, pattern))
		notice("packhouse: warning: patterns omit the organization, so %s matches only "
		       "%s/%s",
		       pattern, org, pattern);
}
