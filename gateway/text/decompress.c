/*
 * Decompresses layers with zlib and libzstd directly. The filters of libarchive do not verify
 * gzip checksums, cannot limit the zstd window, and cannot run on another thread than the tar
 * parser.
 */
#include "gateway/text/decompress.h"

#include <stdlib.h>
#include <string.h>
#define ZLIB_CONST
#include <zlib.h>
#include <zstd.h>
#include <zstd_errors.h>

constexpr int WINDOW_LOG_MAX = 25;

struct decompressor {
	int (*step)(struct decompressor *d, ZSTD_inBuffer *in, ZSTD_outBuffer *out);
	bool incomplete;
	z_stream gzip;
	ZSTD_DCtx *zstd;
};

static int step_plain(struct decompressor *, ZSTD_inBuffer *in, ZSTD_outBuffer *out)
{
	memcpy(out->dst, in->src, in->size);
	in->pos = out->pos = in->size;
	return 0;
}

static int step_gzip(struct decompressor *d, ZSTD_inBuffer *in, ZSTD_outBuffer *out)
{
	z_stream *z = &d->gzip;
	int rc;

	z->next_in = in->src;
	z->avail_in = (uInt)in->size;
	z->next_out = out->dst;
	z->avail_out = (uInt)out->size;
	/* A stream may have many members; eStargz has one for each file. */
	do
		rc = inflate(z, Z_NO_FLUSH);
	while (rc == Z_STREAM_END && inflateReset(z) == Z_OK && z->avail_in > 0);
	in->pos = in->size - z->avail_in;
	out->pos = out->size - z->avail_out;
	d->incomplete = rc != Z_STREAM_END;
	return rc == Z_OK || rc == Z_STREAM_END || rc == Z_BUF_ERROR ? 0 : ERR_CORRUPT;
}

static int step_zstd(struct decompressor *d, ZSTD_inBuffer *in, ZSTD_outBuffer *out)
{
	size_t rc;

	do
		rc = ZSTD_decompressStream(d->zstd, out, in);
	while (rc == 0 && in->pos < in->size);
	d->incomplete = rc != 0;
	if (ZSTD_getErrorCode(rc) == ZSTD_error_frameParameter_windowTooLarge)
		return ERR_LIMIT;
	return ZSTD_isError(rc) ? ERR_CORRUPT : 0;
}

static void release(void *arg)
{
	struct decompressor *d = arg;

	inflateEnd(&d->gzip);
	ZSTD_freeDCtx(d->zstd);
}

/* Recognizes a data frame or a skippable frame (RFC 8878, section 3.1). */
static bool is_zstd(const char *magic)
{
	return memcmp(magic, "\x28\xb5\x2f\xfd", 4) == 0 ||
	       ((magic[0] & 0xf0) == 0x50 && memcmp(magic + 1, "\x2a\x4d\x18", 3) == 0);
}

struct decompressor *decompressor_new(struct arena *a, struct slice start)
{
	struct decompressor *d = arena_alloc(a, sizeof(*d));

	*d = (struct decompressor){.step = step_plain};
	if (start.len >= 3 && memcmp(start.data, "\x1f\x8b\x08", 3) == 0) {
		d->step = step_gzip;
		if (inflateInit2(&d->gzip, 16 + MAX_WBITS) != Z_OK)
			abort(); /* out of memory */
	} else if (start.len >= 4 && is_zstd(start.data)) {
		d->step = step_zstd;
		d->zstd = ZSTD_createDCtx();
		if (d->zstd == NULL)
			abort();
		ZSTD_DCtx_setParameter(d->zstd, ZSTD_d_windowLogMax, WINDOW_LOG_MAX);
	}
	arena_defer(a, release, d);
	return d;
}

int decompress(struct decompressor *d, struct slice *in, char *out, size_t capacity)
{
	ZSTD_inBuffer from = {in->data, in->len < capacity ? in->len : capacity, 0};
	ZSTD_outBuffer to = {out, capacity, 0};
	int rc = in->len == 0 && !d->incomplete ? 0 : d->step(d, &from, &to);

	in->data += from.pos;
	in->len -= from.pos;
	return rc < 0 ? rc : (int)to.pos;
}

bool decompressor_complete(const struct decompressor *d)
{
	return !d->incomplete;
}
