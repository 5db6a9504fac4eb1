/* `packhouse org` and `team`. */
#include <unistd.h>

#include "deploy/client/credentials.h"
#include "deploy/client/fields.h"
#include "deploy/client/handlers.h"
#include "deploy/client/output.h"
#include "deploy/client/resources.h"

#define TEAM_FORM "ORG/TEAM, such as acme/core"

void org_list(void)
{
	show_list(get_all("organizations"),
		  COLUMNS(COLUMN("ORGANIZATION", "login"), COLUMN("NAME", "name")));
}

void org_add(void)
{
	const char *owner = option("--owner");

	find_user(owner);
	show_result(request("POST", "admin/organizations",
			    pack("{ss ss}", "login", operand(0), "admin", owner)),
		    "created the organization %s with the owner %s", operand(0), owner);
}

static void show_organization(const json_t *org)
{
	show_fields(
		org,
		COLUMNS(COLUMN("Organization", "login"), COLUMN("Name", "name"),
			COLUMN("Description", "description"), COLUMN("Email", "email"),
			COLUMN("Created", "created_at"),
			COLUMN("Base role", "default_repository_permission"),
			COLUMN("Members create packages", "members_can_create_packages"),
			COLUMN("Allowed visibilities", "package_visibilities"),
			COLUMN("Default visibility", "default_package_visibility"),
			COLUMN("Packages inherit access", "packages_inherit_access_default"),
			COLUMN("Single sign-on required", "sso_required")));
}

void org_show(void)
{
	show_organization(get(org_path(operand(0))));
}

void org_set(void)
{
	static const struct option_field settings[] = {
		{"--name", "name", FIELD_TEXT_OR_EMPTY},
		{"--description", "description", FIELD_TEXT_OR_EMPTY},
		{"--email", "email", FIELD_TEXT_OR_EMPTY},
		{"--base-role", "default_repository_permission", FIELD_TEXT},
		{"--members-create", "members_can_create_packages", FIELD_ON_OR_OFF},
		{"--allow-visibility", "package_visibilities", FIELD_LIST_OR_NONE},
		{"--visibility", "default_package_visibility", FIELD_TEXT},
		{"--inherit", "packages_inherit_access_default", FIELD_ON_OR_OFF},
		{"--require-sso", "sso_required", FIELD_ON_OR_OFF},
		{},
	};

	show_organization(request("PATCH", org_path(operand(0)), changed_fields(settings)));
}

static const char *role_with_source(const json_t *person)
{
	return format("%s%s", as_member_role(member(person, "role")),
		      json_is_true(member(person, "mapped")) ? " (by group)" : "");
}

static void show_members(const char *path)
{
	show_list(get_all(format("%s/members", path)),
		  COLUMNS(COLUMN("USERNAME", "login"), COLUMN("NAME", "name"),
			  {"ROLE", "", role_with_source}, {"STATE", "", as_account_state}));
}

static const char *member_path(const char *path, const char *collection)
{
	return format("%s/%s/%s", path, collection, user_segment(operand(1)));
}

/* Adds a member, or gives one the `role` that `flag` asks for. Only --member demotes. */
static json_t *set_membership(const char *group, const char *flag, const char *role)
{
	const char *path = member_path(group, "memberships");
	json_t *before;

	if (option(flag) != NULL && option("--member") != NULL)
		usage_error("give either %s or --member", flag);
	if (option(flag) == NULL && option("--member") == NULL &&
	    equal(string_at(before = try_get(path), "role"), role))
		return before;
	return request("PUT", path,
		       pack("{ss}", "role", option(flag) != NULL ? role : "member"));
}

void org_members(void)
{
	show_members(org_path(operand(0)));
}

void org_join(void)
{
	json_t *membership = set_membership(org_path(operand(0)), "--owner", "admin");

	show_result(membership, "%s is %s of %s", operand(1),
		    equal(string_at(membership, "role"), "admin") ? "an owner" : "a member",
		    operand(0));
}

void org_leave(void)
{
	if (isatty(STDIN_FILENO)) /* scripts do not need --yes */
		confirm(NULL, "This removes %s from %s, with all teams and roles there.",
			operand(1), operand(0));
	show_result(request("DELETE", member_path(org_path(operand(0)), "members"), NULL),
		    "removed %s from %s", operand(1), operand(0));
}

void org_invite(void)
{
	const char *path = format("%s/invitations", org_path(operand(0))), *url;
	json_t *teams = option_list("--team"), *ids = pack("[]"), *team, *made;
	size_t i;

	json_array_foreach(teams, i, team)
		json_array_append(ids, member(get(team_path(operand(0), as_text(team))), "id"));
	label_field("expires_in", "--expires-in");
	made = request("POST", path,
		       pack("{ss sO ss* ss*}", "role",
			    option("--owner") != NULL ? "admin" : "direct_member", "team_ids",
			    ids, "email", option("--email"), "expires_in",
			    option("--expires-in")));
	url = format("%s/join#%s", credentials()->public_url,
		     text_at(made, "invitation_token"));
	json_object_set(made, "invitation_url", pack("s", url));
	show_result(made, "Anyone who opens this link can join %s. It works once, until %s:",
		    operand(0), text_at(made, "expires_at"));
	if (option("--json") == NULL) {
		putchar('\n');
		print_line("  %s", url);
	}
}

void org_invitations(void)
{
	show_list(get_all(format("%s/invitations", org_path(operand(0)))),
		  COLUMNS(COLUMN("ID", "id"), COLUMN("EMAIL", "email"),
			  {"ROLE", "role", as_member_role}, COLUMN("TEAMS", "teams"),
			  COLUMN("INVITER", "inviter.login"), COLUMN("EXPIRES", "expires_at"),
			  COLUMN("PROBLEM", "failed_reason")));
}

void org_uninvite(void)
{
	const char *path =
		format("%s/invitations/%s", org_path(operand(0)), encoded(operand(1)));

	show_result(request("DELETE", path, NULL), "revoked the invitation %s", operand(1));
}

void org_remove(void)
{
	const char *path = org_path(operand(0));

	rehearse("DELETE", with_force(path), NULL);
	confirm(get(path),
		"The organization %s will be permanently deleted. Its packages will be "
		"deleted too, but a site administrator can restore them to another owner "
		"during the restore window. "
		"If it has ever had public packages, its name can never be used again.",
		operand(0));
	show_result(request("DELETE", with_force(path), NULL), "deleted %s", operand(0));
}

static const char *named_team(void)
{
	struct full_name team = split_name(operand(0), TEAM_FORM);

	return team_path(team.owner, team.name);
}

static const char *team_audience(const json_t *privacy)
{
	return equal(as_text(privacy), "secret") ? "team members and owners" : "all members";
}

void team_list(void)
{
	show_list(get_all(format("%s/teams", org_path(operand(0)))),
		  COLUMNS(COLUMN("TEAM", "slug"), COLUMN("NAME", "name"),
			  {"VISIBLE-TO", "privacy", team_audience}));
}

void team_add(void)
{
	struct full_name name = split_name(operand(0), TEAM_FORM);
	const json_t *team =
		request("POST", format("%s/teams", org_path(name.owner)),
			pack("{ss ss* ss}", "name", name.name, "slug", option("--slug"),
			     "privacy", option("--secret") != NULL ? "secret" : "closed"));

	show_result(team, "created the team %s/%s", name.owner, text_at(team, "slug"));
}

void team_show(void)
{
	show_fields(get(named_team()),
		    COLUMNS(COLUMN("Team", "slug"), COLUMN("Name", "name"),
			    COLUMN("Description", "description"),
			    {"Visible to", "privacy", team_audience},
			    COLUMN("Parent", "parent.slug"), COLUMN("Members", "members_count"),
			    COLUMN("Repositories", "repos_count"),
			    COLUMN("Created", "created_at")));
}

void team_members(void)
{
	show_members(named_team());
}

void team_join(void)
{
	show_result(set_membership(named_team(), "--maintainer", "maintainer"),
		    "added %s to the team %s", operand(1), operand(0));
}

void team_leave(void)
{
	show_result(request("DELETE", member_path(named_team(), "memberships"), NULL),
		    "removed %s from the team %s", operand(1), operand(0));
}

void team_remove(void)
{
	const char *path = named_team();

	rehearse("DELETE", path, NULL);
	confirm(get(path),
		"The team %s will be deleted, and its members will lose the access that it "
		"grants.",
		operand(0));
	show_result(request("DELETE", path, NULL), "deleted the team %s", operand(0));
}
