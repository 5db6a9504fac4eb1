/* Reads and writes the login file and other JSON configuration files. */
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "deploy/client/credentials.h"
#include "deploy/client/output.h"
#include "deploy/client/url.h"

const char *path_below(const char *variable, const char *name)
{
	return environment(variable) != NULL ? format("%s/%s", environment(variable), name)
					     : NULL;
}

const char *config_path(const char *name)
{
	const char *path = path_below("XDG_CONFIG_HOME", name);

	return path != NULL && *path == '/' ? path
					    : path_below("HOME", format(".config/%s", name));
}

json_t *load_object(const char *path)
{
	json_t *object = owned(json_load_file(or_else(path, ""), 0, NULL));

	return json_is_object(object) ? object : pack("{}");
}

void save_object(const char *path, const json_t *object)
{
	struct stat status;
	char *temporary;
	int fd;

	if (path == NULL)
		fail("cannot store the login: set HOME or XDG_CONFIG_HOME");
	if (lstat(path, &status) == 0)
		path = real_path(path);
	for (const char *slash = path; (slash = strchr(slash + 1, '/')) != NULL;)
		mkdir(format("%.*s", (int)(slash - path), path),
		      0700); /* mkstemp reports errors */
	temporary = format("%s.XXXXXX", path);
	fd = mkstemp(temporary);
	if (fd < 0 || json_dumpfd(object, fd, JSON_INDENT(2)) < 0 || write(fd, "\n", 1) < 0 ||
	    (geteuid() == 0 && stat(path, &status) == 0 &&
	     fchown(fd, status.st_uid, status.st_gid) < 0) ||
	    fsync(fd) < 0 || close(fd) < 0 || rename(temporary, path) < 0) {
		const char *why = strerror(errno);

		unlink(temporary);
		fail("cannot write %s: %s", path, why);
	}
}

const char *real_path(const char *path)
{
	char *absolute = realpath(path, NULL);

	if (absolute == NULL)
		fail("cannot read the file %s: %s", path, strerror(errno));
	arena_defer(invocation.arena, free, absolute);
	return absolute;
}

const char *host_of(const char *address)
{
	const char *scheme = strstr(address, "://"), *origin;

	address = scheme != NULL ? scheme + strlen("://") : address;
	origin = url_origin(invocation.arena,
			    format("%.*s", (int)strcspn(address, "/"), address));
	return origin != NULL ? origin + strlen("https://") : "";
}

json_t *logins_load(void)
{
	json_t *first = load_object(login_file()), *all = pack("[]");

	if (string_at(first, "url") != NULL)
		json_array_append(all, first);
	json_array_extend(all, member(first, "others"));
	json_object_del(first, "others");
	return all;
}

json_t *login_find(const char *host)
{
	json_t *all = logins_load(), *login;
	size_t i;

	json_array_foreach(all, i, login)
		if (equal(host, host_of(text_at(login, "url"))))
			return login;
	return NULL;
}

void login_replace(const char *host, json_t *login)
{
	json_t *all = logins_load(), *others = pack("[]"), *other;
	size_t i;

	json_array_foreach(all, i, other) {
		if (equal(host, host_of(text_at(other, "url"))))
			continue;
		if (login == NULL)
			login = other;
		else
			json_array_append(others, other);
	}
	json_object_set(login, "others", others);
	if (login != NULL)
		save_object(login_file(), login);
	else
		delete_file(login_file());
}

void delete_file(const char *path)
{
	struct stat status;

	if (path == NULL || lstat(path, &status) < 0)
		return;
	if (S_ISLNK(status.st_mode) && access(path, W_OK) == 0)
		save_object(path, pack("{}"));
	if (unlink(path) < 0)
		fail("cannot delete %s: %s", path, strerror(errno));
}
