/*
 * Manifests: what an image manifest or an index says about other content.
 *
 * Understood: OCI image manifest and index, Docker manifest schema 2 and list. The bytes are
 * stored and served unchanged; this only parses them. A manifest with one meaning is accepted,
 * also when members are missing or null, and with a warning when some clients cannot pull it.
 * An ambiguous one is refused, so that no two clients see different images in the same bytes: a
 * body with both layers and manifests, a mediaType that disagrees with the Content-Type,
 * duplicate keys. So is one that clients cannot parse: members of the wrong JSON type. Any
 * thread. Sources: OCI image-spec manifest.md, image-index.md, descriptor.md; Docker image
 * manifest v2, schema 2.
 */
#pragma once

#include <jansson.h>
#include <stddef.h>
#include <stdint.h>

#include "gateway/registry/descriptor.h"
#include "proto/base/arena.h"
#include "proto/base/err.h"
#include "proto/model/media.h"

/* Layers of an image, or children of an index. */
#define MANIFEST_REFS_MAX 4096

struct manifest {
	enum manifest_kind kind;
	const char *media_type; /* as stored and served */
	bool media_type_given;	/* by the body or its Content-Type, not only by its members */
	const char *artifact_type;  /* NULL if none; for images the config's type stands in */
	struct manifest_ref config; /* images only */
	struct manifest_ref *refs;  /* layers of an image, children of an index */
	size_t ref_count;
	bool has_subject;
	struct manifest_ref subject;
	const char *annotations;      /* JSON object as text, NULL if none */
	const json_t *annotation_map; /* the same, alive as long as the arena */
	const char *untyped;   /* path of the first descriptor without a media type, or NULL */
	const char *key_fault; /* see proto/json/image_keys.h; it does not fail the parse */
	const char *complaint; /* after a failure: a sentence for the client */
};

/*
 * content_type may be NULL, or that of no manifest: then the body decides, by its mediaType or
 * its members. ERR_SYNTAX, or ERR_LIMIT when it is nested too deep or holds too much, with a
 * complaint. The result lives in the arena.
 */
int manifest_parse(struct arena *a, const char *content_type, const char *body, size_t len,
		   struct manifest *out) MUST_CHECK;
