/*
 * The bytes below HTTP: a socket, TLS over one, or a script in a test.
 *
 * readv and writev never block: > 0 bytes, -EAGAIN, another -errno; readv 0 at the end, and
 * ERR_PROTOCOL once when the client speaks plain text to TLS (it understands the answer). After
 * want(), on_ready(arg, WATCH_READ | WATCH_WRITE) is called on the loop's stack, again and
 * again while that is possible (level-triggered), until want(0). A transport that holds
 * decrypted bytes counts as readable. A writev must begin with the bytes that the previous one
 * has left unwritten.
 */
#pragma once

#include <stdint.h>
#include <sys/types.h>
#include <sys/uio.h>

#include "proto/async/loop.h"
#include "proto/async/page_cache.h"

struct transport;
struct tls;

struct transport_ops {
	ssize_t (*readv)(struct transport *t, const struct iovec *iov, int count);
	ssize_t (*writev)(struct transport *t, const struct iovec *iov, int count);
	/* Bytes of a file, not copied on their way: > 0, 0 where the file has none, -EAGAIN,
	 * another -errno. NULL: this transport changes the bytes. */
	ssize_t (*send_file)(struct transport *t, const struct file_range *from);
	/* Estimates how many bytes a write would accept now. Optional without send_file. */
	size_t (*send_space)(struct transport *t);
	/* The time since the client last accepted data from the socket. Optional. */
	int64_t (*stalled_ms)(struct transport *t);
	void (*want)(struct transport *t, int what);
	/* No more will be written (FIN); reading goes on. */
	void (*shutdown)(struct transport *t);
	/* Is there nothing more to do before bytes of HTTP come? NULL: there never was. */
	bool (*handshake_done)(const struct transport *t);
	/* Once opened: HTTP/2 was chosen (ALPN). NULL: never. */
	bool (*speaks_http2)(const struct transport *t);
	/* Close and free; on_ready is not called again. */
	void (*close)(struct transport *t);
};

struct transport {
	const struct transport_ops *ops;
	void (*on_ready)(void *arg, int ready);
	void *arg;
	bool unsent_limited; /* by transport_limit_unsent() */
};

/* readv, writev, send_space and stalled_ms of a socket itself. */
ssize_t transport_socket_readv(int fd, const struct iovec *iov, int count);
ssize_t transport_socket_writev(int fd, const struct iovec *iov, int count);
size_t transport_socket_send_space(const struct transport *t, int fd);
int64_t transport_socket_stalled_ms(int fd);

/* Sets the TCP options that accepted sockets inherit. */
void transport_configure_listener(int fd);
/*
 * Limits the bytes that t's socket queues beyond those in flight. Otherwise a slow client holds
 * megabytes of the kernel's TCP memory. The limit costs a fast download about 4% more CPU time.
 */
void transport_limit_unsent(struct transport *t, int fd);

/* A connected, non-blocking socket; takes over the fd. */
struct transport *transport_plain_new(struct loop *l, int fd);
/*
 * The server's side of TLS over such a socket, with the certificate of now. Reading does
 * the handshake; there is no time-out of its own, the reader's counts. A client that speaks
 * plain text causes ERR_PROTOCOL at the first read, and is answered in plain text from then on.
 */
struct transport *transport_tls_new(struct loop *l, int fd, const struct tls *tls);
