/*
 * libarchive pulls its input through a callback, which suspends the request's task. Each block
 * passes through the compute thread, so the event loop parses at most one block per turn.
 */
#include "gateway/transfer/layer_read.h"

#include <archive.h>
#include <archive_entry.h>
#include <stdlib.h>
#include <string.h>

#include "gateway/text/decompress.h"
#include "gateway/transfer/blob_read.h"
#include "proto/compute/compute.h"

constexpr size_t BLOCK_BYTES = 2 * COMPUTE_MIN_BYTES;
constexpr int BLOCKS_PER_PROGRESS = 32;
constexpr int EXPANSION_MAX = 100; /* times the size of the blob, plus EXPANSION_FREE */
constexpr uint64_t EXPANSION_FREE = 256 << 20;
constexpr uint64_t HEADER_BYTES_MAX = 2 << 20; /* libarchive keeps a header in memory */
constexpr int ENTRIES_MAX = 1000000;
constexpr int PATH_BYTES_MAX = 4096;

static const struct layer_fault
	not_tar = {"not_tar", "The layer is not a tar archive, or uses a compression other "
			      "than gzip or zstd."},
	damaged = {"damaged", "The layer is damaged or truncated."},
	bomb = {"expansion", "The layer expands to more than 100 times its size."},
	large_window = {"window", "The layer needs a zstd window of more than 32 MiB."},
	large_header = {"header", "The layer has a path or a tar header that is too long."},
	many_entries = {"entries", "The layer has more than 1,000,000 entries."};

struct layer_reader {
	struct arena *arena;
	struct blob_reader *store;
	struct buf *piece;  /* from storage; NULL before the first and after the last */
	struct slice input; /* the unread part of the piece */
	struct decompressor *decompressor;
	struct archive *tar;
	layer_progress_fn *progress;
	void *arg;
	uint64_t fetched, expanded, returned, expanded_max, blocks;
	uint64_t header_end; /* limit of `expanded` while a header is read */
	int64_t entries;
	bool opened, input_ended;
	int error; /* the first one */
	const struct layer_fault *fault;
	int block_len; /* result of decompress() */
	char block[BLOCK_BYTES];
};

/* Records a fault, unless an earlier error caused it. */
static int fail(struct layer_reader *r, const struct layer_fault *fault)
{
	if (r->error == 0) {
		r->error = ERR_CORRUPT;
		r->fault = fault;
	}
	return r->error;
}

static int await_fetch(struct layer_reader *r)
{
	struct store_bytes next;
	int rc;

	if (r->piece != NULL)
		buf_unref(r->piece);
	r->piece = NULL;
	rc = await_blob_read(r->store, &next);
	if (rc < 0)
		return rc;
	r->piece = next.buf;
	r->fetched += next.len;
	r->input_ended = next.len == 0;
	r->input = (struct slice){next.len == 0 ? "" : (char *)next.buf->data + next.offset,
				  next.len};
	if (r->decompressor == NULL)
		r->decompressor = decompressor_new(r->arena, r->input);
	return 0;
}

static void decompress_block(void *arg)
{
	struct layer_reader *r = arg;

	r->block_len = decompress(r->decompressor, &r->input, r->block, sizeof(r->block));
}

/* Fills r->block. Returns its length, or 0 at the end of the stream. */
static int await_block(struct layer_reader *r)
{
	do {
		if (r->error == 0 && r->input.len == 0 && !r->input_ended)
			r->error = await_fetch(r);
		if (r->error == 0 && r->progress != NULL &&
		    ++r->blocks % BLOCKS_PER_PROGRESS == 0)
			r->error = r->progress(r->arg, r->fetched - r->input.len);
		if (r->error == 0)
			r->error = await_compute(BLOCK_BYTES, decompress_block, r);
		if (r->error < 0)
			return r->error;
	} while (r->block_len == 0 && !r->input_ended);
	if (r->block_len < 0)
		return fail(r, r->block_len == ERR_LIMIT ? &large_window : &damaged);
	if (r->block_len == 0 && !decompressor_complete(r->decompressor))
		return fail(r, &damaged);
	r->expanded += (uint64_t)r->block_len;
	if (r->expanded > r->expanded_max)
		return fail(r, &bomb);
	return r->expanded > r->header_end ? fail(r, &large_header) : r->block_len;
}

static la_ssize_t await_tar_input(struct archive *, void *arg, const void **out)
{
	struct layer_reader *r = arg;
	int len = await_block(r);

	*out = r->block;
	return len < 0 ? ARCHIVE_FATAL : len;
}

static void release(void *arg)
{
	struct layer_reader *r = arg;

	archive_read_free(r->tar);
	if (r->piece != NULL)
		buf_unref(r->piece);
	blob_reader_end(r->store);
	free(r);
}

struct layer_reader *layer_open(struct request *rq, struct arena *a,
				const struct blob_info *blob, layer_progress_fn *progress,
				void *arg)
{
	struct blob_source source = blob_source_of(rq->worker, a, blob);
	struct layer_reader *r = xmalloc(sizeof(*r));

	memset(r, 0, offsetof(struct layer_reader, block));
	r->arena = a;
	r->store = blob_read_start(&source, 0, blob->size);
	r->progress = progress;
	r->arg = arg;
	r->expanded_max = EXPANSION_FREE + EXPANSION_MAX * blob->size;
	r->header_end = UINT64_MAX;
	r->tar = archive_read_new();
	if (r->tar == NULL)
		abort(); /* out of memory */
	archive_read_support_format_tar(r->tar);
	archive_read_support_format_empty(r->tar);
	arena_defer(a, release, r);
	return r;
}

static const char *entry_type(struct archive_entry *e)
{
	if (archive_entry_hardlink(e) != NULL)
		return "hardlink";
	switch (archive_entry_filetype(e)) {
	case AE_IFREG:
		return "file";
	case AE_IFDIR:
		return "directory";
	case AE_IFLNK:
		return "symlink";
	default:
		return "special";
	}
}

static int describe(struct layer_reader *r, struct archive_entry *e, struct layer_entry *out)
{
	const char *hardlink = archive_entry_hardlink(e), *path = archive_entry_pathname(e);

	*out = (struct layer_entry){
		.index = r->entries++,
		.path = path != NULL ? path : "",
		.type = entry_type(e),
		.link = hardlink != NULL ? hardlink : archive_entry_symlink(e),
		.mode = archive_entry_perm(e) & 07777,
		.size = archive_entry_size(e),
		.uid = archive_entry_uid(e),
		.gid = archive_entry_gid(e),
	};
	if (out->size < 0)
		return fail(r, &damaged);
	if (strlen(out->path) > PATH_BYTES_MAX ||
	    (out->link != NULL && strlen(out->link) > PATH_BYTES_MAX))
		return fail(r, &large_header);
	return r->entries > ENTRIES_MAX ? fail(r, &many_entries) : 1;
}

int await_layer_next(struct layer_reader *r, struct layer_entry *out)
{
	struct archive_entry *e;
	int rc;

	if (!r->opened &&
	    archive_read_open(r->tar, r, NULL, await_tar_input, NULL) != ARCHIVE_OK)
		return fail(r, &not_tar);
	if (r->opened && archive_read_data_skip(r->tar) != ARCHIVE_OK)
		return fail(r, &damaged);
	r->opened = true;
	r->header_end = r->expanded + HEADER_BYTES_MAX;
	rc = archive_read_next_header(r->tar, &e);
	r->header_end = UINT64_MAX;
	/* A name outside the locale's character set causes a warning, and keeps its bytes. */
	if (r->error == 0 && (rc == ARCHIVE_OK || rc == ARCHIVE_WARN))
		return describe(r, e, out);
	if (rc != ARCHIVE_EOF)
		return fail(r, &damaged);
	do
		rc = await_block(r);
	while (rc > 0);
	return rc;
}

int await_layer_data(struct layer_reader *r, void *out, size_t capacity)
{
	la_ssize_t len = archive_read_data(r->tar, out, capacity);

	if (len < 0)
		return fail(r, &damaged);
	/* The holes of a sparse file need no input, so they are counted here, and yield here.
	 */
	r->returned += (uint64_t)len;
	if (r->returned > r->expanded_max)
		return fail(r, &bomb);
	r->error = await_turn();
	return r->error < 0 ? r->error : (int)len;
}

const struct layer_fault *layer_fault(const struct layer_reader *r)
{
	return r->fault;
}
