/* Writes that daemons reject because the map is outdated are retried with the new map. */
#include <signal.h>

#include "proto/base/metrics.h"
#include "storage/client/node.h"
#include "tests/net/net.h"

/* Waits until so many more replica writes have failed than `before`, or the write has ended. */
static void await_failed(const struct store_put *put, int64_t before, int64_t copies)
{
	int64_t start = clock_now_ms();

	while (store_put_result(put) == 1 &&
	       metric_value(M_STORE_PUT_FAILED) < before + copies) {
		CHECK(clock_now_ms() - start < NET_WAIT_MS);
		CHECK(await_sleep(1) == 0);
	}
}

/* The node knows this epoch before the others. */
static void await_knows(struct net *net, uint16_t node, int64_t epoch)
{
	struct arena *a = arena_new();
	int64_t start = clock_now_ms();
	struct store_sums sums;

	while (await_store_sums(net->client, node, epoch, 0, 1, NET_WAIT_MS, a, &sums) != 0) {
		CHECK(clock_now_ms() - start < NET_WAIT_MS);
		await_net_all_up(net); /* a busy machine may take it for one that is gone */
	}
	arena_free(a);
}

/* The write was slow before it was refused. Under the new map it has as much time as any. */
void await_net_slow_on_new_map(struct net *net)
{
	int rc = ERR_UNAVAILABLE;

	net->adopt_stale = false;
	for (int64_t epoch = 2; rc != 0; epoch++) {
		int64_t failed = metric_value(M_STORE_PUT_FAILED);
		struct store_put *put;
		struct net_chunk c;

		CHECK(epoch < 12); /* a busy machine may resume them too late */
		await_net_all_up(net);
		await_net_epoch(net, epoch);
		await_net_chunk(net, (uint32_t)epoch, 1000, &c);
		for (int i = 0; i < NET_DAEMONS; i++)
			net_signal(net, i, SIGSTOP);
		put = store_put_start(net->client, &c.pair, NULL, c.blocks, c.count,
				      NET_WAIT_MS);
		for (int i = 0; i < NET_DAEMONS; i++)
			await_net_node(net, i, false);
		for (int i = 0; i < NET_DAEMONS; i++)
			net_signal(net, i, SIGCONT);
		await_failed(put, failed, 2 * NET_DAEMONS); /* as unreachable, then as stale */
		net_signal(net, 0, SIGSTOP);
		net_signal(net, 1, SIGSTOP);
		net_set_epoch(net, epoch);
		await_net_node(net, 0, false);
		await_net_node(net, 1, false);
		net_signal(net, 0, SIGCONT);
		net_signal(net, 1, SIGCONT);
		rc = await_store_put(put);
		store_put_end(put);
		net_chunk_fini(&c);
	}
}

/*
 * One daemon has accepted the write, one has rejected it as stale, and the third is paused. The
 * write does not wait for it once the new map has arrived.
 */
void await_net_silent_on_new_map(struct net *net)
{
	int rc = ERR_UNAVAILABLE;

	net->adopt_stale = false;
	for (int64_t epoch = 2; rc != 0; epoch++) {
		int64_t failed = metric_value(M_STORE_PUT_FAILED);
		struct store_put *put;
		struct net_chunk c;

		CHECK(epoch < 12); /* a busy machine may not write it in time */
		net_set_epoch(net, epoch);
		await_net_all_up(net);
		await_knows(net, 3, epoch + 1);
		await_net_chunk(net, (uint32_t)epoch, 1000, &c);
		net_signal(net, 0, SIGSTOP);
		await_net_node(net, 0, false);
		put = store_put_start(net->client, &c.pair, NULL, c.blocks, c.count,
				      (NODE_PATIENCE_MS - NODE_SILENCE_MS) / 2);
		await_failed(put, failed, 1);
		net_set_epoch(net, epoch + 1);
		rc = await_store_put(put);
		net_signal(net, 0, SIGCONT);
		store_put_end(put);
		net_chunk_fini(&c);
	}
}

/* Two members and a spare. */
static void set_two_members(struct net *net, int64_t epoch)
{
	struct cluster_map map = {.epoch = epoch, .replicas = 2};
	struct cluster_node nodes[NET_DAEMONS];

	map.table = xcalloc((size_t)PARTITIONS * (2 + MAP_SPARES), sizeof(*map.table));
	for (size_t i = 0; i < (size_t)PARTITIONS * (2 + MAP_SPARES); i += 2 + MAP_SPARES) {
		for (uint16_t k = 0; k < NET_DAEMONS; k++)
			map.table[i + k] = k + 1;
		map.table[i + NET_DAEMONS] = MAP_NODE_NONE;
	}
	for (int i = 0; i < NET_DAEMONS; i++)
		nodes[i] = net->daemons[i].node;
	store_client_set_map(net->client, net->cluster_uuid, &map, nodes, NET_DAEMONS);
	map_fini(&map);
}

/* Both members refuse the write, and a spare takes it. Under the new map the members have it,
 * too: the replica too many is known. */
void await_net_stand_in_on_new_map(struct net *net)
{
	uint16_t missing[MAP_REPLICAS_MAX];
	int64_t failed = metric_value(M_STORE_PUT_FAILED);
	struct store_put *put;
	struct net_chunk c;

	net->adopt_stale = false;
	set_two_members(net, 2);
	await_net_all_up(net);
	await_knows(net, 1, 3);
	await_knows(net, 2, 3);
	await_net_chunk(net, 2, 1000, &c);
	put = store_put_start(net->client, &c.pair, NULL, c.blocks, c.count, NET_WAIT_MS);
	await_failed(put, failed, 2);
	set_two_members(net, 3);
	CHECK(await_store_put(put) == 0);
	CHECK(await_store_put_rest(put, NET_WAIT_MS) == 0);
	CHECK(store_put_acked(put) == 3 && await_net_has(net, 3, &c.pair));
	net_chunk_fini(&c);
	CHECK(store_put_missing(put, missing) == 1 && missing[0] == 3);
	store_put_end(put);
}
