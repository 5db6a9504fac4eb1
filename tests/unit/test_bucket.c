/* The pure parts of the bucket client: signatures, addresses, settings and parsers. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "proto/settings/rows.h"
#include "proto/settings/settings.h"
#include "storage/bucket/bucket_private.h"

#define EMPTY_SHA256  "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"
#define MAY_24_2013   1369353600
#define EXAMPLE_SCOPE "AKIAIOSFODNN7EXAMPLE/20130524/us-east-1/s3/aws4_request"

static struct arena *arena;

static void set(const char *key, const char *value)
{
	char why[256];

	assert_int_equal(settings_set(key, value, why, sizeof(why)), 0);
}

static const struct xml *parse(const char *text)
{
	return xml_parse(arena, (struct slice){text, strlen(text)});
}

/* The keys and the signatures are those of the examples in the Amazon S3 API reference. */
static struct s3_signing example(const char *path, const char *query)
{
	static const struct s3_keys keys = {.id = "AKIAIOSFODNN7EXAMPLE",
					    .secret =
						    "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY"};

	return (struct s3_signing){.keys = &keys,
				   .region = "us-east-1",
				   .time = MAY_24_2013,
				   .method = "GET",
				   .host = "examplebucket.s3.amazonaws.com",
				   .path = path,
				   .query = query};
}

static void test_header_signatures_match_the_aws_examples(void **)
{
	struct s3_signing s = example("/test.txt", "");

	assert_string_equal(
		s3_sign_headers(arena, &s, "bytes=0-9", EMPTY_SHA256)[4],
		"Authorization: AWS4-HMAC-SHA256 Credential=" EXAMPLE_SCOPE
		", SignedHeaders=host;range;x-amz-content-sha256;x-amz-date, Signature="
		"f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41");
	s = example("/", "max-keys=2&prefix=J");
	assert_string_equal(
		strrchr(s3_sign_headers(arena, &s, NULL, EMPTY_SHA256)[3], '='),
		"=34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7");
	assert_string_equal(uri_escape(arena, "a/test$file.text ~\xc3\xa9", "/"),
			    "a/test%24file.text%20~%C3%A9");
}

static void test_url_signature_matches_the_aws_example(void **)
{
	struct s3_signing s = example("/test.txt", "");

	assert_string_equal(s3_sign_query(arena, &s, 86400),
			    "X-Amz-Algorithm=AWS4-HMAC-SHA256&X-Amz-Credential="
			    "AKIAIOSFODNN7EXAMPLE%2F20130524%2Fus-east-1%2Fs3%2Faws4_request"
			    "&X-Amz-Date=20130524T000000Z&X-Amz-Expires=86400"
			    "&X-Amz-SignedHeaders=host&X-Amz-Signature="
			    "aeeed9bbccd4d02ee5c0109b86d86835f995330da4c265957d157751f604d404");
}

static void test_addresses(void **)
{
	static const char *const cases[][5] = {
		{"azure://acme/box/p", "", "", "auto",
		 "https://acme.blob.core.windows.net/box"},
		{"azure://acme/box", "https://acme.blob.test", "", "auto",
		 "https://acme.blob.test/box"},
		{"azure://acme/box", "https://blob.test", "", "path",
		 "https://blob.test/acme/box"},
		{"azure://acme/box", "http://azurite:10000", "", "auto",
		 "http://azurite:10000/acme/box"},
		{"s3://layers/p", "", "", "auto", "https://layers.s3.us-east-1.amazonaws.com"},
		{"s3://a.b", "", "eu-west-1", "auto", "https://s3.eu-west-1.amazonaws.com/a.b"},
		{"s3://a", "", "cn-north-1", "auto",
		 "https://a.s3.cn-north-1.amazonaws.com.cn"},
		{"s3://a", "", "eusc-de-east-1", "auto",
		 "https://a.s3.eusc-de-east-1.amazonaws.eu"},
		{"s3://a", "", "", "path", "https://s3.us-east-1.amazonaws.com/a"},
		{"s3://a", "http://s3.test:9000", "", "auto", "http://s3.test:9000/a"},
		{"s3://a", "https://s3.test", "", "host", "https://a.s3.test"},
	};

	for (size_t i = 0; i < countof(cases); i++) {
		struct s3_address at;

		set("bucket.url", cases[i][0]);
		set("bucket.region", cases[i][2]);
		set("bucket.addressing", cases[i][3]);
		at = bucket_dialect()->address_of(arena, cases[i][1]);
		assert_string_equal(arena_printf(arena, "%s%s%s", at.scheme, at.host, at.path),
				    cases[i][4]);
	}
}

/* The default addresses are only compared as text. */
static void test_default_credential_sources(void **)
{
	struct s3_role_source source;

	clearenv();
	set("bucket.region", "eu-central-1");
	set("bucket.credentials", "instance");
	assert_null(s3_role_source(arena, &source));
	assert_string_equal(source.url, "http://169.254.169.254");

	set("bucket.credentials", "container");
	assert_non_null(strstr(s3_role_source(arena, &source), "bucket.credentials_url"));
	setenv("AWS_CONTAINER_CREDENTIALS_FULL_URI", "http://agent.test/v1", 1);
	assert_null(s3_role_source(arena, &source));
	assert_string_equal(source.url, "http://agent.test/v1");
	setenv("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI", "/v2/id", 1);
	assert_null(s3_role_source(arena, &source));
	assert_string_equal(source.url, "http://169.254.170.2/v2/id");

	set("bucket.credentials", "Web-Identity");
	assert_non_null(strstr(s3_role_source(arena, &source), "bucket.token_file"));
	set("bucket.token_file", "/token");
	assert_non_null(strstr(s3_role_source(arena, &source), "bucket.role"));
	set("bucket.role", "arn");
	assert_null(s3_role_source(arena, &source));
	assert_string_equal(source.url, "https://sts.eu-central-1.amazonaws.com");
}

static void test_setting_forms(void **)
{
	static const struct {
		setting_form *form;
		const char *value, *normal;
	} cases[] = {
		{form_bucket_url, "S3://layers/a/b/ # comment", "s3://layers/a/b"},
		{form_bucket_url, "s3://layers/", "s3://layers"},
		{form_bucket_url, "s3://", NULL},
		{form_bucket_url, "layers", NULL},
		{form_bucket_url, "s3://host:9000/layers", NULL},
		{form_bucket_url, "s3://layers/a//b", NULL},
		{form_bucket_url, "s3://layers/a/..", NULL},
		{form_bucket_url, "s3://layers/a%20b", NULL},
		{form_bucket_endpoint, "HTTPS://S3.Test:443/", "https://s3.test"},
		{form_bucket_endpoint, "http://[::1]:443", "http://[::1]:443"},
		{form_bucket_endpoint, "s3.test", NULL},
		{form_bucket_endpoint, "https://s3.test/layers", NULL},
		{form_bucket_endpoint, "https://id:secret@s3.test", NULL},
		{form_bucket_region, "EU (Frankfurt)", NULL},
		{form_bucket_mode, "Primary", "primary"},
		{form_bucket_mode, "cache", NULL},
	};

	for (size_t i = 0; i < countof(cases); i++) {
		const char *why = NULL, *normal = cases[i].form(arena, cases[i].value, &why);

		if (cases[i].normal != NULL)
			assert_string_equal(normal, cases[i].normal);
		else
			assert_true(normal == NULL && why != NULL);
	}
}

static const char *read_keys(const char *text, struct s3_keys *out)
{
	char path[] = "/tmp/packhouse-keys-XXXXXX";
	int fd = mkstemp(path);
	const char *why;

	assert_int_equal(write(fd, text, strlen(text)), strlen(text));
	close(fd);
	set("bucket.credentials_file", path);
	why = s3_read_keys(arena, out);
	unlink(path);
	return why;
}

static void test_credentials_file_spellings(void **)
{
	static const char *const lines[][2] = {
		{"AWS_ACCESS_KEY_ID=id", "AWS_SECRET_ACCESS_KEY=a/+#="},
		{"\uFEFFAWS_ACCESS_KEY_ID=id \r\n\r", "AWS_SECRET_ACCESS_KEY=a/+#=\r\n"},
		{"AWS_ACCESS_KEY_ID=id", "AWS_SECRET_ACCESS_KEY=a/+#=\nAWS_SESSION_TOKEN="},
		{"export AWS_ACCESS_KEY_ID=\"id\"",
		 "export\tAWS_SECRET_ACCESS_KEY='a/+#=' # x"},
		{"[default]\naws_access_key_id = id # ci",
		 "aws_secret_access_key = a/+#=\nx=y"},
		{"#AWS_ACCESS_KEY_ID=old\n AWS_ACCESS_KEY_ID: id",
		 "AWS_SECRET_ACCESS_KEY: a/+#="},
	};
	struct s3_keys keys;

	for (size_t i = 0; i < countof(lines); i++) {
		assert_null(read_keys(arena_printf(arena, "%s\n%s", lines[i][0], lines[i][1]),
				      &keys));
		assert_string_equal(keys.id, "id");
		assert_string_equal(keys.secret, "a/+#=");
		assert_null(keys.token);
	}
}

static void test_credentials_file_errors_do_not_quote_values(void **)
{
	static const char *const cases[][2] = {
		{"hunter2\n", "AWS_ACCESS_KEY_ID is missing"},
		{"AWS_ACCESS_KEY_ID=hunter2\n", "AWS_SECRET_ACCESS_KEY is missing"},
		{"\nAWS_SECRET_ACCESS_KEY=\"hunter2\n", "line 2: the value of"},
		{"AWS_SECRET_ACCESS_KEY=\xE2\x80\x9Chunter2\xE2\x80\x9D", "typographic quotes"},
		{"AWS_SECRET_ACCESS_KEY hunter2", "expected '='"},
		{"[a]\naws_access_key_id=hunter2\n[b]\naws_access_key_id=x", "set twice"},
	};
	struct s3_keys keys;

	for (size_t i = 0; i < countof(cases); i++) {
		const char *why = read_keys(cases[i][0], &keys);

		assert_non_null(strstr(why, cases[i][1]));
		assert_null(strstr(why, "hunter2"));
	}
}

static void test_credentials_directory_has_a_file_for_each_variable(void **)
{
	static const char *const steps[][3] = {
		/* file, content, error */
		{"AWS_ACCESS_KEY_ID", "id\r\n", "AWS_SECRET_ACCESS_KEY: "},
		{"AWS_SECRET_ACCESS_KEY", "", "must be one line"},
		{"AWS_SECRET_ACCESS_KEY", "a\nb", "must be one line"},
		{"AWS_SECRET_ACCESS_KEY", "\"a/+#=", NULL},
		{"AWS_SESSION_TOKEN", "", NULL},
		{"AWS_SESSION_TOKEN", "token", NULL},
	};
	char path[] = "/tmp/packhouse-keys-XXXXXX";
	struct s3_keys keys;

	set("bucket.credentials_file", mkdtemp(path));
	for (size_t i = 0; i < countof(steps); i++) {
		FILE *file = fopen(arena_printf(arena, "%s/%s", path, steps[i][0]), "w");
		const char *why;

		fputs(steps[i][1], file);
		fclose(file);
		why = s3_read_keys(arena, &keys);
		if (steps[i][2] == NULL)
			assert_null(why);
		else
			assert_non_null(strstr(why, steps[i][2]));
	}
	assert_string_equal(keys.id, "id");
	assert_string_equal(keys.secret, "\"a/+#=");
	assert_string_equal(keys.token, "token");
	for (size_t i = 0; i < countof(steps); i++)
		unlink(arena_printf(arena, "%s/%s", path, steps[i][0]));
	rmdir(path);
}

static void test_xml_rejects_dtds_and_deep_documents(void **)
{
	const char *deep = "";

	assert_string_equal(xml_text(parse(" \n<?xml version=\"1.0\"?>\n <a x=\"y\"> <b/> "
					   "<c>&quot;1&#38;<![CDATA[<]]></c></a>"),
				     "c"),
			    "\"1&<");
	assert_null(parse("<!DOCTYPE a [<!ENTITY e \"x\">]><a>&e;</a>"));
	assert_null(parse("<a>&e;</a>"));
	assert_null(parse("<a><b></b>"));
	assert_null(parse("  "));
	for (int depth = 1; depth <= 17; depth++) {
		deep = arena_printf(arena, "<a>%s</a>", deep);
		assert_int_equal(parse(deep) != NULL, depth <= 16);
	}
}

static bool parse_listing(const char *inner, struct bucket_page *out)
{
	const struct xml *root = parse(arena_printf(arena, "<List>%s</List>", inner));

	return s3_parse_listing(arena, root, "p/b", 2, "", out);
}

static void test_listing(void **)
{
	struct bucket_page page;

	assert_true(parse_listing("<Contents><Key>p%2Fb+%2B%00%</Key><Size>7</Size></Contents>"
				  "<EncodingType>url</EncodingType>",
				  &page));
	assert_string_equal(page.objects[0].key, "b +%00%");
	assert_true(page.count == 1 && page.objects[0].size == 7 && page.next == NULL);
	assert_false(
		parse_listing("<Contents><Key>other</Key><Size>7</Size></Contents>", &page));
	assert_false(
		parse_listing("<Contents><Key>p/b</Key><Size>-1</Size></Contents>", &page));
	assert_false(parse_listing("<IsTruncated>true</IsTruncated>", &page));
}

static void test_times_and_ranges(void **)
{
	uint64_t first, last, total;

	assert_int_equal(s3_parse_time("2013-05-24T00:00:00Z"), MAY_24_2013);
	assert_int_equal(s3_parse_time("2013-05-24T02:00:01.123456+02:00"), MAY_24_2013 + 1);
	assert_int_equal(s3_parse_time("Fri, 24 May 2013 00:00:00 GMT"), MAY_24_2013);
	assert_int_equal(s3_parse_time("2013-05-24"), 0);
	assert_int_equal(s3_parse_time("1970-01-02T00:00:00Z"), 0);
	assert_int_equal(s3_parse_time("2013-05-23T22:30:00-0130"), MAY_24_2013);
	assert_int_equal(s3_parse_time("2013-05-23T23:59:60Z"), MAY_24_2013);
	assert_int_equal(s3_parse_time("2012-02-29T00:00:00Z"), MAY_24_2013 - 450 * 86400);
	assert_int_equal(s3_parse_time("2013-02-29T00:00:00Z"), 0);
	assert_int_equal(s3_parse_time("2013-5-24T00:00:00Z"), 0);
	assert_int_equal(s3_parse_time("2013-05-24T00:00:00+24:00"), 0);
	assert_true(s3_parse_content_range("bytes 3-9/10", &first, &last, &total));
	assert_true(first == 3 && last == 9 && total == 10);
	assert_false(s3_parse_content_range("bytes 3-10/10", &first, &last, &total));
	assert_false(s3_parse_content_range("bytes 3-9/*", &first, &last, &total));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_header_signatures_match_the_aws_examples),
		cmocka_unit_test(test_url_signature_matches_the_aws_example),
		cmocka_unit_test(test_addresses),
		cmocka_unit_test(test_default_credential_sources),
		cmocka_unit_test(test_setting_forms),
		cmocka_unit_test(test_credentials_file_spellings),
		cmocka_unit_test(test_credentials_directory_has_a_file_for_each_variable),
		cmocka_unit_test(test_credentials_file_errors_do_not_quote_values),
		cmocka_unit_test(test_xml_rejects_dtds_and_deep_documents),
		cmocka_unit_test(test_listing),
		cmocka_unit_test(test_times_and_ranges),
	};
	int failed;

	arena = arena_new();
	failed = cmocka_run_group_tests(tests, NULL, NULL);
	arena_free(arena);
	return failed;
}
