/* The small parts of proto/base: arena, log quoting, loop, mailbox, addresses, metrics. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include <pthread.h>
#include <stdio.h>

#include "proto/async/loop.h"
#include "proto/async/mailbox.h"
#include "proto/base/address.h"
#include "proto/base/arena.h"
#include "proto/base/log.h"
#include "proto/base/metrics.h"
#include "proto/base/uuid.h"

static char order[16];

static void note(void *arg)
{
	size_t used = strlen(order);

	snprintf(order + used, sizeof(order) - used, "%s", (const char *)arg);
}

static void arena_releases_in_reverse_order(void **)
{
	struct arena *a = arena_new();

	order[0] = '\0';
	arena_defer(a, note, (char *)"1");
	arena_defer(a, note, (char *)"2");
	arena_free(a);
	assert_string_equal(order, "21");
}

static void arena_pieces_are_zeroed_and_apart(void **)
{
	struct arena *a = arena_new();
	unsigned char *pieces[200];

	for (size_t i = 0; i < 200; i++) {
		size_t size = i * 131 % 9000 + 1;

		pieces[i] = arena_alloc(a, size);
		assert_int_equal((uintptr_t)pieces[i] % 16, 0);
		for (size_t k = 0; k < size; k++)
			assert_int_equal(pieces[i][k], 0);
		memset(pieces[i], (int)i + 1, size);
	}
	for (size_t i = 0; i < 200; i++)
		assert_int_equal(pieces[i][i * 131 % 9000], (unsigned char)(i + 1));
	assert_string_equal(arena_printf(a, "%d-%s", 7, "x"), "7-x");
	assert_string_equal(arena_memdup(a, "abcdef", 3), "abc");
	arena_free(a);
}

static void quoting_keeps_a_line_a_line(void **)
{
	char buf[64];

	assert_string_equal(log_quote(buf, sizeof(buf), "a\nb\"c\\", 6),
			    "\"a\\x0ab\\\"c\\\\\"");
	assert_string_equal(log_quote(buf, sizeof(buf), "\xff\xc3\xa4", 3),
			    "\"\\xff\xc3\xa4\"");
	assert_true(strlen(log_quote(buf, 16, "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa", 32)) < 16);
}

static struct loop *loop;
static struct deferred second;

static void queue_second(void *arg)
{
	note(arg);
	deferred_queue(&second);
}

static void deferred_runs_in_the_next_turn(void **)
{
	struct deferred first, cancelled;

	order[0] = '\0';
	deferred_init(&first, loop, queue_second, (char *)"a");
	deferred_init(&second, loop, note, (char *)"b");
	deferred_init(&cancelled, loop, note, (char *)"x");
	deferred_queue(&first);
	deferred_queue(&first);
	deferred_queue(&cancelled);
	deferred_cancel(&cancelled);
	assert_string_equal(order, "");
	loop_turn(loop, 0);
	assert_string_equal(order, (char *)"a");
	loop_turn(loop, 0);
	assert_string_equal(order, "ab");
	loop_turn(loop, 0);
	assert_string_equal(order, "ab");
}

#define LETTERS 20000

struct numbered {
	struct mailbox_message message;
	int sender;
	int number;
};

static int got[2];

static void on_message(void *, struct mailbox_message *message)
{
	struct numbered *n = (struct numbered *)message;

	assert_int_equal(n->number, got[n->sender]);
	got[n->sender]++;
}

static struct mailbox *mailbox;
static struct numbered letters[2][LETTERS];

static void *post_all(void *arg)
{
	struct numbered *mine = arg;

	for (int i = 0; i < LETTERS; i++)
		mailbox_post(mailbox, &mine[i].message);
	return NULL;
}

static void letters_arrive_in_order_of_their_thread(void **)
{
	pthread_t threads[2];

	mailbox = mailbox_new(loop, on_message, NULL);
	for (int s = 0; s < 2; s++)
		for (int i = 0; i < LETTERS; i++)
			letters[s][i] = (struct numbered){.sender = s, .number = i};
	for (int s = 0; s < 2; s++)
		assert_int_equal(pthread_create(&threads[s], NULL, post_all, letters[s]), 0);
	while (got[0] + got[1] < 2 * LETTERS)
		loop_turn(loop, 1000);
	for (int s = 0; s < 2; s++)
		pthread_join(threads[s], NULL);
	mailbox_free(mailbox);
}

static void addresses(void **)
{
	static const char *const BAD[] = {"",		"127.0.0.1",	 "localhost:80",
					  "127.0.0.1:", "::1:80",	 "[::1]",
					  "[::1]80",	"1.2.3.4:65536", "[1.2.3.4]:1",
					  "1.2.3.4:-1", "1.2.3.4: 1",	 "1.2.3:1"};
	struct address a;
	char text[ADDRESS_TEXT_MAX];

	assert_int_equal(address_parse("127.0.0.1:5000", &a), 0);
	assert_string_equal(a.host, "127.0.0.1");
	assert_int_equal(a.port, 5000);
	assert_int_equal(address_parse("[::1]:0", &a), 0);
	assert_string_equal(a.host, "::1");
	assert_string_equal(address_text(&a, text), "[::1]:0");
	assert_true(address_is_loopback("127.0.0.1") && address_is_loopback("127.1.0.1:80"));
	assert_true(address_is_loopback("::1") && address_is_loopback("[::1]:80"));
	assert_false(address_is_loopback("10.0.0.1") || address_is_loopback("[::]:80"));
	for (size_t i = 0; i < countof(BAD); i++)
		assert_int_equal(address_parse(BAD[i], &a), ERR_SYNTAX);
}

static void names_of_hosts(void **)
{
	static const char *const BAD[] = {
		"",	    "keeper", "keeper:", ":80",	 "a b:80", "1.2.3.4:80", "1.2.3.256:80",
		"[::1]:80", "-a:80",  "a..b:80", ".:80", "a:b:80", "k.a:65536",	 "http://a:80"};
	char longest[300];
	uint16_t port;

	assert_int_equal(address_parse_name("keeper:7000", &port), 0);
	assert_int_equal(port, 7000);
	assert_int_equal(address_parse_name("a_b-1.default.svc.cluster.local.:1", &port), 0);
	assert_int_equal(address_parse_name("7.keeper:1", &port), 0);
	for (size_t i = 0; i < countof(BAD); i++)
		assert_int_equal(address_parse_name(BAD[i], &port), ERR_SYNTAX);
	for (size_t i = 0; i < sizeof(longest); i++)
		longest[i] = i % 60 == 59 ? '.' : 'a';
	memcpy(longest + 255, ":80", 4);
	assert_int_equal(address_parse_name(longest, &port), ERR_SYNTAX);
	assert_int_equal(address_parse_name(longest + 20, &port), 0);
}

static void metrics_sum_their_slots(void **)
{
	char text[32768] = "";
	FILE *out = fmemopen(text, sizeof(text), "w");

	metrics_setup(2);
	metric_set(M_TASKS, 3);
	metrics_use_slot(1);
	metric_set(M_TASKS, 4);
	assert_int_equal(metric_value(M_TASKS), 7);
	metrics_print(out, "packhouse_nothing");
	fclose(out);
	assert_non_null(strstr(text, "# TYPE packhouse_process_tasks gauge\n"
				     "packhouse_process_tasks 7\n"));
	/* A worker that takes over a dead one's slot starts with empty gauges. */
	metrics_use_slot(1);
	assert_int_equal(metric_value(M_TASKS), 3);

	metrics_setup(1);
	out = fmemopen(text, sizeof(text), "w");
	metric_set_why(M_KEEPER_OUT_HELD, "it \"rains\"");
	metrics_print(out, "packhouse_keeper_out");
	metric_set_why(M_KEEPER_OUT_HELD, NULL);
	metrics_print(out, "packhouse_keeper_out");
	fclose(out);
	assert_non_null(strstr(text, "\npackhouse_keeper_out_held{why="
				     "\"it \\\"rains\\\"\"} 1\n"));
	assert_non_null(strstr(text, "\npackhouse_keeper_out_held 0\n"));
}

static void errors_have_texts(void **)
{
	assert_string_equal(err_text(ERR_NOT_FOUND), "not found");
	assert_string_equal(err_text(-ENOENT), "No such file or directory");
	assert_string_equal(err_text(-4000), "error -4000");
}

static void uuids_have_one_text(void **)
{
	const char *text = "00112233-4455-6677-8899-aabbccddeeff";
	unsigned char uuid[UUID_BYTES];
	char out[UUID_TEXT];

	assert_int_equal(uuid_from_text(text, uuid), 0);
	for (int i = 0; i < UUID_BYTES; i++)
		assert_int_equal(uuid[i], 0x11 * i);
	assert_string_equal(uuid_text(uuid, out), text);
	assert_string_equal(uuid_text((unsigned char[UUID_BYTES]){}, out), "");
	assert_false(uuid_valid("00112233-4455-6677-8899-aabbccddeefF"));
	assert_false(uuid_valid("00112233-4455-6677-8899-aabbccddeeff0"));
	assert_false(uuid_valid("00112233-4455-6677-8899-aabbccddee+f"));
	assert_false(uuid_valid("00112233445566778899aabbccddeeff"));
	assert_false(uuid_valid(""));
}

static int setup(void **)
{
	loop = loop_new();
	return 0;
}

static int teardown(void **)
{
	loop_free(loop);
	return 0;
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(arena_releases_in_reverse_order),
		cmocka_unit_test(arena_pieces_are_zeroed_and_apart),
		cmocka_unit_test(quoting_keeps_a_line_a_line),
		cmocka_unit_test(deferred_runs_in_the_next_turn),
		cmocka_unit_test(letters_arrive_in_order_of_their_thread),
		cmocka_unit_test(addresses),
		cmocka_unit_test(names_of_hosts),
		cmocka_unit_test(metrics_sum_their_slots),
		cmocka_unit_test(errors_have_texts),
		cmocka_unit_test(uuids_have_one_text),
	};

	return cmocka_run_group_tests(tests, setup, teardown);
}
