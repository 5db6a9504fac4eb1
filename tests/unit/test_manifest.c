/* gateway/registry/manifest.h: what is read from each kind of manifest, what is refused and
 * why. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "gateway/registry/manifest.h"

#define HEX "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"
#define REF(type, size) \
	"{\"mediaType\":\"" type "\",\"digest\":\"sha256:" HEX "\",\"size\":" size "}"
#define CONFIG	"\"config\":" REF("application/vnd.oci.image.config.v1+json", "7")
#define LAYER	REF("application/vnd.oci.image.layer.v1.tar+gzip", "11")
#define FOREIGN REF("application/vnd.docker.image.rootfs.foreign.diff.tar.gzip", "13")
#define IMAGE	"{\"schemaVersion\":2," CONFIG ",\"layers\":[" LAYER "," FOREIGN "]}"

static struct arena *arena;
static struct manifest m;

static int open_arena(void **)
{
	arena = arena_new();
	return 0;
}

static int close_arena(void **)
{
	arena_free(arena);
	return 0;
}

static int parse(const char *type, const char *body)
{
	return manifest_parse(arena, type, body, strlen(body), &m);
}

static void refuse_as(int code, const char *type, const char *body, const char *words)
{
	if (parse(type, body) != code)
		fail_msg("accepted: %.100s", body);
	if (strstr(m.complaint, words) == NULL)
		fail_msg("'%s' does not say '%s'", m.complaint, words);
}

static void refuse(const char *type, const char *body, const char *words)
{
	refuse_as(ERR_SYNTAX, type, body, words);
}

static void image(void **)
{
	assert_int_equal(parse(MEDIA_OCI_MANIFEST "; charset=utf-8", IMAGE), 0);
	assert_int_equal(m.kind, MANIFEST_IMAGE);
	assert_string_equal(m.media_type, MEDIA_OCI_MANIFEST);
	assert_string_equal(m.artifact_type, "application/vnd.oci.image.config.v1+json");
	assert_int_equal(m.config.size, 7);
	assert_int_equal(m.ref_count, 2);
	assert_int_equal(m.refs[0].size, 11);
	assert_false(m.refs[0].foreign);
	assert_true(m.refs[1].foreign);
	assert_false(m.has_subject);
	assert_int_equal(parse(MEDIA_DOCKER_MANIFEST, IMAGE), 0);
	assert_true(m.media_type_given);
}

/* As builders really write them: without what they have nothing for. */
static void members_that_are_missing(void **)
{
	static const char *const images[] = {
		"{\"schemaVersion\":2," CONFIG ",\"layers\":null}",
		"{\"schemaVersion\":2," CONFIG "}",
		"{\"schemaVersion\":2,\"mediaType\":\"\"," CONFIG ",\"layers\":[],"
		"\"manifests\":null,\"subject\":null,\"artifactType\":\"\"}",
	};

	for (size_t i = 0; i < countof(images); i++) {
		assert_int_equal(parse(MEDIA_OCI_MANIFEST, images[i]), 0);
		assert_int_equal(m.ref_count, 0);
		assert_null(m.untyped);
	}
	assert_int_equal(
		parse(NULL, "{\"schemaVersion\":2,\"mediaType\":\"" MEDIA_OCI_INDEX "\"}"), 0);
	assert_int_equal(m.ref_count, 0);
	assert_int_equal(parse(MEDIA_OCI_MANIFEST,
			       "{\"schemaVersion\":2," CONFIG
			       ",\"annotations\":{\"a\":null,\"b\":\"c\"}}"),
			 0);
	assert_string_equal(m.annotations, "{\"b\":\"c\"}");
}

/* What the registry can find out by itself. */
static void descriptors_without_type_or_size(void **)
{
	static const struct {
		const char *type, *config;
	} cases[] = {{MEDIA_OCI_MANIFEST, MEDIA_OCI_CONFIG},
		     {MEDIA_DOCKER_MANIFEST, MEDIA_DOCKER_CONFIG}};

	for (size_t i = 0; i < 2; i++) {
		assert_int_equal(
			parse(cases[i].type,
			      "{\"schemaVersion\":2,\"config\":{\"digest\":\"sha256:" HEX
			      "\"},\"layers\":[{\"mediaType\":\"\",\"size\":null,"
			      "\"digest\":\"sha256:" HEX "\"}]}"),
			0);
		assert_string_equal(m.untyped, "config");
		assert_string_equal(m.config.media_type, cases[i].config);
		assert_string_equal(m.artifact_type, cases[i].config);
		assert_string_equal(m.refs[0].media_type, "");
		assert_int_equal(m.refs[0].size, 0);
	}
}

/* A Content-Type counts where the body does not say it, and only when it fits. */
static void without_a_type_it_is_what_its_members_make_it(void **)
{
	static const char index[] = "{\"schemaVersion\":2,\"manifests\":[]}";
	static const struct {
		const char *outside, *body, *type;
		bool said;
	} cases[] = {
		{NULL, IMAGE, MEDIA_OCI_MANIFEST, false},
		{"", index, MEDIA_OCI_INDEX, false},
		{"text/plain", IMAGE, MEDIA_OCI_MANIFEST, false},
		{"application/json", index, MEDIA_OCI_INDEX, false},
		{MEDIA_OCI_INDEX, IMAGE, MEDIA_OCI_MANIFEST, false},
		{MEDIA_DOCKER_MANIFEST, index, MEDIA_OCI_INDEX, false},
		{"application/vnd.docker.distribution.manifest.v1+json", IMAGE,
		 MEDIA_OCI_MANIFEST, false},
		{MEDIA_DOCKER_MANIFEST, IMAGE, MEDIA_DOCKER_MANIFEST, true},
		{MEDIA_DOCKER_LIST "; a=b", index, MEDIA_DOCKER_LIST, true},
	};

	for (size_t i = 0; i < countof(cases); i++) {
		assert_int_equal(parse(cases[i].outside, cases[i].body), 0);
		assert_string_equal(m.media_type, cases[i].type);
		assert_int_equal(m.media_type_given, cases[i].said);
	}
	/* Of a mediaType a Content-Type that is no manifest's takes nothing away. */
	assert_int_equal(parse("application/x-www-form-urlencoded",
			       "{\"schemaVersion\":2,\"mediaType\":\"" MEDIA_DOCKER_LIST "\"}"),
			 0);
	assert_string_equal(m.media_type, MEDIA_DOCKER_LIST);
}

/* One descriptor of an index, with these members more. */
static const char *index_with(const char *more)
{
	return arena_printf(arena,
			    "{\"schemaVersion\":2,\"manifests\":[" REF(
				    MEDIA_OCI_MANIFEST, "5") ",{"
							     "\"digest\":\"sha256:" HEX
							     "\",%s}]}",
			    more);
}

/* No client that is written in Go can read such a manifest. */
static void members_of_the_wrong_kind(void **)
{
	static const struct {
		const char *more, *words;
	} cases[] = {
		{"\"platform\":{\"variant\":7}",
		 "manifests[1].platform.variant is a number, but must be a string "
		 "such as \"v8\""},
		{"\"platform\":{\"os\":[]}", "manifests[1].platform.os is a list"},
		{"\"platform\":{\"architecture\":true}", "platform.architecture is true"},
		{"\"platform\":{\"os.version\":10.0}",
		 "platform.os.version is a decimal number"},
		{"\"platform\":{\"os.features\":\"a\"}", "platform.os.features is a string"},
		{"\"platform\":{\"features\":[1]}", "platform.features contains"},
		{"\"platform\":7", "manifests[1].platform is a number"},
		{"\"mediaType\":{}", "manifests[1].mediaType is an object"},
		{"\"size\":\"5\"", "manifests[1].size is a string, but must be a number"},
		{"\"size\":5.0", "manifests[1].size is a decimal number"},
		{"\"urls\":{}", "manifests[1].urls is an object"},
		{"\"urls\":[{}]", "manifests[1].urls contains"},
		{"\"data\":[]", "manifests[1].data is a list"},
		{"\"data\":\"e30\\n\"", "manifests[1].data is not valid base64"},
		{"\"data\":\"e30\"", "manifests[1].data is not valid base64"},
		{"\"artifactType\":1", "manifests[1].artifactType is a number"},
		{"\"annotations\":[]", "manifests[1].annotations is a list"},
		{"\"annotations\":{\"k\":1}", "manifests[1].annotations[\"k\"] is a number"},
	};

	for (size_t i = 0; i < countof(cases); i++)
		refuse(MEDIA_OCI_INDEX, index_with(cases[i].more), cases[i].words);
	refuse(MEDIA_OCI_INDEX, "{\"schemaVersion\":2,\"manifests\":[null]}",
	       "manifests[0] is null");
	refuse(MEDIA_OCI_INDEX, "{\"schemaVersion\":2,\"manifests\":{}}",
	       "manifests is an object");
	refuse(MEDIA_OCI_MANIFEST, "{\"schemaVersion\":2,\"config\":[]}", "config is a list");
	assert_int_equal(parse(MEDIA_OCI_INDEX,
			       index_with("\"platform\":{\"os\":null,\"os.features\":[null]},"
					  "\"urls\":null,\"annotations\":{\"k\":null}")),
			 0);
}

static void index_and_subject(void **)
{
	assert_int_equal(
		parse(MEDIA_OCI_INDEX,
		      "{\"schemaVersion\":2,\"artifactType\":\"a/b\",\"manifests\":[" REF(
			      MEDIA_OCI_MANIFEST, "5") "],\"subject\":" REF(MEDIA_OCI_INDEX,
									    "6") "}"),
		0);
	assert_int_equal(m.kind, MANIFEST_INDEX);
	assert_string_equal(m.artifact_type, "a/b");
	assert_int_equal(m.ref_count, 1);
	assert_true(m.has_subject);
	assert_int_equal(parse(NULL, "{\"schemaVersion\":2,\"mediaType\":\"" MEDIA_DOCKER_LIST
				     "\",\"manifests\":[]}"),
			 0);
	assert_string_equal(m.media_type, MEDIA_DOCKER_LIST);
}

#define CHILD \
	"{\"mediaType\":\"" MEDIA_OCI_MANIFEST "\",\"digest\":\"sha256:" HEX "\",\"size\":5"

/* What is no image to run: buildkit's two marks, each alone. */
static void attestations(void **)
{
	static const struct {
		const char *rest;
		bool aside;
		const char *platform;
	} cases[] = {
		{"}", false, NULL},
		{",\"platform\":{\"os\":\"linux\",\"architecture\":\"amd64\"}}", false,
		 "linux/amd64"},
		{",\"platform\":{\"os\":\"unknown\",\"architecture\":\"unknown\"}}", true,
		 NULL},
		{",\"platform\":{\"os\":\"unknown\",\"architecture\":\"arm64\"}}", false,
		 "unknown/arm64"},
		{",\"platform\":null,\"annotations\":{}}", false, NULL},
		{",\"annotations\":{\"vnd.docker.reference.type\":\"attestation-manifest\"}}",
		 true, NULL},
		{",\"annotations\":{\"vnd.docker.reference.type\":\"other\"}}", false, NULL},
	};

	for (size_t i = 0; i < countof(cases); i++) {
		const char *body =
			arena_printf(arena, "{\"schemaVersion\":2,\"manifests\":[" CHILD "%s]}",
				     cases[i].rest);

		assert_int_equal(parse(MEDIA_OCI_INDEX, body), 0);
		assert_int_equal(m.refs[0].aside, cases[i].aside);
		assert_int_equal(m.refs[0].platform.text == NULL, cases[i].platform == NULL);
		if (cases[i].platform != NULL)
			assert_string_equal(m.refs[0].platform.text, cases[i].platform);
	}
}

static void ambiguous(void **)
{
	refuse(MEDIA_OCI_INDEX, "{\"schemaVersion\":2,\"manifests\":[],\"layers\":[]}",
	       "layers");
	refuse(MEDIA_OCI_MANIFEST,
	       "{\"schemaVersion\":2," CONFIG ",\"layers\":[],\"manifests\":[]}", "manifests");
	refuse(MEDIA_OCI_MANIFEST,
	       "{\"schemaVersion\":2,\"mediaType\":\"" MEDIA_OCI_INDEX "\",\"manifests\":[]}",
	       "Content-Type");
	refuse(MEDIA_OCI_MANIFEST, "{\"schemaVersion\":2,\"schemaVersion\":2}", "duplicate");
	refuse(NULL, "{\"schemaVersion\":2}", "neither");
	refuse(NULL, "{\"schemaVersion\":2," CONFIG ",\"manifests\":[]}", "neither");
}

#define TYPED(type) "{\"schemaVersion\":2,\"mediaType\":\"" type "\",\"manifests\":[]}"

/* Of what the client wrote, nothing reaches the headers of others' answers. */
static void type_is_the_registrys_own(void **)
{
	assert_int_equal(parse("Application/vnd.oci.image.index.v1+JSON;a=b",
			       TYPED("application/vnd.OCI.image.index.v1+json")),
			 0);
	assert_string_equal(m.media_type, MEDIA_OCI_INDEX);
	refuse(NULL, TYPED(MEDIA_OCI_INDEX ";\\r\\nX-Split: yes"), "without parameters");
	refuse(NULL, TYPED(MEDIA_OCI_INDEX "; charset=utf-8"), "without parameters");
	refuse(NULL, TYPED(MEDIA_OCI_INDEX " "), "without parameters");
	refuse(NULL, TYPED(MEDIA_OCI_INDEX "\\n"), "not a supported manifest");
}

static void types_of_layers(void **)
{
	static const char *const BAD[] = {" a/b", "a/b ", "a/b\\n", "a/\\u00e9"};

	assert_int_equal(parse(MEDIA_OCI_MANIFEST,
			       "{\"schemaVersion\":2," CONFIG
			       ",\"layers\":[" REF("text/plain; charset=utf-8", "3") "]}"),
			 0);
	assert_string_equal(m.refs[0].media_type, "text/plain; charset=utf-8");
	for (size_t i = 0; i < countof(BAD); i++)
		refuse(MEDIA_OCI_MANIFEST,
		       arena_printf(arena,
				    "{\"schemaVersion\":2," CONFIG ",\"layers\":[{\"mediaType\""
				    ":\"%s\",\"size\":1,\"digest\":\"sha256:" HEX "\"}]}",
				    BAD[i]),
		       "mediaType");
}

static void malformed(void **)
{
	refuse(MEDIA_OCI_MANIFEST, "", "cannot parse");
	refuse(MEDIA_OCI_MANIFEST, "[]", "expected a JSON object");
	refuse(MEDIA_OCI_MANIFEST, IMAGE "x", "cannot parse");
	refuse(MEDIA_OCI_MANIFEST, "{\"schemaVersion\":3}", "schemaVersion");
	refuse(MEDIA_OCI_MANIFEST, "{\"schemaVersion\":2}", "config is missing");
	refuse(MEDIA_OCI_MANIFEST, "{\"schemaVersion\":2," CONFIG ",\"layers\":[{}]}",
	       "layers[0].digest is missing");
	refuse(MEDIA_OCI_MANIFEST,
	       "{\"schemaVersion\":2," CONFIG ",\"layers\":[" REF("a/b", "-1") "]}", "size");
	refuse(MEDIA_OCI_MANIFEST,
	       "{\"schemaVersion\":2," CONFIG
	       ",\"layers\":[{\"mediaType\":\"a/b\",\"size\":1,\"digest\":\"sha256:12\"}]}",
	       "digest");
	refuse("text/plain", "{\"schemaVersion\":2,\"mediaType\":\"text/plain\"}",
	       "not a supported");
}

/* As editors and shells of Windows save a file. */
static void files_in_other_encodings(void **)
{
	static const char wide[] = "\xff\xfe{\0}";

	refuse(MEDIA_OCI_MANIFEST, "\xef\xbb\xbf" IMAGE, "not begin with a byte-order mark");
	assert_int_equal(manifest_parse(arena, NULL, wide, sizeof(wide), &m), ERR_SYNTAX);
	assert_non_null(strstr(m.complaint, "not begin with a byte-order mark"));
	refuse(MEDIA_OCI_MANIFEST, "{\"a\":\"\xe9\"}", "0xE9 is not UTF-8");
	refuse(MEDIA_OCI_MANIFEST, "{\"a\":\"\\u0000\"}", "\\u0000 is not allowed in a string");
	refuse(MEDIA_OCI_MANIFEST, "{\"\\u0000\":1}", "\\u0000 is not allowed in a string");
}

static void schema1(void **)
{
	refuse("application/vnd.docker.distribution.manifest.v1+prettyjws",
	       "{\"schemaVersion\":1,\"name\":\"a\",\"fsLayers\":[]}", "schema version 1");
	refuse("application/json", "{\"schemaVersion\":1}", "schema version 1");
}

static void bounds(void **)
{
	const size_t many = 600000;
	char *deep = arena_alloc(arena, 256), *wide = arena_alloc(arena, many + 64);

	memset(deep, '[', 100);
	refuse_as(ERR_LIMIT, MEDIA_OCI_MANIFEST, deep, "nested more than 32 levels");
	memcpy(wide, "{\"a\":[0", 7);
	for (size_t i = 7; i < many; i += 2)
		memcpy(wide + i, ",0", 2);
	refuse_as(ERR_LIMIT, MEDIA_OCI_MANIFEST, wide, "contains more than");
}

#define CASE(fn) cmocka_unit_test_setup_teardown(fn, open_arena, close_arena)

int main(void)
{
	const struct CMUnitTest tests[] = {CASE(members_that_are_missing),
					   CASE(descriptors_without_type_or_size),
					   CASE(without_a_type_it_is_what_its_members_make_it),
					   CASE(members_of_the_wrong_kind),
					   CASE(image),
					   CASE(index_and_subject),
					   CASE(ambiguous),
					   CASE(type_is_the_registrys_own),
					   CASE(types_of_layers),
					   CASE(malformed),
					   CASE(files_in_other_encodings),
					   CASE(schema1),
					   CASE(bounds),
					   CASE(attestations)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
