/*
 * Bytes over a plain TCP socket: the system calls and a watch, nothing in between.
 */
#include <errno.h>
#include <linux/sock_diag.h>
#include <linux/sockios.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <sys/sendfile.h>
#include <sys/socket.h>
#include <sys/uio.h>
#include <unistd.h>

#include "gateway/net/transport.h"
#include "proto/base/err.h"

constexpr size_t SEND_SPACE_GUESS = 256 * 1024; /* if a sandbox does not support SO_MEMINFO */
constexpr int UNSENT_MAX = 256 * 1024;

struct plain {
	struct transport base; /* first */
	struct watch watch;
	int fd;
};

void transport_configure_listener(int fd)
{
	/* The keepalive probes detect a vanished client within a minute. */
	static const struct {
		int level, name, value;
	} options[] = {
		{IPPROTO_TCP, TCP_KEEPIDLE, 30},
		{IPPROTO_TCP, TCP_KEEPINTVL, 10},
		{IPPROTO_TCP, TCP_KEEPCNT, 3},
		{SOL_SOCKET, SO_KEEPALIVE, 1},
	};

	for (size_t i = 0; i < countof(options); i++)
		(void)setsockopt(fd, options[i].level, options[i].name, &options[i].value,
				 sizeof(int));
}

ssize_t transport_socket_readv(int fd, const struct iovec *iov, int count)
{
	ssize_t n = readv(fd, iov, count);

	return n < 0 ? -errno : n;
}

ssize_t transport_socket_writev(int fd, const struct iovec *iov, int count)
{
	struct msghdr msg = {.msg_iov = (struct iovec *)(uintptr_t)iov,
			     .msg_iovlen = (size_t)count};
	ssize_t n = sendmsg(fd, &msg, MSG_NOSIGNAL);

	return n < 0 ? -errno : n;
}

static ssize_t plain_readv(struct transport *t, const struct iovec *iov, int count)
{
	return transport_socket_readv(((struct plain *)t)->fd, iov, count);
}

static ssize_t plain_writev(struct transport *t, const struct iovec *iov, int count)
{
	return transport_socket_writev(((struct plain *)t)->fd, iov, count);
}

static ssize_t plain_send_file(struct transport *t, const struct file_range *from)
{
	off_t at = (off_t)from->offset;
	ssize_t n = sendfile(((struct plain *)t)->fd, from->fd, &at, from->len);

	return n < 0 ? -errno : n;
}

void transport_limit_unsent(struct transport *t, int fd)
{
	int bytes = UNSENT_MAX;

	t->unsent_limited =
		setsockopt(fd, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &bytes, sizeof(bytes)) == 0;
}

size_t transport_socket_send_space(const struct transport *t, int fd)
{
	uint32_t info[SK_MEMINFO_VARS] = {};
	socklen_t len = sizeof(info);
	size_t space;
	int unsent = 0;

	if (getsockopt(fd, SOL_SOCKET, SO_MEMINFO, info, &len) < 0)
		return SEND_SPACE_GUESS;
	if (info[SK_MEMINFO_WMEM_QUEUED] > info[SK_MEMINFO_SNDBUF])
		return 0;
	space = info[SK_MEMINFO_SNDBUF] - info[SK_MEMINFO_WMEM_QUEUED];
	if (!t->unsent_limited || ioctl(fd, SIOCOUTQNSD, &unsent) < 0)
		return space;
	return unsent > UNSENT_MAX ? 0 : MIN(space, (size_t)(UNSENT_MAX - unsent));
}

static size_t plain_send_space(struct transport *t)
{
	return transport_socket_send_space(t, ((struct plain *)t)->fd);
}

int64_t transport_socket_stalled_ms(int fd)
{
	struct tcp_info info = {};
	socklen_t len = sizeof(info);

	/* A sandbox may leave the counters at zero. */
	if (getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &len) < 0 || info.tcpi_snd_mss == 0)
		return INT64_MAX;
	/* A paused client acknowledges probes, and a vanished one is sent retransmissions. */
	return MAX(info.tcpi_last_data_sent, info.tcpi_last_ack_recv);
}

static int64_t plain_stalled_ms(struct transport *t)
{
	return transport_socket_stalled_ms(((struct plain *)t)->fd);
}

static void plain_want(struct transport *t, int what)
{
	watch_want(&((struct plain *)t)->watch, what);
}

static void plain_shutdown(struct transport *t)
{
	/* Fails when the client is gone already, which reading will tell. */
	(void)shutdown(((struct plain *)t)->fd, SHUT_WR);
}

static void plain_close(struct transport *t)
{
	struct plain *p = (struct plain *)t;

	watch_fini(&p->watch);
	close(p->fd);
	free(p);
}

static void on_fd(void *arg, int ready)
{
	struct plain *p = arg;

	p->base.on_ready(p->base.arg, ready);
}

struct transport *transport_plain_new(struct loop *l, int fd)
{
	static const struct transport_ops ops = {
		.readv = plain_readv,
		.writev = plain_writev,
		.send_file = plain_send_file,
		.send_space = plain_send_space,
		.stalled_ms = plain_stalled_ms,
		.want = plain_want,
		.shutdown = plain_shutdown,
		.close = plain_close,
	};
	struct plain *p = xcalloc(1, sizeof(*p));

	p->base.ops = &ops;
	p->fd = fd;
	watch_init(&p->watch, l, fd, on_fd, p);
	return &p->base;
}
