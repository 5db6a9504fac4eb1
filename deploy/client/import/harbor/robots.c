/* Translates a Harbor project's robots, and the system robots that have access to it. */
#include "deploy/client/import/harbor/project.h"

/* The owners of a robot's organization can create tokens for it, so a robot with access to
 * several projects cannot belong to one of them. */
#define SYSTEM_ORGANIZATION "harbor-robots"

/* This runs for each system robot and each project, so it allocates only for a match. */
static void read_permission(const struct project *p, const json_t *permission,
			    struct robot *robot)
{
	const char *namespace = string_at(permission, "namespace");
	bool applies = equal(string_at(permission, "kind"), "project") &&
		       (equal(namespace, p->name) || equal(namespace, "*"));
	json_t *access;
	size_t i;

	json_array_foreach(member(permission, "access"), i, access) {
		const char *action = or_else(string_at(access, "action"), "");
		const char *effect = or_else(string_at(access, "effect"), "");
		bool is_image = equal(string_at(access, "resource"), "repository");
		bool pulls = is_image && has_word("pull *", action),
		     pushes = is_image && has_word("push *", action);

		if (*effect != '\0' && !equal(effect, "allow")) {
			robot->is_denied |= applies && (pulls || pushes);
			continue;
		}
		robot->pushes_anywhere |= pushes;
		if (!applies)
			continue;
		robot->has_access = true;
		robot->pulls |= pulls || (pushes && !robot->is_system); /* as in Harbor */
		robot->pushes |= pushes;
		if (has_word("pull push read list", action))
			continue;
		if (robot->lost == NULL)
			robot->lost = pack("[]");
		json_array_append(robot->lost,
				  pack("s++", text_at(access, "resource"), ":", action));
	}
}

/* Returns the organization for new system robots, or NULL if others than administrators control
 * it. */
static struct object *system_organization(void)
{
	static struct object *organization;
	static bool is_known;
	json_t *owners = NULL, *owner;
	bool is_usable;
	size_t i;

	if (is_known)
		return organization;
	is_known = true;
	is_usable = !is_harbor_project(SYSTEM_ORGANIZATION);
	if (is_organization(find_owner(SYSTEM_ORGANIZATION)))
		owners = list_registry("orgs/" SYSTEM_ORGANIZATION "/members?role=admin");
	else
		is_usable &= member(find_owner(SYSTEM_ORGANIZATION), "path") == NULL;
	json_array_foreach(owners, i, owner)
		is_usable &= true_at(owner, "site_admin");
	if (is_usable)
		organization = find_object(NULL, "organizations", SYSTEM_ORGANIZATION, NULL);
	return organization;
}

/* Turns robot$PROJECT+NAME into a valid name. If that is taken, Harbor's ID is appended. */
static const char *choose_login(const struct project *p, const struct robot *robot)
{
	struct object *organization =
			      robot->is_system ? system_organization() : p->organization,
		      *namesake;
	const char *base = robot->name, *separator;
	char *name, *end;

	if (organization == NULL)
		return NULL;
	while ((separator = strpbrk(base, "+$")) != NULL)
		base = separator + 1;
	if (!robot->is_system && !equal(with_dashes(p->name), with_dashes(p->owner)))
		base = format("%s-%s", p->name, base);
	for (name = end = arena_alloc(invocation.arena, strlen(base) + 1);
	     *base != '\0' && end - name < LOGIN_MAX; base++)
		if (isascii(*base) && isalnum(*base))
			*end++ = (char)tolower(*base);
		else if (end > name && end[-1] != '-')
			*end++ = '-';
	if (end > name && end[-1] == '-')
		*--end = '\0';
	namesake = find_object(organization, "robots", name, NULL);
	if (end == name || namesake->live != NULL || namesake->fields != NULL) {
		const char *id = format("%lld", robot->id);

		end = name + MIN(end - name, LOGIN_MAX - 1 - (long)strlen(id));
		end -= end > name && end[-1] == '-';
		name = format("%.*s%s%s", (int)(end - name), name, end > name ? "-" : "", id);
	}
	return format("%s+%s", organization->name, name);
}

static struct object *find_robot(const char *login)
{
	const char *plus = strchr(login, '+');

	if (plus == NULL)
		fail("the record of the imported robot %s is damaged", login);
	return find_object(find_object(NULL, "organizations",
				       format("%.*s", (int)(plus - login), login), NULL),
			   "robots", plus + 1, NULL);
}

/* Returns NULL for a robot that is not imported. Adds its entries only once. */
static const char *add_robot(const struct project *p, const struct robot *robot)
{
	const char *key = login_key(robot->id), *recorded = find_source_record(key);
	const char *login = recorded != NULL ? recorded : choose_login(p, robot);
	struct entry e = {.project = robot->is_system ? "" : p->name, .former_key = key};

	if (login == NULL) {
		note(p,
		     "the robot %s needs the organization " SYSTEM_ORGANIZATION
		     ", with only site administrators as owners",
		     robot->name);
		return NULL;
	}
	if ((e.object = find_robot(login))->fields != NULL)
		return login;
	if (equal(e.object->parent->name, SYSTEM_ORGANIZATION))
		add_organization("", e.object->parent, BEFORE_IMAGES);
	e.description = format("the robot %s for %s", login, robot->name);
	e.fields = e.object->fields = pack(
		"{ss}", "description", format("%.150s of %.100s", robot->name, source.name));
	if (recorded == NULL) /* the next record alone would mean that the robot was created */
		announce_entry(&e);
	set_source_record(key, login);
	add_entry(e);
	if (!writes_config())
		translate_credentials(p, robot, e.object);
	return login;
}

/* Passes the entries that give the robot the role to `add`. */
static void give_access(const struct project *p, const char *login, const char *role,
			const char *list, void (*add)(struct entry))
{
	struct object *robot = find_robot(login);
	struct entry read, write;

	if (p->pattern == NULL && robot->parent != p->organization) {
		if (add == add_entry)
			note(p, "grant the robot %s the role %s on the packages in %s", login,
			     role, p->target);
		return;
	}
	if (p->pattern == NULL) {
		read = team_member_entry(p, find_team(p, role), login, list);
		read.former_key = former_key(p, "PUT",
					     format("/teams/%s/memberships/%s",
						    read.object->parent->name, encoded(login)),
					     pack("{}"));
		read.needs = robot;
		add(read);
		return;
	}
	read = role_entry(p, "robot", login, "read");
	write = role_entry(p, "robot", login, "write");
	if (find_source_record(write.former_key) != NULL)
		read.former_key = write.former_key;
	read.grantee = write.grantee = login;
	read.list = write.list = list;
	read.needs = robot;
	write.needs = read.object;
	write.field = "role";
	write.undo = read.fields;
	add(read);
	if (equal(role, "write"))
		add(write);
}

/* With `is_first`, a recorded robot keeps its credentials even if it has no access to `p`. */
static void translate_robot(const struct project *p, const json_t *listed, bool is_system,
			    bool is_first)
{
	struct robot robot = {.listed = listed,
			      .name = or_else(string_at(listed, "name"), ""),
			      .id = integer_at(listed, "id"),
			      .expires_at = integer_at(listed, "expires_at"),
			      .is_system = is_system};
	bool is_requested = writes_config() || option("--robot-secrets") != NULL ||
			    option("--robot-tokens") != NULL,
	     has_role;
	const char *login = NULL;
	json_t *permission;
	size_t i;

	json_array_foreach(member(listed, "permissions"), i, permission)
		read_permission(p, permission, &robot);
	if (!robot.has_access && !is_first)
		return;
	if (true_at(listed, "disable") ||
	    (robot.expires_at > 0 && robot.expires_at <= time(NULL))) {
		if (writes_config() && robot.has_access)
			note(p, "the robot %s is disabled or has expired", robot.name);
		report_login(robot.name,
			     "is disabled or has expired; unlike Harbor, this registry "
			     "refuses it public images too, at the latest after --prune");
		return;
	}
	has_role = robot.pulls && !robot.is_denied;
	if (find_source_record(login_key(robot.id)) != NULL || (has_role && is_requested))
		login = add_robot(p, &robot);
	else if (has_role)
		note(p,
		     "the robot %s has access in Harbor: "
		     "pass --robot-secrets or --robot-tokens",
		     robot.name);
	if (login == NULL)
		report_login(robot.name, "is not imported");
	if (robot.lost != NULL)
		note(p, "the robot %s loses these permissions: %s", robot.name,
		     as_enumeration(robot.lost));
	if (!has_role && (robot.pulls || robot.pushes))
		note(p,
		     "the robot %s gets no role, because "
		     "each would allow more than Harbor does",
		     robot.name);
	if (login != NULL && has_role)
		give_access(p, login, robot.pushes ? "write" : "read",
			    list_name(p, is_system ? SYSTEM_LIST : "robots"), add_entry);
}

/* Returns {login: Harbor's ID} for all imported robots. */
static json_t *recorded_robots(void)
{
	static json_t *ids;
	const char *key;
	json_t *login;

	if (ids != NULL)
		return ids;
	ids = pack("{}");
	json_object_foreach(source_records(), key, login)
		if (strstr(key, "robot ") == key)
			json_object_set(ids, as_text(login),
					pack("I", strtoll(key + strlen("robot "), NULL, 10)));
	return ids;
}

static void adopt_robot(const struct project *p, const char *login, const char *role)
{
	struct robot robot = {
		.name = login,
		.id = json_integer_value(json_object_get(recorded_robots(), login))};
	json_t *listed;
	size_t i;

	if (robot.id == 0)
		return;
	json_array_foreach(list_system_robots(p), i, listed)
		robot.is_system |= integer_at(listed, "id") == robot.id;
	give_access(p, login, role, list_name(p, robot.is_system ? SYSTEM_LIST : "robots"),
		    adopt_entry);
	if (find_robot(login)->parent == p->organization) {
		struct entry token = token_entry(p, &robot, find_robot(login));

		if (token.object->live != NULL)
			adopt_entry(token);
	}
}

/* Earlier releases did not record to which project a robot's role or token belongs. */
static void adopt_robots(const struct project *p)
{
	json_t *grants, *grant;
	size_t i;

	if (p->pattern != NULL) {
		grants = list_registry(format("orgs/%s/package-roles", p->owner));
		json_array_foreach(grants, i, grant)
			if (equal(string_at(grant, "pattern"), p->pattern))
				adopt_robot(p, text_at(grant, "robot"), text_at(grant, "role"));
		return;
	}
	for (int pushes = 0; pushes < 2; pushes++) {
		const char *role = pushes ? "write" : "read";

		grants = list_team(find_team(p, role));
		json_array_foreach(grants, i, grant)
			adopt_robot(p, as_text(grant), role);
	}
}

void translate_robots(const struct project *p)
{
	static bool is_first = true;
	const char *path =
		format("robots?q=Level%%3Dproject%%2CProjectID%%3D%lld&page_size=100",
		       integer_at(p->listed, "project_id"));
	json_t *robots = read_harbor(p, "the project's robots", fetch_list(path, NULL)), *robot;
	json_t *system_robots = list_system_robots(p);
	size_t i;

	if (p->needs_adoption)
		adopt_robots(p);
	json_array_foreach(robots, i, robot)
		translate_robot(p, robot, false, true);
	json_array_foreach(system_robots, i, robot)
		translate_robot(p, robot, true, is_first);
	is_first = false;
	if (robots != NULL)
		complete_list(list_name(p, "robots"));
	if (system_robots != NULL) {
		complete_list(list_name(p, SYSTEM_LIST));
		complete_list(SYSTEM_LIST);
	}
}
