/*
 * The reader for Gitea and Forgejo. Their organizations consist of teams: every team member is
 * a member of the organization, and the Owners team owns it. A team has one role on all its
 * repositories. The requests are:
 *
 *   /user, /users/{me}/orgs/{org}/permissions   checks for an owner's token
 *   /orgs/{org}/teams ─▶ each: /teams/{id}/members, /teams/{id}/repos
 *   /orgs/{org}/repos ─▶ each: collaborators ─▶ each: permission
 */
#include <string.h>

#include "metadb/forges/reader.h"
#include "proto/base/utf8.h"
#include "proto/model/name.h"

#define PAGE "limit=50" /* Gitea's default maximum */

constexpr int SLUG_MAX = 100; /* TEAM_NAME_MAX of metadb/accounts */

/* Maps a Gitea permission to ours. Returns NULL for no access. */
static const char *permission_of(struct reader *r, const char *kind, const char *name,
				 const char *word)
{
	static const char *const words[][2] = {
		{"read", "pull"}, {"write", "push"}, {"admin", "admin"}, {"owner", "admin"}};

	for (size_t i = 0; i < countof(words); i++)
		if (strcmp(words[i][0], word) == 0)
			return words[i][1];
	reader_known(r, kind, name, "permission", word, "none");
	return NULL;
}

/* If a team has a permission per unit, the one for the code unit applies. */
static const char *permission_of_team(struct reader *r, const json_t *team)
{
	const char *word = reader_text(team, "permission");
	const json_t *units = json_object_get(team, "units_map");

	if (strcmp(word, "admin") != 0 && json_object_size(units) > 0)
		word = reader_text(units, "repo.code");
	return permission_of(r, "team", reader_text(team, "name"), word);
}

static int await_check_owner(struct reader *r)
{
	json_t *me, *may;
	int rc = await_fetch_object(r->f, r->a, "user", &me);

	r->shows_active = rc == 0 && json_is_true(json_object_get(me, "is_admin"));
	if (rc < 0 || r->shows_active)
		return rc;
	rc = await_fetch_object(r->f, r->a,
				arena_printf(r->a, "users/%s/orgs/%s/permissions",
					     uri_escape(r->a, reader_text(me, "login"), ""),
					     r->name),
				&may);
	if (rc == ERR_NOT_FOUND)
		return fetch_reject(r->f, "the organization does not exist, or the token's "
					  "user is not a member of it (status 404)");
	if (rc == 0 && !json_is_true(json_object_get(may, "is_owner")))
		rc = fetch_reject(r->f,
				  "the token must belong to an owner of the organization, "
				  "because other users see only part of it");
	return rc;
}

/*
 * Reads a team's members in the document's format, and adds them to the organization with
 * `role`.
 */
static int await_read_people(struct reader *r, const char *team, const char *role, json_t **out)
{
	json_t *list, *each;
	size_t i;
	int rc = await_fetch_list(r->f, r->a, arena_printf(r->a, "%s/members?" PAGE, team),
				  &list);

	if (rc < 0)
		return rc;
	*out = json_array();
	json_array_foreach(list, i, each) {
		const char *login = reader_person(r, each);

		if (login == NULL)
			continue;
		json_array_append_new(*out, json_pack("{s:s}", "login", login));
		if (strcmp(reader_text(r->members, login), "admin") != 0)
			json_object_set_new(r->members, login, json_string(role));
	}
	return 0;
}

/*
 * Records the team's permission on each of its repositories: {repository: [{slug,
 * permission}]}.
 */
static int await_add_grants(struct reader *r, const char *path, const json_t *team,
			    const char *slug, const json_t *repositories, json_t *grants)
{
	const char *permission = permission_of_team(r, team);
	json_t *own, *each;
	size_t i;
	int rc = 0;

	if (permission == NULL)
		return 0;
	if (json_is_true(json_object_get(team, "includes_all_repositories")))
		own = (json_t *)repositories;
	else
		rc = await_fetch_list(r->f, r->a, arena_printf(r->a, "%s/repos?" PAGE, path),
				      &own);
	if (rc < 0)
		return rc;
	json_array_foreach(own, i, each) {
		const char *name = reader_text(each, "name");
		json_t *list = json_object_get(grants, name);

		if (list == NULL) {
			list = json_array();
			json_object_set_new(grants, name, list);
		}
		json_array_append_new(
			list, json_pack("{s:s, s:s}", "slug", slug, "permission", permission));
	}
	return 0;
}

/* The slug that the team has here. A long name is truncated as in sync/wanted.c. */
static const char *slug_of(struct reader *r, const char *name, json_int_t id)
{
	const char *slug = login_fold(r->a, name, strlen(name));

	if (strlen(slug) <= SLUG_MAX || utf8_count(slug) != strlen(slug))
		return slug;
	return arena_printf(r->a, "%.*s-%lld", SLUG_MAX - 21, slug, (long long)id);
}

static int await_add_team(struct reader *r, const json_t *from, const json_t *repositories,
			  json_t *grants)
{
	const char *name = reader_text(from, "name");
	json_int_t id = json_integer_value(json_object_get(from, "id"));
	const char *slug = slug_of(r, name, id);
	const char *path = arena_printf(r->a, "teams/%" JSON_INTEGER_FORMAT, id);
	bool owners = strcmp(reader_text(from, "permission"), "owner") == 0;
	json_t *people = NULL;
	int rc = await_read_people(r, path, owners ? "admin" : "member", &people);

	if (owners) { /* organization owners need no team here */
		json_decref(people);
		return rc;
	}
	if (rc == 0)
		rc = await_add_grants(r, path, from, slug, repositories, grants);
	json_array_append_new(r->teams,
			      json_pack("{s:s, s:I, s:s, s:s, s:s, s:n, s:o*, s:b}", "slug",
					slug, "forge_id", id, "name", name, "description",
					reader_text(from, "description"), "privacy", "closed",
					"parent", "members", people, "forge_partial", rc < 0));
	return reader_skip(r, rc, "team", name);
}

/* Collaborators are listed without their roles. */
static int await_read_collaborators(struct reader *r, const char *name, json_t *out)
{
	const char *path =
		arena_printf(r->a, "repos/%s/%s", r->name, uri_escape(r->a, name, ""));
	json_t *list, *each, *role;
	size_t i;
	int rc = await_fetch_list(r->f, r->a,
				  arena_printf(r->a, "%s/collaborators?" PAGE, path), &list);

	if (rc < 0)
		return rc;
	json_array_foreach(list, i, each) {
		const char *login = reader_person(r, each), *permission;

		if (login == NULL)
			continue;
		rc = await_fetch_object(r->f, r->a,
					arena_printf(r->a, "%s/collaborators/%s/permission",
						     path, uri_escape(r->a, login, "")),
					&role);
		permission = rc < 0 ? NULL
				    : permission_of(r, "user", login,
						    reader_text(role, "permission"));
		if (rc < 0 || permission != NULL)
			json_array_append_new(out, json_pack("{s:s, s:s*}", "login", login,
							     "permission", permission));
		rc = reader_skip(r, rc, "repository", name);
		if (rc < 0)
			return rc;
	}
	return 0;
}

static int await_add_repository(struct reader *r, const json_t *from, json_t *grants)
{
	const char *name = reader_text(from, "name");
	json_t *people = json_array(), *teams = json_object_get(grants, name);
	int rc = await_read_collaborators(r, name, people);
	bool readable = rc == 0;

	rc = reader_skip(r, rc, "repository", name);
	if (rc == 0)
		json_array_append_new(
			r->repositories,
			json_pack("{s:s, s:I, s:s, s:s, s:s, s:s, s:O*, s:o}", "name", name,
				  "forge_id", json_integer_value(json_object_get(from, "id")),
				  "description", reader_text(from, "description"), "homepage",
				  reader_text(from, "website"), "source_url",
				  reader_text(from, "html_url"), "visibility",
				  !json_is_false(json_object_get(from, "private"))  ? "private"
				  : json_is_true(json_object_get(from, "internal")) ? "internal"
										    : "public",
				  "collaborators", readable ? people : NULL, "teams",
				  teams == NULL ? json_array() : json_incref(teams)));
	json_decref(people);
	return rc;
}

static int await_read_lists(struct reader *r, json_t *grants)
{
	json_t *repositories, *teams, *each;
	size_t i;
	int rc = await_fetch_list(
		r->f, r->a, arena_printf(r->a, "orgs/%s/repos?" PAGE, r->name), &repositories);

	if (rc == 0)
		rc = await_fetch_list(
			r->f, r->a, arena_printf(r->a, "orgs/%s/teams?" PAGE, r->name), &teams);
	if (rc < 0)
		return rc;
	json_array_foreach(teams, i, each)
		if (rc == 0)
			rc = await_add_team(r, each, repositories, grants);
	json_array_foreach(repositories, i, each)
		if (rc == 0)
			rc = await_add_repository(r, each, grants);
	return rc;
}

int await_reader_gitea(struct reader *r)
{
	json_t *grants = json_object(), *organization = NULL;
	int rc = await_check_owner(r);

	r->base = "none"; /* only teams and collaborators have roles */
	if (rc == 0)
		rc = await_fetch_object(r->f, r->a, arena_printf(r->a, "orgs/%s", r->name),
					&organization);
	if (rc == 0)
		r->id = json_integer_value(json_object_get(organization, "id"));
	if (rc == 0 || rc == ERR_NOT_FOUND) /* the lists report a missing organization */
		rc = await_read_lists(r, grants);
	json_decref(grants);
	return rc;
}
