/* docker-credential-packhouse: gives the stored logins to docker, podman, helm and oras. It
 * sends no requests. */
#include <stdlib.h>

#include "deploy/client/login/login.h"
#include "deploy/client/output.h"

#define OVERRIDES_FILE config_path("packhouse/docker.json")

/* `value` is credentials, JSON's null to log the tools out, or NULL to use the login again. */
static void set_override(const char *host, json_t *value)
{
	json_t *all = load_object(OVERRIDES_FILE);

	json_object_del(all, host);
	json_object_set(all, host, value);
	if (json_object_size(all) > 0)
		save_object(OVERRIDES_FILE, all);
	else
		delete_file(OVERRIDES_FILE);
}

void helper_reset(const char *host)
{
	set_override(host, NULL);
}

/* An expired token is withheld, because the registry would refuse it even for public images. */
static json_t *find_credentials(const char *host)
{
	json_t *override = json_object_get(load_object(OVERRIDES_FILE), host),
	       *login = login_find(host);
	const json_t *expiry = member(login, "expires_at");

	if (override != NULL || login == NULL)
		return json_is_object(override) ? override : NULL;
	if (expiry != NULL && json_number_value(expiry) <= (double)time(NULL)) {
		notice("packhouse: your login has expired: run `packhouse login %s`",
		       text_at(login, "url"));
		return NULL;
	}
	return pack("{ss ss ss}", "ServerURL", host, "Username",
		    or_else(string_at(login, "username"), "token"), "Secret",
		    text_at(login, "token"));
}

static json_t *list_usernames(void)
{
	json_t *hosts = load_object(OVERRIDES_FILE), *logins = logins_load(),
	       *names = pack("{}"), *value;
	const char *host;
	size_t i;

	json_array_foreach(logins, i, value)
		json_object_set(hosts, host_of(text_at(value, "url")), value);
	json_object_foreach(hosts, host, value)
		json_object_set(names, host, member(find_credentials(host), "Username"));
	return names;
}

void helper_run(const char *action)
{
	invocation.is_credential_helper = true;
	if (equal(action, "get")) {
		json_t *found = find_credentials(host_of(read_secret("-", "Registry: ")));

		if (found == NULL) {
			/* After exactly this text, the tools continue anonymously. */
			print_line("credentials not found in native keychain");
			exit(1);
		}
		print_json(found);
	} else if (equal(action, "store")) {
		json_t *given = owned(json_loads(read_input("-"), 0, NULL));
		const char *host = host_of(text_at(given, "ServerURL")),
			   *secret = string_at(given, "Secret");

		if (*host == '\0' || secret == NULL)
			fail("expected a JSON object with ServerURL, Username and Secret");
		set_override(host, equal(secret, string_at(login_find(host), "token")) ? NULL
										       : given);
	} else if (equal(action, "erase")) {
		const char *host = host_of(read_secret("-", "Registry: "));

		set_override(host, login_find(host) != NULL ? json_null() : NULL);
	} else if (equal(action, "list")) {
		print_json(list_usernames());
	} else if (equal(action, "version")) {
		print_line(HELPER_PROGRAM " " PACKHOUSE_VERSION);
	} else {
		fail("usage: " HELPER_PROGRAM " get|store|erase|list|version");
	}
}
