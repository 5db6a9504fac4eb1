/* Who comes, with real sockets, while a gateway is busy or stops listening. */
#include <netinet/in.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>
#include <fcntl.h>
#include <poll.h>

#include "gateway/net/listen.h"
#include "proto/async/loop.h"
#include "tests/unit/http_fake.h"

#define PATIENCE_MS 120000 /* for what would never happen */

static struct listen_set set;
static struct listen_set none; /* given by another gateway */
static struct sockaddr_in address;

static void answer(struct http_stream *s, const struct http_head *)
{
	struct reply_head head = {.status = 200};

	(void)s->ops->await_write(s, &head, &(struct iovec){}, 0);
}

static int set_up(void **state)
{
	socklen_t len = sizeof(address);

	fake_set_up(state);
	handler = answer;
	assert_int_equal(listen_open("127.0.0.1", 0, &none, &set), 0);
	assert_int_equal(getsockname(set.fd[0], (struct sockaddr *)&address, &len), 0);
	return 0;
}

static int tear_down(void **state)
{
	listen_close(&set);
	return fake_tear_down(state);
}

static int client(void)
{
	int fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

	assert_true(fd >= 0);
	(void)connect(fd, (struct sockaddr *)&address, sizeof(address));
	return fd;
}

static bool is_ready(int fd, short events)
{
	struct pollfd p = {.fd = fd, .events = events};

	return poll(&p, 1, 0) == 1 && (p.revents & events) != 0;
}

/* The kernel may carry packets a moment later, also from here to here. */
static void wait_until_ready(int fd, short events)
{
	struct pollfd p = {.fd = fd, .events = events};

	assert_int_equal(poll(&p, 1, PATIENCE_MS), 1);
	assert_true((p.revents & events) != 0);
}

static bool is_refused(int fd)
{
	int err = 0;
	socklen_t len = sizeof(err);

	assert_int_equal(getsockopt(fd, SOL_SOCKET, SO_ERROR, &err, &len), 0);
	return err == ECONNREFUSED;
}

/* The server takes over what the parent had opened. */
static int front_listens(void)
{
	set.count = 0;
	http_server_listen(server, set.fd[0]);
	return set.fd[0];
}

static bool is_open(int fd)
{
	return fcntl(fd, F_GETFD) >= 0;
}

static void turned_away_are_those_that_begin(void **)
{
	int before = client(), after, fd;
	char byte;

	wait_until_ready(before, POLLOUT);
	wait_until_ready(set.fd[0], POLLIN);
	listen_reject_new(&set);
	after = client();
	wait_until_ready(after, POLLOUT);
	assert_true(is_refused(after));
	fd = accept4(set.fd[0], NULL, NULL, SOCK_CLOEXEC);
	assert_true(fd >= 0);
	assert_int_equal(accept4(set.fd[0], NULL, NULL, SOCK_CLOEXEC), -1);
	listen_close(&set);
	assert_int_equal(write(before, "a", 1), 1);
	assert_int_equal(read(fd, &byte, 1), 1);
	assert_int_equal(write(fd, "b", 1), 1);
	wait_until_ready(before, POLLIN);
	assert_int_equal(read(before, &byte, 1), 1);
	assert_int_equal(byte, 'b');
	close(before);
	close(after);
	close(fd);
}

static void sockets_of_another_are_taken_where_they_fit(void **)
{
	struct listen_set given = {.count = 2, .fd = {set.fd[0], dup(set.fd[0])}};
	int port = ntohs(address.sin_port), second = given.fd[1];
	struct listen_set ours;

	assert_int_equal(listen_open("127.0.0.2,127.0.0.1", port, &given, &ours), 0);
	assert_int_equal(ours.count, 2);
	assert_int_equal(ours.fd[1], set.fd[0]);
	assert_int_equal(given.fd[0], -1);
	assert_int_equal(given.fd[1], second);
	close(ours.fd[0]);
	listen_close(&given);
	assert_false(is_open(second));
	assert_true(is_open(set.fd[0]));
}

/* The kernel refuses it to strangers. */
static void a_wider_address_is_bound_beside_the_old_one(void **)
{
	struct listen_set given = {.count = 1, .fd = {dup(set.fd[0])}};
	int port = ntohs(address.sin_port);
	struct listen_set ours;

	assert_int_equal(listen_open("0.0.0.0", port, &none, &ours), -EADDRINUSE);
	assert_int_equal(listen_open("0.0.0.0", port, &given, &ours), 0);
	listen_close(&given);
	listen_close(&ours);
}

/* A crowd has come during a long turn of the loop: the next one takes it, up to the limit. */
static void a_busy_worker_leaves_no_crowd_in_the_backlog(void **)
{
	int crowd[40];

	fake_use_connections(30);
	front_listens();
	for (int i = 0; i < 40; i++) {
		crowd[i] = client();
		wait_until_ready(crowd[i], POLLOUT);
	}
	usleep(200000);
	loop_turn(loop, 0);
	assert_int_equal(http_server_count(server), 30);
	for (int i = 0; i < 40; i++)
		close(crowd[i]);
}

static void asks(int fd)
{
	static const char text[] = "GET / HTTP/1.1\r\nHost: a\r\n\r\n";

	wait_until_ready(fd, POLLOUT);
	assert_int_equal(write(fd, text, sizeof(text) - 1), sizeof(text) - 1);
}

static void gets_its_answer(int fd)
{
	int64_t end = clock_now_ms() + PATIENCE_MS;
	char got[4096];
	ssize_t n;

	while (!is_ready(fd, POLLIN) && clock_now_ms() < end)
		loop_turn(loop, 10);
	n = read(fd, got, sizeof(got) - 1);
	assert_true(n > 0);
	got[n] = '\0';
	assert_non_null(strstr(got, "HTTP/1.1 200 OK\r\n"));
	assert_non_null(strstr(got, "Connection: close"));
	close(fd);
}

/* One waits in the backlog when draining begins, the other one comes after it; and there is
 * room for one only. */
static void draining_serves_who_is_late(void **)
{
	int64_t end = clock_now_ms() + PATIENCE_MS;
	int listener = front_listens();
	bool empty = false;
	int waits = client(), late;

	asks(waits);
	http_server_drain(server, fake_on_empty, &empty);
	late = client();
	asks(late);
	gets_its_answer(waits);
	gets_its_answer(late);
	while (is_open(listener) && clock_now_ms() < end)
		loop_turn(loop, 10);
	late = client();
	wait_until_ready(late, POLLOUT);
	assert_true(is_refused(late));
	close(late);
	assert_false(empty);
	fake.end = true;
	fake_pump();
	assert_true(empty);
}

static void draining_waits_for_the_late_without_others(void **)
{
	int64_t end = clock_now_ms() + PATIENCE_MS;
	int listener = front_listens();
	bool empty = false;

	http_server_drain(server, fake_on_empty, &empty);
	fake.end = true;
	fake_pump();
	assert_true(fake.closed);
	assert_true(is_open(listener));
	assert_false(empty);
	while (!empty && clock_now_ms() < end)
		loop_turn(loop, 10);
	assert_true(empty);
	assert_false(is_open(listener));
}

static void draining_without_connections_ends_at_once(void **)
{
	int listener = front_listens();
	bool empty = false;

	fake.end = true;
	fake_pump();
	http_server_drain(server, fake_on_empty, &empty);
	assert_false(is_open(listener));
	fake_pump();
	assert_true(empty);
}

static void aborting_waits_for_nobody(void **)
{
	int listener = front_listens();
	bool empty = false;

	http_server_drain(server, fake_on_empty, &empty);
	assert_true(is_open(listener));
	http_server_abort(server);
	assert_false(is_open(listener));
	fake_pump();
	assert_true(empty);
}

int main(void)
{
#define CASE(f) cmocka_unit_test_setup_teardown(f, set_up, tear_down)
	const struct CMUnitTest tests[] = {
		CASE(turned_away_are_those_that_begin),
		CASE(sockets_of_another_are_taken_where_they_fit),
		CASE(a_wider_address_is_bound_beside_the_old_one),
		CASE(a_busy_worker_leaves_no_crowd_in_the_backlog),
		CASE(draining_serves_who_is_late),
		CASE(draining_waits_for_the_late_without_others),
		CASE(draining_without_connections_ends_at_once),
		CASE(aborting_waits_for_nobody),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
