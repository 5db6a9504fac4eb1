/* `packhouse token` and `robot`. Only site administrators use the routes below admin/. */
#include <string.h>

#include "deploy/client/credentials.h"
#include "deploy/client/handlers.h"
#include "deploy/client/output.h"
#include "deploy/client/resources.h"
#include "proto/settings/value.h"

#define DAYS_MAX 36500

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

static json_t *token_from_options(const char *default_note)
{
	const char *days = option("--days");
	json_t *scopes = option_list("--scope");
	int64_t ms = 0;

	if (days != NULL && (duration_parse(days, DAY_MS, &ms) < 0 || ms == 0 ||
			     ms % DAY_MS != 0 || ms > DAYS_MAX * DAY_MS))
		usage_error(
			"--days %s: expected a number of days from 1 to %d, or a duration such "
			"as 2w",
			days, DAYS_MAX);
	return pack("{ss* ss* sO}", "note",
		    arguments_find(&invocation.args, "--note") != NULL ? option("--note")
								       : default_note,
		    "expires_at", days != NULL ? time_from_now(ms) : NULL, "scopes",
		    scopes != NULL ? scopes : pack("[s]", "write:packages"));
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
	const json_t *body = token_from_options("packhouse token add");
	const char *login = operand(0);

	if (login == NULL && credentials()->is_local_admin)
		usage_error("USERNAME is missing");
	login = login != NULL ? login : text_at(caller(), "login");
	show_new_token(request("POST", tokens_path(login), body), login);
}

void token_revoke(void)
{
	const char *path = depends_on(format("%s/%s", tokens_path(NULL), encoded(operand(0))),
				      format("the token %s", operand(0)));

	show_result(request("DELETE", path, NULL), "revoked token %s", operand(0));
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

void robot_list(void)
{
	show_list(get_all(format("%s/robots", org_path(operand(0)))),
		  COLUMNS(COLUMN("USERNAME", "login"),
			  COLUMN("CREATES-PACKAGES", "may_create_packages"),
			  COLUMN("CREATED", "created_at"),
			  COLUMN("DESCRIPTION", "description")));
}

void robot_show(void)
{
	const char *path = robot_path(robot_name());
	json_t *robot = get(path);

	json_object_set(robot, "tokens", get_all(format("%s/tokens", path)));
	show_fields(robot,
		    COLUMNS(COLUMN("Username", "login"), COLUMN("Description", "description"),
			    COLUMN("Creates packages", "may_create_packages"),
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

void robot_add(void)
{
	struct full_name name = robot_name();
	const json_t *robot = request("POST", format("%s/robots", org_path(name.owner)),
				      pack("{ss ss* sb}", "name", name.name, "description",
					   option("--description"), "may_create_packages",
					   option("--create-packages") != NULL));

	show_result(robot, "created the robot %s", text_at(robot, "login"));
}

void robot_token(void)
{
	struct full_name name = robot_name();
	const json_t *body = token_from_options("packhouse robot token");

	show_new_token(request("POST", format("%s/tokens", robot_path(name)), body),
		       format("%s+%s", name.owner, name.name));
	if (option("--scope") == NULL && option("--json") == NULL)
		notice("its scope is write:packages; for a pull secret, use --scope "
		       "read:packages");
}

void robot_remove(void)
{
	const char *path = robot_path(robot_name());
	const json_t *robot = get(path);

	rehearse("DELETE", path, NULL);
	confirm(robot, "The robot %s will be deleted, and its tokens will be revoked.",
		text_at(robot, "login"));
	show_result(request("DELETE", path, NULL), "deleted the robot %s",
		    text_at(robot, "login"));
}
