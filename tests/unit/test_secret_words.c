/* gateway/request/secret_words.h: what the log has of URLs with secrets in them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "gateway/request/secret_words.h"

static void hidden(void **)
{
	static const struct {
		const char *target, *shown;
	} cases[] = {
		{"/api/v3/user", "/api/v3/user"},
		{"/api/v3/user?page=2&per_page=5", "/api/v3/user?page=2&per_page=5"},
		{"/a?password=x", "/a?password=***"},
		{"/a?page=2&access_token=x&q=1", "/a?page=2&access_token=***&q=1"},
		{"/a?PassWord=x;y&q=1", "/a?PassWord=***&q=1"},
		{"/a?q=1;token=x", "/a?q=1;token=***"},
		{"/a?pass%77ord=x", "/a?pass%77ord=***"},
		{"/a?user%5Bpassword%5D=x", "/a?user%5Bpassword%5D=***"},
		{"/a?%zztoken=x&b=%", "/a?%zztoken=***&b=%"},
		{"/a?password", "/a?***"},
		{"/a?{\"password\":\"x\"}", "/a?***"},
		{"/login/oidc/1/callback?code=x&state=y",
		 "/login/oidc/1/callback?code=***&state=y"},
		{"/token?service=r&offline_token=true", "/token?service=r&offline_token=true"},
		{"/a?", "/a?"},
		{"?token=x", "?token=***"},
	};
	struct arena *a = arena_new();

	for (size_t i = 0; i < countof(cases); i++) {
		const char *target = cases[i].target;
		struct slice s = secret_hidden(a, (struct slice){target, strlen(target)});

		assert_string_equal(arena_memdup(a, s.data, s.len), cases[i].shown);
	}
	arena_free(a);
}

/* Words that hold others are none for it. */
static void harmless(void **)
{
	static const char *const names[] = {"page",   "tag",	 "keep",   "phrase", "author",
					    "passed", "encoder", "monkey", "dry_run"};

	for (size_t i = 0; i < countof(names); i++)
		assert_false(secret_word(names[i]));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(hidden),
		cmocka_unit_test(harmless),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
