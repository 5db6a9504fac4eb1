/* A client that switches to a new key fails no request, even if it needs every daemon. */
#include "storage/client/node.h"
#include "tests/net/net.h"

/* Reconnects now, as the client does when a daemon has been busy for too long. */
static void switch_key(struct net *net, const char *name)
{
	net_use_key(net, name);
	for (uint16_t id = 1; id <= NET_DAEMONS; id++) {
		struct node *n = client_node(net->client, id);

		n->outdated_ms = INT64_MIN / 2;
		CHECK(node_renew(n, clock_now_ms()));
	}
}

static bool received;

static void on_piece(void *, int rc, struct buf *piece)
{
	CHECK(rc == 0);
	buf_unref(piece);
	received = true;
}

/* A write and a read start either before the switch or during it. */
static void await_requests(struct net *net, uint32_t seed, const struct wire_pair *stored,
			   const char *key)
{
	bool in_flight = seed & 2;
	struct store_put *put;
	struct store_get *get;
	struct net_chunk c;

	received = false;
	await_net_chunk(net, seed, seed & 4 ? 1 << 20 : 1000, &c);
	if (!in_flight)
		switch_key(net, key);
	put = store_put_start(net->client, &c.pair, NULL, c.blocks, c.count, NET_WAIT_MS);
	get = store_get_start(net->client, stored, 0, stored->len, NET_WAIT_MS, on_piece, NULL);
	if (in_flight) {
		if (seed & 8) /* a large write has its reservation by then */
			CHECK(await_sleep(1) == 0);
		switch_key(net, key);
	}
	CHECK(await_store_put(put) == 0);
	AWAIT(received);
	store_put_end(put);
	store_get_end(get);
	CHECK(await_net_read(net, &c.pair, &seed, 1, 0, c.pair.len) == 0);
	net_chunk_fini(&c);
}

void await_net_key_rotation(struct net *net)
{
	uint32_t seed = 100;
	struct net_chunk c;

	await_net_chunk(net, seed, 1000, &c);
	await_net_put_all(net, &c);
	net_kill(net, 0);
	await_net_node(net, 0, false);
	for (uint32_t i = 0; i < 16; i++) {
		for (uint16_t id = 2; i % 2 == 1 && id <= NET_DAEMONS; id++)
			await_net_write_link(net, id);
		await_requests(net, i, &c.pair, i % 2 == 0 ? "keeper" : "gateway");
	}

	/* A daemon that exits during the switch is down after the usual timeout. */
	net_kill(net, 1);
	switch_key(net, "keeper");
	client_node(net->client, 2)->pong_ms -= NODE_SILENCE_MS;
	await_net_node(net, 1, false);
	CHECK(await_net_read(net, &c.pair, &seed, 1, 0, c.pair.len) == 0);
	net_chunk_fini(&c);
}
