/* Translates libssl's I/O conditions into errno values and socket events. */
#include "tests/bench/load/secure.h"

#include <errno.h>
#include <poll.h>

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

static SSL_CTX *shared;

bool secure_trust(const char *ca)
{
	shared = SSL_CTX_new(TLS_client_method());
	/*
	 * Go clients prefer this suite, and order the curves like this. Offering no other suite
	 * makes every server use it.
	 */
	if (shared == NULL || SSL_CTX_set_ciphersuites(shared, "TLS_AES_128_GCM_SHA256") != 1 ||
	    SSL_CTX_set1_groups_list(shared, "X25519:P-256:P-384:P-521") != 1)
		fatal("libssl lacks what TLS needs");
	SSL_CTX_set_verify(shared, SSL_VERIFY_PEER, NULL);
	SSL_CTX_set_mode(shared,
			 SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
	SSL_CTX_set_read_ahead(shared, 1);
	SSL_CTX_set_default_read_buffer_len(shared, (size_t)64 * 1024);
	return (ca == NULL ? SSL_CTX_set_default_verify_paths(shared)
			   : SSL_CTX_load_verify_locations(shared, ca, NULL)) == 1;
}

struct ssl_st *secure_new(int fd, const char *host)
{
	SSL *ssl = SSL_new(shared);

	if (ssl == NULL || SSL_set_fd(ssl, fd) != 1)
		fatal("out of memory");
	if (X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(ssl), host) != 1 &&
	    (SSL_set1_host(ssl, host) != 1 || SSL_set_tlsext_host_name(ssl, host) != 1))
		fatal("out of memory");
	SSL_set_connect_state(ssl);
	return ssl;
}

void secure_free(struct ssl_st *ssl)
{
	SSL_free(ssl);
}

/* After a call that has moved nothing: 0 at the end, or −1 and errno. */
static int outcome(SSL *ssl, int rc, short *events)
{
	switch (SSL_get_error(ssl, rc)) {
	case SSL_ERROR_WANT_READ:
		*events = POLLIN;
		errno = EAGAIN;
		return -1;
	case SSL_ERROR_WANT_WRITE:
		*events = POLLOUT;
		errno = EAGAIN;
		return -1;
	case SSL_ERROR_ZERO_RETURN:
		return 0;
	default:
		errno = EPROTO;
		return -1;
	}
}

int secure_handshake(struct ssl_st *ssl, short *events)
{
	int rc;

	ERR_clear_error();
	rc = SSL_do_handshake(ssl);
	if (rc == 1)
		return 0;
	if (outcome(ssl, rc, events) == 0)
		errno = EPROTO;
	return -1;
}

ssize_t secure_send(struct ssl_st *ssl, const void *data, size_t len, short *events)
{
	size_t n;
	int rc;

	ERR_clear_error();
	rc = SSL_write_ex(ssl, data, len, &n);
	return rc == 1 ? (ssize_t)n : outcome(ssl, rc, events);
}

ssize_t secure_recv(struct ssl_st *ssl, void *data, size_t size, short *events)
{
	size_t n;
	int rc;

	ERR_clear_error();
	rc = SSL_read_ex(ssl, data, size, &n);
	return rc == 1 ? (ssize_t)n : outcome(ssl, rc, events);
}

bool secure_said(struct ssl_st *ssl)
{
	short events;
	size_t n;
	char byte;
	int rc;

	ERR_clear_error();
	rc = SSL_peek_ex(ssl, &byte, 1, &n);
	return rc == 1 || outcome(ssl, rc, &events) == 0 || errno != EAGAIN;
}
