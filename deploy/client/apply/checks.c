/* Finds what the registry cannot report: unreadable objects, dangling names, a locked-out
 * caller and unusable token files. validate.c has the registry check the values. */
#include <fnmatch.h>
#include <libgen.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "deploy/client/apply/plan.h"
#include "deploy/client/apply/schema.h"
#include "deploy/client/output.h"
#include "deploy/client/resources.h"

constexpr int TEAM_DEPTH_MAX = 32;

static struct object *membership(struct object *org, const char *login)
{
	return object_at(kind_named("owners"), org, login);
}

static bool is_declared_owner(const struct object *member)
{
	return member->at != NULL && equal(string_at(member->fields, "role"), "admin");
}

static bool is_push_rule(const struct object *o)
{
	return kind_is(o->kind, "replication") && equal(string_at(o->fields, "mode"), "push");
}

static bool will_require_sso(const struct object *org)
{
	const json_t *declared = member(org->fields, "sso_required");

	return json_is_true(json_is_boolean(declared) ? declared
						      : member(org->live, "sso_required"));
}

void check_caller(void)
{
	const char *login = text_at(caller(), "login");

	FOR_EACH_OBJECT(o) {
		struct object *org = enclosing(o, "organizations"), *own;

		if (o->at == NULL)
			continue;
		blame(o);
		if (o == org)
			read_object(o);
		if (!is_site_admin() && ((org == NULL && o->parent == NULL) ||
					 o->kind->needs_admin || (o == org && o->live == NULL)))
			reject(o->at,
			       "%s needs a site administrator's token, "
			       "with the scope %s",
			       o->id,
			       has_read_only_token() ? "read:site_config" : "site_admin");
		else if (!is_site_admin() && o == org && !caller_owns(org))
			reject(o->at, "you (%s) are not an owner of %s", login, org->name);
		if (org == NULL || !(o->kind->needs_owner || is_push_rule(o)) ||
		    !is_site_admin())
			continue;
		own = membership(org, login);
		own->is_needed = true;
		if (own->at != NULL ? !is_declared_owner(own) : !caller_owns(org))
			reject(o->at, "only an owner can manage %s; add %s to the owners of %s",
			       o->id, login, org->name);
		else if (o->kind->needs_owner && will_require_sso(org) &&
			 !is_token_authorized(org))
			reject(o->at,
			       "%s requires single sign-on, so %s needs an owner's "
			       "token that is authorized for it",
			       org->name, o->id);
	}
}

static bool exists(struct object *o)
{
	o->is_needed = true;
	if (o->at == NULL)
		read_object(o);
	return o->at != NULL || o->live != NULL;
}

/* Issuers and directories are named by their URL alone. */
static bool issuer_exists(const char *url)
{
	static const char *const keys[] = {"issuers", "directories"};
	bool found = !is_site_admin(); /* others cannot list them */

	for (size_t i = 0; i < 2 && is_site_admin(); i++) {
		const struct kind *kind = kind_named(keys[i]);
		json_t *names = kind != NULL ? live_names(kind, NULL) : NULL, *name;
		size_t k;

		json_array_foreach(names, k, name)
			object_at(kind, NULL, json_string_value(name));
		for (struct object *o = kind ? objects_of(kind) : NULL; o != NULL; o = o->next)
			if (equal(url, format("%.*s", (int)strcspn(o->name, " "), o->name)))
				found = o->is_needed = true;
	}
	return found;
}

static bool target_exists(const struct object *from, const char *target, const char *name)
{
	const struct kind *kind = kind_named(target);
	struct object *org = enclosing(from, "organizations"), *user;
	const char *plus = strchr(name, '+');

	if (equal(target, "issuers"))
		return issuer_exists(name);
	if (equal(target, "repositories") && strchr(name, '/') != NULL)
		return true; /* another owner's, which the registry checks */
	if (has_word("users robots", target) && plus != NULL) {
		org = object_at(kind_named("organizations"), NULL,
				lowercase(format("%.*s", (int)(plus - name), name)));
		if (!is_site_admin() && org->at == NULL)
			return true; /* only its owners can list its robots */
		return exists(org) && exists(object_at(kind_named("robots"), org, plus + 1));
	}
	if (!equal(target, "users"))
		return exists(object_at(kind, kind->parent != NULL ? org : NULL, name));
	/* Leaving an organization also ends a user's roles in it. */
	if (org != NULL)
		membership(org, name)->is_needed = true;
	if (from->kind->group != NULL && from->parent != org) {
		membership(org, name)->is_implied = true;
		read_object(membership(org, name));
	}
	user = object_at(kind, NULL, name);
	act_for(NULL);
	if (!is_site_admin() && user->live == NULL)
		user->live = try_get(format("users/%s", encoded(name)));
	return is_site_admin() ? exists(user) : user->live != NULL;
}

/* Checks the names at `path` in `value`, looking into every list on the way. */
static void check_names(const struct object *o, size_t index, const json_t *value,
			const char *path)
{
	const char *target = o->kind->references[index].target,
		   *name = json_string_value(value);
	size_t len = strcspn(path, ".");

	for (size_t i = 0; i < json_array_size(value); i++)
		check_names(o, index, json_array_get(value, i), path);
	if (json_is_object(value))
		check_names(o, index, json_object_getn(value, path, len),
			    path + len + (path[len] == '.'));
	if (name != NULL && equal(target, "robots") && strchr(name, '+') == NULL)
		reject(place_of(o, o->kind->references[index].field),
		       "name the robot with its organization, as ORG+%s", name);
	else if (name != NULL && !target_exists(o, target, name))
		reject(place_of(o, o->kind->references[index].field),
		       "%s is neither declared in %s nor in the registry", name,
		       strchr(name, '+') != NULL ? "robots" : target);
}

size_t team_depth(const struct object *team)
{
	size_t depth = 0;
	const char *parent;

	while (depth <= TEAM_DEPTH_MAX &&
	       (parent = string_at(team->fields, "parent_team_slug")) != NULL) {
		team = object_at(team->kind, team->parent, parent);
		depth++;
	}
	return depth;
}

static void check_organization(struct object *org)
{
	struct object *own = membership(org, text_at(caller(), "login"));
	bool has_owner = false;

	for (struct object *o = objects_of(own->kind); o != NULL; o = o->next)
		has_owner |= o->parent == org && is_declared_owner(o);
	if (org->live == NULL && !has_owner)
		reject(org->at, "the new organization %s needs owners", org->name);
	if (!is_site_admin() && own->at != NULL && !is_declared_owner(own))
		reject(own->at, "you would no longer be an owner of %s", org->name);
	if (!will_require_sso(org))
		return;
	if (!exists(object_at(kind_named("sso"), org, "")))
		reject(place_of(org, "sso_required"), "sso_required needs the section sso");
	else if (!json_is_true(member(org->live, "sso_required")) && !is_site_admin() &&
		 !is_token_authorized(org))
		reject(place_of(org, "sso_required"),
		       "your token would lose access to %s; apply the section sso first, and "
		       "authorize the token",
		       org->name);
}

/* Writing a token replaces its file, which must therefore hold nothing else. */
static void check_token_file(const struct object *o, bool writes)
{
	const char *file = string_at(o->fields, "file");
	const struct node *at = place_of(o, "file");
	struct stat status;

	for (const struct object *t = objects_of(o->kind); t != o; t = t->next)
		if (equal(file, string_at(t->fields, "file")))
			reject(at, "%s is already the file of %s", file, t->id);
	if (!writes)
		return;
	if (lstat(file, &status) == 0 &&
	    (!S_ISREG(status.st_mode) || strpbrk(read_secret(file, ""), " \n{") != NULL))
		reject(at, "%s must be a regular file that is empty or holds only a token",
		       file);
	if (access(dirname(format("%s", file)), W_OK) == 0)
		return;
	if (is_dry_run())
		mark_unchecked(
			o, format("the directory of %s is missing or not writable here", file));
	else
		reject(at, "the directory of %s is missing or not writable", file);
}

static void check_object(struct object *o)
{
	bool writes = o->action == ACTION_CREATE || o->action == ACTION_UPDATE;
	const char *field;

	for (size_t i = 0; (field = o->kind->references[i].field) != NULL; i++)
		check_names(o, i, *field == '\0' ? pack("s", o->name) : o->fields, field);
	/* Without its scope, a repository or package seems to be missing. */
	if (o->kind->scope != NULL && !is_site_admin() && !has_scope(o->kind->scope) &&
	    o->kind->needs_owner && !has_read_only_token())
		reject(o->at, "%s needs a token with the scope %s", o->id, o->kind->scope);
	if (kind_is(o->kind, "organizations"))
		check_organization(o);
	if (kind_is(o->kind, "teams") && team_depth(o) > TEAM_DEPTH_MAX)
		reject(place_of(o, "parent_team_slug"), "the team's parents form a cycle");
	/* The API stores any text, so only a new value is checked. */
	if (json_string_length(member(o->changes, "email.to")) > 0 &&
	    fnmatch("?*@?*", text_at(o->changes, "email.to"), 0) != 0)
		reject(place_of(o, "email"),
		       "email must be an address, such as name@example.org");
	if (kind_is(o->kind, "tokens"))
		check_token_file(o, writes);
}

void check_plan(void)
{
	FOR_EACH_OBJECT(o) {
		blame(o);
		if (o->at != NULL)
			check_object(o);
	}
}
