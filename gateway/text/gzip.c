/*
 * Parses Accept-Encoding, and compresses a response in a single zlib call.
 */
#include "gateway/text/gzip.h"

#include <stdint.h>
#include <string.h>
#include <strings.h>
#include <zlib.h>

#include "proto/base/log.h"

#define BLANKS " \t"
constexpr int LEVEL = 1;
constexpr int GZIP_FORMAT = 15 + 16; /* zlib.h: 32 KiB window, gzip header and trailer */
constexpr int MEMORY = 8;	     /* zlib's default */

/* A weight of "q=0" or "q=0.0…" rejects an encoding. */
static bool is_refused(const char *weight, size_t len)
{
	size_t i = strspn(weight, BLANKS ";");

	if (i + 2 > len || strncasecmp(weight + i, "q=", 2) != 0)
		return false;
	i += 2;
	return weight[i] == '0' && strspn(weight + i, "0." BLANKS) >= len - i;
}

bool gzip_accepted(const char *header)
{
	bool any = false;

	while (header != NULL && *header != '\0') {
		size_t name, len;

		header += strspn(header, BLANKS ",");
		len = strcspn(header, ",");
		name = strcspn(header, BLANKS ";,");
		if (name == 4 && strncasecmp(header, "gzip", 4) == 0)
			return !is_refused(header + name, len - name);
		if (name == 1 && *header == '*')
			any = !is_refused(header + name, len - name);
		header += len;
	}
	return any;
}

struct slice gzip_compress_all(struct arena *a, const void *data, size_t len)
{
	z_stream z = {};
	unsigned char *to;
	size_t bound;

	if (deflateInit2(&z, LEVEL, Z_DEFLATED, GZIP_FORMAT, MEMORY, Z_DEFAULT_STRATEGY) !=
	    Z_OK)
		fatal("cannot initialize zlib");
	bound = deflateBound(&z, len);
	to = arena_alloc(a, bound);
	z.next_in = (unsigned char *)(uintptr_t)data;
	z.avail_in = (unsigned)len;
	z.next_out = to;
	z.avail_out = (unsigned)bound;
	if (deflate(&z, Z_FINISH) != Z_STREAM_END)
		fatal("zlib could not compress %zu bytes into %zu", len, bound);
	deflateEnd(&z);
	return (struct slice){(const char *)to, z.total_out};
}

int gzip_compress(struct arena *a, const void *data, size_t len, struct slice *out)
{
	if (len < GZIP_MIN_BYTES || len > GZIP_MAX_BYTES)
		return ERR_LIMIT;
	*out = gzip_compress_all(a, data, len);
	return 0;
}
