/*
 * Starts, restarts and stops the workers, on the parent's event loop.
 *
 * Signals come through a signalfd: they stay blocked in the parent, so that a child, forked
 * from within the loop at any time, starts without handlers of ours and unblocks them. A child
 * closes every file that is not its own before anything else: the parent's poll set, the
 * private listener and the channels of the other workers must not live on in it.
 *
 * A worker that dies is replaced after a back-off: 0.1 s at first, doubled up to 5 s as long as
 * the new ones live less than YOUNG_WORKER_MS.
 */
#include "gateway/process/parent.h"

#include <malloc.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include "gateway/auth/imported_secret.h"
#include "gateway/auth/rate_table.h"
#include "gateway/dispatch/symptoms.h"
#include "gateway/net/conn_counts.h"
#include "gateway/probe/prober.h"
#include "gateway/process/confine.h"
#include "gateway/process/health.h"
#include "gateway/process/parent_private.h"
#include "metadb/cluster/gateway_key.h"
#include "metadb/pg/router.h"
#include "metadb/registry/auth_cache.h"
#include "proto/base/log.h"
#include "proto/base/metrics.h"
#include "proto/settings/process.h"
#include "storage/client/cache.h"

constexpr int BACKOFF_FIRST_MS = 100;
constexpr int BACKOFF_LAST_MS = 5000;
constexpr int YOUNG_WORKER_MS = 10000;
#define STOP_GRACE_MS                                                           \
	6000 /* beyond gateway.drain_timeout: the workers end themselves before \
	      */

static void signal_set(sigset_t *out)
{
	sigemptyset(out);
	sigaddset(out, SIGCHLD);
	sigaddset(out, SIGTERM);
	sigaddset(out, SIGINT);
	sigaddset(out, SIGHUP);
}

static int compare(const void *a, const void *b)
{
	return *(const int *)a - *(const int *)b;
}

/* In the child: close everything but stdio, the listeners, its channel and position_fd. */
static void close_other_files(const struct listen_set *listeners, int channel, int position_fd)
{
	int keep[LISTEN_MAX + 2];
	unsigned count = 0;
	unsigned from = 3;

	for (unsigned i = 0; i < listeners->count; i++)
		keep[count++] = listeners->fd[i];
	keep[count++] = channel;
	if (position_fd >= 0)
		keep[count++] = position_fd;
	qsort(keep, count, sizeof(keep[0]), compare);
	for (unsigned i = 0; i < count; i++) {
		if ((unsigned)keep[i] > from)
			close_range(from, (unsigned)keep[i] - 1, 0);
		from = (unsigned)keep[i] + 1;
	}
	close_range(from, ~0u, 0);
}

[[noreturn]] static void child(struct parent *p, int index, int channel, pid_t parent)
{
	struct listen_set listeners = p->listeners;
	sigset_t all;

	close_other_files(&listeners, channel, p->position_fd);
	/* Ctrl-C reaches the whole group: the parent decides what it means. */
	signal(SIGINT, SIG_IGN);
	signal_set(&all);
	sigdelset(&all, SIGHUP); /* these two when the worker listens to them */
	sigdelset(&all, SIGTERM);
	sigprocmask(SIG_UNBLOCK, &all, NULL);
	if (getppid() != parent)
		_exit(1);
	gateway_confine_worker();
	exit(worker_run(index, listeners.fd, listeners.count, channel, &p->shared));
}

static void on_channel(void *arg, int)
{
	parent_read_channel(arg);
}

static void start(struct worker_slot *w)
{
	struct parent *p = w->parent;
	pid_t self = getpid();
	int ends[2];
	int rc = channel_pair(ends);

	if (rc < 0)
		fatal("cannot create a channel to a worker: %s", err_text(rc));
	w->pid = fork();
	if (w->pid < 0)
		fatal("cannot start a worker: %s", err_text(-errno));
	if (w->pid == 0)
		child(p, w->index, ends[1], self);
	close(ends[1]);
	w->channel = ends[0];
	snprintf(w->why, sizeof(w->why), WORKER_STARTING);
	w->parent->shared.alive_ms[w->index] = w->started_ms = clock_now_ms();
	watch_init(&w->watch, p->loop, w->channel, on_channel, w);
	watch_want(&w->watch, WATCH_READ);
	log_info("worker started", "worker=%d pid=%d", w->index, (int)w->pid);
}

static void on_again(void *arg)
{
	start(arg);
}

void parent_take_message(struct worker_slot *w, const struct channel_message *m)
{
	if (m->kind != CHANNEL_READY)
		return;
	memcpy(w->why, m->text, m->len + 1);
	parent_note_ready(w->parent);
	parent_check_takeover(w->parent);
}

void parent_read_channel(struct worker_slot *w)
{
	struct channel_message m;
	int rc;

	while ((rc = channel_receive(w->channel, &m)) > 0)
		parent_take_message(w, &m);
	/* Closed: SIGCHLD tells the rest. */
	if (rc < 0)
		watch_want(&w->watch, 0);
}

static bool any_worker(const struct parent *p)
{
	for (unsigned i = 0; i < p->count; i++)
		if (p->slot[i].pid != 0)
			return true;
	return false;
}

static void log_death(const struct worker_slot *w, int status)
{
	if (WIFSIGNALED(status))
		log_error("worker died", "worker=%d pid=%d signal=%d", w->index, (int)w->pid,
			  WTERMSIG(status));
	else
		log_at(w->parent->stopping && WEXITSTATUS(status) == 0 ? LOG_INFO : LOG_ERROR,
		       "worker exited", "worker=%d pid=%d code=%d", w->index, (int)w->pid,
		       WEXITSTATUS(status));
}

static void worker_exited(struct worker_slot *w, int status)
{
	struct parent *p = w->parent;
	bool young = clock_now_ms() - w->started_ms < YOUNG_WORKER_MS;

	log_death(w, status);
	if (status != 0)
		p->exit_code = 1;
	w->pid = 0;
	if (p->shared.counts != NULL)
		conn_counts_clear(p->shared.counts, (unsigned)w->index - 1);
	watch_fini(&w->watch);
	close(w->channel);
	snprintf(w->why, sizeof(w->why), WORKER_DIED);
	if (p->stopping) {
		if (!any_worker(p))
			loop_stop(p->loop);
		return;
	}
	w->backoff_ms = young && w->backoff_ms > 0 ? 2 * w->backoff_ms : BACKOFF_FIRST_MS;
	if (w->backoff_ms > BACKOFF_LAST_MS)
		w->backoff_ms = BACKOFF_LAST_MS;
	timer_start(&w->again, w->backoff_ms);
}

static void reap_workers(struct parent *p)
{
	pid_t pid;
	int status;

	while ((pid = waitpid(-1, &status, WNOHANG)) > 0)
		for (unsigned i = 0; i < p->count; i++)
			if (p->slot[i].pid == pid)
				worker_exited(&p->slot[i], status);
}

void parent_tell_workers(const struct parent *p, int signo)
{
	for (unsigned i = 0; i < p->count; i++)
		if (p->slot[i].pid != 0)
			kill(p->slot[i].pid, signo);
}

static void on_deadline(void *arg)
{
	struct parent *p = arg;

	log_error("workers did not exit in time; killing them", NULL);
	p->exit_code = 1;
	parent_tell_workers(p, SIGKILL);
}

void parent_end(struct parent *p)
{
	p->stopping = true;
	p->exit_code = 0;
	timer_stop(&p->delay);
	parent_leave_handover(p);
	listen_close(&p->listeners);
	for (unsigned i = 0; i < p->count; i++)
		timer_stop(&p->slot[i].again);
	timer_start(&p->deadline, p->set->gateway_drain_timeout + STOP_GRACE_MS);
	if (!any_worker(p))
		loop_stop(p->loop);
}

static void drain(void *arg)
{
	struct parent *p = arg;
	bool alone = p->predecessor.channel < 0 && p->successor.channel < 0;

	if (alone) /* otherwise the other gateway serves the sockets */
		listen_reject_new(&p->listeners);
	p->last_key_user = alone;
	parent_tell_workers(p, SIGTERM);
	parent_end(p);
}

static void stop_at_once(struct parent *p)
{
	log_warn("stopping immediately", NULL);
	parent_tell_workers(p, SIGKILL);
	if (!p->stopping)
		parent_end(p);
}

static void stop(struct parent *p)
{
	if (p->signalled) {
		stop_at_once(p);
		return;
	}
	log_info("stopping", NULL);
	p->signalled = true;
	if (p->stopping) /* a successor serves */
		return;
	if (p->set->gateway_drain_delay > 0 && p->predecessor.channel < 0)
		timer_start(&p->delay, p->set->gateway_drain_delay);
	else
		drain(p);
}

static void on_signals(void *arg, int)
{
	struct signalfd_siginfo info;
	struct parent *p = arg;

	while (read(p->signal_fd, &info, sizeof(info)) == sizeof(info))
		if (info.ssi_signo == SIGCHLD)
			reap_workers(p);
		else if (info.ssi_signo == SIGHUP)
			parent_read_certificate(p);
		else
			stop(p);
}

static void watch_signals(struct parent *p)
{
	sigset_t set;

	signal_set(&set);
	sigprocmask(SIG_BLOCK, &set, NULL);
	signal(SIGPIPE, SIG_IGN);
	signal(SIGCHLD, SIG_DFL);
	p->signal_fd = signalfd(-1, &set, SFD_NONBLOCK | SFD_CLOEXEC);
	if (p->signal_fd < 0)
		fatal("cannot set up signal handling: %s", err_text(-errno));
	watch_init(&p->signals, p->loop, p->signal_fd, on_signals, p);
	watch_want(&p->signals, WATCH_READ);
}

static int open_all(struct parent *p)
{
	int rc = parent_open_certificate(p);

	if (rc == 0)
		rc = parent_open_sockets(p);
	watch_signals(p); /* before the pid file is written */
	if (rc == 0 && p->predecessor.channel < 0)
		rc = parent_announce(p);
	return rc;
}

static void serve(struct parent *p)
{
	timer_init(&p->delay, p->loop, drain, p);
	timer_init(&p->deadline, p->loop, on_deadline, p);
	p->count = (unsigned)p->set->gateway_workers;
	p->slot = xcalloc(p->count, sizeof(*p->slot));
	metrics_setup((int)p->count + 1);
	symptoms_setup();
	prober_setup();
	health_setup(p->count);
	auth_cache_setup((size_t)p->set->gateway_auth_cache);
	imported_secret_setup();
	p->position_fd = p->set->database_read_urls[0] != '\0' ? read_standbys_setup() : -1;
	p->shared.alive_ms = shared_memory_new((p->count + 1) * sizeof(*p->shared.alive_ms));
	if (p->set->gateway_connections_per_address > 0)
		p->shared.counts =
			conn_counts_new(p->count, (unsigned)p->set->gateway_connections);
	if (p->set->gateway_rate_per_caller > 0 || p->set->gateway_rate_per_address > 0)
		p->shared.rates = rate_table_new();
	p->shared.cache = (struct cache_dir){.path = p->set->gateway_cache_dir,
					     .size = (uint64_t)p->set->gateway_cache_size,
					     .ttl_ms = p->set->gateway_cache_ttl,
					     .keeps_pushes = p->set->gateway_cache_pushes};
	chunk_cache_create(&p->shared.cache);
	for (unsigned i = 0; i < p->count; i++) {
		p->slot[i].parent = p;
		p->slot[i].index = (int)i + 1;
		timer_init(&p->slot[i].again, p->loop, on_again, &p->slot[i]);
		start(&p->slot[i]);
	}
	log_info(p->predecessor.channel < 0 ? "serving" : "getting ready to take over",
		 "addresses=%s port=%lld workers=%u tls=%s", p->set->gateway_bind,
		 (long long)p->set->gateway_port, p->count,
		 p->shared.tls != NULL ? "yes" : "no");
	loop_run(p->loop);
	for (unsigned i = 0; i < p->count; i++)
		timer_fini(&p->slot[i].again);
	timer_fini(&p->delay);
	timer_fini(&p->deadline);
	free(p->slot);
	if (p->last_key_user && p->set->cluster_key_temporary &&
	    p->set->cluster_key_file[0] != '\0' && p->set->site_name[0] == '\0')
		gateway_key_retire(p->set->cluster_key_file, p->set->gateway_name);
	log_info("stopped", NULL);
}

int parent_run(void)
{
	/* Static: a child leaves it behind, with all it points to. */
	static struct parent p = {.private = -1,
				  .predecessor.channel = -1,
				  .successor = {.listener = -1, .channel = -1}};
	int rc;

	p.set = settings();
	p.loop = loop_new();
	rc = open_all(&p);
	malloc_trim(0); /* this process has no buffer pool that would do it later */
	if (rc == 0)
		serve(&p);
	parent_leave_handover(&p);
	watch_fini(&p.signals);
	close(p.signal_fd);
	probe_close(p.probe);
	listen_close(&p.listeners);
	parent_close_certificate(&p);
	conn_counts_free(p.shared.counts);
	rate_table_free(p.shared.rates);
	chunk_cache_destroy(&p.shared.cache);
	loop_free(p.loop);
	process_remove_pidfile();
	return rc < 0 ? 1 : p.exit_code;
}
