/* `packhouse token` and `robot`. Only site administrators use the routes below admin/. */
#include <string.h>
#include <unistd.h>

#include "deploy/client/credentials.h"
#include "deploy/client/effect.h"
#include "deploy/client/handlers.h"
#include "deploy/client/output.h"
#include "deploy/client/resources.h"
#include "proto/settings/value.h"

constexpr int DAYS_MAX = 36500;

static bool is_own(const char *login)
{
	return !reads_site() && (login == NULL || is_caller(login));
}

static const char *tokens_path(const char *login)
{
	if (is_own(login))
		return "user/tokens";
	return login != NULL ? format("admin/users/%s/authorizations", user_segment(login))
			     : "admin/tokens";
}

static const char *token_owner(const json_t *login)
{
	if (json_is_string(login))
		return as_text(login);
	return operand(0) != NULL ? operand(0) : text_at(caller(), "login");
}

/* The list of one's own tokens has no state. */
static const char *token_state(const json_t *token)
{
	const char *expiry = string_at(token, "expires_at");
	bool expired = expiry != NULL && strcmp(expiry, time_from_now(0)) <= 0;
	const char *due = string_at(token, "sign_in_due_at");

	if (due != NULL && !expired)
		return format("active; sign in before %s", due);
	return or_else(string_at(token, "state"), expired ? "expired" : "active");
}

/* The last characters of an imported secret are unknown. */
static const char *token_suffix(const json_t *token)
{
	const char *username = string_at(token, "imported_username");

	return username != NULL ? format("(imported: %s)", username)
				: text_at(token, "token_last_eight");
}

void token_list(void)
{
	show_list(get_all(tokens_path(operand(0))),
		  COLUMNS(COLUMN("ID", "id"), {"USERNAME", "user.login", token_owner},
			  COLUMN("NOTE", "note"), COLUMN("SCOPES", "scopes"),
			  {"ENDS-WITH", "", token_suffix},
			  {"LAST-USED", "last_used_at", as_time_or_never},
			  {"EXPIRES", "expires_at", as_time_or_never},
			  {"STATE", "", token_state}));
}

/* The default scopes are those that `role` needs, or write:packages if that is NULL. */
static json_t *token_from_options(const char *default_note, const char *role)
{
	const char *days = option("--days");
	json_t *scopes = option_list("--scope");
	int64_t ms = 0;
	bool pulls_only = equal(role, "read") && option("--create-packages") == NULL;

	if (scopes == NULL)
		scopes = pack("[s s*]", pulls_only ? "read:packages" : "write:packages",
			      equal(role, "admin") ? "delete:packages" : NULL);
	if (days != NULL && (duration_parse(days, DAY_MS, &ms) < 0 || ms == 0 ||
			     ms % DAY_MS != 0 || ms > DAYS_MAX * DAY_MS))
		usage_error(
			"--days %s: expected a number of days from 1 to %d, or a duration such "
			"as 2w",
			days, DAYS_MAX);
	return pack("{ss* ss* sO}", "note",
		    arguments_find(&invocation.args, "--note") != NULL ? option("--note")
								       : default_note,
		    "expires_at", days != NULL ? time_from_now(ms) : NULL, "scopes", scopes);
}

/* Only the token is on standard output, so that it can be piped to `docker login`. */
static void show_new_token(const json_t *token, const char *login)
{
	if (option("--json") == NULL)
		notice("created a token for %s (expires: %s); it is shown only once:", login,
		       or_else(string_at(token, "expires_at"), "never"));
	show_result(token, "%s", text_at(token, "token"));
}

void token_add(void)
{
	const json_t *body = token_from_options("packhouse token add", NULL);
	const char *login = operand(0);

	if (login == NULL && credentials()->is_local_admin)
		usage_error("USERNAME is missing");
	login = login != NULL ? login : text_at(caller(), "login");
	show_new_token(request("POST", tokens_path(login), body), login);
}

/* Prints one list of a revocation's result. */
static void print_derived(const json_t *result, const char *list, const char *heading)
{
	const json_t *tokens = member(result, list);

	if (json_array_size(tokens) == 0 || option("--json") != NULL)
		return;
	putchar('\n');
	print_line("%s (%s):", heading, text_at(result, format("%s_count", list)));
	print_table(tokens, COLUMNS(COLUMN("ID", "id"), COLUMN("USERNAME", "login"),
				    COLUMN("KIND", "kind"), COLUMN("NOTE", "note"),
				    COLUMN("ENDS-WITH", "token_last_eight")));
}

/* Lists the tokens that would be revoked too, and asks. */
static void confirm_revocation(const char *path)
{
	struct response r = http_send("DELETE", format("dry-run/%s", path), NULL, NULL);
	/* An older registry has no such dry run. The real request reports a missing token. */
	const json_t *preview = r.status == 404 ? NULL : http_result(&r);
	size_t count = (size_t)json_integer_value(member(preview, "revoked_count"));

	print_derived(preview, "revoked", "Created with it, and to be revoked with it");
	confirm(preview, "This revokes token %s%s.", operand(0),
		count == 0 ? ""
			   : format(" and, unless you pass --keep-derived, %s",
				    counted(count, "derived token")));
}

void token_revoke(void)
{
	bool previews = is_dry_run();
	const char *path = depends_on(format("%s%s/%s", previews ? "dry-run/" : "",
					     tokens_path(NULL), encoded(operand(0))),
				      format("the token %s", operand(0)));
	const char *query = option("--keep-derived") != NULL ? "?keep_derived=true" : "";
	const json_t *result;

	/* Scripts do not need --yes. */
	if (isatty(STDIN_FILENO) && !previews && option("--yes") == NULL)
		confirm_revocation(format("%s%s", path, query));
	result = request("DELETE", format("%s%s", path, query), NULL);
	show_result(result,
		    previews ? "Dry run: token %s would be revoked." : "revoked token %s",
		    operand(0));
	print_derived(result, "revoked", "Created with it, and revoked with it");
	print_derived(result, "remaining", "Created with it, and still valid");
}

/* Accepts ORG/NAME, and the robot's username ORG+NAME. */
static struct full_name robot_name(void)
{
	char *text = format("%s", operand(0)), *plus = strchr(text, '+');

	if (plus != NULL && strchr(text, '/') == NULL)
		*plus = '/';
	return split_name(text, "ORG/NAME, such as acme/deploy");
}

static const char *robot_path(struct full_name robot)
{
	const char *path = format("%s/robots/%s", org_path(robot.owner), encoded(robot.name));

	return depends_on(path, format("the robot %s+%s", robot.owner, robot.name));
}

static const char *robot_roles(const json_t *robot)
{
	const char *const nouns[][2] = {{"package", "packages"},
					{"repository", "repositories"}};
	const char *login = text_at(robot, "login");
	const char *org = format("%.*s", (int)strcspn(login, "+"), login);
	const json_t *access = member(robot, "access");
	json_t *parts = pack("[]"), *one;
	size_t i;

	json_array_foreach(member(access, "roles"), i, one) {
		const char *pattern = text_at(one, "pattern");

		if (repeats_owner(org, pattern))
			pattern = format("%s (matches only %s/%s)", pattern, org, pattern);
		json_array_append_new(parts,
				      json_sprintf("%s on %s", text_at(one, "role"), pattern));
	}
	json_array_foreach(member(access, "teams"), i, one)
		json_array_append_new(parts, json_sprintf("team %s", as_text(one)));
	for (i = 0; i < 2; i++) {
		const char *role = string_at(access, format("%s_role", nouns[i][0]));
		const char *count = text_at(access, format("%s_count", nouns[i][0]));
		bool several = !equal(count, "1");

		if (role != NULL)
			json_array_append_new(
				parts,
				json_sprintf("%s%s on %s %s",
					     several && !equal(role, "read") ? "up to " : "",
					     role, count, nouns[i][several]));
	}
	return json_array_size(parts) == 0 ? "none" : as_enumeration(parts);
}

static bool tokens_allow(const json_t *robot, const char *scope)
{
	return strstr(text_at(robot, "access.token_scopes"), scope) != NULL;
}

static const char *robot_tokens(const json_t *robot)
{
	const char *const actions[][2] = {
		{"read:", "pull"}, {"write:", "push"}, {"delete:", "delete"}};
	const char *expiry = string_at(robot, "access.tokens_expire_at");
	json_t *allowed = pack("[]");

	for (size_t i = 0; i < countof(actions); i++)
		if (tokens_allow(robot, actions[i][0]))
			json_array_append(allowed, pack("s", actions[i][1]));
	if (json_array_size(allowed) == 0)
		return "none";
	return expiry != NULL ? format("%s until %.10s", as_text(allowed), expiry)
			      : as_text(allowed);
}

static const char *robot_creates(const json_t *robot)
{
	const json_t *patterns = member(robot, "access.creates");

	if (json_array_size(patterns) > 0 && !tokens_allow(robot, "write:"))
		return "needs a push token";
	if (json_is_true(member(robot, "may_create_packages")))
		return "yes";
	return json_array_size(patterns) == 0
		       ? "no"
		       : format("yes, through its role on %s", as_enumeration(patterns));
}

void robot_list(void)
{
	show_list(get_all(format("%s/robots", org_path(operand(0)))),
		  COLUMNS(COLUMN("USERNAME", "login"), {"CREATES-PACKAGES", "", robot_creates},
			  COLUMN("CREATED", "created_at"), COLUMN("DESCRIPTION", "description"),
			  {"ROLES", "", robot_roles},
			  {"LAST-USED", "access.last_used_at", as_time_or_never},
			  {"TOKENS", "", robot_tokens}));
}

void robot_show(void)
{
	const char *path = robot_path(robot_name());
	json_t *robot = get(path);

	json_object_set(robot, "tokens", get_all(format("%s/tokens", path)));
	show_fields(robot,
		    COLUMNS(COLUMN("Username", "login"), COLUMN("Description", "description"),
			    {"Roles", "", robot_roles}, {"Creates packages", "", robot_creates},
			    COLUMN("Created", "created_at")));
	if (option("--json") != NULL)
		return;
	putchar('\n');
	print_table(member(robot, "tokens"),
		    COLUMNS(COLUMN("TOKEN", "id"), COLUMN("NOTE", "note"),
			    COLUMN("SCOPES", "scopes"),
			    {"EXPIRES", "expires_at", as_time_or_never},
			    {"LAST-USED", "last_used_at", as_time_or_never},
			    {"ENDS-WITH", "", token_suffix}));
}

/* Deletes a robot whose role or token was refused, so that the command can be repeated. */
static void undo_robot_add(void)
{
	request("DELETE", robot_path(robot_name()), NULL);
	notice("the new robot was deleted again");
}

void robot_add(void)
{
	struct full_name name = robot_name();
	const char *role = option("--role"), *pattern = or_else(option("--pattern"), "*"),
		   *login;
	const json_t *wanted = token_from_options("packhouse robot add", role);
	bool creates_token = option("--create-token") != NULL;
	json_t *robot, *token = NULL;

	if (role != NULL && !has_word("read write admin", role))
		usage_error("--role %s: expected read, write or admin", role);
	if (role == NULL && option("--pattern") != NULL)
		usage_error("--pattern needs --role");
	if (!creates_token && (option_list("--scope") != NULL || option("--days") != NULL))
		usage_error("--scope and --days need --create-token");
	if (try_get(format("%s/robots/%s", org_path(name.owner), encoded(name.name))) != NULL)
		fail("the robot %s+%s already exists; `packhouse robot token %s` "
		     "creates another token for it",
		     name.owner, name.name, operand(0));
	robot = request("POST", format("%s/robots", org_path(name.owner)),
			pack("{ss ss* sb}", "name", name.name, "description",
			     option("--description"), "may_create_packages",
			     option("--create-packages") != NULL));
	login = text_at(robot, "login");
	set_error_cleanup(undo_robot_add);
	if (role != NULL)
		request("POST", format("%s/package-roles", org_path(name.owner)),
			pack("{ss ss ss}", "robot", login, "role", role, "pattern", pattern));
	if (creates_token)
		token = request("POST", format("%s/tokens", robot_path(name)), wanted);
	if (role != NULL || creates_token)
		robot = get(robot_path(name));
	set_error_cleanup(NULL);
	if (creates_token && role == NULL && option("--create-packages") == NULL)
		notice("packhouse: warning: %s has no role yet; grant one with "
		       "`packhouse role grant` or `packhouse access grant`",
		       login);
	if (role != NULL && option("--json") == NULL) {
		notice("granted %s on %s/%s to %s", role, name.owner, stored_pattern(pattern),
		       login);
		mention_saved_patterns(name.owner, "role", login);
	}
	if (token != NULL)
		json_object_set(robot, "token", token);
	if (token != NULL && option("--json") == NULL)
		show_new_token(token, login);
	else
		show_result(robot, "created the robot %s", login);
}

void robot_token(void)
{
	struct full_name name = robot_name();
	const json_t *body = token_from_options("packhouse robot token", NULL);

	show_new_token(request("POST", format("%s/tokens", robot_path(name)), body),
		       format("%s+%s", name.owner, name.name));
	if (option("--scope") == NULL && option("--json") == NULL)
		notice("its scope is write:packages; for a pull secret, use --scope "
		       "read:packages");
}

void robot_remove(void)
{
	struct full_name name = robot_name();
	const char *path = robot_path(name), *login = format("%s+%s", name.owner, name.name);

	show_result(confirmed_request("DELETE", path, NULL, ASK_ALWAYS, subject_at(path),
				      "The robot %s will be deleted.", login),
		    "deleted the robot %s", login);
}
