/* gateway/api/site/audit_phrase.h: what an audit log is searched for. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "gateway/api/site/audit_phrase.h"

#define JAN_1 1767225600 /* 2026-01-01T00:00:00Z */
#define DAY   86400

static struct arena *arena;
static struct audit_phrase p;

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

static void parse(const char *text)
{
	const char *why = "";

	if (audit_phrase_parse(arena, text, &p, &why) < 0)
		fail_msg("%s: %s", text, why);
}

static void terms(void **)
{
	parse("");
	assert_null(p.actor);
	assert_int_equal(p.since, 0);
	parse("  actor:Ada\taction:package.link package:\"acme/team/app\"  "
	      "repo:acme/app org:acme ");
	assert_string_equal(p.actor, "Ada");
	assert_string_equal(p.action, "package.link");
	assert_string_equal(p.package, "acme/team/app");
	assert_string_equal(p.repository, "acme/app");
	assert_string_equal(p.org, "acme");
	parse("action:package user:ada");
	assert_string_equal(p.action, "package.");
	assert_string_equal(p.org, "ada");
	assert_null(p.actor);
	parse("bob -\"a: b\" -action:team -actor:ada actor:eve");
	assert_int_equal(p.terms, 4);
	assert_string_equal(p.term[0], "word:bob");
	assert_string_equal(p.term[1], "-word:a: b");
	assert_string_equal(p.term[2], "-action:team.");
	assert_string_equal(p.term[3], "-actor:ada");
	parse("sha256:1a2b -sha512:3c");
	assert_string_equal(p.term[0], "word:sha256:1a2b");
	assert_string_equal(p.term[1], "-word:sha512:3c");
	parse("actor:a:b");
	assert_string_equal(p.actor, "a:b");
	parse("tag:v1 token_last_eight:3dK9x2Ab");
	assert_string_equal(p.tag, "v1");
	assert_string_equal(p.last_eight, "3dK9x2Ab");
	parse("hashed_token:\"47DEQpj8HBSa+/TImW+5JCeuQeRkm5NMpJWZG3hSuFU=\"");
	assert_int_equal(p.hash.len, 32);
	assert_memory_equal(p.hash.data, "\xe3\xb0\xc4\x42", 4);
}

static void times(void **)
{
	static const struct {
		const char *text;
		int64_t since, until;
	} cases[] = {
		{"created:2026-01-01", JAN_1, JAN_1 + DAY},
		{"created:>=2026-01-01", JAN_1, 0},
		{"created:>2026-01-01", JAN_1 + DAY, 0},
		{"created:<2026-01-01", 0, JAN_1},
		{"created:<=2026-01-01", 0, JAN_1 + DAY},
		{"created:2026-01-01..2026-01-02", JAN_1, JAN_1 + 2 * DAY},
		{"created:2026-01-01..*", JAN_1, 0},
		{"created:*..2026-01-01", 0, JAN_1 + DAY},
		{"created:2026-01-01T00:00:00Z", JAN_1, JAN_1 + 1},
		{"created:\">2026-01-01T01:00:00+01:00\"", JAN_1 + 1, 0},
		{"created:>=2026-01-01 created:<2026-01-02", JAN_1, JAN_1 + DAY},
		{"created:2026-01-01 created:2026-01-02", JAN_1 + DAY, JAN_1 + DAY},
	};

	for (size_t i = 0; i < countof(cases); i++) {
		parse(cases[i].text);
		if (p.since != cases[i].since || p.until != cases[i].until)
			fail_msg("%s: %lld to %lld", cases[i].text, (long long)p.since,
				 (long long)p.until);
	}
}

static void refused(void **)
{
	static const struct {
		const char *text, *word;
	} cases[] = {
		{"\"ada", "unclosed quote"},
		{"- ada", "empty term"},
		{"-tag:v1", "can be excluded"},
		{"a b c d e f g h i j k l m n o p q r s t u v w x y z 1 2 3 4 5 6 -7",
		 "32 words and exclusions"},
		{"actor:", "no value for the qualifier actor"},
		{"actor: ada", "no value for the qualifier actor"},
		{"actor:\"ada", "no value for the qualifier actor"},
		{"country:de", "unknown qualifier in the search phrase: country"},
		{"actor:a actor:b", "actor: more than once"},
		{"org:a user:b", "user: more than once"},
		{"created:yesterday", "invalid time in the search phrase: yesterday"},
		{"created:=2026-01-01", "invalid time"},
		{"created:>>2026-01-01", "invalid time"},
		{"created:=<2026-01-01", "invalid time"},
		{"created:2026-01-01..", "invalid time"},
		{"created:2026-13-01", "invalid time"},
		{"created:2026-01-01T00:00:00", "invalid time"},
		{"created:..", "invalid time"},
		{"token_last_eight:abc", "last eight characters"},
		{"token_last_eight:ph_0123456789012345678901234567890123456789", "last eight"},
		{"hashed_token:YWJj", "SHA-256"},
		{"token_last_eight:abcdefgh "
		 "hashed_token:47DEQpj8HBSa+/TImW+5JCeuQeRkm5NMpJWZG3hSuFU=",
		 "cannot be combined"},
	};
	char *large = arena_alloc(arena, AUDIT_PHRASE_MAX + 2);
	const char *why;

	for (size_t i = 0; i < countof(cases); i++) {
		why = "";
		if (audit_phrase_parse(arena, cases[i].text, &p, &why) != ERR_SYNTAX)
			fail_msg("%s is accepted", cases[i].text);
		if (strstr(why, cases[i].word) == NULL)
			fail_msg("%s: %s", cases[i].text, why);
	}
	memset(large, ' ', AUDIT_PHRASE_MAX + 1);
	assert_int_equal(audit_phrase_parse(arena, large, &p, &why), ERR_SYNTAX);
	large[AUDIT_PHRASE_MAX] = '\0';
	parse(large);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, open_arena, close_arena)
	const struct CMUnitTest tests[] = {TEST(terms), TEST(times), TEST(refused)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
