/*
 * Serves GET requests on the read port:
 *
 *   request ──▶ thread: locate the data and load it into the page cache ──▶ response
 *
 * Responses are sent as they become ready, so one that waits for the disk delays no others. A
 * piece lives until its last byte is sent.
 *
 * Filling new pages of the page cache costs more CPU time than encrypting them, and many layers
 * are pulled only once. With cluster keys, the first read of a full-size piece therefore uses
 * direct I/O. So does the second, after which a gateway serves the piece from its chunk cache.
 *
 * A client's secret is a MAC of its public key, so no secrets need to be stored. It is sent
 * only over CURVE, and changes when the daemon restarts.
 */
#include "storage/daemon/read_port.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include <openssl/hmac.h>
#include <openssl/rand.h>

#include "proto/async/failpoint.h"
#include "proto/async/listener.h"
#include "proto/async/page_cache.h"
#include "proto/base/log.h"
#include "proto/base/metrics.h"
#include "proto/settings/settings.h"
#include "proto/wire/frame.h"
#include "proto/wire/stream.h"
#include "storage/daemon/keyring.h"
#include "storage/daemon/reads/recent_reads.h"
#include "storage/daemon/server.h"

constexpr int READERS_MAX = 4096;
constexpr int PIECES_MAX = 64; /* per reader; its connection is paused at this limit */
constexpr int BACKLOG = 1024;
constexpr int SWEEP_MS = 5000;
#define HANDSHAKE_MS peer_timeout_ms(10000)

struct reader {
	struct read_port *port;
	struct wire_stream *stream; /* NULL: disconnected; freed with its last piece */
	int64_t since_ms;
	unsigned pieces;
	TAILQ_ENTRY(reader) link;
};

struct read_port {
	struct server *server;
	struct watch watch;
	struct timer sweep_timer;
	unsigned char secret[STREAM_SECRET];
	struct stream_authenticator authenticator;
	uint16_t port;
	unsigned count;
	TAILQ_HEAD(, reader) readers;
	struct recent_reads recent;
};

struct piece {
	struct reader *reader;
	struct wire_request req;
	int64_t arrived_us, deadline_ms;
	struct work work;
	int rc;
	struct chunkstore_piece chunk;
	struct buf *direct; /* memory for a direct read, or NULL */
	struct wire_stream_out out;
};

static void free_if_idle(struct reader *r)
{
	if (r->stream == NULL && r->pieces == 0)
		free(r);
}

static void drop_reader(struct reader *r)
{
	struct wire_stream *stream = r->stream;

	r->stream = NULL;
	TAILQ_REMOVE(&r->port->readers, r, link);
	r->port->count--;
	r->pieces++; /* closing frees the unsent pieces */
	wire_stream_close(stream);
	r->pieces--;
	free_if_idle(r);
}

static void free_piece(struct piece *p)
{
	struct reader *r = p->reader;
	struct server *s = r->port->server;

	if (p->out.fd >= 0)
		chunkstore_unshare(s->store, p->out.fd);
	buf_unref(p->direct);
	free(p);
	s->jobs--;
	if (r->pieces-- == PIECES_MAX && r->stream != NULL)
		wire_stream_pause(r->stream, false);
	free_if_idle(r);
}

static void on_sent(struct wire_stream_out *o)
{
	free_piece((struct piece *)((char *)o - offsetof(struct piece, out)));
}

static void record_metrics(const struct piece *p)
{
	int64_t us = clock_now_us() - p->arrived_us;

	if (p->rc < 0)
		metric_inc(M_STORAGE_GET_FAILED);
	metric_add(M_STORAGE_BYTES_OUT, p->out.len);
	if (p->out.data != NULL)
		metric_add(M_STORAGE_BYTES_DIRECT, p->out.len);
	metric_observe_us(M_STORAGE_GET_TIME, us);
	if (p->req.rq[0] != '\0')
		client_latency_add(&p->reader->port->server->client_latency, us,
				   clock_now_ms());
}

static void send_response(struct piece *p, const char *text)
{
	uint32_t first = p->req.get.offset / WIRE_BLOCK;
	struct wire_reply reply = {.op = WIRE_GET,
				   .id = p->req.id,
				   .epoch = p->reader->port->server->epoch,
				   .status = p->rc};
	struct arena *a = arena_new();
	size_t len;
	void *head;

	snprintf(reply.text, sizeof(reply.text), "%s", text);
	if (p->rc == 0) {
		reply.got.gen = p->chunk.key.gen;
		reply.got.total = p->chunk.chunk_len;
		reply.got.crcs = chunk_blocks((uint32_t)p->out.len);
		memcpy(reply.got.crc, p->chunk.crcs + first, reply.got.crcs * sizeof(uint32_t));
	}
	record_metrics(p);
	head = frame_encode_reply(a, &reply, &len);
	wire_stream_send(p->reader->stream, head, len, &p->out);
	arena_free(a);
}

/* Returns false if the page cache must be used instead. */
static bool read_direct(struct wire_stream_out *o, unsigned char *to)
{
	size_t skip = o->offset % BUF_ALIGNMENT;

	if (page_cache_bypass(o->fd, true) &&
	    pread(o->fd, to, roundup(skip + o->len, BUF_ALIGNMENT),
		  (off_t)(o->offset - skip)) >= (ssize_t)(skip + o->len)) {
		o->data = to + skip;
		return true;
	}
	(void)page_cache_bypass(o->fd, false);
	return false;
}

static int read_piece(struct piece *p)
{
	const struct wire_get *get = &p->req.get;
	struct wire_stream_out *o = &p->out;
	struct chunk_key key = job_key(&get->pair);
	int rc = chunkstore_share(p->reader->port->server->store, &key, true, &p->chunk, &o->fd,
				  &o->offset);
	uint32_t left;

	if (rc < 0)
		return rc;
	if (get->offset >= p->chunk.chunk_len)
		return ERR_LIMIT;
	left = p->chunk.chunk_len - get->offset;
	o->len = get->length < left ? get->length : left;
	o->offset += get->offset;
	if (p->direct != NULL && read_direct(o, p->direct->data))
		return 0;
	return page_cache_fetch(o->fd, o->offset, o->len) ? 0 : ERR_CORRUPT;
}

static void run_read(struct work *work)
{
	struct piece *p = (struct piece *)((char *)work - offsetof(struct piece, work));

	if (clock_now_ms() >= p->deadline_ms) {
		p->rc = -ETIMEDOUT;
		return;
	}
	failpoint(FP_GET_BEFORE);
	p->rc = read_piece(p);
	if (p->rc < 0)
		p->out.len = 0;
}

static void on_read(struct work *work)
{
	struct piece *p = (struct piece *)((char *)work - offsetof(struct piece, work));

	if (p->reader->stream == NULL || p->rc == -ETIMEDOUT)
		free_piece(p);
	else
		send_response(p, "");
}

/* Returns false if the message is not a valid GET. */
static bool decode(struct piece *p, const struct zmsg *msg)
{
	struct arena *a = arena_new();
	int rc = frame_decode_request(a, msg->head, msg->head_len, &p->req);

	arena_free(a); /* a GET keeps nothing in the arena */
	return rc == 0 && p->req.op == WIRE_GET && p->req.get.length > 0;
}

static bool may_read(const struct server *s, const struct peer_key *key)
{
	return s->keyring == NULL || keyring_kind(s->keyring, key) != PEER_UNKNOWN;
}

static void on_message(void *arg, struct zmsg *msg)
{
	struct reader *r = arg;
	struct server *s = r->port->server;
	struct piece *p = xcalloc(1, sizeof(*p));

	if (!decode(p, msg) || !may_read(s, &msg->key)) {
		metric_inc(M_STORAGE_BAD_MESSAGES);
		free(p);
		drop_reader(r);
		return;
	}
	metric_inc(M_STORAGE_GET);
	p->reader = r;
	p->arrived_us = clock_now_us();
	p->deadline_ms = clock_now_ms() + p->req.deadline_ms;
	p->out = (struct wire_stream_out){.fd = -1, .done = on_sent};
	s->jobs++;
	if (++r->pieces == PIECES_MAX)
		wire_stream_pause(r->stream, true);
	if (!server_serves(s) || s->jobs > SERVER_JOBS_MAX) {
		p->rc = ERR_UNAVAILABLE;
		send_response(
			p,
			"the daemon is overloaded, is stopping, or has not joined a cluster");
	} else {
		if (s->keyring != NULL && p->req.get.length == WIRE_PIECE_MAX &&
		    recent_reads_add(&r->port->recent, &p->req.get))
			p->direct = buf_get_aligned(s->pool, BUF_SLOT);
		p->work = (struct work){.run = run_read, .done = on_read};
		thread_pool_submit(s->threads, &p->work);
	}
}

static void on_up(void *)
{
}

static void on_end(void *arg, int)
{
	drop_reader(arg);
}

static void add_reader(struct read_port *port, int fd)
{
	static const struct wire_stream_handler handler = {on_message, on_up, on_end};
	struct stream_side side = {.authenticator = &port->authenticator};
	struct wire_stream_options o = {.side = port->server->keyring != NULL ? &side : NULL};
	struct reader *r = xcalloc(1, sizeof(*r));

	r->port = port;
	r->since_ms = clock_now_ms();
	r->stream =
		wire_stream_new(port->server->loop, port->server->pool, fd, &o, &handler, r);
	TAILQ_INSERT_TAIL(&port->readers, r, link);
	port->count++;
}

static void on_client(void *arg, int)
{
	struct read_port *port = arg;
	int fd;

	while ((fd = accept4(port->watch.fd, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC)) >= 0) {
		if (port->count < READERS_MAX)
			add_reader(port, fd);
		else
			close(fd);
	}
	/* Out of descriptors. Pause accepting, or the event would fire continuously. */
	if (errno == EMFILE || errno == ENFILE)
		watch_want(&port->watch, 0);
}

/* Drops connections whose handshake has timed out, and resumes accepting. */
static void on_sweep_timer(void *arg)
{
	struct read_port *port = arg;
	struct reader *r, *next;
	int64_t now = clock_now_ms();

	for (r = TAILQ_FIRST(&port->readers); r != NULL; r = next) {
		next = TAILQ_NEXT(r, link);
		if (!wire_stream_up(r->stream) && now - r->since_ms > HANDSHAKE_MS)
			drop_reader(r);
	}
	watch_want(&port->watch, WATCH_READ);
	timer_start(&port->sweep_timer, SWEEP_MS);
}

static void derive_secret(const unsigned char own[STREAM_SECRET], const struct peer_key *key,
			  unsigned char out[STREAM_SECRET])
{
	unsigned len = STREAM_SECRET;

	if (HMAC(EVP_sha256(), own, STREAM_SECRET, key->bytes, sizeof(key->bytes), out, &len) ==
	    NULL)
		fatal("cannot compute the HMAC for a client");
}

static bool find_secret(void *arg, const struct peer_key *key, unsigned char out[STREAM_SECRET])
{
	const struct read_port *port = arg;

	if (!may_read(port->server, key))
		return false;
	derive_secret(port->secret, key, out);
	return true;
}

/* Returns a listening descriptor or -errno. *port receives the bound port. */
static int listen_at(const char *host, uint16_t *port)
{
	struct sockaddr_storage at;
	socklen_t len;
	int fd, rc = address_socket(host, *port, &at, &len);

	if (rc < 0)
		return rc;
	fd = listener_open(&at, len, BACKLOG, NULL, NULL);
	if (fd >= 0 && getsockname(fd, (struct sockaddr *)&at, &len) == 0)
		*port = address_socket_port(&at);
	return fd;
}

struct read_port *read_port_open(struct server *s)
{
	const char *host = settings()->storage_bind;
	uint16_t number = (uint16_t)settings()->storage_read_port;
	int fd = listen_at(host, &number);
	struct read_port *port;

	if (fd < 0) {
		log_warn("cannot listen on the read port; gateways on other machines will read "
			 "through the bulk port, which uses more CPU",
			 "address=%s storage.read_port=%u err=\"%s\"", host, number,
			 err_text(fd));
		return NULL;
	}
	port = xcalloc(1, sizeof(*port));
	port->server = s;
	port->port = number;
	port->authenticator = (struct stream_authenticator){find_secret, port};
	if (RAND_bytes(port->secret, sizeof(port->secret)) != 1)
		fatal("cannot generate random bytes");
	TAILQ_INIT(&port->readers);
	watch_init(&port->watch, s->loop, fd, on_client, port);
	timer_init(&port->sweep_timer, s->loop, on_sweep_timer, port);
	on_sweep_timer(port);
	return port;
}

void read_port_close(struct read_port *port)
{
	int fd;

	if (port == NULL)
		return;
	while (!TAILQ_EMPTY(&port->readers))
		drop_reader(TAILQ_FIRST(&port->readers));
	fd = port->watch.fd;
	watch_fini(&port->watch);
	timer_fini(&port->sweep_timer);
	close(fd);
	explicit_bzero(port->secret, sizeof(port->secret));
	free(port);
}

void read_port_offer(const struct read_port *port, const struct peer_key *key,
		     struct stream_offer *out)
{
	if (port == NULL)
		return;
	out->port = port->port;
	out->keyed = port->server->keyring != NULL && key->set;
	if (out->keyed)
		derive_secret(port->secret, key, out->secret);
}
