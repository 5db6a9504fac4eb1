/*
 * Parses one layer of a signature or attestation. Pure functions for untrusted input. They
 * verify nothing: they return the bytes that cosign must verify, and what those bytes state.
 */
#pragma once

#include <jansson.h>

#include "proto/base/arena.h"
#include "proto/base/prefix.h"

#define PREDICATE_SIGNATURE "https://sigstore.dev/cosign/sign/v1"
#define PREDICATE_SLSA	    "https://slsa.dev/provenance/"
#define PREDICATE_OPENVEX   "https://openvex.dev/ns"

/* All members belong to the arena. */
struct attestation {
	/* From the signed payload only, never from annotations. */
	const char *predicate_type;
	bool names_subject;
	const json_t *predicate; /* or NULL */

	struct slice message;  /* the signed bytes: a payload, or DSSE's encoding of it */
	const char *signature; /* in base64; NULL for an unsigned statement */
	json_t *bundle;	       /* a Sigstore bundle if there is a certificate, or else NULL */
};

/*
 * `descriptor` is the layer's entry in its manifest, and `subject` is the digest that it is
 * attached to. Returns NULL, or a static text that explains why the layer is unreadable.
 */
const char *attestation_parse(struct arena *a, const json_t *descriptor, struct slice blob,
			      const char *subject, struct attestation *out);

/*
 * Compares the bundle's certificate with a signer's `source`. Returns NULL if it matches, or a
 * static text that explains why it does not and quotes neither.
 */
const char *attestation_source_mismatch(const struct attestation *at, const json_t *source);

/* A new {"builder", "source", "commit"}, or NULL unless this is SLSA provenance. */
json_t *attestation_provenance(const struct attestation *at);

/*
 * A new array of the OpenVEX statements that concern `subject`, or NULL unless this is OpenVEX:
 * [{"vulnerability", "aliases", "status", "timestamp", "purls"}]. A statement without `purls`
 * covers all components.
 */
json_t *attestation_vex(const struct attestation *at, const char *subject);

/* Decodes only the canonical encoding. A NUL follows the data. */
bool attestation_base64(struct arena *a, const char *text, struct slice *out);

/* The value at a path of member names such as "a.b.c", or NULL. */
json_t *member_at(const json_t *json, const char *path);
const char *text_at(const json_t *json, const char *path);
