/* Payload connections open on first use. A daemon that accepts none counts as unreachable. */
#include <netinet/in.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include "proto/base/address.h"
#include "tests/net/net.h"

static unsigned port_of(const char *text)
{
	struct address address;

	CHECK(address_parse(text, &address) == 0);
	return address.port;
}

void await_net_first_use(struct net *net)
{
	struct net_chunk c;

	await_net_chunk(net, 1, 3000, &c);
	for (int i = 0; i < NET_DAEMONS; i++) {
		const struct cluster_node *node = &net->daemons[i].node;

		CHECK(!await_net_has(net, node->id, &c.pair)); /* as for keepers */
		CHECK(net_connection(port_of(node->control), NET_CONNECTED) != 0);
		CHECK(net_connection(port_of(node->bulk), NET_CONNECTED) == 0);
	}
	await_net_put_all(net, &c);
	for (int i = 0; i < NET_DAEMONS; i++)
		CHECK(net_connection(port_of(net->daemons[i].node.bulk), NET_CONNECTED) != 0);
	net_chunk_fini(&c);
}

/* A closed port, as behind a firewall that opens only one of the two. */
static int closed_port(char text[NODE_ADDRESS_MAX])
{
	struct sockaddr_in at = {.sin_family = AF_INET,
				 .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	socklen_t len = sizeof(at);
	int fd = socket(AF_INET, SOCK_STREAM, 0);

	CHECK(bind(fd, (struct sockaddr *)&at, len) == 0);
	CHECK(getsockname(fd, (struct sockaddr *)&at, &len) == 0);
	snprintf(text, NODE_ADDRESS_MAX, "127.0.0.1:%u", ntohs(at.sin_port));
	return fd;
}

/* It counts as up until the first payload; that goes to the others, and it stays down. */
void await_net_no_payload(struct net *net)
{
	struct wire_pair chunk;
	uint32_t seed = 2;
	struct net_chunk c;
	int fd = closed_port(net->daemons[0].node.bulk);

	net_set_epoch(net, 2);
	await_net_all_up(net);
	await_net_chunk(net, seed, 300000, &c);
	chunk = c.pair;
	CHECK(await_net_put(net, &c, NULL) == 0);
	net_chunk_fini(&c);
	await_net_node(net, 0, false);
	CHECK(await_sleep(2000) == 0); /* pings are answered */
	CHECK(!store_node_up(net->client, net->daemons[0].node.id));
	CHECK(await_net_read(net, &chunk, &seed, 1, 0, chunk.len) == 0);
	close(fd);
}

/*
 * The first payload comes while the process is out of descriptors. That write fails, and the
 * next one succeeds once descriptors are available.
 */
void await_net_few_files(struct net *net)
{
	struct rlimit all, few;
	struct net_chunk c;
	int fd = dup(STDERR_FILENO); /* the lowest that is free */

	await_net_chunk(net, 1, 3000, &c);
	CHECK(fd >= 0 && getrlimit(RLIMIT_NOFILE, &all) == 0);
	few = (struct rlimit){.rlim_cur = (rlim_t)fd, .rlim_max = all.rlim_max};
	close(fd);
	CHECK(setrlimit(RLIMIT_NOFILE, &few) == 0);
	CHECK(await_net_put(net, &c, NULL) == ERR_UNAVAILABLE);
	CHECK(setrlimit(RLIMIT_NOFILE, &all) == 0);
	await_net_all_up(net);
	CHECK(await_net_put(net, &c, NULL) == 0);
	net_chunk_fini(&c);
}
