/*
 * TLS-PSK for message streams, using libssl. All connections of a process share one context,
 * which is never freed.
 *
 * The messages in each direction are numbered from 0. The number is the nonce and is not sent,
 * so a message that is replayed, reordered or omitted causes a wrong tag.
 */
#include "proto/wire/stream_tls.h"

#include <endian.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include <openssl/err.h>
#include <openssl/ssl.h>

/* These PSK callbacks work only with SHA-256 cipher suites. */
#define CIPHERS "TLS_AES_128_GCM_SHA256:TLS_CHACHA20_POLY1305_SHA256"

/* Precedes the client's key. Releases that send TLS records fail the handshake on it. */
#define IDENTITY_PREFIX "gcm:"
#define EXPORTER_LABEL	"EXPORTER-packhouse-stream"
/*
 * Messages per key, which is 64 GiB at 1 MiB each. AES-GCM is safe for about 380 GiB (RFC 8446
 * §5.5).
 */
constexpr int KEY_MESSAGES = 65536;
constexpr int KEY_BYTES = 16;

struct stream_tls {
	SSL *ssl;
	EVP_CIPHER_CTX *cipher[2]; /* by enum stream_direction */
	uint64_t messages[2];
};

static SSL_CTX *context;

static unsigned provide_client_psk(SSL *ssl, const char *, char *identity,
				   unsigned identity_max, unsigned char *secret,
				   unsigned secret_max)
{
	const struct stream_side *side = SSL_get_app_data(ssl);

	if (identity_max < strlen(IDENTITY_PREFIX) + PEER_KEY_TEXT ||
	    secret_max < STREAM_SECRET)
		return 0;
	peer_key_print(&side->key, stpcpy(identity, IDENTITY_PREFIX));
	memcpy(secret, side->secret, STREAM_SECRET);
	return STREAM_SECRET;
}

static unsigned find_server_psk(SSL *ssl, const char *identity, unsigned char *secret,
				unsigned secret_max)
{
	struct stream_side *side = SSL_get_app_data(ssl);
	struct peer_key key = {.set = false};

	if (secret_max < STREAM_SECRET ||
	    strncmp(identity, IDENTITY_PREFIX, strlen(IDENTITY_PREFIX)) != 0 ||
	    peer_key_parse(identity + strlen(IDENTITY_PREFIX), &key) < 0 ||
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
	/* Read-ahead stays off, because the bytes after the handshake are not for libssl. */
	SSL_CTX_set_mode(ctx, SSL_MODE_RELEASE_BUFFERS);
	SSL_CTX_set_psk_client_callback(ctx, provide_client_psk);
	SSL_CTX_set_psk_server_callback(ctx, find_server_psk);
	context = ctx;
}

struct stream_tls *stream_tls_new(int fd, struct stream_side *side)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;
	struct stream_tls *t = xcalloc(1, sizeof(*t));

	pthread_once(&once, create_context);
	t->ssl = SSL_new(context);
	t->cipher[STREAM_SEND] = EVP_CIPHER_CTX_new();
	t->cipher[STREAM_RECEIVE] = EVP_CIPHER_CTX_new();
	if (t->ssl == NULL || t->cipher[STREAM_SEND] == NULL ||
	    t->cipher[STREAM_RECEIVE] == NULL || SSL_set_fd(t->ssl, fd) != 1)
		fatal("out of memory");
	SSL_set_app_data(t->ssl, side);
	if (side->authenticator != NULL) {
		SSL_set_accept_state(t->ssl);
		return t;
	}
	SSL_set_connect_state(t->ssl);
	/* No CA is trusted, so a server cannot substitute a certificate for the secret. */
	SSL_set_verify(t->ssl, SSL_VERIFY_PEER, NULL);
	return t;
}

void stream_tls_free(struct stream_tls *t)
{
	if (t == NULL)
		return;
	SSL_free(t->ssl);
	EVP_CIPHER_CTX_free(t->cipher[STREAM_SEND]);
	EVP_CIPHER_CTX_free(t->cipher[STREAM_RECEIVE]);
	free(t);
}

int stream_tls_handshake(struct stream_tls *t, bool *blocked)
{
	int why;

	ERR_clear_error();
	why = SSL_get_error(t->ssl, SSL_do_handshake(t->ssl));
	*blocked = why == SSL_ERROR_WANT_WRITE;
	if (why == SSL_ERROR_NONE)
		return 0;
	return *blocked || why == SSL_ERROR_WANT_READ ? -EAGAIN : ERR_PEER_GONE;
}

static void require(int result)
{
	if (result != 1)
		fatal("libcrypto cannot run AES-GCM");
}

/* Derives the key for the messages from `first` on. Each sender has its own keys. */
static void set_key(struct stream_tls *t, enum stream_direction d, uint64_t first)
{
	bool from_server = (SSL_is_server(t->ssl) != 0) == (d == STREAM_SEND);
	uint64_t which[2] = {htole64(from_server), htole64(first)};
	unsigned char key[KEY_BYTES];

	require(SSL_export_keying_material(t->ssl, key, sizeof(key), EXPORTER_LABEL,
					   strlen(EXPORTER_LABEL), (unsigned char *)which,
					   sizeof(which), 1));
	require(EVP_CipherInit_ex(t->cipher[d], EVP_aes_128_gcm(), NULL, key, NULL,
				  d == STREAM_SEND));
	explicit_bzero(key, sizeof(key));
}

void stream_tls_begin(struct stream_tls *t, enum stream_direction d, const void *start,
		      size_t len)
{
	uint64_t number = t->messages[d]++;
	uint64_t nonce[2] = {htole64(number), 0}; /* GCM uses the first 12 bytes */
	int n;

	if (number % KEY_MESSAGES == 0)
		set_key(t, d, number);
	require(EVP_CipherInit_ex(t->cipher[d], NULL, NULL, NULL, (unsigned char *)nonce,
				  d == STREAM_SEND));
	require(EVP_CipherUpdate(t->cipher[d], NULL, &n, start, (int)len));
}

void stream_tls_apply(struct stream_tls *t, enum stream_direction d, void *to, const void *from,
		      size_t len)
{
	int n;

	require(EVP_CipherUpdate(t->cipher[d], to, &n, from, (int)len));
}

void stream_tls_tag(struct stream_tls *t, unsigned char tag[STREAM_TAG])
{
	EVP_CIPHER_CTX *ctx = t->cipher[STREAM_SEND];
	int n;

	require(EVP_CipherFinal_ex(ctx, tag, &n)); /* GCM outputs nothing here */
	require(EVP_CIPHER_CTX_ctrl(ctx, EVP_CTRL_GCM_GET_TAG, STREAM_TAG, tag));
}

bool stream_tls_verify(struct stream_tls *t, unsigned char tag[STREAM_TAG])
{
	EVP_CIPHER_CTX *ctx = t->cipher[STREAM_RECEIVE];
	int n;

	require(EVP_CIPHER_CTX_ctrl(ctx, EVP_CTRL_GCM_SET_TAG, STREAM_TAG, tag));
	return EVP_CipherFinal_ex(ctx, tag, &n) == 1;
}
