/* Both ends of a stream connection on one event loop: framing, TLS and authentication. */
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>
#include <openssl/evp.h>
#include <openssl/ssl.h>
#include <openssl/x509.h>

#include "proto/base/address.h"
#include "proto/wire/stream.h"

#define PAYLOAD_MAX 300000
#define WAIT_MS	    300000 /* a bound for what would never happen */

struct end {
	struct wire_stream *stream;
	bool up, closes; /* in its callback */
	int ended;
	unsigned messages;
	char head[100];
	size_t payload;
	bool payload_right;
	struct peer_key key;
};

static struct loop *loop;
static struct buf_pool *pool;
static struct end client, server;
static int sent;

static unsigned char byte_at(size_t i)
{
	return (unsigned char)(i * 31 + i / 251);
}

static void on_message(void *arg, struct zmsg *msg)
{
	struct end *e = arg;
	const struct buf *b = msg->parts > 0 ? msg->part[0] : NULL;

	e->messages++;
	assert_true(msg->head_len < sizeof(e->head));
	memcpy(e->head, msg->head, msg->head_len);
	e->head[msg->head_len] = '\0';
	e->payload = b != NULL ? b->len : 0;
	e->payload_right = true;
	for (size_t i = 0; i < e->payload; i++)
		e->payload_right = e->payload_right && b->data[i] == byte_at(i);
	e->key = msg->key;
	if (b != NULL)
		buf_unref(msg->part[0]);
	if (e->closes) {
		wire_stream_close(e->stream);
		e->stream = NULL;
	}
}

static void on_up(void *arg)
{
	((struct end *)arg)->up = true;
}

static void on_end(void *arg, int why)
{
	struct end *e = arg;

	assert_int_equal(e->ended, 0);
	e->ended = why;
	wire_stream_close(e->stream);
	e->stream = NULL;
}

static const struct wire_stream_handler handler = {on_message, on_up, on_end};

static void open_end(struct end *e, int fd, const struct stream_side *side)
{
	struct wire_stream_options o = {.payload_max = PAYLOAD_MAX, .side = side};

	*e = (struct end){.ended = 0};
	e->stream = wire_stream_new(loop, pool, fd, &o, &handler, e);
}

static void make_pair(int fds[2])
{
	assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds), 0);
}

static void open_both(const struct stream_side *a, const struct stream_side *b)
{
	int fds[2];

	make_pair(fds);
	open_end(&client, fds[0], a);
	open_end(&server, fds[1], b);
}

#define TURN_UNTIL(condition)                                                 \
	do {                                                                  \
		for (int64_t end = clock_now_ms() + WAIT_MS; !(condition);) { \
			assert_true(clock_now_ms() < end);                    \
			loop_turn(loop, 100);                                 \
		}                                                             \
	} while (0)

static void close_both(void)
{
	wire_stream_close(client.stream);
	wire_stream_close(server.stream);
	client.stream = server.stream = NULL;
	loop_turn(loop, 0);
}

static void count_sent(struct wire_stream_out *)
{
	sent++;
}

static bool known(void *arg, const struct peer_key *key, unsigned char secret[STREAM_SECRET])
{
	memset(secret, 7, STREAM_SECRET);
	return key->bytes[0] == *(const int *)arg;
}

static int known_client = 9;
static const struct stream_authenticator authenticator = {known, &known_client};
static const struct stream_side server_side = {.authenticator = &authenticator};

static struct stream_side client_side(unsigned char key, unsigned char secret)
{
	struct stream_side side = {.key = {.set = true}};

	memset(side.key.bytes, key, sizeof(side.key.bytes));
	memset(side.secret, secret, sizeof(side.secret));
	return side;
}

static void exchange(bool from_memory)
{
	static unsigned char bytes[PAYLOAD_MAX];
	const size_t sizes[] = {0, 1, 16384, 131072, 131073, PAYLOAD_MAX};
	struct wire_stream_out out[countof(sizes)] = {{.len = 0}};
	FILE *file = tmpfile();
	unsigned count = 0;

	for (size_t i = 0; i < sizeof(bytes); i++)
		bytes[i] = byte_at(i);
	assert_non_null(file);
	assert_int_equal(fwrite("xyz", 1, 3, file), 3);
	assert_int_equal(fwrite(bytes, 1, sizeof(bytes), file), sizeof(bytes));
	assert_int_equal(fflush(file), 0);
	sent = 0;
	client.messages = 0;
	for (size_t i = 0; i < countof(sizes); i++) {
		struct wire_stream_out *o = &out[count++];
		char head[20];

		*o = (struct wire_stream_out){
			.fd = fileno(file), .offset = 3, .len = sizes[i], .done = count_sent};
		if (from_memory)
			*o = (struct wire_stream_out){
				.fd = -1, .data = bytes, .len = sizes[i], .done = count_sent};
		snprintf(head, sizeof(head), "answer %u", count);
		wire_stream_send(server.stream, head, strlen(head), o);
		TURN_UNTIL(client.messages == count);
		assert_string_equal(client.head, head);
		assert_int_equal(client.payload, sizes[i]);
		assert_true(client.payload_right);
	}
	TURN_UNTIL(sent == (int)count);
	fclose(file);
}

static void messages_arrive_complete(void **)
{
	struct wire_stream_out question = {.done = count_sent};

	open_both(NULL, NULL);
	TURN_UNTIL(client.up && server.up);
	wire_stream_send(client.stream, "question", 8, &question);
	TURN_UNTIL(server.messages == 1);
	assert_string_equal(server.head, "question");
	assert_false(server.key.set);
	exchange(false);
	close_both();
}

static void shared_secret_enables_tls(void **)
{
	struct stream_side side = client_side(9, 7);
	struct wire_stream_out question = {.done = count_sent};

	open_both(&side, &server_side);
	TURN_UNTIL(client.up && server.up);
	wire_stream_send(client.stream, "question", 8, &question);
	TURN_UNTIL(server.messages == 1);
	assert_true(peer_key_same(&server.key, &side.key));
	exchange(false);
	exchange(true);
	close_both();
}

static void unknown_peers_are_rejected(void **)
{
	struct stream_side wrong_secret = client_side(9, 8), unknown = client_side(8, 7);

	open_both(&wrong_secret, &server_side);
	TURN_UNTIL(client.ended != 0 && server.ended != 0);
	assert_false(client.up || server.up);
	open_both(&unknown, &server_side);
	TURN_UNTIL(client.ended != 0 && server.ended != 0);
	assert_false(client.up || server.up);
	/* One who speaks openly. */
	open_both(NULL, &server_side);
	TURN_UNTIL(client.up);
	wire_stream_send(client.stream, "let me in", 9,
			 &(struct wire_stream_out){.done = count_sent});
	TURN_UNTIL(server.ended != 0);
	assert_false(server.up);
	close_both();
}

#define RECORDED (STREAM_LEAD + 6 + STREAM_TAG)

/* Connects both ends, and intercepts two messages from the client. fds[0] is the client's. */
static void record_messages(int fds[2], unsigned char recorded[2][RECORDED])
{
	struct stream_side side = client_side(9, 7);
	struct wire_stream_out out[2] = {{.done = count_sent}, {.done = count_sent}};

	close_both();
	make_pair(fds);
	open_end(&client, fds[0], &side);
	open_end(&server, fds[1], &server_side);
	TURN_UNTIL(client.up && server.up);
	wire_stream_pause(server.stream, true);
	sent = 0;
	wire_stream_send(client.stream, "secret", 6, &out[0]);
	wire_stream_send(client.stream, "secret", 6, &out[1]);
	TURN_UNTIL(sent == 2);
	assert_int_equal(read(fds[1], recorded, 2 * RECORDED), 2 * RECORDED);
	assert_null(memmem(recorded, 2 * RECORDED, "secret", 6));
	assert_memory_not_equal(recorded[0] + STREAM_LEAD, recorded[1] + STREAM_LEAD, 6);
	wire_stream_pause(server.stream, false);
}

static void expect_rejection(int fd, const unsigned char *message, struct end *receiver)
{
	unsigned before = receiver->messages;

	assert_int_equal(write(fd, message, RECORDED), RECORDED);
	TURN_UNTIL(receiver->ended != 0);
	assert_int_equal(receiver->ended, ERR_CORRUPT);
	assert_int_equal(receiver->messages, before);
}

static void modified_or_replayed_messages_end_the_stream(void **)
{
	unsigned char recorded[2][RECORDED], earlier[RECORDED];
	int fds[2];

	for (size_t at = STREAM_LEAD; at < RECORDED; at += 7) {
		record_messages(fds, recorded);
		recorded[0][at] ^= 1;
		expect_rejection(fds[0], recorded[0], &server);
	}
	record_messages(fds, recorded); /* a byte moves from the header to the payload */
	recorded[0][0]--;
	recorded[0][4]++;
	expect_rejection(fds[0], recorded[0], &server);

	record_messages(fds, recorded); /* omitted */
	expect_rejection(fds[0], recorded[1], &server);

	record_messages(fds, recorded); /* reflected */
	expect_rejection(fds[1], recorded[0], &client);

	record_messages(fds, recorded); /* repeated */
	assert_int_equal(write(fds[0], recorded[0], RECORDED), RECORDED);
	TURN_UNTIL(server.messages == 1);
	assert_string_equal(server.head, "secret");
	expect_rejection(fds[0], recorded[0], &server);

	memcpy(earlier, recorded[0], RECORDED); /* from another connection */
	record_messages(fds, recorded);
	expect_rejection(fds[0], earlier, &server);
	close_both();
}

/* More messages than one key may encrypt. */
static void both_ends_change_the_key_together(void **)
{
	static struct wire_stream_out out[1000];
	struct stream_side side = client_side(9, 7);

	open_both(&side, &server_side);
	for (unsigned total = 1000; total <= 66000; total += 1000) {
		for (size_t i = 0; i < 1000; i++) {
			out[i] = (struct wire_stream_out){.done = count_sent};
			wire_stream_send(client.stream, "x", 1, &out[i]);
		}
		TURN_UNTIL(server.messages == total || server.ended != 0);
		assert_int_equal(server.ended, 0);
	}
	close_both();
}

static SSL *server_with_certificate(SSL_CTX *ctx, int fd)
{
	EVP_PKEY *key = EVP_EC_gen("P-256");
	X509 *leaf = X509_new();
	SSL *ssl;

	assert_non_null(key);
	assert_int_equal(X509_set_version(leaf, 2), 1);
	assert_non_null(X509_gmtime_adj(X509_getm_notBefore(leaf), -1000));
	assert_non_null(X509_gmtime_adj(X509_getm_notAfter(leaf), 1000));
	assert_int_equal(X509_set_pubkey(leaf, key), 1);
	assert_true(X509_sign(leaf, key, EVP_sha256()) > 0);
	assert_int_equal(SSL_CTX_use_certificate(ctx, leaf), 1);
	assert_int_equal(SSL_CTX_use_PrivateKey(ctx, key), 1);
	X509_free(leaf);
	EVP_PKEY_free(key);
	ssl = SSL_new(ctx);
	assert_int_equal(SSL_set_fd(ssl, fd), 1);
	SSL_set_accept_state(ssl);
	return ssl;
}

/* A peer without the secret cannot impersonate the server with its own certificate. */
static void certificate_cannot_replace_the_shared_secret(void **)
{
	struct stream_side side = client_side(9, 7);
	SSL_CTX *ctx = SSL_CTX_new(TLS_server_method());
	SSL *ssl;
	int fds[2];

	make_pair(fds);
	ssl = server_with_certificate(ctx, fds[1]);
	open_end(&client, fds[0], &side);
	for (int64_t end = clock_now_ms() + WAIT_MS; client.ended == 0;) {
		assert_true(clock_now_ms() < end);
		(void)SSL_do_handshake(ssl);
		loop_turn(loop, 10);
	}
	assert_false(client.up);
	SSL_free(ssl);
	SSL_CTX_free(ctx);
	close(fds[1]);
}

static void expect_end(const void *bytes, size_t len)
{
	int fds[2];

	make_pair(fds);
	open_end(&client, fds[0], NULL);
	assert_int_equal(write(fds[1], bytes, len), len);
	TURN_UNTIL(client.ended != 0);
	assert_int_equal(client.ended, ERR_PROTOCOL);
	assert_int_equal(client.messages, 0);
	close(fds[1]);
}

static void message_lengths_are_limited(void **)
{
	expect_end("\0\0\0\0\1\0\0\0", 8);	   /* no header */
	expect_end("\1\x10\0\0\1\0\0\0", 8);	   /* a header of 4097 bytes */
	expect_end("\1\0\0\0\xff\xff\xff\xff", 8); /* a payload of 4 GiB */
}

static void paused_stream_does_not_read(void **)
{
	struct wire_stream_out out[2] = {{.done = count_sent}, {.done = count_sent}};

	open_both(NULL, NULL);
	TURN_UNTIL(client.up && server.up);
	wire_stream_pause(server.stream, true);
	sent = 0;
	wire_stream_send(client.stream, "one", 3, &out[0]);
	wire_stream_send(client.stream, "two", 3, &out[1]);
	TURN_UNTIL(sent == 2);
	loop_turn(loop, 0);
	assert_int_equal(server.messages, 0);
	wire_stream_pause(server.stream, false);
	TURN_UNTIL(server.messages == 2);
	/* It closes while the second message is there. */
	server.closes = true;
	wire_stream_send(client.stream, "one", 3, &out[0]);
	wire_stream_send(client.stream, "two", 3, &out[1]);
	TURN_UNTIL(server.stream == NULL);
	assert_int_equal(server.messages, 3);
	TURN_UNTIL(client.ended != 0);
	close_both();
}

static void refused_connection_ends_the_stream(void **)
{
	struct sockaddr_storage at;
	socklen_t len;
	int listener = socket(AF_INET, SOCK_STREAM, 0), fd;

	assert_int_equal(address_socket("127.0.0.1", 0, &at, &len), 0);
	assert_int_equal(bind(listener, (struct sockaddr *)&at, len), 0);
	assert_int_equal(getsockname(listener, (struct sockaddr *)&at, &len), 0);
	fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
	assert_int_equal(connect(fd, (struct sockaddr *)&at, len), -1);
	open_end(&client, fd, NULL);
	TURN_UNTIL(client.ended != 0);
	assert_false(client.up);
	close(listener);
}

static int set_up(void **)
{
	signal(SIGPIPE, SIG_IGN);
	loop = loop_new();
	pool = buf_pool_new(loop, 1 << 20);
	return 0;
}

static int tear_down(void **)
{
	buf_pool_free(pool);
	loop_free(loop);
	return 0;
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(messages_arrive_complete),
		cmocka_unit_test(shared_secret_enables_tls),
		cmocka_unit_test(unknown_peers_are_rejected),
		cmocka_unit_test(modified_or_replayed_messages_end_the_stream),
		cmocka_unit_test(both_ends_change_the_key_together),
		cmocka_unit_test(certificate_cannot_replace_the_shared_secret),
		cmocka_unit_test(message_lengths_are_limited),
		cmocka_unit_test(paused_stream_does_not_read),
		cmocka_unit_test(refused_connection_ends_the_stream),
	};

	return cmocka_run_group_tests(tests, set_up, tear_down);
}
