/*
 * Connection pools. Each is a libcurl multi handle whose sockets and timer run on the event
 * loop.
 *
 * The address guard and certificate verification run only when a connection is opened. Requests
 * therefore share a pool only if both would give the same result for them.
 */
#include <stdlib.h>
#include <string.h>

#include "proto/outgoing/outgoing_private.h"

constexpr long IDLE_CONNECTIONS_MAX = 64L;
constexpr int POOL_IDLE_MS = 60000;

struct pool_socket {
	struct pool *pool;
	struct transfer *transfer; /* if set, its `socket` points back */
	struct watch watch;
	int wanted; /* by libcurl */
	LIST_ENTRY(pool_socket) link;
};

static void run_curl(struct pool *p, curl_socket_t fd, int events)
{
	const CURLMsg *message;
	int count;

	if (curl_multi_socket_action(p->multi, fd, events, &count) == CURLM_OUT_OF_MEMORY)
		fatal("out of memory");
	while ((message = curl_multi_info_read(p->multi, &count)) != NULL) {
		void *transfer;

		curl_easy_getinfo(message->easy_handle, CURLINFO_PRIVATE, &transfer);
		transfer_finish(transfer, message->data.result);
	}
}

/* Back-pressure leaves the bytes in the kernel, whereas pausing libcurl would copy them. */
static void on_socket_ready(void *arg, int ready)
{
	struct pool_socket *s = arg;

	if (s->transfer != NULL && s->transfer->overflow_end > 0)
		watch_want(&s->watch, 0);
	else
		run_curl(s->pool, s->watch.fd,
			 (ready & WATCH_READ ? CURL_CSELECT_IN : 0) |
				 (ready & WATCH_WRITE ? CURL_CSELECT_OUT : 0));
}

void pool_resume(struct transfer *t)
{
	if (t->socket != NULL)
		watch_want(&t->socket->watch, t->socket->wanted);
}

void pool_receive(struct transfer *t)
{
	if (t->socket != NULL)
		run_curl(t->pool, t->socket->watch.fd, CURL_CSELECT_IN);
}

static void detach_socket(struct pool_socket *s)
{
	if (s == NULL || s->transfer == NULL)
		return;
	pool_resume(s->transfer);
	s->transfer->socket = NULL;
	s->transfer = NULL;
}

static void free_socket(struct pool_socket *s)
{
	s->wanted = 0;
	detach_socket(s);
	watch_fini(&s->watch);
	LIST_REMOVE(s, link);
	free(s);
}

static int on_socket_change(CURL *curl, curl_socket_t fd, int what, void *pool, void *socket)
{
	struct pool_socket *s = socket;
	struct pool *p = pool;
	void *transfer = NULL;

	if (what == CURL_POLL_REMOVE) {
		if (s != NULL)
			free_socket(s);
		return 0;
	}
	if (s == NULL) {
		s = xcalloc(1, sizeof(*s));
		s->pool = p;
		watch_init(&s->watch, p->outgoing->loop, fd, on_socket_ready, s);
		LIST_INSERT_HEAD(&p->sockets, s, link);
		curl_multi_assign(p->multi, fd, s);
	}
	s->wanted = (what & CURL_POLL_IN ? WATCH_READ : 0) |
		    (what & CURL_POLL_OUT ? WATCH_WRITE : 0);
	watch_want(&s->watch, s->wanted);
	/* While it connects, a transfer has several sockets. The last to change is the winner.
	 */
	detach_socket(s);
	curl_easy_getinfo(curl, CURLINFO_PRIVATE, &transfer);
	if (transfer != NULL) {
		struct transfer *t = transfer;

		detach_socket(t->socket);
		t->socket = s;
		s->transfer = t;
	}
	return 0;
}

static void on_curl_timer(void *pool)
{
	run_curl(pool, CURL_SOCKET_TIMEOUT, 0);
}

static int on_timer_change(CURLM *, long ms, void *pool)
{
	struct pool *p = pool;

	if (ms < 0)
		timer_stop(&p->curl_timer);
	else
		timer_start(&p->curl_timer, ms);
	return 0;
}

static void free_pool(void *pool)
{
	struct pool *p = pool;

	while (!LIST_EMPTY(&p->transfers))
		transfer_cancel(LIST_FIRST(&p->transfers));
	curl_multi_cleanup(p->multi);
	for (struct pool_socket *s = LIST_FIRST(&p->sockets), *next; s != NULL; s = next) {
		next = LIST_NEXT(s, link);
		free_socket(s);
	}
	timer_fini(&p->curl_timer);
	timer_fini(&p->expiry);
	LIST_REMOVE(p, link);
	free(p->guard.own);
	free(p->key);
	free(p);
}

static struct pool *new_pool(struct outgoing *o, const char *key, const char *networks,
			     const char *own)
{
	struct pool *p = xcalloc(1, sizeof(*p));

	if (guard_init(&p->guard, networks, own) < 0) {
		free(p);
		return NULL;
	}
	p->outgoing = o;
	p->key = xstrdup(key);
	p->multi = curl_multi_init();
	if (p->multi == NULL)
		fatal("cannot initialize libcurl");
	timer_init(&p->curl_timer, o->loop, on_curl_timer, p);
	timer_init(&p->expiry, o->loop, free_pool, p);
	curl_multi_setopt(p->multi, CURLMOPT_SOCKETFUNCTION, on_socket_change);
	curl_multi_setopt(p->multi, CURLMOPT_SOCKETDATA, p);
	curl_multi_setopt(p->multi, CURLMOPT_TIMERFUNCTION, on_timer_change);
	curl_multi_setopt(p->multi, CURLMOPT_TIMERDATA, p);
	curl_multi_setopt(p->multi, CURLMOPT_MAXCONNECTS, IDLE_CONNECTIONS_MAX);
	LIST_INSERT_HEAD(&o->pools, p, link);
	return p;
}

int pool_join(struct outgoing *o, struct transfer *t, const struct outgoing_request *request,
	      unsigned trust_version)
{
	const char *networks = request->networks != NULL ? request->networks : "";
	const char *own = request->own_addresses;
	const char *key = arena_printf(t->arena, "%u|%d|%d|%s|%s|%s", trust_version,
				       request->networks_only, request->skip_verify, networks,
				       own != NULL ? own : "-", request->pool_name ?: "");
	struct pool *p = LIST_FIRST(&o->pools);

	while (p != NULL && strcmp(p->key, key) != 0)
		p = LIST_NEXT(p, link);
	if (p == NULL)
		p = new_pool(o, key, networks, own);
	if (p == NULL)
		return ERR_SYNTAX;
	p->guard.networks_only = request->networks_only;
	timer_stop(&p->expiry);
	LIST_INSERT_HEAD(&p->transfers, t, link);
	t->pool = p;
	return 0;
}

void pool_start(struct transfer *t)
{
	curl_easy_setopt(t->curl, CURLOPT_PRIVATE, t);
	if (curl_multi_add_handle(t->pool->multi, t->curl) != CURLM_OK)
		fatal("cannot start a libcurl transfer");
	/* The timer would delay the request by a turn of the loop. */
	run_curl(t->pool, CURL_SOCKET_TIMEOUT, 0);
}

void pool_leave(struct transfer *t)
{
	struct pool *p = t->pool;

	curl_multi_remove_handle(p->multi, t->curl);
	detach_socket(t->socket);
	LIST_REMOVE(t, link);
	t->pool = NULL;
	if (LIST_EMPTY(&p->transfers))
		timer_start(&p->expiry, POOL_IDLE_MS);
}

struct outgoing *outgoing_new(struct loop *l)
{
	struct outgoing *o = xcalloc(1, sizeof(*o));

	if (curl_global_init(CURL_GLOBAL_DEFAULT) != CURLE_OK)
		fatal("cannot initialize libcurl");
	o->loop = l;
	return o;
}

void outgoing_free(struct outgoing *o)
{
	if (o == NULL)
		return;
	for (struct pool *p = LIST_FIRST(&o->pools), *next; p != NULL; p = next) {
		next = LIST_NEXT(p, link);
		free_pool(p);
	}
	trust_free_all(o);
	free(o);
	curl_global_cleanup();
}
