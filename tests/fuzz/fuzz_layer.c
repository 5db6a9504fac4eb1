/*
 * The layer reader and its decompressors. Storage is a mock that returns the input in pieces,
 * each in its own allocation. A layer either yields bounded entries or has a fault. The entries
 * are then spread over the layers of two images, whose files are compared.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "gateway/text/file_diff.h"
#include "gateway/transfer/blob_read.h"
#include "gateway/transfer/layer_read.h"
#include "proto/compute/compute.h"

#define DIFF_MAX    64
#define CONTENT_MAX (1 << 20) /* of each input, because sparse files can be huge */

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static struct slice unread;
static size_t piece_max;

struct blob_source blob_source_of(struct worker *, struct arena *, const struct blob_info *)
{
	return (struct blob_source){};
}

struct blob_reader *blob_read_start(const struct blob_source *, uint64_t first, uint64_t length)
{
	assert(first == 0 && length == unread.len);
	return NULL;
}

int await_blob_read(struct blob_reader *, struct store_bytes *out)
{
	*out = (struct store_bytes){.len = unread.len < piece_max ? unread.len : piece_max};
	if (out->len > 0) {
		out->buf = xmalloc(sizeof(*out->buf));
		out->buf->data = memcpy(xmalloc(out->len), unread.data, out->len);
		unread = (struct slice){unread.data + out->len, unread.len - out->len};
	}
	return 0;
}

void buf_unref(struct buf *b)
{
	free(b->data);
	free(b);
}

void blob_reader_end(struct blob_reader *)
{
}

int await_compute(size_t, void (*run)(void *), void *arg)
{
	run(arg);
	return 0;
}

int await_turn(void)
{
	return 0;
}

/* Cancels an input that expands to several MiB, as a client that disconnects would. */
static int progress(void *arg, uint64_t bytes)
{
	const struct blob_info *blob = arg;

	assert(bytes <= blob->size);
	return bytes < 16 * piece_max ? -ECANCELED : 0;
}

/* Reads every other entry, so that the rest are skipped. */
static int read_entries(struct layer_reader *r, struct arena *a)
{
	struct diff_entry entries[DIFF_MAX];
	struct file_change changes[DIFF_MAX];
	size_t kept = 0;
	struct layer_entry entry;
	int64_t count = 0, total = 0;
	char content[4096];
	int rc;

	while ((rc = await_layer_next(r, &entry)) == 1) {
		assert(entry.index == count && entry.size >= 0 && entry.mode <= 07777);
		assert(strlen(entry.path) <= 4096);
		assert(entry.link == NULL || strlen(entry.link) <= 4096);
		count++;
		if (kept < DIFF_MAX) {
			entries[kept] = (struct diff_entry){
				.path = entry.path,
				.type = entry.type,
				.link = entry.link,
				.index = (int)kept,
				.position = {entry.mode & 3, entry.mode >> 2 & 3}};
			diff_entry_prepare(a, &entries[kept++]);
		}
		while (count % 2 == 1 && total < CONTENT_MAX &&
		       (rc = await_layer_data(r, content, sizeof(content))) > 0)
			total += rc;
		if (rc < 0)
			break;
	}
	assert(file_diff(a, entries, kept, changes) <= kept);
	return rc;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct request rq = {.arena = arena_new()};
	struct blob_info blob = {.size = size};
	struct layer_reader *r;
	int rc;

	unread = (struct slice){(const char *)data, size};
	piece_max = (size_t)16 << (size % 9);
	r = layer_open(&rq, rq.arena, &blob, progress, &blob);
	rc = read_entries(r, rq.arena);
	assert(rc == 0 || rc == ERR_CORRUPT || rc == -ECANCELED);
	assert((rc == ERR_CORRUPT) == (layer_fault(r) != NULL));
	assert(rc != 0 || unread.len == 0);
	arena_free(rq.arena);
	return 0;
}
