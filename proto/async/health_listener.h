/*
 * The health and metrics endpoint of a process: GET /livez /readyz /metrics /debug/tasks, and
 * /settledz and /targets where their hooks are there.
 *
 * It is for operators and orchestrators, on an address that users cannot reach. Small answers
 * only. Loop thread only.
 */
#pragma once

#include <stdio.h>

#include "proto/async/loop.h"

struct probe;

struct probe_hooks {
	/* Ready to serve? If not, write the reasons to `why`, one a line. A ready process may
	 * write there what it serves only in part. */
	bool (*ready)(void *arg, FILE *why);
	/* Set the gauges, then print all metrics, usually with metrics_print(out,
	 * "packhouse_x"). */
	void (*metrics)(void *arg, FILE *out);
	/* Print all tasks, usually with task_dump(). */
	void (*tasks)(void *arg, FILE *out);
	/* Ready, and may others of its kind be stopped now? Reasons as for ready(). Or NULL. */
	bool (*settled)(void *arg, FILE *why);
	/* Where all processes are scraped, as Prometheus reads it by HTTP; false: that is not
	 * known, and `out` says why. Or NULL. */
	bool (*targets)(void *arg, FILE *out);
	/* The HTTP status of /readyz?for=PURPOSE. Reasons as for ready(). Or NULL. */
	int (*ready_for)(void *arg, const char *purpose, FILE *why);
};

#define PROBE_SOCKETS_MAX 8

/*
 * Listen on "ADDR:PORT,…". `hooks` and arg must outlive it. -errno when an address cannot be
 * bound (logged); one of a family that this machine does not have is left out with a warning,
 * unless nothing is left.
 */
int probe_open(struct loop *l, const char *addresses, const struct probe_hooks *hooks,
	       void *arg, struct probe **out) MUST_CHECK;
/* Use a listening socket, which the probe owns from now on. */
struct probe *probe_open_socket(struct loop *l, int fd, const struct probe_hooks *hooks,
				void *arg);
/* Listen on more addresses, as above. `beside`: another process of this user may have them,
 * which says the same. */
int probe_listen(struct probe *p, const char *addresses, bool beside) MUST_CHECK;
/* Accept no new connections; answers in flight are finished. */
void probe_leave(struct probe *p);
void probe_close(struct probe *p);
