/*
 * Turns off core dumps, and restricts writes with proto/base/sandbox.h.
 *
 * PR_SET_DUMPABLE is not used, because it hides /proc/PID/{exe,fd,maps}, which `up`, `refresh`
 * and `status` read without root. Landlock already keeps confined servers from reading the
 * memory of other processes.
 */
#include "proto/settings/confine.h"

#include <dirent.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/arena.h"
#include "proto/base/log.h"
#include "proto/base/sandbox.h"
#include "proto/settings/log_limit.h"
#include "proto/settings/settings.h"

#define DUMP_FILTER "/proc/self/coredump_filter"
constexpr int LINKS_MAX = 64;
#define TEST_FILE "/proc/self/comm" /* an unconfined process can open and truncate it */

static const char *state = "off";

/*
 * With a limit of 1 byte, the kernel neither writes a file nor starts a crash handler, which a
 * limit of 0 would not prevent. The empty filter omits all memory from a dump that happens
 * anyway: to a socket, or because the hard limit is 0. Both survive execve().
 */
void confine_core_dumps(void)
{
	int fd;

	if (!settings()->confinement)
		return;
	(void)setrlimit(RLIMIT_CORE, &(struct rlimit){1, 1});
	if ((fd = open(DUMP_FILTER, O_WRONLY | O_CLOEXEC)) >= 0) {
		dprintf(fd, "0");
		close(fd);
	}
}

static bool dumps_omit_memory(void)
{
	FILE *in = fopen(DUMP_FILTER, "re");
	char filter[16];
	bool empty = in != NULL && fgets(filter, sizeof(filter), in) != NULL &&
		     strtoul(filter, NULL, 16) == 0;

	if (in != NULL)
		fclose(in);
	return empty;
}

bool confine_is_enforced(void)
{
	int fd = open(TEST_FILE, O_WRONLY | O_CLOEXEC);

	if (fd >= 0)
		close(fd);
	if (fd >= 0 || errno != EACCES || !sandbox_restricts_files())
		return false;
	state = truncate(TEST_FILE, 0) < 0 && dumps_omit_memory() ? "full" : "partial";
	return true;
}

static const char *directory_of(struct arena *a, const char *file)
{
	return file != NULL && *file != '\0' ? dirname(arena_strdup(a, file)) : NULL;
}

/* An operator may have moved a subdirectory to another disk. Servers cannot create links. */
static void add_links(struct arena *a, const char *directory, const char **out)
{
	DIR *d = directory != NULL ? opendir(directory) : NULL;
	const struct dirent *entry;
	struct stat st;

	if (d == NULL)
		return;
	for (size_t n = 0; n < LINKS_MAX && (entry = readdir(d)) != NULL;)
		if (fstatat(dirfd(d), entry->d_name, &st, AT_SYMLINK_NOFOLLOW) == 0 &&
		    S_ISLNK(st.st_mode))
			out[n++] = arena_printf(a, "%s/%s", directory, entry->d_name);
	closedir(d);
}

static bool can_create_file(struct arena *a, const char *directory)
{
	const char *path = arena_printf(a, "%s/.write-test", directory);
	int fd = open(path, O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);

	if (fd >= 0) {
		close(fd);
		unlink(path);
	}
	return fd >= 0;
}

/*
 * Landlock's rules match nothing on some shared file systems, such as 9p. A server may never
 * need to write to the other directories, so it exits only without its own.
 */
static void report_denial(const char *directory, bool own)
{
	log_error("confinement denies writes to a directory of this server, because Landlock "
		  "does not work on its file system; move it to a local file system, or set "
		  "confinement=off",
		  "directory=\"%s\"", directory);
	if (own)
		_exit(1);
}

static int restrict_writes(const struct confinement *c)
{
	struct arena *a = arena_new();
	const char *directories[] = {
		[LINKS_MAX] = c->directory,
		directory_of(a, c->files[0]),
		directory_of(a, c->files[1]),
		directory_of(a, c->files[2]),
		directory_of(a, log_limit_file()),
#ifdef PACKHOUSE_FAILPOINTS
		getenv("PACKHOUSE_FAILPOINTS"),
#endif
#ifdef PACKHOUSE_COVERAGE_DIR
		PACKHOUSE_COVERAGE_DIR,
#endif
	};
	bool writable[countof(directories)];
	int rc;

	add_links(a, c->directory, directories);
	for (size_t i = 0; i < countof(directories); i++)
		writable[i] = directories[i] != NULL && *directories[i] != '\0' &&
			      can_create_file(a, directories[i]);
	rc = sandbox_restrict_writes(directories, countof(directories));
	for (size_t i = 0; rc == 0 && i < countof(directories); i++)
		if (writable[i] && !can_create_file(a, directories[i]) && errno == EACCES)
			report_denial(directories[i], i == LINKS_MAX);
	arena_free(a);
	return rc;
}

void confine_process(const struct confinement *c)
{
	int rc;

	if (!settings()->confinement)
		return;
	confine_core_dumps();
	state = "unavailable";
	rc = restrict_writes(c);
	if (rc < 0)
		log_info("cannot restrict writes to the server's own directories; that needs "
			 "Landlock in the kernel and in any seccomp profile",
			 "why=\"%s\"", err_text(rc));
	else
		confine_is_enforced();
}

const char *confine_state(void)
{
	return state;
}
