/* Fencing: after a daemon answers a LIST, it rejects writes and deletions from older epochs. */
#include <errno.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "tests/net/net.h"

static int await_list(struct net *net, uint16_t node, int64_t epoch, const struct wire_pair *c)
{
	struct arena *a = arena_new();
	struct store_listing page;
	int rc = await_store_list(net->client, node, epoch, partition_of(c->digest), 1, NULL,
				  10, NET_WAIT_MS, a, &page);

	arena_free(a);
	return rc < 0 ? rc : (int)page.count;
}

/* Sums are fenced like listings. Returns the chunk count of the chunk's partition. */
static int await_sum(struct net *net, uint16_t node, int64_t epoch, const struct wire_pair *c)
{
	struct arena *a = arena_new();
	struct partition_sum one = {};
	struct store_sums sums;
	int rc = await_store_sums(net->client, node, epoch, 0, PARTITIONS, NET_WAIT_MS, a,
				  &sums);

	if (rc == 0) {
		CHECK(sums.count <= 1);
		partition_sum_add(&one, c->digest, c->gen);
		rc = (int)sums.count;
	}
	if (rc == 1)
		CHECK(sums.sum[0].part == partition_of(c->digest) &&
		      partition_sum_equal(&sums.sum[0].sum, &one));
	arena_free(a);
	return rc;
}

static void await_restart(struct net *net, int i)
{
	net_kill(net, i);
	net_start(net, i);
	while (net->daemons[i].announced < 2)
		CHECK(await_sleep(10) == 0);
	net_set_epoch(net, 1);
	await_net_all_up(net);
}

#ifdef PACKHOUSE_FAILPOINTS
struct deletion {
	struct net *net;
	const struct wire_pair *chunk;
	int rc; /* 1: not answered */
};

TASK_ENTRY static void delete_one(void *arg)
{
	struct deletion *d = arg;

	d->rc = await_store_del(d->net->client, 1, 9, d->chunk, 1, NET_WAIT_MS);
}

/* While a list has to wait, and would long have been answered if it had not. */
TASK_ENTRY static void release_point(void *path)
{
	CHECK(await_sleep(300) == 0);
	CHECK(unlink(path) == 0);
}

/* A DEL that was taken before a list, and is written after it: the list waits. */
static void await_held_del(struct net *net, const struct wire_pair *chunk)
{
	struct deletion d = {net, chunk, 1};
	char folder[256], path[300], reached[320];
	FILE *f;

	snprintf(folder, sizeof(folder), "%s/points", net->dir);
	snprintf(path, sizeof(path), "%s/storage.batch.before", folder);
	snprintf(reached, sizeof(reached), "%s.reached", path);
	CHECK(mkdir(folder, 0700) == 0 && setenv("PACKHOUSE_FAILPOINTS", folder, 1) == 0);
	await_restart(net, 0);
	f = fopen(path, "w");
	CHECK(f != NULL && fputs("pause\n", f) >= 0 && fclose(f) == 0);
	CHECK(task_spawn(net->loop, "delete", "held", delete_one, &d) != NULL);
	while (access(reached, F_OK) != 0)
		CHECK(await_sleep(10) == 0);
	CHECK(task_spawn(net->loop, "release", "held", release_point, path) != NULL);
	CHECK(await_list(net, 1, 9, chunk) == 0);
	while (d.rc == 1)
		CHECK(await_sleep(10) == 0);
	CHECK(d.rc == 0);
}
#endif

void await_net_fences(struct net *net)
{
	struct net_chunk c;

	await_net_chunk(net, 3, 2000, &c);
	await_net_put_all(net, &c);
	net->adopt_stale = false;
	CHECK(await_store_del(net->client, 2, 1, &c.pair, 1, NET_WAIT_MS) == 0);
	CHECK(await_list(net, 1, 7, &c.pair) == 1);
	CHECK(await_store_del(net->client, 1, 6, &c.pair, 1, NET_WAIT_MS) == ERR_STALE_EPOCH);
	CHECK(await_sum(net, 2, 1, &c.pair) == 0);
	CHECK(await_sum(net, 3, 7, &c.pair) == 1);
	CHECK(await_store_del(net->client, 3, 6, &c.pair, 1, NET_WAIT_MS) == ERR_STALE_EPOCH);
	/* The keeper sends it epoch 1. */
	await_restart(net, 0);
	CHECK(await_store_del(net->client, 1, 6, &c.pair, 1, NET_WAIT_MS) == ERR_STALE_EPOCH);
	CHECK(await_list(net, 1, 1, &c.pair) == 1);
	CHECK(await_sum(net, 1, 1, &c.pair) == 1);
#ifdef PACKHOUSE_FAILPOINTS
	await_held_del(net, &c.pair);
#else
	CHECK(await_store_del(net->client, 1, 7, &c.pair, 1, NET_WAIT_MS) == 0);
	CHECK(await_list(net, 1, 7, &c.pair) == 0);
#endif
	CHECK(await_sum(net, 1, 9, &c.pair) == 0);
	net_chunk_fini(&c);
}
