/* `packhouse login`, `logout` and `whoami`. */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "deploy/client/credentials.h"
#include "deploy/client/handlers.h"
#include "deploy/client/output.h"
#include "deploy/client/resources.h"

void command_login(void)
{
	const char *ca = or_else(option("--ca"), environment("PACKHOUSE_CA"));
	struct credentials c = {.origin = checked_origin(operand(0), "URL")};
	const json_t *user;

	if (ca != NULL) {
		char *absolute = realpath(ca, NULL);

		if (absolute == NULL)
			fail("cannot read the file %s: %s", ca, strerror(errno));
		arena_defer(invocation.arena, free, absolute);
		c.ca = absolute;
	}
	if (isatty(STDIN_FILENO))
		notice("You can create a token at %s/settings/tokens", c.origin);
	c.token = read_secret("-", "Token: ");
	credentials_override(&c);
	user = caller();
	login_store(&c);
	show_result(user, "logged in to %s as %s", c.origin, text_at(user, "login"));
	if (environment("PACKHOUSE_TOKEN") != NULL)
		notice("packhouse: warning: PACKHOUSE_TOKEN is set, and overrides this login");
}

void command_logout(void)
{
	const char *file = login_file();

	if (file != NULL && unlink(file) == 0)
		show_result(NULL, "logged out");
	else if (file == NULL || errno == ENOENT)
		show_result(NULL, "you were not logged in");
	else
		fail("cannot delete %s: %s", file, strerror(errno));
}

void command_whoami(void)
{
	const json_t *user = caller();

	show_result(user, "%s at %s", text_at(user, "login"), credentials()->public_url);
}
