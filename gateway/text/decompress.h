/*
 * Streaming decompression of a layer. The first bytes select gzip, zstd or no compression, as
 * in container runtimes, because media types are often wrong. Any thread.
 */
#pragma once

#include "proto/base/arena.h"
#include "proto/base/err.h"

struct decompressor;

/* `start` holds the first bytes of the stream. The result lives as long as the arena. */
struct decompressor *decompressor_new(struct arena *a, struct slice start);

/*
 * Consumes bytes from `in` and writes up to `capacity` bytes to `out`. Returns their number,
 * ERR_CORRUPT, or ERR_LIMIT if a zstd frame needs a window of more than 32 MiB. A call consumes
 * at most `capacity` bytes, which bounds its time.
 */
int decompress(struct decompressor *d, struct slice *in, char *out, size_t capacity) MUST_CHECK;

/* Returns true if the stream may end here: the last gzip member or zstd frame is complete. */
bool decompressor_complete(const struct decompressor *d);
