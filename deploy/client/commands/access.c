/* `packhouse access`: the roles of users, teams and workflows on a package. */
#include <string.h>
#include <unistd.h>

#include "deploy/client/effect.h"
#include "deploy/client/handlers.h"
#include "deploy/client/output.h"
#include "deploy/client/resources.h"
#include "deploy/client/stream.h"
#include "proto/settings/rows.h"

enum { USER, TEAM, ACTIONS, HOLDER_KINDS };

static const struct {
	const char *type, *collection, *name;
} HOLDERS[] = {
	[USER] = {"user", "users", "user.login"},
	[TEAM] = {"team", "teams", "team.slug"},
	[ACTIONS] = {"actions", "actions", "repository.full_name"},
};

/* Returns the grants of one kind of holder, and adds a row for each to `rows`. */
static json_t *read_roles(const char *access_path, size_t kind, json_t *rows)
{
	json_t *grants = get_all(format("%s/%s", access_path, HOLDERS[kind].collection)),
	       *grant;
	size_t i;

	json_array_foreach(grants, i, grant)
		json_array_append(rows, pack("{ss ss ss}", "type", HOLDERS[kind].type, "name",
					     text_at(grant, HOLDERS[kind].name), "role",
					     text_at(grant, "role")));
	return grants;
}

/* Scripts rely on the type `user` for every direct grant to an account. */
static const char *holder_type(const json_t *row)
{
	return isatty(STDOUT_FILENO) && strchr(text_at(row, "name"), '+') != NULL
		       ? "robot"
		       : text_at(row, "type");
}

static void print_roles(const json_t *rows)
{
	print_table(rows, COLUMNS({"TYPE", "", holder_type}, COLUMN("NAME", "name"),
				  COLUMN("ROLE", "role")));
}

/* Adds the organization's roles whose patterns match the package. */
static void read_pattern_roles(const char *access_path, json_t *access, json_t *rows)
{
	json_t *role;
	size_t i;

	if (json_integer_value(member(access, "roles_count")) == 0)
		return;
	json_object_set(access, "roles", get_all(format("%s/roles", access_path)));
	json_array_foreach(member(access, "roles"), i, role) {
		const char *type = string_at(role, "team") != NULL ? "team" : "robot";

		json_array_append(rows, pack("{ss ss ss}", "type", type, "name",
					     text_at(role, type), "role",
					     format("%s (on %s)", text_at(role, "role"),
						    text_at(role, "pattern"))));
	}
}

void access_list(void)
{
	const char *path = format("%s/access", package_path(operand(0)));
	json_t *access = get(path), *rows = pack("[]");

	/* The summary has only the first page of each list. */
	for (size_t h = 0; h < HOLDER_KINDS; h++)
		json_object_set(access, h == USER ? "people" : HOLDERS[h].collection,
				read_roles(path, h, rows));
	read_pattern_roles(path, access, rows);
	show_result(access, "%s is %s%s", operand(0), text_at(access, "visibility"),
		    json_is_true(member(access, "inherits"))
			    ? format(" and inherits access from the repository %s",
				     text_at(access, "repository.full_name"))
			    : "");
	if (option("--json") != NULL)
		return;
	print_roles(rows);
	if (json_is_true(member(access, "inherits")))
		print_line(
			"Everyone with a role on that repository has access, by default all "
			"members of its organization. `packhouse access review %s` lists them.",
			operand(0));
}

static const char *entry_packages(const json_t *entry)
{
	const char *name = or_else(string_at(entry, "package"), string_at(entry, "pattern"));

	return name != NULL ? format("%s/%s", text_at(entry, "owner"), name) : "*";
}

static const char *with_review_filters(const char *path)
{
	static const char *const filters[] = {"--user", "--robot", "--team", "--repository"};

	for (size_t i = 0; i < countof(filters); i++)
		path = with_query(path, filters[i] + strlen("--"), option(filters[i]));
	return path;
}

static const char *review_path(const char *target)
{
	struct full_name p = {target, NULL};
	const char *path;

	if (target == NULL)
		return "admin/effective-access";
	if (strchr(target, '/') != NULL)
		p = split_package(target);
	path = with_query(format("%s/effective-access",
				 is_caller(p.owner) ? "user" : owner_path(p.owner)),
			  "package", p.name);
	/* Only this route admits package admins who are not owners. It has no filters. */
	if (p.name != NULL && equal(with_review_filters(""), "") && try_get(path) == NULL)
		return format("%s/access/effective", package_path(target));
	return path;
}

void access_review(void)
{
	const char *form = option("--compact") != NULL	    ? "compact"
			   : option("--push-rules") != NULL ? "push_rules"
							    : NULL;
	const char *path = with_review_filters(review_path(operand(0)));

	stream_list(form != NULL ? with_query(path, form, "true") : path,
		    COLUMNS({"PACKAGE", "", entry_packages}, COLUMN("TYPE", "type"),
			    COLUMN("NAME", "name"),
			    COLUMN("SIGNED IN", "activity.last_sign_in_at"),
			    COLUMN("TOKEN USED", "activity.last_token_use_at"),
			    COLUMN("ISSUERS", "activity.issuers"),
			    COLUMN("ROLE AND REASON", "explanation")));
}

/* A user, a team or a repository whose role changes. */
struct holder {
	size_t kind; /* an index of HOLDERS */
	const char *name, *path, *description;
	const char *role; /* the direct one that it has now, or NULL */
};

/* Looks up one --user, --robot, --team or --actions. Returns false for other options. */
static bool find_holder(const struct given_option *given, struct holder *h)
{
	const char *segments;

	h->description = format("%s %s", given->name + strlen("--"), given->value);
	if (has_word("--user --robot", given->name)) {
		h->kind = USER;
		h->name = text_at(find_user(given->value), "login");
		segments = encoded(h->name);
	} else if (equal(given->name, "--team")) {
		h->kind = TEAM;
		h->name = text_at(get(team_path(split_package(operand(0)).owner, given->value)),
				  "slug");
		segments = encoded(h->name);
	} else if (equal(given->name, "--actions")) {
		struct full_name name = repository_of(operand(0), given->value);

		h->kind = ACTIONS;
		h->name = format("%s/%s", name.owner, name.name);
		h->description = format("the workflows of %s", given->value);
		segments = repository_path(name) + strlen("repos/");
	} else {
		return false;
	}
	h->path = format("%s/%s", HOLDERS[h->kind].collection, segments);
	return true;
}

/* `lists` keeps the grants of each kind, so that they are read once. */
static const char *direct_role(const char *path, const struct holder *h, json_t **lists)
{
	json_t *grant;
	size_t i;

	if (lists[h->kind] == NULL)
		lists[h->kind] =
			get_all(format("%s/access/%s", path, HOLDERS[h->kind].collection));
	json_array_foreach(lists[h->kind], i, grant)
		if (strcasecmp(text_at(grant, HOLDERS[h->kind].name), h->name) == 0)
			return text_at(grant, "role");
	return NULL;
}

/* Returns false if the caller cannot read the organization's memberships. */
static bool is_outsider(const char *org, const char *login)
{
	const char *path = format("%s/memberships", org_path(org));

	return http_send("GET", format("%s/%s", path, encoded(login)), NULL, NULL).status ==
		       404 &&
	       try_get(format("%s/%s", path, encoded(text_at(caller(), "login")))) != NULL;
}

/* Fails on an invalid change. Returns false if there is no role to revoke. */
static bool check_holder(const char *path, const json_t *package, const struct holder *h,
			 bool grants)
{
	const char *owner = text_at(package, "owner.login");

	if (h->kind != ACTIONS && json_is_true(member(package, "inherits")))
		fail("%s inherits access from its repository; run `packhouse access inherit "
		     "%s off` first",
		     operand(0), operand(0));
	/* A dormant grant is not listed, but can be revoked. */
	if (!grants)
		return h->role != NULL ||
		       http_send("DELETE", format("dry-run/%s/access/%s", path, h->path), NULL,
				 NULL)
				       .status == 204;
	if (h->kind == USER && strchr(h->name, '+') == NULL &&
	    equal(string_at(package, "owner.type"), "Organization") &&
	    !equal(string_at(package, "visibility"), "public") && is_outsider(owner, h->name))
		fail("%s is not a member of the organization %s, and the package is not public",
		     h->name, owner);
	return true;
}

static const char *describe_change(const char *role, const char *holders)
{
	return role != NULL ? format("granted %s on %s to %s", role, operand(0), holders)
			    : format("revoked the access of %s to %s", holders, operand(0));
}

/* Grants `role`, or revokes the roles if it is NULL. */
static void change_roles(const char *role)
{
	struct change *changes = arena_alloc(
		invocation.arena, (invocation.args.option_count + 1) * sizeof(*changes));
	json_t *lists[HOLDER_KINDS] = {};
	const char *path, *names = NULL;
	const json_t *package;
	size_t count = 0;

	if (option("--user") == NULL && option("--robot") == NULL && option("--team") == NULL &&
	    option("--actions") == NULL)
		usage_error("give --user, --robot, --team or --actions");
	path = package_path(operand(0));
	package = get(path);
	for (size_t i = 0; i < invocation.args.option_count; i++) {
		struct holder h;

		if (!find_holder(&invocation.args.options[i], &h))
			continue;
		h.role = direct_role(path, &h, lists);
		if (!check_holder(path, package, &h, role != NULL)) {
			notice("packhouse: skipping %s, which has no direct role on %s",
			       h.description, operand(0));
			continue;
		}
		if (already_has_role(h.description, operand(0), h.role, role))
			continue;
		names = count > 0 ? format("%s, %s", names, h.description) : h.description;
		changes[count++] = (struct change){
			role != NULL ? "PUT" : "DELETE", format("%s/access/%s", path, h.path),
			role != NULL ? pack("{ss}", "role", role) : NULL, h.description};
	}
	if (count == 0 && role == NULL)
		fail("there is no role to revoke; `packhouse access check %s USERNAME` shows "
		     "where a user's access comes from",
		     operand(0));
	if (count == 0) {
		show_result(NULL, "nothing was changed");
		return;
	}
	if (role == NULL)
		confirm_effect(
			changes, count, ASK_ALWAYS, NULL,
			format("The access of %s to %s will be revoked.", names, operand(0)));
	else
		confirm_effect(
			changes, count,
			option("--lower") != NULL ? ASK_ON_TERMINAL : ASK_IF_LOSS, NULL,
			format("The role of %s on %s will be %s.", names, operand(0), role));
	for (const struct change *c = changes; c < changes + count; c++) {
		request(c->method, c->path, c->body);
		(role != NULL ? record_change
			      : report_deletion)(describe_change(role, c->label));
	}
	if (role != NULL || option("--json") != NULL)
		show_result(NULL, "%s", describe_change(role, names));
}

void access_grant(void)
{
	change_roles(operand(1));
}

void access_revoke(void)
{
	change_roles(NULL);
}

/* An effect omits a deleted role if the repository grants the same one. */
static void confirm_inheriting(const char *path, const json_t *package, const struct change *c)
{
	const char *repository = text_at(package, "repository.full_name");
	json_t *roles = pack("[]");

	if (is_dry_run() && option("--json") != NULL) {
		read_roles(format("%s/access", path), USER, roles);
		read_roles(format("%s/access", path), TEAM, roles);
	}
	confirm_effect(
		c, 1, ASK_ALWAYS, roles,
		format("%s will inherit access from the repository %s, and its own roles "
		       "will be permanently deleted.",
		       operand(0), repository));
}

void access_inherit(void)
{
	const json_t *package;
	const char *path;
	struct change c;
	bool inherit, inherited;

	if (setting_bool_parse(operand(1), &inherit) < 0)
		usage_error("%s: expected on or off", operand(1));
	path = package_path(operand(0));
	package = get(with_query(path, "include", "viewer"));
	inherited = json_is_true(member(package, "inherits"));
	if (inherited && !equal(string_at(package, "viewer.role"), "admin"))
		set_hint("While the package inherits access, only the admins of its "
			 "repository and the owners of the namespace are package admins. "
			 "Ask one of them to run this command.");
	if (inherit && string_at(package, "repository.full_name") == NULL)
		fail("%s is not linked to a repository; run `packhouse package link` first",
		     operand(0));
	c = (struct change){"PUT", format("%s/access/inherit", path),
			    pack("{sb}", "inherit", inherit), NULL};
	if (inherit == inherited)
		confirm_effect(&c, 1, ASK_IF_LOSS, NULL,
			       format("Inherited access is already %s.", operand(1)));
	else if (inherit)
		confirm_inheriting(path, package, &c);
	else
		confirm_effect(&c, 1, ASK_ALWAYS, NULL,
			       format("%s will stop inheriting access.", operand(0)));
	package = request(c.method, c.path, c.body);
	show_result(package, "%s %s%s", operand(0),
		    inherit ? format("inherits access from the repository %s",
				     text_at(package, "repository.full_name"))
			    : "does not inherit access",
		    inherit == inherited ? "; nothing was changed" : "");
}

void access_check(void)
{
	const char *login = operand(1) != NULL ? operand(1) : text_at(caller(), "login");
	const char *path = format("%s/access/explain", package_path(operand(0)));

	find_user(login);
	show_fields(get(with_query(path, "user", login)),
		    COLUMNS(COLUMN("User", "user.login"), COLUMN("Role", "role"),
			    COLUMN("Reason", "explanation")));
}
