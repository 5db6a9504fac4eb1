/*
 * Response compression: content negotiation (RFC 9110 §12.5.3) and gzip encoding. Any thread.
 */
#pragma once

#include <stddef.h>

#include "proto/base/arena.h"
#include "proto/base/err.h"

/*
 * Smaller bodies are not worth compressing, and larger ones would block the worker too long.
 * Level 1 compresses JSON nearly as well as higher levels: 18 kB to 2 kB in 0.2 ms.
 */
#define GZIP_MIN_BYTES ((size_t)1000)
#define GZIP_MAX_BYTES ((size_t)1024 * 1024)

/* `header` is the value of Accept-Encoding, or NULL. */
bool gzip_accepted(const char *header);
/* Compresses into the arena. Returns ERR_LIMIT if `len` is outside the limits above. */
int gzip_compress(struct arena *a, const void *data, size_t len, struct slice *out) MUST_CHECK;
/* The same without limits, for a document of the program's own that is compressed once. */
struct slice gzip_compress_all(struct arena *a, const void *data, size_t len);
