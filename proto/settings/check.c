/*
 * Listening addresses are compared like bind(2) does: a wildcard address uses the port on every
 * address.
 */
#include "proto/settings/check.h"

#include <errno.h>
#include <limits.h>
#include <string.h>
#include <unistd.h>

#include "proto/settings/settings.h"

static bool same_place(const struct address *a, const struct address *b)
{
	bool v6 = strchr(a->host, ':') != NULL;

	return a->port != 0 && a->port == b->port && v6 == (strchr(b->host, ':') != NULL) &&
	       (address_is_any(a->host) || address_is_any(b->host) ||
		strcmp(a->host, b->host) == 0);
}

void settings_check_listeners(const struct settings_listener *l, size_t count)
{
	for (size_t i = 1; i < count; i++) {
		for (size_t k = 0; k < i; k++) {
			if (!same_place(&l[i].at, &l[k].at) || strcmp(l[i].key, l[k].key) == 0)
				continue;
			settings_wrong(l[i].key,
				       "port %u is also used by %s; choose another port",
				       l[i].at.port, l[k].key);
			return;
		}
	}
}

struct settings_listener settings_listener_of(const char *key, const char *endpoint)
{
	struct settings_listener l = {.key = key};

	if (address_parse(endpoint, &l.at) < 0)
		fatal("%s was not checked", key);
	return l;
}

size_t settings_listeners_of(const char *key, const char *endpoints,
			     struct settings_listener out[static SETTINGS_LISTENERS_MAX])
{
	size_t count = 0;

	while (*endpoints != '\0' && count < SETTINGS_LISTENERS_MAX) {
		size_t len = strcspn(endpoints, ",");
		char one[ADDRESS_TEXT_MAX];

		snprintf(one, sizeof(one), "%.*s", (int)len, endpoints);
		out[count++] = settings_listener_of(key, one);
		endpoints += len + (endpoints[len] == ',');
	}
	return count;
}

void settings_check_pidfile(void)
{
	const char *path = settings()->pidfile;
	const char *slash = strrchr(path, '/');
	char folder[PATH_MAX] = ".";

	if (*path == '\0')
		return;
	if (slash != NULL)
		snprintf(folder, sizeof(folder), "%.*s/", (int)(slash - path), path);
	if (access(folder, W_OK | X_OK) < 0)
		settings_wrong("pidfile", "cannot create a file in %s: %s", folder,
			       err_text(-errno));
}
