/* Tables say of which kind each member is; what it means is read afterwards. */
#include "gateway/registry/descriptor.h"

#include <string.h>

#include "proto/json/strict_json.h"
#include "proto/model/base64.h"
#include "proto/model/media.h"

constexpr int MEDIA_TYPE_MAX = 255;

enum kind { TEXT, TEXTS, INTEGER, OBJECT };

struct field {
	const char *name;
	enum kind kind;
	const char *wanted;
};

static const struct field DESCRIPTOR[] = {
	{"mediaType", TEXT, "a string such as \"" MEDIA_OCI_MANIFEST "\""},
	{"digest", TEXT, "\"sha256:\" followed by 64 hexadecimal digits"},
	{"size", INTEGER, "a number of bytes, such as 1234"},
	{"urls", TEXTS, "a list of strings such as [\"https://example.com/layer\"]"},
	{"data", TEXT, "base64-encoded content such as \"e30=\""},
	{"artifactType", TEXT, "a string such as \"application/vnd.example+json\""},
	{"platform", OBJECT,
	 "an object such as {\"os\": \"linux\", \"architecture\": "
	 "\"arm64\"}"},
};

static const struct field PLATFORM[] = {
	{"architecture", TEXT, "a string such as \"arm64\""},
	{"os", TEXT, "a string such as \"linux\""},
	{"variant", TEXT, "a string such as \"v8\""},
	{"os.version", TEXT, "a string such as \"10.0.20348.2340\""},
	{"os.features", TEXTS, "a list of strings such as [\"win32k\"]"},
	{"features", TEXTS, "a list of strings such as [\"sse4\"]"},
};

const char *descriptor_misfit(struct arena *a, const char *path, const json_t *json,
			      const char *wanted)
{
	static const char *const is[] = {
		[JSON_OBJECT] = "an object",	  [JSON_ARRAY] = "a list",
		[JSON_STRING] = "a string",	  [JSON_INTEGER] = "a number",
		[JSON_REAL] = "a decimal number", [JSON_TRUE] = "true",
		[JSON_FALSE] = "false",		  [JSON_NULL] = "null",
	};

	return arena_printf(a, "%s is %s, but must be %s", path,
			    json == NULL ? "missing" : is[json_typeof(json)], wanted);
}

static bool are_texts(const json_t *json)
{
	for (size_t i = 0; i < json_array_size(json); i++) {
		const json_t *item = json_array_get(json, i);

		if (!json_is_string(item) && !json_is_null(item))
			return false;
	}
	return json_is_array(json);
}

static bool fits(const json_t *json, enum kind kind)
{
	if (json == NULL || json_is_null(json))
		return true;
	return kind == TEXT	? json_is_string(json)
	       : kind == TEXTS	? are_texts(json)
	       : kind == OBJECT ? json_is_object(json)
				: json_is_integer(json);
}

static int check(struct arena *a, const json_t *json, const char *path,
		 const struct field *fields, size_t count, const char **complaint)
{
	for (size_t i = 0; i < count; i++) {
		const json_t *value = json_object_get(json, fields[i].name);

		if (fits(value, fields[i].kind))
			continue;
		if (fields[i].kind == TEXTS && json_is_array(value))
			*complaint = arena_printf(
				a,
				"%s.%s contains a value that is not a string, but must be %s",
				path, fields[i].name, fields[i].wanted);
		else
			*complaint = descriptor_misfit(
				a, arena_printf(a, "%s.%s", path, fields[i].name), value,
				fields[i].wanted);
		return ERR_SYNTAX;
	}
	return 0;
}

int descriptor_annotations(struct arena *a, json_t *json, const char *path,
			   const char **complaint)
{
	const char *key;
	json_t *value;
	void *next;

	if (json == NULL || json_is_null(json))
		return 0;
	if (!json_is_object(json)) {
		*complaint = descriptor_misfit(
			a, path, json, "an object of strings such as {\"key\": \"value\"}");
		return ERR_SYNTAX;
	}
	json_object_foreach_safe(json, next, key, value)
	{
		if (json_is_null(value)) {
			json_object_del(json, key);
		} else if (!json_is_string(value)) {
			*complaint = descriptor_misfit(
				a, arena_printf(a, "%s[\"%.100s\"]", path, key), value,
				"a string such as \"value\"");
			return ERR_SYNTAX;
		}
	}
	return 0;
}

bool descriptor_type_sane(const char *type)
{
	size_t len = strlen(type);

	for (size_t i = 0; i < len; i++) {
		if (type[i] < ' ' || type[i] > '~')
			return false;
	}
	return len > 0 && len <= MEDIA_TYPE_MAX && type[0] != ' ' && type[len - 1] != ' ';
}

/* BuildKit marks attestations by an annotation, and by the platform unknown/unknown. */
static bool is_aside(const json_t *annotations, const json_t *platform)
{
	const char *type = strict_json_text(annotations, "vnd.docker.reference.type");
	const char *os = strict_json_text(platform, "os");
	const char *architecture = strict_json_text(platform, "architecture");

	return (type != NULL && strcmp(type, "attestation-manifest") == 0) ||
	       (os != NULL && strcmp(os, "unknown") == 0 && architecture != NULL &&
		strcmp(architecture, "unknown") == 0);
}

/* The members have the right kinds: now check their values. */
static int take(struct arena *a, const json_t *json, const char *path, struct manifest_ref *out,
		const char **complaint)
{
	const char *type = strict_json_text(json, "mediaType");
	const char *digest = strict_json_text(json, "digest");
	const char *data = strict_json_text(json, "data");
	struct slice embedded;

	*out = (struct manifest_ref){
		.size = json_integer_value(json_object_get(json, "size")),
		.media_type = type != NULL ? arena_strdup(a, type) : "",
	};
	if (digest == NULL || digest_parse(digest, strlen(digest), &out->digest) < 0)
		*complaint = arena_printf(a,
					  "%s.digest is %s, but must be \"sha256:\" "
					  "followed by 64 hexadecimal digits",
					  path, digest == NULL ? "missing" : "invalid");
	else if (*out->media_type != '\0' && !descriptor_type_sane(out->media_type))
		*complaint = arena_printf(a, "%s.mediaType is not a valid media type", path);
	else if (out->size < 0)
		*complaint = arena_printf(a, "%s.size must not be negative", path);
	else if (data != NULL && /* our decoder does without padding, clients' do not */
		 (strlen(data) % 4 != 0 ||
		  base64_decode(a, BASE64_STANDARD, data, strlen(data), &embedded) < 0))
		*complaint = arena_printf(a, "%s.data is not valid base64", path);
	else
		return 0;
	return ERR_SYNTAX;
}

int descriptor_read(struct arena *a, const json_t *json, const char *path,
		    struct manifest_ref *out, const char **complaint)
{
	json_t *annotations = json_object_get(json, "annotations");
	const json_t *platform = json_object_get(json, "platform");
	int rc;

	if (!json_is_object(json)) {
		*complaint = descriptor_misfit(a, path, json,
					       "an object with mediaType, digest and size");
		return ERR_SYNTAX;
	}
	rc = check(a, json, path, DESCRIPTOR, countof(DESCRIPTOR), complaint);
	if (rc == 0)
		rc = check(a, platform, arena_printf(a, "%s.platform", path), PLATFORM,
			   countof(PLATFORM), complaint);
	if (rc == 0)
		rc = descriptor_annotations(a, annotations,
					    arena_printf(a, "%s.annotations", path), complaint);
	if (rc == 0)
		rc = take(a, json, path, out, complaint);
	if (rc < 0)
		return rc;
	out->foreign = media_layer_foreign(out->media_type);
	out->aside = is_aside(annotations, platform);
	out->platform = platform_read(a, platform);
	return 0;
}
