/*
 * Kind first, then content. The kind comes from mediaType, or from the members that only one
 * kind has; only then are the members of that kind read, and members of the other one are
 * refused.
 *
 *   image:  config, layers[]      index:  manifests[]      both:  subject, artifactType
 */
#include "gateway/registry/manifest.h"

#include <stdarg.h>
#include <string.h>
#include <strings.h>

#include "gateway/text/json_print.h"
#include "proto/base/plain_text.h"
#include "proto/json/image_keys.h"
#include "proto/json/strict_json.h"

/* A child of an index with platform and annotations is about 15 values. */
constexpr int MANIFEST_VALUES_MAX = 131072;

struct reading {
	struct arena *a;
	struct manifest *m;
	const json_t *json;
};

static int complain(struct reading *r, const char *fmt, ...) PRINTF_LIKE(2, 3);
static int complain(struct reading *r, const char *fmt, ...)
{
	va_list args;

	va_start(args, fmt);
	r->m->complaint = arena_vprintf(r->a, fmt, args);
	va_end(args);
	return ERR_SYNTAX;
}

static int complain_misfit(struct reading *r, const char *path, const json_t *json,
			   const char *wanted)
{
	r->m->complaint = descriptor_misfit(r->a, path, json, wanted);
	return ERR_SYNTAX;
}

/* A member; null means absent, as writers in Go leave it for lists without elements. */
static const json_t *member(const json_t *object, const char *key)
{
	const json_t *value = json_object_get(object, key);

	return json_is_null(value) ? NULL : value;
}

static int read_ref(struct reading *r, const json_t *json, const char *path,
		    struct manifest_ref *out)
{
	int rc = descriptor_read(r->a, json, path, out, &r->m->complaint);

	if (rc == 0 && strchr(out->media_type, '/') == NULL && r->m->untyped == NULL)
		r->m->untyped = arena_strdup(r->a, path);
	return rc;
}

static int read_refs(struct reading *r, const char *key)
{
	const json_t *array = member(r->json, key);
	size_t n = json_array_size(array);

	if (array != NULL && !json_is_array(array))
		return complain_misfit(r, key, array, "a list of descriptors");
	if (n > MANIFEST_REFS_MAX) {
		complain(r, "the manifest lists more than %d %s", MANIFEST_REFS_MAX, key);
		return ERR_LIMIT;
	}
	r->m->refs = arena_alloc(r->a, (n + 1) * sizeof(*r->m->refs));
	for (size_t i = 0; i < n; i++) {
		char path[48];
		int rc;

		snprintf(path, sizeof(path), "%s[%zu]", key, i);
		rc = read_ref(r, json_array_get(array, i), path, &r->m->refs[i]);
		if (rc < 0)
			return rc;
		r->m->ref_count++;
	}
	return 0;
}

static int read_image(struct reading *r)
{
	struct manifest_ref *config = &r->m->config;
	int rc;

	if (member(r->json, "manifests") != NULL)
		return complain(r, "an image manifest must not have a manifests field");
	rc = read_ref(r, json_object_get(r->json, "config"), "config", config);
	if (rc < 0)
		return rc;
	if (*config->media_type == '\0') /* what clients take it for */
		config->media_type = strcmp(r->m->media_type, MEDIA_DOCKER_MANIFEST) == 0
					     ? MEDIA_DOCKER_CONFIG
					     : MEDIA_OCI_CONFIG;
	return read_refs(r, "layers");
}

static int read_index(struct reading *r)
{
	if (member(r->json, "layers") != NULL || member(r->json, "config") != NULL)
		return complain(r, "an index must not have a layers or config field");
	return read_refs(r, "manifests");
}

/* Names and values must be strings (image-spec annotations.md); their text is kept. */
static int read_annotations(struct reading *r)
{
	json_t *annotations = (json_t *)member(r->json, "annotations");
	int rc = descriptor_annotations(r->a, annotations, "annotations", &r->m->complaint);

	if (rc < 0 || annotations == NULL)
		return rc;
	r->m->annotations = json_print(r->a, annotations);
	if (r->m->annotations == NULL)
		return complain(r, "annotations cannot be read");
	r->m->annotation_map = annotations;
	return 0;
}

static int read_common(struct reading *r)
{
	const json_t *subject = member(r->json, "subject");
	const json_t *type = member(r->json, "artifactType");

	if (subject != NULL) {
		int rc = read_ref(r, subject, "subject", &r->m->subject);

		if (rc < 0)
			return rc;
		r->m->has_subject = true;
	}
	if (type != NULL) {
		if (!json_is_string(type) || (*json_string_value(type) != '\0' &&
					      !descriptor_type_sane(json_string_value(type))))
			return complain(r, "artifactType is not a media type");
		if (*json_string_value(type) != '\0')
			r->m->artifact_type = arena_strdup(r->a, json_string_value(type));
	}
	if (r->m->artifact_type == NULL && r->m->kind == MANIFEST_IMAGE)
		r->m->artifact_type = r->m->config.media_type;
	return read_annotations(r);
}

/* The kind by members that only one kind has. With members of both, the type decides. */
static enum manifest_kind kind_by_members(const json_t *json)
{
	bool index = member(json, "manifests") != NULL;
	bool image = member(json, "config") != NULL || member(json, "layers") != NULL;

	return index == image ? MANIFEST_NONE : index ? MANIFEST_INDEX : MANIFEST_IMAGE;
}

/* Without a mediaType. The Content-Type counts when it fits. */
static int decide_by_members(struct reading *r, const char *outside)
{
	enum manifest_kind said = media_manifest_kind(outside, strlen(outside));

	r->m->kind = kind_by_members(r->json);
	r->m->media_type_given =
		said != MANIFEST_NONE && (r->m->kind == MANIFEST_NONE || said == r->m->kind);
	if (r->m->media_type_given) {
		r->m->kind = said;
		r->m->media_type = media_manifest_type(outside, strlen(outside));
	} else if (r->m->kind == MANIFEST_NONE) {
		return complain(r, "cannot determine whether this is an image manifest or an "
				   "index: neither mediaType nor Content-Type identifies it, "
				   "and it has no config or manifests field");
	} else {
		outside = r->m->kind == MANIFEST_INDEX ? MEDIA_OCI_INDEX : MEDIA_OCI_MANIFEST;
		r->m->media_type = media_manifest_type(outside, strlen(outside));
	}
	return 0;
}

/*
 * The one type that header and body agree on, as this registry writes it: the client's own text
 * does not become a header of answers. A Content-Type that is that of no manifest says nothing.
 */
static int decide_type(struct reading *r, const char *content_type)
{
	const json_t *type = member(r->json, "mediaType");
	const char *inside = type != NULL ? json_string_value(type) : "";
	const char *outside = content_type != NULL ? content_type : "";
	enum manifest_kind said = media_manifest_kind(outside, strlen(outside));

	if (inside == NULL)
		return complain_misfit(r, "mediaType", type,
				       "a string such as \"" MEDIA_OCI_MANIFEST "\"");
	if (json_integer_value(json_object_get(r->json, "schemaVersion")) == 1 ||
	    media_manifest_kind(inside, strlen(inside)) == MANIFEST_SCHEMA1 ||
	    (*inside == '\0' && said == MANIFEST_SCHEMA1 &&
	     kind_by_members(r->json) == MANIFEST_NONE))
		return complain(r,
				"Docker image manifests of schema version 1 are not supported; "
				"push with a client that writes schema version 2 or OCI");
	if (*inside == '\0')
		return decide_by_members(r, outside);
	if (media_type_length(inside, strlen(inside)) != strlen(inside))
		return complain(r, "mediaType must be a plain media type, without parameters");
	r->m->kind = media_manifest_kind(inside, strlen(inside));
	r->m->media_type = media_manifest_type(inside, strlen(inside));
	r->m->media_type_given = true;
	if (r->m->kind == MANIFEST_NONE)
		return complain(r, "mediaType is not a supported manifest or index type");
	if (said != MANIFEST_NONE &&
	    media_manifest_type(outside, strlen(outside)) != r->m->media_type)
		return complain(r,
				"the Content-Type header does not match the manifest's "
				"mediaType, %s",
				r->m->media_type);
	return 0;
}

/* Explains a body that is no JSON because of its encoding, or NULL. The bytes are stored
 * unchanged, so a byte order mark cannot be removed here. */
static const char *wrong_encoding(struct arena *a, const char *body, size_t len)
{
	struct slice plain;
	const char *why;

	if (plain_text(a, body, len, &plain, &why) < 0)
		return why;
	return plain.data == body
		       ? NULL
		       : "JSON must not begin with a byte-order mark; save it as UTF-8 "
			 "without one";
}

int manifest_parse(struct arena *a, const char *content_type, const char *body, size_t len,
		   struct manifest *out)
{
	struct reading r = {.a = a, .m = out};
	const char *why, *encoding;
	json_t *json;
	int rc;

	memset(out, 0, sizeof(*out));
	rc = strict_json_object(a, body, len, MANIFEST_VALUES_MAX, &json, &why);
	if (rc < 0) {
		encoding = wrong_encoding(a, body, len);
		complain(&r, "cannot parse the manifest: %s",
			 encoding != NULL ? encoding : why);
		return rc;
	}
	r.json = json;
	out->key_fault = manifest_key_fault(a, json);
	rc = decide_type(&r, content_type);
	if (rc < 0)
		return rc;
	if (json_integer_value(json_object_get(json, "schemaVersion")) != 2)
		return complain(&r, "schemaVersion must be 2");
	rc = out->kind == MANIFEST_INDEX ? read_index(&r) : read_image(&r);
	if (rc < 0)
		return rc;
	return read_common(&r);
}
