/* gateway/registry/labels.h: which labels are kept, how long, and where the source leads. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "gateway/registry/labels.h"

static struct arena *arena;
static struct labels l;

static int open_arena(void **)
{
	arena = arena_new();
	labels_init(&l, arena);
	return 0;
}

static int close_arena(void **)
{
	arena_free(arena);
	return 0;
}

static void add(const char *text)
{
	json_t *json = json_loads(text, 0, NULL);

	assert_non_null(json);
	labels_add(&l, json);
	json_decref(json);
}

/* A text of `count` times the piece. */
static char *times(const char *piece, size_t count)
{
	size_t len = strlen(piece);
	char *text = arena_alloc(arena, len * count + 1);

	for (size_t i = 0; i < count; i++)
		memcpy(text + i * len, piece, len);
	return text;
}

static size_t kept(const char *key)
{
	return json_string_length(json_object_get(l.map, key));
}

static void first_come_stays(void **)
{
	assert_null(labels_json(&l));
	assert_null(labels_source(&l));
	labels_add(&l, NULL);
	add("{\"a\":\"1\",\"n\":7,\"o\":{},\"null\":null,\"\":\"x\"}");
	add("{\"a\":\"2\",\"b\":\"\"}");
	assert_string_equal(labels_json(&l), "{\"a\":\"1\",\"b\":\"\"}");
}

/* As docker/metadata-action writes it for a repository without description. */
static void an_empty_text_hides_nothing(void **)
{
	add("{\"" LABEL_DESCRIPTION "\":\"\",\"a\":\"\",\"b\":\"\"}");
	add("{\"" LABEL_DESCRIPTION "\":\"Maps\",\"a\":\"1\"}");
	add("{\"" LABEL_DESCRIPTION "\":\"\",\"a\":\"2\"}");
	assert_int_equal(kept(LABEL_DESCRIPTION), 4);
	assert_string_equal(json_string_value(json_object_get(l.map, "a")), "1");
	assert_int_equal(json_object_size(l.map), 3);
}

static void long_values_are_cut_at_characters(void **)
{
	const char *wide = times("\xe2\x82\xac", 2000);

	add(arena_printf(arena,
			 "{\"x\":\"%s\",\"" LABEL_DESCRIPTION "\":\"%s\",\"" LABEL_LICENSES
			 "\":\"%s\",\"%s\":\"long key\"}",
			 wide, wide, wide, times("k", LABEL_KEY_MAX + 1)));
	assert_int_equal(kept("x"), 3 * LABEL_CHARS);
	assert_int_equal(kept(LABEL_DESCRIPTION), 3 * 512);
	assert_int_equal(kept(LABEL_LICENSES), 3 * 256);
	assert_int_equal(json_object_size(l.map), 3);
}

static void the_whole_is_bounded_and_the_shown_ones_are_kept(void **)
{
	const char *value = times("v", 1000);

	for (int i = 0; i < 30; i++)
		add(arena_printf(arena, "{\"k%d\":\"%s\"}", i, value));
	assert_int_equal(json_object_size(l.map), LABELS_BYTES / 1002);
	for (int i = 0; i < 300; i++)
		add(arena_printf(arena, "{\"s%d\":\"\"}", i));
	assert_true(json_object_size(l.map) <= LABELS_MAX);
	assert_true(strlen(labels_json(&l)) < LABELS_BYTES + 8 * LABELS_MAX);
	add("{\"" LABEL_DESCRIPTION "\":\"still\",\"" LABEL_SOURCE
	    "\":\"https://Example.org/Ada/App.git\"}");
	assert_int_equal(kept(LABEL_DESCRIPTION), 5);
	assert_string_equal(labels_source(&l), "example.org/ada/app");
}

static void a_source_that_is_no_address_is_none(void **)
{
	add("{\"" LABEL_SOURCE "\":\"the cupboard\"}");
	assert_int_equal(kept(LABEL_SOURCE), 12);
	assert_null(labels_source(&l));
}

static struct platform platform;
static const char *key_fault;

static const json_t *config(const char *text)
{
	return labels_of_config(arena, text, strlen(text), &platform, &key_fault);
}

static void labels_stand_in_the_config(void **)
{
	static const char *const none[] = {
		"",
		"{",
		"[]",
		"{}",
		"{\"config\":null}",
		"{\"config\":[]}",
		"{\"config\":{\"Labels\":null}}",
		"{\"config\":{\"Labels\":[\"a\"]}}",
		"{\"config\":{\"labels\":{\"a\":\"b\"}}}",
		"{\"Labels\":{\"a\":\"b\"}}",
	};
	char *large = times(" ", LABEL_CONFIG_MAX + 1);

	for (size_t i = 0; i < countof(none); i++)
		if (config(none[i]) != NULL)
			fail_msg("%s has labels", none[i]);
	labels_add(&l, config("{\"os\":\"linux\",\"config\":{\"Labels\":{\"a\":\"b\"}}}"));
	assert_string_equal(labels_json(&l), "{\"a\":\"b\"}");
	memcpy(large, "{\"config\":{\"Labels\":{}}}", 24);
	assert_non_null(
		labels_of_config(arena, large, LABEL_CONFIG_MAX, &platform, &key_fault));
	assert_null(
		labels_of_config(arena, large, LABEL_CONFIG_MAX + 1, &platform, &key_fault));
}

/* Somewhere in a config there is what a manifest would be refused for. */
static void a_config_is_read_loosely(void **)
{
	static const struct {
		const char *text, *labels;
	} cases[] = {
		{"{\"x\":\"\\u0000\",\"config\":{\"Labels\":{\"a\":\"b\"}}}", "{\"a\":\"b\"}"},
		{"{\"\\u0000\":1,\"config\":{\"Labels\":{\"a\":\"b\\u0000\"}}}",
		 "{\"a\":\"b\xef\xbf\xbd\"}"},
		{"{\"config\":{\"Labels\":{\"a\":\"b\",\"a\":\"c\"}}}", "{\"a\":\"c\"}"},
		{"{\"x\":\"\xff\",\"config\":{\"Labels\":{\"a\":\"\xc3\"}}}", "{\"a\":\"?\"}"},
		{"{\"x\":\"\\ud800\",\"config\":{\"Labels\":{\"a\":\"\\ud83d\\ude00\"}}}",
		 "{\"a\":\"\xf0\x9f\x98\x80\"}"},
		{"{\"x\":99999999999999999999,\"config\":{\"Labels\":{\"a\":\"\\\\u0000\"}}}",
		 "{\"a\":\"\\\\u0000\"}"},
	};

	for (size_t i = 0; i < countof(cases); i++) {
		struct labels own;

		labels_init(&own, arena);
		labels_add(&own, config(cases[i].text));
		assert_non_null(labels_json(&own));
		assert_string_equal(labels_json(&own), cases[i].labels);
	}
}

static void a_platform_is_plain_words(void **)
{
	static const struct {
		const char *rest, *wanted;
	} cases[] = {
		{"\"linux\",\"architecture\":\"arm\",\"variant\":\"v7\"}", "linux/arm/v7"},
		{"\"linux\",\"architecture\":\"amd64\"}", "linux/amd64"},
		{"\"linux\",\"architecture\":\"a\",\"variant\":\"a/b\"}", "linux/a"},
		{"\"linux\",\"architecture\":\"a\",\"variant\":7}", "linux/a"},
		{"\"unknown\",\"architecture\":\"amd64\"}", "unknown/amd64"},
		{"\"unknown\",\"architecture\":\"unknown\"}", "none"},
		{"\"linux\"}", "none"},
		{"\"\",\"architecture\":\"a\"}", "none"},
		{"[\"linux\"],\"architecture\":\"a\"}", "none"},
		{"\"l\\u00fcx\",\"architecture\":\"a\"}", "none"},
		{"", "none"},
	};

	for (size_t i = 0; i < countof(cases); i++) {
		config(arena_printf(arena, "{\"os\":%s", cases[i].rest));
		assert_string_equal(platform.text == NULL ? "none" : platform.text,
				    cases[i].wanted);
		assert_null(platform.details);
	}
}

static void the_system_of_a_platform(void **)
{
	static const char wanted[] = "{\"os\": \"windows\", \"architecture\": \"amd64\", "
				     "\"variant\": null, \"os.version\": \"10.0.20348.2340\", "
				     "\"os.features\": [\"win32k\"]}";
	json_t *json, *expected = json_loads(wanted, 0, NULL);

	config("{\"os\":\"windows\",\"architecture\":\"amd64\","
	       "\"os.version\":\"10.0.20348.2340\","
	       "\"os.features\":[\"win32k\",7,\"a b\",\"\"]}");
	json = platform_json(arena, &platform);
	assert_true(json_equal(json, expected));
	json_decref(expected);
	json_decref(json);
	config("{\"os\":\"windows\",\"os.version\":\"10.0\"}");
	assert_null(platform.details);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, open_arena, close_arena)
	const struct CMUnitTest tests[] = {
		TEST(first_come_stays),
		TEST(an_empty_text_hides_nothing),
		TEST(a_config_is_read_loosely),
		TEST(the_system_of_a_platform),
		TEST(long_values_are_cut_at_characters),
		TEST(the_whole_is_bounded_and_the_shown_ones_are_kept),
		TEST(a_source_that_is_no_address_is_none),
		TEST(labels_stand_in_the_config),
		TEST(a_platform_is_plain_words),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
