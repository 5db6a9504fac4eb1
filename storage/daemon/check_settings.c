/* The folder is only inspected here; the start opens it. */
#include "storage/daemon/check_settings.h"

#include <errno.h>
#include <libgen.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/settings/check.h"
#include "proto/settings/settings.h"
#include "proto/wire/wire.h"
#include "storage/daemon/restart.h"

/* The start creates the last folder of the path, but none above it. */
static void check_place_for(const char *dir)
{
	char *copy = xstrdup(dir);
	const char *above = dirname(copy);

	if (access(above, W_OK | X_OK) < 0)
		settings_wrong("storage.dir", "%s: %s; create the directory first", above,
			       err_text(-errno));
	free(copy);
}

static void check_folder(void)
{
	const char *dir = settings()->storage_dir;
	struct stat st;

	if (*dir == '\0')
		settings_wrong("storage.dir", "must be set to a directory that only this "
					      "daemon uses, such as /srv/packhouse/storage-1");
	else if (stat(dir, &st) < 0 && errno == ENOENT)
		check_place_for(dir);
	else if (stat(dir, &st) < 0)
		settings_wrong("storage.dir", "%s", err_text(-errno));
	else if (!S_ISDIR(st.st_mode))
		settings_wrong("storage.dir", "is not a directory");
	else if (access(dir, R_OK | W_OK | X_OK) < 0)
		settings_wrong(
			"storage.dir",
			"%s; the directory must be owned by the user that runs the daemon",
			err_text(-errno));
}

static void check_listeners(void)
{
	const struct {
		const char *key;
		int64_t port;
	} ports[] = {{"storage.port", settings()->storage_port},
		     {"storage.bulk_port", settings()->storage_bulk_port},
		     {"storage.read_port", settings()->storage_read_port},
		     {"storage.write_port", settings()->storage_write_port}};
	struct settings_listener l[SETTINGS_LISTENERS_MAX + 4];
	size_t count = settings_listeners_of("storage.private", settings()->storage_private, l);

	for (size_t i = 0; i < countof(ports); i++) {
		l[count] = (struct settings_listener){ports[i].key,
						      {.port = (uint16_t)ports[i].port}};
		snprintf(l[count++].at.host, sizeof(l[0].at.host), "%s",
			 settings()->storage_bind);
	}
	settings_check_listeners(l, count);
}

static void check_advertised(void)
{
	if (address_is_any(settings()->storage_bind) &&
	    settings()->storage_advertise[0] == '\0')
		settings_wrong("storage.bind",
			       "%s is a wildcard address; set storage.advertise to the address "
			       "at which other processes reach this daemon, such as 192.0.2.7",
			       settings()->storage_bind);
}

void storage_check_settings(void)
{
	if (settings()->storage_name[0] == '\0')
		settings_wrong("storage.name", "must be set, for example to storage-1");
	if (strlen(settings()->storage_zone) >= WIRE_NAME_MAX)
		settings_wrong("storage.zone", "must not be longer than %d bytes",
			       WIRE_NAME_MAX - 1);
	if (strlen(settings()->storage_host) >= WIRE_HOST_MAX)
		settings_wrong("storage.host", "must not be longer than %d bytes",
			       WIRE_HOST_MAX - 1);
	check_listeners();
	check_advertised();
	/* After its own restart, the daemon waits for a failing disk instead. */
	if (restart_count() > 0)
		return;
	check_folder();
	settings_check_pidfile();
}
