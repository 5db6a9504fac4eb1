/*
 * Links without a daemon. They are opened again and again, as a client does with a silent
 * daemon: the old socket still ends on a thread of ZeroMQ when the next one begins. And an
 * attempt to connect ends soon when nobody answers, not even with a refusal, as after a pod has
 * moved. Heartbeats carry no time to live.
 */
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "proto/async/loop.h"
#include "proto/async/zsock.h"
#include "proto/settings/settings.h"
#include "tests/net/net.h"

#define TIMES	2000
#define TICK_US 100000
#define TICKS	1000 /* the kernel itself gives up after two minutes */

static const struct zsock_options options = {.send_hwm = 10, .recv_hwm = 10, .max_frame = 1024};
static const struct zsock_handler handler = {.on_message = NULL};

static void open_many(struct loop *loop, struct buf_pool *pool)
{
	for (int i = 0; i < TIMES; i++) {
		struct zsock *z;

		CHECK(zsock_dealer(loop, pool, "127.0.0.1:1", &options, &handler, NULL, &z) ==
		      0);
		zsock_close(z);
	}
}

/* A server that accepts nobody, and whose queue is full with one: the kernel drops the next
 * ones. */
static unsigned silent_port(int *server, int *first)
{
	struct sockaddr_in at = {.sin_family = AF_INET,
				 .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	socklen_t len = sizeof(at);

	*server = socket(AF_INET, SOCK_STREAM, 0);
	*first = socket(AF_INET, SOCK_STREAM, 0);
	CHECK(bind(*server, (struct sockaddr *)&at, len) == 0 && listen(*server, 0) == 0);
	CHECK(getsockname(*server, (struct sockaddr *)&at, &len) == 0);
	CHECK(connect(*first, (struct sockaddr *)&at, len) == 0);
	return ntohs(at.sin_port);
}

static void wait_for_another_attempt(struct loop *loop, struct buf_pool *pool)
{
	int server, client, ticks = 0;
	unsigned port = silent_port(&server, &client), first = 0, now;
	char address[ADDRESS_TEXT_MAX];
	struct zsock *z;

	snprintf(address, sizeof(address), "127.0.0.1:%u", port);
	CHECK(zsock_dealer(loop, pool, address, &options, &handler, NULL, &z) == 0);
	do {
		usleep(TICK_US);
		now = net_connection(port, NET_CONNECTING);
		first = first == 0 ? now : first;
	} while ((now == 0 || now == first) && ++ticks < TICKS);
	CHECK(ticks < TICKS);
	zsock_close(z);
	close(client);
	close(server);
}

static void receive_all(int fd, void *to, size_t len)
{
	CHECK(recv(fd, to, len, MSG_WAITALL) == (ssize_t)len);
}

/*
 * Acts as a ZMTP 3.1 peer and reads the first heartbeat. libzmq overflows on a time to live
 * above 65 s, which a cluster.peer_timeout of 10 s would produce.
 */
static void check_heartbeat_has_no_ttl(struct loop *loop, struct buf_pool *pool)
{
	static const char greeting[64] = "\xff\0\0\0\0\0\0\0\0\x7f\3\1NULL";
	static const char ready[] = "\4\x1c\5READY\x0bSocket-Type\0\0\0\6DEALER";
	unsigned char head[2], body[UINT8_MAX];
	struct timeval patience = {.tv_sec = 100};
	char why[200];
	struct sockaddr_storage at;
	struct address address;
	struct zsock *z;
	socklen_t len;
	int fd;

	CHECK(settings_set("cluster.peer_timeout", "3s", why, sizeof(why)) == 0);
	CHECK(zsock_router(loop, pool, "127.0.0.1:0", &options, &handler, NULL, &z) == 0);
	CHECK(address_parse(zsock_endpoint(z), &address) == 0);
	CHECK(address_socket(address.host, address.port, &at, &len) == 0);
	fd = socket(at.ss_family, SOCK_STREAM, 0);
	CHECK(setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof(patience)) == 0);
	CHECK(connect(fd, (struct sockaddr *)&at, len) == 0);
	CHECK(write(fd, greeting, sizeof(greeting)) == sizeof(greeting));
	receive_all(fd, body, sizeof(greeting));
	CHECK(write(fd, ready, sizeof(ready) - 1) == sizeof(ready) - 1);
	for (int command = 0; command < 2; command++) { /* READY, then PING */
		receive_all(fd, head, sizeof(head));
		receive_all(fd, body, head[1]);
	}
	CHECK(head[1] >= 7 && memcmp(body, "\4PING\0\0", 7) == 0);
	close(fd);
	zsock_close(z);
}

int main(void)
{
	struct loop *loop;
	struct buf_pool *pool;

	zsock_setup(1);
	loop = loop_new();
	pool = buf_pool_new(loop, 1 << 20);
	open_many(loop, pool);
	wait_for_another_attempt(loop, pool);
	check_heartbeat_has_no_ttl(loop, pool);
	zsock_teardown();
	buf_pool_free(pool);
	loop_free(loop);
	return 0;
}
