/* See tls_proxy.h. Responses are buffered until the server pauses, so that records are full. */
#include "tests/db/tls_proxy.h"

#include <arpa/inet.h>
#include <openssl/ssl.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "proto/base/err.h"

#define ANSWER_MAX (4 * 1024 * 1024)
#define PAUSE_MS   3

struct proxy {
	int listener;
	struct sockaddr_un server;
	SSL_CTX *context;
};

static SSL_CTX *make_context(void)
{
	SSL_CTX *context = SSL_CTX_new(TLS_server_method());
	EVP_PKEY *key = EVP_EC_gen("P-256");
	X509 *certificate = X509_new();

	ASN1_INTEGER_set(X509_get_serialNumber(certificate), 1);
	X509_gmtime_adj(X509_getm_notBefore(certificate), -3600);
	X509_gmtime_adj(X509_getm_notAfter(certificate), 86400);
	X509_set_pubkey(certificate, key);
	if (X509_sign(certificate, key, EVP_sha256()) == 0 ||
	    SSL_CTX_use_certificate(context, certificate) != 1 ||
	    SSL_CTX_use_PrivateKey(context, key) != 1)
		fatal("cannot make a certificate");
	X509_free(certificate);
	EVP_PKEY_free(key);
	return context;
}

/* False at the end of the connection. */
static bool forward_response(SSL *client, int server, char *buffer)
{
	struct pollfd more = {.fd = server, .events = POLLIN};
	size_t len = 0;

	do {
		ssize_t got = read(server, buffer + len, ANSWER_MAX - len);

		if (got <= 0)
			return false;
		len += (size_t)got;
	} while (len < ANSWER_MAX && poll(&more, 1, PAUSE_MS) == 1);
	return SSL_write(client, buffer, (int)len) == (int)len;
}

static bool forward_request(SSL *client, int server, char *buffer)
{
	do {
		int got = SSL_read(client, buffer, ANSWER_MAX);

		if (got <= 0 || write(server, buffer, (size_t)got) != got)
			return false;
	} while (SSL_pending(client) > 0);
	return true;
}

static void serve(struct proxy *p, int fd, char *buffer)
{
	int server = socket(AF_UNIX, SOCK_STREAM, 0);
	SSL *client = SSL_new(p->context);
	bool lives = connect(server, (struct sockaddr *)&p->server, sizeof(p->server)) == 0 &&
		     read(fd, buffer, 8) == 8 && write(fd, "S", 1) == 1 &&
		     SSL_set_fd(client, fd) == 1 && SSL_accept(client) == 1;

	while (lives) {
		struct pollfd ready[2] = {{.fd = fd, .events = POLLIN},
					  {.fd = server, .events = POLLIN}};

		poll(ready, 2, -1);
		if (ready[0].revents != 0)
			lives = forward_request(client, server, buffer);
		if (lives && ready[1].revents != 0)
			lives = forward_response(client, server, buffer);
	}
	SSL_free(client);
	close(server);
	close(fd);
}

static void *proxy_main(void *arg)
{
	struct proxy *p = arg;
	char *buffer = xcalloc(1, ANSWER_MAX);

	for (;;) {
		int fd = accept(p->listener, NULL, NULL);

		if (fd >= 0)
			serve(p, fd, buffer);
	}
	return NULL;
}

int tls_proxy_start(const char *socket_path)
{
	static struct proxy p = {.server = {.sun_family = AF_UNIX}};
	struct sockaddr_in address = {.sin_family = AF_INET,
				      .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	socklen_t size = sizeof(address);
	pthread_t thread;

	signal(SIGPIPE, SIG_IGN);
	snprintf(p.server.sun_path, sizeof(p.server.sun_path), "%s", socket_path);
	p.context = make_context();
	p.listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
	if (bind(p.listener, (struct sockaddr *)&address, size) != 0 ||
	    listen(p.listener, 8) != 0 ||
	    getsockname(p.listener, (struct sockaddr *)&address, &size) != 0 ||
	    pthread_create(&thread, NULL, proxy_main, &p) != 0)
		fatal("cannot start the proxy");
	pthread_detach(thread);
	return ntohs(address.sin_port);
}
