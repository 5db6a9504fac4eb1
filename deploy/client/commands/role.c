/* `packhouse role`: the roles of teams and robots on all matching packages of an organization.
 */
#include <string.h>
#include <strings.h>

#include "deploy/client/effect.h"
#include "deploy/client/handlers.h"
#include "deploy/client/output.h"
#include "deploy/client/resources.h"

static const char *roles_path(void)
{
	return format("%s/package-roles", org_path(operand(0)));
}

void role_list(void)
{
	json_t *roles = get_all(roles_path()), *role;
	size_t i;

	json_array_foreach(roles, i, role)
		warn_if_owner_repeated(operand(0), text_at(role, "pattern"));
	show_list(roles, COLUMNS(COLUMN("TEAM", "team"), COLUMN("ROBOT", "robot"),
				 COLUMN("ROLE", "role"), COLUMN("PATTERN", "pattern")));
}

/* The grantee and the pattern that the options select. */
static json_t *selected_role(void)
{
	const char *pattern = or_else(option("--pattern"), "*");

	if ((option("--team") == NULL) == (option("--robot") == NULL))
		usage_error("give either --team or --robot");
	return pack("{ss* ss* ss}", "team", option("--team"), "robot", option("--robot"),
		    "pattern", pattern);
}

static const char *describe_grantee(const json_t *role)
{
	return string_at(role, "team") != NULL ? format("team %s", text_at(role, "team"))
					       : format("robot %s", text_at(role, "robot"));
}

static const char *describe_packages(const json_t *role)
{
	return format("%s/%s", operand(0), stored_pattern(text_at(role, "pattern")));
}

static bool is_selected(const json_t *role, const void *selected)
{
	return strcasecmp(describe_grantee(role), describe_grantee(selected)) == 0 &&
	       equal(text_at(role, "pattern"), stored_pattern(text_at(selected, "pattern")));
}

void role_grant(void)
{
	json_t *role = selected_role();
	const json_t *held = find_first(roles_path(), is_selected, role);

	if (already_has_role(describe_grantee(role), describe_packages(role),
			     string_at(held, "role"), operand(1))) {
		if (option("--json") != NULL)
			print_json(held);
		return;
	}
	json_object_set_new(role, "role", json_string(operand(1)));
	label_field("role", "ROLE");
	role = confirmed_request("POST", roles_path(), role, ASK_IF_LOSS, NULL,
				 "The %s will get the %s role on %s.", describe_grantee(role),
				 operand(1), describe_packages(role));
	show_result(role, "granted %s on %s to %s", operand(1), describe_packages(role),
		    describe_grantee(role));
	mention_saved_patterns(operand(0), "role",
			       string_at(role, "team") ?: text_at(role, "robot"));
}

void role_revoke(void)
{
	const char *path;
	const json_t *selected = selected_role(),
		     *role = find_first(roles_path(), is_selected, selected);
	const char *grantee = describe_grantee(selected),
		   *packages = describe_packages(selected);

	if (role == NULL)
		fail("the %s has no role on %s; `packhouse role list %s` shows the "
		     "patterns",
		     grantee, packages, operand(0));
	path = format("%s/%s", roles_path(), text_at(role, "id"));
	confirmed_request("DELETE", path, NULL, ASK_ALWAYS, role,
			  "The %s will lose the %s role on %s.", grantee, text_at(role, "role"),
			  packages);
	show_result(NULL, "revoked the role of %s on %s", grantee, packages);
}
