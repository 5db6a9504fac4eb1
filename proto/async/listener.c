/*
 * Common setup of listening TCP sockets. The caller can supply its own bind function.
 */
#include "proto/async/listener.h"

#include <errno.h>
#include <netinet/in.h>
#include <unistd.h>

static int bind_default(int fd, const struct sockaddr_storage *at, socklen_t len, const void *)
{
	return bind(fd, (const struct sockaddr *)at, len);
}

int listener_open(const struct sockaddr_storage *at, socklen_t len, int backlog,
		  listener_bind *bind_at, const void *arg)
{
	int fd = socket(at->ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	int one = 1, rc;

	if (fd < 0)
		return -errno;
	if (bind_at == NULL)
		bind_at = bind_default;
	if (setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &one, sizeof(one)) == 0 &&
	    bind_at(fd, at, len, arg) == 0 && listen(fd, backlog) == 0)
		return fd;
	rc = -errno;
	close(fd);
	return rc;
}

int listener_set_v6only(int fd, const struct sockaddr_storage *at)
{
	int one = 1;

	if (at->ss_family != AF_INET6)
		return 0;
	return setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &one, sizeof(one));
}
