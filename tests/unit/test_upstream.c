/* gateway/upstream: headers of other registries, the URLs of remotes, and transfer slots. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <string.h>

#include "gateway/upstream/slots.h"
#include "gateway/upstream/upstream.h"
#include "proto/base/metrics.h"
#include "proto/http/headers.h"
#include "proto/settings/settings.h"

static struct arena *arena;
static struct loop *loop;

static void assert_text(const char *actual, const char *expected)
{
	assert_string_equal(actual ? actual : "(null)", expected ? expected : "(null)");
}

static void test_challenge_prefers_bearer_and_unquotes(void **)
{
	static const struct {
		const char *header;
		struct challenge expected;
	} cases[] = {
		{"Bearer realm=\"https://a/t\",service=\"s\",scope=\"repository:a:pull,push\"",
		 {SCHEME_BEARER, "https://a/t", "s", "repository:a:pull,push"}},
		{"bearer Service = s , REALM=https://a/t?x=1",
		 {SCHEME_BEARER, "https://a/t?x=1", "s", NULL}},
		{"Negotiate YWJj==, Basic realm=\"b\", Bearer realm=\"a\\\"\\\\\"",
		 {SCHEME_BEARER, "a\"\\", NULL, NULL}},
		{"Bearer realm=\"a\", Basic realm=\"b\",service=s",
		 {SCHEME_BEARER, "a", NULL, NULL}},
		{"Basic realm=\"x, Bearer realm=y\"",
		 {SCHEME_BASIC, "x, Bearer realm=y", NULL, NULL}},
		{"Bearer error=\"invalid_token\", Basic", {SCHEME_BASIC, NULL, NULL, NULL}},
		{"Bearer realm=\"unterminated", {}},
		{"Bearer realm=\"a\033b\"", {}},
		{"Digest realm=\"a\"", {}},
		{"", {}},
	};

	for (size_t i = 0; i < countof(cases); i++) {
		struct challenge found = {};

		challenge_parse(arena, cases[i].header, &found);
		assert_int_equal(found.scheme, cases[i].expected.scheme);
		assert_text(found.realm, cases[i].expected.realm);
		assert_text(found.service, cases[i].expected.service);
		assert_text(found.scope, cases[i].expected.scope);
	}
}

static void test_scopes_are_merged(void **)
{
	static const char own[] = "repository:a:pull,push";

	assert_ptr_equal(scope_merge(arena, own, " repository:a:push,,pull "), own);
	assert_text(scope_merge(arena, own, "repository:a:pul,pull"),
		    "repository:a:pull,push,pul");
	assert_text(scope_merge(arena, own, "aws repository:a:* repository:a/b:pull"),
		    "aws repository:a/b:pull repository:a:pull,push,*");
}

static void test_link_and_rate_limit(void **)
{
	assert_text(link_parse_next(arena, "</a?b=c,d;e>; rel=\"next\""), "/a?b=c,d;e");
	assert_text(link_parse_next(arena, "</a>;rel=prev,</b>;x;REL=\"last next\""), "/b");
	assert_null(link_parse_next(arena, "</a>; title=\"rel=next\"; rel=nexts"));
	assert_int_equal(rate_limit_parse("76;w=21600"), 76);
	assert_int_equal(rate_limit_parse("0"), 0);
	assert_int_equal(rate_limit_parse("-3"), -1);
	assert_int_equal(rate_limit_parse("99999999999"), -1);
}

static void test_url_is_normalized(void **)
{
	static const char *const cases[][4] = {
		/* input, URL, the repository of "app", AWS region */
		{"docker.io", "https://docker.io", "library/app"},
		{"https://Registry-1.Docker.io:443/", "https://docker.io", "library/app"},
		{"quay.io/v2/v2/", "https://quay.io/v2/v2", "v2/app"},
		{"quay.io/v2/v2/a", "https://quay.io/v2/v2/a", "v2/a/app"},
		{"quay.io/v2a/v2", "https://quay.io/v2a/v2", "v2a/v2/app"},
		{"index.docker.io/acme", "https://docker.io/acme", "acme/app"},
		{"http://[::1]:080/A/b/", "http://[::1]/a/b", "a/b/app"},
		{"quay.io:8443", "https://quay.io:8443", "app"},
		{"1.dkr.ecr.eu-west-1.amazonaws.com",
		 "https://1.dkr.ecr.eu-west-1.amazonaws.com", "app", "eu-west-1"},
		{"1.dkr-ecr.us-east-2.on.aws", "https://1.dkr-ecr.us-east-2.on.aws", "app",
		 "us-east-2"},
		{"1.dkr.ecr.eu-west-1.example", "https://1.dkr.ecr.eu-west-1.example", "app"},
	};
	static const char *const invalid[] = {
		"",	"ftp://a", "https://", "a:0",	"a:65536",	    "a:",
		"a b",	"u:p@a",   "a?b",      "a/b#c", "a/../b",	    "a/b:tag",
		"[::1", "[a]",	   "a\\b",     "a//b",	"http://docker.io", "hub.docker.com",
	};
	struct upstream_url url;

	for (size_t i = 0; i < countof(cases); i++) {
		assert_text(upstream_url_parse(arena, cases[i][0], &url), NULL);
		assert_text(url.url, cases[i][1]);
		assert_null(upstream_url_check_namespace(arena, &url));
		assert_text(upstream_repository(arena, &(struct remote){.url = url.url}, "app"),
			    cases[i][2]);
		assert_text(url.aws_region, cases[i][3]);
	}
	assert_null(upstream_url_parse(arena, "1.dkr.ecr.cn-north-1.amazonaws.com.cn", &url));
	assert_text(url.aws_api, "https://api.ecr.cn-north-1.amazonaws.com.cn");
	assert_null(upstream_url_parse(arena, "docker.io/acme", &url));
	assert_text(url.token_url, "https://auth.docker.io");
	assert_text(upstream_origin(arena, &(struct remote){.url = url.url}),
		    "https://registry-1.docker.io");
	for (size_t i = 0; i < countof(invalid); i++)
		if (upstream_url_parse(arena, invalid[i], &url) == NULL)
			fail_msg("%s is accepted", invalid[i]);
}

static struct transfer {
	struct slot slot;
	struct task *task; /* NULL once it has stopped waiting */
} transfers[200];
static size_t transfer_count;

static TASK_ENTRY void acquire(void *arg)
{
	struct transfer *t = arg;
	int rc = await_slot(&t->slot);

	assert_true(rc == 0 || rc == -ECANCELED);
	t->task = NULL;
}

static int64_t settle(void)
{
	for (int i = 0; i < 4; i++)
		loop_turn(loop, 0);
	return metric_value(M_UPSTREAM_TRANSFERS);
}

/* Requests `count` such slots, and returns how many are granted. */
static int64_t request_slots(int count, struct slot slot)
{
	int64_t before = settle();

	while (count-- > 0) {
		struct transfer *t = &transfers[transfer_count++];

		t->slot = slot;
		t->task = task_spawn(loop, "transfer", NULL, acquire, t);
	}
	return settle() - before;
}

static int release_slots(void **)
{
	for (size_t i = 0; i < transfer_count; i++)
		if (transfers[i].task != NULL)
			task_cancel(transfers[i].task);
	settle();
	while (transfer_count > 0)
		slot_release(&transfers[--transfer_count].slot);
	return (int)settle();
}

static void test_one_account_cannot_take_all_slots(void **)
{
	assert_int_equal(request_slots(40, (struct slot){.account_id = 1, .layer = true}), 32);
	assert_int_equal(request_slots(1, (struct slot){.account_id = 1}), 1);
	assert_int_equal(request_slots(3, (struct slot){.account_id = 2, .layer = true}), 2);
	for (int i = 0; i < 3; i++)
		slot_release(&transfers[i].slot);
	settle();
	assert_true(transfers[transfer_count - 1].slot.running);
	assert_false(transfers[32].slot.running);
	for (int account = 3; account < 20; account++)
		request_slots(2, (struct slot){.account_id = account, .layer = true});
	assert_int_equal(settle(), 40 + 1);
}

static void test_jobs_leave_slots_for_clients(void **)
{
	struct slot job = {.account_id = 1, .job = true, .layer = true};

	for (job.remote_id = 1; job.remote_id <= 3; job.remote_id++)
		assert_int_equal(request_slots(5, job), job.remote_id < 3 ? 4 : 0);
	assert_int_equal(request_slots(30, (struct slot){.account_id = 1, .layer = true}), 24);
}

static void test_setting_limits_only_layer_transfers(void **)
{
	char why[128];

	assert_int_equal(settings_set("gateway.remote_transfers", "4", why, sizeof(why)), 0);
	assert_int_equal(request_slots(9, (struct slot){.account_id = 1, .layer = true}), 4);
	assert_int_equal(request_slots(9, (struct slot){.account_id = 2, .layer = true}), 1);
	assert_int_equal(request_slots(9, (struct slot){.account_id = 1}), 9);
	assert_int_equal(settings_set("gateway.remote_transfers", "32", why, sizeof(why)), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_challenge_prefers_bearer_and_unquotes),
		cmocka_unit_test(test_scopes_are_merged),
		cmocka_unit_test(test_link_and_rate_limit),
		cmocka_unit_test(test_url_is_normalized),
		cmocka_unit_test_teardown(test_one_account_cannot_take_all_slots,
					  release_slots),
		cmocka_unit_test_teardown(test_jobs_leave_slots_for_clients, release_slots),
		cmocka_unit_test_teardown(test_setting_limits_only_layer_transfers,
					  release_slots),
	};
	int failed;

	arena = arena_new();
	loop = loop_new();
	metrics_setup(1);
	failed = cmocka_run_group_tests(tests, NULL, NULL);
	task_shutdown();
	loop_free(loop);
	arena_free(arena);
	return failed;
}
