/* gateway/request/forwarded.h and proto/base/cidr.h: what proxies say, and which of them are
 * believed.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "gateway/request/forwarded.h"
#include "proto/base/cidr.h"

static const struct {
	const char *forwarded, *x_proto, *x_host;
	const char *scheme, *host;
} cases[] = {
	{NULL, NULL, NULL, NULL, NULL},
	{NULL, "https", "r.example", "https", "r.example"},
	{NULL, "HTTP", "r.example:8443", "http", "r.example:8443"},
	{NULL, "http, https", "evil, r.example", "https", "r.example"},
	{"proto=https;host=r.example", NULL, NULL, "https", "r.example"},
	{"for=192.0.2.1; Proto=\"https\" ; HOST=\"r.example:1\"", NULL, NULL, "https",
	 "r.example:1"},
	{"host=evil;proto=http, for=\"[2001:db8::1]\";host=r.example", "https", NULL, "https",
	 "r.example"},
	{"for=\"a,b\";host=r.example", NULL, NULL, NULL, "r.example"},
	{"host=\"[2001:db8::1]:5000\"", NULL, NULL, NULL, "[2001:db8::1]:5000"},
	{"for=\"unended;host=evil", NULL, NULL, NULL, NULL},
	{"proto=ftp;host=a/b", "https", "r.example", "https", "r.example"},
	{"", "", "", NULL, NULL},
	{";;=,host", "javascript", "a b", NULL, NULL},
	{NULL, "https,", "evil>; rel=x", NULL, NULL},
	{NULL, NULL, "user@evil", NULL, NULL},
	{"proto=http;host=evil", "https", "r.example", "https", NULL},
	{"proto=https;host=r.example", "http", "evil", "https", NULL},
	{"host=evil;x=\", host=r.example", NULL, NULL, NULL, "r.example"},
};

static void same(const char *got, const char *wanted)
{
	if (wanted == NULL)
		assert_null(got);
	else
		assert_string_equal(got, wanted);
}

/* The values of Forwarded, and of X-Forwarded-For, -Proto and -Host. */
#define READ(a, family, ...) read_values(a, family, (const char *[4]){__VA_ARGS__})

static struct forwarded read_values(struct arena *a, const char *family, const char **values)
{
	static const char *const names[] = {"forwarded", "X-Forwarded-For", "X-Forwarded-Proto",
					    "X-Forwarded-Host"};
	struct http_field fields[4];
	struct http_head head = {.fields = fields};
	struct cidr_list proxies;

	assert_int_equal(cidr_list_parse("10.0.0.0/8", &proxies), 0);
	for (unsigned i = 0; i < 4; i++)
		if (values[i] != NULL)
			fields[head.count++] = (struct http_field){
				{names[i], strlen(names[i])}, {values[i], strlen(values[i])}};
	return forwarded_read(a, &head, &proxies, family);
}

static void what_proxies_say(void **)
{
	struct arena *a = arena_new();
	struct forwarded f;
	char longest[300];

	for (size_t i = 0; i < countof(cases); i++) {
		f = READ(a, "", cases[i].forwarded, NULL, cases[i].x_proto, cases[i].x_host);
		same(f.scheme, cases[i].scheme);
		same(f.host, cases[i].host);
	}
	memset(longest, 'a', sizeof(longest));
	longest[256] = '\0';
	f = READ(a, "", NULL, NULL, NULL, longest);
	assert_null(f.host);
	arena_free(a);
}

static void clients_behind_proxies(void **)
{
	static const struct {
		const char *forwarded, *x_for, *client;
	} rows[] = {
		{NULL, NULL, NULL},
		{NULL, "192.0.2.7", "192.0.2.7"},
		{NULL, "198.51.100.1, 192.0.2.7", "192.0.2.7"},
		{NULL, "192.0.2.7:4711", "192.0.2.7"},
		{NULL, "2001:db8::7", "2001:db8::7"},
		{NULL, "[2001:db8::7]:80", "2001:db8::7"},
		{NULL, "", NULL},
		{NULL, "198.51.100.1, 192.0.2.7, 10.0.0.1, ::ffff:10.0.0.2", "192.0.2.7"},
		{NULL, "10.0.0.1, 10.0.0.2", "10.0.0.1"},
		{NULL, "192.0.2.7, unknown, 10.0.0.2", "10.0.0.2"},
		{NULL, "\", 192.0.2.7", "192.0.2.7"},
		{"for=198.51.100.1;x=\", for=192.0.2.7", NULL, "192.0.2.7"},
		{"for=192.0.2.7;x=\"a,\\\",b\", for=10.0.0.1", NULL, "192.0.2.7"},
		{"for=192.0.2.7", "unknown", "192.0.2.7"},
		{"for=198.51.100.1, For=\"[2001:db8::7]:4711\";proto=https", NULL,
		 "2001:db8::7"},
		{"for=_hidden", NULL, NULL},
		{"for=unknown", "192.0.2.7", "192.0.2.7"},
		{"for=192.0.2.7, proto=https", "192.0.2.8", "192.0.2.8"},
		{"for=\"[::1", NULL, NULL},
	};
	struct arena *a = arena_new();

	for (size_t i = 0; i < countof(rows); i++)
		same(READ(a, "", rows[i].forwarded, rows[i].x_for).client, rows[i].client);
	arena_free(a);
}

static void families_that_disagree(void **)
{
	const char *both[] = {"for=192.0.2.1;proto=http;host=a", "192.0.2.2", "https", "b"};
	struct arena *a = arena_new();
	struct forwarded f = read_values(a, "", both);

	same(f.client, "192.0.2.2");
	same(f.other_client, "192.0.2.1");
	assert_true(f.conflict);
	f = read_values(a, "forwarded", both);
	same(arena_printf(a, "%s %s://%s", f.client, f.scheme, f.host), "192.0.2.1 http://a");
	assert_false(f.conflict || f.other_client != NULL);
	f = read_values(a, "x-forwarded", both);
	same(arena_printf(a, "%s %s://%s", f.client, f.scheme, f.host), "192.0.2.2 https://b");
	assert_false(f.conflict || f.other_client != NULL);
	assert_true(READ(a, "", "for=unknown", "192.0.2.2").conflict);
	assert_false(READ(a, "", "for=\"[2001:DB8::1]:1\";host=A", "2001:db8::1", "http", "a")
			     .conflict);
	arena_free(a);
}

static void networks(void **)
{
	static const char *const bad[] = {
		"x",	       "10.0.0.0/33", "10.0.0.1/8",	 "10.0.0.0/",	"::1/129",
		"10.0.0.0/-1", "10.0.0",      "1.2.3.4;5.6.7.8", "10.0.0.0/8x", "[::1]"};
	struct cidr_list l;

	assert_true(address_listed("10.0.0.1  2001:db8::0:7 192.0.2.7", "2001:db8::7"));
	assert_true(address_listed("10.0.0.1 192.0.2.7", "192.0.2.7"));
	assert_false(address_listed("10.0.0.1 192.0.2.77 x", "192.0.2.7"));
	assert_false(address_listed("", "192.0.2.7"));
	assert_int_equal(cidr_list_parse("", &l), 0);
	assert_false(cidr_list_has(&l, "127.0.0.1"));
	assert_int_equal(cidr_list_parse(" 10.16.0.0/12,192.0.2.7 , 2001:db8::/33 ::1", &l), 0);
	assert_int_equal(l.count, 4);
	assert_true(cidr_list_has(&l, "10.16.0.0"));
	assert_true(cidr_list_has(&l, "10.31.255.255"));
	assert_false(cidr_list_has(&l, "10.32.0.0"));
	assert_true(cidr_list_has(&l, "192.0.2.7"));
	assert_false(cidr_list_has(&l, "192.0.2.6"));
	assert_true(cidr_list_has(&l, "2001:db8:7fff::1"));
	assert_false(cidr_list_has(&l, "2001:db8:8000::1"));
	assert_true(cidr_list_has(&l, "::1"));
	assert_false(cidr_list_has(&l, "nonsense"));
	assert_int_equal(cidr_list_parse("0.0.0.0/0", &l), 0);
	assert_true(cidr_list_has(&l, "203.0.113.9"));
	assert_false(cidr_list_has(&l, "::1"));
	for (size_t i = 0; i < countof(bad); i++)
		if (cidr_list_parse(bad[i], &l) != ERR_SYNTAX)
			fail_msg("%s is taken", bad[i]);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(what_proxies_say),
		cmocka_unit_test(clients_behind_proxies),
		cmocka_unit_test(families_that_disagree),
		cmocka_unit_test(networks),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
