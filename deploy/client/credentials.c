/* Reads the environment, the stored login and the local registry's directory. */
#include "deploy/client/credentials.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "deploy/client/output.h"
#include "deploy/client/url.h"

static struct credentials selected;
static bool allows_anonymous;

const char *checked_origin(const char *url, const char *source)
{
	const char *origin = url_origin(invocation.arena, url);

	/* The URL is not quoted, because it may contain a password. */
	if (origin == NULL)
		fail("%s must be a URL such as https://registry.example.org, without a path or "
		     "credentials",
		     source);
	return origin;
}

const char *login_file(void)
{
	return config_path("packhouse/login.json");
}

/*
 * Returns the login for the host of `origin`, or else the default login. The credentials are
 * empty if the user is not logged in.
 */
static struct credentials read_login(const char *origin)
{
	const char *file = login_file();
	struct credentials c = {};
	const json_t *login, *match;

	if (file == NULL || access(file, F_OK) < 0)
		return c;
	set_hint("Run `packhouse login URL` to replace the file.");
	login = parse_json(read_input(file), file);
	if (origin != NULL && (match = login_find(host_of(origin))) != NULL)
		login = match;
	c.origin = c.public_url =
		checked_origin(text_at(login, "url"), format("the url in %s", file));
	c.token = string_at(login, "token");
	c.ca = string_at(login, "ca");
	set_hint(NULL);
	return c;
}

/* The value after `key` at the start of a line, without quotes; NULL if it is empty. */
static const char *value_in(const char *text, const char *key)
{
	const char *value = strstr(format("\n%s", text), format("\n%s", key));
	size_t len;

	if (value == NULL)
		return NULL;
	value += 1 + strlen(key);
	len = strcspn(value, "\n");
	if (len >= 2 && value[0] == '\'' && value[len - 1] == '\'') {
		value++;
		len -= 2;
	}
	return len > 0 ? arena_memdup(invocation.arena, value, len) : NULL;
}

/* Returns empty credentials if this user cannot read a registry in `dir`. */
static struct credentials read_local(const char *dir)
{
	const char *file = format("%s/packhouse.env", or_else(dir, "")), *env, *conf;
	struct credentials c = {};

	if (dir == NULL || access(file, R_OK) < 0)
		return c;
	env = read_input(file);
	if (value_in(env, "PACKHOUSE_URL=") == NULL)
		fail("%s is damaged (it lacks PACKHOUSE_URL): `packhouse up` names the remedy",
		     file);
	conf = format("%s/packhouse.conf", dir);
	conf = access(conf, F_OK) == 0 ? read_input(conf) : "";
	c.dir = dir;
	c.origin = checked_origin(value_in(env, "PACKHOUSE_URL="),
				  format("PACKHOUSE_URL in %s", file));
	c.public_url = or_else(value_in(conf, "gateway.public_url = "), c.origin);
	c.public_url = or_else(url_origin(invocation.arena, c.public_url), c.public_url);
	c.origin = checked_origin(or_else(value_in(env, "PACKHOUSE_LOCAL_URL="), c.origin),
				  format("PACKHOUSE_LOCAL_URL in %s", file));
	c.token = value_in(env, "PACKHOUSE_ADMIN_TOKEN=");
	c.is_local_admin = true;
	c.is_second_site = value_in(conf, "site.name = ") != NULL;
	c.ca = value_in(env, "PACKHOUSE_CA=");
	c.certificate = c.ca == NULL ? value_in(conf, "gateway.tls_certificate = ") : NULL;
	return c;
}

[[noreturn]] static void fail_without_registry(const char *dir)
{
	const char *remote =
		"run `packhouse login URL`, or set PACKHOUSE_URL and PACKHOUSE_TOKEN";

	if (dir == NULL)
		fail("you are not logged in: %s", remote);
	set_hint(format("To use a registry with your own token, %s.", remote));
	if (access(format("%s/packhouse.options", dir), F_OK) < 0 && errno != EACCES)
		fail("there is no registry in %s: create one with `packhouse up`, or select "
		     "another directory with --dir",
		     dir);
	if (access(format("%s/packhouse.env", dir), F_OK) < 0 && errno == ENOENT)
		fail("%s/packhouse.env is missing: run `packhouse up` to finish the first "
		     "start",
		     dir);
	fail("cannot read %s/packhouse.env: run this command as the user who started the "
	     "registry",
	     dir);
}

static bool serves(const struct credentials *c, const char *origin)
{
	return c->origin != NULL &&
	       (equal(origin, c->origin) ||
		equal(origin, url_origin(invocation.arena, c->public_url)));
}

/* `origin` and `token` come from the environment, and may be NULL. */
static struct credentials select_registry(const char *origin, const char *token)
{
	const char *chosen_dir = or_else(option("--dir"), environment("PACKHOUSE_DIR"));
	const char *dir = or_else(chosen_dir, environment("PACKHOUSE_DEFAULT_DIR"));
	struct credentials local = read_local(dir), login = {};
	bool wants_admin = option("--as-admin") != NULL;

	if (token == NULL && getenv("PACKHOUSE_TOKEN") != NULL && !wants_admin) {
		set_hint(
			"Set it to a token, or unset it. On the server, --as-admin acts as the "
			"site administrator.");
		fail("PACKHOUSE_TOKEN is empty");
	}
	if (chosen_dir != NULL) {
		if (local.origin == NULL)
			fail_without_registry(dir);
		if (!wants_admin && token != NULL && origin != NULL && !serves(&local, origin))
			fail("PACKHOUSE_TOKEN is for %s, which is not the registry in %s",
			     origin, dir);
		return local;
	}
	if (wants_admin && local.origin != NULL && (origin == NULL || serves(&local, origin)))
		return local;
	login = read_login(origin);
	if (origin == NULL) {
		if (login.origin == NULL && local.origin == NULL)
			fail_without_registry(dir);
		if (token != NULL && login.origin != NULL && local.origin != NULL &&
		    !serves(&local, login.origin))
			fail("PACKHOUSE_TOKEN could be for %s or for %s: set PACKHOUSE_URL",
			     login.origin, local.origin);
		return login.origin != NULL ? login : local;
	}
	if (serves(&login, origin))
		return login;
	if (serves(&local, origin))
		return local;
	if (token == NULL && (!allows_anonymous || wants_admin))
		fail("there is no token for PACKHOUSE_URL: run `packhouse login %s`, or set "
		     "PACKHOUSE_TOKEN",
		     origin);
	return (struct credentials){.origin = origin,
				    .public_url = origin,
				    .ca = environment("PACKHOUSE_CA"),
				    .is_anonymous = token == NULL};
}

void credentials_allow_anonymous(void)
{
	allows_anonymous = true;
}

const struct credentials *credentials(void)
{
	const char *url = environment("PACKHOUSE_URL"), *token = environment("PACKHOUSE_TOKEN");

	if (selected.origin != NULL)
		return &selected;
	selected = select_registry(url != NULL ? checked_origin(url, "PACKHOUSE_URL") : NULL,
				   token);
	if (token != NULL && !(selected.is_local_admin && option("--as-admin") != NULL)) {
		size_t len = strlen(token);

		/* A Kubernetes Secret that was created from a file ends with a newline. */
		selected.token =
			arena_memdup(invocation.arena, token, len - (token[len - 1] == '\n'));
		selected.is_local_admin = false;
	}
	return &selected;
}

void credentials_override(const struct credentials *c)
{
	selected = *c;
}
