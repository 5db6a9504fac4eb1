/*
 * Translates a Harbor project's robots, and the system robots that have access to it. Harbor
 * stores only a hash of each secret, so a robot gets that hash from --robot-secrets, or a new
 * token in --robot-tokens.
 */
#include <fcntl.h>
#include <sys/stat.h>

#include "deploy/client/import/harbor.h"

/* The owners of a robot's organization can create tokens for it, so a robot with access to
 * several projects cannot belong to one of them. */
#define SYSTEM_ORGANIZATION "harbor-robots"
#define SYSTEM_LIST	    "system robots"
#define VERSION_DIGITS	    8 /* of a hash in a record: they reveal a change, but not the secret */

struct robot {
	const json_t *listed;
	const char *name;
	json_int_t id, expires_at;
	bool is_system;
	const char *role; /* in this project, or NULL */
	json_t *lost;	  /* its permissions there that have no equivalent */
	bool has_access, pushes_anywhere;
};

static int token_file = -1;
static json_t *secrets; /* rows of Harbor's table, by ID */
static const char *exported_at;

NORETURN static void fail_token_file(void)
{
	fail("cannot write to --robot-tokens %s: %s", option("--robot-tokens"),
	     strerror(errno));
}

void open_robot_files(void)
{
	const char *path = option("--robot-secrets"), *error;
	struct stat info;

	if (path != NULL) {
		error = parse_robot_rows(invocation.arena, read_input(path),
					 secrets = pack("{}"));
		if (error != NULL) {
			set_hint("Export it from Harbor's database with "
				 "psql --csv -c 'SELECT id, name, salt, secret FROM robot'.");
			fail("--robot-secrets %s: %s", path, error);
		}
		exported_at =
			format_time((stat(path, &info) == 0 ? info.st_mtime : time(NULL)) + 1);
	}
	if (option("--robot-tokens") == NULL || is_dry_run())
		return;
	token_file =
		open(option("--robot-tokens"), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
	if (token_file < 0)
		fail_token_file();
}

static void read_permission(const struct project *p, const json_t *permission,
			    struct robot *robot)
{
	bool applies = equal(text_at(permission, "kind"), "project") &&
		       has_word(format("%s *", p->name), text_at(permission, "namespace"));
	json_t *access;
	size_t i;

	json_array_foreach(member(permission, "access"), i, access) {
		const char *action = text_at(access, "action");
		const char *name = format("%s:%s", text_at(access, "resource"), action);
		bool pushes = has_word("repository:push repository:*", name);

		if (equal(text_at(access, "effect"), "deny"))
			continue;
		robot->pushes_anywhere |= pushes;
		if (!applies)
			continue;
		robot->has_access = true;
		if (pushes || (robot->role == NULL && equal(name, "repository:pull")))
			robot->role = pushes ? "write" : "read";
		if (!has_word("pull push read list", action))
			json_array_append(robot->lost, pack("s", name));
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

static struct reply send_secret(const struct entry *e)
{
	return call_registry("POST",
			     format("%s/imported-secrets",
				    path_of(e->object->parent, e->object->parent->kind->item)),
			     e->fields);
}

static struct reply send_token(const struct entry *e)
{
	const struct object *robot = e->object->parent;
	struct reply reply =
		call_registry("POST", path_of(e->object, e->object->kind->create), e->fields);

	if (reply.error == NULL &&
	    dprintf(token_file, "%s\t%s+%s\t%s\n", escaped(e->grantee), robot->parent->name,
		    robot->name, text_at(reply.body, "token")) < 0)
		fail_token_file();
	return reply;
}

static struct entry credential_entry(const struct project *p, const struct robot *robot,
				     struct object *o, const char *what, const char *text,
				     const char *scope)
{
	return (struct entry){
		.project = robot->is_system ? "" : p->name,
		.description = format("the %s of %s", what, robot->name),
		.object = find_object(o, "tokens", text, NULL),
		.fields = pack("{ss ss* s[s]}", "note", text, "expires_at",
			       robot->expires_at > 0 ? format_time(robot->expires_at) : NULL,
			       "scopes", scope),
		.grantee = robot->name,
		.list = robot->is_system ? SYSTEM_LIST : list_name(p, "robots")};
}

static struct entry token_entry(const struct project *p, const struct robot *robot,
				struct object *o)
{
	struct entry e = credential_entry(
		p, robot, o, "imported token", format("imported from %s", source.name),
		robot->pushes_anywhere ? "write:packages" : "read:packages");

	e.former_key = format("token %lld", robot->id);
	e.send = option("--robot-tokens") != NULL ? send_token : NULL;
	return e;
}

/* Returns why the secret may not work here, or NULL. Its roles limit it, and not its scope. */
static const char *add_secret(const struct project *p, const struct robot *robot,
			      struct object *o)
{
	struct entry e = credential_entry(p, robot, o, "secret",
					  format("secret imported from %s", source.name),
					  "write:packages");
	const json_t *row = json_object_get(secrets, format("%lld", robot->id));
	const char *updated_at = text_at(robot->listed, "update_time"),
		   *name = text_at(row, "name"), *problem = NULL;
	size_t len = strlen(robot->name);

	e.terms = format("%s %lld", updated_at, robot->expires_at);
	if (row != NULL &&
	    (len < strlen(name) || !equal(robot->name + len - strlen(name), name))) {
		problem = format("is %s in --robot-secrets, which must come from this Harbor",
				 name);
	} else if (row != NULL && *text_at(row, "secret") == '\0') {
		problem =
			"has a token of Harbor 2.1 or older, which cannot be imported: use --robot-tokens";
	} else if (has_new_terms(&e) && (row == NULL || strcmp(updated_at, exported_at) > 0)) {
		problem =
			"has changed in Harbor since its secret was exported: export it again for --robot-secrets";
	} else if (row != NULL) {
		json_object_update(e.fields,
				   pack("{ss ss ss}", "username", robot->name, "salt",
					text_at(row, "salt"), "hash", text_at(row, "secret")));
		e.version = format("%.*s", VERSION_DIGITS, text_at(row, "secret"));
		e.send = send_secret;
	} else if (e.object->live == NULL && (secrets != NULL || is_verification())) {
		problem = "has no secret here: export it for --robot-secrets";
	}
	add_entry(e);
	return problem;
}

/* Returns NULL for a robot that is not imported. Adds its entries only once. */
static const char *add_robot(const struct project *p, const struct robot *robot)
{
	const char *key = format("robot %lld", robot->id), *login = find_source_record(key),
		   *problem;
	bool is_recorded = login != NULL;
	struct object *o;

	if (!is_recorded && (login = choose_login(p, robot)) == NULL) {
		note(p,
		     "the robot %s needs the organization " SYSTEM_ORGANIZATION
		     ", with only site administrators as owners",
		     robot->name);
		return NULL;
	}
	if ((o = find_robot(login))->fields != NULL)
		return login;
	if (equal(o->parent->name, SYSTEM_ORGANIZATION))
		add_organization("", o->parent, BEFORE_IMAGES);
	o->fields = pack("{ss}", "description",
			 format("%.150s of %.100s", robot->name, source.name));
	add_entry(
		(struct entry){.project = robot->is_system ? "" : p->name,
			       .description = format("the robot %s for %s", login, robot->name),
			       .object = o,
			       .fields = o->fields,
			       .former_key = is_recorded ? key : NULL});
	set_source_record(key, login);
	if (writes_config())
		return login;
	add_entry(token_entry(p, robot, o));
	if ((problem = add_secret(p, robot, o)) != NULL && !is_verification())
		report_skipped(robot->name, "%s", problem);
	if (problem != NULL)
		report_login(robot->name, problem);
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

static void translate_robot(const struct project *p, const json_t *listed, bool is_system)
{
	struct robot robot = {.listed = listed,
			      .name = text_at(listed, "name"),
			      .id = integer_at(listed, "id"),
			      .expires_at = integer_at(listed, "expires_at"),
			      .is_system = is_system,
			      .lost = pack("[]")};
	bool is_recorded = find_source_record(format("robot %lld", robot.id)) != NULL;
	const char *login = NULL;
	json_t *permission;
	size_t i;

	json_array_foreach(member(listed, "permissions"), i, permission)
		read_permission(p, permission, &robot);
	if (true_at(listed, "disable") ||
	    (robot.expires_at > 0 && robot.expires_at <= time(NULL))) {
		if (writes_config() && robot.has_access)
			note(p, "the robot %s is disabled or has expired", robot.name);
		return;
	}
	if (is_recorded || (robot.role != NULL && (writes_config() || secrets != NULL ||
						   option("--robot-tokens") != NULL)))
		login = add_robot(p, &robot);
	else if (robot.role != NULL)
		note(p,
		     "the robot %s has access in Harbor: pass --robot-secrets or --robot-tokens",
		     robot.name);
	if (login == NULL)
		report_login(robot.name, "is not imported");
	if (json_array_size(robot.lost) > 0)
		note(p, "the robot %s loses these permissions: %s", robot.name,
		     as_enumeration(robot.lost));
	if (login == NULL || robot.role == NULL)
		return;
	if (is_system && !has_word(format(SYSTEM_ORGANIZATION " %s", p->owner),
				   find_robot(login)->parent->name))
		note(p, "the owners of %s can use the access of its robot %s",
		     find_robot(login)->parent->name, login);
	give_access(p, login, robot.role, list_name(p, is_system ? SYSTEM_LIST : "robots"),
		    add_entry);
}

/* Earlier releases did not record to which project a robot's role or token belongs. */
static void adopt_robots(const struct project *p, const json_t *system_robots)
{
	json_t *logins = pack("{}"), *system_ids = pack("{}"), *value;
	const char *key;
	size_t i;

	json_array_foreach(system_robots, i, value)
		json_object_set(system_ids, format("robot %lld", integer_at(value, "id")),
				value);
	json_object_foreach(source_records(), key, value)
		if (strstr(key, "robot ") == key)
			json_object_set(logins, key, value);
	json_object_foreach(logins, key, value) {
		const char *login = json_string_value(value), *list;
		struct object *o = find_robot(login);
		struct robot robot = {.name = login,
				      .id = strtoll(key + strlen("robot "), NULL, 10),
				      .is_system = json_object_get(system_ids, key) != NULL};
		bool has_access = false;

		list = list_name(p, robot.is_system ? SYSTEM_LIST : "robots");
		for (const char *role = "read"; role != NULL;
		     role = equal(role, "read") ? "write" : NULL) {
			const struct object *grant =
				p->pattern != NULL
					? role_entry(p, "robot", login, role).object
					: team_member_entry(p, find_team(p, role), login, list)
						  .object;

			if (grant->live == NULL ||
			    (p->pattern != NULL &&
			     !equal(string_at(grant->live, "role"), role)))
				continue;
			give_access(p, login, role, list, adopt_entry);
			has_access = true;
		}
		if (has_access && o->parent == p->organization &&
		    token_entry(p, &robot, o).object->live != NULL)
			adopt_entry(token_entry(p, &robot, o));
	}
}

void translate_robots(const struct project *p)
{
	static json_t *system_robots;
	static bool has_asked;
	const char *path =
		format("robots?q=Level%%3Dproject%%2CProjectID%%3D%lld&page_size=100",
		       integer_at(p->listed, "project_id"));
	json_t *robots = read_harbor(p, "the project's robots", fetch_list(path, NULL)), *robot;
	size_t i;

	if (!has_asked)
		system_robots = read_harbor(p, "the system robots",
					    fetch_list("robots?page_size=100", NULL));
	has_asked = true;
	if (p->needs_adoption)
		adopt_robots(p, system_robots);
	json_array_foreach(robots, i, robot)
		translate_robot(p, robot, false);
	json_array_foreach(system_robots, i, robot)
		translate_robot(p, robot, true);
	if (robots != NULL)
		complete_list(list_name(p, "robots"));
	if (system_robots != NULL) {
		complete_list(list_name(p, SYSTEM_LIST));
		complete_list(SYSTEM_LIST);
	}
}
