/* `packhouse group`: maps groups of an identity provider to roles. */
#include <string.h>

#include "deploy/client/effect.h"
#include "deploy/client/handlers.h"
#include "deploy/client/output.h"
#include "deploy/client/resources.h"

/* Reads ORG or ORG/TEAM from the operand, or --site-admin, which leaves both names NULL. */
static struct full_name named_target(size_t index)
{
	const char *target = operand(index);

	if ((target != NULL) + (option("--site-admin") != NULL) +
		    (option("--auditor") != NULL) !=
	    1)
		usage_error("give either ORG, ORG/TEAM, --site-admin or --auditor");
	if (target == NULL || strchr(target, '/') == NULL)
		return (struct full_name){target, NULL};
	return split_name(target, "ORG or ORG/TEAM, such as acme/core");
}

static const char *mappings_path(struct full_name target)
{
	if (target.owner == NULL)
		return "admin/group-mappings";
	if (target.name != NULL)
		get(team_path(target.owner, target.name));
	return format("%s/group-mappings", org_path(target.owner));
}

static json_t *mappings_of(struct full_name target)
{
	bool auditors = option("--auditor") != NULL;
	const char *path = with_query(mappings_path(target), "team", target.name);
	json_t *all = get_all(with_query(path, "auditors", auditors ? "true" : NULL));

	for (size_t i = json_array_size(all); i-- > 0;)
		if (equal(string_at(json_array_get(all, i), "role"), "auditor") != auditors)
			json_array_remove(all, i);
	return all;
}

void group_list(void)
{
	struct full_name target = named_target(0);

	show_list(mappings_of(target),
		  COLUMNS(COLUMN("GROUP", "group"), COLUMN("TEAM", "team"),
			  {"ROLE", "role", as_member_role}, COLUMN("USERS", "users_count"),
			  COLUMN("ISSUER", "issuer")));
}

static const char *chosen_issuer(void)
{
	json_t *ways, *issuers;

	if (option("--issuer") != NULL)
		return option("--issuer");
	ways = member(get("session"), "sign_in");
	issuers = member(ways, "issuers");
	json_array_extend(issuers, member(ways, "directories"));
	if (json_array_size(issuers) != 1)
		usage_error("give the URL of the identity provider or directory with --issuer");
	return string_at(json_array_get(issuers, 0), "issuer");
}

/* The mapping of the operand's group to exactly this target, or NULL. `issuer` may be NULL. */
static const json_t *find_mapping(struct full_name target, const char *issuer)
{
	json_t *mappings = mappings_of(target), *one, *found = NULL;
	size_t i;

	json_array_foreach(mappings, i, one) {
		if (!equal(string_at(one, "group"), operand(0)) ||
		    (target.name == NULL && string_at(one, "team") != NULL) ||
		    (issuer != NULL && !equal(string_at(one, "issuer"), issuer)))
			continue;
		if (found != NULL)
			usage_error(
				"several issuers have this group; choose one with --issuer");
		found = one;
	}
	return found;
}

void group_map(void)
{
	struct full_name target = named_target(1);
	const char *role = option("--role"), *issuer;
	const json_t *mapping;
	bool exists, lowers;

	if (role != NULL && target.owner == NULL)
		usage_error("--role cannot be combined with --site-admin or --auditor");
	if (option("--auditor") != NULL)
		role = "auditor";
	label_field("issuer", "--issuer");
	issuer = chosen_issuer();
	mapping = find_mapping(target, issuer);
	lowers =
		equal(role, "member") && has_word("admin maintainer", text_at(mapping, "role"));
	/* The default role must not replace a higher one. */
	exists = role == NULL && mapping != NULL;
	if (!exists)
		mapping = confirmed_request(
			"POST", mappings_path(target),
			pack("{ss ss ss* ss*}", "issuer", issuer, "group", operand(0), "team",
			     target.name, "role", equal(role, "owner") ? "admin" : role),
			lowers ? ASK_ON_TERMINAL : ASK_IF_LOSS, NULL,
			"The group %s will be mapped to %s%s.", operand(0),
			or_else(operand(1), "the site"), lowers ? " with a lower role" : "");
	show_result(mapping,
		    "the group %s of %s %sgrants the role %s in %s; known users in it: %s",
		    operand(0), text_at(mapping, "issuer"), exists ? "already " : "",
		    as_member_role(member(mapping, "role")), or_else(operand(1), "the site"),
		    text_at(mapping, "users_count"));
}

void group_unmap(void)
{
	struct full_name target = named_target(1);
	const char *path = mappings_path(target);
	const json_t *found = find_mapping(target, option("--issuer"));

	if (found == NULL)
		fail("the group %s is not mapped to %s; see `packhouse group list`", operand(0),
		     or_else(operand(1), "this role"));
	path = format("%s/%s", path, text_at(found, "id"));
	show_result(confirmed_request("DELETE", path, NULL, ASK_ALWAYS, found,
				      "The group %s will no longer grant the role %s.",
				      operand(0), as_member_role(member(found, "role"))),
		    "deleted the mapping of the group %s", operand(0));
}

void group_dormant(void)
{
	show_list(get_all(format("%s/dormant-grants", org_path(operand(0)))),
		  COLUMNS(COLUMN("ID", "id"), COLUMN("USER", "login"), COLUMN("TEAM", "team"),
			  COLUMN("REPOSITORY", "repository"), COLUMN("PACKAGE", "package"),
			  COLUMN("ACTIONS", "actions_repository"), COLUMN("ROLE", "role"),
			  COLUMN("EXPIRES", "expires_at")));
}

void group_forget(void)
{
	confirmed_request(
		"DELETE",
		format("%s/dormant-grants/%s", org_path(operand(0)), encoded(operand(1))), NULL,
		ASK_ON_TERMINAL | NO_EFFECT, NULL, "The dormant grant %s will be deleted.",
		operand(1));
	show_result(NULL, "deleted the dormant grant %s", operand(1));
}

void group_show(void)
{
	const char *user = operand(0);

	show_list(get_all(user == NULL || is_caller(user)
				  ? "user/identities"
				  : format("admin/users/%s/identities", user_segment(user))),
		  COLUMNS(COLUMN("ISSUER", "issuer"), COLUMN("SUBJECT", "subject"),
			  COLUMN("UNKNOWN-SINCE", "groups_unknown_since"),
			  COLUMN("GROUPS", "groups")));
}
