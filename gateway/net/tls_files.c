/* See tls_files.h. All certificates of the file are read; the key says which one is ours. */
#include "gateway/net/tls_files.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include "proto/base/pem.h"

static int set_why(char why[TLS_WHY_MAX], const char *fmt, ...) PRINTF_LIKE(2, 3);
static int set_why(char why[TLS_WHY_MAX], const char *fmt, ...)
{
	va_list args;

	va_start(args, fmt);
	vsnprintf(why, TLS_WHY_MAX, fmt, args);
	va_end(args);
	ERR_clear_error();
	return ERR_SYNTAX;
}

/* The text of a PEM file; NULL: refused. */
static const char *read_pem(struct arena *a, const char *path, char why[TLS_WHY_MAX])
{
	struct slice text;
	const char *cause;

	if (pem_file(a, path, &text, &cause) == 0)
		return text.data;
	set_why(why, "%s: %s", path, cause);
	return NULL;
}

static void drop_all(STACK_OF(X509) * list)
{
	sk_X509_pop_free(list, X509_free);
}

/* All certificates of the text; NULL: refused. */
static STACK_OF(X509) *
	read_certificates(const char *path, const char *text, char why[TLS_WHY_MAX])
{
	STACK_OF(X509) *list = sk_X509_new_null();
	BIO *in = BIO_new_mem_buf(text, -1);
	X509 *one;
	int count;

	if (in == NULL || list == NULL)
		fatal("out of memory reading certificates");
	ERR_clear_error();
	while ((one = PEM_read_bio_X509(in, NULL, NULL, NULL)) != NULL)
		if (sk_X509_push(list, one) <= 0)
			fatal("out of memory reading certificates");
	BIO_free(in);
	count = sk_X509_num(list);
	if (ERR_GET_REASON(ERR_peek_last_error()) != PEM_R_NO_START_LINE)
		set_why(why, "%s: certificate number %d in the file is corrupt", path,
			count + 1);
	else if (count == 0 && strstr(text, "PRIVATE KEY-----") != NULL)
		set_why(why,
			"%s: the file contains a key but no certificate; are the "
			"certificate and key files swapped?",
			path);
	else if (count == 0)
		set_why(why,
			"%s: no -----BEGIN CERTIFICATE----- line found; the file must be in "
			"PEM format",
			path);
	else
		return ERR_clear_error(), list;
	drop_all(list);
	return NULL;
}

static int refuse_pass_phrase(char *, int, int, void *)
{
	return -1;
}

static EVP_PKEY *read_key(const char *path, const char *text, char why[TLS_WHY_MAX])
{
	BIO *in = BIO_new_mem_buf(text, -1);
	EVP_PKEY *key;

	if (in == NULL)
		fatal("out of memory reading a key");
	key = PEM_read_bio_PrivateKey(in, NULL, refuse_pass_phrase, NULL);
	BIO_free(in);
	if (key != NULL)
		return key;
	if (strstr(text, "ENCRYPTED") != NULL)
		set_why(why,
			"%s: the key is protected by a passphrase; remove it with: openssl "
			"pkey -in %s -out NEW",
			path, path);
	else if (strstr(text, "PRIVATE KEY-----") != NULL)
		set_why(why, "%s: the key is corrupt or of an unsupported type", path);
	else if (strstr(text, "-----BEGIN CERTIFICATE") != NULL)
		set_why(why,
			"%s: the file contains a certificate but no key; are the "
			"certificate and key files swapped?",
			path);
	else
		set_why(why,
			"%s: no -----BEGIN PRIVATE KEY----- line found; the file must be in "
			"PEM format",
			path);
	return NULL;
}

/* Takes the certificate out of the list to which the key belongs. */
static X509 *take_leaf(STACK_OF(X509) * list, EVP_PKEY *key)
{
	for (int i = 0; i < sk_X509_num(list); i++)
		if (X509_check_private_key(sk_X509_value(list, i), key) == 1)
			return sk_X509_delete(list, i);
	return NULL;
}

/* Each one behind the one that it signed; what signed none of them comes last. */
static void sort(STACK_OF(X509) * list, X509 *leaf)
{
	X509 *last = leaf;

	for (int done = 0; done < sk_X509_num(list); done++) {
		for (int i = done; i < sk_X509_num(list); i++) {
			X509 *one = sk_X509_value(list, i);

			if (X509_check_issued(one, last) != X509_V_OK)
				continue;
			(void)sk_X509_delete(list, i);
			if (sk_X509_insert(list, one, done) <= 0)
				fatal("out of memory reading certificates");
			break;
		}
		last = sk_X509_value(list, done);
	}
}

static int read_both(struct arena *a, const char *certificate, const char *key,
		     struct tls_files *out, char why[TLS_WHY_MAX])
{
	const char *text = read_pem(a, certificate, why);

	if (text == NULL)
		return ERR_SYNTAX;
	out->chain = read_certificates(certificate, text, why);
	if (out->chain == NULL)
		return ERR_SYNTAX;
	text = read_pem(a, key, why);
	if (text == NULL)
		return ERR_SYNTAX;
	out->key = read_key(key, text, why);
	if (out->key == NULL)
		return ERR_SYNTAX;
	out->leaf = take_leaf(out->chain, out->key);
	if (out->leaf == NULL)
		return set_why(why, "%s: the key does not match any certificate in %s", key,
			       certificate);
	sort(out->chain, out->leaf);
	ERR_clear_error();
	return 0;
}

int tls_files_read(const char *certificate, const char *key, struct tls_files *out,
		   char why[TLS_WHY_MAX])
{
	struct arena *a = arena_new();
	int rc;

	*out = (struct tls_files){};
	rc = read_both(a, certificate, key, out, why);
	if (rc < 0)
		tls_files_free(out);
	arena_free(a);
	return rc;
}

void tls_files_free(struct tls_files *f)
{
	EVP_PKEY_free(f->key);
	X509_free(f->leaf);
	drop_all(f->chain);
	*f = (struct tls_files){};
}

int tls_files_count(const char *path, char why[TLS_WHY_MAX])
{
	struct arena *a = arena_new();
	const char *text = read_pem(a, path, why);
	STACK_OF(X509) *list = text == NULL ? NULL : read_certificates(path, text, why);
	int count = list == NULL ? ERR_SYNTAX : sk_X509_num(list);

	drop_all(list);
	arena_free(a);
	return count;
}
