/*
 * Encrypted PUTs (proto/wire/README.md). Some cases perform the protocol's steps themselves, on
 * their own connections to the first daemon, so that they can send invalid data.
 */
#include <arpa/inet.h>
#include <endian.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "proto/base/metrics.h"
#include "storage/client/client_private.h"
#include "tests/net/net.h"

#define LEN	  (2 * (uint32_t)BUF_BLOCK + 1000)
#define FILES_MAX 1024

struct sender {
	struct net *net;
	struct link *control;
	struct zsock *payloads;
	struct wire_write_offer offer; /* that `payloads` used */
	struct call call;
	struct wire_reply reply;
	unsigned unexpected; /* replies that match no call */
};

static void on_reply(struct call *c, int rc, const struct wire_reply *reply, struct zmsg *)
{
	CHECK(rc == 0);
	((struct sender *)((char *)c - offsetof(struct sender, call)))->reply = *reply;
}

static void on_late(void *arg, const struct wire_reply *)
{
	((struct sender *)arg)->unexpected++;
}

static void on_message(void *, struct zmsg *)
{
	CHECK(!"the daemon sends nothing on its write port");
}

static const struct peer_key *daemon_key(void *arg, unsigned)
{
	return &((struct sender *)arg)->net->daemons[0].node.key;
}

static int await_call(struct sender *s, struct wire_request *req)
{
	CHECK(link_call(s->control, &s->call, req, NULL, 0, NET_WAIT_MS, on_reply) == 0);
	AWAIT(!s->call.waiting);
	return s->reply.status;
}

static struct wire_write_offer await_offer(struct sender *s)
{
	struct wire_request req = {.op = WIRE_PING, .ping.wants_write_offer = true};

	CHECK(await_call(s, &req) == 0);
	return s->reply.pong.writes;
}

static void await_sender(struct net *net, struct sender *s)
{
	static const struct zsock_handler handler = {.on_message = on_message};
	struct link_options control = {.max_frame = WIRE_PIECE_MAX,
				       .hwm = 8,
				       .on_late = on_late,
				       .server_key = daemon_key,
				       .arg = s};
	struct zsock_options options = {
		.send_hwm = 8, .recv_hwm = 8, .max_frame = 256, .token = s->offer.token};
	char address[ADDRESS_TEXT_MAX];

	*s = (struct sender){.net = net};
	CHECK(link_open(net->loop, net->pool, net->daemons[0].node.control, &control,
			&s->control) == 0);
	AWAIT(link_up(s->control));
	s->offer = await_offer(s);
	snprintf(address, sizeof(address), "127.0.0.1:%u", s->offer.port);
	CHECK(zsock_dealer(net->loop, net->pool, address, &options, &handler, s,
			   &s->payloads) == 0);
	AWAIT(zsock_up(s->payloads));
}

static void sender_close(struct sender *s)
{
	CHECK(s->unexpected == 0);
	link_close(s->control);
	zsock_close(s->payloads);
}

/* Creates a chunk, encrypts it in place, and returns its request. */
static struct wire_request await_encrypted(struct net *net, uint32_t seed, struct net_chunk *c)
{
	struct wire_request req = {.op = WIRE_PUT, .epoch = net->epoch, .put.encrypted = true};

	await_net_chunk(net, seed, LEN, c);
	req.put.pair = c->pair;
	chunk_encrypt(&c->pair, c->blocks, c->blocks, c->count, &req.put.cipher);
	return req;
}

static uint64_t await_ticket(struct sender *s, struct wire_request *req)
{
	CHECK(await_call(s, req) == 0 && s->reply.reserved.ticket != 0);
	return s->reply.reserved.ticket;
}

static void send_payload(struct sender *s, uint64_t ticket, const struct net_chunk *c)
{
	uint64_t head = htole64(ticket);
	struct zmsg msg = {.head = &head, .head_len = sizeof(head), .parts = c->count};

	for (unsigned i = 0; i < c->count; i++)
		msg.part[i] = buf_ref(c->blocks[i]);
	CHECK(zsock_send(s->payloads, &msg) == 0);
}

static int await_result(struct sender *s, uint64_t ticket, const struct net_chunk *c)
{
	link_continue(s->control, &s->call, on_reply);
	send_payload(s, ticket, c);
	AWAIT(!s->call.waiting);
	CHECK(s->reply.reserved.ticket == 0);
	return s->reply.status;
}

static int await_put(struct sender *s, struct wire_request req, const struct net_chunk *c)
{
	return await_result(s, await_ticket(s, &req), c);
}

static int await_read(struct net *net, const struct net_chunk *c, uint32_t seed)
{
	return await_net_read(net, &c->pair, &seed, 1, 0, c->pair.len);
}

/* Performs ZeroMQ's PLAIN handshake. Returns true if the response is WELCOME. */
static bool token_is_accepted(const struct wire_write_offer *offer)
{
	static const char hello[] = "\x04\x19\x05HELLO\x01u\x10";
	struct sockaddr_in at = {.sin_family = AF_INET,
				 .sin_port = htons(offer->port),
				 .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	char greeting[64] = "\xff\0\0\0\0\0\0\0\0\x7f\x03\0PLAIN", command[8];
	int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
	ssize_t len;

	CHECK(fd >= 0 && connect(fd, (struct sockaddr *)&at, sizeof(at)) == 0);
	CHECK(send(fd, greeting, sizeof(greeting), 0) == sizeof(greeting));
	CHECK(recv(fd, greeting, sizeof(greeting), MSG_WAITALL) == sizeof(greeting));
	CHECK(send(fd, hello, strlen(hello), 0) == (ssize_t)strlen(hello));
	CHECK(send(fd, offer->token, PEER_TOKEN_BYTES, 0) == PEER_TOKEN_BYTES);
	len = recv(fd, command, sizeof(command), MSG_WAITALL);
	close(fd);
	return len == sizeof(command) && memcmp(command + 3, "WELCO", 5) == 0;
}

void await_net_tampering(struct net *net)
{
	struct net_chunk c, other;
	struct wire_request req = await_encrypted(net, 1, &c), changed;
	struct buf *swapped = c.blocks[0];
	struct sender s;

	await_sender(net, &s);
	c.blocks[1]->data[77] ^= 1;
	CHECK(await_put(&s, req, &c) == ERR_CORRUPT);
	c.blocks[1]->data[77] ^= 1;

	other = c; /* frames in the wrong order, and too few */
	other.blocks[0] = c.blocks[1];
	other.blocks[1] = swapped;
	CHECK(await_put(&s, req, &other) == ERR_CORRUPT);
	other = c;
	other.count--;
	CHECK(await_put(&s, req, &other) == ERR_CORRUPT);

	changed = req; /* the tag covers the chunk's name */
	changed.put.pair.gen++;
	CHECK(await_put(&s, changed, &c) == ERR_CORRUPT);

	/* Other data with a valid tag, which any holder of the key could compute. */
	await_net_chunk(net, 2, LEN, &other);
	changed = req;
	chunk_encrypt(&c.pair, other.blocks, other.blocks, other.count, &changed.put.cipher);
	CHECK(await_put(&s, changed, &other) == ERR_BAD_DIGEST);

	CHECK(await_read(net, &c, 1) == ERR_NOT_FOUND);
	CHECK(await_put(&s, req, &c) == 0);
	CHECK(await_read(net, &c, 1) == 0);
	net_chunk_fini(&c);
	net_chunk_fini(&other);
	sender_close(&s);
}

void await_net_replay(struct net *net)
{
	struct net_chunk recorded, again;
	struct wire_request first = await_encrypted(net, 1, &recorded);
	struct wire_request second = await_encrypted(net, 1, &again);
	struct wire_request release = {.op = WIRE_RELEASE};
	struct wire_write_offer offer;
	struct sender s;
	uint64_t ticket;

	await_sender(net, &s);
	CHECK(memcmp(first.put.cipher.key, second.put.cipher.key, 16) != 0);
	ticket = await_ticket(&s, &first);
	CHECK(await_result(&s, ticket, &recorded) == 0);

	/* Payloads for a used or a released ticket get no reply, which sender_close() checks.
	 */
	send_payload(&s, ticket, &recorded);
	release.release.ticket = await_ticket(&s, &first);
	CHECK(await_call(&s, &release) == 0);
	send_payload(&s, release.release.ticket, &recorded);
	CHECK(await_put(&s, second, &recorded) == ERR_CORRUPT);
	CHECK(await_put(&s, second, &again) == 0);

	CHECK(!token_is_accepted(&s.offer));
	offer = await_offer(&s);
	offer.token[PEER_TOKEN_BYTES - 1] ^= 1;
	CHECK(!token_is_accepted(&offer));
	offer.token[PEER_TOKEN_BYTES - 1] ^= 1;
	CHECK(token_is_accepted(&offer));
	CHECK(!token_is_accepted(&offer));
	net_chunk_fini(&recorded);
	net_chunk_fini(&again);
	sender_close(&s);
}

/* The daemon checks the epoch and the sender's key again when the payload arrives.
 * Only gateways and keepers may write. */
void await_net_revoked_key(struct net *net)
{
	struct net_chunk c;
	struct wire_request req = await_encrypted(net, 1, &c);
	struct wire_write_offer offer;
	struct sender s;
	uint64_t ticket;

	await_sender(net, &s);
	ticket = await_ticket(&s, &req);
	await_net_epoch(net, 2);
	CHECK(await_result(&s, ticket, &c) == ERR_STALE_EPOCH);

	req.epoch = 2;
	offer = await_offer(&s);
	ticket = await_ticket(&s, &req);
	await_net_client_kind(net, PEER_UNKNOWN);
	CHECK(await_result(&s, ticket, &c) == ERR_DENIED);
	CHECK(await_call(&s, &req) == ERR_DENIED);
	CHECK(!token_is_accepted(&offer));

	await_net_client_kind(net, PEER_DAEMON);
	CHECK(await_offer(&s).port == 0);
	CHECK(await_call(&s, &req) == ERR_DENIED);
	CHECK(await_call(&s, &(struct wire_request){.op = WIRE_RELEASE}) == ERR_DENIED);
	sender_close(&s);

	net_use_key(net, "keeper");
	await_sender(net, &s);
	CHECK(await_put(&s, req, &c) == 0);
	net_chunk_fini(&c);
	sender_close(&s);
}

/* Writes a chunk to all daemons, and returns how many received it on their write ports. */
static int64_t await_encrypted_replicas(struct net *net, uint32_t seed,
					void (*fault)(struct net *))
{
	int64_t before = metric_value(M_STORE_PUT_ENCRYPTED);
	struct store_put *put;
	struct net_chunk c;

	await_net_chunk(net, seed, LEN, &c);
	put = store_put_start(net->client, &c.pair, NULL, c.blocks, c.count, NET_WAIT_MS);
	if (fault != NULL)
		fault(net);
	CHECK(await_store_put_rest(put, NET_WAIT_MS) == 0 && store_put_acked(put) == 7);
	store_put_end(put);
	CHECK(await_read(net, &c, seed) == 0);
	net_chunk_fini(&c);
	return metric_value(M_STORE_PUT_ENCRYPTED) - before;
}

static struct node *first_node(struct net *net)
{
	return client_node(net->client, net->daemons[0].node.id);
}

static void break_write_link(struct net *net)
{
	uint16_t port = zsock_port(first_node(net)->write_link.socket);

	for (int fd = 0; fd < FILES_MAX; fd++) {
		struct sockaddr_storage peer;
		socklen_t len = sizeof(peer);

		if (getpeername(fd, (struct sockaddr *)&peer, &len) == 0 &&
		    peer.ss_family != AF_UNIX && address_socket_port(&peer) == port)
			CHECK(shutdown(fd, SHUT_RDWR) == 0);
	}
}

/* Changes the request, because the ciphertext is shared with the other replicas. */
static void damage_tag(struct net *net)
{
	struct rpc *a = TAILQ_FIRST(&first_node(net)->rpcs);
	struct rpc copy = *a;

	CHECK(a->req.put.encrypted);
	rpc_cancel(a);
	a->req.put.cipher.tag[0] ^= 1;
	CHECK(rpc_start(a, copy.node, copy.parts, copy.count, copy.deadline_ms, copy.done) ==
	      0);
}

void await_net_fallback(struct net *net)
{
	struct node *n = first_node(net);
	struct wire_write_offer silent = {.port = zsock_port(net->keeper)};

	CHECK(await_encrypted_replicas(net, 1, NULL) == 3);
	CHECK(await_encrypted_replicas(net, 2, damage_tag) == 2);
	CHECK(await_encrypted_replicas(net, 3, break_write_link) == 2);
	await_net_write_link(net, n->self.id);
	CHECK(await_encrypted_replicas(net, 4, NULL) == 3);

	/* After a pause, the first chunk waits for the link. The wait can expire under load. */
	for (uint32_t seed = 100;; seed++) {
		CHECK(seed < 110);
		await_net_write_link(net, n->self.id);
		n->write_link.in_doubt = false;
		write_link_close(n);
		if (await_encrypted_replicas(net, seed, NULL) == 3)
			break;
	}

	/* A port on which the handshake never succeeds. */
	n->write_link.in_doubt = false;
	write_link_close(n);
	CHECK(write_link_usable(n));
	write_link_connect(n, &silent);
	CHECK(await_encrypted_replicas(net, 5, NULL) == 2);
	write_link_close(n);
	CHECK(!write_link_usable(n)); /* no chunk waits for the next attempt */
	AWAIT(write_link_up(n));

	/* A daemon that makes no offer, like one of an older release. */
	net_kill(net, 0);
	await_net_node(net, 0, false);
	net->setting = "--storage.encrypt_once=off";
	net_start(net, 0);
	AWAIT(net->daemons[0].announced >= 2);
	net_set_epoch(net, 1);
	await_net_all_up(net);
	CHECK(await_encrypted_replicas(net, 6, NULL) == 2);
	n = first_node(net);
	AWAIT(!n->ping.waiting);
	CHECK(await_encrypted_replicas(net, 7, NULL) == 2 && n->write_link.socket == NULL);
	CHECK(metric_value(M_STORE_PUT_FAILED) == 0);
}
