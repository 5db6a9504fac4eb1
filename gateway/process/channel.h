/*
 * Messages between a parent and its workers, and between the parents of two gateways, over
 * SOCK_SEQPACKET sockets, which keep messages whole.
 *
 * A message is one byte of kind, a text, and maybe open files. A worker reports changes of its
 * readiness, and dumps its tasks when asked. A closed channel means that the other process has
 * ended: a worker whose parent is gone ends, too. gateway/process/handover.h has the protocol
 * between two gateways.
 */
#pragma once

#include <stddef.h>
#include <sys/types.h>

#include "proto/base/err.h"

#define CHANNEL_TEXT_MAX  4096
#define CHANNEL_FILES_MAX 32

enum channel_kind {
	CHANNEL_READY = 'R',	/* worker: text empty when ready, otherwise why not, in lines */
	CHANNEL_DUMP = 'D',	/* parent: dump your tasks; worker: a piece of the dump */
	CHANNEL_DUMP_END = 'E', /* worker: end of the dump */
	CHANNEL_SERVE = 'V',	/* parent: accept connections; see struct worker_shared */
	CHANNEL_LEAVE = 'L',	/* parent: drain; another gateway accepts on all our sockets */
	/* between gateways */
	CHANNEL_ASK = 'A',
	CHANNEL_SOCKETS = 'S',
	CHANNEL_TAKE = 'T',
	CHANNEL_REFUSE = 'N',
};

/* A readiness line that begins so: pulls work, the rest does not. */
#define CHANNEL_READS_ONLY "reads only: "
/* The readiness line of a worker that drains. */
#define CHANNEL_STOPPING "stopping\n"

struct channel_message {
	enum channel_kind kind;
	size_t len;
	char text[CHANNEL_TEXT_MAX + 1]; /* ends in a NUL */
};

/* Open files that come or go with a message. */
struct channel_files {
	unsigned count;
	int fd[CHANNEL_FILES_MAX];
};

/* Two ends, close-on-exec and non-blocking. */
int channel_pair(int ends[2]) MUST_CHECK;

/* Send; text longer than CHANNEL_TEXT_MAX is cut. Waits up to timeout_ms for room. 0 or -errno.
 */
int channel_send(int fd, enum channel_kind kind, const char *text, size_t len,
		 int timeout_ms) MUST_CHECK;
/* With copies of these files. */
int channel_send_files(int fd, enum channel_kind kind, const char *text,
		       const struct channel_files *files, int timeout_ms) MUST_CHECK;
/* 1: a message; 0: none waits; ERR_PEER_GONE: the other side closed. */
int channel_receive(int fd, struct channel_message *out) MUST_CHECK;
/* The files, close-on-exec, are the caller's. */
int channel_receive_files(int fd, struct channel_message *out,
			  struct channel_files *files) MUST_CHECK;
