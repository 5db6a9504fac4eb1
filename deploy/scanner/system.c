/* Thin wrappers around system calls. */
#include "deploy/scanner/system.h"

#include <fcntl.h>
#include <fts.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

static volatile sig_atomic_t stopping;

int64_t now_ms(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

static void on_stop_signal(int)
{
	stopping = 1;
}

void stop_on_signals(void)
{
	struct sigaction action = {.sa_handler = on_stop_signal};

	sigaction(SIGTERM, &action, NULL);
	sigaction(SIGINT, &action, NULL);
	signal(SIGCHLD, SIG_DFL);
	signal(SIGPIPE, SIG_IGN);
}

bool stop_requested(void)
{
	return stopping;
}

void sleep_ms(int64_t ms)
{
	for (int64_t end = now_ms() + ms; !stopping && (ms = end - now_ms()) > 0;)
		poll(NULL, 0, ms < 1000 ? (int)ms : 1000);
}

int make_directories(const char *path)
{
	char prefix[PATH_MAX];
	size_t len = strlen(path);

	if (len >= sizeof(prefix))
		return -ENAMETOOLONG;
	for (size_t i = 1; i <= len; i++) {
		if (i < len && path[i] != '/')
			continue;
		snprintf(prefix, sizeof(prefix), "%.*s", (int)i, path);
		if (access(prefix, F_OK) < 0 && mkdir(prefix, 0700) < 0 && errno != EEXIST)
			return -errno;
	}
	return 0;
}

static FTS *open_tree(const char *path)
{
	return fts_open((char *[]){(char *)path, NULL}, FTS_PHYSICAL | FTS_NOCHDIR, NULL);
}

int remove_tree(const char *path)
{
	FTS *tree = open_tree(path);
	int rc = 0;

	if (tree == NULL)
		return -errno;
	for (FTSENT *entry; (entry = fts_read(tree)) != NULL;) {
		if (entry->fts_info == FTS_D) /* a tool may have left it read-only */
			(void)chmod(entry->fts_accpath, 0700);
		else if (remove(entry->fts_accpath) < 0 && errno != ENOENT && rc == 0)
			rc = -errno;
	}
	fts_close(tree);
	return rc;
}

int reset_directory(const char *path)
{
	int rc = remove_tree(path);

	return rc < 0 ? rc : make_directories(path);
}

int64_t tree_bytes(const char *path)
{
	FTS *tree = open_tree(path);
	int64_t bytes = 0;

	if (tree == NULL)
		return 0;
	for (FTSENT *entry; (entry = fts_read(tree)) != NULL;)
		if (entry->fts_info == FTS_F)
			bytes += (int64_t)entry->fts_statp->st_blocks * 512;
	fts_close(tree);
	return bytes;
}

int lock_file(const char *path, int64_t wait_ms)
{
	int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	int64_t deadline = now_ms() + wait_ms;

	if (fd < 0)
		return -errno;
	while (flock(fd, LOCK_EX | LOCK_NB) < 0) {
		int rc = -errno;

		if (rc != -EWOULDBLOCK || stopping || now_ms() >= deadline) {
			close(fd);
			return rc;
		}
		sleep_ms(TICK_MS);
	}
	return fd;
}
