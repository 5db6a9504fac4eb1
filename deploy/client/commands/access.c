/* `packhouse access`: the roles of users, teams and workflows on a package. */
#include "deploy/client/handlers.h"
#include "deploy/client/output.h"
#include "deploy/client/resources.h"
#include "proto/settings/rows.h"

static const struct {
	const char *type, *collection, *name;
} HOLDERS[] = {
	{"user", "users", "user.login"},
	{"team", "teams", "team.slug"},
	{"actions", "actions", "repository.full_name"},
};

void access_list(void)
{
	const char *path = format("%s/access", package_path(operand(0)));
	json_t *access = get(path), *rows = pack("[]"), *grant;
	size_t i;

	for (size_t h = 0; h < sizeof(HOLDERS) / sizeof(HOLDERS[0]); h++) {
		/* The summary has only the first page of each list. */
		json_t *grants = get_all(format("%s/%s", path, HOLDERS[h].collection));

		json_object_set(access, h == 0 ? "people" : HOLDERS[h].collection, grants);
		json_array_foreach(grants, i, grant)
			json_array_append(rows, pack("{ss ss ss}", "type", HOLDERS[h].type,
						     "name", text_at(grant, HOLDERS[h].name),
						     "role", text_at(grant, "role")));
	}
	show_result(access, "%s is %s%s", operand(0), text_at(access, "visibility"),
		    json_is_true(member(access, "inherits"))
			    ? format(" and inherits access from the repository %s",
				     text_at(access, "repository.full_name"))
			    : "");
	if (option("--json") == NULL)
		print_table(rows, COLUMNS(COLUMN("TYPE", "type"), COLUMN("NAME", "name"),
					  COLUMN("ROLE", "role")));
}

/* Returns the path below access/ for one --user, --team or --actions, after verifying it. */
static const char *holder_path(const struct given_option *given)
{
	const char *login;

	if (equal(given->name, "--team")) {
		const json_t *team =
			get(team_path(split_package(operand(0)).owner, given->value));

		return format("teams/%s", encoded(text_at(team, "slug")));
	}
	if (equal(given->name, "--actions")) {
		struct full_name name = repository_of(operand(0), given->value);

		repository_path(name);
		return format("actions/%s/%s", encoded(name.owner), encoded(name.name));
	}
	if (!equal(given->name, "--user"))
		return NULL;
	login = user_segment(given->value);
	get(format("users/%s", login));
	return format("users/%s", login);
}

/* Grants `role`, or revokes the roles if it is NULL. */
static void change_roles(const char *role)
{
	const char *package, *names = NULL;
	json_t *paths = pack("[]"), *path;
	size_t i;

	if (option("--user") == NULL && option("--team") == NULL && option("--actions") == NULL)
		usage_error("give --user, --team or --actions");
	package = package_path(operand(0));
	get(package);
	for (i = 0; i < invocation.args.option_count; i++) {
		const struct given_option *given = &invocation.args.options[i];
		const char *holder = holder_path(given);

		if (holder == NULL)
			continue;
		json_array_append(paths, pack("s++", package, "/access/", holder));
		names = format("%s%s%s %s", or_else(names, ""), names != NULL ? ", " : "",
			       equal(given->name, "--actions") ? "the workflows of"
							       : given->name + 2,
			       given->value);
	}
	if (role == NULL)
		confirm(NULL, "The access of %s to %s will be revoked.", names, operand(0));
	json_array_foreach(paths, i, path)
		request(role != NULL ? "PUT" : "DELETE", as_text(path),
			role != NULL ? pack("{ss}", "role", role) : NULL);
	if (role != NULL)
		show_result(NULL, "granted %s on %s to %s", role, operand(0), names);
	else
		show_result(NULL, "revoked the access of %s to %s", names, operand(0));
}

void access_grant(void)
{
	change_roles(operand(1));
}

void access_revoke(void)
{
	change_roles(NULL);
}

void access_inherit(void)
{
	bool inherit;

	if (setting_bool_parse(operand(1), &inherit) < 0)
		usage_error("%s: expected on or off", operand(1));
	show_result(request("PUT", format("%s/access/inherit", package_path(operand(0))),
			    pack("{sb}", "inherit", inherit)),
		    "%s %s access from its repository", operand(0),
		    inherit ? "inherits" : "does not inherit");
}

void access_check(void)
{
	const char *login = operand(1) != NULL ? operand(1) : text_at(caller(), "login");
	const char *path = format("%s/access/explain", package_path(operand(0)));

	get(format("users/%s", user_segment(login)));
	show_fields(get(with_query(path, "user", login)),
		    COLUMNS(COLUMN("User", "user.login"), COLUMN("Role", "role"),
			    COLUMN("Reason", "explanation")));
}
