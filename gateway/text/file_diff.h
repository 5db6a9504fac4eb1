/*
 * Compares the file systems of two images, given the entries of their layers. Pure; any thread.
 * Source: OCI image-spec layer.md ("Applying Changesets", "Whiteouts").
 */
#pragma once

#include <stdint.h>

#include "proto/base/arena.h"
#include "proto/model/digest.h"

enum diff_side { DIFF_BASE, DIFF_HEAD, DIFF_SIDES };

struct diff_entry {
	const char *path;	 /* as in the archive, until diff_entry_prepare() */
	const char *type, *link; /* as in struct layer_entry */
	int64_t size, uid, gid;
	unsigned mode;
	int index;		  /* in its layer */
	int position[DIFF_SIDES]; /* of its layer's last use in each image, from 1; 0: none */
	unsigned char hash[SHA256_BYTES]; /* of a file's content */
	enum { DIFF_ENTRY, DIFF_WHITEOUT, DIFF_OPAQUE } effect;
};

/* One of the entries is NULL if the file was added or removed. */
struct file_change {
	const struct diff_entry *side[DIFF_SIDES];
};

/* Copies the path and the link to the arena, normalizes the path, and sets `effect`. */
void diff_entry_prepare(struct arena *a, struct diff_entry *e);

/*
 * Sorts the entries, and writes the changes in path order. `out` has room for `count` of them.
 * Returns their number. A directory is listed only if both images have it.
 */
size_t file_diff(struct arena *a, struct diff_entry *entries, size_t count,
		 struct file_change *out);
