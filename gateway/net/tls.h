/*
 * The users' port speaks TLS 1.2 and 1.3: certificates. Only this file and transport_tls.c,
 * which moves the bytes, use OpenSSL's libssl.
 *
 * The parent opens the certificate and its workers inherit it by fork(), so that a worker that
 * is started again never depends on what the files hold by then. They also inherit the keys of
 * session tickets, so every worker resumes every session; there is no cache. ALPN offers h2,
 * unless that is off, then http/1.1. Loop thread only.
 */
#pragma once

#include <stdint.h>

#include "gateway/net/tls_files.h"
#include "proto/base/arena.h"
#include "proto/base/err.h"

/* A certificate with its key. */
struct tls;

/*
 * Read a PEM file with the certificate and those between it and the CA, in any order, and one
 * with its key, without a pass phrase. NULL: *why says in one line what is wrong.
 */
struct tls *tls_open(const char *certificate, const char *key, char why[TLS_WHY_MAX]);
/*
 * Read both files again, for connections that come from now on. ERR_SYNTAX: what was read
 * before stays, and *why says what is wrong.
 */
int tls_reload(struct tls *t, char why[TLS_WHY_MAX]) MUST_CHECK;
/* Offer HTTP/2 first from now on. */
void tls_offer_http2(struct tls *t);
/* A warning about a certificate that is usable, such as that it has expired; or NULL. */
const char *tls_complaint(const struct tls *t);
bool tls_expired(const struct tls *t);
/* When it expires, in Unix seconds. */
int64_t tls_end(const struct tls *t);

struct tls_validity {
	int64_t start, end; /* Unix seconds */
};

/*
 * The period in which the certificate and the intermediate that issued it are both valid. Roots
 * and higher intermediates do not count, because clients often have newer versions of them.
 */
struct tls_validity tls_chain_validity(const struct tls *t);

/* Whether the certificate is valid for this DNS name or IP address. */
bool tls_covers(const struct tls *t, const char *host);
/* The certificate's first DNS name that is neither a wildcard nor localhost, or NULL. */
const char *tls_first_name(const struct tls *t, struct arena *a);
/* Connections that are open live on. */
void tls_free(struct tls *t);

struct ssl_st;
/* A new connection's session over a connected socket, before its handshake; SSL_free() it. */
struct ssl_st *tls_server(const struct tls *t, int fd);
/* After the handshake: was HTTP/2 chosen? */
bool tls_speaks_http2(const struct ssl_st *ssl);
