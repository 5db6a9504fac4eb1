/* `packhouse user`: the accounts that site administrators manage. */
#include <strings.h>

#include "deploy/client/credentials.h"
#include "deploy/client/effect.h"
#include "deploy/client/handlers.h"
#include "deploy/client/output.h"
#include "deploy/client/resources.h"

static const char *user_state(const json_t *user)
{
	const char *state = as_account_state(user);

	if (json_is_true(member(user, "auditor")))
		state = format("%s%sauditor", state, *state != '\0' ? ", " : "");
	if (!json_is_true(member(user, "site_admin")))
		return state;
	return format("%s%ssite admin", state, *state != '\0' ? ", " : "");
}

void user_list(void)
{
	const char *state = option("--state");
	json_t *all, *user, *users = pack("[]");
	size_t i;

	if (state != NULL &&
	    !has_word("active suspended blocked sign_in_due not_verified", state))
		usage_error("--state must be active, suspended, blocked, sign_in_due "
			    "or not_verified");
	all = get_all(with_query("admin/users", "q", operand(0)));
	json_array_foreach(all, i, user)
		if (state == NULL || equal(state, text_at(user, "account_state")) ||
		    equal(state, text_at(user, "account_state_reason")))
			json_array_append(users, user);
	show_list(users, COLUMNS(COLUMN("USERNAME", "login"), COLUMN("NAME", "name"),
				 COLUMN("EMAIL", "email"), {"STATE", "", user_state},
				 COLUMN("2FA", "two_factor_authentication")));
}

static bool has_login(const json_t *user, const void *login)
{
	return strcasecmp(text_at(user, "login"), login) == 0;
}

/* A public profile omits the auditor role, so it comes from the list, if that is readable. */
static json_t *find_user_with_roles(const char *name)
{
	json_t *user = find_user(name);
	const char *login = text_at(user, "login"),
		   *list = with_query("admin/users", "q", login);
	const json_t *listed =
		try_get(list) != NULL ? find_first(list, has_login, login) : NULL;

	if (json_is_true(member(listed, "auditor")))
		json_object_set(user, "auditor", json_true());
	return user;
}

void user_show(void)
{
	show_fields(find_user_with_roles(operand(0)),
		    COLUMNS(COLUMN("Username", "login"), COLUMN("Type", "type"),
			    COLUMN("Name", "name"), COLUMN("Email", "email"),
			    {"State", "", user_state}, COLUMN("Created", "created_at"),
			    COLUMN("2FA", "two_factor_authentication")));
}

/* PREFIX/USERNAME/SUFFIX */
static const char *user_path(const char *prefix, const char *suffix)
{
	return format("%s/%s%s", prefix, user_segment(operand(0)), suffix);
}

void user_add(void)
{
	json_t *user = request("POST", "admin/users",
			       pack("{ss ss* ss*}", "login", operand(0), "email",
				    option("--email"), "name", option("--name")));
	const json_t *session;

	record_change(format("created the user %s", operand(0)));
	if (option("--admin") != NULL) {
		request("PUT", user_path("users", "/site_admin"), NULL);
		record_change(format("made %s a site administrator", operand(0)));
	}
	session = try_get("session");
	if (json_is_false(member(session, "sign_in.password")))
		show_result(user,
			    "created %s without a password, because password sign-in is off",
			    operand(0));
	else
		user_password();
}

void user_password(void)
{
	json_t *setup = request("POST", user_path("admin/users", "/password-setup"), NULL);
	const char *url =
		format("%s/setup#%s", credentials()->public_url, text_at(setup, "setup_token"));

	json_object_set(setup, "setup_url", pack("s", url));
	show_result(setup,
		    "Anyone who opens this link can set the password of %s. It works once and "
		    "expires in three days:",
		    operand(0));
	if (option("--json") == NULL) {
		putchar('\n');
		print_line("  %s", url);
	}
}

void user_logout(void)
{
	show_result(request("DELETE", user_path("admin/users", "/sessions"), NULL),
		    "%s is signed out everywhere", operand(0));
}

void user_reset_two_factor(void)
{
	show_result(
		confirmed_request("DELETE", user_path("admin/users", "/two-factor"), NULL,
				  ASK_ALWAYS | NO_EFFECT, NULL,
				  "The authenticator and recovery codes of %s will be deleted, "
				  "and the user will be signed out.",
				  operand(0)),
		"reset two-factor sign-in for %s", operand(0));
}

void user_rename(void)
{
	show_result(confirmed_request("PATCH", user_path("admin/users", ""),
				      pack("{ss}", "login", operand(1)), ASK_IF_LOSS, NULL,
				      "The account %s will be renamed to %s.", operand(0),
				      operand(1)),
		    "renamed %s to %s", operand(0), operand(1));
}

void user_release(void)
{
	json_t *user = confirmed_request(
		"DELETE", user_path("admin/usernames", ""), NULL, ASK_ON_TERMINAL | NO_EFFECT,
		NULL, "The name %s will be free for a new account.", operand(0));

	show_result(user, "released %s; the account that had this name is now %s", operand(0),
		    text_at(user, "login"));
}

void user_suspend(void)
{
	show_result(confirmed_request("PUT", user_path("users", "/suspended"),
				      pack("{ss*}", "reason", option("--reason")),
				      ASK_ON_TERMINAL, NULL, "The user %s will be suspended.",
				      operand(0)),
		    "%s is suspended", operand(0));
}

static bool is_blocked(const json_t *user, const void *login)
{
	return has_login(user, login) && equal(text_at(user, "account_state"), "blocked");
}

void user_resume(void)
{
	json_t *result =
		confirmed_request("DELETE", user_path("users", "/suspended"), NULL, ASK_IF_LOSS,
				  NULL, "The suspension of %s will be lifted.", operand(0));
	const char *rest = "";

	if (find_first(with_query("admin/users", "q", operand(0)), is_blocked, operand(0)) !=
	    NULL)
		rest = ", but is blocked until the next sign-in through an identity provider";
	show_result(result, "%s is no longer suspended%s", operand(0), rest);
}

static void change_site_role(const char *method, const char *verb, const char *rest)
{
	bool auditor = option("--auditor") != NULL;
	const char *role = auditor ? "an auditor" : "a site administrator";

	show_result(confirmed_request(method,
				      user_path("users", auditor ? "/auditor" : "/site_admin"),
				      NULL, ASK_IF_LOSS, NULL, "The user %s will %s %s.",
				      operand(0), equal(method, "PUT") ? "be" : "not be", role),
		    "%s %s %s%s", operand(0), verb, role, rest);
}

void user_promote(void)
{
	change_site_role("PUT", "is", "");
}

void user_demote(void)
{
	bool auditor = option("--auditor") != NULL;
	const json_t *user = find_user_with_roles(operand(0));
	bool had_role = json_is_true(member(user, auditor ? "auditor" : "site_admin"));
	const char *rest = "";

	if (json_is_true(member(user, auditor ? "site_admin" : "auditor")))
		rest = format(", but is still %s; to remove that role, run "
			      "`packhouse user demote %s%s`",
			      auditor ? "a site administrator" : "an auditor", operand(0),
			      auditor ? "" : " --auditor");
	change_site_role("DELETE", had_role ? "is no longer" : "is not", rest);
}

void user_remove(void)
{
	show_result(
		confirmed_request(
			"DELETE", with_force(user_path("admin/users", "")), NULL, ASK_ALWAYS,
			subject_at(user_path("users", "")),
			"The account %s will be permanently deleted. " DELETED_ACCOUNT_FACTS,
			operand(0)),
		"deleted %s", operand(0));
}
