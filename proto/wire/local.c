/*
 * The Unix socket transport for local reads. File descriptors are passed with SCM_RIGHTS, and
 * peers are authenticated with SO_PEERCRED.
 */
#include "proto/wire/local.h"

#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "proto/base/account.h"

/*
 * Increment the number when the message format changes, so that incompatible versions do not
 * connect.
 */
#define NAME_FORMAT "packhouse-storage-2-%s"
constexpr int BACKLOG = 128;

static socklen_t socket_address(const char *uuid, struct sockaddr_un *out)
{
	int len;

	*out = (struct sockaddr_un){.sun_family = AF_UNIX};
	/* An abstract name begins with a NUL. */
	len = snprintf(out->sun_path + 1, sizeof(out->sun_path) - 1, NAME_FORMAT, uuid);
	return (socklen_t)(offsetof(struct sockaddr_un, sun_path) + 1 + (size_t)len);
}

static bool is_trusted(int fd)
{
	struct ucred peer;
	socklen_t len = sizeof(peer);

	return getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &len) == 0 &&
	       (peer.uid == 0 || account_is_peer(peer.uid));
}

static int open_socket(void)
{
	int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

	return fd < 0 ? -errno : fd;
}

static int close_and_fail(int fd, int rc)
{
	close(fd);
	return rc;
}

int local_listen(const char *uuid)
{
	struct sockaddr_un address;
	socklen_t len = socket_address(uuid, &address);
	int fd = open_socket();

	if (fd < 0)
		return fd;
	if (bind(fd, (struct sockaddr *)&address, len) < 0 || listen(fd, BACKLOG) < 0)
		return close_and_fail(fd, -errno);
	return fd;
}

int local_connect(const char *uuid)
{
	struct sockaddr_un address;
	socklen_t len = socket_address(uuid, &address);
	int fd = open_socket();

	if (fd < 0)
		return fd;
	if (connect(fd, (struct sockaddr *)&address, len) < 0)
		return close_and_fail(fd, -errno);
	return is_trusted(fd) ? fd : close_and_fail(fd, ERR_DENIED);
}

int local_accept(int listener)
{
	int fd = accept4(listener, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);

	if (fd < 0)
		return -errno;
	return is_trusted(fd) ? fd : close_and_fail(fd, ERR_DENIED);
}

/* Control buffer for one file descriptor. */
union control {
	struct cmsghdr head;
	char bytes[CMSG_SPACE(sizeof(int))];
};

int local_send(int fd, const void *message, size_t size, int descriptor)
{
	struct iovec part = {(void *)(uintptr_t)message, size};
	struct msghdr m = {.msg_iov = &part, .msg_iovlen = 1};
	union control control = {};
	ssize_t sent;

	if (descriptor >= 0) {
		m.msg_control = &control;
		m.msg_controllen = sizeof(control);
		control.head.cmsg_level = SOL_SOCKET;
		control.head.cmsg_type = SCM_RIGHTS;
		control.head.cmsg_len = CMSG_LEN(sizeof(int));
		memcpy(CMSG_DATA(&control.head), &descriptor, sizeof(int));
	}
	do {
		sent = sendmsg(fd, &m, MSG_NOSIGNAL);
	} while (sent < 0 && errno == EINTR);
	return sent < 0 ? -errno : 0;
}

int local_receive(int fd, void *message, size_t size, int *descriptor)
{
	struct iovec part = {message, size};
	union control control = {};
	struct msghdr m = {.msg_iov = &part,
			   .msg_iovlen = 1,
			   .msg_control = &control,
			   .msg_controllen = sizeof(control)};
	struct cmsghdr *c;
	ssize_t got;

	*descriptor = -1;
	do {
		got = recvmsg(fd, &m, MSG_CMSG_CLOEXEC);
	} while (got < 0 && errno == EINTR);
	if (got < 0)
		return errno == EAGAIN ? -EAGAIN : ERR_PEER_GONE;
	c = CMSG_FIRSTHDR(&m);
	if (c != NULL && c->cmsg_level == SOL_SOCKET && c->cmsg_type == SCM_RIGHTS &&
	    c->cmsg_len == CMSG_LEN(sizeof(int)))
		memcpy(descriptor, CMSG_DATA(c), sizeof(int));
	if (got == 0)
		return ERR_PEER_GONE;
	if ((size_t)got == size && !(m.msg_flags & MSG_TRUNC))
		return 0;
	if (*descriptor >= 0)
		close(*descriptor);
	*descriptor = -1;
	return ERR_PROTOCOL;
}
