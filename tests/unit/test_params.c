/* gateway/openapi/params.h: what operations take, out of a description; values, and words for
 * them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "gateway/openapi/params.h"

static json_t *parse(const char *text)
{
	json_error_t error;
	json_t *json = json_loads(text, JSON_DECODE_ANY, &error);

	if (json == NULL)
		fail_msg("%s: %s", text, error.text);
	return json;
}

/* Of query, path item and body; references and parts are followed. */
static void table(void **)
{
	json_t *document = parse(
		"{\"paths\":{\"/p\":{\"parameters\":[{\"$ref\":\"#/components/parameters/q\"},"
		"{\"name\":\"id\",\"in\":\"path\",\"schema\":{}}],\"delete\":{},"
		"\"put\":{\"requestBody\":{\"content\":{\"application/json\":{\"schema\":"
		"{\"allOf\":[{\"$ref\":\"#/components/schemas/S\"},{\"properties\":{\"b\":{}},"
		"\"x-closed-when\":{\"b\":1}}]}}}}},"
		"\"post\":{\"requestBody\":{\"content\":{\"application/json\":{\"schema\":"
		"{\"additionalProperties\":false}}}}}}},"
		"\"x-github\":{\"ignored\":{\"put /p\":[\"x\"]}},"
		"\"components\":{\"parameters\":{\"q\":{\"name\":\"q\",\"in\":\"query\","
		"\"description\":\"d\",\"schema\":{\"$ref\":\"#/components/schemas/T\"}}},"
		"\"schemas\":{\"K\":{\"x-kept\":true,\"properties\":{\"c\":{}}},"
		"\"T\":{\"type\":\"integer\"},\"S\":{\"properties\":"
		"{\"a\":{\"$ref\":\"#/components/schemas/T\",\"description\":\"e\"}}}}}}");
	json_t *got = params_table(document);
	json_t *wanted =
		parse("{\"x-kept\":{\"K\":{\"c\":{\"x-kept\":true}}},\"/p\":{"
		      "\"delete\":{\"in_path\":{\"id\":true},\"shown\":{},"
		      "\"closed\":true,\"fields\":{\"q\":{\"type\":\"integer\","
		      "\"description\":\"d\",\"x-query\":true}}},"
		      "\"post\":{\"in_path\":{\"id\":true},\"shown\":{},\"creates\":true,"
		      "\"closed\":true,\"fields\":{\"q\":{\"type\":\"integer\","
		      "\"description\":\"d\",\"x-query\":true}}},"
		      "\"put\":{\"closed\":false,\"closed_when\":{\"b\":1},\"ignored\":[\"x\"],"
		      "\"in_path\":{\"id\":true},\"shown\":{},"
		      "\"fields\":{\"q\":{\"type\":\"integer\",\"description\":\"d\","
		      "\"x-query\":true},\"a\":{\"type\":\"integer\",\"description\":\"e\"},"
		      "\"b\":{}}}}}");

	json_decref(document);
	if (!json_equal(got, wanted))
		fail_msg("%s", json_dumps(got, JSON_COMPACT));
	assert_non_null(params_operation(got, "/p", "put"));
	assert_null(params_operation(got, "/p", "get"));
	assert_null(params_operation(got, "/q", "put"));
	json_decref(wanted);
	json_decref(got);
}

#define LIST "{\"type\":\"array\",\"items\":{\"enum\":[\"a\",\"b\"]}}"

/* What is taken, and as what; NULL: it is not. */
static void taken(void **)
{
	static const struct {
		const char *schema, *value, *wanted;
	} cases[] = {
		{"{\"type\":\"boolean\"}", "true", "true"},
		{"{\"type\":\"boolean\"}", "\"false\"", "false"},
		{"{\"type\":\"boolean\"}", "\"yes\"", NULL},
		{"{\"type\":\"boolean\"}", "\"\"", NULL},
		{"{\"type\":\"boolean\"}", "1", NULL},
		{"{\"type\":\"boolean\"}", "null", NULL},
		{"{\"type\":[\"boolean\",\"null\"]}", "null", "null"},
		{"{\"type\":\"integer\"}", "\"17\"", "17"},
		{"{\"type\":\"integer\"}", "\"1e3\"", NULL},
		{"{\"type\":\"integer\"}", "\"\"", NULL},
		{"{\"type\":\"integer\"}", "\"9999999999999999999\"", NULL},
		{"{\"type\":\"integer\"}", "1.5", NULL},
		{"{\"type\":\"string\"}", "\"17\"", "\"17\""},
		{"{\"type\":\"string\"}", "17", NULL},
		{"{\"enum\":[\"a\",null]}", "\"a\"", "\"a\""},
		{"{\"enum\":[\"a\",null]}", "null", "null"},
		{"{\"enum\":[\"a\",null]}", "\"A\"", NULL},
		{"{\"anyOf\":[{\"type\":\"integer\"},{\"type\":\"null\"}]}", "\"5\"", "5"},
		{LIST, "\"a,b\"", "[\"a\",\"b\"]"},
		{LIST, "[\"a\"]", "[\"a\"]"},
		{LIST, "\"a,\"", NULL},
		{LIST, "\"\"", NULL},
		{LIST, "[\"c\"]", NULL},
		{LIST, "{}", NULL},
		{"{}", "{\"x\":1}", "{\"x\":1}"},
	};

	for (size_t i = 0; i < countof(cases); i++) {
		json_t *schema = parse(cases[i].schema), *value = parse(cases[i].value);
		json_t *wanted = cases[i].wanted != NULL ? parse(cases[i].wanted) : NULL;
		json_t *got = params_take(schema, value);

		if (got == NULL ? wanted != NULL : !json_equal(got, wanted))
			fail_msg("%s as %s", cases[i].value, cases[i].schema);
		json_decref(got);
		json_decref(wanted);
		json_decref(value);
		json_decref(schema);
	}
}

#define NESTED \
	"{\"properties\":{\"k\":{},\"l\":{\"maxItems\":2,\"items\":{\"type\":\"string\"}}}}"

static void violations(void **)
{
	static const struct {
		const char *schema, *value, *field, *path;
	} cases[] = {
		{"{\"maxLength\":2}", "\"éé\"", NULL, NULL},
		{"{\"maxLength\":2}", "\"abc\"", "x", "x"},
		{"{\"minimum\":1,\"maximum\":1}", "1", NULL, NULL},
		{"{\"type\":\"integer\"}", "null", "x", "x"},
		{"{\"const\":\"a\"}", "\"b\"", "x", "x"},
		{"{\"maximum\":1,\"x-parsed\":true}", "2", NULL, NULL},
		{NESTED, "{\"l\":null,\"other\":1}", NULL, NULL},
		{NESTED, "{\"l\":[\"a\",null]}", "x.l", "x.l[1]"},
		{"{\"items\":" NESTED "}", "[{},{\"l\":[1,2,3]}]", "x[1].l", "x[1].l"},
	};
	struct arena *a = arena_new();

	for (size_t i = 0; i < countof(cases); i++) {
		json_t *schema = parse(cases[i].schema), *value = parse(cases[i].value);
		struct params_violation v;

		if (params_find_violation(a, schema, "x", value, &v) !=
		    (cases[i].field != NULL))
			fail_msg("%s as %s", cases[i].value, cases[i].schema);
		if (cases[i].field != NULL) {
			assert_string_equal(v.field, cases[i].field);
			assert_string_equal(v.path, cases[i].path);
		}
		json_decref(value);
		json_decref(schema);
	}
	arena_free(a);
}

static void typos(void **)
{
	static const struct {
		const char *name, *meant;
	} cases[] = {
		{"expires_at", NULL},	     {"expire_at", "expires_at"},
		{"expiresAt", "expires_at"}, {"expires_in", "expires_at"},
		{"expires", "expires_at"},   {"exp", NULL},
		{"scope", "scopes"},	     {"note", NULL},
		{"notes", "note"},	     {"note_url", NULL},
		{"fingerprint", NULL},	     {"", NULL},
	};
	json_t *open = parse("{\"fields\":{\"scopes\":{},\"note\":{},\"expires_at\":{}}}");
	struct arena *a = arena_new();

	for (size_t i = 0; i < countof(cases); i++) {
		const char *meant = params_meant(a, open, cases[i].name);

		if (meant == NULL || cases[i].meant == NULL)
			assert_ptr_equal(meant, cases[i].meant);
		else
			assert_string_equal(meant, cases[i].meant);
	}
	arena_free(a);
	json_decref(open);
}

static void words(void **)
{
	static const struct {
		const char *schema, *words;
	} cases[] = {
		{"{\"type\":\"boolean\"}", "true or false"},
		{"{\"enum\":[\"a\",\"b\",\"c\",null]}", "a, b or c"},
		{"{\"enum\":[\"a\"]}", "a"},
		{"{\"type\":\"integer\",\"minimum\":0,\"maximum\":9}", "an integer (0 to 9)"},
		{"{\"type\":\"integer\",\"minimum\":1}", "an integer (at least 1)"},
		{"{\"type\":\"string\",\"maxLength\":80}", "text (at most 80 characters)"},
		{"{\"type\":\"string\",\"format\":\"date-time\"}",
		 "a time such as 2026-01-31T12:00:00Z"},
		{"{\"anyOf\":[{\"type\":\"boolean\"},{\"type\":\"null\"}]}", "true or false"},
		{LIST, "a list, each a or b"},
		{"{\"type\":\"object\"}", "an object"},
		{"{}", ""},
	};
	struct arena *a = arena_new();

	for (size_t i = 0; i < countof(cases); i++) {
		json_t *schema = parse(cases[i].schema);

		assert_string_equal(params_words(a, schema), cases[i].words);
		json_decref(schema);
	}
	arena_free(a);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(table), cmocka_unit_test(taken), cmocka_unit_test(violations),
		cmocka_unit_test(typos), cmocka_unit_test(words),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
