/* Certificates, and what every connection made with one has in common. */
#include "gateway/net/tls.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <time.h>

#include <openssl/err.h>
#include <openssl/rand.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

constexpr size_t READ_AHEAD = 64 * 1024; /* of a socket in one system call */

/*
 * Forward secrecy and authenticated encryption only. AES with keys of 128 bits comes first: it
 * is as safe for data on its way, and costs a third less.
 */
#define CIPHERS_12 "ECDHE+AESGCM+AES128:ECDHE+AESGCM:ECDHE+CHACHA20"
#define CIPHERS_13 "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256"

struct tls {
	SSL_CTX *ctx;
	char *certificate, *key;
	bool http2;
	/* Name, HMAC key and AES key of session tickets. Each worker reads a new certificate by
	 * itself, so the keys that libssl would make then are not those of the others. */
	unsigned char ticket_keys[16 + 32 + 32];
};

static int choose_protocol(SSL *, const unsigned char **out, unsigned char *out_len,
			   const unsigned char *in, unsigned in_len, void *arg)
{
	static const unsigned char both[] = "\x02h2\x08http/1.1";
	const struct tls *t = arg;
	unsigned skip = t->http2 ? 0 : 3;
	unsigned char *chosen;

	if (SSL_select_next_proto(&chosen, out_len, both + skip, sizeof(both) - 1 - skip, in,
				  in_len) != OPENSSL_NPN_NEGOTIATED)
		return SSL_TLSEXT_ERR_ALERT_FATAL; /* RFC 7301 §3.2 */
	*out = chosen;
	return SSL_TLSEXT_ERR_OK;
}

/* With TLS 1.3 a resumed session exchanges keys anew. With TLS 1.2, whoever stole the tickets'
 * keys could read what he has recorded. */
static int is_not_resumable(SSL *ssl, int)
{
	return SSL_version(ssl) < TLS1_3_VERSION;
}

/* A session ticket is made only for clients that say how they would resume. */
static int on_client_hello(SSL *ssl, int *, void *)
{
	const unsigned char *modes;
	size_t len;

	if (SSL_client_hello_get0_ext(ssl, TLSEXT_TYPE_psk_kex_modes, &modes, &len) == 1) {
		SSL_clear_options(ssl, SSL_OP_NO_TICKET);
		(void)SSL_set_num_tickets(ssl, 1);
	}
	return SSL_CLIENT_HELLO_SUCCESS;
}

/* A ticket resumes nothing once another certificate is served. */
static bool bind_tickets(SSL_CTX *ctx, const X509 *leaf)
{
	unsigned char digest[EVP_MAX_MD_SIZE];
	unsigned len;

	return X509_digest(leaf, EVP_sha256(), digest, &len) == 1 &&
	       SSL_CTX_set_session_id_context(ctx, digest, len) == 1;
}

static void set_up(SSL_CTX *ctx, struct tls *t)
{
	if (SSL_CTX_set_min_proto_version(ctx, TLS1_2_VERSION) != 1 ||
	    SSL_CTX_set_cipher_list(ctx, CIPHERS_12) != 1 ||
	    SSL_CTX_set_ciphersuites(ctx, CIPHERS_13) != 1 ||
	    SSL_CTX_set_num_tickets(ctx, 0) != 1 ||
	    SSL_CTX_set_tlsext_ticket_keys(ctx, t->ticket_keys, sizeof(t->ticket_keys)) != 1)
		fatal("cannot initialize TLS with this libssl");
	/* A client whose CPU has no instructions for AES has ChaCha20 first: then it counts. */
	SSL_CTX_set_options(ctx,
			    SSL_OP_NO_TICKET | SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION |
				    SSL_OP_CIPHER_SERVER_PREFERENCE | SSL_OP_PRIORITIZE_CHACHA);
	SSL_CTX_set_session_cache_mode(ctx, SSL_SESS_CACHE_OFF);
	/* An idle connection holds no buffers; a retried write may come from another place. */
	SSL_CTX_set_mode(ctx, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
	SSL_CTX_set_read_ahead(ctx, 1);
	SSL_CTX_set_default_read_buffer_len(ctx, READ_AHEAD);
	SSL_CTX_set_client_hello_cb(ctx, on_client_hello, NULL);
	SSL_CTX_set_not_resumable_session_callback(ctx, is_not_resumable);
	SSL_CTX_set_alpn_select_cb(ctx, choose_protocol, t);
}

static SSL_CTX *read_files(struct tls *t, char why[TLS_WHY_MAX])
{
	SSL_CTX *ctx = SSL_CTX_new(TLS_server_method());
	struct tls_files f;
	bool good;

	if (ctx == NULL)
		fatal("cannot initialize TLS with this libssl");
	set_up(ctx, t);
	if (tls_files_read(t->certificate, t->key, &f, why) < 0) {
		SSL_CTX_free(ctx);
		return NULL;
	}
	good = SSL_CTX_use_certificate(ctx, f.leaf) == 1 &&
	       SSL_CTX_use_PrivateKey(ctx, f.key) == 1 &&
	       SSL_CTX_set1_chain(ctx, f.chain) == 1 && bind_tickets(ctx, f.leaf);
	tls_files_free(&f);
	if (good)
		return ctx;
	snprintf(why, TLS_WHY_MAX, "%s: libssl rejected the certificate: %s", t->certificate,
		 ERR_reason_error_string(ERR_peek_error()));
	ERR_clear_error();
	SSL_CTX_free(ctx);
	return NULL;
}

struct tls *tls_open(const char *certificate, const char *key, char why[TLS_WHY_MAX])
{
	struct tls *t = xcalloc(1, sizeof(*t));

	t->certificate = xstrdup(certificate);
	t->key = xstrdup(key);
	if (RAND_priv_bytes(t->ticket_keys, sizeof(t->ticket_keys)) != 1)
		fatal("cannot get random bytes");
	t->ctx = read_files(t, why);
	if (t->ctx != NULL)
		return t;
	tls_free(t);
	return NULL;
}

int tls_reload(struct tls *t, char why[TLS_WHY_MAX])
{
	SSL_CTX *ctx = read_files(t, why);

	if (ctx == NULL)
		return ERR_SYNTAX;
	SSL_CTX_free(t->ctx); /* open connections hold it */
	t->ctx = ctx;
	return 0;
}

void tls_offer_http2(struct tls *t)
{
	t->http2 = true;
}

bool tls_expired(const struct tls *t)
{
	return X509_cmp_current_time(X509_get0_notAfter(SSL_CTX_get0_certificate(t->ctx))) < 0;
}

static int64_t unix_time(const ASN1_TIME *time)
{
	struct tm tm;

	return ASN1_TIME_to_tm(time, &tm) == 1 ? timegm(&tm) : 0;
}

static struct tls_validity validity_of(const X509 *certificate)
{
	return (struct tls_validity){unix_time(X509_get0_notBefore(certificate)),
				     unix_time(X509_get0_notAfter(certificate))};
}

int64_t tls_end(const struct tls *t)
{
	return validity_of(SSL_CTX_get0_certificate(t->ctx)).end;
}

struct tls_validity tls_chain_validity(const struct tls *t)
{
	X509 *leaf = SSL_CTX_get0_certificate(t->ctx);
	struct tls_validity own = validity_of(leaf), issuers = {INT64_MAX, 0};
	STACK_OF(X509) *chain = NULL;

	(void)SSL_CTX_get0_chain_certs(t->ctx, &chain);
	for (int i = 0; i < sk_X509_num(chain); i++) {
		X509 *issuer = sk_X509_value(chain, i);
		struct tls_validity v = validity_of(issuer);

		if (X509_check_issued(issuer, leaf) != X509_V_OK)
			continue;
		if (X509_self_signed(issuer, 0) == 1)
			return own;
		issuers = (struct tls_validity){MIN(issuers.start, v.start),
						MAX(issuers.end, v.end)};
	}
	if (issuers.end == 0)
		return own;
	return (struct tls_validity){MAX(own.start, issuers.start), MIN(own.end, issuers.end)};
}

bool tls_covers(const struct tls *t, const char *host)
{
	X509 *leaf = SSL_CTX_get0_certificate(t->ctx);

	return X509_check_ip_asc(leaf, host, 0) == 1 ||
	       X509_check_host(leaf, host, 0, X509_CHECK_FLAG_NEVER_CHECK_SUBJECT, NULL) == 1;
}

const char *tls_first_name(const struct tls *t, struct arena *a)
{
	GENERAL_NAMES *names = X509_get_ext_d2i(SSL_CTX_get0_certificate(t->ctx),
						NID_subject_alt_name, NULL, NULL);
	const char *name = NULL;

	for (int i = 0; name == NULL && i < sk_GENERAL_NAME_num(names); i++) {
		const GENERAL_NAME *one = sk_GENERAL_NAME_value(names, i);

		if (one->type == GEN_DNS)
			name = arena_memdup(a, ASN1_STRING_get0_data(one->d.dNSName),
					    (size_t)ASN1_STRING_length(one->d.dNSName));
		if (name != NULL &&
		    (strchr(name, '*') != NULL || strcmp(name, "localhost") == 0))
			name = NULL;
	}
	GENERAL_NAMES_free(names);
	return name;
}

const char *tls_complaint(const struct tls *t)
{
	const X509 *leaf = SSL_CTX_get0_certificate(t->ctx);

	if (tls_expired(t))
		return "the certificate has expired";
	if (X509_cmp_current_time(X509_get0_notBefore(leaf)) > 0)
		return "the certificate is not valid yet";
	return NULL;
}

void tls_free(struct tls *t)
{
	if (t == NULL)
		return;
	SSL_CTX_free(t->ctx);
	free(t->certificate);
	free(t->key);
	free(t);
}

struct ssl_st *tls_server(const struct tls *t, int fd)
{
	SSL *ssl = SSL_new(t->ctx);

	if (ssl == NULL || SSL_set_fd(ssl, fd) != 1)
		fatal("out of memory");
	SSL_set_accept_state(ssl);
	return ssl;
}

bool tls_speaks_http2(const struct ssl_st *ssl)
{
	const unsigned char *name;
	unsigned len;

	SSL_get0_alpn_selected(ssl, &name, &len);
	return len == 2 && memcmp(name, "h2", 2) == 0;
}
