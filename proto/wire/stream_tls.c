/*
 * TLS-PSK for message streams, using libssl. All connections of a process share one context,
 * which is never freed.
 */
#include "proto/wire/stream_tls.h"

#include <pthread.h>
#include <string.h>

#include <openssl/err.h>
#include <openssl/ssl.h>

#define READ_AHEAD ((size_t)64 * 1024) /* bytes read per system call */
/* These PSK callbacks work only with SHA-256 cipher suites. */
#define CIPHERS "TLS_AES_128_GCM_SHA256:TLS_CHACHA20_POLY1305_SHA256"

static SSL_CTX *context;

static unsigned provide_client_psk(SSL *ssl, const char *hint, char *identity,
				   unsigned identity_max, unsigned char *secret,
				   unsigned secret_max)
{
	const struct stream_side *side = SSL_get_app_data(ssl);

	(void)hint;
	if (identity_max < PEER_KEY_TEXT || secret_max < STREAM_SECRET)
		return 0;
	peer_key_print(&side->key, identity);
	memcpy(secret, side->secret, STREAM_SECRET);
	return STREAM_SECRET;
}

static unsigned find_server_psk(SSL *ssl, const char *identity, unsigned char *secret,
				unsigned secret_max)
{
	struct stream_side *side = SSL_get_app_data(ssl);
	struct peer_key key = {.set = false};

	if (secret_max < STREAM_SECRET || peer_key_parse(identity, &key) < 0 ||
	    !side->authenticator->find_secret(side->authenticator->arg, &key, secret))
		return 0;
	side->key = key;
	return STREAM_SECRET;
}

static void create_context(void)
{
	SSL_CTX *ctx = SSL_CTX_new(TLS_method());

	if (ctx == NULL || SSL_CTX_set_min_proto_version(ctx, TLS1_3_VERSION) != 1 ||
	    SSL_CTX_set_ciphersuites(ctx, CIPHERS) != 1 || SSL_CTX_set_num_tickets(ctx, 0) != 1)
		fatal("libssl does not support TLS 1.3");
	SSL_CTX_set_session_cache_mode(ctx, SSL_SESS_CACHE_OFF);
	/* Idle connections hold no buffers, and a retried write may use another buffer. */
	SSL_CTX_set_mode(ctx, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_ENABLE_PARTIAL_WRITE |
				      SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
	SSL_CTX_set_read_ahead(ctx, 1);
	SSL_CTX_set_default_read_buffer_len(ctx, READ_AHEAD);
	SSL_CTX_set_psk_client_callback(ctx, provide_client_psk);
	SSL_CTX_set_psk_server_callback(ctx, find_server_psk);
	context = ctx;
}

struct ssl_st *stream_tls_new(int fd, struct stream_side *side)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;
	SSL *ssl;

	pthread_once(&once, create_context);
	ssl = SSL_new(context);
	if (ssl == NULL || SSL_set_fd(ssl, fd) != 1)
		fatal("out of memory");
	SSL_set_app_data(ssl, side);
	if (side->authenticator != NULL) {
		SSL_set_accept_state(ssl);
		return ssl;
	}
	SSL_set_connect_state(ssl);
	/* No CA is trusted, so a server cannot substitute a certificate for the secret. */
	SSL_set_verify(ssl, SSL_VERIFY_PEER, NULL);
	return ssl;
}

void stream_tls_free(struct ssl_st *ssl)
{
	SSL_free(ssl);
}

/* Maps a failed libssl call to an error code. */
static int map_ssl_error(SSL *ssl, int rc, bool *blocked)
{
	int why = SSL_get_error(ssl, rc);

	*blocked = why == SSL_ERROR_WANT_WRITE;
	return *blocked || why == SSL_ERROR_WANT_READ ? -EAGAIN : ERR_PEER_GONE;
}

int stream_tls_handshake(struct ssl_st *ssl, bool *blocked)
{
	int rc;

	ERR_clear_error();
	rc = SSL_do_handshake(ssl);
	return rc == 1 ? 0 : map_ssl_error(ssl, rc, blocked);
}

ssize_t stream_tls_read(struct ssl_st *ssl, void *to, size_t len, bool *blocked)
{
	int rc;

	ERR_clear_error();
	rc = SSL_read(ssl, to, (int)len);
	return rc > 0 ? rc : map_ssl_error(ssl, rc, blocked);
}

ssize_t stream_tls_write(struct ssl_st *ssl, const void *from, size_t len, bool *blocked)
{
	int rc;

	ERR_clear_error();
	rc = SSL_write(ssl, from, (int)len);
	return rc > 0 ? rc : map_ssl_error(ssl, rc, blocked);
}

bool stream_tls_update_key(struct ssl_st *ssl)
{
	return SSL_key_update(ssl, SSL_KEY_UPDATE_NOT_REQUESTED) == 1;
}
