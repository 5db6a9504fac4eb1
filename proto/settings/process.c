/*
 * The pid file is written under another name and then renamed, so that nobody reads half a
 * number.
 */
#include "proto/settings/process.h"

#include <limits.h>
#include <malloc.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "proto/base/log.h"
#include "proto/settings/settings.h"

/*
 * The parent should see that a signal ended this process, so restore the default action and
 * raise the signal again. That does not work for process 1: the kernel drops its signals
 * without a handler, so it exits with the usual status.
 */
static void on_end_signal(int signo)
{
	sigset_t set;

	signal(signo, SIG_DFL);
	sigemptyset(&set);
	sigaddset(&set, signo);
	raise(signo);
	pthread_sigmask(SIG_UNBLOCK, &set, NULL);
	_exit(128 + signo);
}

void process_begin(void)
{
	struct sigaction action = {.sa_handler = on_end_signal};
	sigset_t set;

	sigemptyset(&set);
	sigaddset(&set, SIGTERM);
	sigaddset(&set, SIGINT);
	sigaction(SIGTERM, &action, NULL);
	sigaction(SIGINT, &action, NULL);
	/* Only process 1 inherits orphans. LeakSanitizer waits for a child, and would warn. */
	if (getpid() == 1)
		signal(SIGCHLD, SIG_IGN);
	/* The parent process may have blocked them. */
	sigprocmask(SIG_UNBLOCK, &set, NULL);
}

void process_log_open(const char *name)
{
	enum log_level level;

	if (log_level_parse(settings()->log_level, &level) < 0) {
		fprintf(stderr,
			"log.level: \"%s\" is invalid; expected debug, info, warn "
			"or error\n",
			settings()->log_level);
		exit(2);
	}
	log_use_json(strcmp(settings()->log_format, "json") == 0);
	log_open(name, level);
}

void process_tune_malloc(int arenas)
{
	mallopt(M_ARENA_MAX, arenas);
	/* Without fast bins, the thread that frees a large document also merges its chunks.
	 * Otherwise the event loop does that in its next malloc(), for tens of milliseconds. */
	mallopt(M_MXFAST, 0);
	mallopt(M_MMAP_THRESHOLD, 32 << 20);
	mallopt(M_TRIM_THRESHOLD, 64 << 20);
}

long process_raise_file_limit(void)
{
	struct rlimit r;

	if (getrlimit(RLIMIT_NOFILE, &r) < 0)
		return 0;
	r.rlim_cur = r.rlim_max;
	if (setrlimit(RLIMIT_NOFILE, &r) < 0)
		log_warn("cannot raise the open file limit", "why=\"%s\"", err_text(-errno));
	return (long)r.rlim_cur;
}

static int write_pidfile(const char *path)
{
	char beside[PATH_MAX];
	FILE *out;
	int rc = 0;

	snprintf(beside, sizeof(beside), "%s.new", path);
	out = fopen(beside, "we");
	if (out == NULL)
		return -errno;
	if (fprintf(out, "%ld\n", (long)getpid()) < 0)
		rc = -EIO;
	if (fclose(out) != 0 && rc == 0)
		rc = -errno;
	if (rc == 0 && rename(beside, path) < 0)
		rc = -errno;
	return rc;
}

int process_write_pidfile(void)
{
	const char *path = settings()->pidfile;
	int rc;

	if (path[0] == '\0')
		return 0;
	rc = write_pidfile(path);
	if (rc < 0)
		log_error("cannot write the pid file", "path=%s why=\"%s\"", path,
			  err_text(rc));
	return rc;
}

static bool names_us(const char *path)
{
	FILE *in = fopen(path, "re");
	long pid = 0;
	bool ours;

	if (in == NULL)
		return false;
	ours = fscanf(in, "%ld", &pid) == 1 && pid == (long)getpid();
	fclose(in);
	return ours;
}

void process_remove_pidfile(void)
{
	const char *path = settings()->pidfile;

	if (path[0] != '\0' && names_us(path))
		(void)unlink(path);
}
