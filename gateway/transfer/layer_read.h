/*
 * Reads the entries of a tar layer as a stream: storage, then decompression on the compute
 * thread, then libarchive. A reader holds one block of output and the decompressor's window.
 *
 * Functions return ERR_CORRUPT if the layer itself cannot be read, and layer_fault() then gives
 * the reason. Other errors come from storage, the compute thread or the progress callback.
 */
#pragma once

#include "gateway/request/request.h"
#include "metadb/registry/lookups.h"

struct layer_reader;

struct layer_fault {
	const char *code; /* see LayerLine in gateway/openapi/contents.json */
	const char *message;
};

/* The strings are valid until the next entry is read, and need not be UTF-8. */
struct layer_entry {
	int64_t index; /* position in the archive, from 0 */
	const char *path;
	const char *type; /* "file", "directory", "symlink", "hardlink" or "special" */
	const char *link; /* the target of a link, or NULL */
	unsigned mode;	  /* permission bits */
	int64_t size, uid, gid;
};

/* Receives the number of blob bytes read so far, once per few MiB of work. It may wait. */
typedef int layer_progress_fn(void *arg, uint64_t bytes);

/* `blob` must include its chunks. `progress` may be NULL. The reader lives in `a`. */
struct layer_reader *layer_open(struct request *rq, struct arena *a,
				const struct blob_info *blob, layer_progress_fn *progress,
				void *arg);

/* Returns 1, or 0 after the last entry once the checksums of the stream have been verified. */
int await_layer_next(struct layer_reader *r, struct layer_entry *out) MUST_CHECK;

/* Reads the content of the current entry. Returns the number of bytes, or 0 at its end. */
int await_layer_data(struct layer_reader *r, void *out, size_t capacity) MUST_CHECK;

/* Returns NULL unless the layer is at fault. */
const struct layer_fault *layer_fault(const struct layer_reader *r);
