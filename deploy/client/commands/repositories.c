/* `packhouse repo`. The REST API gives site administrators no access to repositories, so on the
 * server the local administrator's commands run `packhouse-metadb sync` instead. */
#include <spawn.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "deploy/client/credentials.h"
#include "deploy/client/effect.h"
#include "deploy/client/handlers.h"
#include "deploy/client/output.h"
#include "deploy/client/resources.h"

#define REPOSITORY_FORM "ORG/NAME, such as acme/web"

extern char **environ;

/* Returns the output of `packhouse-metadb sync`, which reports its own errors. */
static const char *run_sync(const char *first, const char *second, const char *input)
{
	const char *dir = credentials()->dir, *program = format("%s/bin/packhouse-metadb", dir);
	const char *argv[] = {program, "sync", format("--config=%s/packhouse.conf", dir),
			      first,   second, NULL};
	FILE *in = tmpfile(), *out = tmpfile();
	posix_spawn_file_actions_t actions;
	const char *output;
	int status, error;
	pid_t child;

	if (in == NULL || out == NULL || dprintf(fileno(in), "%s", input) < 0 ||
	    lseek(fileno(in), 0, SEEK_SET) < 0)
		fail("cannot create a temporary file: %s", strerror(errno));
	posix_spawn_file_actions_init(&actions);
	posix_spawn_file_actions_adddup2(&actions, fileno(in), STDIN_FILENO);
	posix_spawn_file_actions_adddup2(&actions, fileno(out), STDOUT_FILENO);
	error = posix_spawn(&child, program, &actions, NULL, (char *const *)argv, environ);
	posix_spawn_file_actions_destroy(&actions);
	if (error != 0 || waitpid(child, &status, 0) < 0)
		fail("cannot run %s: %s", program, strerror(error != 0 ? error : errno));
	output = read_input(format("/dev/fd/%d", fileno(out)));
	fclose(in);
	fclose(out);
	if (status != 0) {
		if (option("--json") == NULL)
			print_text((struct slice){output, strlen(output)});
		exit(1);
	}
	return output;
}

static json_t *export_repositories(const char *org)
{
	const json_t *export = parse_json(run_sync("--export", format("--org=%s", org), ""),
					  "the output of packhouse-metadb");

	return member(json_array_get(member(export, "organizations"), 0), "repositories");
}

/* Returns NULL if the repository does not exist. */
static json_t *find_exported(struct full_name name)
{
	json_t *all = export_repositories(name.owner), *repository;
	size_t i;

	json_array_foreach(all, i, repository)
		if (strcasecmp(text_at(repository, "name"), name.name) == 0)
			return repository;
	return NULL;
}

static json_t *export_repository(struct full_name name)
{
	json_t *repository = find_exported(name);

	if (repository == NULL)
		fail("the repository %s/%s was not found", name.owner, name.name);
	return repository;
}

/* Adds a list of roles to a repository, if the caller may read it. */
static void add_roles(json_t *repository, const char *name, const char *query)
{
	const char *path =
		format("repos/%s/%s/%s%s", encoded(text_at(repository, "owner.login")),
		       encoded(text_at(repository, "name")), name, query);
	struct response first = http_send("GET", path, NULL, NULL);

	if (first.status != 403 && first.status != 404)
		json_object_set(repository, name,
				first.next_page != NULL ? get_all(path) : http_result(&first));
}

static const char *holder_of(const json_t *grant)
{
	return or_else(string_at(grant, "slug"), text_at(grant, "login"));
}

static const char *role_of(const json_t *grant)
{
	return or_else(string_at(grant, "direct_role"),
		       or_else(string_at(grant, "role_name"), text_at(grant, "permission")));
}

static const char *as_roles(const json_t *roles)
{
	json_t *pairs = pack("[]"), *role;
	size_t i;

	json_array_foreach(roles, i, role)
		json_array_append(pairs, pack("s++", holder_of(role), "=", role_of(role)));
	return as_text(pairs);
}

void repo_list(void)
{
	json_t *all, *repository;
	size_t i;

	if (credentials()->is_local_admin) {
		all = export_repositories(operand(0));
	} else {
		all = get_all(format("%s/repos", owner_path(operand(0))));
		json_array_foreach(option("--json") == NULL ? all : NULL, i, repository) {
			add_roles(repository, "teams", "");
			add_roles(repository, "collaborators", "?affiliation=direct");
		}
	}
	show_list(all, COLUMNS(COLUMN("NAME", "name"), COLUMN("VISIBILITY", "visibility"),
			       COLUMN("SOURCE", "source_url"), {"TEAMS", "teams", as_roles},
			       {"USERS", "collaborators", as_roles}));
}

void repo_show(void)
{
	struct full_name name = split_name(operand(0), REPOSITORY_FORM);
	bool is_local = credentials()->is_local_admin;
	json_t *repository = is_local ? export_repository(name) : get(repository_path(name));

	if (!is_local && option("--json") == NULL) {
		add_roles(repository, "teams", "");
		add_roles(repository, "collaborators", "?affiliation=direct");
	}
	show_fields(repository,
		    COLUMNS(COLUMN("Name", "name"), COLUMN("Visibility", "visibility"),
			    COLUMN("Source", "source_url"), {"Teams", "teams", as_roles},
			    {"Users", "collaborators", as_roles}));
}

/* Converts the NAME=ROLE values of an option to [{KEY: NAME, "permission": ROLE}]. */
static json_t *roles_from_option(const char *name, const char *key)
{
	json_t *roles = pack("[]"), *values = option_list(name), *value;
	size_t i;

	json_array_foreach(values, i, value) {
		char *role = format("%s", as_text(value)), *holder = strsep(&role, "=");

		if (role == NULL || *role == '\0' || *holder == '\0')
			usage_error("%s %s: expected NAME=ROLE, such as core=write", name,
				    as_text(value));
		json_array_append(roles, pack("{ss ss}", key, holder, "permission", role));
	}
	return roles;
}

/* Is the role for `holder` superfluous, given a repository's teams or collaborators? */
static bool is_already_in(const json_t *list, const char *holder, const char *role)
{
	json_t *one;
	size_t i;

	json_array_foreach(list, i, one)
		if (strcasecmp(holder_of(one), holder) == 0)
			return already_has_role(
				holder, operand(0),
				json_is_null(member(one, "direct_role")) ? NULL : role_of(one),
				role);
	return false;
}

static json_t *without_held(const json_t *roles, const json_t *held)
{
	json_t *rest = pack("[]"), *role;
	size_t i;

	json_array_foreach(roles, i, role)
		if (!is_already_in(held, holder_of(role), role_of(role)))
			json_array_append(rest, role);
	return rest;
}

/* The registry reports effects only through the API, so this shows the plan of `sync`. */
static void add_with_sync(struct full_name name, json_t *settings, json_t *teams, json_t *users)
{
	const json_t *old = find_exported(name);
	bool asks = old != NULL && isatty(STDIN_FILENO) && option("--yes") == NULL &&
		    (option("--lower") != NULL || option("--visibility") != NULL);
	const char *document, *output;

	json_object_update(settings,
			   pack("{sO sO}", "teams", without_held(teams, member(old, "teams")),
				"collaborators",
				without_held(users, member(old, "collaborators"))));
	document = as_json(pack("{si s[{ss s[O]}]}", "format", 1, "organizations", "login",
				name.owner, "repositories", settings));
	if (asks || is_dry_run()) {
		output = run_sync("--file=/dev/stdin", "--dry-run", document);
		if (option("--json") == NULL)
			print_text((struct slice){output, strlen(output)});
		confirm(settings, "The repository %s will be %s.", operand(0),
			old != NULL ? "updated" : "created");
	}
	output = run_sync("--file", "/dev/stdin", document);
	if (option("--json") == NULL) {
		print_text((struct slice){output, strlen(output)});
		return;
	}
	print_json(export_repository(name));
}

/* Validates a role for `holder`, and returns the request that grants it. */
static struct change plan_grant(const char *path, const char *holder, const json_t *role)
{
	if (!has_word("read triage write maintain admin pull push", role_of(role)))
		usage_error("%s: expected the role read, triage, write, maintain or admin",
			    role_of(role));
	return (struct change){"PUT", path, pack("{ss}", "permission", role_of(role)), holder};
}

static void add_with_api(struct full_name name, json_t *settings, json_t *teams, json_t *users)
{
	const char *owner = is_caller(name.owner) ? "user" : org_path(name.owner);
	const char *path = format("repos/%s/%s", encoded(name.owner), encoded(name.name));
	bool exists = http_send("GET", path, NULL, NULL).status != 404;
	const char *verb = exists ? "updated" : "created";
	struct change *changes = arena_alloc(
		invocation.arena, (invocation.args.option_count + 1) * sizeof(*changes));
	json_t *held, *repository, *role;
	size_t i, count = 1;

	if (exists) {
		json_object_del(settings, "name");
		changes[0] = (struct change){"PATCH", repository_path(name), settings,
					     "the settings"};
	} else {
		/* The API's default is public, as on GitHub. That of `sync` is private. */
		json_object_update_missing(settings, pack("{ss}", "visibility", "private"));
		changes[0] = (struct change){"POST", format("%s/repos", owner), settings, NULL};
	}
	held = exists && json_array_size(teams) > 0 ? get_all(format("%s/teams", path)) : NULL;
	json_array_foreach(teams, i, role) {
		const char *team = team_path(name.owner, text_at(role, "slug"));
		const char *slug = text_at(get(team), "slug");

		if (!is_already_in(held, slug, role_of(role)))
			changes[count++] = plan_grant(format("%s/%s", team, path), slug, role);
	}
	held = exists && json_array_size(users) > 0
		       ? get_all(format("%s/collaborators?affiliation=direct", path))
		       : NULL;
	json_array_foreach(users, i, role) {
		const char *login = text_at(find_user(text_at(role, "login")), "login");

		if (!is_already_in(held, login, role_of(role)))
			changes[count++] =
				plan_grant(format("%s/collaborators/%s", path, encoded(login)),
					   login, role);
	}
	/* Roles on a repository that does not exist yet cannot be tried, and take nothing away.
	 */
	confirm_effect(changes, exists ? count : 1,
		       !exists			   ? NO_EFFECT
		       : option("--lower") != NULL ? ASK_ON_TERMINAL
						   : ASK_IF_LOSS,
		       NULL, format("The repository %s will be %s.", operand(0), verb));
	repository = request(changes[0].method, changes[0].path, settings);
	record_change(format("%s the repository %s", verb, operand(0)));
	for (const struct change *c = changes + 1; c < changes + count; c++) {
		request(c->method, c->path, c->body);
		record_change(format("granted %s on %s to %s", role_of(c->body), operand(0),
				     c->label));
	}
	show_result(repository, "%s the repository %s", verb, operand(0));
}

void repo_add(void)
{
	struct full_name name = split_name(operand(0), REPOSITORY_FORM);
	json_t *settings = pack("{ss ss* ss*}", "name", name.name, "source_url",
				option("--source"), "visibility", option("--visibility"));
	json_t *teams = roles_from_option("--team", "slug");
	json_t *users = roles_from_option("--user", "login");

	(credentials()->is_local_admin ? add_with_sync : add_with_api)(name, settings, teams,
								       users);
}

void repo_accept(void)
{
	const char *path = repository_path(split_name(operand(0), REPOSITORY_FORM));
	const char *kind = option("--owner") != NULL ? "owner" : "repository";
	const char *id = strcmp(operand(1), "none") == 0 ? NULL : operand(1);
	const json_t *result = confirmed_request(
		"PUT", format("%s/ci-identities", path),
		pack("{ss ss ss* ss?}", "issuer", option("--issuer"), "kind", kind, "name",
		     option("--name"), "id", id),
		ASK_ON_TERMINAL | NO_EFFECT | OWN_DRY_RUN, NULL,
		"This replaces the %s ID that the CI jobs of %s must have, and "
		"revokes the tokens of the former one.",
		kind, operand(0));

	show_result(result, "%s the ID of the %s %s from %s to %s; revoked tokens: %s",
		    is_dry_run() ? "would change" : "changed", kind, text_at(result, "name"),
		    or_else(string_at(result, "previous_id"), "none"),
		    or_else(id, "that of the next job"), text_at(result, "revoked_tokens"));
}

void repo_remove(void)
{
	const char *path = repository_path(split_name(operand(0), REPOSITORY_FORM));

	if (credentials()->is_local_admin)
		set_hint("Only the repository's admins can delete it. Set PACKHOUSE_TOKEN, or "
			 "run `packhouse login URL`.");
	show_result(
		confirmed_request(
			"DELETE", path, NULL, ASK_ALWAYS, subject_at(path),
			"The repository %s will be deleted, and its packages will be unlinked.",
			operand(0)),
		"deleted the repository %s", operand(0));
}
