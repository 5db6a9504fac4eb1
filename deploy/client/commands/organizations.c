/* `packhouse org` and `team`. */
#include "deploy/client/credentials.h"
#include "deploy/client/effect.h"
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
	const json_t *changes = changed_fields(settings);
	bool sso = json_is_true(member(changes, "sso_required"));

	show_organization(confirmed_request(
		"PATCH", org_path(operand(0)), changes, sso ? ASK_ON_TERMINAL : ASK_IF_LOSS,
		NULL, "The settings of %s will be changed.%s", operand(0),
		sso ? " It will reject members' tokens that are not "
		      "authorized for single sign-on."
		    : ""));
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

static const char *role_with_article(const char *role)
{
	return equal(role, "admin") ? "an owner" : format("a %s", role);
}

/* Adds a member, or gives one the role `high` that `flag` asks for. Only --member demotes. */
static void join(const char *group, const char *flag, const char *high)
{
	const char *path = member_path(group, "memberships"), *held;
	const char *role = option(flag) != NULL ? high : "member";
	const json_t *membership;
	struct response r;

	if (option(flag) != NULL && option("--member") != NULL)
		usage_error("give either %s or --member", flag);
	r = http_send("GET", path, NULL, NULL);
	membership = r.status == 404 ? NULL : http_result(&r);
	held = string_at(membership, "role");
	/* An equal role is still sent, because it may come only from a group or a child team.
	 */
	if (equal(held, high) && option(flag) == NULL && option("--member") == NULL)
		role = high;
	else
		membership = confirmed_request("PUT", path, pack("{ss}", "role", role),
					       ASK_IF_LOSS, NULL, "This makes %s %s of %s.",
					       operand(1), role_with_article(role), operand(0));
	role = or_else(string_at(membership, "role"), role);
	show_result(membership, "%s is %s%s of %s", operand(1),
		    equal(held, role) ? "already " : "", role_with_article(role), operand(0));
}

void org_members(void)
{
	show_members(org_path(operand(0)));
}

void org_join(void)
{
	join(org_path(operand(0)), "--owner", "admin");
}

void org_leave(void)
{
	show_result(confirmed_request("DELETE", member_path(org_path(operand(0)), "members"),
				      NULL, ASK_ON_TERMINAL, NULL, "This removes %s from %s.",
				      operand(1), operand(0)),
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

	show_result(confirmed_request("DELETE", path, NULL, ASK_ON_TERMINAL | NO_EFFECT, NULL,
				      "The invitation %s will be revoked.", operand(1)),
		    "revoked the invitation %s", operand(1));
}

void org_remove(void)
{
	const char *path = org_path(operand(0));

	show_result(confirmed_request("DELETE", with_force(path), NULL, ASK_ALWAYS,
				      subject_at(path),
				      "The organization %s will be "
				      "permanently deleted. " DELETED_ACCOUNT_FACTS,
				      operand(0)),
		    "deleted %s", operand(0));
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
	join(named_team(), "--maintainer", "maintainer");
}

void team_leave(void)
{
	show_result(confirmed_request("DELETE", member_path(named_team(), "memberships"), NULL,
				      ASK_IF_LOSS, NULL, "This removes %s from the team %s.",
				      operand(1), operand(0)),
		    "removed %s from the team %s", operand(1), operand(0));
}

void team_remove(void)
{
	const char *path = named_team();

	show_result(confirmed_request("DELETE", path, NULL, ASK_ALWAYS, subject_at(path),
				      "The team %s will be deleted.", operand(0)),
		    "deleted the team %s", operand(0));
}
