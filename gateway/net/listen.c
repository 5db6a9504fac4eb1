/*
 * Listening sockets from a list of addresses. IPv6 sockets take IPv6 only: the list says the
 * rest.
 *
 * Another gateway may listen where the new address overlaps one of its own: 0.0.0.0 and
 * 127.0.0.1. The kernel allows both only while both say SO_REUSEPORT, which can be said for an
 * open socket as well. The more specific address gets new connections until it is closed.
 */
#include "gateway/net/listen.h"

#include <netinet/in.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include <arpa/inet.h>
#include <linux/filter.h>

#include "proto/async/listener.h"
#include "proto/base/address.h"
#include "proto/base/log.h"

constexpr int BACKLOG = 4096; /* the kernel cuts it to net.core.somaxconn */

static bool same_address(const struct sockaddr_storage *wanted,
			 const struct sockaddr_storage *has)
{
	const struct sockaddr_in6 *a6 = (const struct sockaddr_in6 *)wanted;
	const struct sockaddr_in6 *b6 = (const struct sockaddr_in6 *)has;
	const struct sockaddr_in *a4 = (const struct sockaddr_in *)wanted;
	const struct sockaddr_in *b4 = (const struct sockaddr_in *)has;

	if (wanted->ss_family != has->ss_family)
		return false;
	if (wanted->ss_family == AF_INET6)
		return (a6->sin6_port == 0 || a6->sin6_port == b6->sin6_port) &&
		       memcmp(&a6->sin6_addr, &b6->sin6_addr, sizeof(a6->sin6_addr)) == 0;
	return (a4->sin_port == 0 || a4->sin_port == b4->sin_port) &&
	       a4->sin_addr.s_addr == b4->sin_addr.s_addr;
}

/* −1: none fits */
static int take_given(struct listen_set *given, const struct sockaddr_storage *wanted)
{
	for (unsigned i = 0; i < given->count; i++) {
		struct sockaddr_storage has;
		socklen_t len = sizeof(has);
		int fd = given->fd[i];

		if (fd < 0 || getsockname(fd, (struct sockaddr *)&has, &len) < 0 ||
		    !same_address(wanted, &has))
			continue;
		given->fd[i] = -1;
		return fd;
	}
	return -1;
}

static int share_port(int fd, const struct listen_set *given)
{
	int yes = 1;

	for (unsigned i = 0; i < given->count; i++)
		if (given->fd[i] >= 0)
			(void)setsockopt(given->fd[i], SOL_SOCKET, SO_REUSEPORT, &yes,
					 sizeof(yes));
	return setsockopt(fd, SOL_SOCKET, SO_REUSEPORT, &yes, sizeof(yes));
}

static int bind_beside(int fd, const struct sockaddr_storage *ss, socklen_t len,
		       const void *listen_set)
{
	const struct listen_set *given = listen_set;
	int rc = listener_set_v6only(fd, ss);

	if (rc == 0)
		rc = bind(fd, (const struct sockaddr *)ss, len);
	if (rc == 0 || errno != EADDRINUSE || given->count == 0)
		return rc;
	rc = share_port(fd, given);
	return rc == 0 ? bind(fd, (const struct sockaddr *)ss, len) : rc;
}

static int open_one(const char *host, int port, struct listen_set *given)
{
	struct sockaddr_storage ss;
	socklen_t len;
	int fd;

	if (address_socket(host, port, &ss, &len) < 0)
		return ERR_SYNTAX;
	fd = take_given(given, &ss);
	return fd >= 0 ? fd : listener_open(&ss, len, BACKLOG, bind_beside, given);
}

static bool family_missing(int rc)
{
	return rc == -EAFNOSUPPORT || rc == -EADDRNOTAVAIL;
}

int listen_open_one(const char *address, struct listen_set *given)
{
	struct address a;
	int rc = address_parse(address, &a);

	return rc < 0 ? rc : open_one(a.host, a.port, given);
}

int listen_open(const char *addresses, int port, struct listen_set *given,
		struct listen_set *out)
{
	const char *at = addresses;
	int last = ERR_SYNTAX;

	out->count = 0;
	while (*at != '\0') {
		size_t len = strcspn(at, ", ");
		char host[64];

		if (len == 0) {
			at++;
			continue;
		}
		snprintf(host, sizeof(host), "%.*s", (int)len, at);
		at += len;
		last = out->count < LISTEN_MAX ? open_one(host, port, given) : ERR_LIMIT;
		if (last >= 0) {
			out->fd[out->count++] = last;
			continue;
		}
		log_line(family_missing(last) ? LOG_WARN : LOG_ERROR, "cannot listen",
			 "address=%s port=%d why=\"%s\"", host, port, err_text(last));
		if (!family_missing(last)) {
			listen_close(out);
			return last;
		}
	}
	return out->count > 0 ? 0 : last;
}

/*
 * No SYN matches a socket that is bound to a nonexistent interface. Linux before 5.7 denies
 * that binding to unprivileged processes, and recent versions deny them the filter.
 */
void listen_reject_new(const struct listen_set *s)
{
	static const int no_interface = INT32_MAX;
	enum { FLAGS_AT = 13, SYN = 0x02, ACK = 0x10 }; /* in a TCP header */
	static struct sock_filter drop_syn[] = {
		BPF_STMT(BPF_LD | BPF_B | BPF_ABS, FLAGS_AT),
		BPF_STMT(BPF_ALU | BPF_AND | BPF_K, SYN | ACK),
		BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYN, 0, 1),
		BPF_STMT(BPF_RET | BPF_K, 0),
		BPF_STMT(BPF_RET | BPF_K, UINT32_MAX),
	};
	static const struct sock_fprog program = {
		.len = countof(drop_syn),
		.filter = drop_syn,
	};

	for (unsigned i = 0; i < s->count; i++)
		if (setsockopt(s->fd[i], SOL_SOCKET, SO_BINDTOIFINDEX, &no_interface,
			       sizeof(no_interface)) < 0 &&
		    setsockopt(s->fd[i], SOL_SOCKET, SO_ATTACH_FILTER, &program,
			       sizeof(program)) < 0)
			log_warn("cannot reject new connections", "why=\"%s\"",
				 err_text(-errno));
}

void listen_close(struct listen_set *s)
{
	for (unsigned i = 0; i < s->count; i++)
		if (s->fd[i] >= 0)
			close(s->fd[i]);
	s->count = 0;
}
