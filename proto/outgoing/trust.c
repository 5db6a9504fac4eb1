/*
 * The trusted CAs. libcurl would parse them for each connection, and a bundle of the public CAs
 * would stall the loop each time. This file parses a bundle once, and again when it has
 * changed.
 */
#include <limits.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "proto/base/pem.h"
#include "proto/outgoing/outgoing_private.h"

constexpr int CA_MAX = 256 * 1024;
constexpr int TRUSTS_MAX = 64; /* the least recently used is dropped */

struct trust {
	char *path, *extra; /* the bundle, and additional PEM text or "" */
	X509_STORE *store;
	int version;
	struct stat loaded; /* without `extra`: the file as it was when `store` was built */
	int base_version;   /* with `extra`: the version of the bundle that `store` includes */
	struct trust *next;
};

static X509_STORE *new_store(const char *path)
{
	const char *directory = curl_version_info(CURLVERSION_NOW)->capath;
	X509_STORE *store = X509_STORE_new();

	if (store == NULL)
		fatal("out of memory");
	/* As in libcurl, an intermediate CA in the bundle is sufficient. */
	X509_STORE_set_flags(store, X509_V_FLAG_PARTIAL_CHAIN);
	if (*path == '\0' && directory != NULL)
		X509_STORE_load_path(store, directory);
	return store;
}

static void replace_store(struct trust *trust, X509_STORE *store)
{
	static int last_version;

	X509_STORE_free(trust->store);
	trust->store = store;
	trust->version = ++last_version;
	ERR_clear_error();
}

/* Returns the number of certificates, which is at most `max`. */
static int add_pem(X509_STORE *store, const char *text, size_t len, int max)
{
	BIO *bio = BIO_new_mem_buf(text, (int)len);
	int count = 0;
	X509 *x;

	/* The empty passphrase keeps OpenSSL from prompting for one. */
	while (bio != NULL && count < max &&
	       (x = PEM_read_bio_X509_AUX(bio, NULL, NULL, (char[]){""})) != NULL) {
		count += X509_STORE_add_cert(store, x) == 1;
		X509_free(x);
	}
	BIO_free(bio);
	ERR_clear_error();
	return count;
}

const char *outgoing_ca_problem(const char *pem)
{
	X509_STORE *store;
	int count;

	if (strlen(pem) > CA_MAX || strstr(pem, "PRIVATE KEY") != NULL)
		return "must not exceed 256 KiB or contain a private key";
	store = X509_STORE_new();
	count = store != NULL ? add_pem(store, pem, strlen(pem), 1) : 0;
	X509_STORE_free(store);
	return count == 0 ? "must contain a certificate in PEM format" : NULL;
}

static bool same_file(const struct stat *a, const struct stat *b)
{
	return a->st_dev == b->st_dev && a->st_ino == b->st_ino && a->st_size == b->st_size &&
	       a->st_ctim.tv_sec == b->st_ctim.tv_sec &&
	       a->st_ctim.tv_nsec == b->st_ctim.tv_nsec;
}

static int refresh_bundle(struct arena *a, struct trust *trust, const char **why)
{
	bool system = *trust->path == '\0';
	const char *file = system ? curl_version_info(CURLVERSION_NOW)->cainfo : trust->path;
	struct slice text = {"", 0};
	X509_STORE *store;
	struct stat now;
	int rc;

	if (file == NULL || stat(file, &now) < 0)
		now = (struct stat){};
	if (trust->store != NULL && same_file(&now, &trust->loaded))
		return 0;
	/* The system's bundle may be missing, as in an image without ca-certificates. */
	rc = file != NULL ? pem_file(a, file, &text, why) : -ENOENT;
	if (rc < 0 && !system)
		return rc;
	store = new_store(trust->path);
	if (rc == 0 && add_pem(store, text.data, text.len, INT_MAX) == 0 && !system) {
		X509_STORE_free(store);
		*why = "the file has no valid certificate in PEM format";
		return ERR_SYNTAX;
	}
	replace_store(trust, store);
	trust->loaded = now;
	return 0;
}

/* Text without a valid certificate adds nothing, and verification then fails as usual. */
static void refresh_extra(struct trust *trust, const struct trust *base)
{
	STACK_OF(X509) * all;
	X509_STORE *store;

	if (trust->base_version == base->version)
		return;
	store = new_store(trust->path);
	all = X509_STORE_get1_all_certs(base->store);
	for (int i = 0; i < sk_X509_num(all); i++)
		X509_STORE_add_cert(store, sk_X509_value(all, i));
	sk_X509_pop_free(all, X509_free);
	add_pem(store, trust->extra, strlen(trust->extra), INT_MAX);
	replace_store(trust, store);
	trust->base_version = base->version;
}

static void free_first(struct trust **list)
{
	struct trust *trust = *list;

	*list = trust->next;
	X509_STORE_free(trust->store);
	free(trust->path);
	free(trust->extra);
	free(trust);
}

/* Finds or creates the entry, and moves it to the front of the list. */
static struct trust *get_trust(struct outgoing *o, const char *path, const char *extra)
{
	struct trust **at = &o->trusts, *trust;

	for (int i = 1; *at != NULL; i++) {
		if (strcmp((*at)->path, path) == 0 && strcmp((*at)->extra, extra) == 0)
			break;
		if (i < TRUSTS_MAX)
			at = &(*at)->next;
		else
			free_first(at);
	}
	trust = *at;
	if (trust != NULL) {
		*at = trust->next;
	} else {
		trust = xmalloc(sizeof(*trust));
		*trust = (struct trust){.path = xstrdup(path), .extra = xstrdup(extra)};
	}
	trust->next = o->trusts;
	o->trusts = trust;
	return trust;
}

/* libcurl calls this for an HTTPS proxy too. The server's handshake follows the CONNECT. */
static CURLcode on_ssl_context(CURL *curl, void *context, void *transfer)
{
	const struct transfer *t = transfer;
	X509_STORE *store;
	long tunnel = 0;

	curl_easy_getinfo(curl, CURLINFO_HTTP_CONNECTCODE, &tunnel);
	store = t->proxy_store != NULL && tunnel / 100 != 2 ? t->proxy_store : t->store;
	return SSL_CTX_set1_verify_cert_store((SSL_CTX *)context, store) == 1
		       ? CURLE_OK
		       : CURLE_SSL_CONNECT_ERROR;
}

int trust_apply(struct outgoing *o, struct transfer *t, const char *path, const char *extra,
		const char **why)
{
	struct trust *base = get_trust(o, path, ""), *trust = base;
	int rc = refresh_bundle(t->arena, base, why);

	if (rc < 0)
		return rc;
	if (extra != NULL && *extra != '\0') {
		trust = get_trust(o, path, extra);
		refresh_extra(trust, base);
	}
	X509_STORE_up_ref(trust->store);
	t->store = trust->store;
	if (proxy_uses_tls(t->proxy)) {
		X509_STORE_up_ref(base->store);
		t->proxy_store = base->store;
	}
	curl_easy_setopt(t->curl, CURLOPT_CAINFO, NULL);
	curl_easy_setopt(t->curl, CURLOPT_CAPATH, NULL);
	curl_easy_setopt(t->curl, CURLOPT_PROXY_CAINFO, NULL);
	curl_easy_setopt(t->curl, CURLOPT_PROXY_CAPATH, NULL);
	curl_easy_setopt(t->curl, CURLOPT_SSL_CTX_DATA, t);
	if (curl_easy_setopt(t->curl, CURLOPT_SSL_CTX_FUNCTION, on_ssl_context) == CURLE_OK)
		return trust->version;
	*why = "libcurl was built without OpenSSL";
	return -EOPNOTSUPP;
}

bool trust_lacks_alt_name(const struct transfer *t)
{
	struct curl_tlssessioninfo *session;
	const X509 *certificate;

	if (curl_easy_getinfo(t->curl, CURLINFO_TLS_SSL_PTR, &session) != CURLE_OK ||
	    session->backend != CURLSSLBACKEND_OPENSSL || session->internals == NULL)
		return false;
	certificate = SSL_get0_peer_certificate(session->internals);
	return certificate != NULL &&
	       X509_get_ext_by_NID(certificate, NID_subject_alt_name, -1) < 0;
}

void trust_free_all(struct outgoing *o)
{
	while (o->trusts != NULL)
		free_first(&o->trusts);
}
