/* Translates the users and groups of a Harbor project into three teams, one for each role here.
 */
#include "deploy/client/import/harbor/project.h"

constexpr int PROJECT_ADMIN = 1;
constexpr int LIMITED_GUEST = 5;

enum { ADMINS, DEVELOPERS, GUESTS, TEAM_COUNT };

static const struct {
	const char *name, *role, *harbor_role_ids;
} TEAMS[TEAM_COUNT] = {
	{"admins", "admin", "1 4"}, {"developers", "write", "2"}, {"guests", "read", "3 5"}};

static json_t *user_ids; /* by username */
static json_t *imported; /* see index_person() */

static const char *team_slug(const char *prefix, int team)
{
	return format("%s-%s", prefix, TEAMS[team].name);
}

json_t *team_roles(const char *prefix)
{
	json_t *roles = pack("{}");

	for (int team = 0; team < TEAM_COUNT; team++)
		json_object_set(roles, team_slug(prefix, team), pack("s", TEAMS[team].role));
	return roles;
}

json_t *list_team(struct object *team)
{
	return team->live != NULL
		       ? live_names(find_object(team, "members", "", NULL)->kind, team)
		       : NULL;
}

struct object *find_team(const struct project *p, const char *role)
{
	int team = ADMINS;

	while (team < GUESTS && !equal(TEAMS[team].role, role))
		team++;
	return find_object(p->organization, "teams", team_slug(p->prefix, team), NULL);
}

/* Records are kept by username, so follow_renamed_users() needs the ID. Returns it. */
static const char *remember_user(const char *login)
{
	const json_t *id = json_object_get(user_ids, login);

	if (id == NULL && !is_dry_run()) { /* it was just created */
		id = member(require_reply(call_registry(
				    "GET", format("users/%s", encoded(login)), NULL)),
			    "id");
		json_object_set(user_ids, login, (json_t *)id);
	}
	if (id != NULL)
		set_source_record(format("user %s", as_text(id)), login);
	return as_text(id);
}

/* Indexes a record of person_key() by the account's ID, and by that ID and the Harbor name. */
static void index_person(const char *key, const char *account_id)
{
	const char *name = strncmp(key, "person ", 7) == 0 ? strchr(key + 7, ' ') : NULL;

	if (name == NULL || *account_id == '\0')
		return;
	json_object_set(imported, account_id, json_true());
	json_object_set(imported, format("%s%s", account_id, lowercase(name)), json_true());
}

void follow_renamed_users(void)
{
	json_t *users = list_registry("admin/users"), *renamed = pack("{}"), *user;
	const char *name;
	size_t i;

	user_ids = pack("{}");
	imported = pack("{}");
	json_object_foreach(source_records(), name, user)
		index_person(name, as_text(user));
	json_array_foreach(users, i, user) {
		const char *key = format("user %s", text_at(user, "id")),
			   *login = text_at(user, "login");
		const char *former = find_source_record(key);

		json_object_set(user_ids, login, member(user, "id"));
		if (former != NULL && !equal(former, login))
			json_object_set(renamed, former, member(user, "login"));
	}
	rename_grantees(renamed);
	json_object_foreach(renamed, name, user)
		remember_user(as_text(user));
}

static struct entry owner_entry(const char *project, struct object *organization,
				const char *login, enum timing timing)
{
	struct object *o = find_object(organization, "owners", login, NULL);

	o->fields = pack("{ss}", "role",
			 "admin"); /* a new organization takes its first owner from these */
	return (struct entry){.project = project,
			      .description =
				      format("%s as an owner of %s", login, organization->name),
			      .timing = timing,
			      .object = o,
			      .fields = o->fields,
			      .field = "role"};
}

void add_organization(const char *project, struct object *organization, enum timing timing)
{
	if (organization->fields != NULL)
		return;
	add_entry(
		(struct entry){.project = project,
			       .description = format("the organization %s", organization->name),
			       .timing = timing,
			       .object = organization,
			       .fields = organization->fields = pack("{}")});
	if (organization->live == NULL)
		add_entry(owner_entry(project, organization, text_at(administrator(), "login"),
				      timing));
}

struct entry role_entry(const struct project *p, const char *kind, const char *name,
			const char *role)
{
	json_t *fields = pack("{ss ss ss}", kind, name, "role", role, "pattern", p->pattern);

	return (struct entry){
		.project = p->name,
		.description =
			format("the role %s of %s on %s/%s", role, name, p->owner, p->pattern),
		.former_key = former_key(p, "POST", "/package-roles", fields),
		.object = find_object(p->organization, "package_roles", NULL, fields),
		.fields = fields};
}

struct entry team_member_entry(const struct project *p, struct object *team, const char *login,
			       const char *list)
{
	return (struct entry){.project = p->name,
			      .description = format("%s as a member of the team %s/%s", login,
						    p->owner, team->name),
			      .object = find_object(team, "members", login, NULL),
			      .fields = pack("{ss}", "role", "member"),
			      .grantee = login,
			      .list = list};
}

static struct entry membership_entry(const struct project *p, const char *login)
{
	return (struct entry){.project = p->name,
			      .description = format("%s as a member of %s", login, p->owner),
			      .object = find_object(p->organization, "owners", login, NULL),
			      .fields = pack("{ss}", "role", "member"),
			      .grantee = login,
			      .list = list_name(p, "members")};
}

static struct entry mapping_entry(const struct project *p, const struct object *team,
				  const char *issuer, const char *group)
{
	json_t *fields = pack("{ss ss ss ss}", "issuer", issuer, "group", group, "team",
			      team->name, "role", "member");
	const char *key = former_key(p, "POST", "/group-mappings", fields);

	return (struct entry){
		.project = p->name,
		.description = format("the mapping of the group %s to %s/%s", group, p->owner,
				      team->name),
		.object = find_object(p->organization, "group_mappings", NULL, fields),
		.fields = fields,
		.needs = team,
		.former_key = key,
		.grantee = group,
		.list = list_name(p, "groups")};
}

/* Guests join the organization, whose members can create packages by default. Developers do not
 * need that setting, because their role on all packages lets them create new ones. */
static void restrict_members(const struct project *p, bool has_guests)
{
	json_t *fields = pack("{sb}", "members_can_create_packages", false);
	bool is_new = p->organization->live == NULL;

	if (has_own_organization(p) ? has_guests || is_new : is_new && p->pattern != NULL)
		add_entry((struct entry){
			.project = p->name,
			.description = format(
				"the setting members_can_create_packages: false in %s, so that "
				"guests cannot push",
				p->owner),
			.object = p->organization,
			.fields = fields,
			.field = "members_can_create_packages",
			.former_key =
				format("PATCH orgs/%s {\"members_can_create_packages\": false}",
				       p->owner)});
	else if (has_guests &&
		 !json_is_false(member(p->organization->live, "members_can_create_packages")))
		note(p,
		     "its guests can create packages in %s, like all members: turn "
		     "off members_can_create_packages to prevent that",
		     p->owner);
}

static const char *person_key(const json_t *entity)
{
	return format("person %lld %.255s", integer_at(entity, "entity_id"),
		      text_at(entity, "entity_name"));
}

/* The current username of the account that an earlier import found, or NULL. */
static const char *find_known_login(const json_t *entity)
{
	const char *login = find_source_record(
		format("user %s", or_else(find_source_record(person_key(entity)), "")));

	return login != NULL && json_object_get(user_ids, login) != NULL ? login : NULL;
}

/* Whether the account of a new Harbor user belongs to another one: a deleted user of the same
 * name, or john.doe if this is john-doe. */
static bool belongs_to_namesake(const char *name, const char *login)
{
	const char *id = as_text(json_object_get(user_ids, login));

	return json_object_get(imported, equal(lowercase(name), login)
						 ? id
						 : format("%s %s", id, lowercase(name))) !=
		       NULL &&
	       strstr(format(",%s,", as_text(option_list("--accept-user"))),
		      format(",%s,", name)) == NULL;
}

/* Returns the account {state, login}, or NULL. Clears *is_complete if the answer is unknown. */
static json_t *find_account(const struct project *p, const json_t *entity, bool *is_complete)
{
	const char *name = text_at(entity, "entity_name"), *known = find_known_login(entity);
	/* An account would take the name that the project's images need. */
	bool is_project = option("--to") == NULL && is_harbor_project(with_dashes(name));
	bool create = option("--create-users") != NULL && !is_project && known == NULL;
	struct reply reply =
		call_registry("POST", "admin/import/user",
			      pack("{ss sb}", "name", name, "create", create && !is_dry_run()));
	const char *state = text_at(reply.body, "state"), *login = text_at(reply.body, "login");

	if (equal(state, "found") && json_object_get(user_ids, login) == NULL &&
	    is_organization(find_owner(login)))
		state = "conflict";
	/* After a rename, the former username may be another person's. Only a link outranks it.
	 */
	if (known != NULL && (!equal(state, "found") || equal(login, with_dashes(name))))
		return pack("{ss ss}", "state", "found", "login", known);
	if (read_harbor(p, format("the account of %s", name), reply) == NULL) {
		*is_complete = false;
	} else if (equal(state, "found")) {
		if (known != NULL || !belongs_to_namesake(name, login))
			return reply.body;
		note(p,
		     "user %s: the account %s belongs to another Harbor user. If they are "
		     "the same person, pass --accept-user %s. Otherwise rename or suspend "
		     "the account, and run `packhouse user release %s`",
		     name, login, name, login);
	} else if (equal(state, "conflict") || (is_project && equal(state, "missing"))) {
		note(p,
		     "user %s: maps to %s %s, which is not linked to this user. "
		     "A site administrator can link the person's account with "
		     "POST admin/users/USERNAME/identities "
		     "{\"issuer\": null, \"subject\": \"%s\"}",
		     name, is_project ? "the project" : "the existing account", login,
		     lowercase(name));
	} else if (equal(state, "invalid") || !create) {
		note(p, "user %s: no such user%s", login,
		     equal(state, "missing")
			     ? "; pass --create-users, or import again after the first sign-in"
			     : "");
	} else {
		notice("add user %s", login);
		return reply.body;
	}
	report_login(name, "has no account here");
	return NULL;
}

static void translate_user(const struct project *p, struct object *team, const json_t *entity,
			   bool *is_complete)
{
	const char *name = text_at(entity, "entity_name"), *login, *id;
	struct entry member_of_team, membership, owner;
	const json_t *account;

	if (equal(name, "admin") && integer_at(entity, "entity_id") == 1)
		return; /* Harbor's built-in administrator */
	if ((account = find_account(p, entity, is_complete)) == NULL)
		return;
	login = text_at(account, "login");
	report_login(name, format("needs `packhouse login` or a token, as %s", login));
	id = remember_user(login);
	set_source_record(person_key(entity), id);
	index_person(person_key(entity), id);
	membership = membership_entry(p, login);
	member_of_team = team_member_entry(p, team, login, membership.list);
	member_of_team.needs = membership.object;
	if (p->needs_adoption && member_of_team.object->live == NULL &&
	    equal(text_at(account, "state"), "found")) {
		note(p,
		     "%s was not added, because an owner may have removed this "
		     "member after an import by an "
		     "earlier release. If not, run `packhouse team join %s/%s %s`",
		     login, p->owner, team->name, login);
		adopt_entry(member_of_team);
		adopt_entry(membership);
	}
	add_entry(membership);
	add_entry(member_of_team);
	if (integer_at(entity, "role_id") == LIMITED_GUEST)
		note(p, "the limited guest %s can list the members of %s, unlike in Harbor",
		     login, p->owner);
	if (integer_at(entity, "role_id") != PROJECT_ADMIN ||
	    equal(login, text_at(administrator(), "login")))
		return;
	if (!has_own_organization(p) || has_system_robot(p)) {
		note(p,
		     "the project administrator %s cannot manage robots, teams and "
		     "rules, because an owner of %s would also control %s",
		     login, p->owner,
		     has_own_organization(p) ? "a system robot" : "its other packages");
		return;
	}
	owner = owner_entry(p->name, p->organization, login, AFTER_REVIEW);
	owner.needs = membership.object;
	owner.grantee = login;
	owner.list = membership.list;
	owner.undo = membership.fields;
	add_entry(owner);
}

/* Only an administrator of Harbor can read the DN of an LDAP group. */
static void translate_group(const struct project *p, const struct object *team,
			    const json_t *entity, bool *is_complete)
{
	const char *issuer = find_source_record("issuer"),
		   *group = text_at(entity, "entity_name");

	if (issuer == NULL) {
		note(p, "the group %s has access in Harbor: pass --issuer to map it", group);
		report_login(group, "is a group that is not mapped here");
		*is_complete = false;
		return;
	}
	if (strstr(issuer, "ldap") == issuer) {
		struct reply reply = fetch_object(
			format("usergroups/%lld", integer_at(entity, "entity_id")));

		if (reply.error == NULL && *text_at(reply.body, "ldap_group_dn") == '\0') {
			note(p, "the group %s is not an LDAP group", group);
			return;
		}
		if (read_harbor(p, format("the DN of the group %s", group), reply) == NULL) {
			*is_complete = false;
			return;
		}
		group = text_at(reply.body, "ldap_group_dn");
	}
	add_entry(mapping_entry(p, team, issuer, group));
}

/* Earlier releases did not record whom they added, so all of the team's members count as
 * imported. */
static void adopt_team(const struct project *p, struct object *team)
{
	json_t *logins = list_team(team), *value;
	json_t *mappings = list_registry(format("orgs/%s/group-mappings", p->owner));
	size_t i;

	json_array_foreach(logins, i, value) {
		const char *login = json_string_value(value);
		struct entry membership = membership_entry(p, login);

		if (strchr(login, '+') != NULL)
			continue;
		remember_user(login);
		adopt_entry(team_member_entry(p, team, login, membership.list));
		if (equal(string_at(membership.object->live, "role"), "member"))
			adopt_entry(membership);
	}
	json_array_foreach(mappings, i, value) {
		if (!equal(string_at(value, "team"), team->name))
			continue;
		adopt_entry(mapping_entry(p, team, text_at(value, "issuer"),
					  text_at(value, "group")));
		if (find_source_record("issuer") == NULL)
			set_source_record("issuer", text_at(value, "issuer"));
	}
}

bool translate_members(const struct project *p)
{
	json_t *members = list_project(p, "the project members", "members"), *entity;
	bool has_guests = false, has_all_users = members != NULL,
	     has_all_groups = members != NULL;
	size_t i;

	if (option("--issuer") != NULL)
		set_source_record("issuer", option("--issuer"));
	json_array_foreach(members, i, entity) {
		const char *role = text_at(entity, "role_id"),
			   *type = text_at(entity, "entity_type");

		has_guests |= has_word(TEAMS[GUESTS].harbor_role_ids, role);
		if (!has_word("1 2 3 4 5", role) || !has_word("u g", type))
			note(p,
			     "the member %s gets no access, because its role %s "
			     "or type %s is unknown",
			     text_at(entity, "entity_name"), role, type);
	}
	restrict_members(p, has_guests);
	if (p->pattern == NULL)
		note(p, "the teams get no role on future packages, because %s", p->obstacle);
	for (int index = 0; index < TEAM_COUNT && p->needs_adoption; index++)
		adopt_team(p, find_team(p, TEAMS[index].role));
	for (int index = 0; index < TEAM_COUNT; index++) {
		struct object *team = find_team(p, TEAMS[index].role);

		add_entry((struct entry){.project = p->name,
					 .description =
						 format("the team %s/%s", p->owner, team->name),
					 .object = team,
					 .fields = pack("{ss}", "privacy", "closed")});
		if (p->pattern != NULL) {
			struct entry role =
				role_entry(p, "team", team->name, TEAMS[index].role);

			role.needs = team;
			add_entry(role);
		}
		json_array_foreach(members, i, entity) {
			if (!has_word(TEAMS[index].harbor_role_ids, text_at(entity, "role_id")))
				continue;
			if (equal(text_at(entity, "entity_type"), "u"))
				translate_user(p, team, entity, &has_all_users);
			else if (equal(text_at(entity, "entity_type"), "g"))
				translate_group(p, team, entity, &has_all_groups);
		}
	}
	if (has_all_users)
		complete_list(list_name(p, "members"));
	if (has_all_groups)
		complete_list(list_name(p, "groups"));
	return has_all_users;
}
