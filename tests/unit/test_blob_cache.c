/* gateway/transfer/blob_cache.h: only small blobs that match their digest are cached. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "gateway/request/worker.h"
#include "gateway/transfer/blob_cache.h"
#include "metadb/core/cache.h"

static struct settings set;
static struct worker worker = {.set = &set};

/* Each time in another request. */
static bool cached(const struct digest *d, struct slice expected)
{
	struct request rq = {.worker = &worker, .arena = arena_new()};
	struct slice found;
	bool there = blob_cache_find(&worker, rq.arena, d, &found);

	if (there) {
		assert_int_equal(found.len, expected.len);
		assert_memory_equal(found.data, expected.data, expected.len);
	}
	arena_free(rq.arena);
	return there;
}

static struct digest add(struct slice bytes, struct slice digest_from)
{
	struct digest d;

	digest_of(DIGEST_SHA256, digest_from.data, digest_from.len, &d);
	blob_cache_add(&worker, &d, bytes);
	return d;
}

static void only_verified_blobs_are_cached(void **)
{
	static const char large[BLOB_CACHED_MAX + 1];
	const struct slice good = {"layer", 5}, bad = {"lbyer", 5},
			   much = {large, sizeof(large)}, most = {large, BLOB_CACHED_MAX};
	struct digest d;

	set.gateway_blob_cache = 4 * 1024 * 1024;
	worker.blobs = cache_new((size_t)set.gateway_blob_cache);
	d = add(bad, good);
	assert_false(cached(&d, good));
	d = add(good, good);
	assert_true(cached(&d, good));
	d = add(much, much);
	assert_false(cached(&d, much));
	d = add(most, most);
	assert_true(cached(&d, most));
	cache_free(worker.blobs);
}

static void size_zero_disables_the_cache(void **)
{
	const struct slice good = {"layer", 5};
	struct digest d;

	set.gateway_blob_cache = 0;
	worker.blobs = cache_new(0);
	d = add(good, good);
	assert_false(cached(&d, good));
	cache_free(worker.blobs);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(only_verified_blobs_are_cached),
					   cmocka_unit_test(size_zero_disables_the_cache)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
