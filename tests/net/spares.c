/* Clusters with more nodes than replicas: members, spares and the remaining nodes. */
#include <signal.h>

#include "tests/net/net.h"

/* A map of one copy, in which the first node has no place at all. */
static void leave_out_first(struct net *net)
{
	struct cluster_map map = {.epoch = 2, .replicas = 1};
	struct cluster_node nodes[NET_DAEMONS];

	map.table = xcalloc((size_t)PARTITIONS * (1 + MAP_SPARES), sizeof(*map.table));
	for (size_t i = 0; i < (size_t)PARTITIONS * (1 + MAP_SPARES); i += 1 + MAP_SPARES) {
		map.table[i] = 2;
		map.table[i + 1] = 3;
		map.table[i + 2] = MAP_NODE_NONE;
	}
	for (int i = 0; i < NET_DAEMONS; i++)
		nodes[i] = net->daemons[i].node;
	store_client_set_map(net->client, net->cluster_uuid, &map, nodes, NET_DAEMONS);
	map_fini(&map);
}

/*
 * If members and spares lack the chunk, the other nodes are queried. It is reported as not
 * found only if all of them respond and none has it.
 */
void await_net_elsewhere(struct net *net)
{
	struct net_chunk c;
	struct buf *piece;

	await_net_chunk(net, 5, 3000, &c);
	await_net_put_all(net, &c);
	CHECK(await_store_del(net->client, 2, 1, &c.pair, 1, NET_WAIT_MS) == 0);
	CHECK(await_store_del(net->client, 3, 1, &c.pair, 1, NET_WAIT_MS) == 0);
	leave_out_first(net);
	await_net_all_up(net);
	CHECK(await_store_get(net->client, &c.pair, 0, 3000, NET_WAIT_MS, &piece) == 0);
	buf_unref(piece);
	CHECK(net->missing == 1); /* at the member */
	net_kill(net, 0);
	await_net_node(net, 0, false);
	CHECK(await_store_get(net->client, &c.pair, 0, 3000, NET_WAIT_MS, &piece) ==
	      ERR_UNAVAILABLE);
	net_start(net, 0);
	while (net->daemons[0].announced == 0)
		CHECK(await_sleep(10) == 0);
	leave_out_first(net);
	await_net_node(net, 0, true);
	CHECK(await_store_del(net->client, 1, 2, &c.pair, 1, NET_WAIT_MS) == 0);
	CHECK(await_store_get(net->client, &c.pair, 0, 3000, NET_WAIT_MS, &piece) ==
	      ERR_NOT_FOUND);
	net_chunk_fini(&c);
}

/*
 * Two of three daemons are paused until they count as down, and resume. A write in progress
 * waits for them.
 */
void await_net_stand_still(struct net *net)
{
	int rc = ERR_UNAVAILABLE;

	for (uint32_t i = 0; rc != 0; i++) {
		struct store_put *put;
		struct net_chunk c;
		bool writable;

		CHECK(i < 10); /* a busy machine may resume them too late */
		await_net_all_up(net);
		await_net_chunk(net, i, 1000, &c);
		net_signal(net, 0, SIGSTOP);
		net_signal(net, 1, SIGSTOP);
		put = store_put_start(net->client, &c.pair, NULL, c.blocks, c.count,
				      NET_WAIT_MS);
		await_net_node(net, 0, false);
		await_net_node(net, 1, false);
		writable = store_client_writable(net->client);
		net_signal(net, 0, SIGCONT);
		net_signal(net, 1, SIGCONT);
		rc = await_store_put(put);
		CHECK(writable || rc != 0); /* nor is another one refused from the beginning */
		store_put_end(put);
		net_chunk_fini(&c);
	}
}

/*
 * Two of three daemons become unreachable, and daemons of another cluster take their ports.
 * Writes soon stop waiting for them.
 */
void await_net_another_answers(struct net *net)
{
	char own = net->cluster_uuid[0];
	int64_t start;

	net_signal(net, 0, SIGSTOP);
	net_signal(net, 1, SIGSTOP);
	await_net_node(net, 0, false);
	await_net_node(net, 1, false);
	net->cluster_uuid[0] = '9'; /* as the client sees it */
	net_set_epoch(net, 1);
	net->cluster_uuid[0] = own;
	net_signal(net, 0, SIGCONT);
	net_signal(net, 1, SIGCONT);
	start = clock_now_ms();
	while (store_client_writable(net->client)) {
		CHECK(clock_now_ms() - start < NET_WAIT_MS);
		CHECK(await_sleep(10) == 0);
	}
}

/* A spare has stood in for a slow member, which got the chunk as well in the end: the replica
 * too many is known, or it would stay until the partition is compared for its age. */
void await_net_stand_in(struct net *net)
{
	uint16_t missing[MAP_REPLICAS_MAX];
	struct store_put *put;
	struct net_chunk c;

	leave_out_first(net);
	await_net_all_up(net);
	await_net_chunk(net, 0, 1000, &c);
	net_signal(net, 1, SIGSTOP);
	CHECK(await_net_put(net, &c, &put) == 0);
	net_signal(net, 1, SIGCONT);
	CHECK(await_store_put_rest(put, NET_WAIT_MS) == 0);
	net_chunk_fini(&c);
	CHECK(store_put_acked(put) != 0);
	CHECK(store_put_missing(put, missing) == 1 && missing[0] == 3);
	store_put_end(put);
}
