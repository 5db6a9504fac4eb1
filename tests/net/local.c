/* Direct reads from the disks of local storage daemons. */
#include <dirent.h>
#include <fcntl.h>
#include <string.h>
#include <sys/uio.h>
#include <sys/wait.h>
#include <unistd.h>

#include "proto/base/metrics.h"
#include "proto/wire/local.h"
#include "tests/net/net.h"

#define LEN ((uint32_t)3 << 20)

/* Descriptors of segments that this process has open. */
static unsigned open_segments(void)
{
	DIR *dir = opendir("/proc/self/fd");
	struct dirent *entry;
	unsigned count = 0;

	CHECK(dir != NULL);
	while ((entry = readdir(dir)) != NULL) {
		char target[512] = "";

		if (readlinkat(dirfd(dir), entry->d_name, target, sizeof(target) - 1) > 0)
			count += strstr(target, ".seg") != NULL;
	}
	closedir(dir);
	return count;
}

/* Another user's process gets no response. */
static void check_stranger(const struct net *net)
{
	struct local_request q = {.id = 1};
	struct local_response a;
	int status, fd, none;
	pid_t pid;

	if (geteuid() != 0)
		return; /* only root can switch users */
	pid = fork();
	CHECK(pid >= 0);
	if (pid == 0) {
		int rc = -EAGAIN;

		CHECK(setuid(65534) == 0);
		fd = local_connect(net->daemons[0].node.uuid);
		CHECK(fd >= 0);
		for (int i = 0; i < NET_WAIT_MS / 10 && rc == -EAGAIN; i++) {
			(void)!local_send(fd, &q, sizeof(q), -1);
			usleep(10000);
			rc = local_receive(fd, &a, sizeof(a), &none);
		}
		_exit(rc == ERR_PEER_GONE ? 0 : 1);
	}
	CHECK(waitpid(pid, &status, 0) == pid && status == 0);
}

/* A question of a wrong size ends that connection, and nothing else. */
static void await_bad_request(struct net *net)
{
	int fd = local_connect(net->daemons[0].node.uuid), none, rc = -EAGAIN;
	struct local_response a;

	CHECK(fd >= 0 && local_send(fd, "?", 1, -1) == 0);
	for (int i = 0; i < NET_WAIT_MS / 10 && rc == -EAGAIN; i++) {
		CHECK(await_sleep(10) == 0);
		rc = local_receive(fd, &a, sizeof(a), &none);
	}
	CHECK(rc == ERR_PEER_GONE);
	close(fd);
}

static int await_location(int socket, const struct local_request *q, struct local_response *a)
{
	int fd, rc = -EAGAIN;

	CHECK(local_send(socket, q, sizeof(*q), -1) == 0);
	for (int i = 0; i < NET_WAIT_MS / 10 && rc == -EAGAIN; i++) {
		CHECK(await_sleep(10) == 0);
		rc = local_receive(socket, a, sizeof(*a), &fd);
	}
	CHECK(rc == 0 && a->id == q->id && a->status == 0 && fd >= 0);
	return fd;
}

static bool in_memory(int fd, uint64_t offset, size_t len)
{
	static char bytes[1 << 16];
	struct iovec part = {bytes, sizeof(bytes)};

	for (size_t at = 0; at + sizeof(bytes) <= len; at += sizeof(bytes))
		if (preadv2(fd, &part, 1, (off_t)(offset + at), RWF_NOWAIT) != sizeof(bytes))
			return false;
	return true;
}

/* The bytes to be read next are in memory when the response arrives. */
static void await_ahead(const struct net *net, const struct wire_pair *chunk)
{
	struct local_request q = {.id = 1, .pair = *chunk};
	int socket = local_connect(net->daemons[0].node.uuid);
	struct local_response a;
	bool there = false;

	CHECK(socket >= 0);
	/* Another process may evict the pages immediately. */
	for (int i = 0; i < 100 && !there; i++) {
		int fd;

		q.length = 0;
		fd = await_location(socket, &q, &a);
		CHECK(posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED) == 0);
		close(fd);
		q.length = chunk->len;
		fd = await_location(socket, &q, &a);
		there = in_memory(fd, a.offset, chunk->len);
		close(fd);
	}
	CHECK(there);
	close(socket);
}

static void await_none_open(void)
{
	for (int i = 0; i < NET_WAIT_MS / 10 && open_segments() > 0; i++)
		CHECK(await_sleep(10) == 0);
	CHECK(open_segments() == 0);
}

/* A chunk is read entirely from the disk that has it in memory, so no other disk reads it. */
static void await_one_disk_each(struct net *net)
{
	const uint32_t seeds[] = {21, 22, 23, 24, 25, 26};
	const unsigned count = countof(seeds);
	struct wire_pair pairs[countof(seeds)];
	unsigned open = count + 1;

	for (unsigned i = 0; i < count; i++) {
		struct net_chunk c;

		await_net_chunk(net, seeds[i], LEN, &c);
		await_net_put_all(net, &c);
		pairs[i] = c.pair;
		net_chunk_fini(&c);
	}
	/* On a slow machine, a late response causes a request to another node. */
	for (int i = 0; i < 20 && open > count; i++) {
		await_none_open();
		CHECK(await_net_read(net, pairs, seeds, count, 0, count * LEN) == 0);
		open = open_segments();
	}
	CHECK(open <= count);
}

static void on_got(void *arg, int rc, struct buf *piece)
{
	buf_unref(piece);
	*(int *)arg = rc;
}

/* The nodes go in the same turn of the loop in which a read has begun. */
static void await_nodes_gone(struct net *net, const struct wire_pair *chunk)
{
	struct store_get *get;
	int rc = 1;

	CHECK(buf_reserve(net->pool, WIRE_BLOCK));
	get = store_get_start(net->client, chunk, 0, WIRE_BLOCK, NET_WAIT_MS, on_got, &rc);
	store_client_set_map(net->client, net->cluster_uuid, &net->map, NULL, 0);
	while (rc == 1)
		CHECK(await_sleep(10) == 0);
	CHECK(rc == ERR_UNAVAILABLE);
	store_get_end(get);
	buf_unreserve(net->pool, WIRE_BLOCK);
	net_set_epoch(net, 1);
	await_net_all_up(net);
}

/* Soon all reads are local. No descriptor is kept, which would pin a removed file's space. */
void await_net_local(struct net *net)
{
	int64_t before = metric_value(M_STORE_GET_LOCAL);
	const uint32_t seed = 7;
	struct net_chunk c;

	await_net_chunk(net, seed, LEN, &c);
	await_net_put_all(net, &c);
	for (int i = 0; i < 1000 && metric_value(M_STORE_GET_LOCAL) < before + 50; i++)
		CHECK(await_net_read(net, &c.pair, &seed, 1, 0, LEN) == 0);
	CHECK(metric_value(M_STORE_GET_LOCAL) >= before + 50);
	await_ahead(net, &c.pair);
	await_nodes_gone(net, &c.pair);
	check_stranger(net);
	await_bad_request(net);
	CHECK(await_net_read(net, &c.pair, &seed, 1, 100, 70000) == 0);
	await_none_open();
	await_one_disk_each(net);
	net_chunk_fini(&c);
}
