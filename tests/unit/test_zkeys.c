/* ZeroMQ connections with keys: authentication, confidentiality and integrity. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/async/zkeys.h"
#include "proto/async/zsock.h"

#define PATIENCE_MS 300000
#define FRAME	    ((size_t)256 * 1024)

static struct loop *loop;
static struct buf_pool *pool;
static struct zkey_pair server_pair, client_pair, wrong_pair;
static struct peer_key known; /* the only client that may connect */
static struct zsock *router;
static unsigned received;
static size_t received_bytes;
static struct peer_key received_key;
static char directory[] = "/tmp/packhouse-zkeys-XXXXXX";

static bool is_known(void *, const struct peer_key *key)
{
	return peer_key_same(key, &known);
}

static void on_message(void *, struct zmsg *msg)
{
	received++;
	received_key = msg->key;
	received_bytes = 0;
	for (unsigned i = 0; i < msg->parts; i++) {
		received_bytes += msg->part[i]->len;
		buf_unref(msg->part[i]);
	}
}

static const struct peer_key *right_key(void *, unsigned)
{
	return &server_pair.public;
}

static const struct peer_key *second_is_right(void *, unsigned attempt)
{
	return attempt == 0 ? &wrong_pair.public : &server_pair.public;
}

static const struct zsock_options options = {
	.send_hwm = 16, .recv_hwm = 16, .max_frame = FRAME, .keyed = true};

static void load(const char *name, struct zkey_pair *out)
{
	char path[128];

	snprintf(path, sizeof(path), "%s/%s", directory, name);
	assert_int_equal(zkeys_load(path, out), 0);
	assert_true(out->public.set);
}

static int setup(void **)
{
	static const struct zsock_handler handler = {.on_message = on_message};

	loop = loop_new();
	pool = buf_pool_new(loop, (size_t)16 << 20);
	zsock_setup(1);
	load("server", &server_pair);
	load("client", &client_pair);
	load("wrong", &wrong_pair);
	known = client_pair.public;
	received = 0;
	zkeys_use(&server_pair);
	zkeys_admit(loop, is_known, NULL);
	return zsock_router(loop, pool, "127.0.0.1:0", &options, &handler, NULL, &router);
}

static int teardown(void **)
{
	zsock_close(router);
	zkeys_close();
	zsock_teardown();
	buf_pool_free(pool);
	loop_free(loop);
	return 0;
}

static struct zsock *connect_to(const char *address, const struct zkey_pair *own,
				const struct peer_key *(*server_key)(void *, unsigned))
{
	struct zsock_handler handler = {.on_message = on_message, .server_key = server_key};
	struct zsock *z;

	zkeys_use(own);
	assert_int_equal(zsock_dealer(loop, pool, address, &options, &handler, NULL, &z), 0);
	return z;
}

static void await_up(const struct zsock *z)
{
	int64_t end = clock_now_ms() + PATIENCE_MS;

	while (!zsock_up(z)) {
		assert_true(clock_now_ms() < end);
		loop_turn(loop, 100);
	}
}

static void turn_for(int64_t ms)
{
	for (int64_t end = clock_now_ms() + ms; clock_now_ms() < end;)
		loop_turn(loop, 20);
}

static void send_text(struct zsock *z, size_t bytes)
{
	struct zmsg msg = {.head = "head", .head_len = 4, .parts = bytes > 0};

	if (bytes > 0) {
		msg.part[0] = buf_get(pool, bytes);
		msg.part[0]->len = bytes;
		memset(msg.part[0]->data, 'x', bytes);
	}
	assert_int_equal(zsock_send(z, &msg), 0);
}

static void await_received(unsigned count)
{
	int64_t end = clock_now_ms() + PATIENCE_MS;

	while (received < count) {
		assert_true(clock_now_ms() < end);
		loop_turn(loop, 100);
	}
}

static void test_message_identifies_its_sender(void **)
{
	struct zsock *z = connect_to(zsock_endpoint(router), &client_pair, right_key);

	await_up(z);
	send_text(z, FRAME);
	await_received(1);
	assert_int_equal(received_bytes, FRAME);
	assert_true(peer_key_same(&received_key, &client_pair.public));
	zsock_close(z);
}

static void test_client_is_accepted_once_its_key_is_authorized(void **)
{
	struct zsock *z = connect_to(zsock_endpoint(router), &wrong_pair, right_key);

	turn_for(300);
	assert_false(zsock_up(z));
	known = wrong_pair.public;
	await_up(z);
	zsock_close(z);
}

static void test_a_client_without_a_key_is_refused(void **)
{
	struct zsock *z = connect_to(zsock_endpoint(router), &client_pair, NULL);

	turn_for(300);
	assert_false(zsock_up(z));
	zsock_close(z);
}

static void test_the_next_key_of_the_server_is_tried(void **)
{
	struct zsock *z = connect_to(zsock_endpoint(router), &client_pair, second_is_right);

	await_up(z);
	zsock_close(z);
}

static void test_clients_with_and_without_keys_coexist(void **)
{
	struct zsock *with = connect_to(zsock_endpoint(router), &client_pair, right_key);
	struct zsock *without;
	char address[ADDRESS_TEXT_MAX];

	await_up(with);
	assert_int_equal(zsock_router_add_open(router, "127.0.0.1:0", address), 0);
	without = connect_to(address, &client_pair, NULL);
	await_up(without);
	send_text(without, 10);
	await_received(1);
	assert_false(received_key.set);
	send_text(with, 10);
	await_received(2);
	assert_true(received_key.set);
	zsock_close(with);
	zsock_close(without);
}

/* Bytes of a client go through here, and one bit of them can be turned. */
struct relay {
	int listener;
	int side[2];
	struct watch watch[3];
	char address[64];
	bool turn_a_bit;
	bool ended;
};

static void forward(struct relay *r, int from)
{
	unsigned char bytes[4096];
	ssize_t len = read(r->side[from], bytes, sizeof(bytes));

	if (len <= 0) {
		r->ended = true;
		watch_want(&r->watch[0], 0);
		watch_want(&r->watch[1], 0);
		return;
	}
	if (r->turn_a_bit && from == 0)
		bytes[len - 1] ^= 1;
	assert_int_equal(write(r->side[1 - from], bytes, (size_t)len), len);
}

static void on_client(void *arg, int)
{
	forward(arg, 0);
}

static void on_server(void *arg, int)
{
	forward(arg, 1);
}

static void on_accept(void *arg, int)
{
	const char *port = strrchr(zsock_endpoint(router), ':') + 1;
	struct sockaddr_in to = {.sin_family = AF_INET,
				 .sin_port = htons((uint16_t)strtoul(port, NULL, 10)),
				 .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	struct relay *r = arg;

	watch_want(&r->watch[2], 0); /* one connection is enough */
	r->side[0] = accept(r->listener, NULL, NULL);
	r->side[1] = socket(AF_INET, SOCK_STREAM, 0);
	assert_int_equal(connect(r->side[1], (struct sockaddr *)&to, sizeof(to)), 0);
	watch_init(&r->watch[0], loop, r->side[0], on_client, r);
	watch_init(&r->watch[1], loop, r->side[1], on_server, r);
	watch_want(&r->watch[0], WATCH_READ);
	watch_want(&r->watch[1], WATCH_READ);
}

static void relay_open(struct relay *r)
{
	struct sockaddr_in at = {.sin_family = AF_INET,
				 .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	socklen_t size = sizeof(at);

	r->listener = socket(AF_INET, SOCK_STREAM, 0);
	assert_int_equal(bind(r->listener, (struct sockaddr *)&at, sizeof(at)), 0);
	assert_int_equal(listen(r->listener, 8), 0);
	assert_int_equal(getsockname(r->listener, (struct sockaddr *)&at, &size), 0);
	snprintf(r->address, sizeof(r->address), "127.0.0.1:%d", ntohs(at.sin_port));
	watch_init(&r->watch[2], loop, r->listener, on_accept, r);
	watch_want(&r->watch[2], WATCH_READ);
}

static void relay_close(struct relay *r)
{
	for (int i = 0; i < 3; i++)
		watch_fini(&r->watch[i]);
	close(r->side[0]);
	close(r->side[1]);
	close(r->listener);
}

static void test_one_changed_bit_ends_the_connection(void **)
{
	int64_t end = clock_now_ms() + PATIENCE_MS;
	struct relay relay = {.turn_a_bit = false};
	struct zsock *z;

	relay_open(&relay);
	z = connect_to(relay.address, &client_pair, right_key);
	await_up(z);
	send_text(z, 1000);
	await_received(1);
	relay.turn_a_bit = true;
	send_text(z, 1000);
	while (!relay.ended) {
		assert_true(clock_now_ms() < end);
		loop_turn(loop, 100);
	}
	assert_int_equal(received, 1);
	zsock_close(z);
	relay_close(&relay);
}

static void test_key_pair_is_created_once_and_private_to_its_owner(void **)
{
	struct zkey_pair again;
	struct stat file;
	char path[128];

	load("server", &again);
	assert_memory_equal(&again, &server_pair, sizeof(again));
	snprintf(path, sizeof(path), "%s/server", directory);
	assert_int_equal(stat(path, &file), 0);
	assert_int_equal(file.st_mode & 0777, 0600);
	assert_int_equal(truncate(path, 100), 0);
	assert_int_equal(zkeys_load(path, &again), ERR_SYNTAX);
	unlink(path);
	snprintf(path, sizeof(path), "%s/absent/key", directory);
	assert_int_equal(zkeys_load(path, &again), -ENOENT);
}

static void test_next_key_pair_is_stored_beside_the_current_one(void **)
{
	struct zkey_pair old, next, again;
	char path[128];

	load("replaced", &old);
	snprintf(path, sizeof(path), "%s/replaced", directory);
	assert_int_equal(zkeys_advance(path), -ENOENT);
	assert_int_equal(zkeys_next(path, &next), 0);
	assert_int_equal(zkeys_next(path, &again), 0);
	assert_memory_equal(&again, &next, sizeof(next));
	load("replaced", &again);
	assert_memory_equal(&again, &old, sizeof(old));
	assert_int_equal(zkeys_advance(path), 0);
	load("replaced", &again);
	assert_memory_equal(&again, &next, sizeof(next));
	unlink(path);
}

static int make_directory(void **)
{
	return mkdtemp(directory) == NULL;
}

static int remove_directory(void **)
{
	static const char *const names[] = {"server", "client", "wrong"};
	char path[128];

	for (unsigned i = 0; i < 3; i++) {
		snprintf(path, sizeof(path), "%s/%s", directory, names[i]);
		unlink(path);
	}
	return rmdir(directory);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(test_message_identifies_its_sender, setup,
						teardown),
		cmocka_unit_test_setup_teardown(
			test_client_is_accepted_once_its_key_is_authorized, setup, teardown),
		cmocka_unit_test_setup_teardown(test_a_client_without_a_key_is_refused, setup,
						teardown),
		cmocka_unit_test_setup_teardown(test_the_next_key_of_the_server_is_tried, setup,
						teardown),
		cmocka_unit_test_setup_teardown(test_clients_with_and_without_keys_coexist,
						setup, teardown),
		cmocka_unit_test_setup_teardown(test_one_changed_bit_ends_the_connection, setup,
						teardown),
		cmocka_unit_test_setup_teardown(
			test_key_pair_is_created_once_and_private_to_its_owner, setup,
			teardown),
		cmocka_unit_test_setup_teardown(
			test_next_key_pair_is_stored_beside_the_current_one, setup, teardown),
	};

	return cmocka_run_group_tests(tests, make_directory, remove_directory);
}
