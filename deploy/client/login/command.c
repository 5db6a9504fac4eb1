/* `packhouse login`, `logout` and `whoami`. */
#include <unistd.h>

#include "deploy/client/credentials.h"
#include "deploy/client/handlers.h"
#include "deploy/client/login/login.h"
#include "deploy/client/output.h"
#include "deploy/client/resources.h"

/* A pasted token stays valid, because it may be in use elsewhere. Returns false after a
 * warning. */
static bool revoke_device_token(const json_t *login, const char *ca)
{
	struct credentials c = {.origin = text_at(login, "url"), .ca = ca};
	const char *form = format("token=%s", encoded(text_at(login, "token")));

	if (member(login, "expires_at") == NULL)
		return true;
	credentials_override(&c);
	if ((ca == NULL || access(ca, R_OK) == 0) &&
	    http_post_form("/login/oauth/revoke", form, true).status == 200)
		return true;
	notice("packhouse: warning: cannot revoke the old token: revoke it at "
	       "%s/settings/tokens",
	       c.origin);
	return false;
}

/* Returns the token. Only a login through the browser gets `expires_at`. */
static const char *obtain_token(json_t *login)
{
	bool wants_web = option("--web") != NULL || option_list("--scope") != NULL;
	bool wants_token = option("--with-token") != NULL, on_terminal = isatty(STDIN_FILENO);
	const json_t *grant;

	if (wants_web && wants_token)
		usage_error("--with-token cannot be combined with --web or --scope");
	if ((wants_web || (on_terminal && !wants_token)) &&
	    (grant = device_authorize()) != NULL) {
		json_object_set(login, "expires_at",
				pack("f", (double)time(NULL) + json_number_value(member(
								       grant, "expires_in"))));
		return string_at(grant, "access_token");
	}
	if (on_terminal)
		notice("You can create a token at %s/settings/tokens", text_at(login, "url"));
	else if (wants_web)
		fail("pass a token on standard input, without --web and --scope");
	return read_secret("-", "Token: ");
}

void command_login(void)
{
	const char *ca = or_else(option("--ca"), environment("PACKHOUSE_CA"));
	struct credentials c = {.origin = checked_origin(operand(0), "URL"),
				.ca = ca != NULL ? real_path(ca) : NULL};
	const char *host = host_of(c.origin);
	json_t *login = pack("{ss ss* s{}}", "url", c.origin, "ca", c.ca, "configured");
	const json_t *user, *previous;

	credentials_override(&c);
	c.token = obtain_token(login);
	credentials_override(&c);
	user = caller();
	previous = login_find(host);
	json_object_update(
		login, pack("{ss ss}", "token", c.token, "username", text_at(user, "login")));
	json_object_update(member(login, "configured"), member(previous, "configured"));
	login_replace(host, login);
	helper_reset(host);
	if (!equal(c.token, string_at(previous, "token")))
		revoke_device_token(previous, c.ca);
	show_result(user, "logged in to %s as %s", c.origin, text_at(user, "login"));
	if (environment("PACKHOUSE_TOKEN") != NULL)
		notice("packhouse: warning: PACKHOUSE_TOKEN is set, and overrides this login");
	if (option("--ca") != NULL)
		notice("docker and podman need the CA separately: copy it to "
		       "/etc/docker/certs.d/%s/ca.crt",
		       host);
	tools_configure(host, login);
}

void command_logout(void)
{
	const char *only =
		operand(0) != NULL ? host_of(checked_origin(operand(0), "URL")) : NULL;
	json_t *logins = only != NULL ? pack("[O*]", login_find(only)) : logins_load(), *login;
	bool revoked = true;
	size_t i;

	logins_delete_temporary();
	json_array_foreach(logins, i, login) {
		const char *host = host_of(text_at(login, "url"));

		revoked &= revoke_device_token(login, string_at(login, "ca"));
		login_replace(host, NULL);
		helper_reset(host);
		tools_restore(host, login);
	}
	if (only == NULL)
		delete_file(login_file()); /* it may be invalid */
	else if ((login = json_array_get(logins_load(), 0)) != NULL)
		notice("The default registry is %s", text_at(login, "url"));
	if (!revoked)
		fail("the login was deleted, but its token is still valid");
	show_result(NULL,
		    json_array_size(logins) > 0 ? "logged out" : "you were not logged in");
}

void command_whoami(void)
{
	const json_t *user = caller();

	show_result(user, "%s at %s", text_at(user, "login"), credentials()->public_url);
}
