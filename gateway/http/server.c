/*
 * What the connections of a process share: accepting, the limit of their number, draining.
 *
 * Listening sockets are shared with the other workers: an accept that comes back with EAGAIN
 * means that another one was faster. One is accepted at a time, so that a burst of connections
 * spreads over the workers and a busy worker takes fewer. But one for each turn of the loop is
 * too few when all workers are busy: with hundreds of large pulls a turn takes a tenth of a
 * second, and the last of a thousand clients would wait until the others have left. So while
 * connections have waited for long, more are accepted. At the limit of connections the
 * listeners are not watched, and who comes waits in the kernel's backlog for this or another
 * worker.
 *
 * A TLS handshake costs memory before anybody has logged in, so handshakes have a limit of
 * their own. One too many ends the oldest: that hits clients that are slow on purpose, and
 * nobody can occupy all places for good.
 *
 * Closing a listening socket resets connections that wait in its backlog or whose TCP handshake
 * is under way. So when draining begins, all that wait are accepted; then, if there is any
 * traffic, the sockets stay open for LATE_MS. The parent keeps new connections away meanwhile
 * (listen_reject_new()).
 */
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include <arpa/inet.h>

#include "gateway/http/conn_private.h"
#include "gateway/net/tls.h"
#include "proto/base/address.h"
#include "proto/base/log.h"
#include "proto/base/metrics.h"

constexpr int PAUSE_MS = 200;
constexpr int LATE_MS = 200;   /* more than a round trip to most clients */
constexpr int QUEUED_MS = 50;  /* in the backlog: no worker has had time */
constexpr int ACCEPT_MAX = 64; /* in one turn */
/* Connections that may fill their whole send buffer, which is 4 MiB by default. */
constexpr int UNLIMITED_SOCKETS = 32;

static void on_pause_over(void *arg);
static void on_late_over(void *arg);
static void on_server_empty(void *arg);

struct http_server *http_server_new(struct loop *l, const struct http_limits *limits,
				    const struct http_service *service)
{
	struct http_server *s = xcalloc(1, sizeof(*s));

	s->loop = l;
	s->limits = *limits;
	s->service = *service;
	TAILQ_INIT(&s->conns);
	TAILQ_INIT(&s->handshaking);
	timer_init(&s->pause, l, on_pause_over, s);
	timer_init(&s->late, l, on_late_over, s);
	deferred_init(&s->empty, l, on_server_empty, s);
	return s;
}

static void close_listeners(struct http_server *s)
{
	for (unsigned i = 0; i < s->listeners; i++) {
		struct watch *w = &s->listener[i].watch;
		int fd = w->fd;

		watch_fini(w);
		close(fd);
	}
	s->listeners = 0;
}

void http_server_free(struct http_server *s)
{
	if (s == NULL)
		return;
	assert(s->count == 0);
	close_listeners(s);
	timer_fini(&s->pause);
	timer_fini(&s->late);
	deferred_cancel(&s->empty);
	free(s);
}

unsigned http_server_count(const struct http_server *s)
{
	return s->count;
}

bool http_server_draining(const struct http_server *s)
{
	return s->draining;
}

/* Accept as long as there is room and nothing speaks against it. */
static void watch_listeners(struct http_server *s)
{
	bool open = s->count < s->limits.connections && !timer_running(&s->pause);

	for (unsigned i = 0; i < s->listeners; i++)
		watch_want(&s->listener[i].watch, open ? WATCH_READ : 0);
}

static void on_pause_over(void *arg)
{
	watch_listeners(arg);
}

static void on_server_empty(void *arg)
{
	struct http_server *s = arg;

	if (s->count == 0 && s->on_empty != NULL)
		s->on_empty(s->empty_arg);
}

static void queue_if_empty(struct http_server *s)
{
	if (s->draining && s->count == 0 && s->listeners == 0)
		deferred_queue(&s->empty);
}

static void stop_listening(struct http_server *s)
{
	timer_stop(&s->late);
	close_listeners(s);
	queue_if_empty(s);
}

void server_remove_conn(struct http_server *s, struct http_conn *c)
{
	server_handshake_done(s, c);
	if (c->ticket != 0)
		s->admission.leave(s->admission.arg, c->ticket);
	TAILQ_REMOVE(&s->conns, c, link);
	s->count--;
	metric_set(M_HTTP_CONNECTIONS, s->count);
	if (s->count + 1 == s->limits.connections)
		watch_listeners(s);
	queue_if_empty(s);
}

void server_handshake_done(struct http_server *s, struct http_conn *c)
{
	if (!c->handshaking)
		return;
	c->handshaking = false;
	TAILQ_REMOVE(&s->handshaking, c, handshake_link);
	s->handshake_count--;
	metric_set(M_TLS_OPENING, s->handshake_count);
}

static void begin_handshake(struct http_server *s, struct http_conn *c)
{
	struct http_conn *oldest;
	unsigned held;

	c->handshaking = true;
	TAILQ_INSERT_TAIL(&s->handshaking, c, handshake_link);
	s->handshake_count++;
	metric_set(M_TLS_OPENING, s->handshake_count);
	if (s->handshake_count <= s->limits.handshakes)
		return;
	oldest = TAILQ_FIRST(&s->handshaking);
	metric_inc(M_HTTP_TURNED_OPENING);
	if (log_ratelimit_allow(&s->handshakes_told, &held))
		log_warn("too many concurrent TLS handshakes; closing the oldest",
			 "limit=%u remote=%s held_back=%u", s->limits.handshakes,
			 oldest->remote, held);
	conn_free(oldest);
}

static void serve(struct http_server *s, struct transport *t, const char *remote, bool exposed,
		  uint64_t ticket)
{
	struct http_conn *c = conn_new(s, t, remote);

	c->exposed = exposed;
	c->ticket = ticket;
	TAILQ_INSERT_TAIL(&s->conns, c, link);
	s->count++;
	metric_inc(M_HTTP_ACCEPTED);
	metric_set(M_HTTP_CONNECTIONS, s->count);
	if (s->draining)
		conn_begin_drain(c);
	if (t->ops->handshake_done != NULL)
		begin_handshake(s, c);
}

void http_server_serve(struct http_server *s, struct transport *t, const char *remote)
{
	serve(s, t, remote, false, 0);
}

/* Close with RST: no answer and no FIN, so nothing is kept for this connection. */
static void reset(int fd)
{
	struct linger at_once = {.l_onoff = 1, .l_linger = 0};

	(void)setsockopt(fd, SOL_SOCKET, SO_LINGER, &at_once, sizeof(at_once));
	close(fd);
}

static bool admitted(struct http_server *s, const struct sockaddr_storage *from,
		     uint64_t *ticket)
{
	*ticket = 0;
	return s->admission.enter == NULL || s->admission.enter(s->admission.arg, from, ticket);
}

static void remote_text(const struct sockaddr_storage *ss, char *buf)
{
	struct address a = {};

	if (ss->ss_family == AF_INET6) {
		const struct sockaddr_in6 *in6 = (const struct sockaddr_in6 *)ss;

		inet_ntop(AF_INET6, &in6->sin6_addr, a.host, sizeof(a.host));
		a.port = ntohs(in6->sin6_port);
	} else {
		const struct sockaddr_in *in4 = (const struct sockaddr_in *)ss;

		inet_ntop(AF_INET, &in4->sin_addr, a.host, sizeof(a.host));
		a.port = ntohs(in4->sin_port);
	}
	address_text(&a, buf);
}

/* A local client of a public address gets that same address as its own. */
static bool is_from_this_machine(int fd, const char *remote)
{
	struct sockaddr_storage ss = {};
	char own[ADDRESS_TEXT_MAX];

	if (address_is_loopback(remote))
		return true;
	if (getsockname(fd, (struct sockaddr *)&ss, &(socklen_t){sizeof(ss)}) < 0)
		return false;
	remote_text(&ss, own);
	return strncmp(own, remote, (size_t)(strrchr(own, ':') + 1 - own)) == 0;
}

/* Nothing was sent yet, so the kernel counts from the end of the TCP handshake. */
static unsigned ms_in_backlog(int fd)
{
	struct tcp_info info = {};
	socklen_t len = sizeof(info);

	(void)getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &len);
	return info.tcpi_last_data_sent;
}

/* 1: one was there, for *waited_ms; 0: none waits; −1: no accepting for a while. */
static int accept_one(struct http_server *s, int listener, unsigned *waited_ms)
{
	struct sockaddr_storage ss;
	socklen_t len = sizeof(ss);
	char remote[ADDRESS_TEXT_MAX];
	struct transport *t;
	uint64_t ticket;
	int one = 1;
	int fd = accept4(listener, (struct sockaddr *)&ss, &len, SOCK_NONBLOCK | SOCK_CLOEXEC);

	if (fd < 0 &&
	    (errno == EMFILE || errno == ENFILE || errno == ENOBUFS || errno == ENOMEM)) {
		log_warn("cannot accept a connection", "why=\"%s\" connections=%u",
			 err_text(-errno), s->count);
		timer_start(&s->pause, PAUSE_MS);
		watch_listeners(s);
		return -1;
	}
	if (fd < 0)
		return errno == ECONNABORTED || errno == EINTR;
	*waited_ms = ms_in_backlog(fd);
	if (!admitted(s, &ss, &ticket)) {
		reset(fd);
		return 1;
	}
	(void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &one, sizeof(one));
	remote_text(&ss, remote);
	t = s->tls != NULL ? transport_tls_new(s->loop, fd, s->tls)
			   : transport_plain_new(s->loop, fd);
	if (s->count >= UNLIMITED_SOCKETS)
		transport_limit_unsent(t, fd);
	serve(s, t, remote, s->tls == NULL && !is_from_this_machine(fd, remote), ticket);
	return 1;
}

static void on_listener(void *arg, int)
{
	struct http_listener *ln = arg;
	struct http_server *s = ln->server;

	for (int i = 0; i < ACCEPT_MAX; i++) {
		unsigned waited_ms = 0;

		/* Handshakes that were begun in a hurry must not end each other. */
		if (accept_one(s, ln->watch.fd, &waited_ms) <= 0 || waited_ms < QUEUED_MS ||
		    s->count >= s->limits.connections ||
		    s->handshake_count > s->limits.handshakes / 2)
			break;
	}
	if (s->count >= s->limits.connections)
		watch_listeners(s);
}

void http_server_use_tls(struct http_server *s, const struct tls *tls)
{
	s->tls = tls;
}

void http_server_use_admission(struct http_server *s, const struct http_admission *a)
{
	s->admission = *a;
}

void http_server_listen(struct http_server *s, int fd)
{
	struct http_listener *ln = &s->listener[s->listeners];

	assert(s->listeners < HTTP_LISTENERS_MAX);
	s->listeners++;
	ln->server = s;
	transport_configure_listener(fd);
	watch_init(&ln->watch, s->loop, fd, on_listener, ln);
	watch_listeners(s);
}

void http_server_stop_accepting(struct http_server *s)
{
	close_listeners(s);
}

static void accept_backlog(struct http_server *s)
{
	unsigned waited_ms;

	for (unsigned i = 0; i < s->listeners; i++)
		while (s->count < s->limits.connections &&
		       accept_one(s, s->listener[i].watch.fd, &waited_ms) > 0)
			;
}

static void on_late_over(void *arg)
{
	accept_backlog(arg);
	stop_listening(arg);
}

void http_server_drain(struct http_server *s, void (*on_empty)(void *arg), void *arg)
{
	struct http_conn *c;

	s->on_empty = on_empty;
	s->empty_arg = arg;
	s->draining = true;
	TAILQ_FOREACH(c, &s->conns, link)
		conn_begin_drain(c);
	accept_backlog(s);
	if (s->count > 0)
		timer_start(&s->late, LATE_MS);
	else
		stop_listening(s);
}

void http_server_abort(struct http_server *s)
{
	struct http_conn *c, *next;

	if (s->listeners > 0)
		stop_listening(s);
	for (c = TAILQ_FIRST(&s->conns); c != NULL; c = next) {
		next = TAILQ_NEXT(c, link);
		conn_abort(c);
	}
}
