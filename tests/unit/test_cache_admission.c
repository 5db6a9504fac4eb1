/* The chunk cache's admission policy, on seeded traces of pulls. Sizes are in chunks. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include <cmocka.h>

#include "storage/client/cache/cache_index.h"

#define CACHE	 320
#define CHUNK	 WIRE_CHUNK_MAX
#define SIZE	 ((uint64_t)CACHE * CHUNK)
#define LARGE	 32
#define SMALL	 1
#define PARALLEL 3 /* layers that a client pulls at once */
#define CLIENTS	 50
#define SEEDS	 3

struct image {
	unsigned first, size, layer_size;
};

struct client {
	unsigned started, done;
	unsigned next[PARALLEL], end[PARALLEL];
};

static struct cache_index *x;
static unsigned seed, used, hits, fills, misses;
static int64_t now_ms;
static uint64_t digests[200 * CACHE];

static unsigned below(unsigned limit)
{
	return (unsigned)rand_r(&seed) % limit;
}

static struct image new_image(unsigned size, unsigned layer_size)
{
	struct image image = {used, size, layer_size};

	assert_true(used + size <= countof(digests));
	while (used < image.first + size) {
		digests[used] = (uint64_t)below(RAND_MAX) << 32;
		digests[used++] |= below(RAND_MAX);
	}
	return image;
}

static void request(struct image image, unsigned i, uint64_t start, uint32_t offset,
		    uint32_t length)
{
	struct cache_entry e = {
		.chunk = {.gen = 1 + image.first + i / image.layer_size, .len = CHUNK}};
	struct cache_read read = {start, image.layer_size >= LARGE};
	enum cache_state state;

	memcpy(e.chunk.digest, &digests[image.first + i], sizeof(*digests));
	state = cache_index_find(
		x, &e, cache_index_request(x, &read, &e.chunk, offset, length, now_ms), now_ms);
	now_ms += 4;
	hits += state == CACHE_READY;
	misses += state != CACHE_READY;
	fills += state == CACHE_CLAIMED && cache_index_commit(x, &e);
	if (below(2) == 0) /* eviction runs on a thread, and lags */
		while (cache_index_evict(x, SIZE) != 0)
			;
}

/* Requests the next chunk of one of the client's layers. Returns false after the last one. */
static bool step(struct client *c, struct image image)
{
	while (c->done < image.size) {
		unsigned i = below(PARALLEL);

		if (c->next[i] == c->end[i]) {
			c->next[i] = c->started;
			c->end[i] = c->started = MIN(c->started + image.layer_size, image.size);
		}
		if (c->next[i] < c->end[i]) {
			request(image, c->next[i]++, 0, 0, CHUNK);
			c->done++;
			return true;
		}
	}
	return false;
}

/* Each client starts `gap` chunks after the previous one. */
static void roll_out(struct image image, unsigned count, unsigned gap)
{
	struct client clients[CLIENTS] = {};

	hits = fills = misses = 0;
	for (unsigned turn = 0; hits + misses < count * image.size; turn++)
		for (unsigned i = 0; i < count && i * gap <= turn; i++)
			if (below(10) != 0)
				step(&clients[i], image);
}

/* The counters describe the last pull. */
static void pull(struct image image, unsigned times)
{
	while (times-- > 0)
		roll_out(image, 1, 0);
}

static void read_range(struct image layer, uint64_t start, uint64_t end)
{
	end = MIN(end, (uint64_t)layer.size * CHUNK);
	for (uint64_t at = start; at < end; at = roundup(at + 1, CHUNK))
		request(layer, (unsigned)(at / CHUNK), start, at % CHUNK,
			(uint32_t)MIN(end - at, CHUNK - at % CHUNK));
}

static void only_large_layers_wait_for_a_second_pull(unsigned layer_size)
{
	for (unsigned i = 0; i < 10; i++) { /* the later images find the cache full */
		struct image image = new_image(CACHE / 5, layer_size);

		for (unsigned n = 1; n <= 3; n++) {
			pull(image, 1);
			assert_int_equal(fills,
					 n == (layer_size == SMALL ? 1 : 2) ? image.size : 0);
		}
		assert_int_equal(misses, 0);
	}
}

static void an_oversized_image_stays_partly_cached(unsigned layer_size)
{
	static const unsigned sizes[] = {CACHE * 6 / 5, CACHE * 2, CACHE * 10};

	for (unsigned i = 0; i < 3; i++) {
		struct image image = new_image(sizes[i], layer_size);

		pull(image, 2);
		for (unsigned n = 0; n < 5; n++) {
			pull(image, 1);
			assert_in_range(hits, CACHE * 95 / 100, image.size);
			assert_in_range(fills, 0, CACHE / 50);
		}
	}
}

static void a_loop_longer_than_the_history_gets_hits(unsigned layer_size)
{
	pull(new_image(CACHE * 60, layer_size), 3);
	assert_in_range(hits, CACHE * 7 / 10, CACHE * 2);
}

static void a_loop_gets_hits_among_new_small_layers(unsigned layer_size)
{
	struct image loop = new_image(CACHE * 2, layer_size);

	for (unsigned pass = 0; pass < 5; pass++) {
		struct client client = {};

		hits = 0;
		while (step(&client, loop))
			request(new_image(1, SMALL), 0, 0, 0, CHUNK);
	}
	assert_in_range(hits, CACHE * 7 / 10, CACHE);
}

static void a_single_pull_keeps_the_working_set(unsigned layer_size)
{
	struct image hot = new_image(layer_size == SMALL ? CACHE * 3 / 4 : CACHE, LARGE);

	pull(hot, 2);
	pull(new_image(CACHE * 10, layer_size), 1);
	pull(hot, 1);
	assert_int_equal(misses, 0);
}

static void a_loop_keeps_a_more_popular_image(unsigned layer_size)
{
	struct image hot = new_image(CACHE / 2, LARGE), loop = new_image(CACHE * 2, layer_size);

	pull(hot, 2);
	for (unsigned i = 0; i < 5; i++) {
		pull(loop, 1);
		pull(hot, 1);
		assert_in_range(misses, 0, CACHE / 20);
		pull(hot, 2);
	}
}

static void a_new_working_set_takes_over(unsigned layer_size)
{
	struct image old = new_image(CACHE, layer_size);

	pull(old, 50);
	pull(new_image(CACHE, layer_size), 3);
	assert_int_equal(misses, 0);
	pull(old, 4);
	assert_int_equal(misses, 0);
}

static void simultaneous_clients_fetch_one_copy(unsigned layer_size)
{
	pull(new_image(CACHE, LARGE), 10);
	for (unsigned size = CACHE / 2; size <= CACHE * 2; size *= 4) {
		struct image image =
			new_image(size, layer_size == LARGE ? 4 * LARGE : layer_size);

		for (unsigned wave = 0; wave < 2; wave++) {
			roll_out(image, CLIENTS, 0);
			assert_in_range(misses, 0, size * 11 / 10);
		}
	}
}

static void a_rollout_continues_in_the_next_layer_and_then_ends(unsigned layer_size)
{
	roll_out(new_image(LARGE, LARGE), 2, 4);
	pull(new_image(LARGE, layer_size), 1);
	assert_int_equal(fills, LARGE);
	now_ms += 60000;
	pull(new_image(LARGE, LARGE), 1);
	assert_int_equal(fills, 0);
}

static void staggered_clients_do_not_thrash(unsigned layer_size)
{
	for (unsigned gap = CACHE / 8; gap <= CACHE; gap *= 2) {
		roll_out(new_image(CACHE * 2, layer_size), CLIENTS, gap);
		assert_in_range(100 * hits / (hits + misses), 40, 100);
		assert_in_range(100 * fills / (hits + misses), 0, 15);
	}
}

/* An interrupted read has requested more than its client has received. */
static void the_ranges_of_one_pull_are_not_repeats(unsigned layer_size)
{
	static const unsigned lengths[] = {CHUNK / 2, CHUNK * 3 / 2, 5 * CHUNK + 77};

	for (unsigned i = 0; i < 12; i++) {
		struct image layer = new_image(LARGE, MAX(layer_size, LARGE));
		uint64_t length = lengths[i % 3], overlap = i % 2 * 3 * CHUNK;
		uint64_t count = howmany(LARGE * CHUNK, length);

		for (unsigned pass = 0; pass < 2; pass++) {
			fills = 0;
			for (uint64_t n = 0; n < count; n++) {
				uint64_t start = (i < 6 ? n : count - 1 - n) * length;

				read_range(layer, start, start + length + overlap);
			}
			assert_int_equal(fills, pass * LARGE);
		}
	}
}

/* Runs a trace with many small layers, several large ones, and a single one. */
static void run_trace(void **state)
{
	static const unsigned layer_sizes[] = {SMALL, LARGE, 100 * CACHE};
	void (*trace)(unsigned) = *state;

	for (unsigned i = 0; i < 3 * SEEDS; i++) {
		x = cache_index_new(&(struct cache_index_limits){.size = SIZE});
		seed = i;
		used = 0;
		trace(layer_sizes[i % 3]);
		cache_index_free(x);
	}
}

int main(void)
{
#define TEST(trace)                                                              \
	{                                                                        \
		.name = #trace, .test_func = run_trace, .initial_state = (trace) \
	}
	const struct CMUnitTest tests[] = {
		TEST(only_large_layers_wait_for_a_second_pull),
		TEST(an_oversized_image_stays_partly_cached),
		TEST(a_loop_longer_than_the_history_gets_hits),
		TEST(a_loop_gets_hits_among_new_small_layers),
		TEST(a_single_pull_keeps_the_working_set),
		TEST(a_loop_keeps_a_more_popular_image),
		TEST(a_new_working_set_takes_over),
		TEST(simultaneous_clients_fetch_one_copy),
		TEST(a_rollout_continues_in_the_next_layer_and_then_ends),
		TEST(staggered_clients_do_not_thrash),
		TEST(the_ranges_of_one_pull_are_not_repeats),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
