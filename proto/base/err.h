/*
 * Error codes of all functions: 0 is success, -errno comes from the system, own codes are below
 * -1000.
 *
 * Functions return int and are marked MUST_CHECK where ignoring the result is a bug. What must
 * never happen is an assert or fatal(). What may happen is an error code, logged once where it
 * is handled. Any thread.
 */
#pragma once

#include <assert.h>
#include <errno.h>
#include <stdcountof.h>
#include <stddef.h>

#define MUST_CHECK	       __attribute__((warn_unused_result))
#define PRINTF_LIKE(fmt, args) __attribute__((format(printf, fmt, args)))

enum err {
	/* PostgreSQL or a quorum of storage daemons is not available or too busy; try again. */
	ERR_UNAVAILABLE = -1001,
	/* It does not exist, according to the side that decides that. */
	ERR_NOT_FOUND = -1002,
	/* It exists already, or a concurrent change came first (a failed compare-and-set). */
	ERR_CONFLICT = -1003,
	/* Stored bytes failed a check. */
	ERR_CORRUPT = -1004,
	/* The bytes do not have the digest they were sent under. */
	ERR_BAD_DIGEST = -1005,
	/* The sender's cluster map is older than the receiver's. */
	ERR_STALE_EPOCH = -1006,
	/* The disk is at its floor of free space. */
	ERR_FULL = -1007,
	/* An fdatasync failed: the disk is read-only until the daemon is restarted. */
	ERR_POISONED = -1008,
	/* The other side sent something that the protocol does not allow. */
	ERR_PROTOCOL = -1009,
	/* A COMMIT was sent and its answer lost: it may or may not have happened. */
	ERR_UNKNOWN_OUTCOME = -1010,
	/* A number or size from outside is over its limit. */
	ERR_LIMIT = -1011,
	/* The text does not follow its grammar. */
	ERR_SYNTAX = -1012,
	/* The caller may not do this. */
	ERR_DENIED = -1013,
	/* The peer went away (connection closed or reset). */
	ERR_PEER_GONE = -1014,
	/* PostgreSQL was restored or replaced, and no operator has confirmed it (`adopt`). */
	ERR_NOT_ADOPTED = -1015,
	/* Cached authorization is out of date: look it up again. */
	ERR_STALE_RIGHTS = -1016,
	/* A precondition of the request (such as If-Match) does not hold. */
	ERR_PRECONDITION = -1017,
	/* A rule fixes the tag: it is neither moved nor deleted. */
	ERR_FIXED_TAG = -1018,
	/* A request to another registry failed. Its response has the reason. */
	ERR_UPSTREAM = -1019,
	/* Only a standby is available, and it exceeds database.standby_max_lag. */
	ERR_STANDBY_LAG = -1020,
};

/* A short English text for any code above or -errno; a static or thread-local string. */
const char *err_text(int code);

/* Print one line and abort: a broken invariant, or no memory left. */
[[noreturn]] void fatal(const char *fmt, ...) PRINTF_LIKE(1, 2);

/* malloc() and friends that never return NULL. Memory for requests is limited by budgets, so
 * running out of it is fatal. */
void *xmalloc(size_t size);
void *xcalloc(size_t count, size_t size);
/* Zeroed memory that stays shared with processes that are forked later. munmap() frees it. */
void *shared_memory_new(size_t size);
void *xrealloc(void *old, size_t size);
char *xstrdup(const char *text);
char *xasprintf(const char *fmt, ...) PRINTF_LIKE(1, 2);
