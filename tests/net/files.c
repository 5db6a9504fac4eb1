/* Zero-copy reads, in which the kernel sends bytes directly from a local daemon's files. */
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "tests/net/net.h"

#define LEN    ((uint32_t)4 << 20)
#define COUNT  2

#define OTHERS ((size_t)2 * COUNT)

struct blob {
	struct wire_pair pairs[COUNT];
	uint32_t seeds[COUNT];
};

static struct wire_pair await_put(struct net *net, uint32_t seed)
{
	struct wire_pair pair;
	struct net_chunk c;

	await_net_chunk(net, seed, LEN, &c);
	await_net_put_all(net, &c);
	pair = c.pair;
	net_chunk_fini(&c);
	return pair;
}

/* With two others behind each chunk of the blob. */
static void await_push(struct net *net, struct blob *b, struct wire_pair others[OTHERS])
{
	for (uint32_t i = 0; i < COUNT; i++) {
		b->seeds[i] = 500 + i;
		b->pairs[i] = await_put(net, b->seeds[i]);
		for (uint32_t k = 2 * i; k < 2 * i + 2; k++)
			others[k] = await_put(net, 600 + k);
	}
}

static void compare(const struct blob *b, uint64_t at, const unsigned char *data, size_t len)
{
	for (size_t i = 0; i < len; i++, at++)
		CHECK(data[i] == net_byte(b->seeds[at / LEN], (uint32_t)(at % LEN)));
}

/* Reads what the kernel would send, and returns the number of bytes. */
static uint64_t read_file(const struct blob *b, struct store_reader *r, uint64_t at, size_t len)
{
	static unsigned char bytes[1 << 20];
	uint64_t done = 0;
	struct file_range from;

	for (size_t wanted = 0; store_reader_file(r, done, wanted, &from); wanted += 300000) {
		CHECK(from.len > 0 && from.len <= wanted + WIRE_BLOCK);
		CHECK(from.len <= sizeof(bytes) && done + from.len <= len);
		CHECK(pread(from.fd, bytes, from.len, (off_t)from.offset) == (ssize_t)from.len);
		compare(b, at + done, bytes, from.len);
		done += from.len;
	}
	return done;
}

/* All bytes are right; how many of them came out of files. */
static uint64_t await_read_all(struct net *net, const struct blob *b)
{
	struct store_reader *r =
		store_reader_start(net->client, b->pairs, COUNT, 0, COUNT * LEN, NET_WAIT_MS);
	uint64_t at = 0, from_files = 0;
	struct store_bytes piece;

	store_reader_use_files(r);
	for (;;) {
		CHECK(await_store_read(r, &piece) == 0);
		if (piece.len == 0)
			break;
		if (piece.buf == NULL) {
			uint64_t n = read_file(b, r, at, piece.len);

			store_reader_used(r, n);
			from_files += n;
			at += n;
		} else {
			compare(b, at, piece.buf->data + piece.offset, piece.len);
			at += piece.len;
			buf_unref(piece.buf);
		}
	}
	CHECK(at == COUNT * LEN);
	store_reader_end(r);
	return from_files;
}

/* After one reader's cache miss on these disks, the next reader's bytes are still in memory. */
static void await_after_a_miss(struct net *net, const struct blob *b)
{
	struct wire_pair nowhere = b->pairs[0];
	uint64_t most = 0;

	nowhere.digest[0] ^= 1;
	for (int i = 0; i < 100 && most < LEN / 2; i++) {
		uint64_t n;

		CHECK(await_net_read(net, &nowhere, b->seeds, 1, 0, WIRE_BLOCK) < 0);
		n = await_read_all(net, b);
		most = n > most ? n : most;
	}
	CHECK(most >= LEN / 2);
}

/* A reader whose current bytes are in a file; *at: where they begin. */
static struct store_reader *await_file(struct net *net, const struct blob *b, uint64_t *at)
{
	for (int i = 0; i < 1000; i++) {
		struct store_reader *r = store_reader_start(net->client, b->pairs, COUNT, 0,
							    COUNT * LEN, NET_WAIT_MS);
		struct store_bytes piece;

		store_reader_use_files(r);
		for (*at = 0; *at < LEN; *at += piece.len) {
			CHECK(await_store_read(r, &piece) == 0 && piece.len > 0);
			if (piece.buf == NULL)
				return r;
			buf_unref(piece.buf);
		}
		store_reader_end(r);
	}
	CHECK(!"bytes come out of files");
	return NULL;
}

/* The rest still arrives, although the bytes from `at` that `r` located cannot be sent now. */
static void await_rest(struct store_reader *r, const struct blob *b, uint64_t at)
{
	struct store_bytes piece;
	bool first = true;

	store_reader_used(r, 0);
	for (;;) {
		CHECK(await_store_read(r, &piece) == 0);
		if (piece.len == 0)
			break;
		CHECK(!first || piece.buf != NULL);
		first = false;
		if (piece.buf == NULL) {
			uint64_t n = read_file(b, r, at, piece.len);

			store_reader_used(r, n);
			at += n;
			continue;
		}
		compare(b, at, piece.buf->data + piece.offset, piece.len);
		at += piece.len;
		buf_unref(piece.buf);
	}
	CHECK(at == COUNT * LEN);
	store_reader_end(r);
}

static void await_no_bytes(struct store_reader *r)
{
	struct file_range from;

	for (int i = 0; i < NET_WAIT_MS / 10 && store_reader_file(r, 0, LEN, &from); i++)
		CHECK(await_sleep(10) == 0);
	CHECK(!store_reader_file(r, 0, LEN, &from));
}

/* Compaction moves the blob elsewhere and removes the files out of which it is read. */
static void await_compaction(struct net *net, const struct blob *b,
			     const struct wire_pair others[OTHERS])
{
	uint64_t before[NET_DAEMONS];

	for (int i = 0; i < NET_DAEMONS; i++)
		before[i] = net_segment_bytes(net, i);
	for (uint16_t node = 1; node <= NET_DAEMONS; node++)
		CHECK(await_store_del(net->client, node, 1, others, OTHERS, NET_WAIT_MS) == 0);
	for (int i = 0; i < NET_DAEMONS; i++)
		for (int n = 0; net_segment_bytes(net, i) >= before[i]; n++) {
			CHECK(n < NET_WAIT_MS / 10);
			CHECK(await_sleep(10) == 0);
			(void)await_read_all(net, b);
		}
}

static void flip_bit(int fd, uint64_t offset)
{
	unsigned char byte;

	CHECK(pread(fd, &byte, 1, (off_t)offset) == 1);
	byte ^= 1;
	CHECK(pwrite(fd, &byte, 1, (off_t)offset) == 1);
}

/* Damage in any block of a range keeps the kernel from sending it. */
static void check_every_block(struct store_reader *r)
{
	struct file_range range, again;
	char path[32];
	int fd;

	CHECK(store_reader_file(r, 0, LEN, &range) && range.len > WIRE_BLOCK);
	snprintf(path, sizeof(path), "/proc/self/fd/%d", range.fd);
	fd = open(path, O_RDWR);
	CHECK(fd >= 0);
	for (size_t at = 4321; at < range.len; at += WIRE_BLOCK) {
		flip_bit(fd, range.offset + at);
		CHECK(!store_reader_file(r, 0, LEN, &again));
		flip_bit(fd, range.offset + at);
		CHECK(store_reader_file(r, 0, LEN, &again));
	}
	close(fd);
}

void await_net_files(struct net *net)
{
	struct wire_pair others[OTHERS];
	struct store_reader *r;
	uint64_t at, most = 0;
	struct blob b;

	await_push(net, &b, others);
	for (int i = 0; i < 1000 && most < LEN; i++) {
		uint64_t n = await_read_all(net, &b);

		most = n > most ? n : most;
	}
	CHECK(most >= LEN);
	await_after_a_miss(net, &b);

	await_compaction(net, &b, others);

	/* A slow client: the file is closed meanwhile, since it may have been removed. */
	r = await_file(net, &b, &at);
	await_no_bytes(r);
	await_rest(r, &b, at);

	/* Two of the second chunk's three replicas are damaged, wherever it is read. */
	CHECK(net_flip_bit(net->daemons[0].dir, b.seeds[1]));
	CHECK(net_flip_bit(net->daemons[1].dir, b.seeds[1]));
	for (int i = 0; i < 30; i++)
		(void)await_read_all(net, &b);

	/* Daemons die while bytes come out of their files. */
	r = await_file(net, &b, &at);
	net_kill(net, 0);
	net_kill(net, 1);
	for (int i = 0; i < 5; i++)
		(void)await_read_all(net, &b);
	await_rest(r, &b, at);

	r = await_file(net, &b, &at);
	check_every_block(r);
	store_reader_end(r);
}
