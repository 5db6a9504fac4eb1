/*
 * Resolves host names on a detached thread. The thread and the loop each hold a reference to
 * the lookup, so canceling never waits for an unresponsive DNS server.
 */
#include "proto/async/resolve.h"

#include <netdb.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include "proto/base/log.h"

struct resolve {
	atomic_int holders;
	int ended; /* an eventfd */
	struct watch watch;
	void (*done)(void *arg, const struct resolved *found);
	void *arg;
	unsigned count;
	char *name[RESOLVE_NAMES_MAX];
	struct resolved found[RESOLVE_NAMES_MAX];
};

static void resolve_unref(struct resolve *r)
{
	if (atomic_fetch_sub(&r->holders, 1) > 1)
		return;
	for (unsigned i = 0; i < r->count; i++)
		free(r->name[i]);
	close(r->ended);
	free(r);
}

/* ---- on the thread ---- */

static void resolve_name(const char *name, struct resolved *found)
{
	const struct addrinfo hints = {.ai_family = AF_UNSPEC, .ai_socktype = SOCK_STREAM};
	struct addrinfo *list = NULL;

	if (getaddrinfo(name, NULL, &hints, &list) != 0)
		return;
	for (struct addrinfo *a = list; a != NULL && found->count < RESOLVE_ADDRESSES_MAX;
	     a = a->ai_next)
		if (getnameinfo(a->ai_addr, a->ai_addrlen, found->numeric[found->count],
				ADDRESS_HOST_MAX, NULL, 0, NI_NUMERICHOST) == 0)
			found->count++;
	freeaddrinfo(list);
}

static void *resolve_main(void *arg)
{
	struct resolve *r = arg;

	for (unsigned i = 0; i < r->count; i++)
		if (r->name[i] != NULL)
			resolve_name(r->name[i], &r->found[i]);
	(void)eventfd_write(r->ended, 1);
	resolve_unref(r);
	return NULL;
}

/* ---- on the loop ---- */

static void on_ended(void *arg, int)
{
	struct resolve *r = arg;
	eventfd_t count;

	/* Unlike polling, reading takes the eventfd's lock, which makes the results visible. */
	(void)eventfd_read(r->ended, &count);
	watch_fini(&r->watch);
	r->done(r->arg, r->found);
	resolve_unref(r);
}

static int start_thread(struct resolve *r)
{
	pthread_attr_t detached;
	pthread_t thread;
	int rc;

	pthread_attr_init(&detached);
	pthread_attr_setdetachstate(&detached, PTHREAD_CREATE_DETACHED);
	rc = pthread_create(&thread, &detached, resolve_main, r);
	pthread_attr_destroy(&detached);
	return rc;
}

struct resolve *resolve_begin(struct loop *l, const char *const *name, unsigned count,
			      void (*done)(void *arg, const struct resolved *found), void *arg)
{
	struct resolve *r = xcalloc(1, sizeof(*r));
	int rc;

	assert(count <= RESOLVE_NAMES_MAX);
	r->holders = 2;
	r->done = done;
	r->arg = arg;
	r->count = count;
	r->ended = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	if (r->ended < 0)
		fatal("cannot create an eventfd");
	for (unsigned i = 0; i < count; i++)
		r->name[i] = name[i] != NULL ? xstrdup(name[i]) : NULL;
	rc = start_thread(r);
	if (rc != 0) {
		log_warn("cannot start a thread to resolve host names", "err=\"%s\"",
			 strerror(rc));
		r->holders = 1;
		resolve_unref(r);
		return NULL;
	}
	watch_init(&r->watch, l, r->ended, on_ended, r);
	watch_want(&r->watch, WATCH_READ);
	return r;
}

void resolve_cancel(struct resolve *r)
{
	if (r == NULL)
		return;
	watch_fini(&r->watch);
	resolve_unref(r);
}
