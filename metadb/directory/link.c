/*
 * The socket and TLS below libldap. The library's own transport cannot be interrupted, has no
 * deadline for a message that arrives slowly, and takes its TLS settings from ldap.conf and the
 * environment.
 */
#include "metadb/directory/link.h"

#include <errno.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <poll.h>
#include <string.h>
#include <unistd.h>

#include "proto/async/loop.h"
#include "proto/base/pem.h"

constexpr int CONNECT_MS = 3000; /* per address */
constexpr int POLL_MS = 100;

static bool fail(struct directory_link *t, const char *what, const char *why)
{
	snprintf(t->error, sizeof(t->error), "%s%s", what, why);
	return false;
}

static bool in_time(struct directory_link *t, int64_t end_ms)
{
	if (t->canceled)
		return fail(t, "canceled", "");
	return clock_now_ms() < end_ms || fail(t, "the server did not respond in time", "");
}

static bool wait_for(struct directory_link *t, short events, int64_t limit_ms)
{
	struct pollfd p = {.fd = t->fd, .events = events};
	int64_t end = clock_now_ms() + limit_ms;

	while (in_time(t, end < t->deadline_ms ? end : t->deadline_ms))
		if (poll(&p, 1, POLL_MS) > 0)
			return true;
	return false;
}

static bool connect_to(struct directory_link *t, const struct addrinfo *to)
{
	socklen_t len = sizeof(int);
	int error = 0;

	t->fd = socket(to->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	if (t->fd < 0 ||
	    (connect(t->fd, to->ai_addr, to->ai_addrlen) < 0 && errno != EINPROGRESS))
		return fail(t, "", err_text(-errno));
	if (!wait_for(t, POLLOUT, CONNECT_MS))
		return false;
	setsockopt(t->fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
	getsockopt(t->fd, SOL_SOCKET, SO_ERROR, &error, &len);
	return error == 0 || fail(t, "", err_text(-error));
}

bool directory_link_connect(struct directory_link *t, const struct directory_address *address)
{
	struct addrinfo hints = {.ai_socktype = SOCK_STREAM}, *list;
	int rc = getaddrinfo(address->host, address->port, &hints, &list);

	if (rc != 0)
		return fail(t, "cannot resolve the host name: ", gai_strerror(rc));
	for (const struct addrinfo *to = list; to != NULL && t->fd < 0; to = to->ai_next) {
		t->error[0] = '\0';
		if (!connect_to(t, to))
			directory_link_close(t);
	}
	freeaddrinfo(list);
	return t->fd >= 0;
}

/* After an OpenSSL call has returned `result`: waits until it can be repeated, or fails. */
static bool tls_retry(struct directory_link *t, int result)
{
	int error = SSL_get_error(t->tls, result);
	long verified = SSL_get_verify_result(t->tls);
	const char *reason = ERR_reason_error_string(ERR_get_error());

	ERR_clear_error();
	if (error == SSL_ERROR_WANT_READ || error == SSL_ERROR_WANT_WRITE)
		return wait_for(t, error == SSL_ERROR_WANT_READ ? POLLIN : POLLOUT, t->idle_ms);
	if (verified != X509_V_OK)
		return fail(t, "cannot verify the certificate (check url and ca_certificate): ",
			    X509_verify_cert_error_string(verified));
	return fail(t, "", reason != NULL ? reason : "the server closed the connection");
}

static void trust_pem(SSL_CTX *context, const char *pem)
{
	BIO *bio = BIO_new_mem_buf(pem, -1);
	X509 *x;

	/* The empty passphrase keeps OpenSSL from prompting for one. */
	while (bio != NULL &&
	       (x = PEM_read_bio_X509_AUX(bio, NULL, NULL, (char[]){""})) != NULL) {
		X509_STORE_add_cert(SSL_CTX_get_cert_store(context), x);
		X509_free(x);
	}
	BIO_free(bio);
}

static bool trust(struct directory_link *t, SSL_CTX *context, const char *pem, const char *file)
{
	struct arena *a = arena_new();
	struct slice text;
	const char *why;
	bool ok = true;

	if (*pem != '\0')
		trust_pem(context, pem);
	else if (*file == '\0')
		SSL_CTX_set_default_verify_paths(context);
	else if (pem_file(a, file, &text, &why) == 0)
		trust_pem(context, text.data);
	else
		ok = fail(t, "cannot read gateway.outgoing_ca: ", why);
	arena_free(a);
	ERR_clear_error();
	return ok;
}

bool directory_link_start_tls(struct directory_link *t, const char *host, const char *ca_pem,
			      const char *ca_file)
{
	SSL_CTX *context = SSL_CTX_new(TLS_client_method());
	X509_VERIFY_PARAM *verify;
	int result;

	t->tls = context == NULL ? NULL : SSL_new(context);
	SSL_CTX_free(context); /* the connection holds a reference */
	if (t->tls == NULL || SSL_set_fd(t->tls, t->fd) != 1)
		return fail(t, "out of memory", "");
	if (!trust(t, SSL_get_SSL_CTX(t->tls), ca_pem, ca_file))
		return false;
	SSL_set_min_proto_version(t->tls, TLS1_2_VERSION);
	SSL_set_verify(t->tls, SSL_VERIFY_PEER, NULL);
	verify = SSL_get0_param(t->tls);
	X509_VERIFY_PARAM_set_flags(verify, X509_V_FLAG_PARTIAL_CHAIN);
	if (X509_VERIFY_PARAM_set1_ip_asc(verify, host) != 1 &&
	    (SSL_set1_host(t->tls, host) != 1 || SSL_set_tlsext_host_name(t->tls, host) != 1))
		return fail(t, "invalid host name", "");
	ERR_clear_error();
	while ((result = SSL_connect(t->tls)) != 1)
		if (!tls_retry(t, result))
			return false;
	return SSL_get0_peer_certificate(t->tls) != NULL ||
	       fail(t, "the server sent no certificate", "");
}

/* tls_retry() for either kind of connection. */
static bool retry(struct directory_link *t, ssize_t result, short events)
{
	if (t->tls != NULL)
		return tls_retry(t, (int)result);
	if (result < 0 && (errno == EAGAIN || errno == EINTR))
		return wait_for(t, events, t->idle_ms);
	return fail(t, "the server closed the connection", "");
}

ssize_t directory_link_read(struct directory_link *t, void *data, size_t len)
{
	ssize_t n;

	if (len > t->budget) {
		fail(t, "the response is too large", "");
		return -1;
	}
	do {
		if (!in_time(t, t->deadline_ms))
			return -1;
		n = t->tls != NULL ? SSL_read(t->tls, data, (int)len) : read(t->fd, data, len);
	} while (n <= 0 && retry(t, n, POLLIN));
	if (n <= 0)
		return -1;
	t->budget -= (size_t)n;
	return n;
}

ssize_t directory_link_write(struct directory_link *t, const void *data, size_t len)
{
	ssize_t n;

	do {
		if (!in_time(t, t->deadline_ms))
			return -1;
		n = t->tls != NULL ? SSL_write(t->tls, data, (int)len)
				   : write(t->fd, data, len);
	} while (n <= 0 && retry(t, n, POLLOUT));
	return n > 0 ? n : -1;
}

void directory_link_close(struct directory_link *t)
{
	SSL_free(t->tls);
	if (t->fd >= 0)
		close(t->fd);
	t->tls = NULL;
	t->fd = -1;
}
