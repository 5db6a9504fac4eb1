/*
 * Connections of users: accepted, read, answered, kept alive, closed.
 *
 * Callbacks on the event loop drive a connection; each request becomes a struct http_stream,
 * which a task of its own handles (gateway/http/stream.h). Body bytes are read from the socket
 * straight into the reader's memory, answers are written straight from the sender's; a
 * connection without a request holds no buffer. States and time-outs: conn.c. A connection
 * whose TLS handshake chose HTTP/2 is handed to gateway/http/http2.h. Loop thread only.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "gateway/http/stream.h"
#include "gateway/net/transport.h"
#include "proto/async/loop.h"

struct sockaddr_storage;

struct http_limits {
	unsigned connections;
	unsigned streams;    /* of a connection of HTTP/2 at the same time */
	unsigned handshakes; /* of transports that have one; one more ends the oldest */
	int64_t head_ms;     /* from a request's first byte to the end of its head */
	int64_t idle_ms;     /* between requests */
	int64_t progress_ms; /* without a byte taken or given in a body or an answer */
};

/* What the connections of a process share. */
struct http_server;
struct tls;

struct http_server *http_server_new(struct loop *l, const struct http_limits *limits,
				    const struct http_service *service);
/* All connections must be closed (http_server_count() is 0). */
void http_server_free(struct http_server *s);
/* Open connections. */
unsigned http_server_count(const struct http_server *s);

/* Accept from a shared listening socket; takes over the fd, which is closed when draining. */
void http_server_listen(struct http_server *s, int fd);
/* Accept no more: another gateway accepts on the same sockets, also what waits there. */
void http_server_stop_accepting(struct http_server *s);
/* Connections accepted from now on speak TLS, or with NULL plain HTTP; `tls` must outlive the
 * server. */
void http_server_use_tls(struct http_server *s, const struct tls *tls);
/*
 * A limit for connections, asked at each accept. False: the connection is reset at once.
 * Otherwise leave() gets the ticket when it is closed; `ticket` is 0 before.
 */
struct http_admission {
	bool (*enter)(void *arg, const struct sockaddr_storage *from, uint64_t *ticket);
	void (*leave)(void *arg, uint64_t ticket);
	void *arg;
};
void http_server_use_admission(struct http_server *s, const struct http_admission *a);
/* Serve a connection that exists already; takes over the transport. `remote` is copied. */
void http_server_serve(struct http_server *s, struct transport *t, const char *remote);

/*
 * Stop accepting, after what waits in the backlog and, unless there are no connections, what
 * comes in the next fifth of a second. Requests that run or still come on open connections are
 * answered and end their connections, idle ones end in two seconds. on_empty runs once, when
 * all is over.
 */
void http_server_drain(struct http_server *s, void (*on_empty)(void *arg), void *arg);
/* Time is over: cancel every request and drop every connection. */
void http_server_abort(struct http_server *s);
bool http_server_draining(const struct http_server *s);
