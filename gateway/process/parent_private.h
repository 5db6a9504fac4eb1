/*
 * Shared by parent.c (workers), health_listener.c (health and metrics) and parent_handover.c
 * (taking over from the previous gateway and handing over to the next) and
 * parent_certificate.c.
 */
#pragma once

#include <stdint.h>
#include <sys/types.h>

#include "gateway/net/listen.h"
#include "gateway/process/channel.h"
#include "gateway/process/worker_process.h"
#include "proto/async/health_listener.h"
#include "proto/async/loop.h"
#include "proto/settings/settings.h"

struct parent;

/* What the parent knows itself of a worker's readiness. */
#define WORKER_STARTING "starting\n"
#define WORKER_DIED	"died\n"

/* A worker's slot: it stays when the worker dies and another one takes its place. */
struct worker_slot {
	struct parent *parent;
	int index; /* 1… */
	pid_t pid; /* 0: none; then `again` is running, unless we stop */
	int channel;
	struct watch watch;
	char why[CHANNEL_TEXT_MAX + 1]; /* lines; empty: ready */
	int64_t started_ms;
	int64_t backoff_ms; /* before the next one is started */
	struct timer again;
};

/* The gateway that serves while this one gets ready; parent_handover.c. */
struct predecessor {
	int channel; /* −1: there is none, or we have taken over */
	struct watch watch;
	struct timer takeover_timer;
	int64_t since_ms;
	char taken[LISTEN_MAX + 1]; /* for TAKE: gateway/process/handover.h */
};

/* The gateway that will take over from this one. */
struct successor {
	int listener; /* −1: gateway.handover is empty, or no successor is accepted any more */
	struct watch watch;
	int channel; /* −1: none is getting ready */
	struct watch talk;
};

struct file_state {
	uint64_t device, inode;
	int64_t size, seconds, nanoseconds;
};

/* parent_certificate.c: certificate and key, as they were when they were read, and seen last.
 */
struct certificate_files {
	struct file_state read[2], seen[2];
	struct timer timer;
};

struct parent {
	struct loop *loop;
	const struct settings *set;
	struct listen_set listeners;
	int position_fd;	     /* from read_standbys_setup(), or -1 */
	struct worker_shared shared; /* workers inherit it */
	int private;		     /* socket of the private listener */
	struct probe *probe;	     /* NULL: the predecessor answers there */
	struct predecessor predecessor;
	struct successor successor;
	struct certificate_files certificate;
	int signal_fd;
	struct watch signals;
	struct timer delay;    /* gateway.drain_delay: told to stop, and serving all the same */
	struct timer deadline; /* while stopping */
	bool stopping;	       /* the workers drain, or are gone */
	bool signalled;	       /* to stop */
	bool was_ready;	       /* all workers have served at least pulls at the same time */
	bool last_key_user;    /* it stops, and no predecessor or successor has its key */
	int exit_code;
	unsigned count;
	struct worker_slot *slot;
};

/* parent.c: handle messages of a worker: all that wait, or one. */
void parent_read_channel(struct worker_slot *p);
void parent_take_message(struct worker_slot *p, const struct channel_message *m);

/* parent.c: wait for the workers to drain, then end. */
void parent_end(struct parent *p);
void parent_tell_workers(const struct parent *p, int signo);

/* parent_certificate.c: what is wrong is logged. */
int parent_open_certificate(struct parent *p) MUST_CHECK;
void parent_read_certificate(struct parent *p);
void parent_close_certificate(struct parent *p);

/* parent_handover.c: sockets of our own, or the predecessor's. What is wrong is logged. */
int parent_open_sockets(struct parent *p) MUST_CHECK;
/* Open the private listener and the handover socket, and write the pid file: at once when there
 * is no predecessor. */
int parent_announce(struct parent *p) MUST_CHECK;
/* A worker's readiness has changed: is it time to take over? */
void parent_check_takeover(struct parent *p);
/* Neither take over nor hand over any more. */
void parent_leave_handover(struct parent *p);

/* health_listener.c; a worker's readiness has changed: */
void parent_note_ready(struct parent *p);
extern const struct probe_hooks parent_hooks;
