/* Daemons store a chunk only if its bytes match its digest and checksums. */
#include "proto/base/crc32c.h"
#include "tests/net/net.h"

void await_net_wrong_digest(struct net *net)
{
	for (uint32_t len = 1000; len <= WIRE_CHUNK_MAX;
	     len = len == 1000 ? WIRE_CHUNK_MAX : len + 1) {
		struct store_put *put;
		struct net_chunk c;

		await_net_chunk(net, 5, len, &c);
		c.pair.digest[7] ^= 1;
		CHECK(await_net_put(net, &c, &put) == ERR_BAD_DIGEST);
		CHECK(store_put_acked(put) == 0);
		store_put_end(put);
		net_chunk_fini(&c);
	}
}

static void sums_of(const struct net_chunk *c, struct wire_block_sums *out)
{
	struct hasher h;

	hasher_init(&h, DIGEST_SHA256);
	for (uint32_t at = 0; at < c->pair.len; at += WIRE_BLOCK) {
		const unsigned char *block = c->blocks[at / BUF_BLOCK]->data + at % BUF_BLOCK;
		size_t len = c->pair.len - at < WIRE_BLOCK ? c->pair.len - at : WIRE_BLOCK;

		out->crc[at / WIRE_BLOCK] = crc32c_add(0, block, len);
		hasher_add(&h, block, len);
		if (len == WIRE_BLOCK)
			hasher_midstate(&h, &out->midstate[at / WIRE_BLOCK]);
	}
}

/* With that bit flipped on the way. */
static int await_put_flipped(struct net *net, const struct net_chunk *c,
			     const struct wire_block_sums *sums, unsigned char *byte)
{
	struct store_put *put;
	int rc;

	*byte ^= 1;
	put = store_put_start(net->client, &c->pair, sums, c->blocks, c->count, NET_WAIT_MS);
	rc = await_store_put(put);
	CHECK(await_store_put_rest(put, NET_WAIT_MS) == 0);
	CHECK(rc == 0 || byte == c->pair.digest + 7 || store_put_acked(put) == 0);
	store_put_end(put);
	*byte ^= 1;
	return rc;
}

/* With sums one daemon does not hash the chunk, and others hash its blocks side by side. All
 * find a flipped bit, and these find a digest that is wrong. A wrong midstate does no harm. */
void await_net_flipped_bit(struct net *net)
{
	static const uint32_t LENGTHS[] = {1000, 27 * WIRE_BLOCK + 1000, WIRE_CHUNK_MAX};

	for (size_t i = 0; i < countof(LENGTHS); i++) {
		struct wire_block_sums sums = {};
		uint32_t seed = 6;
		struct net_chunk c;
		struct buf *last;

		await_net_chunk(net, seed, LENGTHS[i], &c);
		sums_of(&c, &sums);
		last = c.blocks[c.count - 1];
		CHECK(await_put_flipped(net, &c, &sums, c.blocks[0]->data) == ERR_BAD_DIGEST);
		CHECK(await_put_flipped(net, &c, &sums, last->data + last->len - 1) ==
		      ERR_BAD_DIGEST);
		CHECK(await_put_flipped(net, &c, &sums, c.pair.digest + 7) == ERR_BAD_DIGEST);
		CHECK(await_put_flipped(net, &c, &sums, sums.midstate[20].bytes) == 0);
		CHECK(await_net_read(net, &c.pair, &seed, 1, 0, LENGTHS[i]) == 0);
		net_chunk_fini(&c);
	}
}
