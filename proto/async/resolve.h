/*
 * Asynchronous host name resolution. Lookups run on a separate thread, so that slow DNS does
 * not block the event loop. Loop thread only.
 */
#pragma once

#include "proto/async/loop.h"
#include "proto/base/address.h"

#define RESOLVE_NAMES_MAX     16
#define RESOLVE_ADDRESSES_MAX 16 /* per name; further addresses are ignored */

struct resolved {
	unsigned count; /* 0 if the name does not exist or DNS did not respond */
	char numeric[RESOLVE_ADDRESSES_MAX][ADDRESS_HOST_MAX];
};

struct resolve;

/*
 * Resolves the names; a NULL entry yields no addresses. The loop calls done() once, with one
 * result per name, and then frees the lookup. Logs an error and returns NULL if no thread can
 * be started.
 */
struct resolve *resolve_begin(struct loop *l, const char *const *name, unsigned count,
			      void (*done)(void *arg, const struct resolved *found), void *arg);
/* done() will not be called. Never waits for DNS. */
void resolve_cancel(struct resolve *r);
