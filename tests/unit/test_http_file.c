/* HTTP responses whose body is sent from a file, tested without sockets (http_fake.h). */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "tests/unit/http_fake.h"

#define GET(path) "GET " path " HTTP/1.1\r\nHost: a\r\n\r\n"

static int result; /* what the handler saw */

/* A file with the digits 0…9 again and again, of which each range has at most 7 bytes. */
struct digits {
	FILE *file;
	uint64_t from, len, end; /* at `end` there are no more */
	int asked;
	size_t wanted; /* in the latest call */
};
static struct digits digits;

static bool next_digits(void *arg, uint64_t at, size_t wanted, struct file_range *out)
{
	struct digits *d = arg;
	uint64_t left = at < d->end ? d->end - at : 0;

	d->asked++;
	d->wanted = wanted;
	*out = (struct file_range){fileno(d->file), d->from + at, left < 7 ? left : 7};
	return left > 0;
}

static void send_digits(struct http_stream *s, const struct http_head *)
{
	struct reply_head head = {.status = 200, .length = 1 + (int64_t)digits.len};
	struct iovec first = {(void *)(uintptr_t)">", 1};

	assert_true(s->sends_files);
	assert_int_equal(s->ops->await_write(s, &head, &first, 1), 0);
	result = (int)s->ops->await_send_file(s, next_digits, &digits);
	if (result != (int)digits.len)
		s->ops->cut(s);
}

static void use_digits(uint64_t from, uint64_t len, uint64_t end)
{
	fake_use_files();
	handler = send_digits;
	result = 1;
	digits = (struct digits){tmpfile(), from, len, end, 0, 0};
	assert_non_null(digits.file);
	for (int i = 0; i < 100; i++)
		assert_int_equal(fputc('0' + i % 10, digits.file), '0' + i % 10);
	assert_int_equal(fflush(digits.file), 0);
}

static void file_body_follows_the_headers(void **)
{
	use_digits(15, 30, 30);
	fake_sends(GET("/x"));
	assert_int_equal(result, 30);
	assert_non_null(strstr(fake.got, "\r\n\r\n>567890123456789012345678901234"));
	/* The connection stays open. */
	fake_sends(GET("/x"));
	assert_int_equal(requests, 2);
	assert_int_equal(fake_count(">567890123456789012345678901234"), 2);
	assert_false(fake.closed);
	fclose(digits.file);
}

static void slow_client_receives_the_file(void **)
{
	use_digits(0, 50, 50);
	fake.room = 3;
	fake_sends(GET("/x"));
	for (int i = 0; i < 200; i++) {
		fake.room = 5;
		fake_pump();
	}
	assert_int_equal(result, 50);
	assert_non_null(
		strstr(fake.got, ">01234567890123456789012345678901234567890123456789"));
	/* The source was called again after each pause, but not while the socket was full. */
	assert_true(digits.asked > 10 && digits.asked <= 50 / 5 + 2);
	assert_in_range(digits.wanted, 1, 5);
	fclose(digits.file);
}

static void file_is_shorter_than_announced(void **)
{
	use_digits(90, 30, 30); /* the file has 10 more */
	fake_sends(GET("/x"));
	assert_int_equal(result, 10);
	fclose(digits.file);
	use_digits(0, 30, 20); /* the source has 20 */
	fake_sends(GET("/x"));
	assert_int_equal(result, 20);
	fclose(digits.file);
}

static void client_disconnects_during_the_file(void **)
{
	use_digits(0, 99, 99);
	fake.room = 125; /* for the head, and a little more */
	fake_sends(GET("/x"));
	fake.room = 0;
	assert_int_equal(result, 1);
	fake.end = true;
	fake_pump();
	assert_int_equal(result, ERR_PEER_GONE);
	assert_true(fake.closed);
	fclose(digits.file);
}

int main(void)
{
#define CASE(f) cmocka_unit_test_setup_teardown(f, fake_set_up, fake_tear_down)
	const struct CMUnitTest tests[] = {
		CASE(file_body_follows_the_headers),
		CASE(slow_client_receives_the_file),
		CASE(file_is_shorter_than_announced),
		CASE(client_disconnects_during_the_file),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
