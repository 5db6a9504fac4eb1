/*
 * A child process poses as the server on a Unix socket. It completes the program's handshake
 * itself, and then copies bytes between the program and the existing connection.
 */
#include "metadb/migrate/relay.h"

#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <openssl/rand.h>
#include <openssl/ssl.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

/* `tls` may be NULL. */
static bool send_all(int fd, SSL *tls, const void *data, size_t size)
{
	for (const char *next = data, *end = next + size; next < end;) {
		ssize_t n = tls != NULL ? SSL_write(tls, next, (int)(end - next))
					: send(fd, next, (size_t)(end - next), MSG_NOSIGNAL);

		if (n <= 0)
			return false;
		next += n;
	}
	return true;
}

static bool send_message(int fd, char type, const void *body, size_t size)
{
	uint32_t length = htonl((uint32_t)size + 4);

	return send_all(fd, NULL, &type, 1) && send_all(fd, NULL, &length, 4) &&
	       send_all(fd, NULL, body, size);
}

/* Discards the StartupMessage, and responds as the server has responded to ours. */
static bool greet(struct arena *a, int client, PGconn *pg)
{
	static const char *const names[] = {"server_version", "client_encoding",
					    "standard_conforming_strings", "is_superuser",
					    NULL};
	static const char zeros[8];
	char startup[10000]; /* PostgreSQL's limit; libpq sends the message in one write */
	bool ok = read(client, startup, sizeof(startup)) > 0 &&
		  send_message(client, 'R', zeros, 4);

	for (const char *const *name = names; ok && *name != NULL; name++) {
		const char *value = PQparameterStatus(pg, *name);

		if (value != NULL)
			ok = send_message(client, 'S',
					  arena_printf(a, "%s%c%s", *name, '\0', value),
					  strlen(*name) + strlen(value) + 2);
	}
	return ok && send_message(client, 'K', zeros, 8) && send_message(client, 'Z', "I", 1);
}

/*
 * Copies bytes until one side closes. Blocking writes suffice, because pg_dump reads each
 * result before it sends the next statement. libpq's TCP keepalives detect a lost server.
 */
static void relay(int client, PGconn *pg)
{
	int server = PQsocket(pg);
	SSL *tls = PQsslStruct(pg, "OpenSSL");
	struct pollfd fds[] = {{client, POLLIN, 0}, {server, POLLIN, 0}};
	static char
		buffer[1 << 16]; /* larger than a TLS record, so OpenSSL holds nothing back */
	bool ok = fcntl(server, F_SETFL, 0) == 0;
	ssize_t n;

	if (tls != NULL)
		SSL_clear_mode(tls, SSL_MODE_AUTO_RETRY);
	while (ok && poll(fds, 2, -1) > 0) {
		if (fds[0].revents != 0) {
			n = read(client, buffer, sizeof(buffer));
			ok = n > 0 && send_all(server, tls, buffer, (size_t)n);
			continue;
		}
		n = tls != NULL ? SSL_read(tls, buffer, sizeof(buffer))
				: read(server, buffer, sizeof(buffer));
		ok = n > 0 ? send_all(client, NULL, buffer, (size_t)n)
			   : tls != NULL && SSL_get_error(tls, (int)n) == SSL_ERROR_WANT_READ;
	}
}

/* Any local user can connect to an abstract socket, so this skips all other processes. */
static int accept_from(int listener, pid_t pid)
{
	struct ucred peer;
	socklen_t size = sizeof(peer);
	int fd;

	while ((fd = accept(listener, NULL, NULL)) >= 0 &&
	       (getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &size) < 0 || peer.pid != pid))
		close(fd);
	close(listener);
	return fd;
}

/* Returns a listening socket, to which libpq's environment variables then point, or -1. */
static int listen_for_client(struct arena *a, PGconn *pg)
{
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	unsigned long long id;
	const char *host;
	int fd, length;

	if (RAND_bytes((unsigned char *)&id, sizeof(id)) != 1)
		return -1;
	host = arena_printf(a, "@packhouse-dump-%llx", id);
	length = snprintf(address.sun_path, sizeof(address.sun_path), "%s/.s.PGSQL.1", host);
	address.sun_path[0] = '\0';
	if (setenv("PGHOST", host, 1) < 0 || setenv("PGPORT", "1", 1) < 0 ||
	    setenv("PGUSER", PQuser(pg), 1) < 0 || setenv("PGDATABASE", PQdb(pg), 1) < 0 ||
	    unsetenv("PGHOSTADDR") < 0 || unsetenv("PGSERVICE") < 0 ||
	    (fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0)) < 0)
		return -1;
	if (bind(fd, (struct sockaddr *)&address,
		 (socklen_t)(sizeof(sa_family_t) + (size_t)length)) == 0 &&
	    listen(fd, 8) == 0)
		return fd;
	close(fd);
	return -1;
}

/* The child ends with the program at the latest. */
int pg_relay_exec(struct arena *a, PGconn *pg, const char *const *argv)
{
	int listener = listen_for_client(a, pg), client;
	pid_t parent = getpid(), child = listener < 0 ? -1 : fork();

	if (child == 0) {
		if (prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 && getppid() == parent &&
		    (client = accept_from(listener, parent)) >= 0 && greet(a, client, pg))
			relay(client, pg);
		_exit(EXIT_SUCCESS);
	}
	if (child > 0)
		execvp(argv[0], (char *const *)argv);
	return -errno;
}
