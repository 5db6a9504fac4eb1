/* metadb/retention/rules.h: parsing and validation of retention documents. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "metadb/retention/rules.h"
#include "metadb/retention/series.h"
#include "proto/json/json_arena.h"

static int read_text(struct arena *a, const char *text, struct retention_rules *out,
		     const char **field, const char **words)
{
	json_t *document = json_loads(text, 0, NULL);

	assert_non_null(document);
	arena_own_json(a, document);
	return retention_rules_read(a, document, out, field, words);
}

static void valid_document_is_parsed(void **)
{
	struct arena *a = arena_new();
	const char *field, *words;
	struct retention_rules r;

	assert_int_equal(
		read_text(
			a,
			"{\"protect\": [\"latest\"], \"minimum_age\": \"2d\", \"rules\": ["
			"{\"name\": \"releases\", \"tags\": [\"*.*\"], \"kinds\": [\"image\", "
			"\"index\"], \"keep\": {\"newest\": 3, \"order\": \"version\", "
			"\"per\": \"minor\"}},"
			"{\"name\": \"rest\", \"untagged\": true, \"keep\": "
			"{\"pushed_within\": \"7d\", \"pulled_within\": \"4w\"}}]}",
			&r, &field, &words),
		0);
	assert_int_equal(r.fixed.count, 0);
	assert_string_equal(r.protect.glob[0], "latest");
	assert_int_equal(r.minimum_age, 2 * 86400);
	assert_int_equal(r.count, 2);
	assert_string_equal(r.rule[0].name, "releases");
	assert_int_equal(r.rule[0].kinds, RETENTION_IMAGE | RETENTION_INDEX);
	assert_int_equal(r.rule[0].newest, 3);
	assert_true(r.rule[0].by_version);
	assert_int_equal(r.rule[0].per, PER_MINOR);
	assert_int_equal(r.rule[1].pushed_within, 7 * 86400);
	assert_int_equal(r.rule[1].pulled_within, 28 * 86400);
	assert_true(r.rule[1].untagged);
	assert_int_equal(read_text(a, "{}", &r, &field, &words), 0);
	assert_int_equal(r.minimum_age, 86400);
	assert_int_equal(r.count, 0);
	arena_free(a);
}

#define TEN		   "0123456789"
#define RULE(members)	   "{\"rules\": [{\"name\": \"x\", " members "}]}"
#define TAGGED(keep)	   RULE("\"tags\": [\"*\"], \"keep\": {" keep "}")
#define WITH_RULE(members) RULE(members ", \"keep\": {\"newest\": 1}")

static void invalid_documents_are_rejected(void **)
{
	static const struct {
		const char *text, *field, *words;
	} wrong[] = {
		{"{\"fixed_tags\": \"x\"}", "fixed_tags", "a list"},
		{"{\"protect\": [\"a\", \"a b\"]}", "protect", "protect[1] must be"},
		{"{\"protect\": [\"a\", \"a b\"]}", "protect", "; got \"a b\""},
		{"{\"minimum_age\": 14}", "minimum_age", "; got 14"},
		{"{\"minimum_age\": \"" TEN TEN TEN TEN TEN "12345678\u00e9\"}", "minimum_age",
		 "12345678..."},
		{TAGGED("\"latest\": 1"), "rules[0].keep.latest",
		 "valid fields: newest, order, per,"},
		{TAGGED("\"newest\": 1, \"per\": \"day\""), "rules[0].keep.per",
		 "; got \"day\""},
		{"{\"minimum_age\": \"3M\"}", "minimum_age", "a duration such as"},
		{"{\"minimum_age\": \"3 months\"}", "minimum_age", "a duration such as"},
		{"{\"minimum_age\": \"14\"}", "minimum_age", "a duration such as"},
		{"{\"minimum_age\": \"-1h\"}", "minimum_age", "a duration such as"},
		{"{\"minimum_age\": \"3650d1s\"}", "minimum_age", "3650d"},
		{"{\"minimum_age\": \"9999999999999999999999w\"}", "minimum_age", "3650d"},
		{"{\"minimum_age\": null}", "minimum_age", "a duration such as"},
		{"{\"rules\": {}}", "rules", "list of at most 20"},
		{"{\"rules\": [1]}", "rules[0]", "an object"},
		{"{\"rules\": [{\"tags\": [\"*\"], \"keep\": {\"newest\": 1}}]}",
		 "rules[0].name", "1 to 100 bytes"},
		{WITH_RULE("\"untagged\": false"), "rules[0]", "tags or untagged"},
		{WITH_RULE("\"tag\": [\"*\"]"), "rules[0].tag", "not a known field"},
		{WITH_RULE("\"tags\": [\"*\"], \"kinds\": [\"image\", \"child\"]"),
		 "rules[0].kinds", "one or more of"},
		{WITH_RULE("\"tags\": [\"*\"], \"kinds\": []"), "rules[0].kinds",
		 "one or more of"},
		{RULE("\"tags\": [\"*\"]"), "rules[0].keep", "with newest"},
		{TAGGED(""), "rules[0].keep", "with newest"},
		{TAGGED("\"newst\": 1"), "rules[0].keep.newst", "not a known field"},
		{TAGGED("\"newest\": -1"), "rules[0].keep.newest", "0 to 1000000"},
		{TAGGED("\"newest\": \"3\""), "rules[0].keep.newest", "without quotes"},
		{TAGGED("\"pulled_within\": 3"), "rules[0].keep.pulled_within", "a duration"},
		{TAGGED("\"pushed_within\": \"1d\", \"per\": \"prefix\""),
		 "rules[0].keep.newest", "is required"},
		{TAGGED("\"newest\": 1, \"order\": \"age\""), "rules[0].keep.order",
		 "\"pushed\" or \"version\""},
		{TAGGED("\"newest\": 1, \"per\": \"minor\""), "rules[0].keep.order",
		 "must be \"version\""},
		{TAGGED("\"newest\": 1, \"per\": \"prefix\", \"order\": \"version\""),
		 "rules[0].keep.order", "must not be \"version\""},
		{RULE("\"untagged\": true, \"keep\": {\"newest\": 1, \"order\": \"version\"}"),
		 "rules[0].keep.order", "untagged"},
		{TAGGED("\"newest\": 1, \"group_suffixes\": true"), "rules[0].keep.order",
		 "must be \"version\""},
		{TAGGED("\"newest\": 1, \"order\": \"version\", \"group_suffixes\": 1"),
		 "rules[0].keep.group_suffixes", "true or false"},
	};
	struct arena *a = arena_new();
	const char *field, *words;
	struct retention_rules r;

	for (size_t i = 0; i < countof(wrong); i++) {
		assert_int_equal(read_text(a, wrong[i].text, &r, &field, &words), ERR_SYNTAX);
		assert_string_equal(field, wrong[i].field);
		if (strstr(words, wrong[i].words) == NULL)
			fail_msg("%s: %s", wrong[i].text, words);
	}
	arena_free(a);
}

static void durations_are_exact(void **)
{
	static const struct {
		const char *written;
		int64_t seconds;
	} cases[] = {
		{"24h", 86400}, {"007d", 604800}, {"8w", 4838400},	{"0s", 0},
		{"0h", 0},	{"30m", 1800},	  {"168h0m0s", 604800}, {"14 days", 1209600},
		{"1.5h", 5400}, {"2D", 172800},	  {"1ms", 1},		{" 1d ", 86400},
	};
	struct arena *a = arena_new();
	const char *field, *words;
	struct retention_rules r;

	for (size_t i = 0; i < countof(cases); i++) {
		const char *text = cases[i].written;
		json_t *document =
			json_pack("{s:s, s:[{s:s, s:b, s:{s:s, s:s}}]}", "minimum_age", text,
				  "rules", "name", "x", "untagged", true, "keep",
				  "pushed_within", text, "pulled_within", text);
		json_t *stored = retention_rules_to_store(document);

		assert_true(json_equal(stored, document));
		assert_int_equal(retention_rules_read(a, stored, &r, &field, &words), 0);
		assert_int_equal(r.minimum_age, cases[i].seconds);
		assert_int_equal(r.rule[0].pushed_within, cases[i].seconds);
		assert_int_equal(r.rule[0].pulled_within, cases[i].seconds);
		json_decref(document);
		json_decref(stored);
	}
	arena_free(a);
}

/* "name/variant/early", or NULL: the rule does not take the tag. */
static const char *series_text(struct arena *a, const struct retention_rule *r, const char *tag)
{
	struct retention_series s;

	if (!retention_series(r, RETENTION_IMAGE, tag, &s))
		return NULL;
	return arena_printf(a, "%.*s/%.*s%s", (int)s.name.len, s.name.data, (int)s.variant.len,
			    s.variant.data, s.early ? "/early" : "");
}

static void tags_are_grouped_into_series(void **)
{
	static const struct {
		const char *tag, *minor, *prefix;
	} one[] = {
		{"1.4.2", "1.4/", "1.4.2/"},
		{"v1.4.2", "1.4/", "v1.4.2/"},
		{"1.4.2-alpine", "1.4/alpine", "1.4.2/"},
		{"1.4.2-alpine3.20", "1.4/alpine3.20", "1.4.2/"},
		{"1.4.2-17", "1.4/", "1.4.2/"},
		{"2.0-rc1", "2.0//early", "2.0/"},
		{"2.0rc1", "2.0//early", "2.0rc1/"},
		{"2.0.0-rc.1-alpine", "2.0/alpine/early", "2.0.0-rc.1/"},
		{"2.0-precise", "2.0/precise", "2.0/"},
		{"1234567", NULL, "1234567/"},
		{"latest", NULL, "latest/"},
		{"1.", NULL, "1./"},
		{"sha-1.2", NULL, "sha/"},
		{"prod-eu-17", NULL, "prod-eu/"},
	};
	struct retention_rule minor = {.by_version = true, .per = PER_MINOR};
	struct retention_rule major = {.by_version = true, .per = PER_MAJOR};
	struct retention_rule prefix = {.per = PER_PREFIX}, plain = {};
	struct arena *a = arena_new();

	for (size_t i = 0; i < countof(one); i++) {
		const char *found = series_text(a, &minor, one[i].tag);

		if (one[i].minor == NULL)
			assert_null(found);
		else
			assert_string_equal(found, one[i].minor);
		assert_string_equal(series_text(a, &prefix, one[i].tag), one[i].prefix);
	}
	assert_string_equal(series_text(a, &major, "10.4.2"), "10/");
	assert_string_equal(series_text(a, &plain, "pr-7"), "/");
	assert_string_equal(series_text(a, &prefix, NULL), "/");
	arena_free(a);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(valid_document_is_parsed),
		cmocka_unit_test(invalid_documents_are_rejected),
		cmocka_unit_test(durations_are_exact),
		cmocka_unit_test(tags_are_grouped_into_series),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
