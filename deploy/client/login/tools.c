/* Adds the credential helper to the configuration of docker, podman, helm and oras, and removes
 * it. */
#include <string.h>
#include <termios.h>
#include <unistd.h>

#include "deploy/client/login/login.h"
#include "deploy/client/output.h"

#define DOCKER_DIR  path_below("HOME", ".docker")
#define DOCKER_FILE path_below("HOME", ".docker/config.json")
#define PODMAN_FILE config_path("containers/auth.json")

static json_t *helper_for(const json_t *config, const char *host)
{
	return json_object_get(member(config, "credHelpers"), host);
}

static bool uses_helper(const json_t *config, const char *host)
{
	return equal(json_string_value(helper_for(config, host)), HELPER_NAME);
}

static bool may_have_credentials(const json_t *config, const char *host)
{
	json_t *auths = member(config, "auths"), *value;
	const char *key;

	json_object_foreach(auths, key, value)
		if (equal(host_of(key), host))
			return true;
	return helper_for(config, host) != NULL || member(config, "credsStore") != NULL;
}

static bool exists(const char *path)
{
	return path != NULL && access(path, F_OK) == 0;
}

static const char *podman_session_file(void)
{
	return or_else(path_below("XDG_RUNTIME_DIR", "containers/auth.json"),
		       format("/run/containers/%u/auth.json", (unsigned)getuid()));
}

/* Creating Docker's file would then hide podman's logins from crane. */
static bool only_podman_was_used(void)
{
	return environment("DOCKER_CONFIG") == NULL && DOCKER_FILE != NULL &&
	       !exists(DOCKER_DIR) &&
	       (exists(environment("REGISTRY_AUTH_FILE")) || exists(podman_session_file()) ||
		exists(PODMAN_FILE));
}

/* The tools continue with Docker's file if their own have no credentials. */
static json_t *files_to_edit(const char *host, bool without_docker)
{
	const struct {
		const char *path;
		bool needed;
	} known[] = {
		{or_else(path_below("DOCKER_CONFIG", "config.json"), DOCKER_FILE),
		 !without_docker},
		{environment("REGISTRY_AUTH_FILE"), true},
		{podman_session_file(), without_docker && exists(podman_session_file())},
		{PODMAN_FILE, without_docker},
		{environment("HELM_REGISTRY_CONFIG"), without_docker},
		{path_below("HELM_CONFIG_HOME", "registry/config.json"), without_docker},
		{config_path("helm/registry/config.json"), without_docker},
		{path_below("HOME", "Library/Preferences/helm/registry/config.json"),
		 without_docker && exists(path_below("HOME", "Library/Preferences"))},
	};
	json_t *files = pack("[]");

	for (size_t i = 0; i < countof(known); i++) {
		const json_t *config = load_object(known[i].path);

		if (known[i].path != NULL && !uses_helper(config, host) &&
		    (known[i].needed || may_have_credentials(config, host)))
			json_array_append(files, pack("s", known[i].path));
	}
	return files;
}

static bool helper_is_installed(void)
{
	char *path = format("%s", or_else(environment("PATH"), "")), *rest;

	for (char *dir = strtok_r(path, ":", &rest); dir != NULL;
	     dir = strtok_r(NULL, ":", &rest))
		if (*dir == '/' && access(format("%s/" HELPER_PROGRAM, dir), X_OK) == 0)
			return true;
	return false;
}

/* --yes selects the default. */
static bool user_agrees(const char *question, bool by_default)
{
	int first;

	if (option("--yes") != NULL)
		return by_default;
	tcflush(STDIN_FILENO, TCIFLUSH); /* keys that were pressed during the wait */
	fflush(stdout);
	fprintf(stderr, "%s %s ", escaped(question), by_default ? "[Y/n]" : "[y/N]");
	first = getchar();
	for (int c = first; c != '\n' && c != EOF;) /* discard the rest of the line */
		c = getchar();
	return first == 'y' || first == 'Y' || (first == '\n' && by_default);
}

/* Sets the host's helper in a file, or removes it (JSON's null). Returns the previous one in
 * the same form. */
static json_t *swap_helper(const char *path, const char *host, json_t *helper)
{
	const char *text = exists(path) ? read_input(path) : "";
	json_t *config =
		text[strspn(text, " \r\n")] != '\0' ? parse_json(text, path) : pack("{}");
	json_t *previous = pack("s?", json_string_value(helper_for(config, host))),
	       *helpers = pack("{}");

	json_object_update(helpers, member(config, "credHelpers"));
	if (json_object_set(config, "credHelpers", helpers) < 0)
		fail("%s does not contain a JSON object", path);
	if (json_is_string(helper))
		json_object_set(helpers, host, helper);
	else if (json_object_del(helpers, host) == 0 && json_object_size(helpers) == 0)
		json_object_del(config, "credHelpers");
	save_object(path, config);
	return previous;
}

void tools_configure(const char *host, json_t *login)
{
	bool without_docker = only_podman_was_used();
	json_t *files = files_to_edit(host, without_docker), *file;
	size_t i;

	if (json_array_size(files) == 0 || (!isatty(STDIN_FILENO) && option("--yes") == NULL))
		return;
	if (!helper_is_installed()) {
		notice("To use the login with docker, put " HELPER_PROGRAM
		       " in your PATH, and log in again.");
		return;
	}
	if (!user_agrees(
		    format("Use this login for %s? This edits %s.",
			   without_docker ? "podman and helm" : "docker, podman, helm and oras",
			   as_enumeration(files)),
		    true))
		return;
	if (without_docker &&
	    user_agrees("Also create ~/.docker/config.json for docker and oras? "
			"crane then ignores podman's logins.",
			false))
		json_array_append(files, pack("s", DOCKER_FILE));
	else if (without_docker)
		notice("To use the login with docker or oras, run `mkdir ~/.docker`, "
		       "and log in again.");
	set_hint(format("You are logged in. Add \"credHelpers\": {\"%s\": \"" HELPER_NAME
			"\"} to that file.",
			host));
	json_array_foreach(files, i, file) {
		const char *path = json_string_value(file);
		bool was_empty = exists(path) && json_object_size(load_object(path)) == 0;
		json_t *previous;

		if (uses_helper(load_object(path), host)) /* two paths can name one file */
			continue;
		previous = swap_helper(path, host, pack("s", HELPER_NAME));
		json_object_set(member(login, "configured"), real_path(path),
				was_empty ? json_true() : previous);
		login_replace(host, login);
		notice("added the credential helper to %s", path);
	}
}

void tools_restore(const char *host, const json_t *login)
{
	json_t *files = member(login, "configured"), *previous;
	const char *path;

	json_object_foreach(files, path, previous) {
		if (!uses_helper(load_object(path), host))
			continue;
		swap_helper(path, host, previous);
		if (!json_is_true(previous) && json_object_size(load_object(path)) == 0) {
			bool is_dockers =
				exists(DOCKER_FILE) && equal(real_path(DOCKER_FILE), path);

			delete_file(path);
			if (is_dockers)
				rmdir(DOCKER_DIR); /* fails if Docker has stored anything */
		}
		notice("removed the credential helper from %s", path);
		if (may_have_credentials(load_object(path), host))
			notice("An earlier login of that tool may apply again.");
	}
}
