/* Messages over SOCK_SEQPACKET: one send, one message, one receive. */
#include "gateway/process/channel.h"

#include <poll.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/uio.h>
#include <unistd.h>

/* Room for a control message with the most files, aligned as its head wants it. */
union control {
	struct cmsghdr head;
	char room[CMSG_SPACE(CHANNEL_FILES_MAX * sizeof(int))];
};

int channel_pair(int ends[2])
{
	return socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, ends) < 0
		       ? -errno
		       : 0;
}

static int send_message(int fd, const struct msghdr *m, int timeout_ms)
{
	struct pollfd p = {.fd = fd, .events = POLLOUT};

	for (;;) {
		if (sendmsg(fd, m, MSG_NOSIGNAL) >= 0)
			return 0;
		if (errno == EINTR)
			continue;
		if (errno != EAGAIN)
			return -errno;
		if (poll(&p, 1, timeout_ms) <= 0)
			return -ETIMEDOUT;
	}
}

int channel_send(int fd, enum channel_kind kind, const char *text, size_t len, int timeout_ms)
{
	char first = (char)kind;
	struct iovec part[] = {
		{.iov_base = &first, .iov_len = 1},
		{.iov_base = (void *)text,
		 .iov_len = len < CHANNEL_TEXT_MAX ? len : CHANNEL_TEXT_MAX},
	};
	struct msghdr m = {.msg_iov = part, .msg_iovlen = 2};

	return send_message(fd, &m, timeout_ms);
}

int channel_send_files(int fd, enum channel_kind kind, const char *text,
		       const struct channel_files *files, int timeout_ms)
{
	char first = (char)kind;
	struct iovec part[] = {
		{.iov_base = &first, .iov_len = 1},
		{.iov_base = (void *)text, .iov_len = strnlen(text, CHANNEL_TEXT_MAX)},
	};
	size_t bytes = files->count * sizeof(files->fd[0]);
	union control control = {};
	struct msghdr m = {
		.msg_iov = part,
		.msg_iovlen = 2,
		.msg_control = &control,
		.msg_controllen = CMSG_SPACE(bytes),
	};
	struct cmsghdr *c = CMSG_FIRSTHDR(&m);

	c->cmsg_level = SOL_SOCKET;
	c->cmsg_type = SCM_RIGHTS;
	c->cmsg_len = CMSG_LEN(bytes);
	memcpy(CMSG_DATA(c), files->fd, bytes);
	return send_message(fd, &m, timeout_ms);
}

/* The kernel has cut off what did not fit. */
static void take_files(struct msghdr *m, struct channel_files *files)
{
	files->count = 0;
	for (struct cmsghdr *c = CMSG_FIRSTHDR(m); c != NULL; c = CMSG_NXTHDR(m, c)) {
		size_t count = (c->cmsg_len - CMSG_LEN(0)) / sizeof(int);

		if (c->cmsg_level != SOL_SOCKET || c->cmsg_type != SCM_RIGHTS)
			continue;
		memcpy(files->fd, CMSG_DATA(c), count * sizeof(int));
		files->count = (unsigned)count;
	}
}

int channel_receive_files(int fd, struct channel_message *out, struct channel_files *files)
{
	char first;
	struct iovec part[] = {
		{.iov_base = &first, .iov_len = 1},
		{.iov_base = out->text, .iov_len = CHANNEL_TEXT_MAX},
	};
	union control control;
	struct msghdr m = {.msg_iov = part, .msg_iovlen = 2};
	ssize_t n;

	if (files != NULL) {
		m.msg_control = &control;
		m.msg_controllen = sizeof(control);
	}
	n = recvmsg(fd, &m, MSG_CMSG_CLOEXEC);
	if (n < 0 && (errno == EAGAIN || errno == EINTR))
		return 0;
	if (n <= 0)
		return ERR_PEER_GONE;
	if (files != NULL)
		take_files(&m, files);
	out->kind = (enum channel_kind)first;
	out->len = (size_t)n - 1;
	out->text[out->len] = '\0';
	return 1;
}

int channel_receive(int fd, struct channel_message *out)
{
	return channel_receive_files(fd, out, NULL);
}
