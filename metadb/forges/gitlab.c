/*
 * The reader for GitLab, where a group corresponds to the organization. A user's access level
 * in a group applies to all groups and projects below it. Teams inherit in the opposite
 * direction: members get the roles of the teams above theirs. Each group therefore becomes one
 * flat team per level:
 *
 *   acme           developers, maintainers …   on the projects of acme
 *   acme/backend   backend developers …        on the projects of acme/backend
 *
 * A team contains everyone with that level in the group, including through inheritance or an
 * invited group. The requests are:
 *
 *   /user, /groups/{id}/members/all/{me}   checks for an owner's token
 *   /groups/{id}/descendant_groups
 *   each group: members/all
 *   /groups/{id}/projects ─▶ each: members, or members/all if groups were invited
 */
#include <string.h>
#include <time.h>

#include "metadb/forges/reader.h"
#include "proto/model/name.h"

#define PAGE "per_page=100"
constexpr int OWNER = 50;
constexpr int GENERATED_NAME_MAX = 80; /* limit for generated names */

/* Guests cannot pull from private projects, so they get no role. */
static const struct level {
	int access;
	const char *team, *permission;
} levels[] = {{20, "reporters", "pull"},
	      {30, "developers", "push"},
	      {40, "maintainers", "maintain"},
	      {OWNER, "owners", "admin"}};
#define LEVELS countof(levels)

struct gitlab {
	struct reader *r;
	json_int_t id;	/* of the group */
	size_t prefix;	/* length of its path, with a trailing slash */
	json_t *levels; /* {group id: {login: level}}; a level is an index, from 1 */
	json_t *teams;	/* {group id: [slug of each level, or null]} */
	char today[16];
};

static json_int_t number_of(const json_t *object, const char *key)
{
	return json_integer_value(json_object_get(object, key));
}

static const char *key_of(struct gitlab *g, json_int_t id)
{
	return arena_printf(g->r->a, "%" JSON_INTEGER_FORMAT, id);
}

/* Returns the member's position in `levels`, from 1, or 0 for no role. */
static int level_of(struct gitlab *g, const json_t *member)
{
	json_int_t access = number_of(member, "access_level");
	const char *ends = reader_text(member, "expires_at");
	const char *state = reader_text(member, "membership_state");
	const char *login = reader_text(member, "username");

	if ((*ends != '\0' && strncmp(ends, g->today, 10) <= 0) ||
	    strcmp(state, "awaiting") == 0 ||
	    !reader_known(g->r, "user", login, "membership state", state, "active"))
		return 0;
	for (size_t i = 0; i < LEVELS; i++)
		if (access == levels[i].access)
			return (int)i + 1;
	reader_known(g->r, "user", login, "access level", key_of(g, access), "0 5 10 15");
	return 0;
}

/* Reads the members as an object that maps logins to levels. */
static int await_read_members(struct gitlab *g, const char *path, json_t **out)
{
	struct reader *r = g->r;
	json_t *list, *each;
	size_t i;
	int rc = await_fetch_list(r->f, r->a, arena_printf(r->a, "%s?" PAGE, path), &list);

	if (rc < 0)
		return rc;
	*out = json_object();
	json_array_foreach(list, i, each) {
		const char *login = reader_person(r, each);
		int level = level_of(g, each);

		if (login != NULL && level > 0)
			json_object_set_new(*out, login, json_integer(level));
	}
	return 0;
}

/*
 * Turns "acme/backend/web" into "backend.web", because repositories are not nested here. A name
 * that is too long is truncated, and the ID is appended.
 */
static const char *flatten_path(struct gitlab *g, const char *path, json_int_t id)
{
	char *out = arena_strdup(g->r->a, strlen(path) >= g->prefix ? path + g->prefix : "");

	for (char *c = out; *c != '\0'; c++)
		if (*c == '/')
			*c = '.';
	if (strlen(out) <= GENERATED_NAME_MAX)
		return out;
	return arena_printf(g->r->a, "%.*s-%" JSON_INTEGER_FORMAT, GENERATED_NAME_MAX / 2, out,
			    id);
}

/* Adds the people of one level as a team, and returns its slug; null if there are none.
 * `people` is NULL if the group could not be read. */
static json_t *add_team(struct gitlab *g, const json_t *group, const json_t *people,
			size_t level)
{
	struct reader *r = g->r;
	const char *path =
		flatten_path(g, reader_text(group, "full_path"), number_of(group, "id"));
	const char *login, *slug, *name;
	json_t *members = json_array(), *one;

	json_object_foreach((json_t *)people, login, one)
		if (json_integer_value(one) == (json_int_t)level + 1)
			json_array_append_new(members, json_pack("{s:s}", "login", login));
	if (json_array_size(members) == 0) {
		json_decref(members);
		members = NULL;
		if (people != NULL)
			return json_null();
	}
	name = *path == '\0' ? levels[level].team
			     : arena_printf(r->a, "%s %s", path, levels[level].team);
	slug = *path == '\0' ? name : arena_printf(r->a, "%s-%s", path, levels[level].team);
	json_array_append_new(r->teams,
			      json_pack("{s:s, s:I, s:s, s:s, s:s, s:n, s:o*, s:b}", "slug",
					slug, "forge_id",
					number_of(group, "id") * 10 + (json_int_t)level + 1,
					"name", name, "description",
					arena_printf(r->a, "%s of %s", levels[level].team,
						     reader_text(group, "full_path")),
					"privacy", "closed", "parent", "members", members,
					"forge_partial", people == NULL));
	return people == NULL ? json_null() : json_string(slug);
}

/* Removes the owners of the top group, who own the organization and need no teams. */
static void remove_owners(struct gitlab *g, json_t *people)
{
	const char *login;
	json_t *role;

	json_object_foreach(g->r->members, login, role)
		if (strcmp(json_string_value(role), "admin") == 0)
			json_object_del(people, login);
}

static int await_add_group(struct gitlab *g, const json_t *group)
{
	struct reader *r = g->r;
	const char *id = key_of(g, number_of(group, "id")), *login;
	bool top = number_of(group, "id") == g->id;
	json_t *people = NULL, *slugs, *level;
	int rc =
		await_read_members(g, arena_printf(r->a, "groups/%s/members/all", id), &people);

	if (!top)
		rc = reader_skip(r, rc, "group", reader_text(group, "full_path"));
	if (rc < 0)
		return rc;
	json_object_foreach(people, login, level) {
		bool owner = top && json_integer_value(level) == (json_int_t)LEVELS;

		if (json_object_get(r->members, login) == NULL)
			json_object_set_new(r->members, login,
					    json_string(owner ? "admin" : "member"));
	}
	remove_owners(g, people);
	slugs = json_array();
	for (size_t i = 0; i < LEVELS; i++)
		json_array_append_new(slugs, add_team(g, group, people, i));
	json_object_set_new(g->levels, id, people);
	json_object_set_new(g->teams, id, slugs);
	return 0;
}

/* Reads the users whose level in the project is higher than in its group. */
static int await_read_collaborators(struct gitlab *g, const json_t *project,
				    const json_t *group, json_t *out)
{
	struct reader *r = g->r;
	bool invited = json_array_size(json_object_get(project, "shared_with_groups")) > 0;
	const char *login;
	json_t *people, *level;
	int rc = await_read_members(g,
				    arena_printf(r->a, "projects/%s/members%s",
						 key_of(g, number_of(project, "id")),
						 invited ? "/all" : ""),
				    &people);

	if (rc < 0)
		return rc;
	remove_owners(g, people);
	json_object_foreach(people, login, level)
		if (json_integer_value(level) > number_of(group, login))
			json_array_append_new(
				out,
				json_pack("{s:s, s:s}", "login", login, "permission",
					  levels[json_integer_value(level) - 1].permission));
	json_decref(people);
	return 0;
}

static json_t *teams_json(const json_t *slugs)
{
	json_t *out = json_array(), *slug;
	size_t i;

	json_array_foreach(slugs, i, slug)
		if (json_is_string(slug))
			json_array_append_new(out,
					      json_pack("{s:O, s:s}", "slug", slug,
							"permission", levels[i].permission));
	return out;
}

/*
 * "backend/web" and "backend.web" map to the same name, so the later one gets its ID appended.
 */
static const char *name_of(struct gitlab *g, const json_t *project, json_t *names)
{
	const char *name = flatten_path(g, reader_text(project, "path_with_namespace"),
					number_of(project, "id"));
	const char *folded = login_fold(g->r->a, name, strlen(name));

	if (json_object_get(names, folded) != NULL)
		name = arena_printf(g->r->a, "%s-%s", name,
				    key_of(g, number_of(project, "id")));
	json_object_set_new(names, folded, json_true());
	return name;
}

static int await_add_project(struct gitlab *g, const json_t *from, json_t *names)
{
	const char *group = key_of(g, number_of(json_object_get(from, "namespace"), "id"));
	const json_t *levels_there = json_object_get(g->levels, group);
	const char *name = name_of(g, from, names);
	json_t *people = json_array();
	int rc = levels_there == NULL ? 0
				      : await_read_collaborators(g, from, levels_there, people);
	bool readable = rc == 0 && levels_there != NULL;

	if (levels_there == NULL)
		reader_warn(
			g->r, "repository", name,
			"cannot read its group, so the repository's roles are left unchanged");
	rc = reader_skip(g->r, rc, "repository", name);
	if (rc == 0)
		json_array_append_new(
			g->r->repositories,
			json_pack("{s:s, s:I, s:s, s:s, s:s, s:O*, s:o*}", "name", name,
				  "forge_id", number_of(from, "id"), "description",
				  reader_text(from, "description"), "source_url",
				  reader_text(from, "web_url"), "visibility",
				  reader_text(from, "visibility"), "collaborators",
				  readable ? people : NULL, "teams",
				  levels_there == NULL
					  ? NULL
					  : teams_json(json_object_get(g->teams, group))));
	json_decref(people);
	return rc;
}

static int await_check_owner(struct gitlab *g)
{
	struct reader *r = g->r;
	json_t *me, *member;
	int rc = await_fetch_object(r->f, r->a, "user", &me);

	if (rc < 0)
		return rc;
	/* In Admin Mode, an administrator's token without the scope admin_mode is a normal
	 * user's. An endpoint for administrators shows which it is. */
	if (json_is_true(json_object_get(me, "is_admin"))) {
		rc = await_fetch_object(r->f, r->a, "application/statistics", &member);
		if (rc == 0 || fetch_status(r->f) == 0)
			return rc;
	}
	rc = await_fetch_object(r->f, r->a,
				arena_printf(r->a, "groups/%s/members/all/%s", key_of(g, g->id),
					     key_of(g, number_of(me, "id"))),
				&member);
	if (rc == ERR_NOT_FOUND || (rc == 0 && number_of(member, "access_level") < OWNER))
		rc = fetch_reject(r->f,
				  "the token must have the Owner role in the group, or be an "
				  "administrator's token with the admin_mode scope, because "
				  "other tokens see only part of the group");
	return rc;
}

static int await_read_groups(struct gitlab *g, const json_t *top)
{
	struct reader *r = g->r;
	json_t *list, *each;
	size_t i;
	int rc = await_add_group(g, top);

	if (rc == 0 && json_array_size(r->teams) == 0 && json_object_size(r->members) == 0)
		rc = fetch_reject(r->f, "the forge lists no members for the group");
	if (rc == 0)
		rc = await_fetch_list(r->f, r->a,
				      arena_printf(r->a, "groups/%s/descendant_groups?" PAGE,
						   key_of(g, g->id)),
				      &list);
	if (rc < 0)
		return rc;
	json_array_foreach(list, i, each)
		if (rc == 0)
			rc = await_add_group(g, each);
	return rc;
}

static int await_read_projects(struct gitlab *g)
{
	struct reader *r = g->r;
	json_t *list, *each, *names;
	size_t i;
	int rc = await_fetch_list(r->f, r->a,
				  arena_printf(r->a,
					       "groups/%s/projects?include_subgroups=true&"
					       "with_shared=false&order_by=id&sort=asc&" PAGE,
					       key_of(g, g->id)),
				  &list);

	if (rc < 0)
		return rc;
	names = json_object();
	json_array_foreach(list, i, each)
		if (rc == 0)
			rc = await_add_project(g, each, names);
	json_decref(names);
	return rc;
}

int await_reader_gitlab(struct reader *r)
{
	struct gitlab g = {.r = r, .levels = json_object(), .teams = json_object()};
	time_t now = time(NULL);
	struct tm utc;
	json_t *top;
	int rc = await_fetch_object(
		r->f, r->a, arena_printf(r->a, "groups/%s?with_projects=false", r->name), &top);

	strftime(g.today, sizeof(g.today), "%Y-%m-%d", gmtime_r(&now, &utc));
	r->base = "none"; /* only teams and collaborators have roles */
	if (rc == 0) {
		r->id = g.id = number_of(top, "id");
		g.prefix = strlen(reader_text(top, "full_path")) + 1;
		rc = await_check_owner(&g);
	}
	if (rc == 0)
		rc = await_read_groups(&g, top);
	if (rc == 0)
		rc = await_read_projects(&g);
	json_decref(g.levels);
	json_decref(g.teams);
	return rc;
}
