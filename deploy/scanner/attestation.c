/*
 * Unwraps Sigstore bundles, DSSE envelopes, cosign's simple signing payloads and plain in-toto
 * statements.
 *
 * This parser and cosign's must not disagree about what is signed. Duplicate members and
 * non-canonical base64 are therefore rejected, and cosign never gets the pushed document, only
 * one that is rebuilt from the values that were read here.
 */
#include "deploy/scanner/attestation.h"

#include <limits.h>
#include <openssl/evp.h>
#include <openssl/sha.h>
#include <stdlib.h>
#include <string.h>

#include "proto/json/json_arena.h"

#define IN_TOTO	       "application/vnd.in-toto+json"
#define DSSE	       "application/vnd.dsse.envelope.v1+json"
#define SIMPLE_SIGNING "application/vnd.dev.cosign.simplesigning.v1+json"
#define BUNDLE	       "application/vnd.dev.sigstore.bundle"
constexpr int PREDICATE_TYPE_MAX = 500;

json_t *member_at(const json_t *json, const char *path)
{
	for (;;) {
		size_t len = strcspn(path, ".");
		json_t *member = json_object_getn(json, path, len);

		if (path[len] == '\0')
			return member;
		json = member;
		path += len + 1;
	}
}

const char *text_at(const json_t *json, const char *path)
{
	return json_string_value(member_at(json, path));
}

static bool equals(const char *text, const char *expected)
{
	return text != NULL && strcmp(text, expected) == 0;
}

static json_t *parse(struct arena *a, struct slice text, size_t flags)
{
	return arena_own_json(
		a, json_loadb(text.data, text.len, JSON_REJECT_DUPLICATES | flags, NULL));
}

static const char *encode(struct arena *a, const void *data, size_t len)
{
	unsigned char *text = arena_alloc(a, len / 3 * 4 + 5);

	EVP_EncodeBlock(text, data, (int)len);
	return (const char *)text;
}

bool attestation_base64(struct arena *a, const char *text, struct slice *out)
{
	size_t len = text != NULL ? strlen(text) : 0;
	unsigned char *data;
	int size;

	if (len == 0 || len % 4 != 0 || len > INT_MAX)
		return false;
	data = arena_alloc(a, len / 4 * 3 + 1);
	size = EVP_DecodeBlock(data, (const unsigned char *)text, (int)len);
	size -= (text[len - 1] == '=') + (text[len - 2] == '=');
	if (size <= 0)
		return false;
	data[size] = '\0';
	*out = (struct slice){(const char *)data, (size_t)size};
	return strcmp(encode(a, data, out->len), text) == 0;
}

static const char *annotation(const json_t *descriptor, const char *name)
{
	return json_string_value(json_object_get(member_at(descriptor, "annotations"), name));
}

static json_t *json_annotation(struct arena *a, const json_t *descriptor, const char *name)
{
	const char *text = annotation(descriptor, name);

	return text != NULL ? parse(a, (struct slice){text, strlen(text)}, 0) : NULL;
}

static const char *read_statement(struct arena *a, struct slice payload, const char *subject,
				  struct attestation *out)
{
	const json_t *statement = parse(a, payload, JSON_DECODE_INT_AS_REAL);
	const json_t *subjects = member_at(statement, "subject");
	size_t colon = strcspn(subject, ":");

	out->predicate_type = text_at(statement, "predicateType");
	out->predicate = member_at(statement, "predicate");
	if (!has_prefix(text_at(statement, "_type"), "https://in-toto.io/Statement/") ||
	    out->predicate_type == NULL || strlen(out->predicate_type) > PREDICATE_TYPE_MAX)
		return "the payload is not an in-toto statement";
	for (size_t i = 0; i < json_array_size(subjects) && subject[colon] == ':'; i++) {
		const json_t *digests = member_at(json_array_get(subjects, i), "digest");

		if (equals(json_string_value(json_object_getn(digests, subject, colon)),
			   subject + colon + 1))
			out->names_subject = true;
	}
	return NULL;
}

/* *rebuilt receives the envelope for a bundle. Like a bundle, it has only one signature. */
static const char *read_envelope(struct arena *a, const json_t *envelope, const char *subject,
				 struct attestation *out, json_t **rebuilt)
{
	const json_t *first = json_array_get(member_at(envelope, "signatures"), 0);
	struct slice payload, signature;
	const char *header;
	char *message;
	size_t header_len;

	out->signature = text_at(first, "sig");
	if (!equals(text_at(envelope, "payloadType"), IN_TOTO) ||
	    !attestation_base64(a, text_at(envelope, "payload"), &payload) ||
	    !attestation_base64(a, out->signature, &signature))
		return "it has no DSSE envelope with a signed in-toto statement";
	header = arena_printf(a, "DSSEv1 %zu " IN_TOTO " %zu ", strlen(IN_TOTO), payload.len);
	header_len = strlen(header);
	message = arena_alloc(a, header_len + payload.len);
	memcpy(message, header, header_len);
	memcpy(message + header_len, payload.data, payload.len);
	out->message = (struct slice){message, header_len + payload.len};
	*rebuilt = arena_own_json(a, json_pack("{s:O, s:s, s:[{s:s, s:s*}]}", "payload",
					       member_at(envelope, "payload"), "payloadType",
					       IN_TOTO, "signatures", "sig", out->signature,
					       "keyid", text_at(first, "keyid")));
	return read_statement(a, payload, subject, out);
}

/* The base64 text of the first certificate in a PEM text, or NULL. */
static const char *certificate_body(struct arena *a, const char *pem)
{
	static const char begin[] = "-----BEGIN CERTIFICATE-----";
	size_t len = 0;
	char *body;

	if (!has_prefix(pem, begin))
		return NULL;
	body = arena_alloc(a, strlen(pem));
	for (pem += strlen(begin); *pem != '\0' && *pem != '-'; pem++)
		if (*pem != '\n' && *pem != '\r')
			body[len++] = *pem;
	body[len] = '\0';
	return body;
}

/* Converts the log's promise from cosign's annotation to a new entry of a bundle, or NULL. */
static json_t *log_entry(struct arena *a, const json_t *promise)
{
	const char *hex = text_at(promise, "Payload.logID");
	unsigned char id[SHA256_DIGEST_LENGTH];
	struct slice body;
	const json_t *record;

	if (hex == NULL || strspn(hex, "0123456789abcdef") != 2 * sizeof(id) ||
	    !attestation_base64(a, text_at(promise, "Payload.body"), &body))
		return NULL;
	for (size_t i = 0; i < sizeof(id); i++)
		id[i] = (unsigned char)strtoul((char[]){hex[2 * i], hex[2 * i + 1], '\0'}, NULL,
					       16);
	record = parse(a, body, 0);
	return json_pack("{s:I, s:I, s:{s:s}, s:{s:s, s:s}, s:{s:s}, s:s}", "logIndex",
			 json_integer_value(member_at(promise, "Payload.logIndex")),
			 "integratedTime",
			 json_integer_value(member_at(promise, "Payload.integratedTime")),
			 "logId", "keyId", encode(a, id, sizeof(id)), "kindVersion", "kind",
			 text_at(record, "kind"), "version", text_at(record, "apiVersion"),
			 "inclusionPromise", "signedEntryTimestamp",
			 text_at(promise, "SignedEntryTimestamp"), "canonicalizedBody",
			 text_at(promise, "Payload.body"));
}

/*
 * cosign's older format keeps the certificate and the proofs in annotations. Returns them as a
 * bundle of version 0.1, which accepts a log's promise without an inclusion proof, or NULL.
 */
static json_t *bundle_from_annotations(struct arena *a, const json_t *descriptor,
				       const char *content_name, json_t *content)
{
	const char *certificate =
		certificate_body(a, annotation(descriptor, "dev.sigstore.cosign/certificate"));
	const char *timestamp =
		text_at(json_annotation(a, descriptor, "dev.sigstore.cosign/rfc3161timestamp"),
			"SignedRFC3161Timestamp");
	json_t *material, *entry;

	if (certificate == NULL)
		return NULL;
	material = json_pack("{s:{s:[{s:s}]}}", "x509CertificateChain", "certificates",
			     "rawBytes", certificate);
	entry = log_entry(a, json_annotation(a, descriptor, "dev.sigstore.cosign/bundle"));
	if (entry != NULL)
		json_object_set_new(material, "tlogEntries", json_pack("[o]", entry));
	if (timestamp != NULL)
		json_object_set_new(material, "timestampVerificationData",
				    json_pack("{s:[{s:s}]}", "rfc3161Timestamps",
					      "signedTimestamp", timestamp));
	return arena_own_json(a, json_pack("{s:s, s:o, s:O}", "mediaType",
					   BUNDLE "+json;version=0.1", "verificationMaterial",
					   material, content_name, content));
}

static const char *read_simple_signing(struct arena *a, const json_t *descriptor,
				       struct slice blob, const char *subject,
				       struct attestation *out)
{
	const json_t *payload = parse(a, blob, JSON_DECODE_INT_AS_REAL);
	const char *type = text_at(payload, "critical.type");
	unsigned char hash[SHA256_DIGEST_LENGTH];
	struct slice signature;
	json_t *content;

	out->signature = annotation(descriptor, "dev.cosignproject.cosign/signature");
	if (!attestation_base64(a, out->signature, &signature))
		return "it has no signature annotation";
	if (!equals(type, "cosign container image signature") &&
	    !equals(type, PREDICATE_SIGNATURE))
		return "the payload is not a cosign image signature";
	out->predicate_type = PREDICATE_SIGNATURE;
	out->names_subject =
		equals(text_at(payload, "critical.image.docker-manifest-digest"), subject);
	out->message = blob;
	SHA256((const unsigned char *)blob.data, blob.len, hash);
	content =
		arena_own_json(a, json_pack("{s:{s:s, s:s}, s:s}", "messageDigest", "algorithm",
					    "SHA2_256", "digest", encode(a, hash, sizeof(hash)),
					    "signature", out->signature));
	out->bundle = bundle_from_annotations(a, descriptor, "messageSignature", content);
	return NULL;
}

static const char *read_bundle(struct arena *a, const json_t *bundle, const char *subject,
			       struct attestation *out)
{
	json_t *material = member_at(bundle, "verificationMaterial"), *envelope = NULL;
	const char *problem =
		read_envelope(a, member_at(bundle, "dsseEnvelope"), subject, out, &envelope);

	if (problem == NULL && (member_at(material, "certificate") != NULL ||
				member_at(material, "x509CertificateChain") != NULL))
		out->bundle = arena_own_json(a, json_pack("{s:s, s:O, s:O}", "mediaType",
							  text_at(bundle, "mediaType"),
							  "verificationMaterial", material,
							  "dsseEnvelope", envelope));
	return problem;
}

const char *attestation_parse(struct arena *a, const json_t *descriptor, struct slice blob,
			      const char *subject, struct attestation *out)
{
	const char *type = text_at(descriptor, "mediaType"), *problem;
	json_t *envelope = NULL;

	*out = (struct attestation){};
	if (equals(type, SIMPLE_SIGNING))
		return read_simple_signing(a, descriptor, blob, subject, out);
	if (equals(type, IN_TOTO))
		return read_statement(a, blob, subject, out);
	if (has_prefix(type, BUNDLE))
		return read_bundle(a, parse(a, blob, 0), subject, out);
	if (!equals(type, DSSE))
		return "its media type is not supported";
	problem = read_envelope(a, parse(a, blob, 0), subject, out, &envelope);
	if (problem == NULL)
		out->bundle = bundle_from_annotations(a, descriptor, "dsseEnvelope", envelope);
	return problem;
}
