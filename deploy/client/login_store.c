/* Reads and writes the login file and other JSON configuration files. */
#include <dirent.h>
#include <fnmatch.h>
#include <libgen.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "deploy/client/credentials.h"
#include "deploy/client/output.h"
#include "deploy/client/url.h"
#include "proto/base/file.h"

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
	char *text;
	int rc;

	if (path == NULL)
		fail("cannot store the login: set HOME or XDG_CONFIG_HOME");
	if (lstat(path, &status) == 0)
		path = real_path(path);
	for (const char *slash = path; (slash = strchr(slash + 1, '/')) != NULL;)
		mkdir(format("%.*s", (int)(slash - path), path),
		      0700); /* the write reports errors */
	text = json_dumps(object, JSON_INDENT(2));
	if (text == NULL)
		fail("cannot write %s: %s", path, strerror(ENOMEM));
	arena_defer(invocation.arena, free, text);
	text = format("%s\n", text);
	if ((rc = file_replace(path, text, strlen(text), FILE_KEEP_OWNER)) < 0)
		fail("cannot write %s: %s", path, strerror(-rc));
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
	int rc;

	if (path == NULL || lstat(path, &status) < 0)
		return;
	if (S_ISLNK(status.st_mode) && access(path, W_OK) == 0)
		save_object(path, pack("{}"));
	if ((rc = file_delete(path)) < 0)
		fail("cannot delete %s: %s", path, strerror(-rc));
}

/* Up to 0.6.0, the suffix was six random characters. A user's ".backup" has no capital. */
static bool is_temporary_suffix(const char *suffix)
{
	return fnmatch(FILE_TEMPORARY "??????", suffix, 0) == 0 ||
	       (fnmatch(".??????", suffix, 0) == 0 && fnmatch("*[[:upper:]]*", suffix, 0) == 0);
}

void logins_delete_temporary(void)
{
	const char *path = login_file(), *name;
	DIR *directory;

	if (path == NULL)
		return;
	if (access(path, F_OK) == 0)
		path = real_path(path);
	name = basename(format("%s", path));
	if ((directory = opendir(dirname(format("%s", path)))) == NULL)
		return;
	for (struct dirent *entry; (entry = readdir(directory)) != NULL;)
		if (strncmp(entry->d_name, name, strlen(name)) == 0 &&
		    is_temporary_suffix(entry->d_name + strlen(name)))
			delete_file(format("%s%s", path, entry->d_name + strlen(name)));
	closedir(directory);
}
