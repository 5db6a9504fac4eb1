/*
 * Compares a signer's `source` with the extensions in which Fulcio names the repository whose
 * job has signed. The certificate's identity names only the workflow file, which is the same
 * for all callers of a reusable workflow. A predicate is no proof, because the job writes it.
 */
#include <openssl/err.h>
#include <openssl/x509.h>
#include <string.h>

#include "deploy/scanner/attestation.h"

#define FULCIO_OID     "1.3.6.1.4.1.57264.1."
#define MISMATCH(what) "the source " what " in the certificate does not match the signer's"

static const struct {
	const char *list, *oid, *mismatch;
} EXTENSIONS[] = {{"repositories", FULCIO_OID "12", MISMATCH("repository")},
		  {"refs", FULCIO_OID "14", MISMATCH("ref")},
		  {"repository_ids", FULCIO_OID "15", MISMATCH("repository ID")},
		  {"owner_ids", FULCIO_OID "17", MISMATCH("owner ID")}};

/*
 * The certificate that cosign verifies, or NULL. cosign also reads member names in snake case,
 * so a bundle with any second place for a certificate is rejected.
 */
static X509 *read_certificate(struct arena *a, const json_t *bundle)
{
	const json_t *material = member_at(bundle, "verificationMaterial");
	const json_t *leaf = member_at(material, "certificate");
	const json_t *chain = member_at(material, "x509CertificateChain");
	const unsigned char *at;
	struct slice der;

	if ((leaf != NULL && chain != NULL) ||
	    member_at(material, "x509_certificate_chain") != NULL)
		return NULL;
	if (leaf == NULL)
		leaf = json_array_get(member_at(chain, "certificates"), 0);
	if (json_object_size(leaf) != 1 ||
	    !attestation_base64(a, text_at(leaf, "rawBytes"), &der))
		return NULL;
	at = (const unsigned char *)der.data;
	return d2i_X509(NULL, &at, (long)der.len);
}

/* The text of an extension that contains a DER UTF8String, or NULL. */
static const char *read_extension(struct arena *a, const X509 *certificate, const char *oid)
{
	ASN1_OBJECT *object = OBJ_txt2obj(oid, 1);
	int index = X509_get_ext_by_OBJ(certificate, object, -1);
	const char *text = NULL;
	ASN1_STRING *value;

	ASN1_OBJECT_free(object);
	if (index < 0)
		return NULL;
	value = ASN1_item_unpack(X509_EXTENSION_get_data(X509_get_ext(certificate, index)),
				 ASN1_ITEM_rptr(ASN1_UTF8STRING));
	if (value != NULL) {
		size_t len = (size_t)ASN1_STRING_length(value);

		if (len > 0 && memchr(ASN1_STRING_get0_data(value), '\0', len) == NULL)
			text = arena_memdup(a, ASN1_STRING_get0_data(value), len);
	}
	ASN1_STRING_free(value);
	return text;
}

/* Only `*` is special. After a mismatch, only the last `*` needs to take more text. */
static bool glob_matches(const char *glob, const char *text)
{
	const char *after_star = NULL, *resume = NULL;

	while (*text != '\0') {
		if (*glob == '*') {
			after_star = ++glob;
			resume = text;
		} else if (*glob == *text) {
			glob++;
			text++;
		} else if (after_star != NULL) {
			glob = after_star;
			text = ++resume;
		} else {
			return false;
		}
	}
	return glob[strspn(glob, "*")] == '\0';
}

static bool any_matches(const json_t *globs, const char *text)
{
	for (size_t i = 0; text != NULL && i < json_array_size(globs); i++)
		if (glob_matches(json_string_value(json_array_get(globs, i)) ?: "", text))
			return true;
	return false;
}

const char *attestation_source_mismatch(const struct attestation *at, const json_t *source)
{
	struct arena *a = arena_new();
	X509 *certificate = read_certificate(a, at->bundle);
	const char *reason = certificate == NULL ? "the certificate cannot be read" : NULL;
	size_t checked = 0;

	for (size_t i = 0; reason == NULL && i < countof(EXTENSIONS); i++) {
		const json_t *globs = json_object_get(source, EXTENSIONS[i].list);

		if (globs == NULL)
			continue;
		checked++;
		if (!any_matches(globs, read_extension(a, certificate, EXTENSIONS[i].oid)))
			reason = EXTENSIONS[i].mismatch;
	}
	/* A later release may add a restriction. */
	if (reason == NULL && checked != json_object_size(source))
		reason = "this scanner does not support the signer's source; upgrade it";
	X509_free(certificate);
	ERR_clear_error();
	arena_free(a);
	return reason;
}
