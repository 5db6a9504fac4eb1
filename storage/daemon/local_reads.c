/*
 * Serves location lookups for gateways on this machine. As for GET, a pool thread reads the
 * index and the record's header. A connection is not read while it has LOOKUPS_MAX lookups in
 * flight.
 */
#include "storage/daemon/local_reads.h"

#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "proto/async/failpoint.h"
#include "proto/async/page_cache.h"
#include "proto/base/log.h"
#include "proto/base/metrics.h"
#include "proto/settings/settings.h"
#include "proto/wire/local.h"
#include "storage/daemon/server.h"

constexpr int CLIENTS_MAX = 1024;
constexpr int LOOKUPS_MAX = 64;
constexpr int ACCEPT_RETRY_MS = 5000;

struct local_client {
	struct local_reads *reads;
	struct watch watch;
	unsigned lookups;
	atomic_bool disconnected; /* freed with its last lookup */
	TAILQ_ENTRY(local_client) link;
};

struct local_reads {
	struct server *server;
	struct watch watch;
	struct timer accept_retry;
	atomic_int fetching; /* threads that wait for the disk */
	int fetching_max;    /* leaves one thread for lookups of cached data */
	TAILQ_HEAD(, local_client) clients;
	unsigned count;
};

struct lookup {
	struct work work;
	struct local_client *local_client;
	int64_t arrived_us;
	int64_t found_us; /* after the lookup itself */
	struct local_request request;
	struct local_response response;
	int fd;
};

static void free_if_idle(struct local_client *a)
{
	if (a->disconnected && a->lookups == 0)
		free(a);
}

static void drop_client(struct local_client *a)
{
	int fd = a->watch.fd;

	watch_fini(&a->watch);
	close(fd);
	TAILQ_REMOVE(&a->reads->clients, a, link);
	a->reads->count--;
	a->disconnected = true;
	free_if_idle(a);
}

/* Prefetches a range, unless too many threads are already waiting for the disk. */
static void prefetch(struct local_reads *l, int fd, uint64_t offset, size_t len)
{
	if (atomic_fetch_add(&l->fetching, 1) < l->fetching_max)
		page_cache_fetch(fd, offset, len);
	atomic_fetch_sub(&l->fetching, 1);
}

static void run_lookup(struct work *work)
{
	struct lookup *l = (struct lookup *)((char *)work - offsetof(struct lookup, work));
	const struct local_request *q = &l->request;
	struct chunk_key key = job_key(&q->pair);
	struct local_response *a = &l->response;
	struct chunkstore_piece whole;

	failpoint(FP_GET_BEFORE);
	a->id = l->request.id;
	a->status = chunkstore_share(l->local_client->reads->server->store, &key, true, &whole,
				     &l->fd, &a->offset);
	l->found_us = clock_now_us();
	if (a->status < 0)
		return;
	a->gen = whole.key.gen;
	a->total = whole.chunk_len;
	memcpy(a->crc, whole.crcs, whole.blocks * sizeof(*a->crc));
	/* The prefetch is only a hint, so skip it if the client has disconnected. */
	if (!l->local_client->disconnected && q->offset < a->total &&
	    q->length <= a->total - q->offset)
		prefetch(l->local_client->reads, l->fd, a->offset + q->offset, q->length);
}

static void on_lookup(struct work *work)
{
	struct lookup *l = (struct lookup *)((char *)work - offsetof(struct lookup, work));
	struct local_client *a = l->local_client;
	struct server *s = a->reads->server;

	s->jobs--;
	a->lookups--;
	if (l->response.status < 0)
		metric_inc(M_STORAGE_SHARE_FAILED);
	client_latency_add(&s->client_latency, l->found_us - l->arrived_us, clock_now_ms());
	/*
	 * A client that does not read its responses is dropped, and falls back to the network.
	 */
	if (!a->disconnected &&
	    local_send(a->watch.fd, &l->response, sizeof(l->response), l->fd) < 0)
		drop_client(a);
	else if (!a->disconnected)
		watch_want(&a->watch, WATCH_READ);
	else
		free_if_idle(a);
	if (l->fd >= 0)
		chunkstore_unshare(s->store, l->fd);
	free(l);
}

static void start_lookup(struct local_client *a, const struct local_request *q)
{
	struct server *s = a->reads->server;
	struct lookup *l;

	metric_add(M_STORAGE_LOCAL_READS, q->reads);
	metric_add(M_STORAGE_BYTES_OUT, q->bytes);
	if (q->id == 0)
		return;
	metric_inc(M_STORAGE_SHARE);
	l = xcalloc(1, sizeof(*l));
	l->local_client = a;
	l->arrived_us = clock_now_us();
	l->request = *q;
	l->fd = -1;
	l->work = (struct work){.run = run_lookup, .done = on_lookup};
	s->jobs++;
	a->lookups++;
	thread_pool_submit(s->threads, &l->work);
}

static void on_request(void *arg, int)
{
	struct local_client *a = arg;
	struct server *s = a->reads->server;

	while (a->lookups < LOOKUPS_MAX) {
		struct local_request q;
		int fd, rc = local_receive(a->watch.fd, &q, sizeof(q), &fd);

		if (fd >= 0)
			close(fd);
		if (rc == -EAGAIN)
			return;
		if (rc < 0 || !server_serves(s) || s->jobs > SERVER_JOBS_MAX) {
			drop_client(a);
			return;
		}
		start_lookup(a, &q);
	}
	watch_want(&a->watch, 0);
}

static void on_accept(void *arg, int)
{
	struct local_reads *l = arg;
	int fd;

	while ((fd = local_accept(l->watch.fd)) >= 0 || fd == ERR_DENIED) {
		struct local_client *a;

		if (fd == ERR_DENIED)
			continue;
		if (l->count >= CLIENTS_MAX) {
			close(fd);
			continue;
		}
		a = xcalloc(1, sizeof(*a));
		a->reads = l;
		watch_init(&a->watch, l->server->loop, fd, on_request, a);
		watch_want(&a->watch, WATCH_READ);
		TAILQ_INSERT_TAIL(&l->clients, a, link);
		l->count++;
	}
	if (fd == -EAGAIN || fd == -EINTR || fd == -ECONNABORTED)
		return;
	/* Out of descriptors. Stop watching, or the event would fire continuously. */
	log_warn("cannot accept more local readers; new gateways on this machine will read "
		 "over the network",
		 "err=\"%s\"", err_text(fd));
	watch_want(&l->watch, 0);
	timer_start(&l->accept_retry, ACCEPT_RETRY_MS);
}

static void on_accept_retry(void *arg)
{
	struct local_reads *l = arg;

	watch_want(&l->watch, WATCH_READ);
}

struct local_reads *local_reads_open(struct server *s)
{
	struct local_reads *l;
	int fd;

	if (!settings()->storage_local_reads)
		return NULL;
	fd = local_listen(s->uuid);
	if (fd < 0) {
		log_warn("local reads are unavailable; gateways on this machine will read over "
			 "the network",
			 "err=\"%s\"", err_text(fd));
		return NULL;
	}
	l = xcalloc(1, sizeof(*l));
	l->server = s;
	l->fetching_max = (int)settings()->storage_threads - 1;
	TAILQ_INIT(&l->clients);
	timer_init(&l->accept_retry, s->loop, on_accept_retry, l);
	watch_init(&l->watch, s->loop, fd, on_accept, l);
	watch_want(&l->watch, WATCH_READ);
	return l;
}

void local_reads_close(struct local_reads *l)
{
	int fd;

	if (l == NULL)
		return;
	while (!TAILQ_EMPTY(&l->clients))
		drop_client(TAILQ_FIRST(&l->clients));
	fd = l->watch.fd;
	watch_fini(&l->watch);
	timer_fini(&l->accept_retry);
	close(fd);
	free(l);
}
