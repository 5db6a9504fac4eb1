/*
 * A log that exceeds the limit is copied to NAME.old and truncated. Unlike a rename, this needs
 * no help from the other writers, such as PostgreSQL, and it does not disturb logrotate. Lines
 * that arrive between the end of the copy and the truncation are lost.
 *
 * A log far above the default limit was written by a release that had none. It is copied whole
 * to NAME.saved, which the next rotation does not replace, so that an upgrade loses no line.
 */
#include "proto/settings/log_limit.h"

#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <pthread.h>
#include <signal.h>
#include <string.h>
#include <sys/file.h>
#include <sys/param.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "proto/base/log.h"
#include "proto/settings/settings.h"

constexpr int DISK_SHARE = 512; /* divides the size of the file system, for the default limit */
constexpr int UNCHANGED_PAUSE_S = 5; /* between checks of logs that do not grow */

static char own_log[PATH_MAX], postgres_log[PATH_MAX];
static off_t limit;

static bool should_save_whole(int log, const struct stat *st)
{
	struct statvfs fs;

	return !settings_given("log.max_size") && st->st_size > 2 * limit &&
	       fstatvfs(log, &fs) == 0 && (off_t)(fs.f_bavail * fs.f_frsize / 2) > st->st_size;
}

/* A failure is ignored, because the log must also be truncated on a full disk. */
static void save_copy(int log, const char *path, const struct stat *st, bool whole)
{
	off_t at = whole ? 0 : MAX(st->st_size - 2 * limit, 0);
	char name[PATH_MAX + sizeof(".saved")];
	int old;

	snprintf(name, sizeof(name), "%s.%s", path, whole ? "saved" : "old");
	unlink(name);
	old = open(name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	if (old < 0)
		return;
	(void)fchmod(old, st->st_mode & 0640); /* the umask would exclude the log's group */
	while (at < st->st_size + limit && sendfile(old, log, &at, (size_t)limit) > 0)
		;
	close(old);
}

static void rotate(const char *path)
{
	struct stat st;
	int log = open(path, O_RDWR | O_NOFOLLOW | O_CLOEXEC);

	if (log < 0)
		return;
	/* Several processes watch the same file. */
	if (flock(log, LOCK_EX | LOCK_NB) == 0 && fstat(log, &st) == 0 && st.st_size > limit) {
		bool whole = should_save_whole(log, &st);

		save_copy(log, path, &st, whole);
		if (ftruncate(log, 0) < 0)
			log_warn("cannot truncate a log", "path=%s why=\"%s\"", path,
				 err_text(-errno));
		else if (whole)
			log_warn("saved an oversized log, which you can delete",
				 "path=%s.saved", path);
	}
	flock(log, LOCK_UN); /* a child process may have inherited the descriptor */
	close(log);
}

/* Returns the size that the log had. */
static off_t rotate_if_large(const char *path)
{
	struct stat st;

	if (lstat(path, &st) < 0)
		return 0;
	if (st.st_size > limit)
		rotate(path);
	return st.st_size;
}

static void *watch_logs(void *arg)
{
	pthread_setname_np(pthread_self(), "log limit");
	for (off_t before = -1, size;; before = size) {
		size = rotate_if_large(own_log) + rotate_if_large(postgres_log);
		sleep(size == before ? UNCHANGED_PAUSE_S : 1);
	}
	return arg;
}

const char *log_limit_file(void)
{
	struct stat st;

	memset(own_log, 0, sizeof(own_log));
	if (settings()->log_max_size == 0 || !(fcntl(STDERR_FILENO, F_GETFL) & O_APPEND) ||
	    fstat(STDERR_FILENO, &st) < 0 || !S_ISREG(st.st_mode) ||
	    readlink("/proc/self/fd/2", own_log, sizeof(own_log) - 1) < 0 || own_log[0] != '/')
		return NULL;
	return own_log;
}

void log_limit_start(void)
{
	char copy[PATH_MAX];
	sigset_t all, before;
	struct statvfs fs;
	pthread_t thread;

	limit = settings()->log_max_size;
	if (log_limit_file() == NULL)
		return;
	if (!settings_given("log.max_size") && statvfs(own_log, &fs) == 0 && fs.f_blocks > 0)
		limit = MIN(limit, (off_t)(fs.f_blocks * fs.f_frsize / DISK_SHARE));
	snprintf(copy, sizeof(copy), "%s", own_log);
	snprintf(postgres_log, sizeof(postgres_log), "%s/postgres.log", dirname(copy));
	sigfillset(&all);
	pthread_sigmask(SIG_SETMASK, &all, &before);
	if (pthread_create(&thread, NULL, watch_logs, NULL) != 0)
		fatal("cannot start the thread that enforces log.max_size");
	pthread_detach(thread);
	pthread_sigmask(SIG_SETMASK, &before, NULL);
}
