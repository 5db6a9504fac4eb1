/*
 * The next run learns its history from one variable in the environment, because the disk may be
 * unable to store it.
 *
 * LMDB maps the index, so a read error or a damaged page raises a signal. The first failure may
 * be a brief read error, and a rebuild reads the whole disk. The index is therefore rebuilt
 * only if it fails again.
 */
#include "storage/daemon/restart.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "proto/async/loop.h"
#include "proto/base/log.h"
#include "storage/chunkstore/chunkstore.h"

#define VARIABLE "STORAGE_RESTARTS"
constexpr int COUNT_MAX = 9;	  /* the value has one digit for each count */
constexpr int STABLE_MS = 600000; /* a run that is healthy for this long clears the history */

static char **arguments;
static char history[] = VARIABLE "=00";
static char *const digits = history + sizeof(VARIABLE);
static _Atomic unsigned restarts, index_failures;
static _Atomic bool disabled;
static int64_t started_ms;
static struct sigaction previous[NSIG];

void restart_note_healthy(void)
{
	if (clock_now_ms() - started_ms >= STABLE_MS)
		restarts = index_failures = 0;
}

void restart_disable(void)
{
	disabled = true;
}

unsigned restart_count(void)
{
	return restarts;
}

bool restart_rebuilds_index(void)
{
	return index_failures > 1;
}

void restart_now(bool index_failed)
{
	sigset_t none;

	digits[0] = (char)('0' + MIN(restarts + 1, COUNT_MAX));
	digits[1] = (char)(!index_failed ? '0' : index_failures == 1 ? '2' : '1');
	sigemptyset(&none);
	pthread_sigmask(SIG_SETMASK, &none, NULL);
	execv("/proc/self/exe", arguments);
	log_error("cannot restart the daemon", "err=\"%s\"", err_text(-errno));
}

/* Any other crash is repeated with the previous handler when this one returns. */
static void on_crash(int signo, siginfo_t *info, void *)
{
	if (chunkstore_in_index() && !disabled) {
		log_error("the index is damaged or unreadable; restarting the daemon",
			  "signal=%d", signo);
		restart_now(true);
	}
	sigaction(signo, &previous[signo], NULL);
	if (info->si_code <= 0) /* another process or abort() has sent it */
		(void)raise(signo);
}

void restart_setup(char **argv)
{
	static const int crashes[] = {SIGBUS, SIGSEGV, SIGABRT};
	struct sigaction action = {.sa_sigaction = on_crash, .sa_flags = SA_SIGINFO};
	const char *inherited = getenv(VARIABLE);

	arguments = argv;
	started_ms = clock_now_ms();
	if (inherited != NULL && strspn(inherited, "0123456789") == 2) {
		restarts = (unsigned)(inherited[0] - '0');
		index_failures = (unsigned)(inherited[1] - '0');
		prctl(PR_SET_NAME, program_invocation_short_name); /* it would be "exe" */
	}
	if (putenv(history) != 0)
		fatal("out of memory");
	for (size_t i = 0; i < countof(crashes); i++)
		sigaction(crashes[i], &action, &previous[crashes[i]]);
}
