/*
 * The reader for GitHub and compatible APIs. The requests for each organization are:
 *
 *   /orgs/{org}/repos ─▶ each: collaborators?affiliation=direct, teams
 *   /orgs/{org}/teams ─▶ each: members?role=maintainer, members?role=member
 *   /orgs/{org}/members  role=admin, role=member
 *
 * A repository's teams would need the App permission Administration, so an App reads each
 * team's repositories instead. It also reads the organization's roles, and who has them.
 *
 * GitHub includes the members of child teams in a team's member list. The reader removes them,
 * because a child team inherits its parent's roles anyway.
 */
#include <string.h>

#include "metadb/forges/reader.h"
#include "proto/json/json_arena.h"
#include "proto/model/access.h"
#include "proto/model/name.h"

#define PAGE "per_page=100"

/* Added to the ID of an organization role, it gives one that no team has. */
constexpr json_int_t ROLE_TEAM_IDS = 1LL << 52;
constexpr size_t HASH_DIGITS_MIN = 20; /* GitHub does not document the length */

static bool is_app(const struct reader *r)
{
	return r->forge != NULL && r->forge->app_id != 0;
}

/* Returns the highest permission. Older APIs return a single `permission` string. */
static const char *permission_of(const json_t *object)
{
	static const char *const names[] = {"admin", "maintain", "push", "triage", "pull"};
	const json_t *permissions = json_object_get(object, "permissions");

	for (size_t i = 0; i < countof(names); i++)
		if (json_is_true(json_object_get(permissions, names[i])))
			return names[i];
	return json_object_size(permissions) > 0 ? "unknown"
						 : reader_text(object, "permission");
}

static const char *id_of(struct reader *r, const json_t *object, const char *key)
{
	return arena_printf(r->a, "%" JSON_INTEGER_FORMAT,
			    json_integer_value(json_object_get(object, key)));
}

/* Adds a user to r->users. Enterprise Server shows a suspension only in the user's own record,
 * and a hash may be followed by _ and the enterprise's code. */
static int await_user_state(struct reader *r, const json_t *listed)
{
	const char *login = reader_text(listed, "login"), *id = id_of(r, listed, "id");
	size_t digits = strspn(login, "0123456789abcdef");
	bool hashed =
		digits >= HASH_DIGITS_MIN && (login[digits] == '_' || login[digits] == '\0');
	json_t *user = NULL;
	bool suspended;
	int rc = 0;

	if (r->users == NULL || json_object_get(r->users, id) != NULL)
		return 0;
	if (fetch_is_server(r->f))
		rc = await_fetch_object(
			r->f, r->a, arena_printf(r->a, "users/%s", uri_escape(r->a, login, "")),
			&user);
	if (rc < 0 && rc != ERR_NOT_FOUND)
		return rc;
	suspended = rc == 0 && *reader_text(user, "suspended_at") != '\0';
	if (suspended && !is_app(r))
		json_object_set_new(r->suspended, login_fold(r->a, login, strlen(login)),
				    json_string("member"));
	json_object_set_new(r->users, id,
			    hashed && !suspended ? json_stringn(login, digits)
						 : json_boolean(suspended));
	return 0;
}

/* Reads a list of users, which includes the suspended ones. */
static int await_users(struct reader *r, const char *path, json_t **out)
{
	int rc = await_fetch_list(r->f, r->a, path, out);

	for (size_t i = 0; rc == 0 && i < json_array_size(*out); i++)
		rc = await_user_state(r, json_array_get(*out, i));
	if (rc < 0)
		*out = NULL;
	return rc;
}

static json_t *people_of(struct reader *r, const json_t *list)
{
	json_t *out = json_array(), *each;
	size_t i;

	json_array_foreach(list, i, each)
		if (reader_person(r, each) != NULL)
			json_array_append_new(out,
					      json_pack("{s:s, s:s}", "login",
							reader_text(each, "login"),
							"permission", permission_of(each)));
	return out;
}

static json_t *teams_of(const json_t *list)
{
	json_t *out = json_array(), *each;
	size_t i;

	json_array_foreach(list, i, each)
		json_array_append_new(out,
				      json_pack("{s:s, s:s}", "slug", reader_text(each, "slug"),
						"permission", permission_of(each)));
	return out;
}

static const char *visibility_of(const json_t *repository)
{
	const char *visibility = reader_text(repository, "visibility");

	if (*visibility != '\0')
		return visibility;
	return json_is_false(json_object_get(repository, "private")) ? "public" : "private";
}

static int await_add_repository(struct reader *r, const json_t *from)
{
	const char *name = reader_text(from, "name");
	const char *path =
		arena_printf(r->a, "repos/%s/%s", r->name, uri_escape(r->a, name, ""));
	const json_t *source = json_object_get(from, "source_url"); /* from a Packhouse */
	json_t *people = NULL, *teams = NULL;
	int rc;

	rc = await_users(r,
			 arena_printf(r->a, "%s/collaborators?affiliation=direct&" PAGE, path),
			 &people);
	if (rc == 0 && !is_app(r))
		rc = await_fetch_list(r->f, r->a, arena_printf(r->a, "%s/teams?" PAGE, path),
				      &teams);
	rc = reader_skip(r, rc, "repository", name);
	if (rc < 0)
		return rc;
	json_array_append_new(
		r->repositories,
		json_pack("{s:s, s:I, s:s, s:s, s:s, s:s, s:o*, s:o*}", "name", name,
			  "forge_id", json_integer_value(json_object_get(from, "id")),
			  "description", reader_text(from, "description"), "homepage",
			  reader_text(from, "homepage"), "source_url",
			  reader_text(from, source == NULL ? "html_url" : "source_url"),
			  "visibility", visibility_of(from), "collaborators",
			  people == NULL ? NULL : people_of(r, people), "teams",
			  teams == NULL ? NULL : teams_of(teams)));
	return 0;
}

/* Adds the logins that have this role to `members`. */
static int await_add_members(struct reader *r, const char *path, const char *role,
			     json_t *members)
{
	json_t *list, *each;
	size_t i;
	int rc = await_users(r, arena_printf(r->a, "%s/members?role=%s&" PAGE, path, role),
			     &list);

	if (rc < 0)
		return rc;
	json_array_foreach(list, i, each) {
		const char *login = reader_person(r, each);

		if (login != NULL)
			json_object_set_new(members, login, json_string(role));
	}
	return 0;
}

/*
 * Reads the organization's members. A non-member sees only the public members, all with the
 * same role. Such a response is rejected, because applying it would remove everyone else.
 */
static int await_add_people(struct reader *r)
{
	const char *path = arena_printf(r->a, "orgs/%s", r->name), *login;
	json_t *others = json_object(), *role;
	int rc = await_add_members(r, path, "admin", r->members);

	if (rc == 0)
		rc = await_add_members(r, path, "member", others);
	if (rc == 0 && json_object_size(r->members) == 0)
		rc = fetch_reject(r->f, "the forge lists no owners; check that the token "
					"belongs to a member of the organization");
	json_object_foreach(others, login, role)
		if (rc == 0 && json_object_get(r->members, login) != NULL)
			rc = fetch_reject(
				r->f, "the forge lists owners as ordinary members; check that "
				      "the token belongs to a member of the organization");
	json_object_update(r->members, others);
	json_decref(others);
	return rc;
}

/* Adds a team, with its members as an object keyed by login. */
static int await_add_team(struct reader *r, const json_t *from)
{
	const char *slug = reader_text(from, "slug");
	const char *path =
		arena_printf(r->a, "orgs/%s/teams/%s", r->name, uri_escape(r->a, slug, ""));
	const char *parent = reader_text(json_object_get(from, "parent"), "slug");
	const char *privacy = reader_text(from, "privacy");
	bool secret = !reader_known(r, "team", slug, "privacy", privacy, "closed secret") ||
		      strcmp(privacy, "secret") == 0;
	json_t *members = json_object();
	int rc = await_add_members(r, path, "member", members);

	if (rc == 0)
		rc = await_add_members(r, path, "maintainer", members);
	if (rc < 0) {
		json_decref(members);
		members = NULL;
	}
	rc = reader_skip(r, rc, "team", slug);
	if (rc < 0)
		return rc;
	json_array_append_new(
		r->teams, json_pack("{s:s, s:I, s:s, s:s, s:s, s:o, s:o*}", "slug", slug,
				    "forge_id", json_integer_value(json_object_get(from, "id")),
				    "name", reader_text(from, "name"), "description",
				    reader_text(from, "description"), "privacy",
				    secret ? "secret" : "closed", "parent",
				    *parent == '\0' ? json_null() : json_string(parent),
				    "members", members));
	return 0;
}

/* Members of a child team are removed from the parent's list, unless they maintain the
 * parent. */
static void remove_child_members(json_t *members, const json_t *child)
{
	const char *login;
	json_t *role;

	json_object_foreach(json_object_get(child, "members"), login, role)
		if (strcmp(reader_text(members, login), "member") == 0)
			json_object_del(members, login);
}

/*
 * Converts the teams' members to the document's list format, without the members of their
 * children. It works on copies, because a parent needs the complete lists of its children.
 */
static void convert_member_lists(json_t *teams)
{
	json_t *by_slug = json_object(), *team;
	size_t i;

	json_array_foreach(teams, i, team)
		json_object_set_new(by_slug, reader_text(team, "slug"),
				    json_copy(json_object_get(team, "members")));
	json_array_foreach(teams, i, team)
		remove_child_members(json_object_get(by_slug, reader_text(team, "parent")),
				     team);
	json_array_foreach(teams, i, team) {
		const json_t *members = json_object_get(by_slug, reader_text(team, "slug"));

		if (json_object_get(team, "members") != NULL)
			json_object_set_new(team, "members",
					    reader_roles(members, "login", "role"));
	}
	json_decref(by_slug);
}

/* Adds a team's roles to `roles`, which is {repository ID: {slug: permission}}. */
static int await_add_team_roles(struct reader *r, json_t *team, json_t *roles)
{
	const char *slug = reader_text(team, "slug");
	json_t *list = NULL, *each;
	size_t i;
	int rc = await_fetch_list(r->f, r->a,
				  arena_printf(r->a, "orgs/%s/teams/%s/repos?" PAGE, r->name,
					       uri_escape(r->a, slug, "")),
				  &list);

	if (rc < 0)
		json_object_set_new(team, "forge_partial", json_true());
	json_array_foreach(list, i, each)
		json_object_set_new(json_object_get(roles, id_of(r, each, "id")), slug,
				    json_string(permission_of(each)));
	return reader_skip(r, rc, "team", slug);
}

/* Sets a team's permission in {slug: permission}, unless it has a higher one. */
static void raise_permission(json_t *permissions, const char *slug, const char *permission)
{
	enum repository_role old = REPOSITORY_NONE, role;

	if (repository_role_parse(permission, &role) == 0 &&
	    (repository_role_parse(reader_text(permissions, slug), &old) < 0 || old < role))
		json_object_set_new(permissions, slug, json_string(permission));
}

/*
 * Adds the teams that have an organization role to `everywhere`, which is {slug: permission}.
 * The users who have it directly form a team, so that each costs one row, not one per
 * repository.
 */
static int await_add_role(struct reader *r, const json_t *role, json_t *everywhere)
{
	const char *base = reader_text(role, "base_role"), *name = reader_text(role, "name");
	const char *slug = arena_printf(r->a, "role:%s", id_of(r, role, "id"));
	const char *path = arena_printf(r->a, "orgs/%s/organization-roles/%s", r->name,
					id_of(r, role, "id"));
	json_t *members = arena_own_json(r->a, json_object()), *teams, *users, *each;
	json_int_t id = json_integer_value(json_object_get(role, "id")) & (ROLE_TEAM_IDS - 1);
	size_t i;
	int rc;

	if (*base == '\0' || !reader_known(r, "role", name, "base role", base,
					   "read triage write maintain admin"))
		return 0;
	rc = await_fetch_list(r->f, r->a, arena_printf(r->a, "%s/teams?" PAGE, path), &teams);
	if (rc == 0)
		rc = await_fetch_list(r->f, r->a, arena_printf(r->a, "%s/users?" PAGE, path),
				      &users);
	if (rc < 0)
		return rc;
	json_array_foreach(teams, i, each)
		if (strcmp(reader_text(each, "assignment"), "indirect") != 0)
			raise_permission(everywhere, reader_text(each, "slug"), base);
	json_array_foreach(users, i, each) {
		const char *login = reader_person(r, each);

		if (json_object_get(r->members, login) != NULL &&
		    strcmp(reader_text(each, "assignment"), "indirect") != 0)
			json_object_set_new(members, login, json_string("member"));
	}
	if (json_object_size(members) == 0)
		return 0;
	raise_permission(everywhere, slug, base);
	json_array_append_new(r->teams, json_pack("{s:s, s:I, s:o, s:s, s:n, s:o}", "slug",
						  slug, "forge_id", ROLE_TEAM_IDS + id, "name",
						  json_sprintf("Role %s", name), "privacy",
						  "secret", "parent", "members",
						  reader_roles(members, "login", "role")));
	return 0;
}

/* Reads the organization roles that give access to all repositories. */
static int await_add_roles(struct reader *r, json_t *everywhere)
{
	json_t *roles, *each;
	size_t i;
	int rc = await_fetch_roles(r->f, r->a, arena_printf(r->a, "orgs/%s", r->name), &roles);

	json_array_foreach(roles, i, each)
		if (rc == 0)
			rc = await_add_role(r, each, everywhere);
	return rc;
}

/* Gives the repositories their teams. GitHub also lists the roles that a team inherits from its
 * parent; these are left out. */
static int await_add_repository_teams(struct reader *r)
{
	json_t *roles = arena_own_json(r->a, json_object());
	json_t *parents = arena_own_json(r->a, json_object()), *each, *role;
	json_t *everywhere = arena_own_json(r->a, json_object());
	const char *slug;
	size_t i;
	int rc = 0;

	json_array_foreach(r->repositories, i, each)
		json_object_set_new(roles, id_of(r, each, "forge_id"), json_object());
	json_array_foreach(r->teams, i, each) {
		json_object_set(parents, reader_text(each, "slug"),
				json_object_get(each, "parent"));
		if (rc == 0)
			rc = await_add_team_roles(r, each, roles);
	}
	if (rc == 0 && r->sees_roles)
		rc = await_add_roles(r, everywhere);
	json_array_foreach(r->repositories, i, each) {
		json_t *all = json_object_get(roles, id_of(r, each, "forge_id")),
		       *own = json_object();

		json_object_foreach(all, slug, role)
			if (!json_equal(role, json_object_get(all, reader_text(parents, slug))))
				json_object_set(own, slug, role);
		json_object_foreach(everywhere, slug, role)
			raise_permission(own, slug, json_string_value(role));
		json_object_set_new(each, "teams", reader_roles(own, "slug", "permission"));
		json_decref(own);
	}
	return rc;
}

static json_int_t count_of(const json_t *number)
{
	json_int_t count = json_integer_value(number);

	return count < 0 ? 0 : count > FETCH_ELEMENTS_MAX ? FETCH_ELEMENTS_MAX : count;
}

static void note_partial(struct reader *r, const char *why)
{
	r->partial = true;
	reader_warn(
		r, "organization", r->name,
		arena_printf(r->a,
			     "%s, so the sync removes no repositories from this registry; %s",
			     why,
			     is_app(r) ? "install the App on all repositories"
				       : "use an owner's classic token with the repo scope"));
}

/* Only an owner sees all repositories and teams. Returns 1 for an app's token, which has no
 * membership. */
static int await_check_owner(struct reader *r)
{
	json_t *found;
	int rc = await_fetch_object(
		r->f, r->a, arena_printf(r->a, "user/memberships/orgs/%s", r->name), &found);

	if (rc == 0 && strcmp(reader_text(found, "role"), "admin") != 0)
		return fetch_reject(r->f,
				    "the token must belong to an owner of the organization, "
				    "because other users see only part of it");
	return rc == ERR_NOT_FOUND || rc == ERR_DENIED ? 1 : rc;
}

/* Checks the App's installation, and takes the organization's current name from it. */
static int await_check_app(struct reader *r)
{
	const json_t *installation;
	int rc = await_fetch_installation(r->f, r->a, &installation);

	if (rc < 0)
		return rc;
	r->name = uri_escape(
		r->a, reader_text(json_object_get(installation, "account"), "login"), "");
	r->sees_roles = fetch_sees_roles(installation);
	if (strcmp(reader_text(installation, "repository_selection"), "all") != 0)
		note_partial(r, "the App is installed on selected repositories");
	return 0;
}

/*
 * Reads the members' base permission, and the number of repositories into *expected, if GitHub
 * shows them to this token. A one-time import also works with an API that lacks this route.
 */
static int await_read_organization(struct reader *r, bool app, json_int_t *expected)
{
	json_t *found = NULL, *private_count;
	const char *base;
	int rc = await_fetch_object(r->f, r->a, arena_printf(r->a, "orgs/%s", r->name), &found);

	if (rc < 0 && (r->forge != NULL || fetch_status(r->f) == 0))
		return rc;
	r->id = json_integer_value(json_object_get(found, "id"));
	private_count = json_object_get(found, "total_private_repos");
	if (json_is_integer(private_count) && !r->partial)
		*expected = count_of(private_count) +
			    count_of(json_object_get(found, "public_repos"));
	else if (!is_app(r) && (app || fetch_token_restricted(r->f)))
		note_partial(r, "the token may be limited to some repositories");
	base = reader_text(found, "default_repository_permission");
	if (*base != '\0')
		r->base = arena_strdup(r->a, base);
	return 0;
}

int await_reader_github(struct reader *r)
{
	json_t *list, *each;
	json_int_t expected = -1;
	size_t i;
	int rc = r->forge == NULL ? 0 : is_app(r) ? await_check_app(r) : await_check_owner(r);

	if (rc >= 0)
		rc = await_read_organization(r, rc > 0, &expected);
	/* First, so that an App blocks suspended members even if the rest fails. */
	if (rc == 0 && is_app(r))
		rc = await_add_people(r);
	if (rc == 0)
		rc = await_fetch_list(
			r->f, r->a, arena_printf(r->a, "orgs/%s/repos?type=all&" PAGE, r->name),
			&list);
	if (rc < 0)
		return rc;
	if ((json_int_t)json_array_size(list) < expected)
		note_partial(r, arena_printf(r->a,
					     "the token sees %zu of %" JSON_INTEGER_FORMAT
					     " repositories",
					     json_array_size(list), expected));
	json_array_foreach(list, i, each)
		if (rc == 0)
			rc = await_add_repository(r, each);
	if (rc == 0)
		rc = await_fetch_list(
			r->f, r->a, arena_printf(r->a, "orgs/%s/teams?" PAGE, r->name), &list);
	if (rc < 0)
		return rc;
	json_array_foreach(list, i, each)
		if (rc == 0)
			rc = await_add_team(r, each);
	convert_member_lists(r->teams);
	return rc < 0 ? rc : is_app(r) ? await_add_repository_teams(r) : await_add_people(r);
}
